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
#include "open/member_supervisor.h"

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

// The storage survives a kill at any moment.
[[noreturn]] void ExitAtOnce(int signal) {
  LogStop(signal);
  FlushStandardError();
  _exit(kExitOk);
}

// The check of the data can take minutes, and a disk can hang. So a signal ends the process at
// once.
absl::Status StartUnlessSignalled(MemberSupervisor& supervisor, Signals& signals,
                                  Outputs& outputs) {
  Outcome<absl::Status> started;
  absl::StatusOr<std::thread> starting = StartThreadFor(
      "serve", "checking the data",
      [&supervisor, done = started.callback()] { done(supervisor.Start().status()); });
  if (!starting.ok()) return starting.status();
  if (const int signal = AwaitEnd(signals, outputs, started.descriptor())) ExitAtOnce(signal);
  starting->join();
  return *started.Pop(0);
}

void WarnOfDevelopment(const std::string& data) {
  const std::string where = data.empty() ? "in memory" : "on disk in " + data;
  WriteLogLine(LogLevel::kWarning, "development",
               absl::StrCat("no --cluster: one member, ", where,
                            ", for development; --new is implied: the first start assumes that "
                            "no process still holds an earlier lock"));
}

// Tells `health` of each member and its phase, and `stopped` of a stop that no restart follows.
MemberSupervisor::Policy PolicyOfServe(const MemberOptions& options, bool development,
                                       Health& health, Outputs& outputs,
                                       Outcome<absl::Status>& stopped) {
  // Delays the "serves on" line, because the member may have been removed while it was down. It
  // learns that from the first peer that it reaches. No member votes so soon after its start, so
  // the wait costs nothing.
  const absl::Duration probation =
      options.data.empty() || development
          ? absl::ZeroDuration()
          : std::min<absl::Duration>(options.election_timeout_max, absl::Seconds(1));
  return {.on_member = [&health](Member* member) { health.SetMember(member); },
          .on_running =
              [&health, &outputs, development, data = options.data](Member& member) {
                if (development) WarnOfDevelopment(data);
                health.SetPhase(Phase::kRunning);
                outputs.standard->Add(
                    absl::StrCat("tenure: ", member.id().name, " serves on ", member.address()));
              },
          .probation = probation,
          .on_stop =
              [&health, report = stopped.callback()](const absl::Status& why, bool restarts) {
                health.SetPhase(restarts ? Phase::kStarting : Phase::kFailed);
                if (!restarts) report(why);
              }};
}

// Runs the member until a signal comes, or until it stops for good. Returns the exit status.
int Serve(const ServeOptions& serve, bool development, Signals& signals, Outputs& outputs,
          const Monitoring& monitoring) {
  Health& health = *monitoring.health;
  Outcome<absl::Status> stopped;
  MemberOptions options = serve.replica.member;
  options.log_record = WriteLogRecord;
  options.on_stopped = stopped.callback();  // also if a restart fails
  if (AuditFile* const audit = outputs.audit.get()) {
    options.audit = [audit](absl::string_view line) { audit->Append(line); };
  }
  if (monitoring.http != nullptr) options.metrics = monitoring.http->metrics();
  MemberSupervisor supervisor(options, serve.replica.transport,
                              PolicyOfServe(options, development, health, outputs, stopped));
  const absl::Status started = options.data.empty()
                                   ? supervisor.Start().status()
                                   : StartUnlessSignalled(supervisor, signals, outputs);
  if (!started.ok()) {
    WriteErrorLine(started.message());
    const bool usage = ExitStatusFor(started) == kExitUsage;
    return usage ? kExitUsage : ExitStatusOfMember(started, serve.final_status);
  }

  if (const int signal = AwaitEnd(signals, outputs, stopped.descriptor())) {
    const bool is_restarting = !health.WithMember([](Member&) {});
    if (is_restarting && !options.data.empty()) ExitAtOnce(signal);
    Member* const member = supervisor.EndRestarts();
    health.SetPhase(Phase::kStopping);
    LogStop(signal);
    if (member != nullptr)
      LeaveAndStop(*member, signal, serve.leave_timeout, signals, outputs, stopped);
    return kExitOk;
  }
  const absl::Status why = *stopped.Pop(0);
  health.SetPhase(Phase::kFailed);
  WriteErrorLine(absl::StrCat("has stopped: ", why.message()));
  // A restart reads the files of the settings again.
  return absl::IsInvalidArgument(why) ? kExitUsage : ExitStatusOfMember(why, serve.final_status);
}

}  // namespace

int RunServe(const ServeFlags& flags) {
  const ServeOptions options = OptionsOf(flags);
  // A person reads the errors of --show-config, unless JSON is asked for.
  if (!flags.show_config || options.log_format == LogFormat::kJson) {
    StartLog(options.replica.member.id, options.log_level, options.log_format);
  }
  if (flags.show_config) {
    WarnOfOddSettings(options.replica.member.data);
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
  absl::StatusOr<Outputs> outputs = OpenOutputs(options);
  if (!outputs.ok()) {
    WriteErrorLine(outputs.status().message());
    return ExitStatusFor(outputs.status());
  }
  WarnOfOddSettings(options.replica.member.data);
  const absl::StatusOr<Monitoring> monitoring = Monitoring::Start(options);
  if (!monitoring.ok()) {
    WriteErrorLine(monitoring.status().message());
    return ExitStatusFor(monitoring.status());
  }
  if (monitoring->http != nullptr) {
    outputs->standard->Add(absl::StrCat("tenure: ", options.replica.member.id, " serves HTTP on ",
                                        monitoring->http->url()));
  }
  return Serve(options, flags.development, signals, *outputs, *monitoring);
}

}  // namespace tenure::cli
