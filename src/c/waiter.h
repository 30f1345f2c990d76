// Turns a callback form into a blocking one.
#ifndef TENURE_C_WAITER_H_
#define TENURE_C_WAITER_H_

#include <memory>

#include "c/call.h"
#include "c/recipient.h"
#include "client/session/session_group.h"
#include "client/waiting/blocking.h"
#include "tenure/coordinator.h"

namespace tenure::c {

// It keeps no session alive.
class Waiter {
 public:
  explicit Waiter(const Coordinator& coordinator)
      : sessions_(tenure::client_internal::SessionsOf(coordinator)),
        backend_(coordinator.backend()) {}

  absl::StatusOr<Result> Block(absl::FunctionRef<void(Done)> start) const {
    const absl::Status refusal = client_internal::HandleRefusal(sessions_.get());
    if (!refusal.ok()) return refusal;
    return client_internal::Block<absl::StatusOr<Result>>(backend_.lock()->loop(), start);
  }

  // Runs `start`, and waits for the signal that it returns, for `limit` at most.
  absl::Status BlockFor(absl::Duration limit,
                        absl::FunctionRef<const tenure_signal*()> start) const {
    client_internal::StopHook on_signal;
    TimerHandle on_limit;
    const auto begin = [&](Done done) {
      const std::stop_token fired = tenure_signal::TokenOf(start());
      if (fired.stop_requested()) return std::move(done)(Result());
      const auto caller = std::make_shared<Recipient>();
      caller->Set(std::move(done));
      const auto wake = [caller] { caller->Deliver(Result()); };
      Loop& loop = backend_.lock()->loop();
      on_limit = loop.At(loop.Now() + limit, wake);
      on_signal = {fired, wake};
    };
    return Block(begin).status();
  }

 private:
  std::shared_ptr<const client_internal::SessionGroup> sessions_;
  std::weak_ptr<Backend> backend_;  // the caller's handle keeps it alive
};

}  // namespace tenure::c

#endif  // TENURE_C_WAITER_H_
