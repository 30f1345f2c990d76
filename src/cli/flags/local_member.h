// Finds the member that runs on this host, for a probe.
#ifndef CLI_FLAGS_LOCAL_MEMBER_H_
#define CLI_FLAGS_LOCAL_MEMBER_H_

#include <string>
#include <vector>

#include "tenure/transport.h"

namespace tenure::cli {

// Those of `members` whose address is this host's. Only the member `name`, if it is one of them.
// May wait for DNS.
std::vector<Peer> LocalMembers(std::vector<Peer> members, const std::string& name);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_LOCAL_MEMBER_H_
