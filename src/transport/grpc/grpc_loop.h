// A Loop on a gRPC completion queue.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_
#define TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_

#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "transport/streams/stream_loop.h"

namespace tenure::net {

// The tag of an asynchronous gRPC operation: the loop calls `on_event` when the operation
// completes. The Tag must stay at its address until then.
class Tag {
 public:
  explicit Tag(std::function<void(bool ok)> on_event) : on_event_(std::move(on_event)) {}
  Tag(const Tag&) = delete;
  Tag& operator=(const Tag&) = delete;

  void Fire(bool ok) { on_event_(ok); }

 private:
  std::function<void(bool ok)> on_event_;
};

class GrpcLoop final : public StreamLoop {
 public:
  // Starts the thread. status() tells whether that succeeded. Work can be posted at once.
  explicit GrpcLoop(
      const Pacing::Rules& rules = {},
      std::unique_ptr<::grpc::CompletionQueue> queue = std::make_unique<::grpc::CompletionQueue>());
  ~GrpcLoop() override;

  TimerHandle At(Instant when, Work wake) override;
  void Post(Work work) override;
  std::shared_ptr<ClientStream> NewClientStream(ClientStreamSettings settings) override;

  ::grpc::CompletionQueue* queue() { return queue_.get(); }

  // Runs `work` after kBriefNs, or sooner if the loop begins to sleep or to poll for an answer.
  // Streams use it to postpone their next Read. From the loop's thread only.
  static constexpr std::int64_t kBriefNs = 100'000;
  void DeferBriefly(Work work);

  // Destroys `channel` once it is no longer connecting, and after `limit` at the latest. gRPC 1.51
  // leaks the connection of a channel that is destroyed before the server's first frame
  // (https://github.com/grpc/grpc/pull/32071). From the loop's thread only.
  void Retire(std::shared_ptr<::grpc::Channel> channel, absl::Duration limit);

 private:
  using Next = ::grpc::CompletionQueue::NextStatus;

  void Run();
  void ShutDownQueue();
  void RunTurn();
  bool Wait(void** tag, bool* ok);
  bool BusyPoll(void** tag, bool* ok);
  bool Block(void** tag, bool* ok);
  void SetBackstop(std::int64_t sleep_ns);
  bool Poll(void** tag, bool* ok);
  bool HasWork() const { return work_.HasWork(); }
  void WakeUp();
  void OnWoken();
  bool Drained();
  // Runs the work of DeferBriefly: `all` of it, or what is due.
  void RunDelayed(bool all);
  void DropSettledChannels();

  const std::unique_ptr<::grpc::CompletionQueue> queue_;

  // The mutex of `work_` guards the next two fields.
  //
  // The loop is blocked in the completion queue, or is about to be; new work must wake it.
  bool asleep_ = false;
  // `alarm_` is set to wake the loop, and its event has not arrived yet.
  bool wake_pending_ = false;

  ::grpc::Alarm alarm_;
  Tag woken_{[this](bool) { OnWoken(); }};

  // Only the loop's thread uses the fields below.
  struct DelayedWork {
    Instant due;
    Work work;
  };
  std::deque<DelayedWork> delayed_;
  struct RetiredChannel {
    std::shared_ptr<::grpc::Channel> channel;
    Instant until;
  };
  std::vector<RetiredChannel> retired_;
  TimerHandle retired_timer_;
  // The previous turn skipped the work in `delayed_`, so this turn must not skip it again.
  bool reads_postponed_ = false;
  std::int64_t further_polls_ = 0;  // how often Poll() tries again, if it gets no event
  // An alarm that wakes the loop if Unix signals keep restarting the timeout of its sleep (see
  // SetBackstop). The alarm must live until its event has returned: gRPC 1.51 has a use-after-free
  // if an alarm is destroyed while it fires.
  ::grpc::Alarm backstop_;
  // When `backstop_` fires; infinite if it is not set.
  Instant backstop_at_ = Instant::InfiniteFuture();
  Tag backstop_over_{[this](bool) { backstop_at_ = Instant::InfiniteFuture(); }};
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_
