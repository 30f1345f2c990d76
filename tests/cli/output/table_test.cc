// Tests table output, whose names and values can be any text that clients chose.
#include "cli/output/table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace tenure::cli {
namespace {

TEST(TableTest, ColumnsArePaddedToTheirWidestCell) {
  EXPECT_EQ(Table({{"LOCK", "HOLDER"}, {"printer/3", "a"}}),
            "LOCK       HOLDER\n"
            "printer/3  a\n");
}

TEST(TableTest, EscapesAsciiControlCharacters) {
  const std::string table = Table({{"VALUE"}, {std::string("\x1b[2J\ntwo\tthree\x7f\0", 16)}});
  EXPECT_EQ(table, "VALUE\n\\x1b[2J\\x0atwo\\x09three\\x7f\\x00\n");
}

// The bytes C2 9B are U+009B, which starts a terminal's escape sequence, like ESC [.
TEST(TableTest, EscapesTwoByteUtf8ControlCharacters) {
  EXPECT_EQ(Table({{"VALUE"},
                   {"a\xc2\x9b"
                    "2J\xc2\xa0z"}}),
            "VALUE\na\\xc2\\x9b2J\xc2\xa0z\n");
}

TEST(TableTest, EscapesInvalidBytesBackslashesAndCharactersThatReorderText) {
  EXPECT_EQ(Table({{"a\xff"}, {"b\\xff"}, {std::string{'c', '\xe2', '\x80', '\xae'}}}),
            "a\\xff\nb\\\\xff\nc\\xe2\\x80\\xae\n");
}

// The names have characters of two bytes, of two columns, and of no column.
TEST(TableTest, CountsDisplayColumnsInsteadOfBytes) {
  EXPECT_EQ(Table({{"LOCK", "HOLDER"}, {"größe/ü", "a"}, {"日本", "b"}, {"e\u0301", "c"}}),
            "LOCK     HOLDER\n"
            "größe/ü  a\n"
            "日本     b\n"
            "e\u0301        c\n");
}

TEST(TableTest, VeryLongCellShiftsOnlyItsRow) {
  const std::string name(500, 'x');
  EXPECT_EQ(Table({{"LOCK", "HOLDER"}, {name, "a"}, {"y", "b"}}),
            "LOCK  HOLDER\n" + name + "  a\ny     b\n");
}

TEST(TableTest, NonLatinTextIsPrintedUnescaped) {
  EXPECT_EQ(Table({{"NAME"}, {"прин́тер"}}), "NAME\nприн́тер\n");
}

}  // namespace
}  // namespace tenure::cli
