// Starts threads. A limit on threads or on memory gives an error, where std::thread would throw.
#ifndef TENURE_BASE_START_THREAD_H_
#define TENURE_BASE_START_THREAD_H_

#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace tenure {

// Runs `main` on a new thread, and stores that in `*thread`, which must not be joinable.
// kResourceExhausted if the system refuses the thread. The caller's thread destroys `main` then.
absl::Status StartThread(std::thread* thread, absl::AnyInvocable<void() &&> main);

// Like StartThread, but detaches the thread.
absl::Status StartDetachedThread(absl::AnyInvocable<void() &&> main);

// Tests whether the system allows `count` more threads now, by starting that many at once and
// joining them again. kResourceExhausted if it does not.
absl::Status CheckRoomForThreads(int count);

}  // namespace tenure

#endif  // TENURE_BASE_START_THREAD_H_
