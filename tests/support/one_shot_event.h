// Lets a test wait for another thread.
#ifndef TENURE_TESTS_SUPPORT_ONE_SHOT_EVENT_H_
#define TENURE_TESTS_SUPPORT_ONE_SHOT_EVENT_H_

#include <chrono>
#include <condition_variable>
#include <mutex>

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
  // Waits until the event is set. False if `limit` passes first.
  [[nodiscard]] bool Await(std::chrono::nanoseconds limit = std::chrono::seconds(20)) {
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
