// Delayed tasks, such as cancelling a wait, dropping a handle or finishing an operation.
#ifndef TENURE_TESTS_STRESS_AGENDA_H_
#define TENURE_TESTS_STRESS_AGENDA_H_

#include <array>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include "absl/time/time.h"
#include "tests/stress/calls.h"

namespace tenure::stress {

// Runs and then destroys each task when it is due, on the agenda's own threads. Thread-safe.
class Agenda {
 public:
  explicit Agenda(Calls& calls);

  void After(absl::Duration delay, std::function<void()> task);
  // Runs the next task early, on this thread. That lets tasks also run inside callbacks.
  void RunNext();
  // From now on each task is due at once.
  void Hurry();
  // Ends the threads when no task is left. Call it before the destructor.
  void Join();

 private:
  void Work();
  // Runs the earliest task. Releases `lock` before that, and does not take it again.
  void RunFirst(std::unique_lock<std::mutex>& lock);

  Calls& calls_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::multimap<Clock::time_point, std::function<void()>> tasks_;
  bool hurries_ = false;
  bool ends_ = false;
  // Several threads, because a task that destroys a client's last handle blocks.
  std::array<std::thread, 3> threads_;
};

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_AGENDA_H_
