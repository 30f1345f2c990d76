#include "member/reports/peer_liveness.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// No member counts as down or as silent this soon after the start. A new pod's network and names
// may come late.
constexpr absl::Duration kFirstContactTime = absl::Seconds(2);

}  // namespace

bool PeerLiveness::Runs(const std::string& name) const {
  return transport_.Reaches(name) || peers().Present(name, loop_.Now());
}

bool PeerLiveness::IsDown(const std::string& name) const {
  if (name == self().name || Runs(name) || !loop_.Now().Reached(started_ + kFirstContactTime))
    return false;
  const absl::Status trouble = transport_.Trouble(name);
  // A transport need not report trouble. Members that wait for a cluster to begin say hello, so
  // silence is enough then.
  if (trouble.ok()) return !has_core() || host_.RestoredAndWaiting();
  // kFailedPrecondition: the name leads to another member, as a stale name of a pod can.
  return absl::IsUnavailable(trouble) || absl::IsNotFound(trouble) ||
         absl::IsFailedPrecondition(trouble);
}

std::optional<Condition> PeerLiveness::OutOfReach(const std::string& name) const {
  const absl::Status trouble = transport_.Trouble(name);
  if (trouble.ok() || (!has_core() && absl::IsUnavailable(trouble))) return std::nullopt;
  return conditions::OutOfReach(name, trouble);
}

std::vector<Condition> PeerLiveness::WhyNoCluster() const {
  if (host_.formation() == nullptr) return {};
  bool ignored = false;
  std::vector<Condition> why =
      host_.formation()->Trouble(loop_.Now(), [&](const std::string& name) {
        const bool reached = transport_.Reaches(name);
        ignored |= reached;
        return reached;
      });
  // A member that runs answers only after its own next attempt to connect.
  if (ignored && !loop_.Now().Reached(started_ + kFirstContactTime)) return {};
  return host_.WhyFree(std::move(why));
}

std::optional<Condition> PeerLiveness::WhyNoMajority() const {
  if (!has_core() || !leader().empty()) return std::nullopt;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  std::vector<std::string> down;
  std::size_t with_data = 0;
  std::size_t up_with_data = 0;
  for (const raft::Server& voter : voters) {
    const bool is_down = IsDown(voter.id.name);
    if (is_down) down.push_back(voter.id.name);
    if (core().lost(voter.id)) continue;
    ++with_data;
    if (!is_down) ++up_with_data;
  }
  const std::size_t majority = voters.size() / 2 + 1;
  // If too few voters have kept their data, Recovery::MajorityLost() reports that.
  const bool enough_run = core().RestCanDecide(voters)
                              ? up_with_data >= std::min(majority, with_data)
                              : voters.size() - down.size() >= majority;
  if (enough_run || down.empty()) return std::nullopt;
  if (host_.volunteers())
    return conditions::MajorityGone(self().name, host_.address(), down, voters.size());
  if (!MayHaveLastCopy()) return conditions::NoMajority(self().name, down, voters.size());
  return conditions::MayHaveLastCopy(self().name, host_.address(), down, voters.size());
}

// Half of the voters go on by themselves once the others have restarted.
bool PeerLiveness::MayHaveLastCopy() const {
  if (!has_core() || !host_.HoldsCommands()) return false;
  const std::vector<raft::Server>& voters = core().configuration().voters;
  const auto gone = std::ranges::count_if(voters, [this](const raft::Server& voter) {
    return voter.medium == raft::Server::Medium::kMemory &&
           (IsDown(voter.id.name) || core().lost(voter.id));
  });
  return 2 * gone > std::ssize(voters);
}

// The cluster may run without this member, for example while the others still have its old address.
// A rolling update must wait then. So each member that runs has to confirm that it lacks a leader.
bool PeerLiveness::AwaitsLaterMember() const {
  bool later_is_down = false;
  for (const Peer& peer : members_.listed()) {
    if (peer.name == self().name) continue;
    if (peer.name > self().name && IsDown(peer.name)) {
      later_is_down = true;
    } else if (!leading() && !host_.RestoredAndWaiting() &&
               !peers().LacksLeader(peer.name, loop_.Now())) {
      return false;
    }
  }
  return later_is_down;
}

}  // namespace tenure::member
