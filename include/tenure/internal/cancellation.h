// Part of awaitable.h and grpc/idempotent_handler.h. Programs do not include it.
#ifndef TENURE_INTERNAL_CANCELLATION_H_
#define TENURE_INTERNAL_CANCELLATION_H_

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

namespace tenure::client_internal {

// Ends one wait, for its adapter or for the caller's own token. A shared_ptr owns it until the wait
// is over. Thread-safe.
class Cancellation : public std::enable_shared_from_this<Cancellation> {
 public:
  // The token for the wait. It fires with Cancel, and with `also`. Call this once.
  std::stop_token Join(std::stop_token also) {
    if (also.stop_possible()) also_.emplace(std::move(also), CancelIfAlive{weak_from_this()});
    return stop_.get_token();
  }

  // The end of the wait may destroy this object, so a copy of the source is stopped.
  void Cancel() { std::stop_source(stop_).request_stop(); }

  // Cancels, because nobody wants the result any more.
  void Abandon() {
    abandoned_.store(true, std::memory_order_release);
    Cancel();
  }
  bool abandoned() const { return abandoned_.load(std::memory_order_acquire); }

  // A stop_callback's destructor waits while its callback runs, and the end of a wait runs users'
  // code. So this callback owns the Cancellation meanwhile, and the destructor comes after it.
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
