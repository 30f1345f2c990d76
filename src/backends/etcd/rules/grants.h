// The write that makes a request a holder, and the reply that reports it.
#ifndef TENURE_BACKENDS_ETCD_RULES_GRANTS_H_
#define TENURE_BACKENDS_ETCD_RULES_GRANTS_H_

#include <optional>
#include <vector>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/request.h"
#include "backends/etcd/schema/api.h"

namespace tenure::etcd {

// Adds to `txn` the request's holder keys, tickets, delays and record. `txn` has the compares that
// give the request its turn. The queues must have room, and no overdue attempt.
Decision Grant(const Request& request, const Facts& facts, Txn txn);

// The reply for a request that was granted earlier. Empty if it has no hold in the queues, and none
// in `lost`.
std::optional<ReplyResult> EarlierGrant(const ClaimId& id, const Facts& facts,
                                        const std::vector<Notice>& lost);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_GRANTS_H_
