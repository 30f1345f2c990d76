#include "transport/grpc/grpc_loop.h"

#include <grpc/support/time.h>
#include <sched.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <utility>

#include "base/start_thread.h"
#include "loop/turn_budget.h"

namespace tenure::grpc_transport {
namespace {

// The thread sleeps on CLOCK_MONOTONIC, which stops while the machine is suspended. Timers also
// count suspended time. So while a timer is pending, no sleep is longer than this. Then a timer
// that became due during a suspend runs soon afterwards.
constexpr std::int64_t kLongestSleepNs = 1'000'000'000;

// The shortest delay of the backstop alarm, which wakes the loop if Unix signals prolong its sleep
// (SetBackstop). Each alarm costs a wake-up of one of gRPC's threads, so several short sleeps share
// one alarm. Signals can therefore delay a timer, by twice this time at most.
constexpr std::int64_t kShortestBackstopNs = 10'000'000;

// How long the loop's own thread pauses, in case a blocking caller wants to drive the loop again.
// Network events that arrive during the pause wait for this time at most.
constexpr std::chrono::milliseconds kPauseMax(1);

// A turn handles at most this many gRPC events. It also has a time limit (TurnBudget), because one
// event may be a slow TLS handshake.
constexpr int kMaxEventsPerTurn = 256;

}  // namespace

thread_local const GrpcLoop* GrpcLoop::current_ = nullptr;

GrpcLoop::GrpcLoop(std::unique_ptr<::grpc::CompletionQueue> queue, const Pacing::Rules& rules)
    : queue_(std::move(queue)), pacing_(rules) {
  status_ = StartThread(&thread_, [this] { Run(); });
  if (!status_.ok()) work_.Close(work_.Lock());
}

GrpcLoop::~GrpcLoop() {
  Stop();
  if (!status_.ok()) ShutDownQueue();
}

// ---- Called from any thread

TimerHandle GrpcLoop::At(Instant when, Work wake) {
  MutexLock lock = work_.Lock();
  bool earliest = false;
  TimerHandle timer = work_.At(lock, when, std::move(wake), &earliest);
  const bool must_wake =
      earliest && asleep_ && !work_.closed() && !std::exchange(wake_pending_, true);
  lock.unlock();
  if (must_wake) WakeUp();
  return timer;
}

void GrpcLoop::Post(Work work) {
  if (OnLoop()) return work_.Post(std::move(work));
  bool must_wake = false;
  {
    const MutexLock lock = work_.Lock();
    if (!work_.PostFromOutside(lock, std::move(work))) return;
    must_wake = asleep_ && !std::exchange(wake_pending_, true);
    if (driver_ == Driver::kNone) {
      reclaim_ = true;
      resume_.notify_one();
    }
  }
  if (must_wake) WakeUp();
}

// Wakes the sleeping loop with an alarm that fires at once. This needs no lock: only the thread
// that set wake_pending_ gets here, so the alarm is never set twice. The completion queue is not
// shut down before the alarm's event has returned.
void GrpcLoop::WakeUp() { alarm_.Set(queue_.get(), gpr_inf_past(GPR_CLOCK_MONOTONIC), &woken_); }

void GrpcLoop::OnWoken() {
  const MutexLock lock = work_.Lock();
  wake_pending_ = false;
}

bool GrpcLoop::RunOnLoop(std::function<void()> work) {
  Require(!OnLoop(), "a Loop does not wait for itself");
  struct Call {
    std::mutex mutex;
    std::condition_variable done_changed;
    bool done = false;
    bool ran = false;
  };
  // Wakes the waiting caller when the posted work is destroyed: either after the work has run, or
  // because the loop stopped without running it.
  struct Signal {
    explicit Signal(std::shared_ptr<Call> c) : call(std::move(c)) {}
    Signal(Signal&&) = default;
    ~Signal() {
      if (call == nullptr) return;
      std::lock_guard<std::mutex> lock(call->mutex);
      call->done = true;
      call->done_changed.notify_all();
    }
    std::shared_ptr<Call> call;
  };
  auto call = std::make_shared<Call>();
  Post([signal = Signal(call), work = std::move(work)]() mutable {
    work();
    std::lock_guard<std::mutex> lock(signal.call->mutex);
    signal.call->ran = true;
  });
  std::unique_lock<std::mutex> lock(call->mutex);
  call->done_changed.wait(lock, [&] { return call->done; });
  return call->ran;
}

// ---- Blocking callers that drive the loop

bool GrpcLoop::Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) noexcept {
  if (OnLoop()) return false;
  {
    const MutexLock lock = work_.Lock();
    if (driver_ != Driver::kNone || reclaim_ || work_.closed()) return false;
    driver_ = Driver::kCaller;
    ++drives_;
  }
  const GrpcLoop* const outer = std::exchange(current_, this);
  begin();
  work_.RunPosted();  // sends the caller's request before the sockets are polled
  // The loop's own thread stays paused while calls of Drive follow each other. So even a call that
  // is done at once must run one turn, or else timers and network events would starve.
  if (done()) RunTurn(MayWait::kNo);
  while (!done()) RunTurn(MayWait::kYes);
  current_ = outer;
  GiveBack();
  return true;
}

void GrpcLoop::GiveBack() {
  const bool work_left = HasWork() || pacing_.AwaitsAnswers() || stopping_;
  const MutexLock lock = work_.Lock();
  driver_ = Driver::kNone;
  if (work_left) reclaim_ = true;
  // Wakes the loop's own thread only if it is needed now or sleeps without a timeout. Otherwise
  // that thread resumes by itself after its pause.
  if (reclaim_ || awaits_return_) resume_.notify_one();
}

// Pauses the loop's own thread until it is needed, or until no caller has driven for kPauseMax.
void GrpcLoop::PauseOwnThread() {
  current_ = nullptr;
  MutexLock lock = work_.Lock();
  if (!work_.has_inbox()) {
    driver_ = Driver::kNone;
    std::uint64_t seen = drives_;
    while (true) {
      if (reclaim_ && driver_ == Driver::kNone) break;
      if (resume_.wait_for(lock, kPauseMax) != std::cv_status::timeout) continue;
      // Callers drove the loop during this wait: keep pausing.
      if (drives_ != std::exchange(seen, drives_)) continue;
      if (driver_ == Driver::kNone) break;  // no caller drove the loop during this wait: resume
      awaits_return_ = true;  // one long Drive is still running: sleep until its GiveBack
      resume_.wait(lock);
      awaits_return_ = false;
    }
  }
  driver_ = Driver::kOwn;
  reclaim_ = false;
  current_ = this;
}

void GrpcLoop::Stop() {
  Require(!OnLoop(), "a Loop is not stopped on its own thread");
  std::lock_guard<std::mutex> join(join_mutex_);
  if (!thread_.joinable()) return;
  Post([this] {
    stopping_ = true;
    const std::vector<QueueUser*> all(users_.begin(), users_.end());
    for (QueueUser* user : all) user->Abandon();
  });
  thread_.join();
  work_.Clear();
}

// ---- The loop's thread

void GrpcLoop::Run() {
  current_ = this;
  while (!Drained()) {
    RunTurn(MayWait::kYes);
    if (pacing_.ShouldPause() && !HasWork() && !stopping_) PauseOwnThread();
  }
  ShutDownQueue();
  brief_.clear();
  long_.clear();
  current_ = nullptr;
}

void GrpcLoop::ShutDownQueue() {
  if (backstop_at_ != Instant::InfiniteFuture()) backstop_.Cancel();
  queue_->Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) static_cast<Tag*>(tag)->Fire(ok);
}

void GrpcLoop::Add(QueueUser* user) {
  RequireOnLoop();
  users_.insert(user);
  if (!stopping_) return;
  Post([this, user] {
    if (users_.contains(user)) user->Abandon();
  });
}

void GrpcLoop::Remove(QueueUser* user) {
  RequireOnLoop();
  users_.erase(user);
}

std::size_t GrpcLoop::users() const {
  RequireOnLoop();
  return users_.size();
}

// True if the loop is stopping and no more events can arrive, so that its thread can end. Once the
// last QueueUser of a stopping loop is gone, this also closes the work queue.
bool GrpcLoop::Drained() {
  if (!stopping_ || !users_.empty()) return false;
  const MutexLock lock = work_.Lock();
  work_.Close(lock);
  return !wake_pending_;
}

void GrpcLoop::RunTurn(MayWait may_wait) {
  void* tag = nullptr;
  bool ok = false;
  bool event = may_wait == MayWait::kYes ? Wait(&tag, &ok) : Poll(&tag, &ok);
  turns_.fetch_add(1, std::memory_order_relaxed);
  for (TurnBudget further(*this, kMaxEventsPerTurn - 1); event;) {
    static_cast<Tag*>(tag)->Fire(ok);
    event = pacing_.ShouldPollForMore() && further.TrySpend() && Poll(&tag, &ok);
  }
  work_.RunTurn();
  // Postpones the delayed Reads by one turn if other threads have posted work. That work is likely
  // to Write, and a Write before the Read saves a window update.
  reads_postponed_ = !reads_postponed_ && !brief_.empty() && work_.has_inbox();
  if (!reads_postponed_) RunDelayed(&brief_, /*all=*/false);
  RunDelayed(&long_, /*all=*/false);
  pacing_.EndTurn();
}

bool GrpcLoop::Poll(void** tag, bool* ok) {
  // A deadline in the past polls the sockets once and returns without blocking.
  return queue_->AsyncNext(tag, ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) == Next::GOT_EVENT;
}

// Waits for a gRPC event, and returns true if one arrived. False if other work or a timer is due.
bool GrpcLoop::Wait(void** tag, bool* ok) {
  if (Poll(tag, ok)) return true;
  if (HasWork()) return false;
  if (BusyPoll(tag, ok)) return true;
  if (HasWork()) return false;
  RunDelayed(&brief_, /*all=*/true);
  if (HasWork()) return false;
  return Block(tag, ok);
}

bool GrpcLoop::BusyPoll(void** tag, bool* ok) {
  while (!HasWork() && pacing_.ShouldBusyPoll()) {
    // The process that will answer may need this core. Without the yield, polling gains nothing.
    sched_yield();
    // A stream needs a pending Read to receive the answer that the loop polls for.
    if (!HasWork()) RunDelayed(&brief_, /*all=*/pacing_.HasInFlight());
    if (Poll(tag, ok)) return true;
  }
  return false;
}

bool GrpcLoop::Block(void** tag, bool* ok) {
  std::int64_t sleep_ns = -1;
  pacing_.BeforeSleep();
  {
    const MutexLock lock = work_.Lock();
    if (work_.has_inbox()) return false;
    const Instant earliest = work_.NextTimer(lock);
    if (earliest != Instant::InfiniteFuture() || !long_.empty()) {
      const Instant now = ReadMonotonicClocks();
      sleep_ns = kLongestSleepNs;
      if (!long_.empty()) sleep_ns = std::min(sleep_ns, long_.front().due.LeaderElapsedNs(now));
      if (earliest != Instant::InfiniteFuture()) {
        sleep_ns = std::min(sleep_ns, earliest.LeaderElapsedNs(now));
      }
      if (sleep_ns <= 0) return false;
    }
    asleep_ = true;
  }
  if (sleep_ns >= 0) SetBackstop(sleep_ns);
  const gpr_timespec deadline = sleep_ns < 0 ? gpr_inf_future(GPR_CLOCK_MONOTONIC)
                                             : gpr_time_from_nanos(sleep_ns, GPR_TIMESPAN);
  const bool event = queue_->AsyncNext(tag, ok, deadline) == Next::GOT_EVENT;
  const MutexLock lock = work_.Lock();
  asleep_ = false;
  return event;
}

// Sets an alarm that ends the coming sleep even if Unix signals keep interrupting it. After each
// interruption, gRPC calls epoll_wait again with the whole timeout (do_epoll_wait in
// src/core/lib/iomgr/ev_epoll1_linux.cc). So frequent signals can prolong a sleep forever. Blocking
// signals is no help, because SIGSTOP and SIGCONT interrupt the call too (signal(7)). The alarm is
// immune, because gRPC's timer thread waits for an absolute time.
void GrpcLoop::SetBackstop(std::int64_t sleep_ns) {
  const std::int64_t after_ns = std::max(sleep_ns, kShortestBackstopNs);
  const Instant now = ReadMonotonicClocks();
  if (now.PlusNs(after_ns + kShortestBackstopNs).Reached(backstop_at_))
    return;  // an alarm is already set, and fires soon enough
  // If an alarm is already set, it fires too late, and must be cancelled before it can be set
  // again. The cancellation's event ends this sleep at once, and the next sleep sets the alarm.
  if (backstop_at_ != Instant::InfiniteFuture()) return backstop_.Cancel();
  backstop_at_ = now.PlusNs(after_ns);
  backstop_.Set(queue_.get(), gpr_time_from_nanos(after_ns, GPR_TIMESPAN), &backstop_over_);
}

void GrpcLoop::Delay(Delayed* delayed, std::int64_t ns, Work work) {
  RequireOnLoop();
  delayed->push_back({Now().PlusNs(ns), std::move(work)});
}

void GrpcLoop::RunDelayed(Delayed* delayed, bool all) {
  if (delayed->empty()) return;
  const Instant now = ReadMonotonicClocks();
  for (std::size_t left = delayed->size(); left > 0 && (all || now.Reached(delayed->front().due));
       --left) {
    DelayedWork late = std::move(delayed->front());
    delayed->pop_front();
    std::move(late.work)();
  }
}

}  // namespace tenure::grpc_transport
