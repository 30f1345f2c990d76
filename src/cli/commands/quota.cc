// `tenure quota`: lists the quotas, and sets the quota of a client or of a prefix of names.
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "tenure/coordinator.h"

namespace tenure::cli {
namespace {

// "3 of 10", or "-" if there is no limit.
std::string FormatUsage(std::uint64_t used, std::uint64_t limit) {
  return limit == 0 ? "-" : absl::StrCat(used, " of ", limit);
}

std::string QuotaTable(const QuotaList& list) {
  if (list.quotas.empty()) return "There are no quotas.\n";
  std::vector<std::vector<std::string>> rows = {
      {"OF", "NAME", "SESSIONS", "LOCKS", "BYTES", "COMMANDS/S"}};
  for (const auto& [quota, used] : list.quotas) {
    rows.push_back(
        {quota.of_names ? "names" : "client", quota.whose.empty() ? "*" : quota.whose,
         FormatUsage(used.sessions, quota.sessions), FormatUsage(used.locks, quota.locks),
         FormatUsage(used.bytes, quota.bytes),
         quota.commands_per_second == 0 ? "-" : absl::StrCat(quota.commands_per_second)});
  }
  return Table(rows);
}

// Normalizes the quota's name. Users also write the prefix `orders/` as `orders/*`, so a trailing
// `*` is removed. It stays if a quota with that exact name exists, so that this quota can still be
// changed and removed.
absl::StatusOr<Quota> NormalizeName(Quota quota, Coordinator& coordinator, absl::Duration timeout) {
  // Strips "DNS:" from a client's name, because permission rules accept that spelling too.
  if (!quota.of_names && absl::StartsWith(quota.whose, "DNS:")) quota.whose.erase(0, 4);
  if (!quota.of_names || !absl::EndsWith(quota.whose, "*")) return quota;
  const absl::StatusOr<QuotaList> list = coordinator.ListQuotas(timeout);
  if (!list.ok()) return list.status();
  for (const QuotaUse& one : list->quotas) {
    if (one.quota.of_names && one.quota.whose == quota.whose) return quota;
  }
  quota.whose.erase(quota.whose.find_last_not_of('*') + 1);
  return quota;
}

absl::StatusOr<std::string> Execute(const QuotaFlags& flags) {
  absl::StatusOr<Coordinator> coordinator =
      ConnectTo(flags.endpoints, {.session = {.may_use_reserve = true}});
  if (!coordinator.ok()) return coordinator.status();
  if (!flags.list) {
    const absl::StatusOr<Quota> quota = NormalizeName(flags.quota, *coordinator, flags.timeout);
    if (!quota.ok()) return quota.status();
    if (absl::Status set = coordinator->SetQuota(*quota, flags.timeout); !set.ok()) return set;
    if (quota->whose != "*" && absl::StrContains(quota->whose, '*')) {
      Complain("quota", "the * in this name is not a wildcard: it matches only a *");
    }
  }
  const absl::StatusOr<QuotaList> list = coordinator->ListQuotas(flags.timeout);
  if (!list.ok()) return list.status();
  return flags.json ? QuotasJson(*list) + "\n" : QuotaTable(*list);
}

}  // namespace

int RunQuota(const QuotaFlags& flags) {
  const absl::StatusOr<std::string> text = Execute(flags);
  if (text.ok()) return ExitStatusFor(Print("quota", *text));
  Complain("quota", text.status().message());
  return ExitStatusFor(text.status());
}

}  // namespace tenure::cli
