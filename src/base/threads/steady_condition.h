// A condition variable whose timeouts do not follow the wall clock. Those of
// std::condition_variable do if libstdc++ was built without pthread_cond_clockwait (GCC bug 41861).
// That holds for conda-forge's GCC 16 on any glibc, and for each GCC on glibc before 2.30. A step
// back of the wall clock would then stop a Loop's timers.
#ifndef TENURE_BASE_THREADS_STEADY_CONDITION_H_
#define TENURE_BASE_THREADS_STEADY_CONDITION_H_

#include <pthread.h>
#include <time.h>

#include <algorithm>
#include <mutex>
#include <stop_token>

#include "absl/time/time.h"

namespace tenure {

// Its functions work as those of std::condition_variable. A timeout may be infinite.
class SteadyCondition {
 public:
  using Lock = std::unique_lock<std::mutex>;

  SteadyCondition() {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&condition_, &attributes);
    pthread_condattr_destroy(&attributes);
  }
  SteadyCondition(const SteadyCondition&) = delete;
  SteadyCondition& operator=(const SteadyCondition&) = delete;
  ~SteadyCondition() { pthread_cond_destroy(&condition_); }

  void notify_one() { pthread_cond_signal(&condition_); }
  void notify_all() { pthread_cond_broadcast(&condition_); }

  void wait(Lock& lock) { pthread_cond_wait(&condition_, lock.mutex()->native_handle()); }
  void wait(Lock& lock, auto done) {
    while (!done()) wait(lock);
  }
  void wait_for(Lock& lock, absl::Duration timeout) { WakesBefore(lock, After(timeout)); }
  bool wait_for(Lock& lock, absl::Duration timeout, auto done) {
    const timespec deadline = After(timeout);
    while (!done()) {
      if (!WakesBefore(lock, deadline)) return done();
    }
    return true;
  }

 private:
  // Abseil's arithmetic saturates.
  static timespec After(absl::Duration timeout) {
    timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return absl::ToTimespec(absl::DurationFromTimespec(now) +
                            std::max(timeout, absl::ZeroDuration()));
  }
  bool WakesBefore(Lock& lock, const timespec& deadline) {
    return pthread_cond_timedwait(&condition_, lock.mutex()->native_handle(), &deadline) == 0;
  }

  pthread_cond_t condition_;
};

// Returns true when `stop` fires, or false after `timeout`.
inline bool AwaitStop(const std::stop_token& stop, absl::Duration timeout) {
  std::mutex mutex;
  SteadyCondition stopped;
  const std::stop_callback wake(stop, [&] {
    const std::lock_guard lock(mutex);
    stopped.notify_one();
  });
  std::unique_lock lock(mutex);
  return stopped.wait_for(lock, timeout, [&] { return stop.stop_requested(); });
}

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_STEADY_CONDITION_H_
