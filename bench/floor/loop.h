// A completion queue with one thread, which polls for a moment before it blocks.
#ifndef TENURE_BENCH_FLOOR_LOOP_H_
#define TENURE_BENCH_FLOOR_LOOP_H_

#include <grpcpp/completion_queue.h>

#include <chrono>
#include <functional>
#include <utility>

namespace tenure::bench::floor {

// The tag of a gRPC operation. It must not move until its event has arrived.
class Tag {
 public:
  explicit Tag(std::function<void(bool ok)> on_event) : on_event_(std::move(on_event)) {}
  Tag(const Tag&) = delete;
  Tag& operator=(const Tag&) = delete;

  void Fire(bool ok) { on_event_(ok); }

 private:
  std::function<void(bool ok)> on_event_;
};

class Loop {
 public:
  // How long to busy-poll before blocking: much longer than a round trip. With a value only a
  // little longer, one slow round trip would make all processes block. Waking them would then make
  // the next round trip too long as well.
  static constexpr std::chrono::microseconds kDefaultSpin{200};

  Loop(grpc::CompletionQueue* queue, std::chrono::microseconds spin) : queue_(queue), spin_(spin) {}

  // Waits for one gRPC event and handles it. False when the queue is shut down and empty.
  //
  // Handling all ready events in one turn would cost each process of a round trip an extra, empty
  // poll. It would not improve batching, because operations that arrive during a Write join the
  // next frame anyway.
  bool Turn();

  // Shuts the queue down and drops the remaining events.
  void Drain();

 private:
  bool Wait(void** tag, bool* ok);

  grpc::CompletionQueue* const queue_;
  const std::chrono::microseconds spin_;
};

}  // namespace tenure::bench::floor

#endif  // TENURE_BENCH_FLOOR_LOOP_H_
