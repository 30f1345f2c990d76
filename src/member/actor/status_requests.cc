#include "member/actor/status_requests.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "machine/codec.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/readiness.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

// The most status requests that wait for other members' answers. Further requests are answered at
// once, from what this member knows.
constexpr std::size_t kStatusesMax = 1024;
// A leader's status waits for a voter that answers up to this much later than the quorum, so that a
// distant voter counts for `may_stop_one`. It does not grow with the election timeout, because
// readiness probes wait for a status too, and usually have one second.
constexpr absl::Duration kSlowVoterGrace = absl::Milliseconds(400);

}  // namespace

void StatusRequests::Ask(Node::StatusCallback done) {
  if (host_.closed() || leader().empty() || statuses_.size() >= kStatusesMax) {
    ClusterStatus status = reporter_.Status();
    status.may_stop_one = false;  // no voter was heard since the question
    return Answer(std::move(done), std::move(status));
  }
  // Only the leader knows which members it reaches, and so whether a member may be stopped.
  const std::uint64_t question = leading() ? 0 : AskTheLeader();
  statuses_.push_back({loop_.Now(), std::move(done), question});
  wants_round_ |= question == 0;
  host_.Schedule();
}

std::uint64_t StatusRequests::AskTheLeader() {
  if (leader_port_ == 0) leader_port_ = node_.OpenPort(this);
  Command command;
  command.operation = GetStatus{};
  node_.SendOnPort(leader_port_, {{.id = ++leader_asked_,
                                   .kind = RequestKind::kRead,
                                   .command = machine::EncodeCommand(command)}});
  return leader_asked_;
}

void StatusRequests::OnMessage(ServerMessage message) {
  for (const ClientReply& answer : message.replies) {
    if (answer.id <= leader_answered_) continue;
    leader_answered_ = answer.id;
    const absl::StatusOr<Reply> reply = machine::DecodeReply(answer.reply);
    const auto* theirs = reply.ok() ? std::get_if<ClusterStatus>(&reply->result) : nullptr;
    leader_lets_stop_one_ = theirs != nullptr && theirs->may_stop_one;
    leader_not_ready_ = theirs != nullptr ? WhyNotReady(*theirs) : "";
    leader_members_ = theirs != nullptr ? theirs->members : std::vector<MemberStatus>();
    leader_missing_links_ = theirs != nullptr ? theirs->conditions : std::vector<Condition>();
    std::erase_if(leader_missing_links_, [this](const Condition& each) {
      return each.kind != ConditionKind::kLinkMissing || each.member == self().name;
    });
  }
  // The answer may arrive after this turn's AnswerDue(), so another turn is requested.
  host_.ScheduleNext();
}

std::vector<MemberId> StatusRequests::VotersUnheardSince(Instant since) const {
  std::vector<MemberId> unheard;
  for (const raft::Server& voter : core().configuration().voters) {
    const auto progress = core().progress(voter.id);
    if (progress.has_value() && progress->active && progress->contact.LeaderElapsedNs(since) < 0)
      unheard.push_back(voter.id);
  }
  return unheard;
}

// A voter's grace counts from the first heartbeat that it has not answered. So a voter that was far
// behind already at the question delays nothing. Neither does one whose process is gone.
Instant StatusRequests::GraceEnd(const PendingStatus& status) const {
  if (!status.confirmed.has_value()) return Instant::InfiniteFuture();
  absl::Duration grace = absl::ZeroDuration();
  for (const MemberId& voter : VotersUnheardSince(status.since)) {
    if (reporter_.IsDisconnected(voter.name)) continue;
    const Instant unanswered = core().progress(voter).value().contact + heartbeat();
    const absl::Duration used = status.since.LeaderElapsed(unanswered);
    grace = std::max(grace, kSlowVoterGrace - used);
  }
  return *status.confirmed + std::min(grace, kSlowVoterGrace);
}

Instant StatusRequests::due() const {
  if (statuses_.empty()) return Instant::InfiniteFuture();
  const PendingStatus& first = statuses_.front();
  const Instant end = leading() && first.question == 0
                          ? GraceEnd(first)
                          : first.since + host_.options().election_timeout_max;
  return Now().Reached(end) ? Instant::InfiniteFuture() : end;
}

bool StatusRequests::IsOver(const PendingStatus& status) const {
  if (host_.closed() || host_.failed()) return true;
  const bool late = Now().Reached(status.since + host_.options().election_timeout_max);
  if (status.question != 0) return status.question <= leader_answered_ || late;
  if (!leading()) return true;  // a leader that no quorum confirms steps down
  // A new leader first applies its log, or each hand-over could fail a probe.
  return Now().Reached(GraceEnd(status)) && (late || host_.applied() >= core().term_start_index());
}

void StatusRequests::AnswerDue() {
  if (statuses_.empty()) return;
  if (leading()) {
    const Instant contact = core().QuorumContact();
    for (PendingStatus& status : statuses_) {
      if (!status.confirmed.has_value() && contact.LeaderElapsedNs(status.since) >= 0)
        status.confirmed = Now();
    }
  }
  while (!statuses_.empty() && IsOver(statuses_.front())) {
    PendingStatus asked = std::move(statuses_.front());
    statuses_.pop_front();
    Answer(std::move(asked.done), AnswerTo(asked));
  }
}

void StatusRequests::Answer(Node::StatusCallback done, ClusterStatus status) {
  const MemberReadiness readiness = ReadinessOf(status);
  if (readiness == MemberReadiness::kGrants || readiness == MemberReadiness::kAwaitsLaterMembers)
    reporter_.links().OnProbePassed();
  std::move(done)(std::move(status));
}

ClusterStatus StatusRequests::AnswerTo(const PendingStatus& asked) const {
  if (leading()) {
    ClusterStatus status = reporter_.Status();
    const std::vector<MemberId> unheard = VotersUnheardSince(asked.since);
    status.may_stop_one = reporter_.MayStopOne(unheard);
    if (!Now().Reached(GraceEnd(asked))) return status;  // cut short, so no voter is to blame
    for (const MemberId& voter : unheard)
      conditions::AddTo(status, conditions::AnswersLate(voter.name));
    return status;
  }
  if (asked.question == 0 || asked.question > leader_answered_) return reporter_.Status();
  ClusterStatus status = reporter_.Status(leader_members_);
  status.may_stop_one = leader_lets_stop_one_ && reporter_.links().Missing(status.members).empty();
  for (const Condition& missing : leader_missing_links_) conditions::AddTo(status, missing);
  if (status.not_ready.empty()) status.not_ready = leader_not_ready_;
  return status;
}

}  // namespace tenure::member
