#include "cli/output/table.h"

#include <locale.h>
#include <wchar.h>

#include <algorithm>
#include <cstddef>

#include "absl/strings/string_view.h"
#include "base/escape.h"
#include "base/text.h"

namespace tenure::cli {
namespace {

// The columns that valid UTF-8 takes on a terminal. A character that the C library does not know
// takes one. Without the locale C.UTF-8, it knows only ASCII.
std::size_t DisplayWidth(absl::string_view text) {
  static const auto utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const auto previous = uselocale(utf8);  // null changes nothing
  std::size_t width = 0;
  while (!text.empty()) {
    const std::size_t size = CharacterBytes(text);
    const int columns = wcwidth(static_cast<wchar_t>(CodePointOf(text.substr(0, size))));
    width += columns < 0 ? 1 : static_cast<std::size_t>(columns);
    text.remove_prefix(size);
  }
  uselocale(previous);
  return width;
}

}  // namespace

std::string Table(const std::vector<Row>& rows) {
  std::vector<std::size_t> widths;
  return TablePart(rows, widths);
}

std::string TablePart(std::vector<Row> rows, std::vector<std::size_t>& widths) {
  constexpr std::size_t kWidthMax = 48;
  for (Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = Escaped(row[i]);
      const std::size_t width = DisplayWidth(row[i]);
      if (width <= kWidthMax) widths[i] = std::max(widths[i], width);
    }
  }
  std::string text;
  for (const Row& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size())
        text.append(widths[i] - std::min(widths[i], DisplayWidth(row[i])) + 2, ' ');
    }
    text += '\n';
  }
  return text;
}

}  // namespace tenure::cli
