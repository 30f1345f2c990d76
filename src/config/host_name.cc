#include "config/host_name.h"

#include <sys/utsname.h>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "base/require.h"

namespace tenure::config {
namespace {

absl::string_view FirstLabel(absl::string_view host) { return host.substr(0, host.find('.')); }

}  // namespace

std::string HostName() {
  utsname system = {};
  // The only error of uname(2) is an invalid pointer.
  Require(uname(&system) == 0, "the kernel tells the host's name");
  return system.nodename;
}

std::optional<std::string> ListedName(absl::string_view host, absl::string_view cluster_list) {
  for (const absl::string_view wanted : {host, FirstLabel(host)}) {
    std::optional<std::string> found;
    for (const absl::string_view member : absl::StrSplit(cluster_list, ',')) {
      if (!absl::StrContains(member, '=')) continue;
      const absl::string_view name = absl::StripAsciiWhitespace(member.substr(0, member.find('=')));
      if (name == wanted) return std::string(name);
      if (absl::EqualsIgnoreCase(name, wanted)) found = std::string(name);
    }
    if (found.has_value()) return found;
  }
  return std::nullopt;
}

std::string DefaultName(absl::string_view cluster_list) {
  const std::string host = HostName();
  return ListedName(host, cluster_list).value_or(std::string(FirstLabel(host)));
}

}  // namespace tenure::config
