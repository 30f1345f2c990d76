// SPDX-License-Identifier: Apache-2.0
// Takes, checks and restores backups (docs/operate/storage.md). The functions block, so do not call
// them in a callback. They are thread-safe. A `path` of "-" means standard output or standard
// input.
#ifndef TENURE_BACKUP_H_
#define TENURE_BACKUP_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/types.h"

namespace tenure {

class Coordinator;  // coordinator.h
class Storage;      // storage.h

// Describes a backup file.
struct BackupInfo {
  ClusterId cluster = {};   // the cluster that it was taken from
  Revision revision = 0;    // it has all changes up to this revision, and no later one
  absl::Time time = {};     // the leader's wall clock at that revision
  std::uint64_t keys = 0;   // the number of idempotency keys
  std::uint64_t bytes = 0;  // the size of the file

  friend bool operator==(const BackupInfo&, const BackupInfo&) = default;
};

struct BackupProgress {
  enum class Step : std::uint8_t {
    kPreparing = 0,  // the leader copies its state. A backup returns to this step if it starts over
    kReceiving = 1,  // the copy goes into the file
    kReading = 2,    // the file is read and checked
    kStoring = 3,    // the restored state goes into the storage; `total_bytes` is an estimate
  };
  Step step = Step::kPreparing;
  std::uint64_t done_bytes = 0;
  std::uint64_t total_bytes = 0;  // 0: not known yet
};
// Runs on the caller's thread, at least once for each MiB. May be empty.
using BackupProgressCallback = std::function<void(const BackupProgress&)>;

struct BackupOptions {
  // How long to wait for each answer of the cluster. The whole backup has no time limit.
  DurationArg timeout = absl::Seconds(30);
  std::stop_token cancel = {};  // takes effect at the next answer
  BackupProgressCallback progress = {};
  // Gets the new path of an earlier file that was kept: see TakeBackup. May be empty.
  std::function<void(const std::string& path)> on_kept = {};
};

// Writes a consistent copy of the cluster's state to the file `path`, which only its owner may
// read. The copy has every change that was acknowledged before the call. The cluster keeps serving.
// If the leader changes, the call starts over. Needs the role `operate`, and a few MiB of memory.
//
// The file appears, or replaces an earlier one, only when it is complete and synced. After an error
// the earlier file is still there. An earlier backup of another cluster is kept as `path`.ID, with
// the id of that cluster, because the present one may have lost its data.
// A file that the call may not read, or a backup of a later format, is kept as `path`.earlier. On a
// file system without O_TMPFILE, such as NFS, a killed process leaves `path`.partial-* behind.
//
// The file has all outcomes in plain text, but no secret with which a reader could act for a
// session.
//
//   kFailedPrecondition  The file cannot be written, for example because the disk is full
//   kUnavailable         No leader answers, or it is overloaded. Or the call cannot start over: it
//                        has done so ten times, it has written to standard output, or another
//                        cluster answers now
//   kResourceExhausted   Four backups are under way
//   kPermissionDenied    No rule allows it
//   kUnimplemented       The leader's program is too old, or the backend is `memory:`
//   kCancelled           `cancel` was requested, or the coordinator is closed
absl::StatusOr<BackupInfo> TakeBackup(const Coordinator& coordinator, TextArg path,
                                      const BackupOptions& options = {});

// Reads the whole file, and loads its state as a restore does. Needs the memory of a member.
//   kFailedPrecondition  The file cannot be read
//   kDataLoss            It is damaged, cut or extended, or it is no backup
//   kUnimplemented       It is intact, but only a later release can read it
absl::StatusOr<BackupInfo> CheckBackup(TextArg path, const BackupProgressCallback& progress = {});

struct RestoreOptions {
  // The member that gets the data, and all members of the new cluster, as in MemberOptions.
  std::string id = {};
  std::string cluster = {};
  // The highest token that the earlier cluster may have given, if this machine's wall clock may be
  // behind. 0: the clock is right. If the backup's tokens were ahead of the clock, the restored
  // cluster keeps that lead, and adds the equivalent of 36 hours.
  Revision revision_floor = 0;
  // The time of day. Set it only in simulations. By default it is this machine's wall clock.
  absl::Time now = absl::InfinitePast();
  BackupProgressCallback progress = {};
  // Decides the ids of the member and of the new cluster. Set it only in simulations. 0: random.
  std::uint64_t seed = 0;
};

// Stores the backup as the data of one member of a new cluster. `storage` must be durable and
// empty, and not in use. Destroy it afterwards, and start the member with a new one on the same
// data. The other members start without data. The call waits for each write, so the disk of a
// simulation must have no latency.
//
// The call checks the whole file before it opens the storage. After an error or a crash, the
// storage still counts as empty, so do not start the member. Errors, beyond those of CheckBackup:
//   kInvalidArgument  An option is wrong, the storage is not empty or not durable, or the wall
//                     clock is behind the backup's time and `revision_floor` is 0
//   any other         The error of the storage
absl::StatusOr<BackupInfo> RestoreBackup(TextArg path, Storage& storage,
                                         const RestoreOptions& options);

}  // namespace tenure

#endif  // TENURE_BACKUP_H_
