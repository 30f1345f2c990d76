// A command that may wait, in one form for all its kinds.
#ifndef TENURE_BACKENDS_ETCD_RULES_REQUEST_H_
#define TENURE_BACKENDS_ETCD_RULES_REQUEST_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/schema/values.h"
#include "tenure/command.h"

namespace tenure::etcd {

struct Request {
  ClaimId id;
  // The first claims.size() names are those at which it waits. If it is about an operation, the
  // last name is the operation's.
  std::vector<Name> names;
  std::vector<Claim> claims;  // none for an AwaitOperation
  std::int64_t wait_ns = 0;
  bool reentrant = false;
  bool is_set = false;
  std::optional<Begin> begin;
};

// Converts AcquireLock, AcquireAll, Campaign, Begin and AwaitOperation. Empty for other commands.
std::optional<Request> RequestOf(const Command& command, const Caller& caller);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_REQUEST_H_
