// A Loop on a gRPC completion queue. Sockets, timers and the member run on one thread, so no other
// thread has to be woken between a message and its answer.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_
#define TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <unordered_set>
#include <utility>
#include <vector>

#include "loop/work_queue.h"
#include "tenure/loop.h"
#include "transport/grpc/pacing.h"
#include "transport/net/resolver.h"

namespace tenure::grpc_transport {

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

// An object with operations in the completion queue. It calls GrpcLoop::Remove when its last
// operation has returned.
class QueueUser {
 public:
  // Cancels the pending operations soon, because the loop is stopping. May be called more than
  // once.
  virtual void Abandon() = 0;

 protected:
  ~QueueUser() = default;
};

class GrpcLoop final : public Loop {
 public:
  using Work = WorkQueue::Work;

  // Starts the thread. status() tells whether that succeeded. Work can be posted at once.
  GrpcLoop(std::unique_ptr<::grpc::CompletionQueue> queue, const Pacing::Rules& rules);
  ~GrpcLoop() override;

  Instant Now() override { return ReadMonotonicClocks(); }
  TimerHandle At(Instant when, Work wake) override;
  void Post(Work work) override;
  void Defer(Work work) override { work_.Defer(std::move(work)); }
  bool OnLoop() const override { return current_ == this; }
  absl::Status status() const override { return status_; }

  // When the loop's own thread has answered the only waiting thread, it pauses for a moment. Then
  // that thread's next call drives the loop itself, which saves two wake-ups. With several waiting
  // threads the loop's own thread does all the work, and their operations share frames.
  bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) noexcept override;
  void NoteWaiter(bool waits) override { pacing_.NoteWaiter(waits); }

  ::grpc::CompletionQueue* queue() { return queue_.get(); }

  // ---- From the loop's thread only, or after the loop has stopped

  // Asserts that the caller is on the loop's thread, or that the loop has stopped.
  void RequireOnLoop() const { work_.RequireOnLoopOrClosed(); }

  // Both run `work` after a delay. Streams use them to start their next Read, unless a Write has
  // started it first and so carried the window update. DeferBriefly runs the work after kBriefNs,
  // or sooner if the loop begins to sleep or to poll for an answer. DeferForLong runs the work
  // after kLongNs or soon after that, even if the loop sleeps until then.
  static constexpr std::int64_t kBriefNs = 100'000;
  static constexpr std::int64_t kLongNs = 1'000'000;
  void DeferBriefly(Work work) { Delay(&brief_, kBriefNs, std::move(work)); }
  void DeferForLong(Work work) { Delay(&long_, kLongNs, std::move(work)); }

  Pacing& pacing() {
    RequireOnLoop();
    return pacing_;
  }

  void Add(QueueUser* user);
  void Remove(QueueUser* user);
  std::size_t users() const;
  Resolver& resolver() {
    RequireOnLoop();
    return resolver_;
  }

  // ---- From other threads

  // Runs `work` on the loop and returns when it has run. False if the loop has stopped.
  bool RunOnLoop(std::function<void()> work);

  // Cancels the operations of every QueueUser, waits for them, and ends the thread. May be called
  // twice.
  void Stop();

  // The number of turns so far. An idle loop runs no turns.
  std::uint64_t turns() const { return turns_.load(std::memory_order_relaxed); }

 private:
  using Next = ::grpc::CompletionQueue::NextStatus;

  // The thread that runs the turns. Only that thread uses the fields marked "The loop's thread
  // only".
  enum class Driver : std::uint8_t {
    kOwn,     // the loop's own thread
    kNone,    // no thread: the loop's own thread pauses for a moment
    kCaller,  // a caller's thread, inside Drive
  };

  void Run();
  void ShutDownQueue();
  enum class MayWait : bool { kNo, kYes };
  void RunTurn(MayWait may_wait);
  void PauseOwnThread();
  void GiveBack();
  bool Wait(void** tag, bool* ok);
  bool BusyPoll(void** tag, bool* ok);
  bool Block(void** tag, bool* ok);
  void SetBackstop(std::int64_t sleep_ns);
  bool Poll(void** tag, bool* ok);
  bool HasWork() const { return work_.HasWork(); }
  void WakeUp();
  void OnWoken();
  bool Drained();

  static thread_local const GrpcLoop* current_;

  const std::unique_ptr<::grpc::CompletionQueue> queue_;
  Pacing pacing_;

  WorkQueue work_{this};

  // Under the mutex of `work_`.
  bool asleep_ = false;        // blocked in the queue, or about to be
  bool wake_pending_ = false;  // the alarm is set and its event has not come back yet
  Driver driver_ = Driver::kOwn;
  bool reclaim_ = false;            // the loop's own thread is needed
  bool awaits_return_ = false;      // the loop's own thread sleeps until GiveBack wakes it
  std::uint64_t drives_ = 0;        // how often a caller has driven the loop
  std::condition_variable resume_;  // wakes the loop's own thread from a pause

  std::atomic<bool> stopping_{false};

  ::grpc::Alarm alarm_;
  Tag woken_{[this](bool) { OnWoken(); }};

  // The loop's thread only.
  struct DelayedWork {
    Instant due;
    Work work;
  };
  using Delayed = std::deque<DelayedWork>;
  void Delay(Delayed* delayed, std::int64_t ns, Work work);
  static void RunDelayed(Delayed* delayed, bool all);
  Delayed brief_;
  Delayed long_;
  bool reads_postponed_ = false;  // the previous turn postponed `brief_`
  std::unordered_set<QueueUser*> users_;
  // Ends a sleep that signals keep prolonging (see SetBackstop). The alarm must live until its
  // event has returned: gRPC 1.51 has a use-after-free if an alarm is destroyed while it fires.
  ::grpc::Alarm backstop_;
  Instant backstop_at_ = Instant::InfiniteFuture();  // when `backstop_` fires, if it is set
  Tag backstop_over_{[this](bool) { backstop_at_ = Instant::InfiniteFuture(); }};

  Resolver resolver_{this};

  std::atomic<std::uint64_t> turns_{0};
  std::mutex join_mutex_;
  absl::Status status_;
  std::thread thread_;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_
