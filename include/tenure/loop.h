// SPDX-License-Identifier: Apache-2.0
// The Loop interface: time, timers and posted work, all on one thread at a time.
//
// Tenure has four Loops: a thread (NewThreadLoop), one for each network transport, and the
// simulator's with virtual time. The http2 transport's Loop may run on a caller's thread (Drive).
#ifndef TENURE_LOOP_H_
#define TENURE_LOOP_H_

#include "tenure/internal/toolchain.h"

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tenure/types.h"

namespace tenure {

// Owns a pending timer. Destroying or cancelling the handle on the Loop's thread guarantees that
// the timer does not fire. On another thread, the timer may already be running. The handle must not
// outlive its Loop. Move-only. Can be empty.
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

// An event loop, which runs posted work and timers on one thread.
//
// Work runs on the Loop's thread in *turns*. A turn has four steps:
//   1. It runs what is ready: sockets, due timers, and work posted by other threads.
//   2. It runs the work posted meanwhile.
//   3. It runs the work deferred to the end of the turn.
//   4. It waits.
// In steps 1 and 2, each kind of work has a limit, and the rest waits for the next turn. So neither
// a flood nor a chain of work starves a timer. To handle all messages of a turn as one batch, post
// the handling when the first message arrives.
//
// Work must not block. Work that throws ends the process, even on a thread inside Drive. All
// methods except Defer may be called from any thread. When a Loop stops, it destroys posted work
// without running it.
class Loop {
 public:
  virtual ~Loop() = default;

  // This machine's monotonic time.
  virtual Instant Now() = 0;

  // Runs `wake` once either clock reaches `when` (Instant::Reached), not before.
  [[nodiscard]] virtual TimerHandle At(Instant when, absl::AnyInvocable<void() &&> wake) = 0;

  // Runs `work` on the Loop's thread. Work from one thread runs in the order of its posts. A post
  // from the Loop's own thread is cheap, and runs in the same turn unless that turn has reached its
  // limit.
  virtual void Post(absl::AnyInvocable<void() &&> work) = 0;

  // Runs `work` at the end of this turn, after its posted work. From the Loop's thread only.
  // Transports send here what they have collected in the turn.
  virtual void Defer(absl::AnyInvocable<void() &&> work) = 0;

  // True on the Loop's thread, and on a thread that runs the Loop's turns inside Drive.
  virtual bool OnLoop() const = 0;

  // The next two methods are for threads that block until this Loop has an answer.

  // Lets the calling thread run the Loop, which saves waking another thread. Runs `begin` as if it
  // were posted. Then runs turns on this thread until `done` returns true. Due timers run even if
  // `done` is true at once. Do not call it on the Loop.
  //
  // Returns false, and runs nothing, if the Loop declines the thread. The caller must then wait for
  // the Loop's own thread, between NoteWaiter(true) and NoteWaiter(false).
  virtual bool Drive(absl::FunctionRef<void()> /*begin*/, absl::FunctionRef<bool()> /*done*/) {
    return false;
  }
  // A thread calls this with true before it blocks. The thread that wakes it calls this with false.
  // The Loop uses the count to decide whether Drive accepts threads. Drive is faster with few
  // callers, and the Loop's own thread is faster with many.
  virtual void NoteWaiter(bool /*waits*/) {}

  // kResourceExhausted if the Loop's thread could not be started. Such a Loop runs nothing.
  virtual absl::Status status() const { return absl::OkStatus(); }
  // False only for the test kit's Loops, which run inside Drive alone. Do not override it.
  virtual bool has_thread() const { return true; }
};

// Reads both monotonic clocks of this machine (CLOCK_BOOTTIME, CLOCK_MONOTONIC_RAW). Leases and
// timers use only these clocks. The library reads the wall clock for four other purposes: a new or
// recovered cluster's first token, the audit log, the dates in certificates, and the ticks of a
// ScheduledJob. TimeLeft (request.h) reads it for gRPC's deadlines.
Instant ReadMonotonicClocks();

// A Loop with its own thread. The destructor stops and joins that thread, so destroy the Loop on
// another thread. Check status(), because the thread may have failed to start.
std::unique_ptr<Loop> NewThreadLoop();

}  // namespace tenure

#endif  // TENURE_LOOP_H_
