// What watches the member of `tenure serve`: its health, the HTTP server, and systemd.
#ifndef TENURE_CLI_SERVE_MONITORING_H_
#define TENURE_CLI_SERVE_MONITORING_H_

#include <memory>

#include "absl/status/statusor.h"
#include "cli/flags/serve_options.h"
#include "monitoring/health/health.h"
#include "monitoring/http/http_service.h"

namespace tenure::cli {

using monitoring::Health;
using monitoring::HttpService;

struct Monitoring {
  // Call before the member starts. Starts no thread unless --http is set or systemd listens.
  static absl::StatusOr<Monitoring> Start(const ServeOptions& options);

  std::unique_ptr<Health> health;
  std::unique_ptr<HttpService> http;  // null without --http
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_SERVE_MONITORING_H_
