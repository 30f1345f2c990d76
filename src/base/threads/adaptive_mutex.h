// A mutex for short critical sections that many threads enter.
#ifndef TENURE_BASE_THREADS_ADAPTIVE_MUTEX_H_
#define TENURE_BASE_THREADS_ADAPTIVE_MUTEX_H_

#include <atomic>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "base/require.h"

namespace tenure {

// A contended std::mutex puts a thread to sleep at once. That costs two system calls, and later
// threads then fall asleep one after the other. This mutex first spins for some microseconds. Its
// three states are those of Drepper, "Futexes are tricky" (2011), section 5.
//
// With std::mutex, 64 threads on `memory:` lose 43 % of their cycles (the benchmark's shape
// `memory-threads`).
class ABSL_LOCKABLE AdaptiveMutex {
 public:
  void lock() {
    if (!TryLock()) Wait();
  }
  void unlock() {
    if (state_.exchange(kFree, std::memory_order_release) == kAwaited) WakeOne(&state_);
  }
  // Aborts if the mutex is free. It cannot tell whether the calling thread is the holder.
  void RequireHeld() const ABSL_ASSERT_EXCLUSIVE_LOCK() {
    Require(state_.load(std::memory_order_relaxed) != kFree, "the caller holds the mutex");
  }

 private:
  enum State : std::uint32_t { kFree, kHeld, kAwaited };

  bool TryLock() {
    State expected = kFree;
    return state_.compare_exchange_strong(expected, kHeld, std::memory_order_acquire);
  }
  void Wait();
  // Wakes one sleeping waiter. Static, and never dereferences `state`, because another thread may
  // already have locked, unlocked and destroyed the mutex.
  static void WakeOne(const void* state);

  std::atomic<State> state_{kFree};
};

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_ADAPTIVE_MUTEX_H_
