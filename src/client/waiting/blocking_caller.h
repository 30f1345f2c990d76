// Records which thread blocks on a lock request, to detect a self-deadlock. A thread would wait for
// ever for a lock that the same thread holds in shared mode, or in a LockScope. Any other caller
// may wait for that lock.
#ifndef TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
#define TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_

#include <atomic>
#include <cstdint>
#include <utility>

namespace tenure::client_internal {

// Identifies a thread. Unlike a std::thread::id, a number is never reused. 0 means no thread.
using ThreadNumber = std::uint64_t;

inline ThreadNumber ThisThreadNumber() {
  static constinit std::atomic<ThreadNumber> last = 0;
  thread_local ThreadNumber own = 0;
  if (own == 0) own = ++last;
  return own;
}

class LockScope;

struct BlockedThread {
  ThreadNumber number = 0;
  const LockScope* scope = nullptr;  // the innermost one on that thread
};

class BlockingCaller {
 public:
  // Wraps the `start` function of Block(), so that Take() returns the blocking thread to the first
  // request that `start` makes. Call Around() on the blocking thread, because the test kit runs
  // `start` on another thread.
  static auto Around(auto start) {
    return [start, thread = BlockedThread{ThisThreadNumber(), innermost_}](auto done) {
      current_ = thread;
      start(std::move(done));
      current_ = {};
    };
  }
  static BlockedThread Take() { return std::exchange(current_, {}); }
  static const LockScope* innermost_scope() { return innermost_; }
  // Sets this thread's innermost scope, and returns the earlier one.
  static const LockScope* ExchangeScope(const LockScope* scope) {
    return std::exchange(innermost_, scope);
  }

 private:
  static constinit inline thread_local BlockedThread current_;
  static constinit inline thread_local const LockScope* innermost_ = nullptr;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
