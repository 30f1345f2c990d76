// Assertions that the calling thread is a Loop's thread, or that it holds a given mutex.
#ifndef TENURE_BASE_THREADS_REQUIRE_THREAD_H_
#define TENURE_BASE_THREADS_REQUIRE_THREAD_H_

#include <mutex>

#include "base/require.h"
#include "tenure/loop.h"

namespace tenure {

// Aborts unless the caller runs on the Loop's thread. Do not use it in code that also runs while
// the objects of a stopped Loop are destroyed, because another thread does that.
inline void RequireOnLoop(const Loop& loop) { Require(loop.OnLoop(), "the caller is on the Loop"); }

// A std::mutex does not know which thread holds it. So a function that needs the mutex takes the
// caller's lock as a parameter.
using MutexLock = std::unique_lock<std::mutex>;
inline void RequireHeld(const MutexLock& lock, const std::mutex& mutex) {
  Require(lock.owns_lock() && lock.mutex() == &mutex, "the caller holds the mutex");
}

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_REQUIRE_THREAD_H_
