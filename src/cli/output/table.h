// Human-readable tables.
#ifndef TENURE_CLI_OUTPUT_TABLE_H_
#define TENURE_CLI_OUTPUT_TABLE_H_

#include <cstddef>
#include <string>
#include <vector>

namespace tenure::cli {

using Row = std::vector<std::string>;

// Formats rows of cells as aligned columns. The first row is the heading. Names and values can be
// any text, so each cell is shown as Escaped() returns it. A very long cell shifts only its row.
std::string Table(const std::vector<Row>& rows);
// The same for a table that comes in parts. Each part widens the columns of the earlier ones.
std::string TablePart(std::vector<Row> rows, std::vector<std::size_t>& widths);

}  // namespace tenure::cli

#endif  // TENURE_CLI_OUTPUT_TABLE_H_
