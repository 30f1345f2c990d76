// Prints a list page by page, as one table or one JSON object. So a long list needs little memory.
#ifndef TENURE_CLI_OUTPUT_LIST_PRINTER_H_
#define TENURE_CLI_OUTPUT_LIST_PRINTER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "cli/io/print.h"
#include "cli/output/table.h"

namespace tenure::cli {

// Use either AddRows or AddJson. Without Finish, the JSON stays open, so that no reader takes a
// part of a list for all of it.
class ListPrinter {
 public:
  explicit ListPrinter(const char* subcommand) : subcommand_(subcommand) {}

  // Each page begins with the heading.
  void AddRows(std::vector<Row> page);
  // Each page is an object with only the array, as in {"locks":[...]}.
  void AddJson(absl::string_view page);
  // Prints what is left, and then `rest`: text below a table, or more fields of the JSON object.
  // Returns the exit status.
  int Finish(absl::string_view rest = "");

  // False once the output takes no more.
  bool open() const { return printed_ == Printed::kAll; }

 private:
  void Write(absl::string_view text);

  const char* const subcommand_;
  Printed printed_ = Printed::kAll;
  bool begun_ = false;
  bool is_json_ = false;
  bool has_element_ = false;
  std::vector<Row> rows_;  // not printed yet, because short pages would have uneven columns
  std::vector<std::size_t> widths_;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_OUTPUT_LIST_PRINTER_H_
