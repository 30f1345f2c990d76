#include "transport/http2/epoll_loop.h"

#include <sched.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "base/threads/start_thread.h"
#include "loop/turn_budget.h"
#include "transport/http2/http2_client_stream.h"
#include "transport/http2/thread_priority.h"

namespace tenure::net {
namespace {

// The timerfd counts one of the two clocks that make a timer due. So it is never set for longer
// than this, and the clocks cannot drift far apart during a sleep.
constexpr std::int64_t kLongestTimerNs = 1'000'000'000;
constexpr std::int64_t kBriefTimerNs = 200'000;

// Lending costs the own thread a system call for each of its turns. So it stops lending after this
// many turns without a caller.
constexpr int kLendTurns = 8;

// No less than a client's tick, whose timer then ends most sleeps in time.
constexpr int kCallerSleepMaxMs = 20;

bool Control(const Descriptor& set, int operation, int fd, std::uint32_t events, void* data) {
  epoll_event event = {.events = events, .data = {.ptr = data}};
  return epoll_ctl(set.get(), operation, fd, &event) == 0;
}

}  // namespace

EpollLoop::EpollLoop(const Pacing::Rules& rules) : StreamLoop(rules) {
  status_ = CreateDescriptors();
  if (status_.ok()) status_ = StartThread("http2", &thread_, [this] { Run(); });
  if (!status_.ok()) work_.Close(work_.Lock());
}

EpollLoop::~EpollLoop() {
  Stop();
  while (waking_.load(std::memory_order_acquire) != 0) sched_yield();
}

// `wake_` and `timer_` are edge-triggered, and never read. Each write to an eventfd and each expiry
// of a timerfd is a new edge (eventfd_write and timerfd_triggered in the kernel's fs/).
absl::Status EpollLoop::CreateDescriptors() {
  const auto opened = [](Descriptor& descriptor, int fd) {
    descriptor = Descriptor(AboveStandardStreams(fd));
    return descriptor.open();
  };
  if (opened(epoll_, epoll_create1(EPOLL_CLOEXEC)) &&
      opened(lent_epoll_, epoll_create1(EPOLL_CLOEXEC)) &&
      opened(wake_, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) &&
      opened(timer_, timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK)) &&
      Control(epoll_, EPOLL_CTL_ADD, wake_.get(), EPOLLIN | EPOLLET, nullptr) &&
      Control(epoll_, EPOLL_CTL_ADD, timer_.get(), EPOLLIN | EPOLLET, &timer_) &&
      Control(lent_epoll_, EPOLL_CTL_ADD, epoll_.get(), 0, nullptr)) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(
      absl::StrCat("cannot create an event loop: ", std::strerror(errno),
                   "; raise the limit of open files (ulimit -n, LimitNOFILE=)"));
}

// ---- Called from any thread

TimerHandle EpollLoop::At(Instant when, Work wake) {
  const MutexLock lock = work_.Lock();
  bool earliest = false;
  TimerHandle timer = work_.At(lock, when, std::move(wake), &earliest);
  if (earliest && asleep_) ArmTimer(lock);
  return timer;
}

void EpollLoop::Post(Work work) {
  if (OnLoop()) return work_.Post(std::move(work));
  {
    const MutexLock lock = work_.Lock();
    if (!work_.PostFromOutside(lock, std::move(work)) || !std::exchange(asleep_, false)) return;
    // The write comes after the unlock, because the woken thread needs the mutex at once. By then
    // the posted work may have run, so the destructor waits for this count.
    waking_.fetch_add(1, std::memory_order_relaxed);
  }
  eventfd_write(wake_.get(), 1);
  waking_.fetch_sub(1, std::memory_order_release);
}

void EpollLoop::NoteWaiter(bool waits) {
  const int before = waiters_.fetch_add(waits ? 1 : -1, std::memory_order_relaxed);
  if (waits) return;
  Require(before > 0, "only a thread that waits is answered");
  waiters_ended_.fetch_add(1, std::memory_order_relaxed);
}

// Sets the kernel's timer only for an earlier deadline. A timer that fires too early costs one
// empty turn, which is cheaper than a system call for each cancelled timer.
void EpollLoop::ArmTimer(const MutexLock& lock) {
  const Instant next = work_.NextTimer(lock);
  if (Instant::Earlier(next, armed_for_) == armed_for_) return;
  const Instant now = Now();
  armed_for_ = Instant::Earlier(next, now.PlusNs(kLongestTimerNs));
  // Zero would disarm the timer (timerfd_settime(2)).
  armed_ahead_ns_ = now.Reached(armed_for_) ? 1 : armed_for_.LeaderElapsedNs(now);
  const itimerspec after = {.it_value = absl::ToTimespec(absl::Nanoseconds(armed_ahead_ns_))};
  timerfd_settime(timer_.get(), 0, &after, nullptr);
}

// ---- Lending the loop to blocking callers

bool EpollLoop::Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) noexcept {
  const int own_priority = lent_priority_.load(std::memory_order_relaxed);
  if (OnLoop() || own_priority == kNotLent || PriorityOfThisThread() < own_priority) return false;
  if (!TryToDrive(Driver::kCaller)) return false;
  const StreamLoop* const outer = std::exchange(current_, this);
  lend_turns_ = kLendTurns;
  begin();
  RunWork();  // sends the caller's request before the sockets are polled
  // Even a call that is done at once polls the sockets. Otherwise a series of such calls would keep
  // every thread from reading them.
  RunTurn(/*timeout_ms=*/done() ? 0 : kCallerSleepMaxMs);
  while (!done()) RunTurn(kCallerSleepMaxMs);
  if (work_.HasWork()) RunWork();  // saves waking the own thread for the answer's follow-up
  current_ = outer;
  StopDriving();
  return true;
}

bool EpollLoop::TryToDrive(Driver driver) {
  const MutexLock lock = work_.Lock();
  if (driver_ != Driver::kNone || (driver == Driver::kCaller && stopping_)) return false;
  driver_ = driver;
  asleep_ = false;
  if (driver == Driver::kCaller) Mute(lock, true);
  return true;
}

void EpollLoop::StopDriving() {
  const MutexLock lock = work_.Lock();
  asleep_ = !HasWork() && !stopping_;
  if (asleep_) {
    ArmTimer(lock);
  } else {
    eventfd_write(wake_.get(), 1);
  }
  Mute(lock, false);
  driver_ = Driver::kNone;
}

// EPOLL_CTL_MOD also checks the entry for events that are pending already (ep_modify in the
// kernel's fs/eventpoll.c). So unmuting misses none.
void EpollLoop::Mute(const MutexLock& lock, bool muted) {
  work_.RequireLocked(lock);
  if (std::exchange(muted_, muted) == muted) return;
  const std::uint32_t events = muted ? 0U : static_cast<std::uint32_t>(EPOLLIN);
  Require(Control(lent_epoll_, EPOLL_CTL_MOD, epoll_.get(), events, nullptr),
          "the loop's descriptors are open");
}

bool EpollLoop::ShouldLend() {
  if (waiters_ended_.load(std::memory_order_relaxed) != 0) {
    const bool lone = waiters_ended_.exchange(0, std::memory_order_relaxed) == 1;
    lend_turns_ = lone && pacing_.rules().lend ? kLendTurns : 0;
  }
  if (lend_turns_ == 0 || stopping_ || HasWork() || waiters_.load(std::memory_order_relaxed) > 0)
    return false;
  --lend_turns_;
  return true;
}

void EpollLoop::SleepWhileLent() {
  current_ = nullptr;
  lent_priority_.store(PriorityOfThisThread(), std::memory_order_relaxed);
  StopDriving();
  do {
    epoll_event event;
    epoll_wait(lent_epoll_.get(), &event, 1, -1);
  } while (!TryToDrive(Driver::kOwn));
  lent_priority_.store(kNotLent, std::memory_order_relaxed);
  current_ = this;
}

// ---- Turns

void EpollLoop::Run() {
  current_ = this;
  while (!CloseIfDrained()) {
    const bool lends = ShouldLend();
    if (lends) SleepWhileLent();
    RunTurn(/*timeout_ms=*/lends ? 0 : -1);
  }
  current_ = nullptr;
}

void EpollLoop::RunTurn(int timeout_ms) {
  if (next_event_ == event_count_) {
    if (timeout_ms != 0 && !HasWork()) {
      Wait(timeout_ms);
    } else {
      Poll(0);
    }
  }
  // An event may be a slow TLS handshake. Events beyond the budget stay for the next turn.
  for (TurnBudget budget(*this); next_event_ < event_count_ && budget.TrySpend();) {
    const epoll_event event = events_[next_event_++];
    if (event.data.ptr == &timer_) {
      const MutexLock lock = work_.Lock();
      armed_for_ = Instant::InfiniteFuture();
    } else if (event.data.ptr != nullptr) {
      static_cast<Watcher*>(event.data.ptr)->OnReady(event.events);
    }
  }
  RunWork();
}

void EpollLoop::Wait(int timeout_ms) {
  while (pacing_.InBurst() && pacing_.ShouldBusyPoll(Now())) {
    if (Poll(0) || work_.has_inbox()) return;
    // The process that will answer may need this core. Without the yield, polling gains nothing.
    sched_yield();
  }
  {
    const MutexLock lock = work_.Lock();
    if (work_.has_inbox()) return;
    // A short timer, such as that of a parked release, is mostly cancelled. It would end this sleep
    // in vain, which costs more than setting the kernel's timer anew.
    if (armed_ahead_ns_ <= kBriefTimerNs && work_.NextTimer(lock) != armed_for_)
      armed_for_ = Instant::InfiniteFuture();
    ArmTimer(lock);
    // A timeout costs the kernel a second timer.
    if (armed_for_ != Instant::InfiniteFuture() && armed_ahead_ns_ / 1'000'000 <= timeout_ms)
      timeout_ms = -1;
    asleep_ = true;
  }
  Poll(timeout_ms);
  const MutexLock lock = work_.Lock();
  asleep_ = false;
}

bool EpollLoop::Poll(int timeout_ms) {
  const int count =
      epoll_wait(epoll_.get(), events_.data(), static_cast<int>(events_.size()), timeout_ms);
  Require(count >= 0 || errno == EINTR, "the loop's descriptors are open");
  next_event_ = 0;
  event_count_ = std::max(count, 0);
  return count > 0;
}

// ---- Sockets

std::shared_ptr<ClientStream> EpollLoop::NewClientStream(ClientStreamSettings settings) {
  return std::make_shared<Http2ClientStream>(this, std::move(settings));
}

absl::Status EpollLoop::Watch(int socket, std::uint32_t events, Watcher* watcher) {
  RequireOnLoop();
  if (Control(epoll_, EPOLL_CTL_ADD, socket, events, watcher)) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("epoll_ctl: ", std::strerror(errno)));
}

void EpollLoop::ChangeEvents(int socket, std::uint32_t events, Watcher* watcher) {
  RequireOnLoop();
  Require(Control(epoll_, EPOLL_CTL_MOD, socket, events, watcher), "the socket is watched");
}

// close() alone would leave the socket in the set, because the acceptor or a forked child may have
// a duplicate of it (epoll(7), question 6).
void EpollLoop::Unwatch(int socket, Watcher* watcher) {
  RequireOnLoop();
  Control(epoll_, EPOLL_CTL_DEL, socket, 0, nullptr);
  for (int i = next_event_; i < event_count_; ++i) {
    if (events_[i].data.ptr == watcher) events_[i].data.ptr = nullptr;
  }
}

}  // namespace tenure::net
