// The limits of a state machine, and the rules by which an operator changes them.
#ifndef TENURE_MACHINE_LIMIT_RULES_H_
#define TENURE_MACHINE_LIMIT_RULES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tenure/condition.h"
#include "tenure/limits.h"

namespace tenure::machine {

// The first machine version that has SetLimits, and a budget of memory for idempotency keys.
inline constexpr std::uint32_t kLimitsVersion = 3;
// The first machine version that has shared values.
inline constexpr std::uint32_t kValuesVersion = 6;
// The most that Limits::locks_at_once_max can be.
inline constexpr std::uint64_t kLocksAtOnceMax = 256;

// All members must agree on these limits. So they are replicated state, set by the cluster's first
// entry and by SetLimits. The defaults are those of machine version 1: see AdoptLimitsOf().
struct Limits {
  std::int64_t ttl_min_ns = 1'000'000'000;
  std::int64_t ttl_max_ns = 60'000'000'000;
  std::uint64_t sessions_max = 200'000;
  std::uint64_t locks_max = 4'000'000;  // the most locks that are held or waited for
  std::uint64_t waiters_per_lock_max = 100'000;
  std::uint64_t waits_per_session_max = 100'000;
  std::uint64_t locks_per_session_max = 4'000'000;
  std::uint64_t window = 8192;  // the most unacknowledged sequence numbers of one session
  std::uint64_t name_bytes_max = 512;
  std::uint64_t value_bytes_max = 4096;
  std::uint64_t label_bytes_max = 256;
  std::uint64_t cleanup_per_entry = 1000;  // clean-up steps allowed in one log entry
  std::uint64_t elections_max = 100'000;   // the most elections with a leader or candidate
  std::uint64_t observers_per_name_max = 100'000;
  std::uint64_t changes_kept = 32;  // recent changes kept for each election or watched lock
  std::uint64_t keys_max = 1'000'000;
  // Limits the total size of the recovery points and responses of all idempotency keys. At the
  // limit new keys are refused, but attempts on existing keys may still finish.
  std::uint64_t key_bytes_max = 512 << 20;
  std::uint64_t response_bytes_max = 64 << 10;
  std::int64_t retention_max_ns = 30 * std::int64_t{86'400'000'000'000};
  std::uint64_t permits_max = 1'000'000;  // the largest total of a semaphore
  std::uint64_t locks_at_once_max = 64;   // locks in one AcquireAll
  // Limits the memory of all idempotency keys, in the way of `key_bytes_max`. 0: no limit, as in
  // every cluster before kLimitsVersion.
  std::uint64_t key_memory_bytes_max = 0;
  // The most shared values that are stored or observed. 0 before kValuesVersion, so that older
  // programs can read the limits.
  std::uint64_t values_max = 0;

  friend bool operator==(const Limits&, const Limits&) = default;
};

// One limit that an operator can set.
struct LimitRule {
  enum class Unit : std::uint8_t { kCount, kBytes, kNanoseconds };

  absl::string_view name;  // as in LimitUse
  std::uint64_t ClusterLimits::* setting;
  std::uint64_t Limits::* field;  // null for the TTLs, which are signed: use ValueOf()
  Unit unit;
  std::uint64_t min;
  std::uint64_t max;
};
// The rules of all fields of ClusterLimits, in their order.
absl::Span<const LimitRule> LimitRules();
std::uint64_t ValueOf(const LimitRule& rule, const Limits& limits);

// The number, or "none" for kNoLimit.
std::string LimitText(std::uint64_t value);

// kInvalidArgument, with the reason, if a machine cannot run with these limits.
absl::Status CheckLimits(const Limits& limits);

// Gives their defaults to the limits that the machine `version` has, and that `limits` still lacks.
// The budget of memory replaces the older default limits on the number of keys and on the bytes of
// outcomes.
void AdoptLimitsOf(std::uint32_t version, Limits& limits);

// Sets the limits that are not 0 in `changes`. kInvalidArgument: a value is not allowed, and
// `limits` is unchanged.
absl::Status ChangeLimits(const ClusterLimits& changes, Limits& limits);

// The end of a refusal's message, which names the command that raises the limit `field`. Empty
// before kLimitsVersion, because such messages are part of the state hash.
std::string HowToRaise(std::uint32_t version, std::uint64_t Limits::* field);

// Whether the limit is counted, and 80 % or more of it is in use.
bool IsNearlyFull(const LimitUse& use);
// A condition for each limit that is nearly full.
std::vector<Condition> WarningsOfUse(absl::Span<const LimitUse> limits);

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_LIMIT_RULES_H_
