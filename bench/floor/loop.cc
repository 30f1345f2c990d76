#include "bench/floor/loop.h"

#include <grpc/support/time.h>
#include <sched.h>

namespace tenure::bench::floor {
namespace {

using Clock = std::chrono::steady_clock;
using Next = grpc::CompletionQueue::NextStatus;

// A deadline in the past makes AsyncNext poll the sockets once and return without blocking.
Next Poll(grpc::CompletionQueue* queue, void** tag, bool* ok) {
  return queue->AsyncNext(tag, ok, gpr_inf_past(GPR_CLOCK_MONOTONIC));
}

}  // namespace

bool Loop::Wait(void** tag, bool* ok) {
  // Busy-polls for `spin_` and then blocks. Wait is called right after an event, so an idle process
  // does not poll.
  const auto deadline = Clock::now() + spin_;
  do {
    const Next status = Poll(queue_, tag, ok);
    if (status != Next::TIMEOUT) return status == Next::GOT_EVENT;
    // The peer may need this core. Without the yield, polling gains nothing.
    sched_yield();
  } while (Clock::now() < deadline);
  return queue_->Next(tag, ok);
}

bool Loop::Turn() {
  void* tag = nullptr;
  bool ok = false;
  if (!Wait(&tag, &ok)) return false;
  static_cast<Tag*>(tag)->Fire(ok);
  return true;
}

void Loop::Drain() {
  queue_->Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) {
  }
}

}  // namespace tenure::bench::floor
