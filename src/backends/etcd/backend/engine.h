// The backend's side on the Loop: it hands each call to the part that runs it.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_
#define TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_

#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "backends/etcd/backend/context.h"
#include "tenure/backend.h"

namespace tenure::etcd {

// For the Loop only.
class Engine : public std::enable_shared_from_this<Engine> {
 public:
  Engine(Loop& loop, BackendOptions options);
  ~Engine();

  void Start(Command command, CallOptions options, Instant deadline, Backend::Done done);
  void Listen(SessionId session, Revision after, const std::shared_ptr<EventSink>& sink);
  void Unlisten(SessionId session);
  absl::Status Trouble() const;

  // Runs `then` when the present calls with CallOptions::settles are answered.
  void Settle(absl::AnyInvocable<void() &&> then);
  // Like Settle, but also waits for releases and closes.
  void Drain(absl::AnyInvocable<void() &&> then);
  // Ends all calls and watches. Do not call it from a callback of this engine.
  void Stop();
  // Stops when it is drained, but after `limit` at the latest.
  void StopWithin(absl::Duration limit);

 private:
  struct Parts;

  Loop& loop_;
  std::unique_ptr<Parts> parts_;  // null once it has stopped
  TimerHandle stop_timer_;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_
