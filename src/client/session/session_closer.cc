#include "client/session/session_closer.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "client/waiting/user_code.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

bool NeedsNewerVersion(const absl::StatusOr<Reply>& answer) {
  return answer.ok() ? answer->code == ReplyCode::kVersion : absl::IsUnimplemented(answer.status());
}

}  // namespace

void SessionCloser::Begin(SessionId id, absl::Duration eager_for) {
  id_ = id;
  eager_for_ = eager_for;
  Enter(State::kClosing);
}

void SessionCloser::LeaveToExpire(SessionId id) {
  id_ = id;
  Enter(State::kExpiring);
}

void SessionCloser::Skip(SessionId id) {
  id_ = id;
  Enter(State::kEnded);
  EraseRecord();
}

void SessionCloser::EraseRecord() const {
  if (const std::shared_ptr<SessionJournal> journal = journal_.lock()) journal->Erase(id_, nullptr);
}

void SessionCloser::Enter(State state) {
  Require(state_.exchange(state, std::memory_order_acq_rel) == State::kOpen, "a session ends once");
  state_.notify_all();
}

void SessionCloser::Send(Backend& backend, std::vector<CallPtr> earlier, absl::Duration timeout,
                         StatusDone done) {
  const absl::Duration limit = done == nullptr ? absl::InfiniteDuration() : timeout;
  Call(backend, limit,
       [this, earlier = std::move(earlier), done = std::move(done)](absl::Status status) mutable {
         const bool transient = !status.ok() && KindOf(status) != ErrorKind::kRefused;
         const std::shared_ptr<Backend> alive = transient && done ? backend_.lock() : nullptr;
         if (alive != nullptr) {
           Send(*alive, std::move(earlier), {}, nullptr);
         } else {
           // The journal record stays, so that the next process can close the session.
           State closing = State::kClosing;
           state_.compare_exchange_strong(closing, State::kGivenUp, std::memory_order_acq_rel);
         }
         if (done) RunCallback(done, std::move(status));
       });
}

void SessionCloser::Confirm(const std::shared_ptr<Backend>& fallback, absl::Duration timeout,
                            StatusDone done) {
  // Wait until the SessionCore has recorded how the session ends. Its destructor may be running on
  // another thread. That destructor moves state_ out of kOpen before it does anything that can
  // block, so this wait is short.
  state_.wait(State::kOpen, std::memory_order_acquire);
  if (state_.load(std::memory_order_acquire) == State::kEnded) {
    return RunCallback(done, absl::OkStatus());
  }
  // Prefer the session's own backend, which sends this close after the calls still in flight.
  const std::shared_ptr<Backend> own = backend_.lock();
  const std::shared_ptr<Backend>& backend = own != nullptr ? own : fallback;
  StatusDone then = [done = std::move(done)](const absl::Status& status) mutable {
    RunCallback(done, absl::IsNotFound(status) ? absl::OkStatus() : status);
  };
  if (state_.load(std::memory_order_acquire) == State::kExpiring) {
    return AwaitExpiry(backend, timeout, std::move(then));
  }
  Call(*backend, timeout, std::move(then));
}

void SessionCloser::AwaitExpiry(const std::shared_ptr<Backend>& backend, absl::Duration timeout,
                                StatusDone done) {
  static constexpr absl::Duration kPause = absl::Milliseconds(100);
  Call(*backend, timeout,
       [self = shared_from_this(), backend, timeout, start = backend->loop().Now(),
        done = std::move(done)](absl::Status status) mutable {
         Loop& loop = backend->loop();
         const Instant now = loop.Now();
         const absl::Duration left = timeout - now.HolderElapsed(start);
         if (!absl::IsUnavailable(status) || left <= kPause) {
           return std::move(done)(std::move(status));
         }
         // The timer's callback owns the timer's handle and the backend, so both live until the
         // timer fires.
         struct Pause {
           std::shared_ptr<Backend> backend;
           TimerHandle timer;
         };
         const auto pause = std::make_shared<Pause>();
         pause->backend = backend;
         pause->timer =
             loop.At(now + kPause, [self, pause, left, done = std::move(done)]() mutable {
               self->AwaitExpiry(pause->backend, left - kPause, std::move(done));
             });
       });
}

void SessionCloser::CallWithoutReport(absl::Duration timeout, StatusDone done) {
  reports_lapse_.store(false, std::memory_order_relaxed);
  const std::shared_ptr<Backend> backend = backend_.lock();
  if (backend != nullptr) return Call(*backend, timeout, std::move(done));
  std::move(done)(absl::CancelledError("the coordinator is closed, so the session will expire"));
}

void SessionCloser::Call(Backend& backend, absl::Duration timeout, StatusDone done) {
  Command command;
  command.session = id_;
  command.key = key_;
  // The cluster refuses a CancelWait without a sequence, so it is a harmless probe. The code of the
  // refusal shows whether the session still exists.
  const bool probes = state_.load(std::memory_order_acquire) == State::kExpiring;
  const bool lapsed = reports_lapse_.load(std::memory_order_relaxed);
  command.operation = probes ? Operation(CancelWait{}) : Operation(CloseSession{lapsed});
  command.machine_version = VersionFor(command.operation);
  backend.Call(std::move(command), {.timeout = timeout, .retry = true, .eager_for = eager_for_},
               [self = shared_from_this(), probes, lapsed, timeout,
                done = std::move(done)](const absl::StatusOr<Reply>& answer) mutable {
                 if (lapsed && NeedsNewerVersion(answer)) {
                   return self->CallWithoutReport(timeout, std::move(done));
                 }
                 if (!answer.ok()) return std::move(done)(answer.status());
                 if (probes && answer->code == ReplyCode::kInvalid) {
                   return std::move(done)(absl::UnavailableError(
                       absl::StrCat("session ", self->id_,
                                    " was lost, and keeps its locks until the cluster ends "
                                    "it, so that their lock_delay applies")));
                 }
                 self->state_.store(State::kEnded, std::memory_order_release);
                 self->EraseRecord();
                 if (std::holds_alternative<SessionClosed>(answer->result)) {
                   return std::move(done)(absl::OkStatus());
                 }
                 std::move(done)(WithOwnershipLost(absl::NotFoundError(absl::StrCat(
                     "the session had ended before it was closed: ", answer->message))));
               });
}

}  // namespace tenure::client_internal
