// SPDX-License-Identifier: Apache-2.0
// The limits of a cluster, which its operator sets (docs/operate/operating.md).
#ifndef TENURE_LIMITS_H_
#define TENURE_LIMITS_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <string>
#include <vector>

namespace tenure {

// The value of a count that is not limited. It is the largest number that JSON carries exactly.
inline constexpr std::uint64_t kNoLimit = (std::uint64_t{1} << 53) - 1;

// New values for limits. 0 leaves a limit as it is. A limit that is set below the current use takes
// nothing away: it refuses further use. Each comment gives the default, and then the allowed range
// if it is not 1 to kNoLimit.
//
// Beyond a limit, a call fails with kResourceExhausted. For `locks_at_once`, `permits` and the
// sizes of one item, it fails with kInvalidArgument.
struct ClusterLimits {
  // ---- Idempotency keys. At one of these limits, only new keys are refused.

  // The memory for keys in each member: 4 GiB. A key counts 128 bytes, plus its scope, name,
  // fingerprint, recovery point and outcome, the name of the client that began it, and the label of
  // the session that finished it.
  std::uint64_t key_memory_bytes = 0;
  std::uint64_t keys = 0;           // kNoLimit
  std::uint64_t outcome_bytes = 0;  // all outcomes and recovery points together: kNoLimit

  // ---- Other counts of the whole cluster

  std::uint64_t sessions = 0;   // 200,000
  std::uint64_t locks = 0;      // held, waited for or watched: 4,000,000
  std::uint64_t elections = 0;  // with a leader or a candidate: 100,000

  // ---- Counts for one name, one session or one request

  std::uint64_t waiters_per_lock = 0;    // 100,000
  std::uint64_t observers_per_name = 0;  // 100,000
  std::uint64_t waits_per_session = 0;   // 100,000
  std::uint64_t locks_per_session = 0;   // held or waited for: 4,000,000
  std::uint64_t locks_at_once = 0;       // in one AcquireAll: 64; 1 to 256
  std::uint64_t permits = 0;             // a semaphore's total: 1,000,000
  // The changes of one name that are kept for observers: 32; 1 to 64. A slower observer sees a gap.
  std::uint64_t changes_kept = 0;

  // ---- Sizes of one item

  // A name, scope, key or fingerprint: 512; up to 4,096. It cannot be lowered, because stored keys
  // could then not be replayed.
  std::uint64_t name_bytes = 0;
  std::uint64_t value_bytes = 0;     // a value of any kind, or a recovery point: 4,096; 1 to 16 KiB
  std::uint64_t label_bytes = 0;     // a label, owner or reason: 256; 256 to 1,024
  std::uint64_t response_bytes = 0;  // one outcome: 64 KiB; 256 to 1 MiB

  // ---- Leases. New sessions get a TTL between these two.

  std::uint64_t ttl_min_ns = 0;  // 1 s; at least 1 s
  // MemberOptions::ttl_max of the first start. It cannot exceed that option of the leader, nor fall
  // below the TTL of a live session.
  std::uint64_t ttl_max_ns = 0;

  // ---- Shared values. At this limit, only new names are refused. It needs machine version 6.

  std::uint64_t values = 0;  // stored or observed: 10,000; 1 to 100,000

  friend bool operator==(const ClusterLimits&, const ClusterLimits&) = default;
};

// One limit, and how much of it is in use. `tenure limit --json` prints the same fields.
struct LimitUse {
  std::string name;  // the name of its field in ClusterLimits, such as "sessions"
  std::uint64_t limit = 0;
  // True for a limit of the whole cluster. Other limits apply to each item alone, and their `used`
  // is 0.
  bool counted = false;
  std::uint64_t used = 0;

  friend bool operator==(const LimitUse&, const LimitUse&) = default;
};

struct LimitList {
  std::vector<LimitUse> limits;  // in the order of ClusterLimits
};

}  // namespace tenure

#endif  // TENURE_LIMITS_H_
