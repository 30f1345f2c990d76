// A file in memory. It tracks both what a process reads and what would survive a power loss.
#ifndef TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILE_H_
#define TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "raft/prng.h"

namespace tenure::sqlite {

inline constexpr std::size_t kSectorBytes = 512;

// After a power loss, each unsynced sector has either its new or its old content.
class VirtualFile {
 public:
  struct Sector {
    std::string before;
    // A failed sync discarded this write: reads see it, but it will not reach the disk.
    bool dropped = false;
  };

  // The content that reads return.
  const std::string& bytes() const { return bytes_; }

  // `data` must not cross a sector boundary, because the disk writes each sector atomically.
  void Write(std::uint64_t at, absl::string_view data);
  void Truncate(std::uint64_t size);
  void Sync();
  // Simulates a failed sync. Some unsynced sectors reach the disk. The others can still be read,
  // but later syncs skip them unless they are written again.
  void FailSync(raft::Prng& random);
  void LosePower(raft::Prng& random);

  // The content after a power loss that loses all unsynced writes.
  std::string OnDisk() const;
  // Overwrites bytes directly, to simulate corruption.
  void Put(std::uint64_t at, absl::string_view data);
  // Simulates writes that the disk lost: restores the sectors that the last sync wrote to their
  // earlier content. Restores only those in block number `block`, of `block_bytes` each, or all if
  // `block_bytes` is 0. False if there were none.
  bool Undo(std::uint64_t block, std::uint64_t block_bytes);
  // The lowest offset that the last sync wrote.
  std::uint64_t synced_from() const { return synced_from_; }
  // The sectors that the last sync wrote, by sector number, with their content before that write.
  const std::map<std::uint64_t, Sector>& overwritten() const { return overwritten_; }

 private:
  void Remember(std::uint64_t sector);

  std::string bytes_;
  // By sector number: the sectors written since the last sync.
  std::map<std::uint64_t, Sector> unsynced_;
  std::map<std::uint64_t, Sector> overwritten_;
  bool any_dropped_ = false;  // true if some sector in unsynced_ has `dropped` set
  std::uint64_t unsynced_from_ = 0;
  std::uint64_t synced_from_ = 0;
  // The content before an unsynced truncation to size 0. A power loss may bring it back.
  std::optional<std::string> before_truncation_;
};

}  // namespace tenure::sqlite

#endif  // TENURE_TESTS_STORAGE_SQLITE_VIRTUAL_FILE_H_
