// Ends one session in the cluster, and remembers whether the cluster has confirmed that.
#ifndef TENURE_CLIENT_SESSION_SESSION_CLOSER_H_
#define TENURE_CLIENT_SESSION_SESSION_CLOSER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/session/call.h"
#include "client/session/session_journal.h"
#include "tenure/backend.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// A closer may outlive its SessionCore, so that a close can finish in the background. It keeps
// neither the SessionCore nor the backend alive. Thread-safe.
class SessionCloser : public std::enable_shared_from_this<SessionCloser> {
 public:
  SessionCloser(std::weak_ptr<Backend> backend, InstanceKey key,
                std::weak_ptr<SessionJournal> journal = {})
      : backend_(std::move(backend)), key_(key), journal_(std::move(journal)) {}

  // When the SessionCore ends, it calls exactly one of Begin(), LeaveToExpire() and Skip(), before
  // it runs any callback.
  //
  // Records that a CloseSession must be sent to the cluster. Send() sends it, with
  // `eager_for` as in CallOptions.
  void Begin(SessionId id, absl::Duration eager_for = absl::InfiniteDuration());
  // Records that no close may be sent. The session must expire in the cluster, because a close
  // would free its locks without their lock_delay.
  void LeaveToExpire(SessionId id);
  // No close is needed: the cluster has ended the session, or never opened it.
  void Skip(SessionId id);

  // Makes a later close report that the client gave up on its lease (CloseSession::lapsed).
  void ReportLapse() { reports_lapse_.store(true, std::memory_order_relaxed); }

  // Sends the close. Call Begin() first. `done` gets OK, kNotFound if the session had already
  // ended, or the backend's error after `timeout`. After such an error the close continues in the
  // background until the cluster answers, because cluster time stops during an outage, and the
  // session would keep its grants for a TTL after that. If `done` is null, the close runs in the
  // background from the start. The `earlier` calls stay alive meanwhile, so that the backend
  // resends them before the close after a reconnect.
  void Send(Backend& backend, std::vector<CallPtr> earlier, absl::Duration timeout,
            StatusDone done);
  // Passes OK to `done` once the cluster has confirmed the end, or an error after `timeout`. The
  // SessionCore must have ended, or be in its destructor. Uses `fallback` if the session's own
  // backend is gone.
  void Confirm(const std::shared_ptr<Backend>& fallback, absl::Duration timeout, StatusDone done);

  // True once the session is known to have ended in the cluster, or was never opened there.
  bool is_confirmed() const { return state_.load(std::memory_order_acquire) == State::kEnded; }
  // True if the session has ended in this client, and no close is in flight.
  bool is_idle() const { return state_.load(std::memory_order_acquire) >= State::kGivenUp; }

 private:
  enum class State : std::uint32_t { kOpen, kClosing, kGivenUp, kExpiring, kEnded };

  void Enter(State state);
  void EraseRecord() const;
  // Polls the cluster until the expiring session has ended, for `timeout` at most.
  void AwaitExpiry(const std::shared_ptr<Backend>& backend, absl::Duration timeout,
                   StatusDone done);
  // Sends one CloseSession. For a session that is left to expire, only asks whether it has ended.
  // `done` gets OK, kNotFound if the session had already ended, kUnavailable if the expiring
  // session still exists, or the backend's error.
  void Call(Backend& backend, absl::Duration timeout, StatusDone done);
  // Repeats the close without CloseSession::lapsed, for a state machine version that lacks it.
  void CallWithoutReport(absl::Duration timeout, StatusDone done);

  const std::weak_ptr<Backend> backend_;
  const InstanceKey key_;
  const std::weak_ptr<SessionJournal> journal_;
  std::atomic<State> state_{State::kOpen};
  std::atomic<bool> reports_lapse_{false};
  // These two are constant once state_ has left kOpen, so they need no mutex.
  SessionId id_ = 0;
  absl::Duration eager_for_ = absl::InfiniteDuration();
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_SESSION_CLOSER_H_
