// Loops that have no thread of their own.
#ifndef TENURE_BASE_THREADLESS_LOOP_H_
#define TENURE_BASE_THREADLESS_LOOP_H_

#include "tenure/loop.h"

namespace tenure {

// The base class of the simulator's Loops. Such a Loop runs only inside Drive(), on the caller's
// thread, so a caller must wait with Drive() instead of blocking. Drive() returns false only if the
// Loop's simulated process was killed, before or during the call. A task on the Loop may destroy
// the Loop's owner.
class ThreadlessLoop : public Loop {};

// False for a ThreadlessLoop. The check is a dynamic_cast, which costs some nanoseconds.
inline bool HasThread(const Loop& loop) {
  return dynamic_cast<const ThreadlessLoop*>(&loop) == nullptr;
}

}  // namespace tenure

#endif  // TENURE_BASE_THREADLESS_LOOP_H_
