// Tests the lines of the log in both formats, also with text that tries to forge a line.
#include "base/log/log_format.h"

#include <random>
#include <string>

#include "base/require.h"
#include "base/text.h"
#include "cli/io/standard_error.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"

namespace tenure::cli {
namespace {

std::string LogLineOf(LogFormat format, const LogRecord& record, int offset_minutes = 0) {
  return FormatLogLine(format, absl::FromUnixMillis(1'790'000'000'007),
                       absl::FixedTimeZone(offset_minutes * 60), record);
}

TEST(LogFormat, TextHasTimeWithOffsetLevelMemberAndMessage) {
  const LogRecord record = {LogLevel::kWarning, "n1", "waits", {{"term", "7"}}};
  EXPECT_EQ(LogLineOf(LogFormat::kText, record), "2026-09-21T14:13:20.007+00:00 warning n1: waits");
  EXPECT_EQ(LogLineOf(LogFormat::kText, record, -210),
            "2026-09-21T10:43:20.007-03:30 warning n1: waits");
}

TEST(LogFormat, JsonHasTheFieldsBesideTheMessage) {
  EXPECT_EQ(LogLineOf(LogFormat::kJson, {LogLevel::kDebug, "n1", "a \"b\"", {{"term", "7"}}}, 330),
            R"({"time":"2026-09-21T19:43:20.007+05:30","level":"debug","member":"n1",)"
            R"("message":"a \"b\"","term":"7"})");
}

TEST(LogFormat, ControlCharactersAreEscapedAndOtherCharactersStay) {
  const std::string text = "\n\r\x1b[2K\x7f\xc2\x9b\xe2\x80\xa8\xe2\x81\xa6\xe2\x81\xa9 é日😀";
  const std::string escaped = R"(\u000a\u000d\u001b[2K\u007f\u009b\u2028\u2066\u2069 é日😀)";
  EXPECT_THAT(LogLineOf(LogFormat::kText, {.message = text + "\x9b\xff"}),
              ::testing::EndsWith(escaped + R"(\x9b\xff)"));
  const std::string json = LogLineOf(LogFormat::kJson, {.fields = {{"name", text}}});
  EXPECT_THAT(json, ::testing::HasSubstr(escaped));
  EXPECT_EQ(nlohmann::json::parse(json).at("name"), text);
}

TEST(LogFormat, LongMessageIsCutBeforeTheJournalWouldSplitTheLine) {
  const std::string line = LogLineOf(LogFormat::kText, {.message = std::string(100'000, '\n')});
  EXPECT_LT(line.size(), 48u << 10);
  EXPECT_THAT(line, ::testing::EndsWith("\\u000a..."));
}

TEST(LogFormat, RandomBytesGiveOneLineOfPrintableUtf8AndValidJson) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  const auto bytes = [&random] {
    std::string text(random() % 40, '\0');
    for (char& byte : text) byte = static_cast<char>(random() % 4 == 0 ? 0xc2 : random());
    return text;
  };
  for (int round = 0; round < 1000; ++round) {
    const LogRecord record = {LogLevel::kInfo, bytes(), bytes(), {{"name", bytes()}}};
    const std::string json = LogLineOf(LogFormat::kJson, record);
    ASSERT_EQ(nlohmann::json::parse(json).size(), 5u) << json;
    const std::string both = json + LogLineOf(LogFormat::kText, record);
    for (absl::string_view rest = both; !rest.empty(); rest.remove_prefix(CharacterBytes(rest))) {
      ASSERT_NE(CharacterBytes(rest), 0u) << both;
      const auto first = static_cast<unsigned char>(rest[0]);
      const bool c1 = first == 0xc2 && static_cast<unsigned char>(rest[1]) < 0xa0;
      ASSERT_FALSE(first < 0x20 || first == 0x7f || c1) << both;
    }
  }
}

TEST(LogFormatDeathTest, FailedAssertionIsALineOfTheLog) {
  EXPECT_DEATH(
      {
        StartLog("n1", LogLevel::kError, LogFormat::kJson);
        Require(false, "one is two");
      },
      R"("level":"error","member":"n1","message":"assertion failed: one is two.*"assertion_failed")");
}

}  // namespace
}  // namespace tenure::cli
