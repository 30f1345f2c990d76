// Finds servers of a configuration by name, whatever their incarnation.
#ifndef TENURE_MEMBER_BOOTSTRAP_SERVERS_H_
#define TENURE_MEMBER_BOOTSTRAP_SERVERS_H_

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "tenure/raft_types.h"

namespace tenure::member {

// The incarnation of a learner that a restore has listed, and that has not joined yet.
inline constexpr std::uint64_t kNotJoined = std::numeric_limits<std::uint64_t>::max();

// From this machine version on, configurations record raft::Server::medium. Older programs drop it.
inline constexpr std::uint32_t kMediumVersion = 5;

// Null if no server has that name.
inline const raft::Server* FindName(const std::vector<raft::Server>& servers,
                                    const std::string& name) {
  for (const raft::Server& server : servers) {
    if (server.id.name == name) return &server;
  }
  return nullptr;
}

inline void EraseName(std::vector<raft::Server>& servers, const std::string& name) {
  std::erase_if(servers, [&name](const raft::Server& s) { return s.id.name == name; });
}

}  // namespace tenure::member

#endif  // TENURE_MEMBER_BOOTSTRAP_SERVERS_H_
