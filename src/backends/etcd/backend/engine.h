// The backend's side on the Loop: it hands each call to the part that runs it.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_
#define TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_

#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "backends/etcd/backend/context.h"
#include "tenure/own_backend.h"

namespace tenure::etcd {

// For the Loop only.
class Engine final : public BackendEngine {
 public:
  Engine(Loop& loop, BackendOptions options);
  ~Engine() override;

  void Start(Command command, CallOptions options, Instant deadline, Backend::Done done) override;
  void Listen(SessionId session, Revision after, const std::shared_ptr<EventSink>& sink) override;
  void Unlisten(SessionId session) override;
  absl::Status Trouble() const override;
  void Settle(absl::AnyInvocable<void() &&> then) override;
  void Drain(absl::AnyInvocable<void() &&> then) override;
  void Stop() override;

 private:
  struct Parts;

  Loop& loop_;
  std::unique_ptr<Parts> parts_;  // null once it has stopped
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_ENGINE_H_
