// Tells a request for a lock which thread blocks on it. A thread that waited for its own share
// would never end, whereas any other caller may wait for that share.
#ifndef TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
#define TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_

#include <atomic>
#include <cstdint>
#include <utility>

namespace tenure::client_internal {

// Unlike a std::thread::id, it is never reused. 0: no thread.
using ThreadNumber = std::uint64_t;

inline ThreadNumber ThisThreadNumber() {
  static constinit std::atomic<ThreadNumber> last = 0;
  thread_local ThreadNumber own = 0;
  if (own == 0) own = ++last;
  return own;
}

class BlockingCaller {
 public:
  // Wraps the `start` of Block(), which the test kit runs on another thread. Call it on the thread
  // that blocks. The first request that `start` makes gets that thread from Take().
  static auto Around(auto start) {
    return [start, thread = ThisThreadNumber()](auto done) {
      current_ = thread;
      start(std::move(done));
      current_ = 0;
    };
  }
  static ThreadNumber Take() { return std::exchange(current_, 0); }

 private:
  static constinit inline thread_local ThreadNumber current_ = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
