// Threads for users' code that blocks, and ways to wait for them. On a Loop of the test kit, the
// threads and the time are simulated.
#ifndef TENURE_BASE_THREADS_USER_THREADS_H_
#define TENURE_BASE_THREADS_USER_THREADS_H_

#include <condition_variable>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tenure/loop.h"

namespace tenure {

// Use nothing of this header on the Loop, except Monitor::Change and ~UserThread.

class UserThread {
 public:
  UserThread() = default;
  UserThread(const UserThread&) = delete;
  // Detaches a thread that was not joined.
  ~UserThread();

  // Call it once. kResourceExhausted if the system refuses the thread.
  absl::Status Start(Loop& loop, absl::AnyInvocable<void() &&> main);
  // Returns at once if no thread was started.
  void Join();

 private:
  std::thread thread_;
  Loop* simulation_ = nullptr;
  std::shared_ptr<bool> ended_;  // of a simulated thread
};

// A mutex, and waits for a change of what it guards.
class Monitor {
 public:
  explicit Monitor(Loop& loop) : loop_(loop) {}

  // Notifies under the mutex, because a waiter may destroy this object after the change.
  void Change(absl::FunctionRef<void()> change);
  // Waits until `take` returns true under the mutex, and does not call it again after that. False
  // if the simulated process is killed first.
  bool Await(absl::FunctionRef<bool()> take);

 private:
  Loop& loop_;
  std::mutex mutex_;
  std::condition_variable changed_;
};

// Returns after `duration`, or when `stop` fires.
void SleepUnlessStopped(Loop& loop, absl::Duration duration, const std::stop_token& stop);

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_USER_THREADS_H_
