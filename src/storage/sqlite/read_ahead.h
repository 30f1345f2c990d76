// Turns a connection's scans into large disk requests. SQLite reads one page at a time, and a row
// in reused pages often runs backwards through the file. Linux itself reads ahead only forwards.
#ifndef TENURE_STORAGE_SQLITE_READ_AHEAD_H_
#define TENURE_STORAGE_SQLITE_READ_AHEAD_H_

#include <cstdint>
#include <optional>

#include "storage/sqlite/connection.h"
#include "storage/sqlite/directory.h"
#include "storage/sqlite/read_watcher.h"

namespace tenure::sqlite {

// When several reads in a row are close together, this prefetches the block around them. Scattered
// reads prefetch nothing. It holds no data, so it cannot change what SQLite reads.
class ReadAhead {
 public:
  // The arguments must outlive this object.
  ReadAhead(Connection& connection, const Directory& directory);

  // While this is set, each read prefetches its block. Set it for a step that reads all data.
  void set_eager(bool eager) { eager_ = eager; }

 private:
  void OnRead(std::uint64_t offset);

  const Directory& directory_;
  bool eager_ = false;
  std::uint64_t last_offset_ = 0;
  std::uint64_t close_reads_ = 0;            // in a row, with the last one
  std::optional<std::uint64_t> last_block_;  // the offset of the last prefetch
  ReadWatcher watcher_;
};

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_READ_AHEAD_H_
