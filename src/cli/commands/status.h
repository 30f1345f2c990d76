// The parts of `tenure status` that other subcommands use too.
#ifndef CLI_COMMANDS_STATUS_H_
#define CLI_COMMANDS_STATUS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/command.h"

namespace tenure::cli {

// Formats the members as a text table: a heading, and one line for each member.
std::string MemberTable(const ClusterStatus& status);

// Asks all members at `endpoints` for the cluster's status, and returns the leader's answer if it
// arrives. Otherwise prefers a member that knows a leader, and then one that kept its data. With a
// single endpoint, returns that member's answer.
absl::StatusOr<ClusterStatus> AskStatus(const std::string& endpoints, absl::Duration timeout);

// The answer of each address, in their order. It asks all at once.
std::vector<absl::StatusOr<ClusterStatus>> AskEach(const std::vector<std::string>& addresses,
                                                   absl::Duration timeout);

// The leader's address, if `status` is of a replica under dns:// that is no member. Else empty.
std::string LeaderNamedIn(const ClusterStatus& status);

// Asks the other members whether they have a leader, and lack the member that gave `status`.
bool OthersRunWithout(const ClusterStatus& status,
                      absl::Duration timeout = absl::InfiniteDuration());

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_STATUS_H_
