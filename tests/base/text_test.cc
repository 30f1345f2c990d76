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

TEST(Text, Utf16IsDecodedInBothByteOrders) {
  using std::string_literals::operator""s;
  const std::string all =
      "a\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80";  // characters of one to four bytes
  EXPECT_EQ(FromUtf16("a\0\xe9\0\xac \x3d\xd8\0\xde"s, /*big_endian=*/false), all);
  EXPECT_EQ(FromUtf16("\0a\0\xe9 \xac\xd8\x3d\xde\0"s, /*big_endian=*/true), all);
  EXPECT_EQ(FromUtf16("\x00\xd8z\0"s, /*big_endian=*/false), "\xef\xbf\xbdz")
      << "an unpaired surrogate";
  EXPECT_EQ(FromUtf16("z\0?"s, /*big_endian=*/false), "z\xef\xbf\xbd") << "an odd number of bytes";
}

// The first character of each UTF-8 length, and the bounds of the surrogates (RFC 2781, 2.2).
TEST(Text, Utf16IsDecodedAtTheBoundsOfItsRanges) {
  const std::vector<std::pair<std::vector<int>, std::string>> cases = {
      {{0x80}, "\u0080"},
      {{0x800}, "\u0800"},
      {{0xd800, 0xdc00}, "\U00010000"},
      {{0xdbff, 0xdfff}, "\U0010ffff"},
      {{0xdc00, 0xdc00}, "\ufffd\ufffd"},
      {{0xd800, 0xe000}, "\ufffd\ue000"},
  };
  for (const auto& [units, text] : cases) {
    std::string bytes;
    for (const int unit : units) bytes += {static_cast<char>(unit >> 8), static_cast<char>(unit)};
    EXPECT_EQ(FromUtf16(bytes, /*big_endian=*/true), text);
  }
}

}  // namespace
}  // namespace tenure
