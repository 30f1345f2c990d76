// Runs users' callbacks for results that arise in the client, without a reply from the cluster:
// refused calls, timeouts and the end of a session.
#ifndef TENURE_CLIENT_WAITING_CALLBACK_RUNNER_H_
#define TENURE_CLIENT_WAITING_CALLBACK_RUNNER_H_

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "base/run_or_terminate.h"
#include "base/work_chain.h"
#include "client/waiting/user_code.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

// Thousands of callbacks can be due at once, and each may start another call that is refused. So
// queued callbacks take turns with the Loop's other work, and cannot starve it. Each coordinator
// has one runner. The runner and each queued callback keep the backend alive. Thread-safe.
class CallbackRunner {
 public:
  explicit CallbackRunner(std::shared_ptr<Backend> backend) : backend_(std::move(backend)) {}

  Loop& loop() const { return backend_->loop(); }

  // Runs `work` on the Loop, after the work that was queued earlier.
  void RunLater(WorkChain::Work work) {
    chain_.Add(loop(), [alive = backend_, work = std::move(work)]() mutable {
      std::exchange(work, nullptr)();
    });
  }

  // Runs `work` at once. On the Loop's thread, or inside another Run(), queues it instead.
  void Run(WorkChain::Work work) noexcept {
    thread_local bool inside = false;
    if (inside || loop().OnLoop()) return RunLater(std::move(work));
    inside = true;
    RunOrTerminate(std::move(work));
    inside = false;
  }

  // Calls `done` with the error `why`: at once or later on the Loop, as Run() decides.
  template <typename Done>
  void Refuse(Done done, absl::Status why) {
    Run([done = std::move(done), why = std::move(why)]() mutable {
      RunCallback(done, std::move(why));
    });
  }

 private:
  const std::shared_ptr<Backend> backend_;
  WorkChain chain_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_CALLBACK_RUNNER_H_
