// The HTTP server's paths, and who may read them (docs/operate/metrics.md).
#ifndef TENURE_MONITORING_HTTP_ROUTES_H_
#define TENURE_MONITORING_HTTP_ROUTES_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "monitoring/health/health.h"
#include "monitoring/http/http_server.h"
#include "tenure/transport.h"
#include "transport/net/local_users.h"
#include "transport/tls/tls.h"

namespace tenure::monitoring {

// Used on the server's thread, and on the member's Loop.
class Routes {
 public:
  struct Options {
    Health* health = nullptr;
    AskReadiness readiness = {};
    std::shared_ptr<const net::Tls> tls = {};  // null: the server has no certificate
    bool require_tls = false;
    bool has_rules = false;
    std::string host = {};  // as --http names it
    bool listens_on_loopback = false;
    bool page_is_public = false;  // plain text gets the page on every address
    // Who gets the page in plain text. Null: everybody. Only the server's thread uses it.
    std::shared_ptr<const net::LocalUsers> local_users = {};
    // Returns the metrics in Prometheus' text format. Null: this build has none.
    std::function<std::string()> metrics = {};
  };

  explicit Routes(Options options) : options_(std::move(options)) {}

  // This object must outlive the member, and the server's thread.
  void Serve(HttpRequest request, HttpServer::Load load, HttpServer::Respond respond) const;

 private:
  using Checked = absl::AnyInvocable<void(absl::Status) &&>;

  absl::Status CheckPlainText(const HttpRequest& request) const;
  absl::StatusOr<ClientIdentity> Identify(const HttpRequest& request) const;
  void CheckRules(const ClientIdentity& who, bool for_metrics, Checked done) const;
  void ServeReadiness(const HttpRequest& request, HttpServer::Load load,
                      HttpServer::Respond respond) const;
  void ServeMetrics(const ClientIdentity& who, HttpServer::Respond respond) const;
  void ServePage(PageRequest request, HttpServer::Respond respond) const;

  const Options options_;
};

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HTTP_ROUTES_H_
