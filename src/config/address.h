// Reads the part of a client's address that comes before its settings.
#ifndef TENURE_CONFIG_ADDRESS_H_
#define TENURE_CONFIG_ADDRESS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::config {

// Returns kInvalidArgument if `uri` has "user:password@". Call it before an error can quote `uri`.
absl::Status RefusePassword(absl::string_view uri);

// Whether `address` is a URI of another store, such as "etcd://...". False for the addresses of
// members, which include gRPC's forms "dns:///..." and "unix:///...".
bool IsOtherStore(absl::string_view address);

// "NAME:PORT" of "dns://NAME:PORT", perhaps with a query. Absent for any other text, also for
// gRPC's "dns:///...".
std::optional<std::string> NameOfReplicas(absl::string_view uri);
// kInvalidArgument unless that is host:port.
absl::Status CheckNameOfReplicas(absl::string_view name);

// "tenure://a:1/, b:2," gives "a:1" and "b:2".
std::vector<std::string> SplitEndpoints(absl::string_view list);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_ADDRESS_H_
