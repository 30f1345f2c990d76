// A future for the value that a callback receives, for tests in real time.
#ifndef TENURE_TESTS_SUPPORT_AWAITED_H_
#define TENURE_TESTS_SUPPORT_AWAITED_H_

#include <condition_variable>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "gtest/gtest.h"
#include "tests/support/patience.h"

namespace tenure::for_testing {

// The callbacks keep the shared state alive.
template <typename T>
class Awaited {
 public:
  // Returns a callback that stores its argument for Get(). The callback must be called at most
  // once.
  auto Callback() {
    return [state = state_](T value) {
      const std::lock_guard<std::mutex> lock(state->mutex);
      state->value.emplace(std::move(value));
      state->changed.notify_all();
    };
  }
  bool IsReady() const {
    const std::lock_guard<std::mutex> lock(state_->mutex);
    return state_->value.has_value();
  }
  // Waits for the value and moves it out. Aborts the process after kPatience.
  T Get() {
    std::unique_lock<std::mutex> lock(state_->mutex);
    if (!state_->changed.wait_for(lock, kChronoPatience,
                                  [this] { return state_->value.has_value(); })) {
      ADD_FAILURE() << "the callback did not run within " << kPatience;
      std::abort();
    }
    return *std::move(state_->value);
  }

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable changed;
    std::optional<T> value;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_SUPPORT_AWAITED_H_
