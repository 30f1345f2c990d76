#include "member/volunteers/volunteer_state.h"

#include <algorithm>

#include "absl/time/time.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

using client_internal::ReplicaBoard;

// Much longer than a deposed leader answers, and than an invitation takes.
constexpr absl::Duration kLeftOutAfter = absl::Seconds(6);

bool ShowsCluster(const Condition& of_search) {
  return of_search.kind == ConditionKind::kOtherCluster ||
         of_search.kind == ConditionKind::kNoLeader;
}

}  // namespace

void VolunteerState::Publish() {
  if (board_ == nullptr) return;
  board_->Update([this](ReplicaBoard::Facts& facts) {
    using enum ReplicaBoard::Member;
    const bool is_free = host_.life().phase() == Phase::kFree;
    facts.member = host_.life().stopped() ? kAbsent : is_free ? kFree : kInCluster;
    if (host_.cluster().empty()) return;
    facts.last_cluster_of_member = host_.cluster();
    facts.was_reached = true;
  });
}

void VolunteerState::OnHandshake(const ClusterId& of_sender) {
  if (board_ == nullptr || of_sender.empty()) return;
  board_->Update(
      [&](ReplicaBoard::Facts& facts) { facts.was_reached |= of_sender == facts.cluster; });
}

bool VolunteerState::MayFound() const {
  if (board_ == nullptr) return true;
  const ReplicaBoard::Facts facts = board_->Read();
  return facts.known_cluster().empty() && !facts.is_leaving;
}

bool VolunteerState::MayJoin(const ClusterId& cluster) const {
  if (board_ == nullptr) return true;
  const ReplicaBoard::Facts facts = board_->Read();
  return cluster == facts.cluster && !facts.is_leaving;
}

std::string VolunteerState::LeaderAddress(Instant now) const {
  if (board_ == nullptr) return "";
  const ReplicaBoard::Facts facts = board_->Read();
  const bool is_own = facts.leader_address == host_.address();  // of an earlier incarnation
  return facts.HearsLeader(now) && !is_own ? facts.leader_address : "";
}

std::vector<Condition> VolunteerState::WhyFree(std::vector<Condition> of_formation,
                                               Instant now) const {
  if (board_ == nullptr) return of_formation;
  const ReplicaBoard::Facts facts = board_->Read();
  const std::string& name = self().name;
  if (facts.HearsLeader(now))
    return {conditions::Volunteers(name, facts.cluster, facts.leader_address)};
  const std::optional<Condition>& of_search = facts.why_unchosen;
  if (of_search.has_value() && ShowsCluster(*of_search)) return {*of_search};
  if (!facts.known_cluster().empty()) return {conditions::VotersGone(name, facts.known_cluster())};
  if (!conditions::Has(of_formation, ConditionKind::kAwaitsOrder)) return of_formation;
  if (!of_search.has_value()) return {};  // the client's first round is under way
  if (of_search->kind != ConditionKind::kAwaitsOrder) return {*of_search};
  return {conditions::ReplicasAwaitOrder(name)};
}

std::optional<std::string> VolunteerState::WhyToBecomeFree() {
  if (board_ == nullptr) return std::nullopt;
  // A free member greets the members of a cluster that has invited it.
  const bool is_involved = has_core() || !members_.directory().introduced().empty();
  if (!is_involved || !leader().empty()) {
    unled_since_.reset();
    left_out_since_.reset();
    return std::nullopt;
  }
  if (!unled_since_.has_value()) unled_since_ = Now();
  if (members_.removal().IsOutside()) return "the cluster has removed it";
  const ReplicaBoard::Facts facts = board_->Read();
  if (facts.is_leaving && has_core() && core().last_index() == 0)
    return "its replica stops before the cluster has added it";
  if (!facts.left_out_at.has_value() || !facts.left_out_at->Reached(*unled_since_)) {
    left_out_since_.reset();
  } else if (!left_out_since_.has_value()) {
    left_out_since_ = facts.left_out_at;
  }
  if (IsLeftOut(facts)) return "the cluster runs without it";
  return std::nullopt;
}

// A member that was cut off may know no present member, and so hear of no removal.
bool VolunteerState::IsLeftOut(const ReplicaBoard::Facts& facts) const {
  const bool is_clients_cluster = !has_core() || host_.cluster() == facts.cluster ||
                                  std::ranges::contains(facts.ancestors, host_.cluster());
  return is_clients_cluster && left_out_since_.has_value() &&
         facts.left_out_at->Reached(*left_out_since_ + kLeftOutAfter);
}

}  // namespace tenure::member
