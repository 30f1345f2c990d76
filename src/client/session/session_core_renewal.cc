// SessionCore: renews the lease, and detects its expiry.
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "base/run_or_terminate.h"
#include "base/threads/scoped_lock.h"
#include "client/errors/describe.h"
#include "client/session/session_core.h"
#include "client/waiting/stop_hook.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

void SessionCore::ArmTimer() {
  mutex_.RequireHeld();
  // The timer fires for the next renewal, at the start of the grace, and at the lease's deadline.
  // While the session is being opened, no caller relies on the lease yet, so the open timeout
  // replaces the last two.
  const Instant limit = renewed_.has_value() ? lease_.deadline() : lease_.grace_start();
  const Instant when = Instant::Earlier(lease_.next_attempt(), open_done_ ? open_deadline_ : limit);
  timer_ = loop().At(when, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

// Fails an overdue opening, ends an expired session, begins the grace, or sends a renewal that is
// due. An early or repeated call is harmless, because only the current time decides which applies.
void SessionCore::OnTimer() {
  ScopedLock lock(mutex_);
  if (!usable()) return;
  const Instant now = loop().Now();
  if (open_done_ && now.Reached(open_deadline_)) {
    lock.unlock();
    return FinishOpening(absl::UnavailableError(
        "the session was opened, but its first renewal did not succeed within open_timeout"));
  }
  if (lease_.Over(now) && !open_done_) {
    const absl::Status why = WhyOver();
    lock.unlock();
    End(Cause::kExpired, why);
    return;
  }
  if (now.Reached(lease_.grace_start()) && !open_done_ && !renewed_.has_value()) {
    renewed_.emplace();
    ArmTimer();
    std::stop_source expiring = expiring_;
    lock.unlock();
    return void(expiring.request_stop());
  }
  if (now.Reached(lease_.next_attempt())) return SendRenewal(lock);
  ArmTimer();
}

std::stop_token SessionCore::expiring() const {
  return Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return expiring_.get_token(); });
}

std::stop_token SessionCore::renewed() const {
  return Locked([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return renewed_.has_value() ? renewed_->get_token() : FiredToken();
  });
}

absl::Status SessionCore::WhyOver() const {
  mutex_.RequireHeld();
  if (!usable()) return end_status_;
  if (!lease_.Over(loop().Now())) return absl::OkStatus();
  return WithOwnershipLost(absl::FailedPreconditionError(
      absl::StrCat("session ", id(), " was lost: its lease expired before a renewal was answered",
                   renewal_refusal_.ok() ? "" : absl::StrCat(" (", renewal_refusal_.message(), ")"),
                   kNeedsNewSession, DescribeStall())));
}

std::string SessionCore::DescribeStall() const {
  mutex_.RequireHeld();
  const Instant now = loop().Now();
  if (id() == 0 || !now.Reached(lease_.next_attempt().PlusNs(lease_.ttl_ns() / 4))) return "";
  const absl::Duration late = now.HolderElapsed(lease_.next_attempt());
  return absl::StrCat(". The client's event loop did not run for at least ",
                      absl::FormatDuration(absl::Floor(late, absl::Milliseconds(100))),
                      ": a callback has blocked it, or the process was paused");
}

void SessionCore::SendRenewal(ScopedLock<AdaptiveMutex>& lock) {
  // Read the clocks before sending, because the lease counts from the time of sending.
  const Instant now = loop().Now();
  const std::uint64_t attempt = lease_.NewAttempt(now);
  if (lease_.in_jeopardy()) SetState(SessionState::kJeopardy);
  // The timeout is a whole TTL: even an answer that late extends the lease, if earlier renewals
  // have kept the session alive until then.
  CallOptions options{
      .timeout = absl::Nanoseconds(lease_.ttl_ns()), .retry = false, .wanted = renewing_};
  Command command{.operation = RenewSession{attempt}};
  FillHeader(command);
  std::vector<Sequence> sent_acks = command.acknowledged;
  ArmTimer();
  lock.unlock();
  // Each renewal is a new command, and is resent only if it has certainly not run. So a late answer
  // cannot be mistaken for the answer to a later renewal.
  backend_->Call(std::move(command), std::move(options),
                 [weak = weak_from_this(), attempt,
                  sent_acks = std::move(sent_acks)](absl::StatusOr<Reply> answer) mutable {
                   if (const auto self = weak.lock()) {
                     self->OnRenewalAnswer(attempt, sent_acks, std::move(answer));
                   }
                 });
}

void SessionCore::OnRenewalAnswer(std::uint64_t attempt, const std::vector<Sequence>& sent_acks,
                                  absl::StatusOr<Reply> answer) {
  ScopedLock lock(mutex_);
  if (!usable()) return;  // a late answer must not revive the session
  const Instant now = loop().Now();
  const bool opening = open_done_ != nullptr;
  if (!answer.ok()) calls_.sequences().ResendAcks(sent_acks);
  if (!opening && lease_.Over(now)) {
    lock.unlock();
    return OnTimer();
  }
  const bool refused =
      KindOf(answer.status()) == ErrorKind::kRefused || absl::IsResourceExhausted(answer.status());
  if (answer.ok() || (refused && !absl::IsCancelled(answer.status())))
    renewal_refusal_ = answer.status();
  const SessionRenewed* renewed =
      answer.ok() ? std::get_if<SessionRenewed>(&answer->result) : nullptr;
  if (renewed != nullptr) {
    if (renewed->attempt != attempt) return;
    if (metrics_ != nullptr && !opening)
      metrics_->OnRenewed(lease_.RemainingNs(now), lease_.ttl_ns());
    lease_.AllowFor(renewed->clock_drift_ppm);
    lease_.Renewed(attempt, renewed->ttl_ns, now);
    SetState(SessionState::kSafe);
    round_trip_ns_.store(now.HolderElapsedNs(lease_.basis()), std::memory_order_relaxed);
    std::optional<std::stop_source> ends_grace;
    if (renewed_.has_value() && !now.Reached(lease_.grace_start())) {
      ends_grace = std::exchange(renewed_, std::nullopt);
      expiring_ = {};
    }
    ArmTimer();
    const bool opened = opening && !lease_.Over(now);
    lock.unlock();
    if (ends_grace.has_value()) ends_grace->request_stop();
    if (opened) FinishOpening(absl::OkStatus());
    return;
  }
  // The session ends only if the state machine says so. Any other failure puts it in jeopardy.
  if (answer.ok() &&
      (answer->code == ReplyCode::kSessionEnded || answer->code == ReplyCode::kWrongKey)) {
    lock.unlock();
    const absl::Status why = RefusalStatus(*answer);
    End(Cause::kEndedByCluster, why);
    return;
  }
  if (absl::IsUnknown(answer.status())) {
    lease_.Lost(attempt, now);
  } else {
    lease_.Failed(attempt, now);
  }
  SetState(SessionState::kJeopardy);
  ArmTimer();
  if (metrics_ != nullptr) metrics_->OnRenewalFailed();
}

void SessionCore::SetState(SessionState state) {
  mutex_.RequireHeld();
  Require(usable(), "the state of an ended session never changes");
  if (state_.load(std::memory_order_relaxed) == state) return;
  state_.store(state, std::memory_order_release);
  if (watchers_.empty()) return;
  // When the session ends, move the watchers out of watchers_. A watcher may own this session, and
  // that cycle would leak both.
  loop().Post([watchers = usable() ? watchers_ : std::exchange(watchers_, {}), state] {
    for (const std::shared_ptr<Watcher>& watcher : watchers)
      RunOrTerminate([&] { (*watcher)(state); });
  });
}

}  // namespace tenure::client_internal
