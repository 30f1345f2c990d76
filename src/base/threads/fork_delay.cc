#include "base/threads/fork_delay.h"

#include <pthread.h>

#include <chrono>
#include <mutex>
#include <new>
#include <set>

#include "base/threads/steady_condition.h"

namespace tenure {
namespace {

// The host's own handler of fork() may wait for a call that needs a lookup.
constexpr absl::Duration kWaitForForkMax = absl::Seconds(1);

struct ForkDelays {
  // Never destroyed, because a process may fork while it ends.
  static ForkDelays& Of() {
    static ForkDelays* const delays = new ForkDelays;
    return *delays;
  }

  void BeginFork() {
    std::unique_lock lock(mutex);
    ++forks;
    while (!ends.empty()) {
      const auto left = *ends.rbegin() - std::chrono::steady_clock::now();
      if (left.count() <= 0) return;
      changed.wait_for(lock, absl::FromChrono(left));
    }
  }
  void EndFork() {
    const std::lock_guard lock(mutex);
    --forks;
    changed.notify_all();
  }

  std::mutex mutex;
  SteadyCondition changed;
  int forks = 0;  // under way
  std::multiset<std::chrono::steady_clock::time_point> ends;
};

// Registered when the library is loaded, because pthread_atfork waits for a fork that is under way.
// The child has none of the other threads, and one of them may have held the mutex.
[[maybe_unused]] const int kDelaysAtFork =
    pthread_atfork([] { ForkDelays::Of().BeginFork(); }, [] { ForkDelays::Of().EndFork(); },
                   [] { new (&ForkDelays::Of()) ForkDelays; });

}  // namespace

ForkDelay::ForkDelay(absl::Duration limit) {
  ForkDelays& delays = ForkDelays::Of();
  std::unique_lock lock(delays.mutex);
  delays.changed.wait_for(lock, kWaitForForkMax, [&delays] { return delays.forks == 0; });
  ends_at_ = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(limit);
  delays.ends.insert(ends_at_);
}

ForkDelay::~ForkDelay() {
  ForkDelays& delays = ForkDelays::Of();
  const std::lock_guard lock(delays.mutex);
  delays.ends.erase(delays.ends.find(ends_at_));
  delays.changed.notify_all();
}

}  // namespace tenure
