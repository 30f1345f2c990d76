// Descriptions of locks, elections and operations, for replies and for reads.
#ifndef TENURE_BACKENDS_ETCD_RULES_DESCRIBE_H_
#define TENURE_BACKENDS_ETCD_RULES_DESCRIBE_H_

#include <cstdint>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/queue.h"
#include "tenure/reply.h"

namespace tenure::etcd {

// For another etcd client's claim, the session is the token.
LockHolder DescribeHold(const Claim& hold, const Scales& scales);
// The oldest holder. Session 0 if there is none.
LockHolder DescribeHolder(const Queue& queue, const Scales& scales);
// How much longer a delay lasts, by the wall clock. At least 1 while there is one.
std::int64_t DelayLeftNs(const Queue& queue, const Scales& scales);
// The token with which BreakLock ends the delay, or 0.
Revision DelayToken(const Queue& queue, const Scales& scales);

// Says why a request is not granted. T is LockHeld, LockQueued or AttemptInProgress.
template <typename T>
T DescribeObstacle(const Queue& queue, const Scales& scales) {
  T obstacle;
  obstacle.holder = DescribeHolder(queue, scales);
  obstacle.held_back_ns = DelayLeftNs(queue, scales);
  obstacle.delay = DelayToken(queue, scales);
  return obstacle;
}
AttemptInProgress DescribeAttempt(const Queue& queue, const Scales& scales);
OperationDone DescribeOutcome(const Record& record, const Scales& scales);

// `whole` adds the fields that lists leave out.
LockDescription DescribeLock(const Queue& queue, const Scales& scales, bool whole);
ElectionDescription DescribeElection(const Queue& queue, const Scales& scales, bool whole);
OperationDescription DescribeOperation(const Queue& queue, const Scales& scales, bool whole);

// Fills in what etcd says about itself. `header` is that of a linearizable read. `members` and
// `own` are empty if the user may not ask for them.
void DescribeEtcd(const Header& header, const MemberListResponse& members,
                  const StatusResponse& own, ClusterStatus& status);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_DESCRIBE_H_
