// Finds the member that runs on this host.
#ifndef TENURE_CONFIG_LOCAL_MEMBER_H_
#define TENURE_CONFIG_LOCAL_MEMBER_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/transport.h"

namespace tenure::config {

// Those of `members` whose address is this host's. Only the member `name`, if it is one of them.
// May wait for DNS.
std::vector<Peer> LocalMembers(std::vector<Peer> members, const std::string& name);

struct NameByAddress {
  std::string name;                     // empty: no listed address is this host's
  std::vector<std::string> unresolved;  // the addresses that DNS did not know
};
// For ReplicaOptions::id_from_address. A platform may publish this host's name a moment after its
// start. So while nothing matches, this tries again for `patience`.
// kInvalidArgument: several addresses match.
absl::StatusOr<NameByAddress> FindNameByAddress(const std::vector<Peer>& members,
                                                absl::Duration patience = absl::Seconds(5));

// The address at which other hosts probably reach this one, as "10.0.0.1" or "[fd00::1]": the
// source of the default route, or else the first address of an interface. It asks no name server.
std::optional<std::string> OwnIpAddress();

}  // namespace tenure::config

#endif  // TENURE_CONFIG_LOCAL_MEMBER_H_
