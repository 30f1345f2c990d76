// Loops that have no thread of their own.
#ifndef TENURE_BASE_THREADLESS_LOOP_H_
#define TENURE_BASE_THREADLESS_LOOP_H_

#include "absl/time/time.h"
#include "tenure/loop.h"

namespace tenure {

// The base class of the simulator's Loops. Such a Loop runs only inside Drive(), on the caller's
// thread, so a caller must wait with Drive() instead of blocking. Drive() returns false only if the
// Loop's simulated process was killed, before or during the call. A task on the Loop may destroy
// the Loop's owner.
class ThreadlessLoop : public Loop {
 public:
  bool has_thread() const final { return false; }

  // These two belong to the calling thread's simulated process. For the test's own thread, that is
  // the process of this Loop.
  virtual void StartThread(absl::AnyInvocable<void() &&> main) = 0;
  // Lets time pass until `done` returns true. False if the process is killed first.
  virtual bool Wait(absl::FunctionRef<bool()> done) = 0;
  // The simulated wall clock.
  virtual absl::Time WallTime() const = 0;
};

// False for a ThreadlessLoop. A dynamic_cast would crash on a user's Loop compiled with -fno-rtti.
inline bool HasThread(const Loop& loop) { return loop.has_thread(); }

}  // namespace tenure

#endif  // TENURE_BASE_THREADLESS_LOOP_H_
