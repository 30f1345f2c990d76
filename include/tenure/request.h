// SPDX-License-Identifier: Apache-2.0
// Ends a handler's waits when its request ends, so that no wait continues for a client that is
// gone.
//
//   grpc::Status Print(grpc::ServerContext* context, const Page* page, Receipt* receipt) override {
//     const tenure::RequestEnd end(*context, coordinator_);
//     absl::StatusOr<tenure::LockGuard> guard = coordinator_.mutex("printer").Lock(
//         {.wait = tenure::TimeLeft(*context), .cancel = end.token()});
//     ...
//
// This header does not need gRPC's headers. tenure.h does not include it.
#ifndef TENURE_REQUEST_H_
#define TENURE_REQUEST_H_

#include "tenure/internal/toolchain.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "absl/time/time.h"
#include "tenure/backend.h"
#include "tenure/loop.h"

namespace tenure {

// The time left until a request's deadline. Infinite if the request has none, and never negative.
// `context` needs a deadline() like grpc::ServerContext's. Thread-safe.
template <typename Context>
absl::Duration TimeLeft(const Context& context) {
  // wall-clock: gRPC's deadlines are times of the system clock
  using Clock = std::chrono::system_clock;
  const Clock::time_point deadline = context.deadline();
  if (deadline == Clock::time_point::max()) return absl::InfiniteDuration();
  // wall-clock: the deadline is compared with the same clock
  return std::max(absl::FromChrono(deadline - Clock::now()), absl::ZeroDuration());
}

// Watches one request for its end. Create this object in the handler, and destroy it before the
// handler returns. Thread-safe except for destruction.
class RequestEnd {
 public:
  // `context` needs deadline() and IsCancelled(), like grpc::ServerContext and
  // grpc::CallbackServerContext. It must outlive this object. `handle` is a Coordinator or an
  // IdempotencyStore. Its Loop polls IsCancelled() ten times a second, because gRPC does not notify
  // a blocking handler. A stop request on `also` fires token() too.
  template <typename Context, typename Handle>
  RequestEnd(const Context& context, const Handle& handle, std::stop_token also = {})
      : state_(std::make_shared<State>()) {
    state_->backend = handle.backend();
    // "IsCancelled is always safe to call when using sync or callback API ... Thread-safe."
    // (grpcpp/server_context.h)
    state_->is_over = [&context] { return context.IsCancelled(); };
    if (also.stop_possible()) {
      // The callback owns the state while it runs. So ~RequestEnd does not wait for the callback.
      state_->also.emplace(std::move(also), [weak = std::weak_ptr<State>(state_)] {
        if (const std::shared_ptr<State> state = weak.lock()) state->stop.request_stop();
      });
    }
    if (state_->backend != nullptr) LookLater(state_);
  }
  RequestEnd(const RequestEnd&) = delete;
  RequestEnd& operator=(const RequestEnd&) = delete;
  ~RequestEnd() {
    const std::lock_guard<std::mutex> lock(state_->mutex);
    state_->is_over = nullptr;
    state_->timer.Cancel();
  }

  // Fires within 0.1 s after the client cancels or disconnects, or the deadline passes.
  std::stop_token token() const { return state_->stop.get_token(); }

 private:
  static constexpr absl::Duration kInterval = absl::Milliseconds(100);

  struct State {
    std::stop_source stop;
    std::shared_ptr<Backend> backend;
    std::optional<std::stop_callback<std::function<void()>>> also;
    std::mutex mutex;  // guards the fields below
    std::function<bool()> is_over;
    TimerHandle timer;
  };

  static void LookLater(const std::shared_ptr<State>& state) {
    const std::lock_guard<std::mutex> lock(state->mutex);
    if (state->is_over == nullptr) return;
    Loop& loop = state->backend->loop();
    state->timer = loop.At(loop.Now() + kInterval, [weak = std::weak_ptr<State>(state)] {
      if (const std::shared_ptr<State> looked = weak.lock()) Look(looked);
    });
  }
  static void Look(const std::shared_ptr<State>& state) {
    bool over = false;
    {
      const std::lock_guard<std::mutex> lock(state->mutex);
      over = state->is_over != nullptr && state->is_over();
    }
    if (!over) return LookLater(state);
    state->stop.request_stop();  // this may end the handler, which then destroys the RequestEnd
  }

  const std::shared_ptr<State> state_;
};

}  // namespace tenure

#endif  // TENURE_REQUEST_H_
