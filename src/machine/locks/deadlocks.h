// Deadlock detection: finds cycles of owners that wait for each other.
#ifndef TENURE_MACHINE_LOCKS_DEADLOCKS_H_
#define TENURE_MACHINE_LOCKS_DEADLOCKS_H_

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "tenure/command.h"

namespace tenure::machine {

struct Lock;
struct Session;
struct Wait;

// The waits whose request names an owner, keyed by session, owner and wait id. Deadlock detection
// follows these to find what else an owner waits for.
using NamedWaits = std::map<std::tuple<SessionId, std::string, Revision>, const Wait*>;

// One of the locks that a new wait asks for.
struct WantedLock {
  const Lock* lock = nullptr;  // null: the lock does not exist yet
  LockMode mode = LockMode::kExclusive;
  std::uint64_t permits = 0;
};

// Returns the cycle that a new wait would close, or an empty list if none is found. The search
// takes a bounded number of steps, in the same order on every member.
std::vector<WaitingOwner> FindDeadlock(const NamedWaits& waits, const Session& session,
                                       const std::string& owner,
                                       const std::vector<WantedLock>& wanted);

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_LOCKS_DEADLOCKS_H_
