#include "member/membership/restored_start.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "machine/codec.h"
#include "member/bootstrap/genesis.h"
#include "member/bootstrap/servers.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

constexpr int kHeartbeatsPerQuestion = 5;
// A member that answers none of this many questions counts as down. That takes 3 s by default.
constexpr int kQuietQuestions = 7;

bool MajorityVotes(const raft::Configuration& configuration) {
  return configuration.voters.size() > configuration.learners.size();
}

bool AnotherMayLive(const MemberView& host) {
  return host.peers().AnswerOfLivingCluster(host.Now()).has_value() ||
         host.WrongPeerInList().has_value();
}

absl::StatusOr<machine::Genesis> GenesisOfRestored(const MemberView& host) {
  // A leader that has just started may have no Hello of another voter yet.
  const std::vector<raft::Server>& voters = host.core()->configuration().voters;
  const bool all_new =
      host.peers().AllAssertNew() &&
      std::ranges::all_of(voters, [&host](const raft::Server& voter) {
        return voter.id == host.self() || host.peers().HeardIncarnation(voter.id.name) != 0;
      });
  return GenesisOfSuccessor(host.options(), all_new, host.WallClock());
}

std::optional<Condition> ObstacleToRestore(const MemberView& host) {
  if (const auto other = host.peers().AnswerOfLivingCluster(host.Now()))
    return conditions::RestoreAwaitsOtherCluster(other->who.name, other->cluster);
  if (const auto wrong = host.WrongPeerInList())
    return conditions::RestoreAwaitsWrongPeer(wrong->first, wrong->second);
  const raft::Configuration& configuration = host.core()->configuration();
  if (MajorityVotes(configuration)) {
    const absl::Status can_begin = GenesisOfRestored(host).status();
    if (can_begin.ok()) return std::nullopt;
    return conditions::RestoreCannotBegin(can_begin);
  }
  std::vector<std::string> absent;
  for (const raft::Server& learner : configuration.learners) {
    if (learner.id.incarnation == kNotJoined) absent.push_back(learner.id.name);
  }
  return conditions::RestoreAwaitsMajority(absent);
}

}  // namespace

raft::Configuration RestoredConfiguration(const MemberId& self, absl::Span<const Peer> members) {
  raft::Configuration configuration;
  for (const Peer& peer : members) {
    const bool restored = peer.name == self.name;
    raft::Server& server =
        (restored ? configuration.voters : configuration.learners).emplace_back();
    server.id.name = peer.name;
    server.id.incarnation = restored ? self.incarnation : kNotJoined;
    server.address = peer.address;
  }
  return configuration;
}

Condition WhyRestoredWaits(const MemberView& host) {
  return ObstacleToRestore(host).value_or(conditions::RestoreAboutToServe());
}

// Questions are counted, not seconds, because this process may have been paused.
void RestoredStart::Ask() {
  ask_at_ = Now() + kHeartbeatsPerQuestion * heartbeat();
  // A member that has not joined may still wake up in the old cluster. The status then says so.
  const auto not_joined = [](const raft::Server& each) {
    return each.id.incarnation == kNotJoined;
  };
  if (!host_.RestoredAndWaiting() &&
      !(leading() && std::ranges::any_of(core().configuration().learners, not_joined))) {
    return;
  }
  quiet_questions_ = AnotherMayLive(host_) ? 0 : std::min(quiet_questions_ + 1, kQuietQuestions);
  host_.hellos().AskAll(host_.hellos().NewQuestion(), members_.NamesInLog());
}

bool RestoredStart::NoOtherClusterLives() const {
  if (AnotherMayLive(host_)) return false;
  const auto accounted_for = [this](const Peer& peer) {
    const raft::Server* const voter = FindName(core().configuration().voters, peer.name);
    if (voter != nullptr && members_.Answers(voter->id)) return true;
    const auto answer = peers().AnswerOf(peer.name, Now());
    return answer.has_value() && (!answer->says.in || answer->cluster == host_.cluster());
  };
  return quiet_questions_ == kQuietQuestions ||
         std::ranges::all_of(members_.listed(), accounted_for);
}

void RestoredStart::ProposeIfReady(std::int64_t stamp_ns) {
  // MayConfigure() is false from this proposal until its entry is applied.
  if (!members_.MayConfigure()) return;
  const raft::Configuration& configuration = core().configuration();
  const absl::StatusOr<machine::Genesis> genesis = GenesisOfRestored(host_);
  if (!genesis.ok() || !MajorityVotes(configuration) || !NoOtherClusterLives()) {
    first_term_ = 0;
    const std::optional<Condition> why =
        genesis.ok() ? ObstacleToRestore(host_) : conditions::RestoreCannotBegin(genesis.status());
    if (why.has_value() && log_.Update({*why}, Now()) == CauseTracker::Step::kReport)
      Log(LogLevel::kWarning, why->message, {{"event", "restore_waits"}});
    return;
  }
  if (core().term() != first_term_) {
    if (!members_.MajorityMayVote()) return;
    first_term_ = FirstTerm(std::max(genesis->first_revision, state().revision()));
    if (core().term() < first_term_) {
      host_.Step(raft::RaiseTerm{first_term_});
      return;
    }
  }
  Log(LogLevel::kInfo, "begins the restored cluster", {{"event", "restore_begun"}});
  host_.Step(raft::Propose{std::make_shared<const std::string>(machine::EncodeGenesis(*genesis)),
                           stamp_ns, raft::EntryKind::kConfiguration});
}

}  // namespace tenure::member
