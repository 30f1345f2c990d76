// Tests the reading and writing of configuration files.
#include "config/config_file.h"

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "config/settings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status.h"

namespace tenure::config {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// The settings that `file` gives, as "name=value" lines, or the error.
std::string Read(absl::string_view file, const std::string& path = "/etc/t.conf") {
  ReplicaOptions options;
  const std::vector<Setting> settings = MemberSettings(options);
  const absl::StatusOr<Values> values = ParseConfigFile(file, path, settings);
  const absl::Status status = values.ok() ? Apply(*values, settings) : values.status();
  if (!status.ok()) return std::string(status.message());
  std::string lines;
  for (const Setting& setting : settings) {
    if (!values->contains(setting.name)) continue;
    absl::StrAppend(&lines, setting.name, "=", setting.field.print(), "\n");
  }
  return lines;
}

std::string AsUtf16(std::u16string_view text, bool big_endian) {
  std::string bytes;
  for (const char16_t unit : text) {
    const char high = static_cast<char>(unit >> 8), low = static_cast<char>(unit & 0xff);
    bytes += {big_endian ? high : low, big_endian ? low : high};
  }
  return bytes;
}

TEST(ConfigFile, ReadsAlikeHoweverItWasSavedOrTyped) {
  const std::string file =
      "# one\n\nnew = true\ndata = \"/a b\"  # two\nttl-max = 1s\ntransport = grpc\n";
  const std::string expected = "new=true\ndata=/a b\nttl-max=1s\ntransport=grpc\n";
  ASSERT_EQ(Read(file), expected);
  const std::vector<std::pair<absl::string_view, absl::string_view>> changes[] = {
      {{"\n", "\r\n"}},
      {{"\n", "\r"}},
      {{"\n", " \t\n  "}},
      {{"grpc\n", "grpc"}},
      {{"# one", "\ufeff# one"}, {"ttl", "\ufeffttl"}},
      {{"# one", "; caf\xe9"}, {"two", "caf\xe9's"}},
      {{" ", "\u00a0"}},
      {{" = ", "="}},
      {{"\"", "'"}},
      {{"\"/a b\"", "\u201c/a b\u201d"}},
      {{"\"/a b\"", "\u201e/a b\u201c"}},
      {{"\"/a b\"", "\u2018/a b\u2019"}},
      {{"true", "'true'"}, {"1s", "\"1s\""}},
      {{"ttl-max", "TTL_Max"}, {"1s", "1S"}, {"grpc", "gRPC"}, {"true", "YES"}}};
  for (const auto& change : changes) {
    const std::string changed = absl::StrReplaceAll(file, change);
    EXPECT_EQ(Read(changed), expected) << changed;
  }
}

TEST(ConfigFile, Utf16IsReadOnlyWithItsByteOrderMark) {
  const std::u16string text = u"new = on\r\ndata = /\u00e4\u20ac\U0001f512\r\n";
  for (const bool big_endian : {false, true}) {
    const std::string marked = AsUtf16(u"\ufeff" + text, big_endian);
    EXPECT_EQ(Read(marked), "new=true\ndata=/\u00e4\u20ac\U0001f512\n");
    EXPECT_THAT(Read(AsUtf16(text, big_endian)), HasSubstr("UTF-16 without a byte-order mark"));
    // The file ends inside a unit, and after the first half of a surrogate pair.
    for (const std::size_t cut : {1, 6}) {
      EXPECT_THAT(Read(marked.substr(0, marked.size() - cut)),
                  StartsWith("/etc/t.conf: the UTF-16 is damaged at byte"));
    }
  }
}

TEST(ConfigFile, HashBeginsACommentOnlyAfterABlankAndOutsideQuotes) {
  EXPECT_EQ(Read("data = /a#b #c"), "data=/a#b\n");
  EXPECT_EQ(Read("data = '/a #b'#c"), "data=/a #b\n");
  EXPECT_EQ(Read("data = '/it''s \"\\n'"), "data=/it's \"\\n\n");
}

TEST(ConfigFile, RelativePathBeginsAtTheFilesDirectory) {
  EXPECT_EQ(Read("data = d\ntls-ca = /ca"), "data=/etc/d\ntls-ca=/ca\n");
  EXPECT_EQ(Read("data = d", "sub/t.conf"), "data=sub/d\n");
  EXPECT_EQ(Read("data = d", "t.conf"), "data=d\n");
  EXPECT_EQ(Read("data = d", "/dev/stdin"), "data=d\n");
}

TEST(ConfigFile, ErrorNamesFileLineAndCause) {
  const std::pair<std::string, std::string> rows[] = {
      {"ttl-mx = 1s", "there is no key 'ttl-mx'; did you mean ttl-max?"},
      {"TENURE_DATA=/d", "there is no key 'TENURE_DATA'; did you mean data?"},
      {"--data=/d", "there is no key '--data'; did you mean data?"},
      {"colour = red", "there is no key 'colour'; the keys are the flags"},
      {"ID = b", "id is already set at /etc/t.conf:1"},
      {"data =  # none", "data has no value"},
      {"data = ''", "data has no value"},
      {"new", "'new' is not a setting: write key = value"},
      {"cluster: a=h:1", "'cluster: a=h:1' is not a setting"},
      {"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
       "'...' is not a setting"},
      {"[serve]", "the file has no sections"},
      {"data = \"/d", "the closing quote is missing"},
      {"data = /d\"", "the opening quote is missing"},
      {"cluster = 'a=h:1', 'b=h:2'", "', 'b=h:2'' follows the closing quote"},
      {"data = /d ; fast", "the path '/d ; fast' has a space"},
      {"data = /caf\xe9", "this line is not valid text"},
      {"data = /\xc2\u200b\xa0", "this line is not valid text"},
      {"data = /a\x1b", "this line has the control character \\u001b"},
      {std::string("# a\0\0", 5), "this line has NUL bytes"},
      {"ttl-max = 30", "'30' is not a duration"}};
  for (const auto& [line, cause] : rows) {
    EXPECT_THAT(Read("id = a\r\n\r\n" + line), StartsWith("/etc/t.conf:3: " + cause));
  }
  EXPECT_THAT(Read(std::string("\xff\xfe\0\0#\0\0\0", 8)),
              HasSubstr(":1: this line has NUL bytes, as in UTF-32"));
}

TEST(ConfigFile, MissingOrEndlessFileIsAnError) {
  EXPECT_THAT(ReadConfigFile("/dev/zero", {}).status().message(), HasSubstr("more than 1MiB"));
  EXPECT_THAT(ReadConfigFile("/", {}).status().message(), HasSubstr("'/': Is a directory"));
  EXPECT_THAT(ReadConfigFile("/none/t.conf", {}).status().message(), HasSubstr("No such file"));
}

TEST(ConfigFile, ValueThatNoFileCanHoldIsNotWritten) {
  ReplicaOptions options = {.member = {.data = "/a\nnew = true"}};
  EXPECT_THAT(FormatConfigFile(MemberSettings(options), {{"data", {.source = "--data"}}})
                  .status()
                  .ToString(),
              HasSubstr(": --data: '/a\\nnew = true' has a character"));
}

// Offers each setting random texts of all kinds, until it accepts one.
void SetRandomly(const Setting& setting, std::mt19937_64& random) {
  const char* const pieces[] = {"a",  " ", "\t", "#",      " #",     ";",     "=",
                                "\"", "'", "\\", "\u201d", "\u2018", "\u00e4"};
  const char* const words[] = {"yes", "no", "http2", "inf", "keys=none,ttl_min_ns=1d1ns"};
  const char* const units[] = {"", "", "ns", "us", "ms", ".25h", "d", "KiB", "MiB", "e-21"};
  std::string text;
  do {
    if (setting.field.kind == Field::Kind::kPath) {
      text = "/";
      while (random() % 6 != 0) text += pieces[random() % std::size(pieces)];
    } else if (random() % 4 == 0) {
      text = words[random() % std::size(words)];
    } else {
      const std::uint64_t shift = random() % 64;
      text = absl::StrCat(random() >> shift);
      text += units[random() % std::size(units)];
    }
  } while (!setting.field.parse(text).ok());
}

TEST(ConfigFile, WrittenFileGivesTheSameRandomSettings) {
  for (int seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    ReplicaOptions options, back;
    const std::vector<Setting> settings = MemberSettings(options);
    const std::vector<Setting> settings_back = MemberSettings(back);
    for (const Setting& setting : settings) {
      if (random() % 4 != 0) SetRandomly(setting, random);
    }
    const absl::StatusOr<std::string> file = FormatConfigFile(settings, {});
    ASSERT_OK(file);
    const absl::StatusOr<Values> values = ParseConfigFile(*file, "/other/t.conf", settings_back);
    ASSERT_OK(values) << values.status() << *file;
    ASSERT_EQ(Apply(*values, settings_back), absl::OkStatus()) << *file;
    for (std::size_t i = 0; i < settings.size(); ++i) {
      ASSERT_EQ(settings_back[i].field.print(), settings[i].field.print()) << settings[i].name;
    }
    // Equal texts would hide a print that rounds.
    ASSERT_EQ(back.member.clock_drift_max, options.member.clock_drift_max);
    ASSERT_EQ(back.member.ttl_max, options.member.ttl_max);
    ASSERT_EQ(back.member.log_bytes_max, options.member.log_bytes_max);
    ASSERT_EQ(back.member.limits, options.member.limits);
  }
}

}  // namespace
}  // namespace tenure::config
