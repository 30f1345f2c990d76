#include "bench/compare/plot.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"

namespace tenure::bench {
namespace {

constexpr int kMargin = 8;
constexpr int kLetterWidth = 7;
constexpr int kLongestBar = 170;
constexpr int kNumberWidth = 65;
constexpr int kRowHeight = 18;

std::string Text(double x, int y, const char* attributes, const std::string& text) {
  return absl::StrFormat("<text x='%.0f' y='%d' %s>%s</text>\n", x, y, attributes,
                         absl::StrReplaceAll(text, {{"&", "&amp;"}, {"<", "&lt;"}}));
}

// The column's heading already says where the data is.
std::string Label(const Json& row) {
  return absl::StrReplaceAll(row["title"].get<std::string>(),
                             {{", in memory", ""}, {", disks", ""}});
}

const char* Colour(const Json& row) {
  if (absl::StartsWith(Label(row), "Tenure")) return "#3a9d7c";
  const bool keeps_no_copy = absl::StartsWith(row["system"].get<std::string>(), "redis");
  return keeps_no_copy ? "#ddd" : "#999";
}

std::string Bar(const Json& row, int x, int y, double pixels_per_cycle) {
  const Json& rate = row["cycles_per_second"];
  const auto length = [&](const char* which) {
    return rate[which].get<double>() * pixels_per_cycle;
  };
  return Text(x - kMargin, y, "text-anchor='end'", Label(row)) +
         absl::StrFormat("<rect x='%d' y='%d' width='%.1f' height='12' fill='%s'/>\n", x, y - 10,
                         length("median"), Colour(row)) +
         absl::StrFormat("<path d='M%.1f %d H%.1f' stroke='#000'/>\n", x + length("min"), y - 4,
                         x + length("max")) +
         Text(x + length("max") + 6, y, "", absl::StrFormat("%.0f", rate["median"].get<double>()));
}

std::vector<Json> RowsOf(const Json& summary, bool disk) {
  std::vector<Json> rows;
  for (const Json& row : summary["systems"]) {
    if (row["disk"] == disk && row["other_build"] == false) rows.push_back(row);
  }
  return rows;
}

int LabelWidth(const Json& summaries) {
  int letters = 0;
  for (const Json& summary : summaries) {
    for (const Json& row : summary["systems"]) {
      if (row["other_build"] == false)
        letters = std::max(letters, static_cast<int>(Label(row).size()));
    }
  }
  return kMargin + letters * kLetterWidth;
}

// Draws a heading and its bars below `y`. Returns the y of the last bar.
int DrawGroup(const Json& summary, bool disk, int x, int y, std::string& body) {
  const std::vector<Json> rows = RowsOf(summary, disk);
  if (rows.empty()) return y;
  double fastest = 0;
  for (const Json& row : rows)
    fastest = std::max(fastest, row["cycles_per_second"]["max"].get<double>());
  body += Text(x, y += kRowHeight, "font-style='italic'", disk ? "with disks" : "in memory");
  for (const Json& row : rows) body += Bar(row, x, y += kRowHeight, kLongestBar / fastest);
  return y;
}

}  // namespace

std::string Plot(const Json& summaries) {
  const int label_width = LabelWidth(summaries);
  const int column_width = label_width + kLongestBar + kNumberWidth;
  int y = kRowHeight;
  std::string body =
      Text(kMargin, y, "",
           "Cycles a second. A bar is the median of the rounds, and a line is their range. "
           "Each group has its own scale.");
  for (const Json& summary : summaries) {
    y += kRowHeight * 3 / 2;
    body += Text(kMargin, y, "font-weight='bold'", summary["title"]);
    const int left_end = DrawGroup(summary, /*disk=*/false, label_width, y, body);
    const int right_end = DrawGroup(summary, /*disk=*/true, column_width + label_width, y, body);
    y = std::max(left_end, right_end);
  }
  return absl::StrFormat(
      "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d' font-family='sans-serif' "
      "font-size='12'>\n<rect width='100%%' height='100%%' fill='#fff'/>\n%s</svg>",
      2 * column_width, y + kRowHeight, body);
}

}  // namespace tenure::bench
