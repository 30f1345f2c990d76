#include "member/membership/removal.h"

#include <vector>

#include "absl/time/time.h"
#include "base/cluster_list.h"

namespace tenure::member {
namespace {

// How often, and for how long, a member tells a removed one of its removal.
constexpr int kTellEveryHeartbeats = 5;
constexpr absl::Duration kTellDepartedFor = absl::Hours(7 * 24);
// Under dns://, its address soon belongs to another process, and its own client tells it too.
constexpr absl::Duration kTellVolunteerFor = absl::Minutes(1);

}  // namespace

std::vector<MemberId> Removal::OnConfiguration(const raft::Configuration* before,
                                               const raft::Configuration& committed) {
  if (committed.Find(self()) != nullptr) {
    standing_ = Standing::kNamed;
  } else if (standing_ == Standing::kNamed && !committed.joint()) {
    standing_ = Standing::kRemoved;
  }
  std::vector<MemberId> removed;
  if (before == nullptr) return removed;
  // During log replay, a member that this entry removes may have been added again since.
  const raft::Configuration& newest = core().configuration();
  for (const auto* servers : {&before->voters, &before->voters_outgoing, &before->learners}) {
    for (const raft::Server& server : *servers) {
      if (server.id == self() || committed.Find(server.id) != nullptr ||
          newest.Find(server.id) != nullptr) {
        continue;
      }
      std::erase_if(departed_,
                    [&](const Departed& each) { return each.peer.name == server.id.name; });
      if (departed_.size() == kMembersMax) departed_.erase(departed_.begin());
      // A follower keeps it too, because it may lead later and must then report the removal.
      departed_.push_back({{server.id.name, server.address},
                           Now() + (host_.volunteers() ? kTellVolunteerFor : kTellDepartedFor)});
      removed.push_back(server.id);
    }
  }
  return removed;
}

void Removal::BeginCluster() {
  if (standing_ == Standing::kNamed) standing_ = Standing::kNeverNamed;
}

void Removal::Follow() {
  LeaveCluster();
  standing_ = Standing::kNeverNamed;
}

// A removed member forgets its leader within an election timeout. So a leader that it knows much
// later has added it again.
void Removal::ForgetIfLed() {
  if (told_at_.has_value() && !leader().empty() &&
      Now().Reached(*told_at_ + 2 * host_.options().election_timeout_max)) {
    told_at_.reset();
  }
}

// A leader that still sends to this member has added it again. So may a later entry of its log, or
// a committed one that is not applied yet.
bool Removal::IsOutside() const {
  if (!has_core() || host_.failed() || !leader().empty()) return false;
  const bool is_named = core().configuration().Find(self()) != nullptr;
  if (told_at_.has_value() && !(is_named && core().configuration_index() > told_after_))
    return true;
  return is_removed() && !is_named && host_.applied() >= core().commit_known_index();
}

// Followers tell them too, because a leader that joined later may not know of the removal.
void Removal::TellDeparted(absl::FunctionRef<bool(const std::string&)> is_back) {
  if (leader().empty() || !Now().Reached(tell_at_)) return;
  tell_at_ = Now() + kTellEveryHeartbeats * heartbeat();
  for (const auto& [peer, tell_until] : departed_) {
    if (!Now().Reached(tell_until) && !is_back(peer.name)) Tell({peer.name, 0});
  }
}

bool Removal::ForgetTold() {
  return std::erase_if(departed_,
                       [this](const Departed& each) { return Now().Reached(each.tell_until); }) > 0;
}

void Removal::Tell(const MemberId& id, std::uint64_t number) {
  // The removed member will ask to confirm the notice, so its Hellos must still be answered.
  directory_.Welcome(id.name);
  host_.Send(id, Handshake(NotAMember{.reason = kWasRemoved, .removed = true, .number = number}));
}

}  // namespace tenure::member
