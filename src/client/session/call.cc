#include "client/session/call.h"

#include <algorithm>
#include <cstdint>
#include <type_traits>

#include "absl/strings/str_cat.h"
#include "client/errors/describe.h"
#include "client/session/client_metrics.h"
#include "client/session/session_core.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

// src/client/session/README.md (Order) says why later commands may overtake these changes.
bool MayBeOvertaken(const Operation& change) {
  return std::holds_alternative<ReleaseLock>(change) ||
         std::holds_alternative<CancelWait>(change) || std::holds_alternative<Proclaim>(change);
}

}  // namespace

bool ReadsOutcome(const Operation& operation) {
  return std::holds_alternative<Begin>(operation) ||
         std::holds_alternative<AwaitOperation>(operation);
}

bool IsWait(const Operation& operation) {
  return std::visit(
      []<typename T>(const T& /*one*/) {
        return requires(T t) { t.wait_ns; }
        || std::is_same_v<T, Observe>;
      },
      operation);
}

bool AsksForDelay(const Operation& operation) {
  if (const auto* one = std::get_if<AcquireLock>(&operation)) return one->delay_ns > 0;
  if (const auto* several = std::get_if<AcquireAll>(&operation)) return several->delay_ns > 0;
  return false;
}

CallPtr NewChange(Operation&& operation, absl::Duration timeout, StatusDone&& done,
                  Call::Outcome&& outcome) {
  const bool caller_notified = done == nullptr;
  auto notify = [done = std::move(done)](const SessionPtr& /*session*/, const Call& /*call*/,
                                         const absl::StatusOr<Reply>& answer) mutable {
    std::move(done)(answer.status());
  };
  return std::make_shared<CallWith<decltype(notify)>>(std::move(notify), std::move(operation),
                                                      timeout, std::move(outcome), caller_notified);
}

Call::Call(Operation&& operation, absl::Duration timeout, Outcome&& outcome, bool caller_notified)
    : command_{.operation = std::move(operation)},
      timeout_(std::max(timeout, absl::ZeroDuration())),
      time_left_(timeout_),
      is_wait_(IsWait(command_.operation)),
      rank_(IsReserved(command_.operation) ? Rank::kReserved : Rank::kNew),
      keeps_(KeepsFor(command_.operation, /*has_caller=*/!caller_notified)),
      caller_notified_(caller_notified),
      blocks_name_(!is_wait_ && !MayBeOvertaken(command_.operation)),
      outcome_(std::move(outcome)) {}

Call::Keeps Call::KeepsFor(const Operation& operation, bool has_caller) {
  if (IsWait(operation)) return Keeps::kNever;
  const auto* finish = std::get_if<FinishAttempt>(&operation);
  const bool ends_with_session =
      std::holds_alternative<ReleaseLock>(operation) || std::holds_alternative<Resign>(operation) ||
      std::holds_alternative<CancelWait>(operation) ||
      std::holds_alternative<Downgrade>(operation) || std::holds_alternative<Proclaim>(operation) ||
      std::holds_alternative<Extend>(operation) ||
      (finish != nullptr && finish->outcome == tenure::Outcome::kAbandoned);
  if (!ends_with_session) return Keeps::kUntilAnswered;
  return has_caller ? Keeps::kUntilNotified : Keeps::kNever;
}

void Call::Continue(const Call& earlier, Instant now) {
  time_left_ = earlier.TimeLeft(now);
  hold_limit_ = earlier.hold_limit_;
  metrics_ = earlier.metrics_;
  measured_at_ = earlier.measured_at_;
}

void Call::Measure(const std::shared_ptr<ClientMetrics>& metrics) {
  if (!metrics_.expired()) return;  // it continues another call
  metrics_ = metrics;
  measured_at_ = metrics->Now();
}

void Call::CountAnswer(const absl::StatusOr<Reply>& answer) {
  const std::shared_ptr<ClientMetrics> metrics = metrics_.lock();
  if (metrics == nullptr || metrics->InForkedChild()) return;
  const Instant asked_at = std::exchange(measured_at_, metrics->Now());
  metrics->OnAnswer(operation(), answer, measured_at_.HolderElapsedNs(asked_at));
}

bool Call::SessionIsOver() const {
  const SessionPtr session = session_.lock();
  return started_ && (session == nullptr || !session->Valid());
}

bool Call::ClaimCaller() {
  timer_.Cancel();
  return !std::exchange(caller_notified_, true);
}

absl::Duration Call::TimeLeft(Instant now) const {
  if (deadline_ == Instant::InfiniteFuture()) return absl::InfiniteDuration();
  return absl::Nanoseconds(-now.HolderElapsedNs(deadline_));
}

absl::Duration Call::PrepareToWait(absl::Duration try_timeout) {
  time_left_ = is_try() ? absl::ZeroDuration() : std::max(time_left_, absl::Milliseconds(1));
  const std::int64_t wait_ns =
      time_left_ == absl::InfiniteDuration() ? kWaitForever : absl::ToInt64Nanoseconds(time_left_);
  std::visit(
      [wait_ns](auto& one) {
        if constexpr (requires { one.wait_ns; }) one.wait_ns = wait_ns;
      },
      command_.operation);
  return is_try() ? try_timeout : time_left_;
}

void Call::End(const SessionPtr& session, absl::StatusOr<Reply>& answer, bool caller_notified) {
  // After the timeout of a redundant change, its PendingCancel lets the session go.
  const bool ends_keeping = keeps_ == Keeps::kUntilAnswered || !caller_notified;
  const SessionPtr kept = ends_keeping ? std::move(kept_session_) : nullptr;
  if (outcome_) std::exchange(outcome_, nullptr)(session, answer);
  if (caller_notified) return;
  if (answer.ok() && answer->code != ReplyCode::kOk) {
    if (answer->code == ReplyCode::kForgotten && ReadsOutcome(operation())) {
      answer = Reply();  // the lost reply's outcome is gone, so ask anew
    } else {
      answer = RefusalStatus(operation(), *answer);
    }
  }
  if (!answer.ok() && started_ && AsksAgain(session, answer.status())) return;
  if (is_wait_) CountAnswer(answer);
  NotifyCaller(session, answer);
}

void Call::End(const SessionPtr& session, absl::Status why, bool caller_notified) {
  absl::StatusOr<Reply> answer(std::move(why));
  End(session, answer, caller_notified);
}

void Call::Fail(CallbackRunner& callbacks, CallPtr call, SessionPtr session, absl::Status why,
                bool caller_notified) {
  if (caller_notified) return call->End(session, std::move(why), caller_notified);
  callbacks.Run([call = std::move(call), session = std::move(session), why = std::move(why)] {
    call->End(session, why, /*caller_notified=*/false);
  });
}

bool Call::IsQueuedReply(const Reply& reply) const {
  return std::holds_alternative<LockQueued>(reply.result) ||
         std::holds_alternative<Observing>(reply.result) ||
         (std::holds_alternative<AttemptInProgress>(reply.result) && !is_try());
}

bool Call::ObservesAhead(const Reply& queued) const {
  const auto* const observe = std::get_if<Observe>(&operation());
  return observe != nullptr && observe->after > queued.revision;
}

bool Call::MayBlockOthers(bool cancelled) const {
  if (std::holds_alternative<Observe>(operation())) return false;
  return cancelled || queued_ != nullptr || (!is_try() && timeout_ < kCancelTimeout);
}

absl::StatusOr<Reply> Call::ReplyFromEvent(EventBody& event, const absl::Status& trouble) const {
  Reply reply;
  if (auto* granted = std::get_if<LockGrantedEvent>(&event)) {
    reply.result = LockGranted{.token = granted->token,
                               .fence = granted->fence,
                               .seat = granted->seat,
                               .fences = std::move(granted->fences),
                               .seats = std::move(granted->seats)};
  } else if (auto* started = std::get_if<AttemptStartedEvent>(&event)) {
    reply.result = AttemptStarted{started->token, std::move(started->point), started->attempts};
  } else if (auto* changed = std::get_if<ChangedEvent>(&event)) {
    reply.revision = changed->change.revision;
    Observed observed{.gap = changed->gap};
    if (reply.revision != 0) observed.changes.push_back(std::move(changed->change));
    reply.result = std::move(observed);
  } else if (const auto* ended = std::get_if<WaitEndedEvent>(&event)) {
    if (ended->reason == WaitEnd::kDenied) {
      return absl::PermissionDeniedError(absl::StrCat(
          "the wait for ", NameOf(operation()), " has ended, because no rule allows it any more",
          trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")")));
    }
    return ResultAtTimeout(/*silent=*/false, trouble);
  }  // An OperationEndedEvent matches no branch, and yields an empty reply.
  return reply;
}

absl::StatusOr<Reply> Call::ResultAtTimeout(bool silent, const absl::Status& trouble) const {
  if (!is_wait_) return TimedOutStatus(operation(), timeout_, trouble);
  if (queued_ == nullptr) return NoAnswerStatus(NameOf(operation()), patience(), trouble);
  if (!silent && (is_try() || !absl::IsUnavailable(trouble))) return *queued_;
  return absl::UnavailableError(absl::StrCat(
      "the wait for ", NameOf(operation()), " timed out after ", absl::FormatDuration(timeout_),
      ": the cluster queued it, and then stopped answering",
      trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")")));
}

absl::Status Call::StatusAfterFailure(const absl::Status& why) const {
  if (KindOf(why) == ErrorKind::kRefused) return why;
  if (is_wait_)
    return NoAnswerStatus(NameOf(operation()),
                          is_try() ? kTryTimeout : std::min(timeout_, kTryTimeout), why);
  return KindOf(why) == ErrorKind::kRetrySafe ? why : UncertainStatus(operation(), why);
}

absl::Status Call::StatusAfterSessionEnd(const absl::Status& why) const {
  if (is_wait_) return why;
  return sequence() == 0 ? NotDoneStatus(operation(), why) : UncertainStatus(operation(), why);
}

// ---- PendingCancel

void PendingCancel::Limit(const std::shared_ptr<PendingCancel>& pending_cancel,
                          std::shared_ptr<CallbackRunner> callbacks, absl::Duration limit) {
  Loop& loop = callbacks->loop();
  pending_cancel->callbacks_ = std::move(callbacks);
  pending_cancel->timer_ = loop.At(loop.Now() + limit, [weak = std::weak_ptr(pending_cancel)] {
    if (const auto late = weak.lock())
      late->callbacks_->RunLater([late] { late->NotifyOfFailure(); });
  });
}

void PendingCancel::NotifyOfGrant(const SessionPtr& session, absl::StatusOr<Reply> granted) {
  call_->waited_ = true;
  call_->CountAnswer(granted);
  call_->NotifyCaller(session, granted);
}

void PendingCancel::NotifyOfFailure() {
  if (!ClaimCaller()) return;
  const SessionPtr kept =
      call_->keeps_ == Call::Keeps::kUntilNotified ? std::move(call_->kept_session_) : nullptr;
  call_->CountAnswer(answer_);
  call_->NotifyCaller(nullptr, answer_);
}

}  // namespace tenure::client_internal
