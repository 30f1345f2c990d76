// Lets a test wait for another thread.
#ifndef TENURE_TESTS_SUPPORT_ONE_SHOT_EVENT_H_
#define TENURE_TESTS_SUPPORT_ONE_SHOT_EVENT_H_

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "tests/support/patience.h"

namespace tenure {

// A one-time event that any thread may set.
class OneShotEvent {
 public:
  void Set() {
    std::lock_guard<std::mutex> lock(mutex_);
    set_ = true;
    changed_.notify_all();
  }
  bool IsSet() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return set_;
  }
  // Waits until the event is set. False if kPatience passes first.
  [[nodiscard]] bool Await() { return IsSetWithin(kChronoPatience); }
  // For an event that must not happen.
  [[nodiscard]] bool IsSetWithin(std::chrono::nanoseconds limit) {
    std::unique_lock<std::mutex> lock(mutex_);
    return changed_.wait_for(lock, limit, [this] { return set_; });
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  bool set_ = false;
};

}  // namespace tenure

#endif  // TENURE_TESTS_SUPPORT_ONE_SHOT_EVENT_H_
