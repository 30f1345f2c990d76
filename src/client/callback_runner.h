// Runs the callbacks that no answer of the backend brings: refusals, timeouts, a session's end.
#ifndef TENURE_CLIENT_CALLBACK_RUNNER_H_
#define TENURE_CLIENT_CALLBACK_RUNNER_H_

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "base/work_chain.h"
#include "client/user_code.h"
#include "tenure/backend.h"

namespace tenure::client_internal {

// Thousands of them can be due at once, and each may start a call that is refused in turn. So on
// the Loop they take turns with its other work. One for each coordinator. Keeps the backend alive,
// and so does each callback that waits. Thread-safe.
class CallbackRunner {
 public:
  explicit CallbackRunner(std::shared_ptr<Backend> backend) : backend_(std::move(backend)) {}

  Loop& loop() const { return backend_->loop(); }

  // Runs `work` on the Loop, after the work that was given before.
  void RunLater(WorkChain::Work work) {
    chain_.Add(loop(), [alive = backend_, work = std::move(work)]() mutable {
      std::exchange(work, nullptr)();
    });
  }

  // Runs `work` at once. Runs it later if this is the Loop's thread, or is inside such work.
  void Run(WorkChain::Work work) noexcept {
    thread_local bool inside = false;
    if (inside || loop().OnLoop()) return RunLater(std::move(work));
    inside = true;
    std::move(work)();
    inside = false;
  }

  // Passes an error to a call's callback, as Run() does.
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

#endif  // TENURE_CLIENT_CALLBACK_RUNNER_H_
