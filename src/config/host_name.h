// The name of a replica or member that was given none.
#ifndef TENURE_CONFIG_HOST_NAME_H_
#define TENURE_CONFIG_HOST_NAME_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace tenure::config {

// The kernel's name of this host. Does not ask DNS.
std::string HostName();

// The name in `cluster_list` ("a=host:port,...") that stands for `host`, as the list spells it. The
// whole name of the host goes before its first label. Letter case counts only between two names
// that both match.
std::optional<std::string> ListedName(absl::string_view host, absl::string_view cluster_list);

// The ListedName of this host, or else the first label of its name.
std::string DefaultName(absl::string_view cluster_list);

}  // namespace tenure::config

#endif  // TENURE_CONFIG_HOST_NAME_H_
