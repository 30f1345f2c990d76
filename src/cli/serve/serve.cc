// tenure serve: runs a member.
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/file_limit.h"
#include "base/log/line_queue.h"
#include "base/threads/start_thread.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/serve_options.h"
#include "cli/io/signals.h"
#include "cli/io/standard_error.h"
#include "cli/serve/audit_file.h"
#include "cli/serve/monitoring.h"
#include "cli/supervisor/outcome.h"
#include "config/settings.h"
#include "tenure/start_member.h"
#include "tenure/tenure.h"

namespace tenure::cli {
namespace {

using monitoring::Phase;

// The member's standard output and audit log. Each is written by its own thread, because a write
// can block.
struct Outputs {
  std::unique_ptr<LineQueue> standard;
  std::unique_ptr<AuditFile> audit;  // null without --audit-log
};

absl::StatusOr<Outputs> OpenOutputs(const ServeOptions& options) {
  if (absl::Status queued = QueueStandardError(); !queued.ok()) return queued;
  absl::StatusOr<std::unique_ptr<LineQueue>> standard =
      LineQueue::Start({.name = "standard output", .write = [](absl::string_view line) {
                          // Flushes standard error first, so that earlier log lines precede this
                          // line if both streams go to one reader.
                          FlushStandardError();
                          WriteAll(STDOUT_FILENO, absl::StrCat(line, "\n"));
                        }});
  if (!standard.ok()) return standard.status();
  Outputs outputs = {.standard = *std::move(standard)};
  if (options.audit_log.empty()) return outputs;
  absl::StatusOr<std::unique_ptr<AuditFile>> audit =
      AuditFile::Open(options.audit_log, options.replica.member.id);
  if (!audit.ok()) return audit.status();
  outputs.audit = *std::move(audit);
  return outputs;
}

// Returns 0 when one of the descriptors is readable, or the signal when SIGINT or SIGTERM arrives.
// SIGHUP reopens the audit log and continues the wait.
int AwaitEnd(Signals& signals, Outputs& outputs, int descriptor, int other_descriptor = -1) {
  while (true) {
    pollfd ready[] = {
        {signals.descriptor(), POLLIN, 0}, {descriptor, POLLIN, 0}, {other_descriptor, POLLIN, 0}};
    poll(ready, 3, -1);
    while (const int signal = signals.Next()) {
      if (signal != SIGHUP) return signal;
      if (outputs.audit != nullptr) outputs.audit->Reopen();
    }
    if (ready[1].revents != 0 || ready[2].revents != 0) return 0;
  }
}

void WarnOfOddSettings(const std::string& data) {
  for (const std::string& warning : WarningsOfProgramVariables())
    WriteLogLine(LogLevel::kWarning, "variable_ignored", warning);
  if (const std::string warning = config::DataPathWarning(data); !warning.empty()) {
    WriteLogLine(LogLevel::kWarning, "data_path_doubtful", warning, {{"path", data}});
  }
}

int ExitStatusOfMember(const absl::Status& why, int final_status) {
  if (absl::IsAlreadyExists(why)) return kExitForeignData;
  return RestartHelps(why) ? kExitUnavailable : final_status;
}

// Leaves the cluster after SIGTERM, or only hands over leadership after SIGINT, and then stops the
// member. A second signal ends the wait early, and so does a member that stops by itself.
void LeaveAndStop(Member& member, int signal, absl::Duration limit, Signals& signals,
                  Outputs& outputs, const Outcome<absl::Status>& stopped) {
  Outcome<absl::Status> left;
  const auto leave = [&member, signal, limit, done = left.callback()] {
    // SIGTERM usually comes from a service manager that restarts members one by one, so Leave waits
    // until the others can do without this member. SIGINT usually comes from a person at a
    // terminal, so the member only hands over leadership.
    done(signal == SIGTERM ? member.Leave(limit) : member.HandOver());
  };
  absl::StatusOr<std::thread> leaving = StartThreadFor("serve", "leaving the cluster", leave);
  if (!leaving.ok()) {
    // No thread could be started, so the member leaves on this thread. A second signal cannot
    // interrupt that.
    WriteLogLine(LogLevel::kWarning, "leave_trouble", leaving.status().message());
    leave();
  }
  AwaitEnd(signals, outputs, stopped.descriptor(), left.descriptor());
  const std::optional<absl::Status> status = left.Pop(0);
  if (!status.has_value()) {
    WriteLogLine(LogLevel::kWarning, "leave_trouble", "stops waiting for the other members");
  } else if (!status->ok()) {
    WriteLogLine(LogLevel::kWarning, "leave_trouble", status->message());
  }
  member.Stop();
  if (leaving.ok()) leaving->join();
}

void LogStop(int signal) {
  const char* const name = signal == SIGTERM ? "SIGTERM" : "SIGINT";
  WriteLogLine(LogLevel::kInfo, "stopping", absl::StrCat("stops: ", name), {{"signal", name}});
}

// The check of the data can take minutes, and a disk can hang. The storage survives a kill at any
// moment, so a signal ends the process at once.
absl::StatusOr<std::unique_ptr<Member>> StartUnlessSignalled(ServeOptions& serve, Signals& signals,
                                                             Outputs& outputs) {
  const auto start = [&serve] {
    return StartMember(std::move(serve.replica.member), serve.replica.transport);
  };
  if (serve.replica.member.data.empty()) return start();
  Outcome<absl::StatusOr<std::unique_ptr<Member>>> started;
  absl::StatusOr<std::thread> starting = StartThreadFor(
      "serve", "checking the data", [&start, done = started.callback()] { done(start()); });
  if (!starting.ok()) return starting.status();
  if (const int signal = AwaitEnd(signals, outputs, started.descriptor())) {
    LogStop(signal);
    FlushStandardError();
    _exit(kExitOk);
  }
  starting->join();
  return *started.Pop(0);
}

// Runs the member until it stops. Returns the exit status, or nothing if the member should restart.
std::optional<int> ServeOnce(const ServeFlags& flags, Signals& signals, Outputs& outputs,
                             const Monitoring& monitoring) {
  Health& health = *monitoring.health;
  Outcome<absl::Status> stopped;
  ServeOptions serve = OptionsOf(flags);
  MemberOptions& options = serve.replica.member;
  const std::string id = options.id;
  const std::string data = options.data;
  const absl::Duration election_timeout_max = options.election_timeout_max;
  options.log_record = WriteLogRecord;
  options.on_stopped = stopped.callback();
  if (AuditFile* const audit = outputs.audit.get()) {
    options.audit = [audit](absl::string_view line) { audit->Append(line); };
  }
  if (monitoring.http != nullptr) options.metrics = monitoring.http->metrics();
  absl::StatusOr<std::unique_ptr<Member>> member = StartUnlessSignalled(serve, signals, outputs);
  if (!member.ok()) {
    WriteErrorLine(member.status().message());
    const bool usage = ExitStatusFor(member.status()) == kExitUsage;
    return usage ? kExitUsage : ExitStatusOfMember(member.status(), serve.final_status);
  }
  health.SetMember(member->get());
  const absl::Cleanup forget_member = [&health] { health.SetMember(nullptr); };
  if (flags.development) {
    const std::string where = data.empty() ? "in memory" : "on disk in " + data;
    WriteLogLine(LogLevel::kWarning, "development",
                 absl::StrCat("no --cluster: one member, ", where,
                              ", for development; --new is implied: the first start assumes that "
                              "no process still holds an earlier lock"));
  }
  // Delays the "serves on" line, because the member may have been removed while it was down. It
  // learns that from the first peer that it reaches. No member votes so soon after its start, so
  // the wait costs nothing. But signals wait too, so a mistaken timeout must not lengthen it.
  if (!data.empty() && !flags.development)
    stopped.Await(std::min(election_timeout_max, absl::Seconds(1)));
  if (!stopped.ready()) {
    health.SetPhase(Phase::kRunning);
    outputs.standard->Add(absl::StrCat("tenure: ", id, " serves on ", (*member)->address()));
  }

  if (const int signal = AwaitEnd(signals, outputs, stopped.descriptor())) {
    health.SetPhase(Phase::kStopping);
    LogStop(signal);
    LeaveAndStop(**member, signal, serve.leave_timeout, signals, outputs, stopped);
    return kExitOk;
  }
  const absl::Status why = *stopped.Pop(0);
  health.SetPhase(absl::IsAborted(why) ? Phase::kStarting : Phase::kFailed);
  // kAborted asks for a restart within this process: the cluster was still empty, or this member's
  // data was too old and was deleted.
  if (absl::IsAborted(why)) return std::nullopt;
  WriteErrorLine(absl::StrCat("has stopped: ", why.message()));
  return ExitStatusOfMember(why, serve.final_status);
}

}  // namespace

int RunServe(const ServeFlags& flags) {
  const ServeOptions first = OptionsOf(flags);
  // A person reads the errors of --show-config, unless JSON is asked for.
  if (!flags.show_config || first.log_format == LogFormat::kJson) {
    StartLog(first.replica.member.id, first.log_level, first.log_format);
  }
  if (flags.show_config) {
    WarnOfOddSettings(first.replica.member.data);
    return RunShowConfig(flags);
  }
  // Ignores SIGPIPE, because a member must keep running when the reader of its log pipe is gone.
  signal(SIGPIPE, SIG_IGN);
  // With SIGXFSZ ignored, a write beyond the file size limit fails as a storage error, and does not
  // kill the process.
  signal(SIGXFSZ, SIG_IGN);
  // Raises the limit of open files, because a member needs two file descriptors for each client.
  RaiseSoftFileLimit();
  Signals signals({SIGHUP, SIGINT, SIGTERM});
  absl::StatusOr<Outputs> outputs = OpenOutputs(first);
  if (!outputs.ok()) {
    WriteErrorLine(outputs.status().message());
    return ExitStatusFor(outputs.status());
  }
  WarnOfOddSettings(first.replica.member.data);
  const absl::StatusOr<Monitoring> monitoring = Monitoring::Start(first);
  if (!monitoring.ok()) {
    WriteErrorLine(monitoring.status().message());
    return ExitStatusFor(monitoring.status());
  }
  if (monitoring->http != nullptr) {
    outputs->standard->Add(absl::StrCat("tenure: ", first.replica.member.id, " serves HTTP on ",
                                        monitoring->http->url()));
  }
  ServeFlags now = flags;
  while (true) {
    if (const std::optional<int> status = ServeOnce(now, signals, *outputs, *monitoring))
      return *status;
    // A member on disk restarts without --new. Its data was just deleted, but clients may still
    // hold locks that were granted before.
    if (now.values.contains("data")) now.values.erase("new");
  }
}

}  // namespace tenure::cli
