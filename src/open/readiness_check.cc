#include "open/readiness_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/session/session_group.h"
#include "client/waiting/user_code.h"
#include "protocol/conditions/readiness.h"
#include "tenure/errors.h"

namespace tenure {
namespace {

bool HasAllMembers(const absl::StatusOr<ClusterStatus>& status) {
  const auto is_whole = [](const MemberStatus& each) {
    return each.reachable && (each.role == "leader" || each.role == "follower");
  };
  // A voter that has just ended is still `reachable`, but does not count for `may_stop_one`.
  return status.ok() && std::ranges::all_of(status->members, is_whole) &&
         (status->may_stop_one || status->members.size() < 3);
}

// A deployment of replicas that can never vote would end the cluster. Empty if this one could.
std::string WhyNoSuccessor(const client_internal::ReplicaBoard::Facts& facts) {
  if (facts.member != client_internal::ReplicaBoard::Member::kFree || !facts.leader_chooses_voters)
    return "";
  if (!facts.why_unfit.empty()) return "cannot become a voter: " + facts.why_unfit;
  if (facts.was_reached) return "";
  return "waits until the leader reaches its address. If that lasts, open its port, or correct "
         "TENURE_ADDRESS";
}

}  // namespace

Readiness ReadinessCheck::Run(Subject subject, absl::Duration timeout) {
  Readiness result;
  const auto keep = [&result](Readiness readiness) { result = std::move(readiness); };
  std::make_shared<ReadinessCheck>(std::move(subject), timeout, /*blocks=*/true, keep)->Begin();
  return result;
}

void ReadinessCheck::Start(Subject subject, absl::Duration timeout, Done done) {
  std::make_shared<ReadinessCheck>(std::move(subject), timeout, /*blocks=*/false, std::move(done))
      ->ContinueOnLoop(&ReadinessCheck::Begin);
}

ReadinessCheck::ReadinessCheck(Subject subject, absl::Duration timeout, bool blocks, Done done)
    : subject_(std::move(subject)), timeout_(timeout), blocks_(blocks), done_(std::move(done)) {}

void ReadinessCheck::Begin() {
  if (cluster().backend() == nullptr) return Return({});
  if (subject_.member == nullptr) return AskLeader();
  AskMember(timeout_, &ReadinessCheck::AskLeader);
}

void ReadinessCheck::AskLeader() {
  if (IsMisplacedCall(own_.status())) {  // readiness() was called on the member's Loop
    if (const auto sessions = client_internal::SessionsOf(cluster()))
      sessions->WarnOfMisplacedCall("Replica::readiness", own_.status().message());
    return Return({.reason = WhyMemberIsNotReady()});
  }
  if (own_.ok() && ReadinessOf(*own_) == MemberReadiness::kAwaitsLaterMembers)
    return Return({.passes_probe = true, .reason = WhyMemberIsNotReady()});
  if (blocks_) return OnVerdict(cluster().CheckReady(timeout_));
  cluster().CheckReady(timeout_, [self = shared_from_this()](const absl::Status& grants) {
    self->OnVerdict(grants);
  });
}

void ReadinessCheck::OnVerdict(const absl::Status& grants) {
  if (subject_.board != nullptr) return JudgeVolunteer(grants);
  std::string why = WhyMemberIsNotReady();
  if (!grants.ok()) {
    if (why.empty()) why = absl::StrCat(subject_.name, " ", subject_.role, ": ", grants.message());
    return Return({.reason = std::move(why)});
  }
  if (subject_.awaits_name) return AskOthers(&ReadinessCheck::JudgeWithoutName);
  // The cluster may have become ready only while this check waited for it.
  if (!why.empty()) return AskMember(time_left(), &ReadinessCheck::JudgeMember);
  JudgeMember();
}

void ReadinessCheck::JudgeVolunteer(const absl::Status& grants) {
  if (!grants.ok()) {
    // A member without a leader knows more of the cause than the client does.
    const bool member_knows = own_.ok() && own_->leader.empty() && !own_->message.empty();
    return Return({.reason = member_knows ? absl::StrCat(subject_.name, ": ", own_->message)
                                          : absl::StrCat(subject_.name, " ", subject_.role, ": ",
                                                         grants.message())});
  }
  const std::shared_ptr<const Client> client = subject_.client.lock();
  if (client == nullptr || client->has_passed)
    return Return({.can_grant = true, .passes_probe = true});
  if (const std::string why = WhyNoSuccessor(subject_.board->Read()); !why.empty())
    return Return({.can_grant = true, .reason = absl::StrCat(subject_.name, " ", why)});
  subject_.is_new ? AskOthers(&ReadinessCheck::JudgeNewVolunteer) : JudgeNewVolunteer();
}

// If it passed its probe, a rolling update would stop the next voter during the copy.
void ReadinessCheck::JudgeNewVolunteer() {
  if (of_others_.ok() &&
      std::ranges::contains(of_others_->members, std::string("learner"), &MemberStatus::role)) {
    return Return(
        {.can_grant = true,
         .reason = absl::StrCat(
             subject_.name, " waits for up to a minute, because a new voter copies the state")});
  }
  if (const std::shared_ptr<const Client> client = subject_.client.lock())
    client->has_passed = true;
  Return({.can_grant = true, .passes_probe = true});
}

// A new copy may be the successor of a member, although DNS does not say so yet. If it passed its
// probe, a rolling deployment would stop the next member too.
void ReadinessCheck::JudgeWithoutName() {
  if (HasAllMembers(of_others_)) return Return({.can_grant = true, .passes_probe = true});
  Return({.can_grant = true,
          .reason = absl::StrCat(subject_.name,
                                 " waits for up to a minute, because a member is down, and DNS may "
                                 "still give its name to this host")});
}

void ReadinessCheck::JudgeMember() {
  if (WhyMemberIsNotReady().empty()) return Return({.can_grant = true, .passes_probe = true});
  const bool others_matter =
      !own_.ok() || ReadinessOf(*own_) != ReadinessOf(*own_, [] { return true; });
  if (others_matter) return AskOthers(&ReadinessCheck::JudgeUnreadyMember);
  JudgeUnreadyMember();
}

void ReadinessCheck::JudgeUnreadyMember() {
  const auto runs_without = [this] { return RunsWithout(of_others_, subject_.name); };
  const bool outside =
      own_.ok() ? ReadinessOf(*own_, runs_without) == MemberReadiness::kOutside : runs_without();
  Return({.can_grant = true,
          .passes_probe = outside,
          .reason = outside && own_.ok() ? absl::StrCat(subject_.name, ": ", WhyOutside(*own_))
                                         : WhyMemberIsNotReady()});
}

void ReadinessCheck::Return(Readiness readiness) {
  if (cluster().backend() == nullptr)
    readiness = {.reason = absl::StrCat(subject_.name, " is shutting down")};
  Done done = std::exchange(done_, nullptr);
  client_internal::RunCallback(done, std::move(readiness));
}

void ReadinessCheck::AskMember(absl::Duration limit, Step next) {
  const absl::StatusOr<Coordinator> member = subject_.member();
  if (blocks_ || !member.ok()) {
    own_ = member.ok() ? member->Status(limit) : member.status();
    return (this->*next)();
  }
  member->Status(limit, [self = shared_from_this(), next](View view) {
    self->own_ = std::move(view);
    self->ContinueOnLoop(next);
  });
}

void ReadinessCheck::AskOthers(Step next) {
  auto then = [self = shared_from_this(), next](View view) {
    self->of_others_ = std::move(view);
    (*self.*next)();
  };
  if (blocks_) return then(cluster().Status(time_left()));
  cluster().Status(time_left(), std::move(then));
}

// This keeps `done` off the member's Loop, and lets `done` check again without a growing stack.
void ReadinessCheck::ContinueOnLoop(Step next) {
  const std::shared_ptr<const Client> client = subject_.client.lock();
  if (client == nullptr) return Return({});
  const std::shared_ptr<Backend> backend = client->coordinator.backend();
  backend->loop().Post([self = shared_from_this(), next, alive = backend] { (*self.*next)(); });
}

Coordinator ReadinessCheck::cluster() const {
  const std::shared_ptr<const Client> client = subject_.client.lock();
  return client == nullptr || client->stopping ? Coordinator() : client->coordinator;
}

absl::Duration ReadinessCheck::time_left() const {
  const absl::Duration passed = ReadMonotonicClocks().HolderElapsed(start_);
  return std::max(2 * timeout_ - passed, absl::ZeroDuration());
}

std::string ReadinessCheck::WhyMemberIsNotReady() const {
  if (subject_.member == nullptr) return "";
  const std::string why =
      own_.ok() ? WhyNotFullyReady(*own_) : std::string(own_.status().message());
  return why.empty() ? "" : absl::StrCat(subject_.name, ": ", why);
}

}  // namespace tenure
