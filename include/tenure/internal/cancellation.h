// SPDX-License-Identifier: Apache-2.0
// Part of awaitable.h and grpc/idempotent_handler.h. Programs do not include it.
#ifndef TENURE_INTERNAL_CANCELLATION_H_
#define TENURE_INTERNAL_CANCELLATION_H_

#include "tenure/internal/toolchain.h"

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

namespace tenure::client_internal {

// Cancels one wait, on behalf of either the adapter or the caller's own stop token. A shared_ptr
// must own this object until the wait is over. Thread-safe.
class Cancellation : public std::enable_shared_from_this<Cancellation> {
 public:
  // Returns the token to pass to the wait. It fires on Cancel, and when `also` fires. Call this
  // once.
  std::stop_token Join(std::stop_token also) {
    if (also.stop_possible()) also_.emplace(std::move(also), CancelIfAlive{weak_from_this()});
    return stop_.get_token();
  }

  // Cancels the wait. Stops a copy of `stop_`, because the end of the wait may destroy this object.
  void Cancel() { std::stop_source(stop_).request_stop(); }

  // Cancels the wait, and records that its result is no longer wanted.
  void Abandon() {
    abandoned_.store(true, std::memory_order_release);
    Cancel();
  }
  bool abandoned() const { return abandoned_.load(std::memory_order_acquire); }

  // The callback for `also_`. It owns the Cancellation while it runs. Otherwise another thread
  // could enter ~stop_callback, which blocks until this callback, and the user code that it runs,
  // returns.
  struct CancelIfAlive {
    void operator()() const {
      if (const std::shared_ptr<Cancellation> alive = cancellation.lock()) alive->Cancel();
    }
    std::weak_ptr<Cancellation> cancellation;
  };

 private:
  std::stop_source stop_;
  std::atomic<bool> abandoned_{false};
  std::optional<std::stop_callback<CancelIfAlive>> also_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_INTERNAL_CANCELLATION_H_
