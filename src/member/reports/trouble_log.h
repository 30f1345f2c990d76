// Logs a member's lasting troubles with its cluster: no leader, unreachable peers, and a leader
// that changes often. Each gets a line when it begins, every minute, and when it ends.
#ifndef TENURE_MEMBER_REPORTS_TROUBLE_LOG_H_
#define TENURE_MEMBER_REPORTS_TROUBLE_LOG_H_

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "member/member_view.h"
#include "member/membership/members.h"
#include "member/reports/peer_liveness.h"
#include "protocol/conditions/cause_tracker.h"

namespace tenure::member {

class TroubleLog final : private ReadingPart {
 public:
  // A trouble is logged only after this long. Every restart causes a short outage, and members
  // start at slightly different times.
  static constexpr absl::Duration kDelay = absl::Seconds(2);

  TroubleLog(const MemberView* host, const Members* members, const PeerLiveness* peer_liveness)
      : ReadingPart(host), members_(*members), peer_liveness_(*peer_liveness) {}

  void OnFirstStart() { leaderless_due_ = Now() + kDelay; }
  void OnLeader(Term term);
  // Call it in each turn.
  void Advance(absl::FunctionRef<std::vector<Condition>()> why_no_leader);

  // PeerLiveness::OutOfReach(), once that outage has been logged.
  std::optional<Condition> LongOutOfReach(const std::string& name) const;
  std::optional<Condition> LeaderChanges(Instant now) const;

 private:
  struct Outage {
    Instant since;
    CauseTracker log = {};
  };

  void LogLeaderless(std::vector<Condition> why);
  void LogOutages();
  void LogLeaderChanges();

  const Members& members_;
  const PeerLiveness& peer_liveness_;

  CauseTracker leaderless_;
  Condition last_advice_;  // of a recovery
  Instant leaderless_due_;
  std::optional<Instant> unexplained_since_;  // no leader is known, and no cause either
  Instant check_at_;
  std::map<std::string, Outage> outages_;  // by the peer's name
  Term last_led_term_ = 0;
  std::deque<Instant> led_terms_;  // when the latest terms got their leader, oldest first
  CauseTracker leader_changes_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_TROUBLE_LOG_H_
