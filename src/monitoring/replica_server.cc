// The HTTP server of a replica. Its readiness is the replica's, and not the member's.
#include <cstddef>
#include <cstdlib>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/tls_settings.h"
#include "monitoring/health/health.h"
#include "monitoring/http/http_service.h"
#include "monitoring/metric_tee.h"
#include "open/replica_monitor.h"
#include "tenure/monitoring/http_server.h"

namespace tenure {
namespace monitoring {
namespace {

// Concurrent probes share one check.
class ReplicaProbes : public std::enable_shared_from_this<ReplicaProbes> {
 public:
  using Check = client_internal::ReplicaMonitor::CheckReadiness;

  void SetCheck(Check check) {
    const std::lock_guard lock(mutex_);
    check_ = std::move(check);
  }

  void Ask(bool for_platform, Health::Done done) {
    constexpr std::size_t kProbesMax = 1024;
    std::unique_lock lock(mutex_);
    if (check_ == nullptr || waiters_.size() >= kProbesMax) {
      lock.unlock();
      return std::move(done)({.reason = "the replica is starting, or does not answer"});
    }
    waiters_.emplace_back(for_platform, std::move(done));
    if (waiters_.size() > 1) return;
    check_([self = shared_from_this()](const Readiness& readiness) { self->Answer(readiness); });
  }

 private:
  using Waiters = std::vector<std::pair<bool, Health::Done>>;

  void Answer(const Readiness& readiness) {
    std::unique_lock lock(mutex_);
    Waiters waiters = std::exchange(waiters_, {});
    lock.unlock();
    for (auto& [for_platform, done] : waiters) {
      const bool passes = for_platform ? readiness.passes_probe : readiness.can_grant;
      const char* const reason = !readiness.can_grant ? "the cluster grants nothing now"
                                 : passes             ? ""
                                                      : "the replica's member is not ready";
      std::move(done)({passes, reason, readiness.reason});
    }
  }

  std::mutex mutex_;
  Check check_;
  Waiters waiters_;
};

// The server's certificate need not name a member, because a replica may be only a client.
MemberOptions SecurityOf(const ReplicaOptions& options) {
  MemberOptions security = {.permissions = options.member.permissions};
  InheritTlsFiles(security, TlsFilesOf(options.member));
  InheritTlsFiles(security, TlsFilesOf(options.transport));
  return security;
}

class ReplicaServer final : public client_internal::ReplicaMonitor {
 public:
  absl::Status Open(const std::string& address, const ReplicaOptions& options) {
    if (absl::Status started = health_.Start(); !started.ok()) return started;
    absl::StatusOr<std::unique_ptr<HttpService>> http = HttpService::Start(
        address, SecurityOf(options), &health_, std::bind_front(&ReplicaProbes::Ask, probes_));
    if (!http.ok()) return http.status();
    http_ = *std::move(http);
    return absl::OkStatus();
  }
  const HttpService& http() const { return *http_; }

  void OnStarted(CheckReadiness check) override { probes_->SetCheck(std::move(check)); }
  // A replica stays live if its member fails, because it keeps its locks.
  void SetMember(Member* member) override {
    health_.SetMember(member);
    health_.SetPhase(member == nullptr ? Phase::kStarting : Phase::kRunning);
  }
  void Stop() override {
    probes_->SetCheck(nullptr);
    http_->Close();
  }

 private:
  const std::shared_ptr<ReplicaProbes> probes_ = std::make_shared<ReplicaProbes>();
  Health health_{{}};
  std::unique_ptr<HttpService> http_;
};

class ServerStarter final : public client_internal::MonitorStarter {
 public:
  explicit ServerStarter(std::string address) : address_(std::move(address)) {}

  absl::StatusOr<std::shared_ptr<client_internal::ReplicaMonitor>> Start(
      ReplicaOptions& options, const std::function<void(const LogRecord&)>& log) const override {
    const char* const variable = options.read_environment ? std::getenv("TENURE_HTTP") : nullptr;
    const std::string address =
        variable == nullptr ? address_ : std::string(absl::StripTrailingAsciiWhitespace(variable));
    if (address.empty()) return std::shared_ptr<client_internal::ReplicaMonitor>();
    auto server = std::make_shared<ReplicaServer>();
    if (const absl::Status opened = server->Open(address, options); !opened.ok()) {
      return absl::Status(opened.code(), absl::StrCat("the HTTP server (TENURE_HTTP) needs a free "
                                                      "port, and with TLS a server's certificate: ",
                                                      opened.message()));
    }
    for (const LogRecord& record : server->http().StartRecords()) log(record);
    for (auto* sink : {&options.member.metrics, &options.client.coordinator.metrics})
      *sink = NewMetricTee(*sink, server->http().metrics());
    return server;
  }

 private:
  const std::string address_;
};

}  // namespace
}  // namespace monitoring

void EnableHttpServer(ReplicaOptions& options, std::string address) {
  options.monitor = std::make_shared<monitoring::ServerStarter>(std::move(address));
}

}  // namespace tenure
