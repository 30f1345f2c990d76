// Threads of simulated processes, for code that blocks.
#ifndef TENURE_TESTING_THREADS_H_
#define TENURE_TESTING_THREADS_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "testing/event_queue.h"

namespace tenure::for_testing {

class VirtualLoop;

// These are real threads, but only one thread of a world runs at a time, including the test's own.
// So they need no locks among themselves, and the same seed repeats their schedule. Virtual time
// passes only while all of them wait.
class Threads {
 public:
  explicit Threads(EventQueue& events) : events_(events) {}

  // Runs `main` on a thread of the process that `loop` belongs to.
  void Start(const VirtualLoop& loop, absl::AnyInvocable<void() &&> main);
  // The process of the calling thread. `loop` for the test's own thread.
  static const VirtualLoop& ProcessOr(const VirtualLoop& loop);

  // Runs a thread whose wait is over, until it waits again. If there is none, runs the next event
  // that is not after `limit_ns`. False if there is none either.
  bool RunNext(std::int64_t limit_ns);

  // Lets time pass until `done` returns true. Returns false if the process of `loop` is killed
  // first. A thread of a killed process never returns from this.
  bool Wait(const VirtualLoop& loop, absl::FunctionRef<bool()> done);

 private:
  struct Thread;
  static thread_local Thread* current_;

  EventQueue& events_;
  std::vector<std::shared_ptr<Thread>> threads_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_THREADS_H_
