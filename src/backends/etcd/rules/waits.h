// The rules for requests, from their arrival to their grant. `facts.queues` has the queues of
// Request::names.
//
// Tenure's requests wait in a queue of their own. Only those whose turn has come enter etcd's
// recipe for locks, with a ticket. If another etcd client may be ahead of that ticket, the request
// is *chosen*, and becomes a holder only when that client is gone.
#ifndef TENURE_BACKENDS_ETCD_RULES_WAITS_H_
#define TENURE_BACKENDS_ETCD_RULES_WAITS_H_

#include <vector>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/request.h"
#include "backends/etcd/schema/values.h"

namespace tenure::etcd {

// Grants, queues or refuses a new request.
Decision Arrive(const Request& request, const Facts& facts);
// True if the answer to `asked` depends on a hold of its own owner in `queue`.
bool MeetsOwnHold(const Queue& queue, const Claim& asked, bool reentrant);
// True if `reply`, which Arrive gave, means that the request waits.
bool IsQueued(const Request& request, const Reply& reply);

// Moves a waiting request on. With `expired`, it leaves unless it was granted. `lost` has the
// notices about its holds. The reply is a grant, or:
//   LockQueued     It still waits. With `ahead` 0 it is chosen, and waits for other etcd clients
//   WaitCancelled  It waits no more
//   OperationDone  It waits no more, because another Begin would not start an attempt
Decision Advance(const Request& request, bool expired, const std::vector<Notice>& lost,
                 const Facts& facts);

// Decides CancelWait. `queued`: the request `id` is known to have been queued. The queues are those
// in which it may have keys.
Decision Cancel(const ClaimId& id, bool queued, const Facts& facts);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_WAITS_H_
