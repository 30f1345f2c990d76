// Assertions about the thread that runs a function.
#ifndef TENURE_BASE_REQUIRE_THREAD_H_
#define TENURE_BASE_REQUIRE_THREAD_H_

#include <mutex>

#include "base/require.h"
#include "tenure/loop.h"

namespace tenure {

// For functions that are "on the Loop only". Not for those that also end the objects of a stopped
// Loop, because another thread does that.
inline void RequireOnLoop(const Loop& loop) { Require(loop.OnLoop(), "the caller is on the Loop"); }

// A std::mutex cannot tell who holds it. So a function that needs one takes the caller's lock.
using MutexLock = std::unique_lock<std::mutex>;
inline void RequireHeld(const MutexLock& lock, const std::mutex& mutex) {
  Require(lock.owns_lock() && lock.mutex() == &mutex, "the caller holds the mutex");
}

}  // namespace tenure

#endif  // TENURE_BASE_REQUIRE_THREAD_H_
