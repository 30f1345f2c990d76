// Derives a member's note from the failures of its work and from the notes of the others.
// src/groups/README.md has the rules, by the numbers in these comments.
#ifndef TENURE_GROUPS_FAILURE_RULES_H_
#define TENURE_GROUPS_FAILURE_RULES_H_

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "groups/member_note.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

// Does no I/O, and reads no clock: each `now` is the time since the member joined. Not thread-safe.
class FailureRules {
 public:
  explicit FailureRules(const WorkOptions& options);

  void OnGroup(absl::Duration now, std::uint32_t share, std::vector<OtherMember> others);
  // A run of the work has ended by itself. True if the user should hear that it is given up.
  bool OnRunEnded(absl::Duration now, std::uint32_t number, absl::StatusCode result,
                  absl::Duration lasted);
  // Brings note() up to date. Call it after the calls above, and again at the time that it returns.
  // `is_idle`: whether the member owns that partition, and its work has ended.
  absl::Duration Update(absl::Duration now, absl::FunctionRef<bool(std::uint32_t)> is_idle);

  const MemberNote& note() const { return note_; }
  // The member releases these first, and asks for those that have failed last.
  const std::set<std::uint32_t>& given_up() const { return given_up_; }
  bool HasFailed(std::uint32_t number) const { return series_.contains(number); }

 private:
  // A partition's failures in a row.
  struct Series {
    int count = 0;
    absl::Duration probation;
    absl::Duration last;
  };
  using Failures = std::list<std::pair<std::uint32_t, absl::Duration>>;
  // When something ends. Empty while it is not under way.
  using End = std::optional<absl::Duration>;

  void CountAgainstSoundness(absl::Duration now, std::uint32_t number);
  void BeginBackoff(absl::Duration now);
  bool IsSound(const OtherMember& other) const;
  bool HasHealthyPeer() const;
  bool HasUntriedMember() const;
  bool LosesTies(absl::Duration now) const;
  End UpdateSoundness(absl::Duration now);
  void ForgetOldFailures(absl::Duration now);

  const std::uint32_t partitions_, weight_, limit_;
  const absl::Duration restart_delay_, tie_delay_;

  MemberNote note_;
  std::uint32_t share_ = 0;
  std::vector<OtherMember> others_;

  std::map<std::uint32_t, Series> series_;
  std::set<std::uint32_t> given_up_;
  absl::Duration probation_;       // of the partition that was given up last
  absl::Duration backoff_;         // the length of the last one
  bool had_healthy_peer_ = false;  // since the backoffs began to double
  absl::Duration doubles_until_, quiet_until_;
  End backoff_ends_, lack_of_room_ends_, forget_at_;

  absl::Duration sound_since_, proves_from_;
  Failures recent_;  // each partition's last failure after `sound_since_`, the oldest first
  std::map<std::uint32_t, Failures::iterator> recent_by_number_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_FAILURE_RULES_H_
