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

// An object, such as a stream, that has operations in the loop's completion queue. The object calls
// GrpcLoop::Add first, and GrpcLoop::Remove when its last operation has returned. A stopping loop
// waits for that.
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

  // Lets a blocking caller run ("drive") the loop on the caller's thread, which saves two wake-ups.
  // Calls `begin`, and then runs turns until `done()` is true. Returns false unless the loop's own
  // thread is paused. With Pacing::Rules::lend, that thread pauses for a moment after it has
  // answered the only waiting caller, so that this caller's next call can drive. With several
  // waiting callers the loop's own thread does all the work, and their operations share frames.
  bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) noexcept override;
  void NoteWaiter(bool waits) override { pacing_.NoteWaiter(waits); }

  ::grpc::CompletionQueue* queue() { return queue_.get(); }

  // ---- From the loop's thread only, or after the loop has stopped

  // Asserts that the caller is on the loop's thread, or that the loop has stopped.
  void RequireOnLoop() const { work_.RequireOnLoopOrClosed(); }

  // Both methods run `work` after a delay. Streams use them to postpone their next Read, so that a
  // Write can come first and carry the HTTP/2 window update. DeferBriefly runs the work after
  // kBriefNs, or sooner if the loop begins to sleep or to poll for an answer. DeferForLong waits
  // for all of kLongNs, even if the loop is idle.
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

  // The number of turns (iterations of the loop) so far. An idle loop runs no turns.
  std::uint64_t turns() const { return turns_.load(std::memory_order_relaxed); }

 private:
  using Next = ::grpc::CompletionQueue::NextStatus;

  // Which thread currently runs the loop's turns. Only that thread uses the fields marked "The
  // loop's thread only".
  enum class Driver : std::uint8_t {
    kOwn,     // the loop's own thread
    kNone,    // no thread: the loop's own thread is paused, and a caller may drive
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

  // The mutex of `work_` guards the fields from here to `resume_`.
  //
  // The loop is blocked in the completion queue, or is about to be; new work must wake it.
  bool asleep_ = false;
  // `alarm_` is set to wake the loop, and its event has not arrived yet.
  bool wake_pending_ = false;
  Driver driver_ = Driver::kOwn;
  // Work is waiting, so the loop's own thread must end its pause; Drive is refused meanwhile.
  bool reclaim_ = false;
  bool awaits_return_ = false;      // the loop's own thread sleeps until GiveBack wakes it
  std::uint64_t drives_ = 0;        // how often a caller has driven the loop
  std::condition_variable resume_;  // wakes the loop's own thread from a pause

  std::atomic<bool> stopping_{false};

  ::grpc::Alarm alarm_;
  Tag woken_{[this](bool) { OnWoken(); }};

  // The loop's thread only: that thread alone uses the delayed work, `users_` and the backstop.
  struct DelayedWork {
    Instant due;
    Work work;
  };
  using Delayed = std::deque<DelayedWork>;
  void Delay(Delayed* delayed, std::int64_t ns, Work work);
  static void RunDelayed(Delayed* delayed, bool all);
  Delayed brief_;
  Delayed long_;
  // The previous turn skipped the work in `brief_` (delayed Reads), so this turn must not skip it
  // again.
  bool reads_postponed_ = false;
  std::unordered_set<QueueUser*> users_;
  // An alarm that wakes the loop if Unix signals keep restarting the timeout of its sleep (see
  // SetBackstop). The alarm must live until its event has returned: gRPC 1.51 has a use-after-free
  // if an alarm is destroyed while it fires.
  ::grpc::Alarm backstop_;
  // When `backstop_` fires; infinite if it is not set.
  Instant backstop_at_ = Instant::InfiniteFuture();
  Tag backstop_over_{[this](bool) { backstop_at_ = Instant::InfiniteFuture(); }};

  Resolver resolver_{this};

  std::atomic<std::uint64_t> turns_{0};
  std::mutex join_mutex_;
  absl::Status status_;
  std::thread thread_;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_GRPC_LOOP_H_
