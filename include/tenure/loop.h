// The Loop interface: time, timers and posted work, all on one thread.
//
// There are three Loops: a thread (NewThreadLoop), the gRPC transport's completion queue, and the
// simulator's with virtual time.
#ifndef TENURE_LOOP_H_
#define TENURE_LOOP_H_

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tenure/types.h"

namespace tenure {

// Owns a pending timer. If it is destroyed or cancelled on the Loop's thread, the timer does not
// fire any more. On another thread, the timer may already be running. Must not outlive its Loop.
// Move-only. Can be empty.
class TimerHandle {
 public:
  TimerHandle() = default;
  explicit TimerHandle(absl::AnyInvocable<void() &&> cancel) : cancel_(std::move(cancel)) {}
  TimerHandle(TimerHandle&& other) noexcept : cancel_(std::exchange(other.cancel_, nullptr)) {}
  TimerHandle& operator=(TimerHandle&& other) noexcept {
    if (this != &other) {
      Cancel();
      cancel_ = std::exchange(other.cancel_, nullptr);
    }
    return *this;
  }
  ~TimerHandle() { Cancel(); }

  void Cancel() {
    if (cancel_) std::exchange(cancel_, nullptr)();
  }

 private:
  absl::AnyInvocable<void() &&> cancel_;
};

// Work runs on the Loop's thread in *turns*. A turn has four steps:
//   1. It runs what is ready: sockets, due timers, and work posted by other threads.
//   2. It runs the work posted meanwhile.
//   3. It runs the work deferred to the end of the turn.
//   4. It waits.
// In steps 1 and 2 each kind of work has a limit, and the rest waits for the next turn. So neither
// a flood nor a chain of work keeps a timer from running. An actor can post its own processing when
// the first message of a turn arrives. Then it sees all of the turn's messages at once.
//
// Work must not block. Work that throws ends the process, also on a lent thread. All methods may be
// called from any thread. When a Loop stops, it destroys posted work without running it.
class Loop {
 public:
  virtual ~Loop() = default;

  // This machine's monotonic time.
  virtual Instant Now() = 0;

  // Runs `wake` once either clock reaches `when` (Instant::Reached), not before.
  [[nodiscard]] virtual TimerHandle At(Instant when, absl::AnyInvocable<void() &&> wake) = 0;

  // Runs `work` on the Loop's thread. Work from one thread runs in its order. From the Loop's own
  // thread this is cheap, and the work runs in the same turn unless that is over its limit.
  virtual void Post(absl::AnyInvocable<void() &&> work) = 0;

  // Runs `work` at the end of this turn, after its posted work. From the Loop's thread only.
  // Transports send here what they have collected in the turn.
  virtual void Defer(absl::AnyInvocable<void() &&> work) = 0;

  // True on the Loop's thread, and on a thread that Drive lends to the Loop.
  virtual bool OnLoop() const = 0;

  // For threads that wait for an answer of this Loop:

  // Lends the calling thread to the Loop. Runs `begin` as if it were posted, and then turns of the
  // Loop on this thread until `done` returns true. So the answer does not have to wake another
  // thread. Timers that are due run also if `done` is true at once. Returns false, and runs
  // nothing, if the Loop does not accept the thread. The caller then waits for the Loop's own
  // thread, between NoteWaiter(true) and NoteWaiter(false). Not from the Loop itself.
  virtual bool Drive(absl::FunctionRef<void()> /*begin*/, absl::FunctionRef<bool()> /*done*/) {
    return false;
  }
  // Called with true before a thread waits, and with false by the thread that answers it. The Loop
  // uses this to decide whether to accept lent threads. That is best for a few callers; one thread
  // for all is best for many.
  virtual void NoteWaiter(bool /*waits*/) {}

  // kResourceExhausted if the system refused the Loop's thread. Such a Loop is stopped from the
  // start, and runs nothing.
  virtual absl::Status status() const { return absl::OkStatus(); }
};

// Reads both monotonic clocks of this machine (CLOCK_BOOTTIME, CLOCK_MONOTONIC_RAW). Nothing else
// in the library reads a clock.
Instant ReadMonotonicClocks();

// A Loop with its own thread. The destructor stops and joins the thread, so do not destroy the Loop
// on it. Check status(): a limit on threads may have kept it from starting.
std::unique_ptr<Loop> NewThreadLoop();

}  // namespace tenure

#endif  // TENURE_LOOP_H_
