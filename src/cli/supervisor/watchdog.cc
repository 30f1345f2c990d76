#include "cli/supervisor/watchdog.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/io/signals.h"
#include "cli/io/system_error.h"
#include "cli/supervisor/child.h"
#include "cli/supervisor/process_tree.h"
#include "cli/supervisor/system_calls.h"
#include "cli/supervisor/watchdog_process.h"
#include "tenure/loop.h"

namespace tenure::cli {

bool KillDescendants(pid_t keep, absl::Duration limit) {
  const Instant until = ReadMonotonicClocks() + limit;
  while (true) {
    // Killing children by pid is safe, because a child's pid cannot be reused until it is reaped
    // here. The children of a dead child become children of this process, and a later round kills
    // them.
    siginfo_t how;
    bool any = keep != 0 && !HasExited(keep, &how);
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

bool CanListChildren() { return Children().has_value(); }

absl::StatusOr<std::unique_ptr<Watchdog>> Watchdog::Fork(const std::vector<std::string>& command) {
  absl::StatusOr<ForkedProcess> child = ForkedProcess::Fork(&BecomeWatchdog, command);
  if (!child.ok()) return child.status();
  return Adopt(*std::move(child));
}

absl::StatusOr<std::unique_ptr<Watchdog>> Watchdog::Adopt(ForkedProcess child) {
  std::unique_ptr<Watchdog> watchdog(new Watchdog);
  watchdog->control_ = std::move(child.connection);
  watchdog->exec_failed_ = std::move(child.exec_failed);
  watchdog->process_ = child.pid;
  // The watchdog first sends COMMAND's process id.
  if (!ReceivePid(watchdog->control_, watchdog->group_)) {
    watchdog->group_ = 0;
    return absl::InternalError("the watchdog could not fork COMMAND");
  }
  return watchdog;
}

Watchdog::~Watchdog() {
  control_.Close();
  if (process_ <= 0) return;
  // Waits for the watchdog to reap COMMAND and exit, but for one second at most, because the
  // watchdog may be stopped.
  const Descriptor handle = OpenProcess(process_);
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
  // Sends without blocking, because a stopped watchdog does not read its socket. If the socket is
  // full, this deadline is dropped.
  if (send(control_.get(), &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT) < 0 &&
      errno != EAGAIN) {
    return SystemError("reach the watchdog");
  }
  return absl::OkStatus();
}

void Watchdog::ForwardSignal(int signal) {
  // Tells the watchdog to wait for all of COMMAND's processes. The message is sent before the
  // signal, so that it has arrived when COMMAND exits.
  if (IsTerminationSignal(signal)) {
    terminating_ = true;
    const FeedMessage message = {.terminating = true};
    send(control_.get(), &message, sizeof(message), MSG_NOSIGNAL | MSG_DONTWAIT);
  }
  // Lists the target processes before signalling any of them. So cleanup processes that their
  // signal handlers start are not added to the list.
  std::set<pid_t> targets;
  if (until_idle_ || IsTerminationSignal(signal) || (terminating_ && signal == SIGCONT))
    targets = TargetsOutsideGroup(process_, group_, Nested::kSkipped);
  targets.insert(-group_);
  for (const pid_t target : targets) kill(target, signal);
}

void Watchdog::KillCommand() {
  kill(-group_, SIGKILL);
  for (const pid_t target : TargetsOutsideGroup(process_, group_, Nested::kIncluded))
    kill(target, SIGKILL);
}

void Watchdog::Continue() { kill(process_, SIGCONT); }

absl::StatusOr<std::optional<Report>> Watchdog::Read() {
  Report report;
  const ssize_t size = recv(control_.get(), &report, sizeof(report), MSG_DONTWAIT);
  if (size == sizeof(report)) return report;
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return std::nullopt;
  return absl::DataLossError("the watchdog is gone");
}

}  // namespace tenure::cli
