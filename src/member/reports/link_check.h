// Checks that a member that has just started and each other voter reach each other. A restarted
// member may have a new address, and a DNS cache can hide that for a while. If a rolling update
// went on meanwhile, the remaining members might elect no leader.
//
// Hellos travel only on their sender's own link. So the answer to one shows that both links work,
// with any transport and any release.
#ifndef TENURE_MEMBER_REPORTS_LINK_CHECK_H_
#define TENURE_MEMBER_REPORTS_LINK_CHECK_H_

#include <set>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "member/member_view.h"
#include "member/reports/peer_liveness.h"
#include "tenure/condition.h"
#include "tenure/reply.h"

namespace tenure::member {

class LinkCheck final : private ReadingPart {
 public:
  LinkCheck(const MemberView* host, const PeerLiveness* liveness, Instant started);

  // Call it for each Hello of a known member that is no question.
  void OnAnswer(const std::string& name);
  // Call it at each heartbeat. Returns the members to ask for a Hello now.
  std::vector<std::string> Advance();
  // The member has passed its probe, and so stays ready if a voter starts later.
  void OnProbePassed() { has_passed_probe_ = true; }
  bool has_passed_probe() const { return has_passed_probe_; }

  // For Hello::unlinked. Some of these voters may not run.
  const std::vector<std::string>& unlinked() const { return unlinked_; }
  // The missing links between running members: this member's, and on a leader also the others'.
  std::vector<Condition> Missing(absl::Span<const MemberStatus> members) const;

 private:
  std::vector<std::string> NotAnswered() const;

  const PeerLiveness& liveness_;
  const Instant ends_at_;
  bool has_passed_probe_ = false;
  std::set<std::string> answered_;
  std::vector<std::string> unlinked_;  // at the last heartbeat
  int heartbeats_ = 0;                 // since the last questions
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_LINK_CHECK_H_
