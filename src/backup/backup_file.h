// The format of a backup file, which src/backup/README.md describes: a header, a snapshot, and
// a checksum.
#ifndef TENURE_BACKUP_BACKUP_FILE_H_
#define TENURE_BACKUP_BACKUP_FILE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "base/sha256.h"
#include "machine/machine.h"
#include "machine/snapshot/snapshot.h"
#include "tenure/backup.h"

namespace tenure::backup {

inline constexpr std::size_t kHeaderBytes = 64;
inline constexpr std::size_t kChecksumBytes = 32;

std::string EncodeHeader(const BackupInfo& info);

// The cluster in the header that `bytes` begin with. Absent if they begin no backup. Empty for a
// backup of an unknown format.
std::optional<ClusterId> ClusterInHeader(absl::string_view bytes);

struct LoadedBackup {
  BackupInfo info;
  machine::Machine state;
};

// Parses a backup file from its parts, in order. The errors are those of CheckBackup. Their
// messages continue a sentence that begins with the file's name.
class BackupParser {
 public:
  // Do not continue after an error.
  absl::Status Add(absl::string_view bytes);
  // Call once, at the end of the file.
  absl::StatusOr<LoadedBackup> Finish();

  std::uint64_t read_bytes() const { return read_bytes_; }
  // The size that the header gives. 0 until that is known.
  std::uint64_t expected_bytes() const { return info_.has_value() ? info_->bytes : 0; }

 private:
  // Takes bytes that precede the checksum.
  void AddContent(absl::string_view bytes);

  std::uint64_t read_bytes_ = 0;
  std::string header_;
  std::string tail_;  // the last bytes so far, which are the checksum if the file ends here
  std::uint64_t format_ = 0;
  std::optional<BackupInfo> info_;  // absent if the format is unknown
  Sha256 checksum_;
  machine::SnapshotDecoder decoder_;
};

}  // namespace tenure::backup

#endif  // TENURE_BACKUP_BACKUP_FILE_H_
