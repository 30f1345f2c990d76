// Decodes the request of gRPC's health service (streams/health_service.h).
#ifndef TENURE_TRANSPORT_HEALTH_REQUEST_H_
#define TENURE_TRANSPORT_HEALTH_REQUEST_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace tenure::net {

// The field `service` of an encoded HealthCheckRequest. Nullopt if the message is malformed.
std::optional<std::string> HealthServiceIn(absl::string_view request);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HEALTH_REQUEST_H_
