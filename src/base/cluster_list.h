// The static list of members (--cluster) that each member is started with.
#ifndef TENURE_BASE_CLUSTER_LIST_H_
#define TENURE_BASE_CLUSTER_LIST_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tenure/transport.h"

namespace tenure {

inline constexpr std::size_t kMembersMax = 7;  // the most members of one cluster

// Whether `address` is host:port, with a host name, IPv4 or [IPv6], and a port from 1 to 65535.
bool IsAddress(absl::string_view address);

// Whether `to` is a valid new address for a member known at `from`. Other machines cannot reach a
// loopback or wildcard address, so `to` may be one only if `from` is too.
bool MayMove(absl::string_view from, absl::string_view to);

// Parses a list such as "n1=10.0.0.1:7400,n2=10.0.0.2:7400" with one to seven members. Returns them
// sorted by name. An error message says how to correct the list.
absl::StatusOr<std::vector<Peer>> ParseClusterList(absl::string_view text);

// The command line that adds a member, for messages. It has a placeholder if `address` is not
// valid.
std::string AddCommand(absl::string_view name, absl::string_view address);

// A digest of the names and addresses, by which members compare their lists. The list must be
// sorted by name, as ParseClusterList() returns it. The digest is not cryptographic.
std::uint64_t ClusterListDigest(absl::Span<const Peer> sorted);

}  // namespace tenure

#endif  // TENURE_BASE_CLUSTER_LIST_H_
