// What subcommands need under dns://NAME:PORT, where the name resolves to replicas.
#ifndef TENURE_CLI_COMMANDS_REPLICAS_H_
#define TENURE_CLI_COMMANDS_REPLICAS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/reply.h"

namespace tenure::cli {

// The addresses of `name`, sorted. Blocks.
absl::StatusOr<std::vector<std::string>> AddressesOfReplicas(const std::string& name);

// Asks each replica that DNS shows. Returns the status of a member if there is a cluster. If all
// replicas wait for an order, it returns that of the lowest address. Otherwise kUnavailable says
// why no order may be given.
absl::StatusOr<ClusterStatus> AskAllReplicas(const std::string& name, absl::Duration timeout);

// Under dns://, the members' own addresses, which also serve while the name leads to two clusters.
// It warns of that. Otherwise, or if no member answers, `endpoints`.
std::string EndpointsOfMembers(absl::string_view subcommand, const std::string& endpoints,
                               absl::Duration timeout);

}  // namespace tenure::cli

#endif  // TENURE_CLI_COMMANDS_REPLICAS_H_
