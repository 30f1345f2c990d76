// The HTTP server with its TLS files, its routes and the registry of metrics.
// It outlives the member's restarts.
#ifndef TENURE_MONITORING_HTTP_HTTP_SERVICE_H_
#define TENURE_MONITORING_HTTP_HTTP_SERVICE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "monitoring/health/health.h"
#include "tenure/log_record.h"
#include "tenure/member_options.h"

namespace tenure::monitoring {

// An interface, so that its users compile without libevent.
class HttpService {
 public:
  // Checks what Start needs, but binds nothing.
  //   kUnimplemented    This build has no libevent
  //   kInvalidArgument  `address` is not host:port
  static absl::Status Check(const std::string& address);
  // Serves on `address` from now on. `health` must outlive the service, and the service must
  // outlive the member. Also fails with kInvalidArgument for an unusable TLS file, and with
  // kUnavailable if the address cannot be bound.
  // `readiness` answers /readyz in place of `health`. With an empty `member.id`, the certificate
  // need not name a member.
  static absl::StatusOr<std::unique_ptr<HttpService>> Start(const std::string& address,
                                                            const MemberOptions& member,
                                                            Health* health,
                                                            AskReadiness readiness = nullptr);
  // libevent would write to standard error, which can block. This holds for the whole process.
  static void SilenceLibevent();
  virtual ~HttpService() = default;

  // Closes the port and all connections.
  virtual void Close() = 0;
  // Such as "http://127.0.0.1:7480", with the port that was bound.
  virtual std::string url() const = 0;
  // For the log. They warn if other machines can read everything without a certificate or token.
  virtual std::vector<LogRecord> StartRecords() const = 0;
  // For MemberOptions::metrics. Null if this build has no prometheus-cpp.
  virtual std::shared_ptr<MetricSink> metrics() const = 0;
};

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HTTP_HTTP_SERVICE_H_
