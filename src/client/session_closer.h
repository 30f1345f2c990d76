// Ends one session in the cluster, and remembers whether the cluster has confirmed that.
#ifndef TENURE_CLIENT_SESSION_CLOSER_H_
#define TENURE_CLIENT_SESSION_CLOSER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/call.h"
#include "tenure/backend.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Outlives its SessionCore, and keeps neither that nor the backend alive. Thread-safe.
class SessionCloser : public std::enable_shared_from_this<SessionCloser> {
 public:
  SessionCloser(std::weak_ptr<Backend> backend, InstanceKey key)
      : backend_(std::move(backend)), key_(key) {}

  // The SessionCore calls one of these three when it ends, before it runs any callback.
  // The cluster must be told.
  void Begin(SessionId id, absl::Duration ttl);
  // The cluster must not be told, because a close would skip a lock_delay.
  void LeaveToExpire(SessionId id);
  // The cluster knows, or never opened the session.
  void Skip() { Enter(State::kEnded); }

  // Sends the close, after Begin(). `done` gets OK, kNotFound if the session had ended before, or
  // the backend's error after `timeout`. The close then goes on in the background for one TTL. It
  // starts there if `done` is null. `earlier` are calls that the backend must not give up until
  // then: after a reconnect it resends them before the close.
  void Send(Backend& backend, std::vector<CallPtr> earlier, absl::Duration timeout,
            StatusDone done);
  // Passes OK to `done` once the cluster has confirmed the end, or an error after `timeout`. The
  // SessionCore must have ended, or be in its destructor. Uses `spare` if the backend is gone.
  void Confirm(const std::shared_ptr<Backend>& spare, absl::Duration timeout, StatusDone done);

  // True once the cluster holds nothing for the session.
  bool is_confirmed() const { return state_.load(std::memory_order_acquire) == State::kEnded; }
  // True if the session has ended here, and no close is under way.
  bool is_idle() const { return state_.load(std::memory_order_acquire) >= State::kGivenUp; }

 private:
  enum class State : std::uint32_t { kOpen, kClosing, kGivenUp, kExpiring, kEnded };

  void Enter(State state);
  // Asks until the expiring session has ended, for `timeout` at most.
  void AwaitExpiry(const std::shared_ptr<Backend>& backend, absl::Duration timeout,
                   StatusDone done);
  // Sends one close, or asks whether an expiring session has ended. `done` gets the statuses that
  // Send() lists.
  void Call(Backend& backend, absl::Duration timeout, StatusDone done);

  const std::weak_ptr<Backend> backend_;
  const InstanceKey key_;
  std::atomic<State> state_{State::kOpen};
  // Constant once the state has left kOpen.
  SessionId id_ = 0;
  absl::Duration ttl_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_CLOSER_H_
