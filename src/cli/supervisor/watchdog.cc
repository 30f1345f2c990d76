#include "cli/supervisor/watchdog.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/io/signals.h"
#include "cli/io/system_error.h"
#include "cli/supervisor/child.h"
#include "cli/supervisor/process_tree.h"
#include "cli/supervisor/watchdog_process.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

// The children of this process, including zombies. Returns nothing if there is no /proc.
std::optional<std::vector<pid_t>> Children() {
  // Orphaned processes become children of the main thread.
  std::ifstream file(absl::StrCat("/proc/self/task/", getpid(), "/children"));
  if (!file.is_open()) return std::nullopt;
  std::vector<pid_t> children;
  for (pid_t child; file >> child;) children.push_back(child);
  return children;
}

// Whether `child` has exited; does not reap it. By then the subreaper has inherited its children
// (Linux, exit_notify() in kernel/exit.c).
bool IsOver(pid_t child, siginfo_t* how) {
  *how = {};
  return waitid(P_PID, child, how, WEXITED | WNOHANG | WNOWAIT) == 0 && how->si_pid == child;
}

int StatusIn(const siginfo_t& how) {
  return how.si_code == CLD_EXITED ? W_EXITCODE(how.si_status, 0) : how.si_status;
}

}  // namespace

bool KillDescendants(pid_t keep, absl::Duration limit) {
  const Instant until = ReadMonotonicClocks() + limit;
  while (true) {
    // A child's pid cannot be reused until it is reaped here. The children of a dead child become
    // children of this process.
    siginfo_t how;
    bool any = keep != 0 && !IsOver(keep, &how);
    const std::optional<std::vector<pid_t>> children = Children();
    for (const pid_t child : children.value_or(std::vector<pid_t>())) {
      if (child == keep) continue;
      any = true;
      kill(child, SIGKILL);
      waitpid(child, nullptr, WNOHANG);
    }
    if (!any) return children.has_value();
    if (ReadMonotonicClocks().Reached(until)) return false;
    poll(nullptr, 0, 1);
  }
}

bool SeesProcesses() { return Children().has_value(); }

bool WatchdogProcess::AnyOtherChild() {
  while (true) {
    const std::optional<std::vector<pid_t>> children = Children();
    if (!children.has_value()) return true;
    bool reaped = false;
    for (const pid_t child : *children) {
      if (child == leader_) continue;
      if (waitpid(child, nullptr, WNOHANG) != child) return true;
      reaped = true;
    }
    // Lists again after reaping, because the dead child's orphans may be missing from this list.
    if (!reaped) return false;
  }
}

void WatchdogProcess::Run() {
  sigset_t child_signal;
  sigemptyset(&child_signal);
  sigaddset(&child_signal, SIGCHLD);
  signals_ = Descriptor(signalfd(-1, &child_signal, SFD_CLOEXEC | SFD_NONBLOCK));
  // This clock runs while the machine is suspended. So a deadline that passed meanwhile is noticed
  // at once.
  timer_ = Descriptor(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
  while (!finished_) {
    SetTimer();
    pollfd ready[] = {
        {control_.get(), POLLIN, 0}, {signals_.get(), POLLIN, 0}, {timer_.get(), POLLIN, 0}};
    if (poll(ready, 3, -1) < 0 && errno != EINTR) break;
    if (control_.open()) ReadControl();
    signalfd_siginfo drained;
    while (read(signals_.get(), &drained, sizeof(drained)) > 0) {
    }
    std::uint64_t times;
    while (read(timer_.get(), &times, sizeof(times)) > 0) {
    }
    if (!finished_) Watch();
  }
  // COMMAND must not run without a watchdog, whatever ended the loop.
  if (phase_ != Phase::kEnded) {
    kill(-leader_, SIGKILL);
    KillDescendants(0, absl::Seconds(1));
  }
  // Reaps orphans, because process 1 may be a service that does not.
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

void WatchdogProcess::SetTimer() {
  const Instant next = phase_ == Phase::kRunning  ? term_at_
                       : phase_ == Phase::kEnding ? kill_at_
                                                  : Instant::InfiniteFuture();
  itimerspec when = {};
  if (!(next == Instant::InfiniteFuture())) {
    // The timer follows one of the two clocks, and the other may run a few per cent faster. So the
    // timer fires early, and the loop checks again.
    const Instant now = ReadMonotonicClocks();
    const std::int64_t left = std::min(next.boottime_ns() - now.boottime_ns(),
                                       next.monotonic_raw_ns() - now.monotonic_raw_ns());
    const std::int64_t wait = std::max<std::int64_t>(left > 10'000'000 ? left / 8 * 7 : left, 1);
    when.it_value.tv_sec = wait / 1'000'000'000;
    when.it_value.tv_nsec = wait % 1'000'000'000;
  }
  timerfd_settime(timer_.get(), 0, &when, nullptr);
}

void WatchdogProcess::ReadControl() {
  char buffer[kMessageBytesMax];
  while (control_.open()) {
    const ssize_t size = recv(control_.get(), buffer, sizeof(buffer), MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size <= 0) {
      control_.Close();
      OnHangUp();
      return;
    }
    FeedMessage message;
    if (static_cast<size_t>(size) < sizeof(message)) continue;
    std::memcpy(&message, buffer, sizeof(message));
    if (message.magic != FeedMessage::kMagic) continue;
    if (message.await_group) {
      await_group_ = true;
      continue;
    }
    deadline_ = Instant::FromReadings(message.boottime_ns, message.monotonic_raw_ns);
    if (message.start && phase_ == Phase::kWaiting) {
      window_ns_ = message.window_ns;
      margin_ns_ = message.margin_ns;
      until_idle_ = message.until_idle;
      phase_ = Phase::kRunning;
      const char* variables = buffer + sizeof(message);
      const auto length = static_cast<ssize_t>(size - sizeof(message));
      if (write(go_.get(), variables, length) != length) kill(leader_, SIGKILL);
      go_.Close();
    }
    if (phase_ != Phase::kRunning && phase_ != Phase::kEnding) continue;
    const Instant term_at = Before(deadline_, window_ns_);
    const Instant kill_at = Before(deadline_, margin_ns_);
    term_at_ = term_at;
    // After SIGTERM, the time of SIGKILL can only move earlier.
    kill_at_ = phase_ == Phase::kEnding ? Instant::Earlier(kill_at_, kill_at) : kill_at;
  }
}

Instant WatchdogProcess::Before(Instant deadline, std::int64_t ns) {
  return Instant::FromReadings(deadline.boottime_ns() - ns, deadline.monotonic_raw_ns() - ns);
}

void WatchdogProcess::OnHangUp() {
  switch (phase_) {
    case Phase::kWaiting:
      kill(leader_, SIGKILL);
      waitpid(leader_, nullptr, 0);
      phase_ = Phase::kEnded;
      finished_ = true;
      return;
    case Phase::kRunning:
      // `tenure` is gone, so the lease is no longer renewed.
      kill_at_ = Instant::Earlier(kill_at_, ReadMonotonicClocks().PlusNs(window_ns_));
      Terminate();
      return;
    case Phase::kEnding:
      return;
    case Phase::kEnded:
      finished_ = true;
      return;
  }
}

void WatchdogProcess::Terminate() {
  phase_ = Phase::kEnding;
  const std::set<pid_t> others = TargetsOutsideGroup(getpid(), leader_);
  for (const int signal : {SIGTERM, SIGCONT}) {  // a stopped process does not react to SIGTERM
    kill(-leader_, signal);
    for (const pid_t target : others) kill(target, signal);
  }
  Tell({Report::Kind::kEnding});
}

void WatchdogProcess::ReportStops(bool leader_over) {
  // One report for all processes that a signal has stopped together.
  int signal = 0;
  siginfo_t info = {};
  while (waitid(leader_over ? P_PGID : P_PID, leader_, &info, WSTOPPED | WNOHANG) == 0 &&
         info.si_pid != 0) {
    signal = info.si_status;
    info = {};
  }
  if (signal != 0) Tell({Report::Kind::kStopped, signal});
}

void WatchdogProcess::Watch() {
  // Does not reap COMMAND: its pid is also the group's id, which must not be reused.
  siginfo_t info;
  const bool leader_over = IsOver(leader_, &info);
  const int status = StatusIn(info);
  if (leader_over) {
    // If `tenure` forwarded the signal that ended COMMAND, its await_group message has arrived by
    // now.
    ReadControl();
    await_group_ |= WIFSIGNALED(status) && AsksToEnd(WTERMSIG(status));
  }
  const Instant now = ReadMonotonicClocks();
  const bool others = AnyOtherChild();
  const bool waits =
      leader_over && (until_idle_ ? others : await_group_ && AnyRunsInGroup(leader_));
  if (waits && !std::exchange(left_, true)) Tell({Report::Kind::kLeft});
  ReportStops(leader_over);
  switch (phase_) {
    case Phase::kWaiting:
    case Phase::kRunning:
      // The processes that COMMAND started must also end with the lease, even if COMMAND has ended.
      if (leader_over && !now.Reached(kill_at_) && !waits) {
        phase_ = Phase::kEnded;
        Tell({Report::Kind::kEnded, status, false});
      } else if (phase_ == Phase::kRunning && now.Reached(term_at_)) {
        Terminate();
      } else {
        return;
      }
      break;
    case Phase::kEnding:
      break;
    case Phase::kEnded:
      return;
  }
  if (phase_ != Phase::kEnding) return;
  if (!(leader_over && !others) && now.Reached(kill_at_)) {
    kill(-leader_, SIGKILL);
    const bool all = KillDescendants(leader_, absl::Seconds(1));
    IsOver(leader_, &info);
    phase_ = Phase::kEnded;
    Tell({Report::Kind::kEnded, StatusIn(info), /*lost=*/true, /*outlived=*/!all});
  } else if (leader_over && !others) {
    phase_ = Phase::kEnded;
    Tell({Report::Kind::kEnded, status, true});
  }
  if (phase_ == Phase::kEnded && !control_.open()) finished_ = true;
}

void WatchdogProcess::Tell(const Report& report) {
  if (control_.open()) send(control_.get(), &report, sizeof(report), MSG_NOSIGNAL | MSG_DONTWAIT);
}

absl::StatusOr<std::unique_ptr<Watchdog>> Watchdog::Fork(const std::vector<std::string>& command) {
  int control[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, control) != 0) {
    return SystemError("make a socket pair");
  }
  Descriptor ours(control[0]);
  Descriptor theirs(control[1]);
  // Makes this process the subreaper of COMMAND's processes if the watchdog is killed.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  volatile int* const flag = NewFlag();
  if (flag == nullptr) return SystemError("share memory");
  sigset_t all;
  sigset_t callers;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &callers);
  const pid_t process = fork();
  if (process == 0) {
    ours.Close();
    BecomeWatchdog(std::move(theirs), command, callers, flag);
  }
  sigprocmask(SIG_SETMASK, &callers, nullptr);
  if (process < 0) return SystemError("fork the watchdog");
  theirs.Close();
  std::unique_ptr<Watchdog> watchdog(new Watchdog);
  watchdog->control_ = std::move(ours);
  watchdog->exec_failed_ = flag;
  watchdog->process_ = process;
  // The watchdog first sends COMMAND's process id.
  if (recv(watchdog->control_.get(), &watchdog->group_, sizeof(pid_t), 0) != sizeof(pid_t)) {
    watchdog->group_ = 0;
    return absl::InternalError("the watchdog could not fork COMMAND");
  }
  return watchdog;
}

volatile int* Watchdog::NewFlag() {
  void* const memory =
      mmap(nullptr, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  return memory == MAP_FAILED ? nullptr : static_cast<volatile int*>(memory);
}

Watchdog::~Watchdog() {
  control_.Close();
  if (exec_failed_ != nullptr) munmap(const_cast<int*>(exec_failed_), sizeof(int));
  if (process_ <= 0) return;
  // The watchdog reaps COMMAND and exits. The wait is limited, as the watchdog may be stopped.
  const Descriptor handle(static_cast<int>(syscall(SYS_pidfd_open, process_, 0)));
  pollfd gone = {handle.get(), POLLIN, 0};
  if (handle.open()) poll(&gone, 1, 1000);
  waitpid(process_, nullptr, WNOHANG);
}

absl::Status Watchdog::Start(const std::vector<std::string>& environment, absl::Duration window,
                             absl::Duration margin, Instant deadline, bool until_idle) {
  const FeedMessage message = {.start = true,
                               .boottime_ns = deadline.boottime_ns(),
                               .monotonic_raw_ns = deadline.monotonic_raw_ns(),
                               .window_ns = absl::ToInt64Nanoseconds(std::max(window, margin)),
                               .margin_ns = absl::ToInt64Nanoseconds(margin),
                               .until_idle = until_idle};
  until_idle_ = until_idle;
  std::string bytes(reinterpret_cast<const char*>(&message), sizeof(message));
  for (const std::string& variable : environment)
    bytes.append(variable.c_str(), variable.size() + 1);
  if (bytes.size() > kMessageBytesMax) {
    return absl::InvalidArgumentError("the variables for COMMAND are too long");
  }
  if (send(control_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) {
    return SystemError("reach the watchdog");
  }
  return absl::OkStatus();
}

absl::Status Watchdog::Feed(Instant deadline) {
  const FeedMessage message = {.start = false,
                               .boottime_ns = deadline.boottime_ns(),
                               .monotonic_raw_ns = deadline.monotonic_raw_ns()};
  // Does not block, because the watchdog may be stopped.
  if (send(control_.get(), &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT) < 0 &&
      errno != EAGAIN) {
    return SystemError("reach the watchdog");
  }
  return absl::OkStatus();
}

void Watchdog::PassOn(int signal) {
  // Sent before the signal, so that the watchdog has the message when COMMAND exits.
  if (AsksToEnd(signal)) {
    const FeedMessage message = {.await_group = true};
    send(control_.get(), &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
  // Lists the targets before sending the signal, so that it spares the cleanup processes that a
  // signal handler starts.
  std::set<pid_t> targets;
  if (until_idle_) targets = TargetsOutsideGroup(process_, group_);
  targets.insert(-group_);
  for (const pid_t target : targets) kill(target, signal);
}

absl::StatusOr<std::optional<Report>> Watchdog::Read() {
  Report report;
  const ssize_t size = recv(control_.get(), &report, sizeof(report), MSG_DONTWAIT);
  if (size == sizeof(report)) return report;
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return std::nullopt;
  return absl::DataLossError("the watchdog is gone");
}

}  // namespace tenure::cli
