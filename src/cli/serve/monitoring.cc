#include "cli/serve/monitoring.h"

#include <algorithm>
#include <utility>

#include "base/log/line_queue.h"
#include "base/tls_settings.h"
#include "cli/commands/connection.h"
#include "cli/commands/status.h"
#include "cli/io/standard_error.h"
#include "cli/serve/service_manager.h"

namespace tenure::cli {
namespace {

absl::StatusOr<Health::Options> HealthOptionsOf(const ServeOptions& serve) {
  Health::Options options = {
      .is_outside = [](const ClusterStatus& own) { return OthersRunWithout(own); }};
  if (!ServiceManager::Listens()) return options;
  if (const absl::Status built = ServiceManager::CheckBuilt(); !built.ok())
    WriteLogLine(LogLevel::kWarning, "cannot_notify", built.message());
  ServiceManager manager(serve.leave_timeout);
  const absl::Duration stuck_after = options.interval * options.missed_intervals_max;
  options.interval = std::clamp(manager.interval_max(), absl::Milliseconds(1), options.interval);
  options.missed_intervals_max = static_cast<int>(stuck_after / options.interval);
  // A service manager that reads nothing must hold up neither the probes nor the exit.
  absl::StatusOr<std::shared_ptr<LineQueue>> queue =
      LineQueue::Start({.name = "messages to systemd", .write = [](absl::string_view message) {
                          ServiceManager::Send(std::string(message));
                        }});
  if (!queue.ok()) return queue.status();
  options.on_report = [manager, queue = *std::move(queue)](const HealthReport& report) mutable {
    if (std::string message = manager.MessageFor(report); !message.empty())
      queue->Add(std::move(message));
  };
  return options;
}

}  // namespace

absl::StatusOr<Monitoring> Monitoring::Start(const ServeOptions& options) {
  const MemberOptions& member = options.replica.member;
  absl::StatusOr<Health::Options> health = HealthOptionsOf(options);
  if (!health.ok()) return health.status();
  Monitoring monitoring = {.health = std::make_unique<Health>(*std::move(health)), .http = nullptr};
  if (options.http.empty() && !ServiceManager::Listens()) return monitoring;
  // IsOutside asks the other members as a client, with this member's secret or certificate.
  ConnectOptions client;
  InheritTlsFiles(client, AsClient(TlsFilesOf(member)));
  SetConnectOptions(std::move(client));
  if (absl::Status started = monitoring.health->Start(); !started.ok()) return started;
  if (options.http.empty()) return monitoring;

  HttpService::SilenceLibevent();
  absl::StatusOr<std::unique_ptr<HttpService>> http =
      HttpService::Start(options.http, member, monitoring.health.get());
  if (!http.ok()) return http.status();
  monitoring.http = *std::move(http);
  for (const LogRecord& record : monitoring.http->StartRecords())
    WriteLogRecord({record.level, member.id, record.message, record.fields});
  return monitoring;
}

}  // namespace tenure::cli
