#include "cli/flags/serve_options.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/cluster_list.h"
#include "base/host_port.h"
#include "base/parse_choice.h"
#include "base/require.h"
#include "base/text.h"
#include "config/address.h"
#include "config/config_file.h"
#include "config/environment.h"
#include "config/host_name.h"
#include "config/local_member.h"
#include "config/settings.h"

namespace tenure::cli {
namespace {

// `names` has the word for each enumerator, by its value.
template <typename Enum>
config::Field ChoiceField(Enum& choice, const char* placeholder,
                          absl::Span<const char* const> names) {
  const auto parse = [&choice, names](absl::string_view text) {
    return ParseChoice(text, names, choice);
  };
  return {.placeholder = placeholder, .parse = parse, .print = [&choice, names] {
            return names[static_cast<std::size_t>(choice)];
          }};
}

// std::map::merge keeps the values that are there, so the earlier source wins.
absl::Status AddLowerSources(absl::Span<const config::Setting> settings, config::Values& values) {
  std::string path;
  const config::Setting file[] = {{.name = "config", .field = config::PathField(path)}};
  values.merge(config::EnvironmentValues(file));
  values.merge(config::EnvironmentValues(settings));
  if (absl::Status named = config::Apply(values, file); !named.ok()) return named;
  if (path.empty()) return absl::OkStatus();
  absl::StatusOr<config::Values> read = config::ReadConfigFile(path, settings);
  if (read.ok()) values.merge(*read);
  return read.status();
}

// The address at which a process on the same host reaches a member that binds `listen`.
std::string LocalAddress(const std::string& listen) {
  if (!absl::StartsWith(listen, "0.0.0.0:") && !absl::StartsWith(listen, "[::]:")) return listen;
  return absl::StrCat("127.0.0.1:", HostPort(listen).port);
}

std::string TrimmedVariable(const char* name) {
  const char* const value = std::getenv(name);
  return std::string(absl::StripAsciiWhitespace(value == nullptr ? "" : value));
}

// A flag or a file may give the local member another name than the variables do. So the name only
// chooses among this host's addresses.
absl::StatusOr<std::string> EndpointOfProbe(const std::string& cluster) {
  const std::string id = TrimmedVariable("TENURE_ID");
  const std::string listen = TrimmedVariable("TENURE_LISTEN");
  std::string bound = LocalAddress(listen.starts_with(':') ? "0.0.0.0" + listen : listen);
  if (!listen.empty() && bound == listen) return bound;
  if (const std::optional<std::string> name = config::NameOfReplicas(cluster)) {
    if (!listen.empty()) return bound;
    const std::string address = TrimmedVariable("TENURE_ADDRESS");
    return address.empty() ? absl::StrCat("127.0.0.1:", HostPort(*name).port) : address;
  }
  std::vector<Peer> local =
      config::LocalMembers(ParseClusterList(cluster).value_or(std::vector<Peer>()),
                           id.empty() ? config::DefaultName(cluster) : id);
  if (!listen.empty()) {
    std::erase_if(local, [&](const Peer& each) {
      return HostPort(each.address).port != HostPort(bound).port;
    });
    // The member's certificate has the listed address.
    return local.size() == 1 ? local.front().address : bound;
  }
  if (local.size() == 1 && (id.empty() || local.front().name == id)) return local.front().address;
  if (local.empty() ||
      (id.empty() && std::ranges::contains(local, std::string(kDefaultEndpoint), &Peer::address)))
    return kDefaultEndpoint;
  return absl::InvalidArgumentError(
      "TENURE_ID names none of this host's members in TENURE_CLUSTER: set it, or give --endpoints");
}

// A member without a list forms a cluster by itself.
void AddDevelopmentCluster(const MemberOptions& member, config::Values& values) {
  const std::string id = member.id.empty() ? "n1" : member.id;
  const std::string address =
      member.listen.empty() ? kDefaultEndpoint : LocalAddress(member.listen);
  const std::string source = "implied without --cluster, for development";
  values.insert({"id", {id, source}});
  values["cluster"] = {absl::StrCat(id, "=", address), source};
  values["new"] = {"true", source};
}

absl::Status AddNameByAddress(const std::vector<Peer>& members, config::Values& values) {
  const absl::StatusOr<config::NameByAddress> found = config::FindNameByAddress(members);
  if (!found.ok()) return found.status();
  if (found->name.empty()) {
    // DNS may just be late, so a restart can help.
    return absl::UnavailableError(
        absl::StrCat("id-from-address: no address in ", values["cluster"].text,
                     " is this host's: check the list and its DNS names, or give --id"));
  }
  values["id"] = {found->name, "host's address"};
  return absl::OkStatus();
}

absl::Status CheckListAndAddName(const ReplicaOptions& options, config::Values& values) {
  const MemberOptions& member = options.member;
  if (config::NameOfReplicas(member.cluster).has_value()) {
    return absl::InvalidArgumentError(
        absl::StrCat(values["cluster"].source,
                     ": dns:// is for the replicas of a service, which call StartReplica. Give "
                     "`tenure serve` a list, such as n1=host:port,n2=host:port,n3=host:port"));
  }
  const absl::StatusOr<std::vector<Peer>> list = ParseClusterList(member.cluster);
  if (!list.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(values["cluster"].source, ": ", list.status().message()));
  }
  if (!member.id.empty()) return absl::OkStatus();
  if (options.id_from_address) return AddNameByAddress(*list, values);
  const std::string host = config::HostName();
  const std::optional<std::string> name = config::ListedName(host, member.cluster);
  if (!name.has_value()) {
    return absl::InvalidArgumentError(absl::StrCat("this host's name is '", Shown(host),
                                                   "', which is not in the list ", member.cluster,
                                                   ": give --id with this member's name"));
  }
  values["id"] = {*name, "host's name"};
  return absl::OkStatus();
}

std::vector<std::string> NamesOfProgramSettings() {
  std::vector<std::string> names = {"config", "endpoints"};
  ServeOptions unused;
  for (const config::Setting& setting : ServeSettings(unused)) names.push_back(setting.name);
  return names;
}

}  // namespace

std::vector<config::Setting> ServeSettings(ServeOptions& options) {
  std::vector<config::Setting> settings = config::MemberSettings(options.replica);
  const auto grouped = [](const config::Setting& setting) { return !setting.group.empty(); };
  settings.insert(
      std::ranges::find_if(settings, grouped),
      {{"log-level", ChoiceField(options.log_level, "LEVEL", kLogLevelNames),
        "The lowest level that is logged: debug, info, warning, error or off"},
       {"log-format", ChoiceField(options.log_format, "FORMAT", kLogFormatNames),
        "The format of the log on standard error: text, or json for one object a line"},
       {"leave-timeout", config::DurationField(options.leave_timeout),
        "How long to wait at most after SIGTERM. A member in memory waits until the others have "
        "all "
        "its data. A member with a disk whose stop ends the quorum waits up to half as long for "
        "running operations"},
       {"final-status", config::NumberField(options.final_status, "STATUS", 1, 255),
        "The exit status if a restart cannot help: the cluster removed this member, its data is "
        "damaged, or its program is too old"},
       {"audit-log", config::PathField(options.audit_log),
        "Append a line of JSON for each break, change of members and refusal. Rotate the file by "
        "renaming it"},
       {"http", config::TextField(options.http, "ADDR"),
        "Serve the status page, /metrics, /livez and /readyz on this address, such as "
        "127.0.0.1:7480. Without a certificate, the page answers only on loopback"}});
  return settings;
}

absl::StatusOr<ServeFlags> ResolveServeFlags(config::Values command_line) {
  ServeFlags flags = {.values = std::move(command_line)};
  config::Values& values = flags.values;
  ServeOptions options;
  const std::vector<config::Setting> settings = ServeSettings(options);
  if (absl::Status added = AddLowerSources(settings, values); !added.ok()) return added;
  if (absl::Status valid = config::Apply(values, settings); !valid.ok()) return valid;
  const absl::Status spelt = config::CheckVariablesOfMember(
      options.replica, values, NamesOfProgramSettings(), /*protective=*/{"config"});
  if (!spelt.ok()) return spelt;

  const MemberOptions& member = options.replica.member;
  const HostPort listen(member.listen);
  if (!member.listen.empty() && (!listen.PortNumber().has_value() || listen.LacksBrackets())) {
    return absl::InvalidArgumentError(
        absl::StrCat(values["listen"].source, ": '", Shown(member.listen), "' is not host:port"));
  }
  flags.development = member.cluster.empty();
  // A file is for a real cluster. If it is unfinished or cut off, its member must not grant locks
  // beside that cluster.
  if (flags.development && values.contains("config")) {
    return absl::InvalidArgumentError(absl::StrCat(
        values["config"].text,
        " names no cluster: add a line such as cluster = n1=host:port,n2=host:port,n3=host:port"));
  }
  // So is a member that variables set up. Its TENURE_CLUSTER is probably misspelt.
  for (const char* const name : {"id", "data", "listen", "new"}) {
    const auto given = values.find(name);
    if (!flags.development || given == values.end() ||
        given->second.source != config::VariableOf(name))
      continue;
    return absl::InvalidArgumentError(
        absl::StrCat(given->second.source,
                     " is set, but TENURE_CLUSTER is not: set it to "
                     "n1=host:port,n2=host:port,n3=host:port. For development, use --",
                     name, " instead"));
  }
  if (flags.development) {
    AddDevelopmentCluster(member, values);
  } else if (absl::Status named = CheckListAndAddName(options.replica, values); !named.ok()) {
    return named;
  }
  if (member.strict_restart && member.data.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat(values["strict-restart"].source,
                     " is for members with --data: without it each start is a new incarnation, "
                     "which is not trusted anyway"));
  }
  return flags;
}

absl::StatusOr<std::string> EndpointsOfClusterVariable(bool probe) {
  std::string cluster = TrimmedVariable("TENURE_CLUSTER");
  if (probe) return EndpointOfProbe(cluster);
  // A lock on memory: would exclude no other process.
  if (cluster.empty() || cluster == "memory:") return kDefaultEndpoint;
  if (config::IsOtherStore(cluster) || absl::StartsWith(cluster, "tenure://") ||
      config::NameOfReplicas(cluster).has_value())
    return cluster;
  const absl::StatusOr<std::vector<Peer>> members = ParseClusterList(cluster);
  if (!members.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("TENURE_CLUSTER: ", members.status().message()));
  }
  return absl::StrJoin(*members, ",",
                       [](std::string* list, const Peer& peer) { *list += peer.address; });
}

std::vector<std::string> WarningsOfProgramVariables() {
  return config::WarningsOfVariables(NamesOfProgramSettings());
}

ServeOptions OptionsOf(const ServeFlags& flags) {
  ServeOptions options;
  Require(config::Apply(flags.values, ServeSettings(options)).ok(), "the flags were checked");
  return options;
}

}  // namespace tenure::cli
