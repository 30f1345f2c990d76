// The rules for records of operations: when they expire, and by which clock.
//
// The retention clock is one lease that nobody renews, so its remaining time counts down. A new
// etcd leader refills every lease. So the clock adds up only decreases. It can lose time, which
// keeps a record longer, but it never gains any.
#ifndef TENURE_BACKENDS_ETCD_RULES_RETENTION_H_
#define TENURE_BACKENDS_ETCD_RULES_RETENTION_H_

#include <cstdint>
#include <optional>

#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/queue.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/values.h"

namespace tenure::etcd {

// 31 years. Go drops the monotonic reading of a time after the year 2157 (addSec in its
// time/time.go), so a much longer lease would follow the wall clock of etcd's leader.
inline constexpr std::int64_t kClockLeaseS = 1'000'000'000;

// The clock's state after its lease was found to have `remaining_s` left. Empty if that answer
// cannot come from a leader: a member that has just stepped down reports "for ever".
std::optional<ClockState> AdvanceClock(ClockState state, std::int64_t remaining_s);

// The queue's record, or null if it has none or the record has expired.
const Record* LiveRecord(const Queue& queue, const Scales& scales);

// Adds to `txn`: write `record` if the queue's record is unchanged, and begin its retention now.
void WriteRecord(const KeySpace& keys, const Scales& scales, const Queue& queue, Record record,
                 Txn& txn);
// Adds to `txn`: delete the queue's record if it is unchanged and nobody waits. Each new attempt
// changes it.
void EraseRecord(const KeySpace& keys, const Queue& queue, Txn& txn);

// What to do about `entry`, a key of the expiry index that is due. `queue` is its operation's.
Txn Sweep(const KeySpace& keys, const Scales& scales, const KeyValue& entry, const Queue& queue);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_RETENTION_H_
