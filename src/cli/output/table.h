// Human-readable tables.
#ifndef TENURE_CLI_OUTPUT_TABLE_H_
#define TENURE_CLI_OUTPUT_TABLE_H_

#include <string>
#include <vector>

namespace tenure::cli {

// Formats rows of cells as aligned columns. The first row is the heading. Names and values can be
// any text, so each cell is shown as Escaped() returns it.
std::string Table(const std::vector<std::vector<std::string>>& rows);

}  // namespace tenure::cli

#endif  // TENURE_CLI_OUTPUT_TABLE_H_
