#include "member/reports/limit_warnings.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/limit_rules.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kLimitCheckInterval = absl::Seconds(1);
// A limit is logged again only after its use has stayed below the threshold for this long. So a
// use that hovers around the threshold is logged once.
constexpr absl::Duration kLimitQuietTime = absl::Minutes(10);

}  // namespace

std::vector<Condition> LimitWarnings::Current() const {
  std::vector<Condition> warnings = machine::WarningsOfUse(state().ListLimits());
  conditions::Append(warnings, OfThisMember(self().name));
  return warnings;
}

void LimitWarnings::LogNew() {
  if (!Now().Reached(check_at_) || !IsUpToDate()) return;
  check_at_ = Now() + kLimitCheckInterval;
  for (const LimitUse& use : state().ListLimits()) LogUse(use);
  std::vector<Condition> own = OfThisMember(conditions::kInOwnLog);
  // Many services use only locks, on machines too small for the default budget.
  const bool first_keys = state().key_count() > 0 && !std::exchange(had_keys_, true);
  for (const Condition& warning : own) {
    const bool of_memory = warning.kind == ConditionKind::kMemoryLow;
    const auto is_same = std::bind_front(conditions::IsSameCause, warning);
    if (absl::c_any_of(own_logged_, is_same) && !(of_memory && first_keys)) continue;
    Log(of_memory && !had_keys_ ? LogLevel::kInfo : LogLevel::kWarning, warning.message,
        {{"event", "settings_unsafe"}});
  }
  own_logged_ = std::move(own);
  if (std::exchange(options_compared_, true)) return;
  if (const std::string differs = OfOptions(); !differs.empty())
    Log(LogLevel::kWarning, differs, {{"event", "limits_ignored"}});
}

// A member that replays its log passes through limits that are no longer in force.
bool LimitWarnings::IsUpToDate() const {
  return has_core() && !leader().empty() && state().version() != 0 &&
         host_.applied() >= core().commit_index() &&
         core().TermAt(core().commit_index()) == core().term();
}

void LimitWarnings::LogUse(const LimitUse& use) {
  const auto known = logged_.find(use.name);
  if (!machine::IsNearlyFull(use)) {
    if (known != logged_.end() && Now().Reached(known->second.forget_at)) logged_.erase(known);
    return;
  }
  Logged& logged = logged_[use.name];
  const bool full = use.used >= use.limit;
  if (logged.limit != use.limit || (full && !logged.full)) {
    Log(full ? LogLevel::kError : LogLevel::kWarning, conditions::LimitUsed(use).message,
        {{"event", full ? "limit_reached" : "limit_near"},
         {"limit", use.name},
         {"used", absl::StrCat(use.used)},
         {"max", absl::StrCat(use.limit)}});
    logged.limit = use.limit;
    logged.full = full;
  }
  logged.forget_at = Now() + kLimitQuietTime;
}

std::vector<Condition> LimitWarnings::OfThisMember(const std::string& name) const {
  std::vector<Condition> warnings;
  const std::uint64_t budget = state().limits().key_memory_bytes_max;
  const std::uint64_t log_bytes = host_.options().log_bytes_max;
  if (memory_bytes_ != 0 && budget > memory_bytes_ - std::min(memory_bytes_, log_bytes))
    warnings.push_back(conditions::MemoryLow(name, memory_bytes_, budget, log_bytes));
  const absl::Duration longest = absl::Nanoseconds(state().limits().ttl_max_ns);
  if (state().version() != 0 && longest > host_.options().ttl_max)
    warnings.push_back(conditions::TtlMaxLow(name, host_.options().ttl_max, longest));
  return warnings;
}

std::string LimitWarnings::OfOptions() const {
  std::string in_force;
  for (const machine::LimitRule& rule : machine::LimitRules()) {
    const std::uint64_t own = host_.options().limits.*rule.setting;
    const std::uint64_t value = machine::ValueOf(rule, state().limits());
    if (own == 0 || value == 0 || own == value) continue;
    absl::StrAppend(&in_force, " ", rule.name, "=", machine::LimitText(value));
  }
  if (in_force.empty()) return "";
  // It offers no command with this member's values, because that could undo an operator's change.
  return absl::StrCat(
      "the cluster's limits are in force, not this member's:", in_force,
      "; --limits counts only at the first start, and `tenure limit` changes them",
      state().version() < machine::kLimitsVersion
          ? absl::StrCat(" once all members have machine version ", machine::kLimitsVersion)
          : "");
}

}  // namespace tenure::member
