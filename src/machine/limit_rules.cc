#include "machine/limit_rules.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "base/require.h"
#include "protocol/conditions/texts.h"

namespace tenure::machine {
namespace {

using Unit = LimitRule::Unit;

// Carries 100 operations a second for a day, if key, fingerprint and outcome have 369 bytes.
constexpr std::uint64_t kKeyMemoryBytesDefault = std::uint64_t{4} << 30;
constexpr std::uint64_t kValuesDefault = 10'000;

// The greatest sizes are chosen so that every command and every reply fits into one message of
// 4 MiB. Changing a row would change the behaviour of machine version 3.
constexpr LimitRule kLimitRules[] = {
    {"key_memory_bytes", &ClusterLimits::key_memory_bytes, &Limits::key_memory_bytes_max,
     Unit::kBytes, 1, kNoLimit},
    {"keys", &ClusterLimits::keys, &Limits::keys_max, Unit::kCount, 1, kNoLimit},
    {"outcome_bytes", &ClusterLimits::outcome_bytes, &Limits::key_bytes_max, Unit::kBytes, 1,
     kNoLimit},
    {"sessions", &ClusterLimits::sessions, &Limits::sessions_max, Unit::kCount, 1, kNoLimit},
    {"locks", &ClusterLimits::locks, &Limits::locks_max, Unit::kCount, 1, kNoLimit},
    {"elections", &ClusterLimits::elections, &Limits::elections_max, Unit::kCount, 1, kNoLimit},
    {"waiters_per_lock", &ClusterLimits::waiters_per_lock, &Limits::waiters_per_lock_max,
     Unit::kCount, 1, kNoLimit},
    {"observers_per_name", &ClusterLimits::observers_per_name, &Limits::observers_per_name_max,
     Unit::kCount, 1, kNoLimit},
    {"waits_per_session", &ClusterLimits::waits_per_session, &Limits::waits_per_session_max,
     Unit::kCount, 1, kNoLimit},
    {"locks_per_session", &ClusterLimits::locks_per_session, &Limits::locks_per_session_max,
     Unit::kCount, 1, kNoLimit},
    {"locks_at_once", &ClusterLimits::locks_at_once, &Limits::locks_at_once_max, Unit::kCount, 1,
     kLocksAtOnceMax},
    {"permits", &ClusterLimits::permits, &Limits::permits_max, Unit::kCount, 1, kNoLimit},
    {"changes_kept", &ClusterLimits::changes_kept, &Limits::changes_kept, Unit::kCount, 1, 64},
    {"name_bytes", &ClusterLimits::name_bytes, &Limits::name_bytes_max, Unit::kBytes, 1, 4096},
    {"value_bytes", &ClusterLimits::value_bytes, &Limits::value_bytes_max, Unit::kBytes, 1,
     16 << 10},
    {"label_bytes", &ClusterLimits::label_bytes, &Limits::label_bytes_max, Unit::kBytes, 256, 1024},
    {"response_bytes", &ClusterLimits::response_bytes, &Limits::response_bytes_max, Unit::kBytes,
     256, 1 << 20},
    {"ttl_min_ns", &ClusterLimits::ttl_min_ns, nullptr, Unit::kNanoseconds, 1'000'000'000,
     kNoLimit},
    {"ttl_max_ns", &ClusterLimits::ttl_max_ns, nullptr, Unit::kNanoseconds, 1'000'000'000,
     kNoLimit},
    {"values", &ClusterLimits::values, &Limits::values_max, Unit::kCount, 1, 100'000},
};
static_assert(std::size(kLimitRules) * sizeof(std::uint64_t) == sizeof(ClusterLimits),
              "each field of ClusterLimits has a rule");

}  // namespace

absl::Span<const LimitRule> LimitRules() { return kLimitRules; }

std::uint64_t ValueOf(const LimitRule& rule, const Limits& limits) {
  if (rule.field == &Limits::key_memory_bytes_max && limits.*rule.field == 0) return kNoLimit;
  if (rule.field != nullptr) return limits.*rule.field;
  const bool min = rule.setting == &ClusterLimits::ttl_min_ns;
  return static_cast<std::uint64_t>(min ? limits.ttl_min_ns : limits.ttl_max_ns);
}

std::string LimitText(std::uint64_t value) {
  return value == kNoLimit ? "none" : absl::StrCat(value);
}

absl::Status CheckLimits(const Limits& limits) {
  const auto bad = [](absl::string_view what) {
    return absl::InvalidArgumentError(absl::StrCat("genesis: ", what));
  };
  if (limits.ttl_min_ns <= 0) return bad("the minimum TTL must be above zero");
  if (limits.ttl_max_ns < limits.ttl_min_ns) return bad("the maximum TTL is below the minimum TTL");
  if (limits.retention_max_ns <= 0) return bad("the maximum retention must be above zero");
  for (const std::uint64_t limit :
       {limits.sessions_max, limits.locks_max, limits.waiters_per_lock_max,
        limits.waits_per_session_max, limits.locks_per_session_max, limits.window,
        limits.name_bytes_max, limits.cleanup_per_entry, limits.elections_max,
        limits.observers_per_name_max, limits.changes_kept, limits.keys_max, limits.key_bytes_max,
        limits.response_bytes_max, limits.permits_max, limits.locks_at_once_max}) {
    if (limit == 0) return bad("a limit is zero");
  }
  return absl::OkStatus();
}

void AdoptLimitsOf(std::uint32_t version, Limits& limits) {
  if (version >= kValuesVersion && limits.values_max == 0) limits.values_max = kValuesDefault;
  if (version < kLimitsVersion || limits.key_memory_bytes_max != 0) return;
  limits.key_memory_bytes_max = kKeyMemoryBytesDefault;
  if (limits.keys_max == Limits().keys_max) limits.keys_max = kNoLimit;
  if (limits.key_bytes_max == Limits().key_bytes_max) limits.key_bytes_max = kNoLimit;
}

absl::Status ChangeLimits(const ClusterLimits& changes, Limits& limits) {
  Limits changed = limits;
  for (const LimitRule& rule : kLimitRules) {
    const std::uint64_t value = changes.*rule.setting;
    if (value == 0) continue;
    if (value < rule.min || value > rule.max) {
      return absl::InvalidArgumentError(absl::StrCat("the limit ", rule.name, " must be from ",
                                                     rule.min, " to ", rule.max, ", not ", value));
    }
    if (rule.field != nullptr) changed.*rule.field = value;
  }
  if (changes.ttl_min_ns != 0) changed.ttl_min_ns = static_cast<std::int64_t>(changes.ttl_min_ns);
  if (changes.ttl_max_ns != 0) changed.ttl_max_ns = static_cast<std::int64_t>(changes.ttl_max_ns);
  if (changed.ttl_min_ns > changed.ttl_max_ns) {
    return absl::InvalidArgumentError(absl::StrCat("the limit ttl_min_ns (", changed.ttl_min_ns,
                                                   ") must not be above ttl_max_ns (",
                                                   changed.ttl_max_ns, ")"));
  }
  if (changed.name_bytes_max < limits.name_bytes_max) {
    return absl::InvalidArgumentError(
        absl::StrCat("the limit name_bytes is ", limits.name_bytes_max,
                     ", and cannot be lowered: stored keys could then not be replayed"));
  }
  limits = changed;
  return absl::OkStatus();
}

std::string HowToRaise(std::uint32_t version, std::uint64_t Limits::* field) {
  if (version < kLimitsVersion) return "";
  const auto* const rule =
      std::ranges::find_if(kLimitRules, [field](const LimitRule& r) { return r.field == field; });
  Require(rule != std::end(kLimitRules), "an operator can set each limit that refuses a command");
  return absl::StrCat(". An operator can raise the limit",
                      rule->max == kNoLimit ? "" : absl::StrCat(" up to ", rule->max),
                      ": `tenure limit ", rule->name, "=N`");
}

// Limits and their use are at most 2^53, so the products here cannot overflow.
bool IsNearlyFull(const LimitUse& use) { return use.counted && use.used * 5 >= use.limit * 4; }

std::vector<Condition> WarningsOfUse(absl::Span<const LimitUse> limits) {
  std::vector<Condition> warnings;
  for (const LimitUse& use : limits) {
    if (IsNearlyFull(use)) warnings.push_back(conditions::LimitUsed(use));
  }
  return warnings;
}

}  // namespace tenure::machine
