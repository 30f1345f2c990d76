// Waits for the result of a callback, in a thread that also waits for signals.
#ifndef CLI_SUPERVISOR_OUTCOME_H_
#define CLI_SUPERVISOR_OUTCOME_H_

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "base/descriptor.h"

namespace tenure::cli {

template <typename T>
class Outcome {
 public:
  // Returns the callback for an asynchronous call. The callback stores its argument here. It may
  // outlive the Outcome.
  auto callback() {
    return [state = state_](T value) {
      {
        const std::lock_guard lock(state->mutex);
        state->value.emplace(std::move(value));
      }
      const std::uint64_t one = 1;
      static_cast<void>(!write(state->event.get(), &one, sizeof(one)));
    };
  }

  // Returns a descriptor for poll, which becomes readable when the callback has stored its value.
  int descriptor() const { return state_->event.get(); }
  bool ready() const {
    const std::lock_guard lock(state_->mutex);
    return state_->value.has_value();
  }
  // Blocks until the callback has stored its value, or until `timeout` has passed.
  void Await(absl::Duration timeout) const {
    pollfd event = {descriptor(), POLLIN, 0};
    poll(&event, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  }
  // Waits at most `timeout_ms` for the value, and moves it out. Returns nullopt if there is none
  // yet, or if an earlier Pop took it.
  std::optional<T> Pop(int timeout_ms) {
    Await(absl::Milliseconds(timeout_ms));
    const std::lock_guard lock(state_->mutex);
    return std::exchange(state_->value, std::nullopt);
  }

 private:
  struct State {
    Descriptor event{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    mutable std::mutex mutex;
    std::optional<T> value;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace tenure::cli

#endif  // CLI_SUPERVISOR_OUTCOME_H_
