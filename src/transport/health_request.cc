#include "transport/health_request.h"

#include <utility>

#include "codec/decoder.h"
#include "codec/fields.h"

namespace tenure {
namespace net {

struct HealthCheckRequest {
  std::string service;
};

}  // namespace net

TENURE_FIELDS(net::HealthCheckRequest, 0, r.service);

std::optional<std::string> net::HealthServiceIn(absl::string_view request) {
  HealthCheckRequest decoded;
  if (!codec::Decode(request, decoded).well_formed) return std::nullopt;
  return std::move(decoded.service);
}

}  // namespace tenure
