// Reads a backup file, and stores its state as the snapshot of a new cluster's only voter.
// src/member/membership/restored_start.h says how that cluster begins.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "backup/backup_file.h"
#include "backup/output_file.h"
#include "base/cluster_list.h"
#include "base/descriptor.h"
#include "base/sha256.h"
#include "member/bootstrap/genesis.h"
#include "member/membership/restored_start.h"
#include "member/snapshots/data_format.h"
#include "raft/prng.h"
#include "tenure/backup.h"
#include "tenure/storage.h"

namespace tenure {
namespace backup {
namespace {

constexpr std::size_t kStepBytes = 1 << 20;
// The clocks of two machines may differ by this much without a complaint.
constexpr absl::Duration kClockSkewMax = absl::Minutes(1);
// A recovery raises the revision by 2^35 if the wall clock does not give a higher one
// (Machine::StartRecovered). This covers 15 such recoveries, and the changes between them.
constexpr Revision kUnseenRecoveries = Revision{16} << 35;

std::string InUtc(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

std::uint64_t DrawId(raft::Prng* seeded) {
  std::random_device device;
  return (seeded != nullptr ? seeded->Next() >> 1 : std::uint64_t{device()} << 31 ^ device()) | 1;
}

absl::StatusOr<LoadedBackup> Load(const std::string& path, const BackupProgressCallback& progress) {
  const std::string name = path == "-" ? "standard input" : path;
  const Descriptor file(path == "-" ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                    : OpenDescriptor(path, O_RDONLY));
  if (!file.open()) return FileError("read", name);
  const auto named = [&name](const absl::Status& why) {
    return absl::Status(why.code(), absl::StrCat(name, " ", why.message()));
  };
  BackupParser parser;
  std::string buffer(kStepBytes, '\0');
  while (const ssize_t size = read(file.get(), buffer.data(), buffer.size())) {
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return FileError("read", name);
    const absl::Status added = parser.Add({buffer.data(), static_cast<std::size_t>(size)});
    if (!added.ok()) return named(added);
    if (progress && parser.read_bytes() != parser.expected_bytes())
      progress({BackupProgress::Step::kReading, parser.read_bytes(), parser.expected_bytes()});
  }
  absl::StatusOr<LoadedBackup> loaded = parser.Finish();
  if (!loaded.ok()) return named(loaded.status());
  if (progress) progress({BackupProgress::Step::kReading, loaded->info.bytes, loaded->info.bytes});
  return loaded;
}

// A cluster's revision starts from the wall clock, and rises more slowly. So the clock gives a
// revision above all that the earlier cluster and its successors have reached. The exception is a
// cluster that was ahead of the clock. It may have kept that lead, and gained more by recoveries.
absl::StatusOr<Revision> FirstRevision(const BackupInfo& info, Revision floor, absl::Time now) {
  if (floor == 0 && now + kClockSkewMax < info.time) {
    return absl::InvalidArgumentError(absl::StrCat(
        "this machine's wall clock says ", InUtc(now), ", but the backup is of ", InUtc(info.time),
        ": set the clock, or give the highest known token as --revision-floor"));
  }
  const auto by_clock = member::MakeGenesis({}, now);
  const auto by_floor = member::MakeGenesis({.revision_floor = floor}, now);
  if (!by_floor.ok()) return absl::InvalidArgumentError(by_floor.status().message());
  const auto at_backup = member::MakeGenesis({}, std::min(info.time, now));
  const Revision passed = at_backup.ok() ? by_clock->first_revision - at_backup->first_revision : 0;
  const Revision reachable = info.revision + passed;
  return std::max(by_floor->first_revision,
                  reachable < by_clock->first_revision ? 0 : reachable + kUnseenRecoveries);
}

absl::Status WriteDurably(Storage& storage, raft::WriteBatch batch) {
  batch.data_format = member::DataFormatOf(batch);
  const auto done = std::make_shared<std::promise<absl::Status>>();
  std::future<absl::Status> written = done->get_future();
  storage.Write(std::move(batch),
                [done](absl::Status status) { done->set_value(std::move(status)); });
  return written.get();
}

// Only the last batch enters the cluster. Until then the storage counts as empty (storage.h, S4).
absl::Status Store(LoadedBackup& loaded, raft::Configuration configuration, ClusterId cluster,
                   Storage& storage, const BackupProgressCallback& progress) {
  raft::SnapshotInfo snapshot = {
      .index = 1,
      .term = 1,
      .stamp_ns = loaded.state.now_ns(),
      .configuration = std::make_shared<const raft::Configuration>(std::move(configuration))};
  const std::unique_ptr<machine::SnapshotEncoder> encoder = loaded.state.Freeze();
  for (std::string chunk; encoder->Next(kStepBytes, &chunk);) {
    const std::uint64_t offset = std::exchange(snapshot.bytes, snapshot.bytes + chunk.size());
    if (progress) {
      progress(
          {BackupProgress::Step::kStoring, offset, std::max(loaded.info.bytes, snapshot.bytes)});
    }
    const raft::SnapshotChunk part = {snapshot.index, offset,
                                      std::make_shared<const std::string>(chunk)};
    if (absl::Status written = WriteDurably(storage, {.chunk = part}); !written.ok())
      return written;
  }
  absl::Status entered = WriteDurably(
      storage,
      {.hard_state = raft::HardState{snapshot.term, {}}, .snapshot = snapshot, .entered = cluster});
  if (entered.ok() && progress)
    progress({BackupProgress::Step::kStoring, snapshot.bytes, snapshot.bytes});
  return entered;
}

}  // namespace
}  // namespace backup

absl::StatusOr<BackupInfo> CheckBackup(TextArg path, const BackupProgressCallback& progress) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  const absl::StatusOr<backup::LoadedBackup> loaded = backup::Load(std::string(path), progress);
  if (!loaded.ok()) return loaded.status();
  return loaded->info;
}

absl::StatusOr<BackupInfo> RestoreBackup(TextArg path, Storage& storage,
                                         const RestoreOptions& options) {
  if (absl::Status hashes = CheckSha256(); !hashes.ok()) return hashes;
  const absl::StatusOr<std::vector<Peer>> members = ParseClusterList(options.cluster);
  if (!members.ok()) return members.status();
  raft::Prng prng(options.seed);
  const auto draw_id = [&] { return backup::DrawId(options.seed != 0 ? &prng : nullptr); };
  const MemberId self = {options.id, draw_id()};
  raft::Configuration configuration = member::RestoredConfiguration(self, *members);
  if (configuration.voters.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the member '", options.id, "' is not in the list ", options.cluster));
  }
  if (!storage.durable())
    return absl::InvalidArgumentError(
        "a restore needs a durable storage, such as a data directory");

  absl::StatusOr<backup::LoadedBackup> loaded = backup::Load(std::string(path), options.progress);
  if (!loaded.ok()) return loaded.status();
  const BackupInfo& info = loaded->info;
  // wall-clock: for the first revision and the history
  const absl::Time now = options.now == absl::InfinitePast() ? absl::Now() : options.now;
  const absl::StatusOr<Revision> first = backup::FirstRevision(info, options.revision_floor, now);
  if (!first.ok()) return first.status();
  const absl::Status prepared = loaded->state.PrepareRestored(
      *first, absl::ToUnixNanos(now),
      absl::StrCat("restored from a backup of cluster ", info.cluster.ToString(), ", taken at ",
                   backup::InUtc(info.time)));
  if (!prepared.ok()) return prepared;

  const absl::StatusOr<Recovered> held = storage.Open(self);
  if (!held.ok()) return held.status();
  if (!held->cluster.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the storage has the data of cluster ", held->cluster.ToString(), ": give an empty one"));
  }
  const absl::Status stored = backup::Store(*loaded, std::move(configuration),
                                            {draw_id(), draw_id()}, storage, options.progress);
  if (!stored.ok()) return stored;
  return info;
}

}  // namespace tenure
