#include "cli/commands/replicas.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/commands/connection.h"
#include "cli/commands/status.h"
#include "config/address.h"
#include "open/dns_lookup.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"

namespace tenure::cli {

absl::StatusOr<std::vector<std::string>> AddressesOfReplicas(const std::string& name) {
  if (absl::Status valid = config::CheckNameOfReplicas(name); !valid.ok()) return valid;
  absl::StatusOr<std::vector<std::string>> addresses = LookUpOnce(name);
  if (!addresses.ok())
    return absl::UnavailableError(conditions::NameHasNoAddress(name, addresses.status()).message);
  std::ranges::sort(*addresses);
  return addresses;
}

absl::StatusOr<ClusterStatus> AskAllReplicas(const std::string& name, absl::Duration timeout) {
  const absl::StatusOr<std::vector<std::string>> addresses = AddressesOfReplicas(name);
  if (!addresses.ok()) return addresses.status();
  const std::vector<absl::StatusOr<ClusterStatus>> answers = AskEach(*addresses, timeout);
  const auto is_member = [](const auto& answer) { return answer.ok() && !answer->cluster.empty(); };
  if (const auto member = std::ranges::find_if(answers, is_member); member != answers.end())
    return *member;
  for (const auto& answer : answers) {
    const std::string leader = answer.ok() ? LeaderNamedIn(*answer) : "";
    if (leader.empty()) continue;
    if (absl::StatusOr<ClusterStatus> of_leader = AskStatus(leader, timeout); is_member(of_leader))
      return of_leader;
    break;
  }
  for (const auto& answer : answers) {
    if (!answer.ok() || conditions::Has(answer->conditions, ConditionKind::kAwaitsOrder)) continue;
    return absl::UnavailableError(
        answer->conditions.empty() ? absl::StrCat(answer->answered_by.name,
                                                  " has an order already, or still asks the others")
                                   : conditions::MessageOf(answer->conditions));
  }
  if (std::ranges::all_of(answers, absl::IsPermissionDenied,
                          [](const auto& each) { return each.status(); }))
    return answers.front().status();
  for (const auto& [address, answer] : std::views::zip(*addresses, answers)) {
    if (answer.ok()) continue;
    return absl::UnavailableError(absl::StrCat(
        "DNS shows ", address,
        ", which may know a cluster, but does not answer: ", answer.status().message()));
  }
  return answers.front();
}

std::string EndpointsOfMembers(absl::string_view subcommand, const std::string& endpoints,
                               absl::Duration timeout) {
  if (!config::NameOfReplicas(endpoints).has_value()) return endpoints;
  const absl::StatusOr<ClusterStatus> status = AskStatus(endpoints, timeout);
  if (!status.ok() || status->cluster.empty()) return endpoints;
  for (const Condition& each : status->conditions) {
    if (each.kind == ConditionKind::kOtherCluster) Complain(subcommand, each.message);
  }
  return absl::StrJoin(status->members, ",",
                       [](std::string* list, const MemberStatus& each) { *list += each.address; });
}

}  // namespace tenure::cli
