#include "client/session/call.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "client/errors/describe.h"
#include "client/metrics/client_metrics.h"
#include "client/session/session_core.h"
#include "client/tracing/call_record.h"

namespace tenure::client_internal {

CallPtr NewChange(Operation&& operation, absl::Duration timeout, StatusDone&& done,
                  Call::Outcome&& outcome) {
  const bool has_caller = done != nullptr;
  auto notify = [done = std::move(done)](const SessionPtr& /*session*/, const Call& call,
                                         const absl::StatusOr<Reply>& answer) mutable {
    if (call.record != nullptr) call.record->EndBefore(done);
    std::move(done)(answer.status());
  };
  return std::make_shared<CallWith<decltype(notify)>>(std::move(notify), std::move(operation),
                                                      timeout, std::move(outcome), has_caller);
}

Call::Call(Operation&& asked, absl::Duration wait, Outcome&& outcome, bool has_caller)
    : CallState(std::move(asked), wait, has_caller),
      time_left(timeout),
      keeps_(is_wait ? Keeps::kNever : KeepsFor(command.operation, has_caller)),
      has_caller_(has_caller),
      outcome_(std::move(outcome)) {}

Call::Keeps Call::KeepsFor(const Operation& operation, bool has_caller) {
  if (std::holds_alternative<ReadValues>(operation)) return Keeps::kNever;
  const auto* finish = std::get_if<FinishAttempt>(&operation);
  const bool is_redundant =
      std::holds_alternative<ReleaseLock>(operation) || std::holds_alternative<Resign>(operation) ||
      std::holds_alternative<CancelWait>(operation) ||
      std::holds_alternative<Downgrade>(operation) || std::holds_alternative<Proclaim>(operation) ||
      std::holds_alternative<Extend>(operation) ||
      (finish != nullptr && finish->outcome == tenure::Outcome::kAbandoned);
  if (!is_redundant) return Keeps::kUntilDone;
  return has_caller ? Keeps::kUntilAnswered : Keeps::kNever;
}

void Call::Continue(const Call& earlier, Instant now) {
  Follow(earlier);
  time_left = earlier.TimeUntilDeadline(now);
  hold_limit = earlier.hold_limit;
  thread = earlier.thread;
  metrics_ = earlier.metrics_;
  measured_at_ = earlier.measured_at_;
}

void Call::Measure(const std::shared_ptr<ClientMetrics>& metrics) {
  if (!metrics_.expired()) return;  // Continue() has copied an earlier call's metrics
  metrics_ = metrics;
  measured_at_ = metrics->Now();
}

absl::Duration Call::TimeUntilDeadline(Instant now) const {
  if (deadline == Instant::InfiniteFuture()) return absl::InfiniteDuration();
  return -now.HolderElapsed(deadline);
}

bool Call::SessionIsOver() const {
  const SessionPtr session = session_.lock();
  return is_attached_ && (session == nullptr || !session->Valid());
}

void Call::Attach(const SessionPtr& session) {
  Require(!std::exchange(is_attached_, true), "a call is started once");
  session_ = session;
  if (!has_caller_) return;
  const bool is_endless = time_left == absl::InfiniteDuration();
  if (!is_endless)
    time_left = is_try() ? absl::ZeroDuration() : std::max(time_left, absl::Milliseconds(1));
  const std::int64_t wait_ns = is_endless ? kWaitForever : absl::ToInt64Nanoseconds(time_left);
  std::visit(
      [wait_ns](auto& one) {
        if constexpr (requires { one.wait_ns; }) one.wait_ns = wait_ns;
      },
      command.operation);
  if (started == Instant() && (!is_endless || session->times_calls()))
    started = session->loop().Now();
  if (is_endless) return;
  deadline = started + (is_try() ? session->PlusRoundTrips(kTryTimeout) : time_left);
}

void Call::AnswerCaller(const SessionPtr& session, absl::StatusOr<Reply>& answer) {
  if (answer.ok() && answer->code != ReplyCode::kOk) {
    if (answer->code == ReplyCode::kForgotten && ReadsOutcome(operation())) {
      answer = Reply();  // the outcome of the lost reply is gone, so the caller asks again
    } else {
      answer = RefusalStatus(operation(), *answer);
    }
  }
  if (record != nullptr && is_wait) record->OnWaitAnswered(TokenOf(answer));
  if (!answer.ok() && is_attached_ && AsksAgain(session, answer.status())) return;
  const auto metrics = is_wait ? metrics_.lock() : nullptr;
  if (metrics != nullptr && !metrics->InForkedChild()) {
    const Instant asked_at = std::exchange(measured_at_, metrics->Now());
    metrics->OnAnswer(operation(), answer, measured_at_.HolderElapsedNs(asked_at));
  }
  NotifyCaller(session, answer);
}

void Call::Fail(const SessionPtr& session, absl::Status why) {
  absl::StatusOr<Reply> answer(std::move(why));
  RunOutcome(session, answer);
  if (has_caller_) AnswerCaller(session, answer);
}

void Call::Fail(CallbackRunner& callbacks, CallPtr call, SessionPtr session, absl::Status why) {
  callbacks.Run([call = std::move(call), session = std::move(session), why = std::move(why)] {
    call->Fail(session, why);
  });
}

}  // namespace tenure::client_internal
