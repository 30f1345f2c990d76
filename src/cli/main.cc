// The `tenure` program.
#include <signal.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/sha256.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/flags.h"
#include "cli/flags/serve_options.h"
#include "cli/io/standard_error.h"
#include "cli/io/standard_streams.h"

namespace tenure::cli {
namespace {

struct Dispatch {
  int operator()(const Ending& ending) const {
    std::FILE* out = ending.status == kExitOk ? stdout : stderr;
    // An error is one line, and can quote an argument.
    std::fputs((out == stdout ? ending.text : Printable(ending.text)).c_str(), out);
    if (ending.text.empty() || ending.text.back() != '\n') std::fputc('\n', out);
    return ending.status;
  }
  int operator()(const ServeFlags& flags) const { return RunServe(flags); }
  int operator()(const LockFlags& flags) const { return RunLock(flags); }
  int operator()(const ElectFlags& flags) const { return RunElect(flags); }
  int operator()(const WorkFlags& flags) const { return RunWork(flags); }
  int operator()(const WatchFlags& flags) const { return RunWatch(flags); }
  int operator()(const OnceFlags& flags) const { return RunOnce(flags); }
  int operator()(const BreakFlags& flags) const { return RunBreak(flags); }
  int operator()(const ForgetFlags& flags) const { return RunForget(flags); }
  int operator()(const StatusFlags& flags) const { return RunStatus(flags); }
  int operator()(const InspectFlags& flags) const { return RunInspect(flags); }
  int operator()(const HistoryFlags& flags) const { return RunHistory(flags); }
  int operator()(const ValueFlags& flags) const { return RunValue(flags); }
  int operator()(const MemberFlags& flags) const { return RunMember(flags); }
  int operator()(const QuotaFlags& flags) const { return RunQuota(flags); }
  int operator()(const InitFlags& flags) const { return RunInit(flags); }
  int operator()(const LimitFlags& flags) const { return RunLimit(flags); }
  int operator()(const BackupFlags& flags) const { return RunBackup(flags); }
  int operator()(const RestoreFlags& flags) const { return RunRestore(flags); }
  int operator()(const BenchFlags& flags) const { return RunBench(flags); }
};

int Run(const Invocation& invocation) {
  const absl::Status hashes =
      std::holds_alternative<Ending>(invocation) ? absl::OkStatus() : CheckSha256();
  if (hashes.ok()) return std::visit(Dispatch(), invocation);
  return Dispatch()(Ending{kExitUsage, absl::StrCat("tenure: ", hashes.message())});
}

// Bash ends a loop after ^C only if its child has died of the signal (bash(1), SIGNALS). Returns
// where the signal is ignored, as in a container's first process.
int EndBySigint() {
  std::fflush(stdout);
  sigset_t interrupt;
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  raise(SIGINT);
  pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
  return kExitSignalBase + SIGINT;
}

}  // namespace
}  // namespace tenure::cli

int main(int argc, char** argv) {
  tenure::cli::ReserveStandardStreams();
  const char* endpoints = std::getenv("TENURE_ENDPOINTS");
  tenure::cli::QuietLibraries();
  tenure::ConnectOptions client;
  const tenure::cli::Invocation invocation = tenure::cli::ParseArguments(
      {argv + 1, argv + argc}, endpoints == nullptr ? "" : endpoints, &client);
  tenure::cli::SetConnectOptions(std::move(client));
  // `serve` logs them instead.
  if (!std::holds_alternative<tenure::cli::ServeFlags>(invocation)) {
    for (const std::string& warning : tenure::cli::WarningsOfProgramVariables())
      tenure::cli::WriteErrorLine("tenure: " + warning);
  }
  const int status = tenure::cli::Run(invocation);
  tenure::cli::FlushStandardError();
  return status == tenure::cli::kEndBySigint ? tenure::cli::EndBySigint() : status;
}
