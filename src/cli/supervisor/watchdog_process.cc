#include "cli/supervisor/watchdog_process.h"

#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "cli/io/signals.h"
#include "cli/supervisor/process_tree.h"
#include "tenure/loop.h"

namespace tenure::cli {
namespace {

int WaitStatusOf(const siginfo_t& how) {
  static_assert(WIFEXITED(7 << 8) && WEXITSTATUS(7 << 8) == 7);
  return how.si_code == CLD_EXITED ? how.si_status << 8 : how.si_status;
}

}  // namespace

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
  // CLOCK_BOOTTIME keeps running while the machine is suspended. So a deadline that passed during a
  // suspend is noticed right after the machine resumes.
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
  // Reaps the dead children before exiting. Otherwise they pass to process 1, which in a container
  // may never reap them.
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

void WatchdogProcess::SetTimer() {
  const Instant next = phase_ == Phase::kRunning  ? term_at_
                       : phase_ == Phase::kEnding ? kill_at_
                                                  : Instant::InfiniteFuture();
  itimerspec when = {};
  if (!(next == Instant::InfiniteFuture())) {
    // The deadline is reached when CLOCK_BOOTTIME or CLOCK_MONOTONIC_RAW reaches it. The timer
    // follows only the first, and the second may run a few per cent faster. So the timer is set to
    // fire early, and the loop checks again.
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
    if (message.terminating) {
      terminating_ = true;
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
    // Once COMMAND was sent SIGTERM, a later deadline no longer postpones SIGKILL. An earlier one
    // still advances it.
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
      // `tenure` is gone, so the lease is no longer renewed. COMMAND gets SIGTERM now, and SIGKILL
      // after the grace period at the latest.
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
  const std::set<pid_t> others = TargetsOutsideGroup(getpid(), leader_, Nested::kIncluded);
  // SIGCONT follows, because a stopped process does not react to SIGTERM.
  for (const int signal : {SIGTERM, SIGCONT}) {
    kill(-leader_, signal);
    for (const pid_t target : others) kill(target, signal);
  }
  SendReport({Report::Kind::kEnding});
}

// The signal has not come through `tenure`, as with ^C while COMMAND has the terminal. So it has
// reached COMMAND's group at most.
void WatchdogProcess::PassOnSignalThatEndedCommand(int wait_status) {
  if (!WIFSIGNALED(wait_status) || !IsTerminationSignal(WTERMSIG(wait_status))) return;
  terminating_ = true;
  const std::set<pid_t> others = TargetsOutsideGroup(getpid(), leader_, Nested::kSkipped);
  for (const int signal : {WTERMSIG(wait_status), SIGCONT}) {
    for (const pid_t target : others) kill(target, signal);
  }
}

void WatchdogProcess::ReportStops(bool leader_exited) {
  // Sends a single kStopped report, even if a signal has stopped several processes of the group.
  int signal = 0;
  siginfo_t info = {};
  while (waitid(leader_exited ? P_PGID : P_PID, leader_, &info, WSTOPPED | WNOHANG) == 0 &&
         info.si_pid != 0) {
    signal = info.si_status;
    info = {};
  }
  if (signal != 0) SendReport({Report::Kind::kStopped, signal});
}

void WatchdogProcess::Watch() {
  // Does not reap COMMAND: its pid is also the group's id, which must not be reused.
  siginfo_t info;
  const bool leader_exited = HasExited(leader_, &info);
  const int status = WaitStatusOf(info);
  if (leader_exited) {
    // Reads pending messages first. If `tenure` forwarded the signal that ended COMMAND, it has
    // said so before.
    ReadControl();
    if (phase_ == Phase::kRunning && !terminating_) PassOnSignalThatEndedCommand(status);
  }
  const Instant now = ReadMonotonicClocks();
  const bool others = AnyOtherChild();
  const bool waits = leader_exited && (until_idle_ || terminating_) &&
                     (CanListChildren() ? others : AnyChildRunsInGroup(leader_));
  if (waits && !std::exchange(command_exited_, true))
    SendReport({Report::Kind::kAwaitingDescendants});
  ReportStops(leader_exited);
  switch (phase_) {
    case Phase::kWaiting:
    case Phase::kRunning:
      // Reports a normal end only if COMMAND has exited before its SIGKILL was due, and the
      // watchdog waits for no descendants. Descendants that it waits for are terminated when the
      // lease runs out, like COMMAND.
      if (leader_exited && !now.Reached(kill_at_) && !waits) {
        phase_ = Phase::kEnded;
        SendReport({Report::Kind::kEnded, status, false});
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
  if (!(leader_exited && !others) && now.Reached(kill_at_)) {
    kill(-leader_, SIGKILL);
    const bool all = KillDescendants(leader_, absl::Seconds(1));
    HasExited(leader_, &info);
    phase_ = Phase::kEnded;
    SendReport({Report::Kind::kEnded, WaitStatusOf(info), /*lost=*/true, /*outlived=*/!all});
  } else if (leader_exited && !others) {
    phase_ = Phase::kEnded;
    SendReport({Report::Kind::kEnded, status, true});
  }
  if (phase_ == Phase::kEnded && !control_.open()) finished_ = true;
}

void WatchdogProcess::SendReport(const Report& report) {
  if (control_.open()) send(control_.get(), &report, sizeof(report), MSG_NOSIGNAL | MSG_DONTWAIT);
}

}  // namespace tenure::cli
