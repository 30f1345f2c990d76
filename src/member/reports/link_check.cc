#include "member/reports/link_check.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/cluster_list.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// Twice the time for which Kubernetes lets its records be cached. A link that is broken for good
// must not stop a deployment.
constexpr absl::Duration kLinkCheckLasts = absl::Minutes(1);
constexpr int kGreetEveryHeartbeats = 5;

}  // namespace

LinkCheck::LinkCheck(const MemberView* host, const PeerLiveness* liveness, Instant started)
    : ReadingPart(host), liveness_(*liveness), ends_at_(started + kLinkCheckLasts) {}

void LinkCheck::OnAnswer(const std::string& name) {
  if (!Now().Reached(ends_at_) && answered_.size() < 2 * kMembersMax) answered_.insert(name);
}

std::vector<std::string> LinkCheck::NotAnswered() const {
  std::vector<std::string> names;
  if (!has_core() || Now().Reached(ends_at_)) return names;
  for (const raft::Server& voter : core().configuration().voters) {
    if (voter.id.name != self().name && !answered_.contains(voter.id.name))
      names.push_back(voter.id.name);
  }
  return names;
}

// Each question has `unlinked_`. All voters get one, because each may lead next.
std::vector<std::string> LinkCheck::Advance() {
  std::vector<std::string> names;
  const std::vector<std::string> before = std::exchange(unlinked_, NotAnswered());
  if (before == unlinked_ && (unlinked_.empty() || ++heartbeats_ < kGreetEveryHeartbeats))
    return names;
  heartbeats_ = 0;
  for (const raft::Server& voter : core().configuration().voters) {
    if (voter.id.name != self().name) names.push_back(voter.id.name);
  }
  return names;
}

std::vector<Condition> LinkCheck::Missing(absl::Span<const MemberStatus> members) const {
  std::vector<Condition> all;
  const auto is_reachable = [members](const std::string& name) {
    return std::ranges::any_of(members, [&name](const MemberStatus& each) {
      return each.id.name == name && each.reachable;
    });
  };
  for (const std::string& name : NotAnswered()) {
    if (is_reachable(name) || liveness_.Runs(name))
      all.push_back(conditions::LinkMissing(self().name, name));
  }
  if (!leading()) return all;
  for (const MemberStatus& member : members) {
    const Statement* const hello = peers().Recent(member.id.name, Now());
    if (!member.reachable || hello == nullptr || hello->who != member.id) continue;
    for (const std::string& name : hello->says.unlinked) {
      if (is_reachable(name)) all.push_back(conditions::LinkMissing(member.id.name, name));
    }
  }
  return all;
}

}  // namespace tenure::member
