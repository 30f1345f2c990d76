#include "open/replica_plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "base/cluster_list.h"
#include "base/text.h"
#include "config/settings.h"

namespace tenure {
namespace {

// A list has a = before any ://, as in a=http://host.
bool IsUriOfStore(absl::string_view cluster) {
  return absl::StartsWith(cluster, "memory:") ||
         absl::StrContains(cluster.substr(0, cluster.find('=')), "://");
}

bool IsListed(const ReplicaPlan& plan) {
  return std::ranges::contains(plan.members, plan.name, &Peer::name);
}

std::string NamesOfMembers(const ReplicaPlan& plan) {
  return absl::StrJoin(plan.members, ", ",
                       [](std::string* out, const Peer& peer) { out->append(peer.name); });
}

std::string DescribeUnlisted(const ReplicaPlan& plan) {
  return absl::StrCat("is a client, because it is none of the members ", NamesOfMembers(plan),
                      " (see TENURE_ID and TENURE_ID_FROM_ADDRESS)");
}

void PlanUri(absl::string_view uri, ReplicaPlan& plan) {
  plan.uses_members = absl::StartsWith(uri, "tenure://");
  if (uri == "memory:") {
    plan.role = ReplicaPlan::Role::kAlone;
    plan.description = "runs on memory:, and so agrees with no other process";
  } else {
    plan.role = ReplicaPlan::Role::kClientOfUri;
    plan.description = absl::StrCat("is a client of ", uri.substr(0, uri.find('?')));
  }
}

absl::Status TakeNameOfAddress(const std::string& data, const ReplicaHost& host,
                               ReplicaPlan& plan) {
  const absl::StatusOr<config::NameByAddress> found = host.FindName(plan.members, data);
  if (!found.ok()) return found.status();
  if (!found->name.empty()) plan.name = found->name;
  if (IsListed(plan) || found->unresolved.empty()) return absl::OkStatus();
  plan.warnings.push_back(
      {LogLevel::kWarning,
       plan.name,
       absl::StrCat("found no address for ", absl::StrJoin(found->unresolved, ", "),
                    ", and starts as a client. If that name is this host's, its member starts once "
                    "DNS has it"),
       {{"event", "name_doubtful"}}});
  return absl::OkStatus();
}

// An error if the replica, whose name is not listed, would leave a member's data unused.
absl::Status CheckNeedsNoMember(const std::string& data, const ReplicaHost& host,
                                const ReplicaPlan& plan) {
  const absl::StatusOr<std::string> owner = host.OwnerOf(data);
  if (owner.ok() && owner->empty()) return absl::OkStatus();
  // The message of an error has advice for a member, which does not fit here.
  const std::string found =
      absl::StrCat(data, " has the data of ",
                   owner.ok() ? "the member " + *owner
                              : absl::StrCat("a member, which cannot be read now (",
                                             absl::StatusCodeToString(owner.status().code()), ")"));
  if (plan.role == ReplicaPlan::Role::kAwaitsAddress) {
    return absl::UnavailableError(absl::StrCat(
        "id-from-address: ", found,
        ", but no listed address is this host's: start the replica again once DNS leads here. If "
        "that member was removed, move its data aside"));
  }
  return absl::InvalidArgumentError(absl::StrCat(
      found, ", but this replica's name '", Shown(plan.name),
      "' is not in the list: correct TENURE_ID or TENURE_CLUSTER, or unset TENURE_DATA for a mere "
      "client. If that member was removed, move its data aside"));
}

absl::Status PlanList(const ReplicaOptions& options, const ReplicaHost& host, ReplicaPlan& plan) {
  const MemberOptions& member = options.member;
  absl::StatusOr<std::vector<Peer>> members = ParseClusterList(member.cluster);
  if (!members.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(
        members.status().message(), ". The cluster can also be memory: or tenure://host:port,..."));
  }
  plan.members = *std::move(members);
  plan.uses_members = true;
  const bool is_named_by_address = options.id_from_address && member.id.empty();
  if (is_named_by_address) {
    if (absl::Status named = TakeNameOfAddress(member.data, host, plan); !named.ok()) return named;
  }
  if (IsListed(plan)) {
    plan.role = ReplicaPlan::Role::kMember;
    plan.description = absl::StrCat("is one of the members ", NamesOfMembers(plan));
    return absl::OkStatus();
  }
  if (is_named_by_address) {
    plan.role = ReplicaPlan::Role::kAwaitsAddress;
    plan.description =
        absl::StrCat("uses the members ", NamesOfMembers(plan), " (see TENURE_ID_FROM_ADDRESS)");
  } else {
    plan.role = ReplicaPlan::Role::kClientOfList;
    plan.description = DescribeUnlisted(plan);
  }
  return CheckNeedsNoMember(member.data, host, plan);
}

}  // namespace

absl::StatusOr<ReplicaPlan> PlanReplica(const ReplicaOptions& options, const ReplicaHost& host) {
  const MemberOptions& member = options.member;
  // "memory:" is no default, because each replica of a misconfigured service would lead.
  if (member.cluster.empty()) {
    return absl::InvalidArgumentError(
        "no cluster is set: set TENURE_CLUSTER to the members, as in "
        "a=host:7400,b=host:7400,c=host:7400, to a URI such as tenure://host:7400 or "
        "k8s://NAMESPACE/PREFIX, or to memory: for this process alone");
  }
  ReplicaPlan plan = {.name = member.id.empty() ? host.DefaultName(member.cluster) : member.id};
  if (IsUriOfStore(member.cluster)) {
    PlanUri(member.cluster, plan);
  } else if (absl::Status listed = PlanList(options, host, plan); !listed.ok()) {
    return listed;
  }
  if (options.read_environment) {
    if (plan.may_run_member()) {
      if (absl::Status spelt = host.CheckVariablesOfMember(options); !spelt.ok()) return spelt;
    }
    for (std::string& warning : host.VariableWarnings(options)) {
      plan.warnings.push_back(
          {LogLevel::kWarning, plan.name, std::move(warning), {{"event", "variable_ignored"}}});
    }
  }
  if (std::string doubt = config::DataPathWarning(member.data);
      plan.may_run_member() && !doubt.empty()) {
    plan.warnings.push_back({LogLevel::kWarning,
                             plan.name,
                             std::move(doubt),
                             {{"event", "data_path_doubtful"}, {"path", member.data}}});
  }
  return plan;
}

LogRecord StartRecordOf(const ReplicaPlan& plan) {
  using enum ReplicaPlan::Role;
  const char* const role = plan.role == kMember  ? "member"
                           : plan.role == kAlone ? "alone"
                                                 : "client";
  return {.message = plan.role == kAwaitsAddress ? DescribeUnlisted(plan) : plan.description,
          .fields = {{"event", "replica_started"}, {"role", role}}};
}

}  // namespace tenure
