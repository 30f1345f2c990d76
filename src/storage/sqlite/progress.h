// Reports how far a long step of opening a database has come, by the bytes that SQLite has read.
#ifndef TENURE_STORAGE_SQLITE_PROGRESS_H_
#define TENURE_STORAGE_SQLITE_PROGRESS_H_

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "storage/sqlite/connection.h"
#include "storage/sqlite/read_watcher.h"

namespace tenure::sqlite {

// Receives a line for the member's log.
using Report = absl::FunctionRef<void(absl::string_view line)>;
inline void ReportNothing(absl::string_view /*line*/) {}

// While this object exists, it counts the reads of the connection's database file. SQLite's own
// progress handler would not do: it counts instructions, and the check of all pages is a single one
// (https://sqlite.org/opcode.html#IntegrityCk).
class Progress {
 public:
  // The step reads `data_bytes` about `passes` times. Reports "WHAT: 0 %" at once, and another line
  // for each tenth. Reports nothing if the data is small. The arguments must outlive this object.
  Progress(Connection& connection, const char* what, std::uint64_t data_bytes, int passes,
           Report report);

  // Reports 100 %. Call it when the step has succeeded.
  void Finish() const;

 private:
  void OnRead(std::uint64_t bytes);
  void ReportTenths(std::uint64_t tenths) const;

  const char* const what_;
  const std::uint64_t expected_bytes_;
  const Report report_;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t tenths_ = 0;            // as last reported
  std::optional<ReadWatcher> watcher_;  // absent if the data is small
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_PROGRESS_H_
