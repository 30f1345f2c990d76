#include "client/session/call_state.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/errors/describe.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

// src/client/session/README.md (Order) says why later commands may overtake these changes.
bool MayBeOvertaken(const Operation& change) {
  return std::holds_alternative<ReleaseLock>(change) ||
         std::holds_alternative<CancelWait>(change) || std::holds_alternative<Proclaim>(change);
}

bool IsOwnHolderOrDelay(const Hindrance& hindrance) {
  return !hindrance.is_indirect &&
         (hindrance.kind == Hindrance::Kind::kHeld || hindrance.kind == Hindrance::Kind::kDelayed);
}

}  // namespace

bool IsWait(const Operation& operation) {
  return std::visit(
      []<typename T>(const T& /*one*/) {
        return requires(T t) { t.wait_ns; } || std::is_same_v<T, Observe>;
      },
      operation);
}

bool ReadsOutcome(const Operation& operation) {
  return std::holds_alternative<Begin>(operation) ||
         std::holds_alternative<AwaitOperation>(operation);
}

bool AsksForDelay(const Operation& operation) {
  if (const auto* one = std::get_if<AcquireLock>(&operation)) return one->delay_ns > 0;
  if (const auto* several = std::get_if<AcquireAll>(&operation)) return several->delay_ns > 0;
  return false;
}

Revision TokenOf(const absl::StatusOr<Reply>& answer) {
  if (!answer.ok()) return 0;
  if (const auto* lock = std::get_if<LockGranted>(&answer->result)) return lock->token;
  const auto* attempt = std::get_if<AttemptStarted>(&answer->result);
  return attempt == nullptr ? 0 : attempt->token;
}

CallState::CallState(Operation&& asked, absl::Duration wait, bool has_caller)
    : command{.operation = std::move(asked)},
      timeout(std::max(wait, absl::ZeroDuration())),
      is_wait(IsWait(command.operation)),
      rank(IsReserved(command.operation) ? Rank::kReserved : Rank::kNew),
      caller(has_caller ? Caller::kWaiting : Caller::kAnswered),
      blocks_name(!is_wait && !is_read() && !MayBeOvertaken(command.operation)) {}

absl::Status CallState::ErrorAtTimeout(bool is_silent, const absl::Status& trouble) const {
  if (!is_wait && is_droppable() && sequence() == 0)
    return UnsentStatus(operation(), timeout, stage == Stage::kBehindName, trouble);
  if (!is_wait) return TimedOutStatus(operation(), timeout, trouble);
  if (queued == nullptr) return NoAnswerStatus(NameOf(operation()), total_timeout(), trouble);
  if (!is_silent && (is_try() || !absl::IsUnavailable(trouble))) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "the wait for ", NameOf(operation()), " timed out after ", absl::FormatDuration(timeout),
      ": the cluster queued it, and then stopped answering",
      trouble.ok() ? "" : absl::StrCat(" (", trouble.message(), ")")));
}

absl::Status CallState::ErrorAfterFailure(const absl::Status& why) const {
  if (KindOf(why) == ErrorKind::kRefused) return why;
  if (is_wait)
    return NoAnswerStatus(NameOf(operation()), std::min(total_timeout(), kTryTimeout), why);
  return KindOf(why) == ErrorKind::kRetrySafe ? why : UncertainStatus(operation(), why);
}

absl::Status CallState::ErrorAfterSessionEnd(const absl::Status& why) const {
  if (is_wait) return why;
  return sequence() == 0 ? NotDoneStatus(operation(), why) : UncertainStatus(operation(), why);
}

void CallState::NoteHindrance(const absl::StatusOr<Reply>& end) {
  // An answered caller reads `queued` without the mutex.
  if (!end.ok() || queued == nullptr || caller == Caller::kAnswered) return;
  const auto* const left = std::get_if<WaitCancelled>(&end->result);
  if (left == nullptr || left->hindrance.kind == Hindrance::Kind::kNone) return;
  Reply latest = *queued;
  auto* const lock = std::get_if<LockQueued>(&latest.result);
  auto* const attempt = std::get_if<AttemptInProgress>(&latest.result);
  if (lock == nullptr && attempt == nullptr) return;
  Hindrance& known = lock != nullptr ? lock->hindrance : attempt->hindrance;
  // A reply without a hindrance has described the lock's own holder or delay in more detail.
  if (known.kind == Hindrance::Kind::kNone && IsOwnHolderOrDelay(left->hindrance)) return;
  known = left->hindrance;
  queued = std::make_shared<const Reply>(std::move(latest));
}

absl::StatusOr<Reply> CallState::ErrorOrQueued(absl::Status error) const {
  if (error.ok()) return *queued;
  return error;
}

}  // namespace tenure::client_internal
