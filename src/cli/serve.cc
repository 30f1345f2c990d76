#include "cli/serve.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/connection.h"
#include "cli/descriptor.h"
#include "cli/exit_status.h"
#include "cli/outcome.h"
#include "cli/signals.h"
#include "tenure/grpc/process.h"
#include "tenure/tenure.h"

namespace tenure::cli {
namespace {

void Log(absl::string_view line) {
  const absl::Time now = absl::Now();  // wall-clock: for the people who read the log
  const std::string when = absl::FormatTime("%Y-%m-%d %H:%M:%E3S", now, absl::LocalTimeZone());
  const std::string text = absl::StrCat(when, " ", line, "\n");
  // One write for each line, so that members can share a file.
  std::fwrite(text.data(), 1, text.size(), stderr);
}

int ExitStatusOfMember(const absl::Status& why, int final_status) {
  if (absl::IsAlreadyExists(why)) return kExitForeignData;
  return RestartHelps(why) ? kExitUnavailable : final_status;
}

// Returns early after a second signal, or if the member ends by itself.
void LeaveAndStop(Member& member, int signal, absl::Duration limit, const Signals& signals,
                  const Outcome<absl::Status>& stopped) {
  Outcome<absl::Status> left;
  std::thread leaving([&member, signal, limit, done = left.callback()] {
    // SIGTERM usually comes from a service manager that restarts members, and SIGINT from a person
    // at a terminal.
    done(signal == SIGTERM ? member.Leave(limit) : member.HandOver());
  });
  pollfd ready[] = {{signals.descriptor(), POLLIN, 0},
                    {stopped.descriptor(), POLLIN, 0},
                    {left.descriptor(), POLLIN, 0}};
  poll(ready, 3, -1);
  const std::optional<absl::Status> status = left.Take(0);
  if (!status.has_value()) {
    Log(absl::StrCat(member.id().name, ": does not wait any longer"));
  } else if (!status->ok()) {
    Log(absl::StrCat(member.id().name, ": ", status->message()));
  }
  member.Stop();
  leaving.join();
}

// Appends lines to `file`. One write for each line, so that members can share the file.
absl::StatusOr<absl::AnyInvocable<void(absl::string_view)>> AppendTo(const std::string& file) {
  // Not world-readable, because the log contains the names of clients and locks.
  Descriptor opened(open(file.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640));
  if (!opened.open()) {
    return absl::InvalidArgumentError(
        absl::StrCat("--audit-log: cannot write '", file, "': ", strerror(errno)));
  }
  return [opened = std::move(opened), file](absl::string_view line) {
    const std::string text = absl::StrCat(line, "\n");
    const ssize_t written = write(opened.get(), text.data(), text.size());
    if (written != static_cast<ssize_t>(text.size())) {
      Log(absl::StrCat("--audit-log: cannot write '", file, "'; the line was ", line));
    }
  };
}

MemberOptions OptionsOf(const ServeFlags& flags) {
  MemberOptions options;
  options.id = flags.id;
  options.cluster = flags.cluster;
  options.listen = flags.listen;
  options.data = flags.data;
  options.strict_restart = flags.strict_restart;
  options.assert_new = flags.assert_new;
  options.ttl_max = flags.ttl_max;
  options.revision_floor = flags.revision_floor;
  options.election_timeout_min = flags.election_timeout;
  options.election_timeout_max = flags.election_timeout * 2;
  options.heartbeat_interval = flags.election_timeout / 3;
  options.tls_cert = flags.tls.cert;
  options.tls_key = flags.tls.key;
  options.tls_ca = flags.tls.ca;
  options.tls_member_ca = flags.tls.member_ca;
  options.tls_crl = flags.tls.crl;
  options.require_tls = flags.tls.required;
  options.permissions = flags.permissions;
  options.log = Log;  // each line begins with the member's name
  return options;
}

// The exit status. Empty if the member should start again.
std::optional<int> ServeOnce(const ServeFlags& flags, Signals& signals) {
  Outcome<absl::Status> stopped;
  MemberOptions options = OptionsOf(flags);
  options.on_stopped = stopped.callback();
  if (!flags.audit_log.empty()) {
    auto audit = AppendTo(flags.audit_log);
    if (!audit.ok()) {
      Complain("serve", audit.status().message());
      return kExitUsage;
    }
    options.audit = *std::move(audit);
  }
  absl::StatusOr<std::unique_ptr<Member>> member = StartMember(
      std::move(options), {.spin = flags.spin, .max_connections = flags.max_connections});
  if (!member.ok()) {
    Complain("serve", member.status().message());
    const bool usage = ExitStatusFor(member.status()) == kExitUsage;
    return usage ? kExitUsage : ExitStatusOfMember(member.status(), flags.final_status);
  }
  if (flags.development) {
    const std::string where = flags.data.empty() ? "in memory" : "on disk in " + flags.data;
    std::fprintf(stderr,
                 "tenure: no --cluster: one member, %s, for development; --new is implied: it "
                 "takes it, at its first start, that no holder of an earlier lock still runs\n",
                 where.c_str());
  }
  // Delays the "serves on" line, because the member may have been removed while it was down. It
  // learns that from the first peer that it reaches. No member votes so soon after its start, so
  // the wait costs nothing.
  if (!flags.data.empty() && !flags.development) stopped.Await(flags.election_timeout * 2);
  if (!stopped.ready()) {
    std::printf("tenure: %s serves on %s\n", flags.id.c_str(), (*member)->address().c_str());
    std::fflush(stdout);
  }

  while (true) {
    pollfd ready[] = {{signals.descriptor(), POLLIN, 0}, {stopped.descriptor(), POLLIN, 0}};
    poll(ready, 2, -1);
    if (const int signal = signals.Next()) {
      Log(absl::StrCat(flags.id, ": stops: ", signal == SIGTERM ? "SIGTERM" : "SIGINT"));
      LeaveAndStop(**member, signal, flags.leave_timeout, signals, stopped);
      return kExitOk;
    }
    if (std::optional<absl::Status> why = stopped.Take(0)) {
      // The cluster held nothing yet, or this member's data was too old and was deleted.
      if (absl::IsAborted(*why)) return std::nullopt;
      Complain("serve", absl::StrCat(flags.id, " has stopped: ", why->message()));
      return ExitStatusOfMember(*why, flags.final_status);
    }
  }
}

}  // namespace

int RunServe(const ServeFlags& flags) {
  // A member must not end because nobody reads its log any more.
  signal(SIGPIPE, SIG_IGN);
  // A write beyond the file size limit then fails as a storage error, and does not kill the member.
  signal(SIGXFSZ, SIG_IGN);
  // A member needs two file descriptors for each client.
  grpc::RaiseFileLimit();
  Signals signals({SIGINT, SIGTERM});
  ServeFlags now = flags;
  while (true) {
    if (const std::optional<int> status = ServeOnce(now, signals)) return *status;
    // After its data was deleted, this is not the cluster's first start. Locks from before may
    // still be held.
    if (!now.data.empty()) now.assert_new = false;
  }
}

}  // namespace tenure::cli
