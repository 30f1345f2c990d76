// Handling of valid and invalid characters in untrusted text.
#include "base/text.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace tenure {
namespace {

// The first and last character of each length, and their invalid neighbours (RFC 3629, 4).
TEST(Text, CharacterBytesAcceptsOnlyValidUtf8) {
  for (const std::string whole :
       {"\x7f", "\xc2\x80", "\xdf\xbf", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xee\x80\x80",
        "\xef\xbf\xbf", "\xf0\x90\x80\x80", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_EQ(CharacterBytes(whole + "x"), whole.size()) << JsonString(whole);
  }
  for (const std::string other :
       {"", "\x80", "\xc1\xbf", "\xc2", "\xc2\x7f", "\xe0\x9f\xbf", "\xe1\x80", "\xe1\x80\xc0",
        "\xed\xa0\x80", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80"}) {
    EXPECT_EQ(CharacterBytes(other), 0U) << JsonString(other);
  }
}

TEST(Text, JsonStringEscapesAndReplacesInvalidBytes) {
  EXPECT_EQ(JsonString("a \"b\" \\ \n\x7f"), R"("a \"b\" \\ \u000a\u007f")");
  EXPECT_EQ(JsonString("\x80\xc3\xa9"), "\"\xef\xbf\xbd\xc3\xa9\"");
}

TEST(Text, TextOfAFileIsUtf8WithOrWithoutItsMark) {
  using std::string_literals::operator""s;
  EXPECT_EQ(TextOfFile("caf\u00e9\r\n").value(), "caf\u00e9\r\n");
  EXPECT_EQ(TextOfFile("\ufeffcaf\u00e9").value(), "caf\u00e9");
  for (const std::string& other : {"caf\xe9"s, "\xff\xfez\0"s, "z\0"s, "\0z"s})
    EXPECT_TRUE(absl::IsInvalidArgument(TextOfFile(other).status())) << other;
}

}  // namespace
}  // namespace tenure
