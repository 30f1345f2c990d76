#include "member/reports/limit_warnings.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "machine/limit_rules.h"

namespace tenure::member {
namespace {

constexpr absl::Duration kLimitCheckInterval = absl::Seconds(1);
// A limit is logged again only after its use has stayed below the threshold for this long. So a
// use that hovers around the threshold is logged once.
constexpr absl::Duration kLimitQuietTime = absl::Minutes(10);

}  // namespace

std::vector<std::string> LimitWarnings::Current() const {
  std::vector<std::string> warnings = machine::WarningsOfUse(state().ListLimits());
  for (const std::string& own : OfThisMember()) {
    warnings.push_back(absl::StrCat(self().name, " ", own));
  }
  return warnings;
}

void LimitWarnings::LogNew() {
  if (!Now().Reached(check_at_) || !IsUpToDate()) return;
  check_at_ = Now() + kLimitCheckInterval;
  for (const LimitUse& use : state().ListLimits()) LogUse(use);
  std::vector<std::string> own = OfThisMember();
  // Many services use only locks, on machines too small for the default budget.
  if (state().key_count() > 0 && !std::exchange(had_keys_, true))
    std::erase(own_logged_, OfMemory());
  for (const std::string& warning : own) {
    if (!absl::c_linear_search(own_logged_, warning))
      Log(!had_keys_ && warning == OfMemory() ? LogLevel::kInfo : LogLevel::kWarning, warning,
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
    Log(full ? LogLevel::kError : LogLevel::kWarning, machine::WarningOfUse(use),
        {{"event", full ? "limit_reached" : "limit_near"},
         {"limit", use.name},
         {"used", absl::StrCat(use.used)},
         {"max", absl::StrCat(use.limit)}});
    logged.limit = use.limit;
    logged.full = full;
  }
  logged.forget_at = Now() + kLimitQuietTime;
}

std::vector<std::string> LimitWarnings::OfThisMember() const {
  std::vector<std::string> warnings = {OfMemory(), OfTtl()};
  std::erase(warnings, "");
  return warnings;
}

std::string LimitWarnings::OfTtl() const {
  const absl::Duration longest = absl::Nanoseconds(state().limits().ttl_max_ns);
  if (state().version() == 0 || longest <= host_.options().ttl_max) return "";
  return absl::StrCat("has --ttl-max=", absl::FormatDuration(host_.options().ttl_max),
                      ", but the cluster grants leases of ", absl::FormatDuration(longest),
                      ". If the cluster loses its data, it may grant a lock that is still held: "
                      "restart this member with --ttl-max=",
                      absl::FormatDuration(longest));
}

std::string LimitWarnings::OfMemory() const {
  const std::uint64_t budget = state().limits().key_memory_bytes_max;
  const std::uint64_t log_bytes = host_.options().log_bytes_max;
  const std::uint64_t left = memory_bytes_ - std::min(memory_bytes_, log_bytes);
  if (memory_bytes_ == 0 || budget <= left) return "";
  return absl::StrCat(
      "may use ", memory_bytes_ >> 20, " MiB of memory, too little for ",
      budget == kNoLimit ? "unlimited" : absl::StrCat(budget >> 20, " MiB of"), " keys and ",
      log_bytes >> 20, " MiB of log: give it more, or ",
      left >> 20 == 0
          ? "lower --log-bytes-max"
          : absl::StrCat("lower the budget with `tenure limit key_memory_bytes=N`, to less than ",
                         left >> 20, " MiB"));
}

std::string LimitWarnings::OfOptions() const {
  std::string in_force;
  for (const machine::LimitRule& rule : machine::LimitRules()) {
    const std::uint64_t own = host_.options().limits.*rule.setting;
    const std::uint64_t value = machine::ValueOf(rule, state().limits());
    if (own == 0 || own == value) continue;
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
