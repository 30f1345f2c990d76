#include "monitoring/http/http_service.h"

#include <event2/event.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/host_port.h"
#include "base/text.h"
#include "base/tls_settings.h"
#include "monitoring/http/http_server.h"
#include "monitoring/http/routes.h"
#include "transport/net/listening_socket.h"
#include "transport/net/local_users.h"
#include "transport/tls/tls_watch.h"

#ifdef TENURE_WITH_PROMETHEUS
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <functional>

#include "tenure/prometheus/metrics.h"
#endif

namespace tenure::monitoring {
namespace {

// The member keeps an eighth of the open files for its peers and sessions (net/acceptor.h). The
// server takes at most half as many.
HttpLimits LimitsOfProcess() {
  HttpLimits limits;
  rlimit files = {};
  if (getrlimit(RLIMIT_NOFILE, &files) == 0)
    limits.connections = std::clamp<std::size_t>(files.rlim_cur / 16, 4, limits.connections);
  return limits;
}

class RunningHttpService final : public HttpService {
 public:
  absl::Status Open(const std::string& address, const MemberOptions& member, Health* health,
                    AskReadiness readiness) {
    absl::StatusOr<std::shared_ptr<net::Tls>> tls = LoadTls(member);
    if (!tls.ok()) return tls.status();
    absl::StatusOr<net::ListeningSocket> socket = net::ListeningSocket::Open(address, "--http");
    if (!socket.ok()) return socket.status();
    url_ = absl::StrCat(*tls == nullptr ? "http://" : "https://", socket->address());
    const bool page_is_public = !member.require_tls.value_or(true);
    exposed_ = page_is_public && !socket->loopback();

    Routes::Options options = {.health = health,
                               .readiness = std::move(readiness),
                               .tls = *tls,
                               .require_tls = *tls != nullptr && !page_is_public,
                               .has_rules = !member.permissions.empty(),
                               .host = std::string(HostPort(address).host),
                               .listens_on_loopback = socket->loopback(),
                               .page_is_public = page_is_public};
    if (*tls == nullptr && !page_is_public) {
      absl::StatusOr<std::vector<uid_t>> users = net::IdsOfUsers(member.local_users);
      if (!users.ok()) return users.status();
      options.local_users = net::LocalUsers::Open(socket->descriptor(), *std::move(users));
      has_unchecked_users_ = options.local_users == nullptr;
    }
#ifdef TENURE_WITH_PROMETHEUS
    const auto registry = std::make_shared<::prometheus::Registry>();
    metrics_ = NewPrometheusMetrics(registry);
    options.metrics = [registry] {
      return ::prometheus::TextSerializer().Serialize(registry->Collect());
    };
#endif
    routes_ = std::make_unique<Routes>(std::move(options));
    absl::StatusOr<std::unique_ptr<HttpServer>> server = HttpServer::Start(
        *std::move(socket), *tls, LimitsOfProcess(),
        [this](HttpRequest request, HttpServer::Load load, HttpServer::Respond respond) {
          routes_->Serve(std::move(request), load, std::move(respond));
        });
    if (!server.ok()) return server.status();
    server_ = *std::move(server);
    return absl::OkStatus();
  }

  void Close() override { server_ = nullptr; }
  std::string url() const override { return url_; }
  std::vector<LogRecord> StartRecords() const override {
    std::vector<LogRecord> records = {{.message = "serves HTTP on " + url_,
                                       .fields = {{"event", "http_listening"}, {"url", url_}}}};
    if (has_unchecked_users_) records.push_back(net::LocalUsers::Unchecked(url_));
    if (!exposed_) return records;
    records.push_back(
        {.level = LogRecord::Level::kWarning,
         .message = absl::StrCat("everybody who reaches ", url_,
                                 " can read all names and metrics: stop turning --require-tls off"),
         .fields = {{"event", "http_exposed"}}});
    return records;
  }
  std::shared_ptr<MetricSink> metrics() const override { return metrics_; }

 private:
  // Null without an own certificate: browsers and Prometheus cannot use a secret. The member reads
  // the same files, and logs their changes and faults.
  absl::StatusOr<std::shared_ptr<net::Tls>> LoadTls(const MemberOptions& member) {
    if (member.tls_cert.empty()) return nullptr;
    absl::StatusOr<std::shared_ptr<net::Tls>> tls = net::Tls::Load(TlsFilesOf(member));
    if (!tls.ok()) return tls;
    const absl::Status own = member.id.empty() ? (*tls)->BeginServer() : (*tls)->BeginAs(member.id);
    if (!own.ok()) return own;
    absl::StatusOr<std::unique_ptr<net::TlsWatch>> watch = net::TlsWatch::Start(*tls);
    if (!watch.ok()) return absl::UnavailableError(watch.status().message());
    watch_ = *std::move(watch);
    return tls;
  }

  std::string url_;
  bool exposed_ = false;
  bool has_unchecked_users_ = false;
  std::shared_ptr<MetricSink> metrics_;
  std::unique_ptr<net::TlsWatch> watch_;
  std::unique_ptr<Routes> routes_;
  std::unique_ptr<HttpServer> server_;  // uses `routes_`, so it is destroyed first
};

}  // namespace

void HttpService::SilenceLibevent() {
  event_set_log_callback([](int /*severity*/, const char* /*message*/) {});
}

absl::Status HttpService::Check(const std::string& address) {
  if (const HostPort parts(address); !parts.PortNumber().has_value() || parts.LacksBrackets()) {
    return absl::InvalidArgumentError(
        absl::StrCat("http: '", Shown(address), "' is not host:port; give it as 127.0.0.1:7480"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<HttpService>> HttpService::Start(const std::string& address,
                                                                const MemberOptions& member,
                                                                Health* health,
                                                                AskReadiness readiness) {
  if (readiness == nullptr) readiness = std::bind_front(&Health::AskReadiness, health);
  if (absl::Status valid = Check(address); !valid.ok()) return valid;
  auto service = std::make_unique<RunningHttpService>();
  if (absl::Status opened = service->Open(address, member, health, std::move(readiness));
      !opened.ok())
    return opened;
  return service;
}

}  // namespace tenure::monitoring
