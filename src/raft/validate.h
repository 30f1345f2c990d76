// Checks append requests and configurations for validity.
#ifndef TENURE_RAFT_VALIDATE_H_
#define TENURE_RAFT_VALIDATE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "tenure/raft_types.h"

namespace tenure::raft {

// No member reaches a higher term or index. Counting on from one could overflow.
inline constexpr std::uint64_t kCounterMax = std::uint64_t{1} << 62;

// False if the entries are not contiguous from prev_index + 1, if their terms or timestamps
// decrease, if one has a later term than the message, or if an entry has a configuration without
// being of kind kConfiguration or the reverse.
bool WellFormed(const AppendRequest& request);
bool WellFormed(const SnapshotRequest& request);

// An error if the configuration has no voter, has a name twice among its voters or among its
// learners, has a member that is both voter and learner, or lacks a name, incarnation or address.
absl::Status CheckConfiguration(const Configuration& configuration);

}  // namespace tenure::raft

#endif  // TENURE_RAFT_VALIDATE_H_
