#include "member/upkeep/disks.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/codec.h"
#include "member/snapshot_due.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

constexpr std::uint64_t kMiB = 1 << 20;
constexpr std::uint64_t kGiB = 1 << 30;
constexpr int kHeartbeatsPerMeasure = 10;
// A disk is logged again only after it has been better for this long.
constexpr absl::Duration kDiskQuietTime = absl::Minutes(1);
constexpr absl::Duration kHangsAfter = absl::Seconds(2);

// The most that a storage takes for a state of that size: the last snapshot, the next one, and the
// log. The log also grows during a snapshot, and is kept for members that lag. Its entries may fill
// only half of their pages.
std::uint64_t DiskBytesFor(std::uint64_t state_bytes, std::uint64_t usable_bytes,
                           const MemberOptions& options) {
  const std::uint64_t due =
      SnapshotDueAt(state_bytes, usable_bytes, options.snapshot_log_bytes, options.log_bytes_max);
  const std::uint64_t log_bytes = std::min<std::uint64_t>(
      options.log_bytes_max, due + state_bytes / 2 + std::min(4 * kMiB, usable_bytes / 32));
  return 2 * state_bytes + 2 * log_bytes;
}

bool IsFull(const StorageStatus& storage, const machine::Machine& state) {
  return storage.disk_bytes != 0 && state.key_bytes_due() >= storage.key_room_bytes;
}

Condition DiskWarning(const std::string& member, const StorageStatus& storage,
                      const machine::Machine& state) {
  return conditions::DiskLow(member, storage, state.key_bytes_due(), IsFull(storage, state));
}

}  // namespace

std::uint64_t KeyRoomIn(const DiskSpace& disk, std::uint64_t other_bytes,
                        const MemberOptions& options) {
  const std::uint64_t usable = disk.free_bytes + disk.own_bytes;
  // For the storage's journal, and for its reserve.
  const std::uint64_t margin =
      std::min(24 * kMiB, usable / 8) + std::min(32 * kMiB, disk.total_bytes / 8);
  std::uint64_t fits = 0;
  for (std::uint64_t step = std::uint64_t{1} << 50; step > 0; step /= 2) {
    if (DiskBytesFor(fits + step, usable, options) + margin <= usable) fits += step;
  }
  return fits - std::min(fits, other_bytes);
}

std::uint64_t SnapshotBytesOf(const machine::Machine& state) {
  // Beside its data, a key counts 128 bytes in memory, and up to 100 in a snapshot.
  constexpr std::uint64_t kSavedBytesPerKey = 128 - 100;
  return state.key_bytes() - kSavedBytesPerKey * state.key_count() + state.bytes_besides_keys();
}

bool IsLow(const StorageStatus& storage, const machine::Machine& state) {
  return storage.disk_bytes != 0 &&
         (state.key_bytes_due() >= storage.key_room_bytes / 5 * 4 ||
          storage.disk_free_bytes < std::min(storage.disk_bytes / 10, kGiB));
}

void Disks::Begin() {
  own_.medium = host_.durable() ? "disk" : "memory";
  const std::string& directory = host_.options().data;
  Log(LogLevel::kInfo,
      !host_.durable()    ? "keeps its data only in memory, and forgets it when it stops"
      : directory.empty() ? "keeps its data on disk"
                          : absl::StrCat("keeps its data on disk, in ", directory),
      {{"event", "storage"}, {"medium", own_.medium}});
  Measure();
}

void Disks::AdvanceNow() {
  advance_at_ = Now() + heartbeat();
  if (Now().Reached(measure_at_)) Measure();
  if (!has_core()) return;
  WatchWrites();
  if (!host_.Loading().has_value()) LogNew();
  if (leading()) return MaybePropose();
  if ((own_.disk_bytes != 0 || own_.hangs) && !leader().empty() &&
      std::exchange(told_, leader()) != leader())
    host_.hellos().Tell(leader());
}

void Disks::Measure() {
  measure_at_ = Now() + kHeartbeatsPerMeasure * heartbeat();
  if (const std::optional<DiskSpace> disk = storage_.Space()) {
    usable_bytes_ = disk->free_bytes + disk->own_bytes;
    own_.disk_bytes = disk->total_bytes;
    own_.disk_free_bytes = disk->free_bytes;
    own_.key_room_bytes = KeyRoomIn(*disk, state().bytes_besides_keys(), host_.options());
    if (disk->files_missing && !own_.files_missing)
      Log(LogLevel::kError, conditions::FilesMissing(conditions::kInOwnLog).message,
          {{"event", "files_missing"}});
    own_.files_missing = disk->files_missing;
    space_ = *disk;
  }
  told_ = {};
}

// The leader cannot see this, because a follower answers heartbeats without its disk.
void Disks::WatchWrites() {
  const bool hangs = core().DiskWaitNs(Now()) >= absl::ToInt64Nanoseconds(kHangsAfter);
  if (std::exchange(own_.hangs, hangs) == hangs) return;
  if (hangs)
    Log(LogLevel::kWarning, conditions::DiskHangs(conditions::kInOwnLog).message,
        {{"event", "disk_hangs"}});
  told_ = {};
}

StorageStatus Disks::Of(const MemberId& id) const {
  return id == self() ? own_ : peers().StorageOf(id, Now());
}

bool Disks::SnapshotFits() const {
  if (usable_bytes_ == kNoLimit) return true;
  // Entries fill between half and all of their pages. The measured use also has a snapshot in
  // progress, and stale data.
  const std::uint64_t packed = core().snapshot().bytes + core().log_bytes();
  const std::uint64_t taken =
      core().making_snapshot() != 0
          ? packed
          : std::clamp(space_.used_bytes, packed, packed + core().log_bytes());
  // The journal grows with the snapshot's transactions.
  const std::uint64_t overhead = space_.overhead_bytes + std::min(4 * kMiB, usable_bytes_ / 32);
  return taken + SnapshotBytesOf(state()) + overhead < usable_bytes_;
}

std::vector<Condition> Disks::Warnings(absl::Span<const MemberStatus> members) const {
  std::vector<Condition> warnings;
  // The figure in a restored state is that of the old cluster.
  if (state().LacksRoomForKeys() && !state().awaits_start())
    warnings.push_back(conditions::NoRoomForKeys());
  for (const MemberStatus& member : members) {
    if (IsLow(member.storage, state()))
      warnings.push_back(DiskWarning(member.id.name, member.storage, state()));
    if (member.storage.hangs) warnings.push_back(conditions::DiskHangs(member.id.name));
    if (member.storage.files_missing) warnings.push_back(conditions::FilesMissing(member.id.name));
  }
  return warnings;
}

void Disks::LogNew() {
  const int level = IsFull(own_, state()) ? 2 : IsLow(own_, state()) ? 1 : 0;
  if (level > logged_) {
    Log(level == 2 ? LogLevel::kError : LogLevel::kWarning,
        DiskWarning(conditions::kInOwnLog, own_, state()).message,
        {{"event", level == 2 ? "disk_full" : "disk_low"},
         {"free_bytes", absl::StrCat(own_.disk_free_bytes)}});
  }
  if (level < logged_ && !Now().Reached(forget_at_)) return;
  if (level == 0 && logged_ > 0)
    Log(LogLevel::kInfo, "its disk has room again", {{"event", "disk_has_room"}});
  logged_ = level;
  forget_at_ = Now() + kDiskQuietTime;
}

std::optional<std::uint64_t> Disks::RoomOfMajority() const {
  const std::vector<raft::Server>& voters = core().configuration().voters;
  std::vector<std::uint64_t> rooms;
  for (const raft::Server& voter : voters) {
    const auto progress = core().progress(voter.id);
    if (!progress.has_value() || !progress->active) continue;
    const StorageStatus storage = Of(voter.id);
    if (storage.medium.empty()) return std::nullopt;
    rooms.push_back(storage.disk_bytes == 0 ? kNoLimit : storage.key_room_bytes);
  }
  if (rooms.size() <= voters.size() / 2) return std::nullopt;
  std::ranges::sort(rooms, std::greater());
  return rooms[voters.size() / 2];
}

void Disks::MaybePropose() {
  const Index awaited = proposed_term_ == core().term() ? proposed_ : core().term_start_index();
  if (state().version() < machine::kKeyRoomVersion || state().awaits_start() ||
      host_.applied() < awaited) {
    return;
  }
  const std::optional<std::uint64_t> room = RoomOfMajority();
  if (!room.has_value()) return;
  // A room that is far off stays out of the log. So other users of a large disk cause no entries.
  const std::uint64_t in_force = state().key_room_bytes();
  const std::uint64_t far = (in_force == 0 ? 1 : 2) * (2 * state().key_bytes_due() + kGiB);
  const std::uint64_t wanted = *room > far ? 0 : std::max<std::uint64_t>(*room, 1);
  const std::uint64_t change = std::max(wanted, in_force) - std::min(wanted, in_force);
  if ((wanted == 0) == (in_force == 0) && change <= std::max(in_force / 32, kMiB / 4)) return;
  const Host::StepResult result = host_.Step(
      raft::Propose{std::make_shared<const std::string>(machine::EncodeKeyRoom({.bytes = wanted})),
                    core().last_stamp_ns(), raft::EntryKind::kKeyRoom});
  if (!result.proposed.has_value()) return;
  proposed_ = result.proposed->index;
  proposed_term_ = core().term();
}

}  // namespace tenure::member
