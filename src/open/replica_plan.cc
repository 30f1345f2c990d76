#include "open/replica_plan.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "base/cluster_list.h"
#include "base/digest.h"
#include "base/host_port.h"
#include "base/loopback.h"
#include "base/text.h"
#include "config/address.h"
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
      {LogRecord::Level::kWarning,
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

absl::Status CheckOptionsOfVolunteer(const ReplicaOptions& options) {
  const auto refuse = [](absl::string_view why) { return absl::InvalidArgumentError(why); };
  const MemberOptions& member = options.member;
  if (member.assert_new || !member.form_on_order.value_or(true)) {
    return refuse(
        "under dns://, only `tenure init` creates a cluster: leave out the settings new and "
        "form-on-order");
  }
  if (!member.tls_cert.empty() || !options.transport.tls_cert.empty() ||
      !member.permissions.empty()) {
    return refuse(
        "certificates and permissions need members with fixed names: under dns://, set "
        "TENURE_SECRET_FILE instead");
  }
  if (absl::StrContains(member.cluster, '?'))
    return refuse(
        "a replica takes no settings in dns://NAME:PORT: set a variable for each, such as "
        "TENURE_SECRET_FILE");
  if (options.voters != 3 && options.voters != 5)
    return refuse("voters (TENURE_VOTERS) must be 3 or 5");
  if (options.zone.size() > kPlaceBytesMax)
    return refuse(absl::StrCat("zone (TENURE_ZONE) may have at most ", kPlaceBytesMax, " bytes"));
  if (!options.address.empty() && !IsAddress(options.address)) {
    return refuse(
        absl::StrCat("address (TENURE_ADDRESS): '", Shown(options.address), "' is not host:port"));
  }
  return absl::OkStatus();
}

// The same name again means the same host at the same address, such as a restarted container.
std::string NameOfVolunteer(const std::string& host, const std::string& address) {
  constexpr std::size_t kHostBytesMax = 55;  // a member's name has at most 64
  Digest digest;
  digest.Add(host);
  digest.Add(address);
  return absl::StrCat(host.substr(0, kHostBytesMax), ".",
                      absl::Hex(static_cast<std::uint32_t>(digest.value()), absl::kZeroPad8));
}

bool IsNameOfVolunteer(absl::string_view name) {
  const std::size_t dot = name.rfind('.');
  return dot != absl::string_view::npos && name.size() - dot == 9 &&
         std::ranges::all_of(name.substr(dot + 1), absl::ascii_isxdigit);
}

// A volume can outlast the address, as when a pod gets a new sandbox, so its voter keeps its name.
// Another host may have only a copy of that volume, and the voter would then vote twice.
absl::StatusOr<std::string> NameWithData(const std::string& name, const std::string& data,
                                         const ReplicaHost& host) {
  std::string owner = host.OwnerOf(data).value_or("");
  if (!IsNameOfVolunteer(owner)) return name;
  if (owner.substr(0, owner.rfind('.')) == name.substr(0, name.rfind('.'))) return owner;
  return absl::FailedPreconditionError(absl::StrCat(
      data, " has the data of the voter ", owner, ", which ran on another host. Give each replica ",
      "an empty directory of its own. If that voter is gone and you need its state, set TENURE_ID=",
      owner.substr(0, owner.rfind('.')), " for this one replica"));
}

absl::Status PlanVolunteer(const std::string& dns_name, const ReplicaOptions& options,
                           const ReplicaHost& host, ReplicaPlan& plan) {
  if (absl::Status valid = config::CheckNameOfReplicas(dns_name); !valid.ok()) return valid;
  if (absl::Status valid = CheckOptionsOfVolunteer(options); !valid.ok()) return valid;
  std::string address =
      options.address.empty() && IsLoopback(dns_name) ? dns_name : options.address;
  plan.listen = options.member.listen;
  if (address.empty()) {
    const std::optional<std::string> ip = host.OwnIpAddress();
    if (!ip.has_value())
      return absl::UnavailableError(
          "this host has no address at which other replicas could reach it: set TENURE_ADDRESS");
    const std::string port = absl::StrCat(":", HostPort(dns_name).port);
    address = *ip + port;
    if (plan.listen.empty()) plan.listen = port;  // DNS may show another of its addresses
  }
  plan.role = ReplicaPlan::Role::kVolunteer;
  const auto name = NameWithData(NameOfVolunteer(plan.name, address), options.member.data, host);
  if (!name.ok()) return name.status();
  plan.name = *name;
  plan.members = {{plan.name, address}};
  plan.uses_members = true;
  plan.place = options.zone.empty() ? host.BootId() : options.zone;
  plan.description = absl::StrCat("is one of the replicas of ", dns_name, ", at ", address);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ReplicaPlan> PlanReplica(const ReplicaOptions& options, const ReplicaHost& host) {
  const MemberOptions& member = options.member;
  // "memory:" is no default, because each replica of a misconfigured service would lead.
  if (member.cluster.empty()) {
    return absl::InvalidArgumentError(
        "no cluster is set: set TENURE_CLUSTER to a name of all replicas, as in dns://peers:7400, "
        "to the members, as in "
        "a=host:7400,b=host:7400,c=host:7400, to a URI such as tenure://host:7400 or "
        "k8s://NAMESPACE/PREFIX, or to memory: for this process alone");
  }
  ReplicaPlan plan = {.name = member.id.empty() ? host.DefaultName(member.cluster) : member.id};
  if (const std::optional<std::string> name = config::NameOfReplicas(member.cluster)) {
    if (absl::Status valid = PlanVolunteer(*name, options, host, plan); !valid.ok()) return valid;
  } else if (IsUriOfStore(member.cluster)) {
    PlanUri(member.cluster, plan);
  } else if (absl::Status listed = PlanList(options, host, plan); !listed.ok()) {
    return listed;
  }
  if (options.read_environment) {
    if (plan.may_run_member()) {
      if (absl::Status spelt = host.CheckVariablesOfMember(options); !spelt.ok()) return spelt;
    }
    for (std::string& warning : host.VariableWarnings(options)) {
      plan.warnings.push_back({LogRecord::Level::kWarning,
                               plan.name,
                               std::move(warning),
                               {{"event", "variable_ignored"}}});
    }
  }
  if (std::string doubt = config::DataPathWarning(member.data);
      plan.may_run_member() && !doubt.empty()) {
    plan.warnings.push_back({LogRecord::Level::kWarning,
                             plan.name,
                             std::move(doubt),
                             {{"event", "data_path_doubtful"}, {"path", member.data}}});
  }
  return plan;
}

LogRecord StartRecordOf(const ReplicaPlan& plan) {
  using enum ReplicaPlan::Role;
  const char* const role = plan.role == kMember      ? "member"
                           : plan.role == kVolunteer ? "volunteer"
                           : plan.role == kAlone     ? "alone"
                                                     : "client";
  return {.message = plan.role == kAwaitsAddress ? DescribeUnlisted(plan) : plan.description,
          .fields = {{"event", "replica_started"}, {"role", role}}};
}

}  // namespace tenure
