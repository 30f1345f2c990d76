// Keeps fork() out of a call that takes the C library's locks, such as getaddrinfo. A child would
// inherit such a lock without the thread that frees it (fork(2)), and hang in its own call.
#ifndef TENURE_BASE_THREADS_FORK_DELAY_H_
#define TENURE_BASE_THREADS_FORK_DELAY_H_

#include <chrono>

#include "absl/time/time.h"

namespace tenure {

// fork() waits until this object is destroyed, or is `limit` old. A lookup that takes longer waits
// for its name server, and fork() must not. The constructor waits for a fork that is under way, so
// do not use it on a Loop.
class ForkDelay {
 public:
  explicit ForkDelay(absl::Duration limit = absl::Milliseconds(50));
  ForkDelay(const ForkDelay&) = delete;
  ForkDelay& operator=(const ForkDelay&) = delete;
  ~ForkDelay();

 private:
  std::chrono::steady_clock::time_point ends_at_;
};

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_FORK_DELAY_H_
