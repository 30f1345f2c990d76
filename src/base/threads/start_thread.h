// Starts threads. A limit on threads or on memory gives an error, where std::thread would throw.
#ifndef TENURE_BASE_THREADS_START_THREAD_H_
#define TENURE_BASE_THREADS_START_THREAD_H_

#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace tenure {

// Runs `main` on a new thread, and stores that in `*thread`, which must not be joinable.
// kResourceExhausted if the system refuses the thread. The caller's thread destroys `main` then.
// The system shows it as "tenure-NAME". `name` has up to 8 characters.
absl::Status StartThread(const char* name, std::thread* thread, absl::AnyInvocable<void() &&> main);

// Like StartThread, but detaches the thread.
absl::Status StartDetachedThread(const char* name, absl::AnyInvocable<void() &&> main);

// Starts a thread that blocks all signals. So a write of it raises no SIGPIPE, and it takes no
// signal that another thread awaits. kUnavailable if the system allows no more threads. `purpose`,
// such as "the log", is part of that error's message.
absl::StatusOr<std::thread> StartThreadFor(const char* name, absl::string_view purpose,
                                           absl::AnyInvocable<void() &&> main);

// Tests whether the system allows `count` more threads now, by starting that many at once and
// joining them again. kResourceExhausted if it does not.
absl::Status CheckRoomForThreads(int count);

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_START_THREAD_H_
