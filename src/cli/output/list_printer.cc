#include "cli/output/list_printer.h"

#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/require.h"

namespace tenure::cli {

void ListPrinter::AddRows(std::vector<Row> page) {
  constexpr std::size_t kPrintedRowsMin = 1000;
  rows_.insert(rows_.end(),
               std::make_move_iterator(page.begin() + (std::exchange(begun_, true) ? 1 : 0)),
               std::make_move_iterator(page.end()));
  if (rows_.size() >= kPrintedRowsMin) Write(TablePart(std::exchange(rows_, {}), widths_));
}

void ListPrinter::AddJson(absl::string_view page) {
  is_json_ = true;
  const std::size_t first = page.find('[') + 1;
  Require(first != 0 && absl::ConsumeSuffix(&page, "]}"), "a page is an object with one array");
  if (!std::exchange(begun_, true)) Write(page.substr(0, first));
  if (page.size() > first)
    Write(absl::StrCat(std::exchange(has_element_, true) ? "," : "", page.substr(first)));
}

int ListPrinter::Finish(absl::string_view rest) {
  Write(is_json_ ? absl::StrCat("]", rest.empty() ? "" : ",", rest, "}\n")
                 : absl::StrCat(TablePart(std::exchange(rows_, {}), widths_), rest));
  return ExitStatusFor(printed_);
}

void ListPrinter::Write(absl::string_view text) {
  if (open()) printed_ = Print(subcommand_, text);
}

}  // namespace tenure::cli
