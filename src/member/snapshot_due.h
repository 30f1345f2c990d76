// Tells when a member takes a snapshot.
#ifndef TENURE_MEMBER_SNAPSHOT_DUE_H_
#define TENURE_MEMBER_SNAPSHOT_DUE_H_

#include <algorithm>
#include <cstdint>

namespace tenure::member {

// The most log that a member lets grow on a disk of which it may use `disk_bytes`.
inline std::uint64_t LogRoomOn(std::uint64_t disk_bytes) {
  return std::max<std::uint64_t>(disk_bytes / 8, 1 << 20);
}

// The least log that a snapshot waits for, whatever `snapshot_log_bytes` is. Otherwise a large
// state would be written again and again for a little log.
inline std::uint64_t LogBeforeLargeSnapshot(std::uint64_t last_bytes, std::uint64_t disk_bytes,
                                            std::uint64_t log_bytes_max) {
  constexpr std::uint64_t kLargeBytes = 256 << 20;
  if (last_bytes < kLargeBytes) return 0;
  const std::uint64_t eighth = last_bytes / 8;
  // On such a disk, a longer log could lower the key capacity. That of a larger disk already allows
  // for a full log.
  if (LogRoomOn(disk_bytes) < log_bytes_max) return eighth;
  // A member's memory is sized with `log_bytes_max` for the log. At its peak, the log takes up to
  // three times the size at which a snapshot is due (docs/operate/storage.md, The log).
  return std::max(eighth, std::min(last_bytes / 2, log_bytes_max / 4));
}

// The size of the log at which a snapshot is due, if the last one had `last_bytes`. The last two
// arguments are those of MemberOptions.
inline std::uint64_t SnapshotDueAt(std::uint64_t last_bytes, std::uint64_t disk_bytes,
                                   std::uint64_t snapshot_log_bytes, std::uint64_t log_bytes_max) {
  // A snapshot is due when the log is this many times the last snapshot's size, and at least
  // kLogAtLeast. Snapshots then add a quarter to the disk's writes.
  constexpr std::uint64_t kLogPerSnapshot = 4;
  constexpr std::uint64_t kLogAtLeast = 8 << 20;
  const std::uint64_t worth = std::max(kLogAtLeast, kLogPerSnapshot * last_bytes);
  const std::uint64_t least = LogBeforeLargeSnapshot(last_bytes, disk_bytes, log_bytes_max);
  return std::min(
      {worth, std::max(snapshot_log_bytes, least), log_bytes_max / 2, LogRoomOn(disk_bytes) / 2});
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_SNAPSHOT_DUE_H_
