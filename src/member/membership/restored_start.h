// Starts a cluster that was restored from a backup (docs/operate/storage.md).
//
// The restored member is the only voter, and the others join it as learners. The cluster waits:
//
// - until a majority of its members vote. So two members that were both restored never both serve.
// - while a listed member answers for another cluster that has a leader. The earlier cluster needs
//   no majority of the list, because members that stop may become learners.
// - while a process with another name or certificate answers at a listed address. It cannot be
//   asked.
//
// The leader then raises its term, and appends an entry that begins the cluster. The first token,
// the first term and the wait for earlier holders count from that moment, because the earlier
// cluster may have served until then.
#ifndef TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_
#define TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_

#include <cstdint>
#include <string>

#include "absl/types/span.h"
#include "member/host.h"
#include "member/membership/members.h"
#include "protocol/conditions/cause_tracker.h"
#include "tenure/raft_types.h"

namespace tenure::member {

// The configuration that a restore stores for `self`, which must be named in `members`.
raft::Configuration RestoredConfiguration(const MemberId& self, absl::Span<const Peer> members);
// What the cluster waits for while Machine::awaits_start().
Condition WhyRestoredWaits(const MemberView& host);

class RestoredStart final : private Part {
 public:
  RestoredStart(Host* host, const Members* members) : Part(host), members_(*members) {}

  // Asks the listed members from time to time which cluster they are in, until all have joined.
  void MaybeAsk() {
    if (Now().Reached(ask_at_)) Ask();
  }
  // Appends the entry that begins the cluster, if it is due. `stamp_ns`: the leader's cluster time.
  void MaybePropose(std::int64_t stamp_ns) {
    if (state().awaits_start()) ProposeIfReady(stamp_ns);
  }

 private:
  void Ask();
  // Whether each listed member is known to be in this cluster or in none, or has had its time to
  // answer for another one.
  bool NoOtherClusterLives() const;
  void ProposeIfReady(std::int64_t stamp_ns);

  const Members& members_;
  Instant ask_at_;
  int quiet_questions_ = 0;  // asked since a member last answered for a living cluster
  Term first_term_ = 0;      // the term that this member has campaigned in to begin; 0: none
  CauseTracker log_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_RESTORED_START_H_
