// Records which thread blocks on a lock request, to detect a self-deadlock. A thread would wait for
// ever for a lock that the same thread holds in shared mode, or in a LockScope. Any other caller
// may wait for that lock.
#ifndef TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
#define TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_

#include <atomic>
#include <cstdint>
#include <utility>

#include "absl/strings/string_view.h"
#include "base/threads/thread_scope.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// Identifies a thread. Unlike a std::thread::id, a number is never reused. 0 means no thread.
using ThreadNumber = std::uint64_t;

inline ThreadNumber ThisThreadNumber() {
  static constinit std::atomic<ThreadNumber> last = 0;
  thread_local ThreadNumber own = 0;
  if (own == 0) own = ++last;
  return own;
}

class Grant;

// `grant` holds the lock `name` in `mode`.
struct ScopedGrant {
  const Grant& grant;
  absl::string_view name;
  LockMode mode;
};
// Lives while a user's function runs under that grant (client/session/lock_scope.h).
using LockScope = ThreadScope<ScopedGrant>;

struct BlockedThread {
  ThreadNumber number = 0;
  const LockScope::List* scopes = nullptr;  // null if that thread has none
};

class BlockingCaller {
 public:
  // Wraps the `start` function of Block(), so that Take() returns the blocking thread to the first
  // request that `start` makes. Call Around() on the blocking thread, because the test kit runs
  // `start` on another thread.
  static auto Around(auto start) {
    return
        [start, thread = BlockedThread{ThisThreadNumber(), LockScope::OfThisThread()}](auto done) {
          current_ = thread;
          start(std::move(done));
          current_ = {};
        };
  }
  static BlockedThread Take() { return std::exchange(current_, {}); }

 private:
  static constinit inline thread_local BlockedThread current_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_BLOCKING_CALLER_H_
