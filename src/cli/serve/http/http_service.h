// Everything behind `tenure serve --http`: the server, its TLS files, its routes and the registry
// of metrics. It outlives the member's restarts.
#ifndef TENURE_CLI_SERVE_HTTP_HTTP_SERVICE_H_
#define TENURE_CLI_SERVE_HTTP_HTTP_SERVICE_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/serve/health/health.h"
#include "tenure/member_options.h"

namespace tenure::cli {

// An interface, so that its users compile without libevent.
class HttpService {
 public:
  // Checks what Start needs, but binds nothing.
  //   kUnimplemented    This build has no libevent
  //   kInvalidArgument  `address` is not host:port, or a TLS file is a pipe
  static absl::Status Check(const std::string& address, const MemberOptions& member);
  // Serves on `address` from now on. `health` must outlive the service, and the service must
  // outlive the member. Also fails with kInvalidArgument for an unusable TLS file, and with
  // kUnavailable if the address cannot be bound.
  static absl::StatusOr<std::unique_ptr<HttpService>> Start(const std::string& address,
                                                            const MemberOptions& member,
                                                            Health* health);
  virtual ~HttpService() = default;

  // Such as "http://127.0.0.1:7480", with the port that was bound.
  virtual std::string url() const = 0;
  // True if other machines can read everything without a certificate or token.
  virtual bool exposed() const = 0;
  // For MemberOptions::metrics. Null if this build has no prometheus-cpp.
  virtual std::shared_ptr<MetricSink> metrics() const = 0;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_SERVE_HTTP_HTTP_SERVICE_H_
