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

// Outlives its SessionCore. Keeps neither the SessionCore nor the backend alive. Thread-safe.
class SessionCloser : public std::enable_shared_from_this<SessionCloser> {
 public:
  SessionCloser(std::weak_ptr<Backend> backend, InstanceKey key)
      : backend_(std::move(backend)), key_(key) {}

  // The SessionCore calls one of the next three functions when it ends, before it runs any
  // callback.
  //
  // A close must be sent to the cluster.
  void Begin(SessionId id, absl::Duration ttl);
  // The session must expire in the cluster, because a close would skip a lock_delay.
  void LeaveToExpire(SessionId id);
  // No close is needed: the cluster has ended the session, or never opened it.
  void Skip() { Enter(State::kEnded); }

  // Sends the close. Call Begin() first. `done` gets OK, kNotFound if the session had already
  // ended, or the backend's error after `timeout`. After such an error the close continues in the
  // background for one TTL. If `done` is null, the close runs in the background from the start. The
  // `earlier` calls stay alive meanwhile, so that the backend resends them before the close after a
  // reconnect.
  void Send(Backend& backend, std::vector<CallPtr> earlier, absl::Duration timeout,
            StatusDone done);
  // Passes OK to `done` once the cluster has confirmed the end, or an error after `timeout`. The
  // SessionCore must have ended, or be in its destructor. Uses `fallback` if the session's own
  // backend is gone.
  void Confirm(const std::shared_ptr<Backend>& fallback, absl::Duration timeout, StatusDone done);

  // True once the cluster holds nothing for the session.
  bool is_confirmed() const { return state_.load(std::memory_order_acquire) == State::kEnded; }
  // True if the session has ended in this client, and no close is in flight.
  bool is_idle() const { return state_.load(std::memory_order_acquire) >= State::kGivenUp; }

 private:
  enum class State : std::uint32_t { kOpen, kClosing, kGivenUp, kExpiring, kEnded };

  void Enter(State state);
  // Polls the cluster until the expiring session has ended, for `timeout` at most.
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
