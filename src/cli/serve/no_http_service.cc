// Replaces http_service.cc in a build without libevent.
#include "monitoring/http/http_service.h"

namespace tenure::monitoring {

void HttpService::SilenceLibevent() {}

absl::Status HttpService::Check(const std::string& /*address*/) {
  return absl::UnimplementedError(
      "http: this build has no HTTP server: build it with libevent-dev");
}

absl::StatusOr<std::unique_ptr<HttpService>> HttpService::Start(
    const std::string& address, const MemberOptions& /*member*/, Health* /*health*/,
    AskReadiness /*readiness*/) {  // NOLINT(performance-unnecessary-value-param)
  return Check(address);
}

}  // namespace tenure::monitoring
