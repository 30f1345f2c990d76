// `tenure limit`: lists the cluster's limits, and changes them.
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/commands/status.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "config/limit_values.h"
#include "tenure/coordinator.h"

namespace tenure::cli {
namespace {

std::string LimitTable(const LimitList& list) {
  std::vector<std::vector<std::string>> rows = {{"NAME", "LIMIT", "USED"}};
  for (const LimitUse& use : list.limits) {
    rows.push_back(
        {use.name, config::FormatLimit(use), use.counted ? config::FormatUsed(use) : "-"});
  }
  return Table(rows);
}

absl::StatusOr<LimitList> SetOrListLimits(const LimitFlags& flags) {
  if (absl::Status has = CheckHasMembers(flags.endpoints, "limits to list or change"); !has.ok())
    return has;
  if (flags.limits != ClusterLimits()) {
    absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
    if (!coordinator.ok()) return coordinator.status();
    return coordinator->SetLimits(flags.limits, flags.timeout);
  }
  absl::StatusOr<ClusterStatus> status = AskStatus(flags.endpoints, flags.timeout);
  if (!status.ok()) return status.status();
  if (!status->limits.empty()) return LimitList{std::move(status->limits)};
  return absl::UnavailableError(
      absl::StrCat(status->answered_by.name, " has no state yet: ", status->message));
}

}  // namespace

int RunLimit(const LimitFlags& flags) {
  const absl::StatusOr<LimitList> list = SetOrListLimits(flags);
  if (list.ok()) {
    return ExitStatusFor(Print("limit", flags.json ? LimitsJson(*list) + "\n" : LimitTable(*list)));
  }
  Complain("limit", list.status().message());
  return ExitStatusFor(list.status());
}

}  // namespace tenure::cli
