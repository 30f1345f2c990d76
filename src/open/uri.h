// Parses the tenure:// URI of a cluster, which tenure::Open takes.
#ifndef TENURE_OPEN_URI_H_
#define TENURE_OPEN_URI_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/network_options.h"

namespace tenure {

struct ClusterUri {
  std::vector<std::string> endpoints;  // as written in the URI; OpenRemote validates them
  ConnectOptions options;              // a URI sets TLS, token file, cluster id and transport
};

// Parses the text after "tenure://": "h1:p1,h2:p2?tls_cert=FILE&...". Its settings override those
// of `defaults`.
absl::StatusOr<ClusterUri> ParseClusterUri(absl::string_view rest, ConnectOptions defaults = {});

}  // namespace tenure

#endif  // TENURE_OPEN_URI_H_
