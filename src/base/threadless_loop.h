// Loops that have no thread of their own.
#ifndef TENURE_BASE_THREADLESS_LOOP_H_
#define TENURE_BASE_THREADLESS_LOOP_H_

#include "tenure/loop.h"

namespace tenure {

// The simulator's Loop. It runs only while a caller lends it a thread, so who waits for it must use
// Drive. Drive returns false only if the Loop's process was killed, before or meanwhile. The Loop's
// owner may be destroyed on it.
class ThreadlessLoop : public Loop {};

// Costs some nanoseconds.
inline bool HasThread(const Loop& loop) {
  return dynamic_cast<const ThreadlessLoop*>(&loop) == nullptr;
}

}  // namespace tenure

#endif  // TENURE_BASE_THREADLESS_LOOP_H_
