// The end of a reference page, which a test generates from the tables of the code.
#ifndef TENURE_TESTS_MANUAL_REFERENCES_GENERATED_PART_H_
#define TENURE_TESTS_MANUAL_REFERENCES_GENERATED_PART_H_

#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "gtest/gtest.h"

namespace tenure::manual {

// Markdown that shows a help text as it is. What stands between backquotes becomes code.
inline std::string MarkdownOf(absl::string_view help) {
  std::vector<std::string> parts = absl::StrSplit(help, '`');
  for (std::size_t i = 0; i < parts.size(); i += 2)
    absl::StrReplaceAll({{"*", "\\*"}, {"<", "&lt;"}, {"[", "\\["}}, &parts[i]);
  return absl::StrJoin(parts, "`");
}

inline std::string CodeOf(absl::string_view text) {
  return text.empty() ? "" : absl::StrCat("`", text, "`");
}

inline std::string TableRow(std::vector<std::string> cells) {
  for (std::string& cell : cells) absl::StrReplaceAll({{"|", "\\|"}, {"\n", " "}}, &cell);
  return absl::StrCat("| ", absl::StrJoin(cells, " | "), " |\n");
}

inline std::string TableHead(const std::vector<std::string>& titles) {
  const std::vector<std::string> rules(titles.size(), "---");
  return absl::StrCat("\n", TableRow(titles), "|", absl::StrJoin(rules, "|"), "|\n");
}

// Fails unless the page ends with the mark and `text`. With the variable TENURE_WRITE_MANUAL, it
// writes `text` there instead.
inline void ExpectGeneratedPart(const std::string& page, const std::string& text) {
  const std::string mark_line =
      "<!-- The rest is generated: see docs/internals/contributing.md. -->\n";
  const std::string path = TENURE_SOURCE_DIR "/" + page;
  std::ostringstream file;
  file << std::ifstream(path).rdbuf();
  const std::string whole = file.str();
  const std::size_t mark = whole.find(mark_line);
  ASSERT_NE(mark, std::string::npos) << page << " lacks the line " << mark_line;
  const std::size_t begin = mark + mark_line.size();
  if (std::getenv("TENURE_WRITE_MANUAL") != nullptr) {
    EXPECT_TRUE(std::ofstream(path) << whole.substr(0, begin) << text << std::flush) << path;
    return;
  }
  EXPECT_EQ(whole.substr(begin), text)
      << page << " is stale: run this test with TENURE_WRITE_MANUAL=1";
}

}  // namespace tenure::manual

#endif  // TENURE_TESTS_MANUAL_REFERENCES_GENERATED_PART_H_
