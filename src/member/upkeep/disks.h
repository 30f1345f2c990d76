// Keeps the members' disks from filling up (docs/operate/storage.md, Key capacity).
//
// Each member works out how many idempotency keys fit on its disk, and tells the leader. The leader
// puts the figure of a majority into the log, and the state machine refuses keys beyond it. The
// figure does not depend on what the member has written so far, so it may be old.
#ifndef TENURE_MEMBER_UPKEEP_DISKS_H_
#define TENURE_MEMBER_UPKEEP_DISKS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "member/host.h"
#include "tenure/storage.h"

namespace tenure::member {

// How many bytes of keys fit on that disk, beside `other_bytes` of other state.
std::uint64_t KeyRoomIn(const DiskSpace& disk, std::uint64_t other_bytes,
                        const MemberOptions& options);

// About the size of a snapshot of that state (docs/operate/storage.md).
std::uint64_t SnapshotBytesOf(const machine::Machine& state);

// Whether an operator should make room on that disk.
bool IsLow(const StorageStatus& storage, const machine::Machine& state);

class Disks final : private Part {
 public:
  Disks(Host* host, Storage* storage) : Part(host), storage_(*storage) {}

  // Logs where the data is. Call it before the first Hello.
  void Begin();
  // Cheap enough for every turn.
  void Advance() {
    if (Now().Reached(advance_at_)) AdvanceNow();
  }

  // Asks the storage for its space now. Advance() does so once a second.
  void Measure();

  // What is known of that member's storage.
  StorageStatus Of(const MemberId& id) const;
  // What the storage has taken, and what is free. kNoLimit: unknown.
  std::uint64_t usable_bytes() const { return usable_bytes_; }
  // False if this member's disk would fill up before a new snapshot is complete.
  bool SnapshotFits() const;
  // For the status.
  std::vector<Condition> Warnings(absl::Span<const MemberStatus> members) const;

 private:
  void AdvanceNow();
  void WatchWrites();
  void LogNew();
  void MaybePropose();
  // The room of a majority of the voters; kNoLimit if it has no bound. Absent: not known yet.
  std::optional<std::uint64_t> RoomOfMajority() const;

  Storage& storage_;
  Instant advance_at_;
  Instant measure_at_;
  std::uint64_t usable_bytes_ = kNoLimit;
  DiskSpace space_;
  StorageStatus own_;
  MemberId told_;  // the leader that has got `own_`
  Index proposed_ = 0;
  Term proposed_term_ = 0;
  int logged_ = 0;  // 1: the disk is low; 2: it is full
  Instant forget_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_UPKEEP_DISKS_H_
