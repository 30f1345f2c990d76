#include "transport/grpc/grpc_loop.h"

#include <grpc/support/time.h>
#include <sched.h>

#include <algorithm>
#include <utility>

#include "base/threads/start_thread.h"
#include "loop/turn_budget.h"
#include "transport/grpc/grpc_client_stream.h"

namespace tenure::net {
namespace {

// The thread sleeps on CLOCK_MONOTONIC, which stops while the machine is suspended. Timers also
// count suspended time. So while a timer is pending, no sleep is longer than this. Then a timer
// that became due during a suspend runs soon afterwards.
constexpr std::int64_t kLongestSleepNs = 1'000'000'000;

// The shortest delay of the backstop alarm, which wakes the loop if Unix signals prolong its sleep
// (SetBackstop). Each alarm costs a wake-up of one of gRPC's threads, so several short sleeps share
// one alarm. Signals can therefore delay a timer, by twice this time at most.
constexpr std::int64_t kShortestBackstopNs = 10'000'000;

// A turn handles at most this many gRPC events. It also has a time limit (TurnBudget), because one
// event may be a slow TLS handshake.
constexpr int kMaxEventsPerTurn = 256;

// One poll reads from one socket, and may yield no event although more has arrived. If such a poll
// always ended the reading, a busy member's queue would form before it, where it cannot see it. So
// the loop polls once more for each such period of the last turn's work, which costs under 1 %.
constexpr std::int64_t kWorkPerPollNs = 250'000;
constexpr std::int64_t kFurtherPollsMax = 16;

// A retired channel that has connected takes one of the member's connection slots for this long.
constexpr absl::Duration kRetiredCheckInterval = absl::Milliseconds(50);

bool IsConnecting(::grpc::Channel& channel) {
  return channel.GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_CONNECTING;
}

}  // namespace

GrpcLoop::GrpcLoop(const Pacing::Rules& rules, std::unique_ptr<::grpc::CompletionQueue> queue)
    : StreamLoop(rules), queue_(std::move(queue)) {
  status_ = StartThread("grpc", &thread_, [this] { Run(); });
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

// ---- The loop's thread

std::shared_ptr<ClientStream> GrpcLoop::NewClientStream(ClientStreamSettings settings) {
  return std::make_shared<GrpcClientStream>(this, std::move(settings));
}

void GrpcLoop::Retire(std::shared_ptr<::grpc::Channel> channel, absl::Duration limit) {
  if (!IsConnecting(*channel)) return;
  retired_.push_back({std::move(channel), Now() + limit});
  if (retired_.size() == 1) DropSettledChannels();
}

// A watch of the state would be an event for which Stop() has to wait, so a timer looks.
void GrpcLoop::DropSettledChannels() {
  std::erase_if(retired_, [this](const RetiredChannel& each) {
    return !IsConnecting(*each.channel) || Now().Reached(each.until);
  });
  if (retired_.empty()) return;
  retired_timer_ = At(Now() + kRetiredCheckInterval, [this] { DropSettledChannels(); });
}

void GrpcLoop::Run() {
  current_ = this;
  while (!Drained()) RunTurn();
  retired_.clear();
  ShutDownQueue();
  delayed_.clear();
  current_ = nullptr;
}

void GrpcLoop::ShutDownQueue() {
  if (backstop_at_ != Instant::InfiniteFuture()) backstop_.Cancel();
  queue_->Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) static_cast<Tag*>(tag)->Fire(ok);
}

// True if the loop is stopping and no more events can arrive, so that its thread can end.
bool GrpcLoop::Drained() {
  if (!CloseIfDrained()) return false;
  const MutexLock lock = work_.Lock();
  return !wake_pending_;
}

void GrpcLoop::RunTurn() {
  void* tag = nullptr;
  bool ok = false;
  bool event = Wait(&tag, &ok);
  for (TurnBudget further(*this, kMaxEventsPerTurn - 1); event;) {
    static_cast<Tag*>(tag)->Fire(ok);
    event = further.TrySpend() && Poll(&tag, &ok);
  }
  const Instant before_work = Now();
  RunWork();
  further_polls_ = std::min(Now().LeaderElapsedNs(before_work) / kWorkPerPollNs, kFurtherPollsMax);
  // Postpones the delayed Reads by one turn if other threads have posted work. That work is likely
  // to Write, and a Write before the Read saves a window update.
  reads_postponed_ = !reads_postponed_ && !delayed_.empty() && work_.has_inbox();
  if (!reads_postponed_) RunDelayed(/*all=*/false);
}

bool GrpcLoop::Poll(void** tag, bool* ok) {
  for (std::int64_t polls = 0; polls <= further_polls_; ++polls) {
    // A deadline in the past polls the sockets once and returns without blocking.
    if (queue_->AsyncNext(tag, ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) == Next::GOT_EVENT)
      return true;
  }
  further_polls_ = 0;
  return false;
}

// Waits for a gRPC event, and returns true if one arrived. False if other work or a timer is due.
bool GrpcLoop::Wait(void** tag, bool* ok) {
  if (Poll(tag, ok)) return true;
  if (HasWork()) return false;
  if (BusyPoll(tag, ok)) return true;
  if (HasWork()) return false;
  RunDelayed(/*all=*/true);
  if (HasWork()) return false;
  return Block(tag, ok);
}

bool GrpcLoop::BusyPoll(void** tag, bool* ok) {
  while (!HasWork() && pacing_.InBurst() && pacing_.ShouldBusyPoll(Now())) {
    // The process that will answer may need this core. Without the yield, polling gains nothing.
    sched_yield();
    // A stream needs a pending Read to receive the answer that the loop polls for.
    if (!HasWork()) RunDelayed(/*all=*/pacing_.in_flight() > 0);
    if (Poll(tag, ok)) return true;
  }
  return false;
}

bool GrpcLoop::Block(void** tag, bool* ok) {
  std::int64_t sleep_ns = -1;
  {
    const MutexLock lock = work_.Lock();
    if (work_.has_inbox()) return false;
    const Instant earliest = work_.NextTimer(lock);
    if (earliest != Instant::InfiniteFuture()) {
      sleep_ns = std::min(kLongestSleepNs, earliest.LeaderElapsedNs(ReadMonotonicClocks()));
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

void GrpcLoop::DeferBriefly(Work work) {
  RequireOnLoop();
  delayed_.push_back({Now().PlusNs(kBriefNs), std::move(work)});
}

void GrpcLoop::RunDelayed(bool all) {
  if (delayed_.empty()) return;
  const Instant now = ReadMonotonicClocks();
  for (std::size_t left = delayed_.size(); left > 0 && (all || now.Reached(delayed_.front().due));
       --left) {
    DelayedWork late = std::move(delayed_.front());
    delayed_.pop_front();
    std::move(late.work)();
  }
}

}  // namespace tenure::net
