#include "config/settings.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/require.h"
#include "base/text.h"
#include "base/tls_settings.h"
#include "config/client_settings.h"

namespace tenure::config {
namespace {

// Calls `then` after each value that `field` has stored.
Field Then(Field field, std::function<void()> then) {
  field.parse = [parse = std::move(field.parse), then = std::move(then)](absl::string_view text) {
    absl::Status status = parse(text);
    if (status.ok()) then();
    return status;
  };
  return field;
}

Setting Named(absl::string_view name, const std::vector<Setting>& settings) {
  const auto found = std::ranges::find(settings, name, &Setting::name);
  Require(found != settings.end(), "the table has this setting");
  return *found;
}

void AddCommon(ReplicaOptions& options, std::vector<Setting>& settings) {
  MemberOptions& member = options.member;
  const auto add = [&settings](const char* name, Field field, const char* help) {
    settings.push_back({name, std::move(field), help});
  };
  add("id", TextField(member.id, "NAME"),
      "This member's name, one of those in --cluster. By default the host's name");
  add("id-from-address", SwitchField(options.id_from_address),
      "Without --id: take the name in --cluster whose address is this host's");
  add("cluster", TextField(member.cluster, "LIST"),
      "All members, the same on each: n1=host:port,n2=host:port,n3=host:port");
  add("new", SwitchField(member.assert_new),
      "Assert that no process still holds a lock of an earlier cluster. Unless every member has "
      "it, a new cluster grants nothing for the longest TTL, or until `tenure init`. A member that "
      "has data ignores it, except at the start of a restored cluster");
  add("listen", TextField(member.listen, "ADDR"),
      "The address to bind, if not this member's in --cluster");
  add("data", PathField(member.data, "DIR"),
      "The directory for this member's data. Without it, the data is in memory");
  add("strict-restart", SwitchField(member.strict_restart),
      "With --data: after a start, do not vote until all other members have reported what they "
      "know of this member. This detects outdated data before it is used");
  add("existing-cluster", SwitchField(member.existing_cluster),
      "Without data, only join a cluster that exists, and never bootstrap a new one. Set it after "
      "the "
      "first start");
  add("form-on-order", SwitchField(member.form_on_order),
      "Members without data bootstrap a cluster only after `tenure init`. By default on, unless "
      "all listed hosts are loopback addresses or --new is given");
  add("machine-version-hold", NumberField(member.machine_version_hold, "VERSION"),
      "Do not raise the cluster's machine version above this one, so that you can go back to the "
      "release that has it. At least 5, and the same on every member");
  add("wait-if-removed", SwitchField(member.wait_if_removed),
      "If the cluster has removed this member, keep running until `tenure member add`");
  add("election-timeout",
      Then(DurationField(member.election_timeout_min, absl::Milliseconds(10), absl::Minutes(5)),
           [&member] {
             member.election_timeout_max = member.election_timeout_min * 2;
             member.heartbeat_interval = member.election_timeout_min / 3;
           }),
      "Members start an election after one to two times this long without a leader. The same on "
      "every member");
  add("priority", NumberField(member.priority, "NUMBER"),
      "Leadership moves to the voter with the highest priority");
  add("ttl-max", DurationField(member.ttl_max, absl::Seconds(1), absl::Hours(24)),
      "The longest lease of a new cluster, and the most that `tenure limit` may allow");
  add("limits", LimitsField(member.limits),
      "The limits of a new cluster, such as key_memory_bytes=8GiB,sessions=500000. The same on "
      "every member. Later, `tenure limit` changes them");
  add("snapshot-log-bytes", SizeField(member.snapshot_log_bytes),
      "Take a snapshot when the log has grown by this much");
  add("log-bytes-max", SizeField(member.log_bytes_max, 64 << 10),
      "The largest size of the log. Beyond it, new commands are refused");
  add("revision-floor", NumberField(member.revision_floor, "TOKEN"),
      "The highest token that another cluster has granted. Tokens and terms go on far above it. "
      "For a new cluster, the same on every member");
  add("max-connections", NumberField(options.transport.max_connections, "COUNT", 16, 1 << 24),
      "The most connections of clients and members. Each needs two open files");
  add("transport",
      Then(TransportField(member.transport),
           [&options] { options.client.transport = options.member.transport; }),
      "The library for the network: grpc or http2. Members and clients of both "
      "work together");
  settings.back().ignores_empty_variable = true;
}

// Each of these also overrides what the code has set for the transport and for the client.
void AddTls(ReplicaOptions& options, std::vector<Setting>& settings) {
  MemberOptions& member = options.member;
  TransportOptions& transport = options.transport;
  ConnectOptions& client = options.client;
  std::vector<Setting> table = ClientSettings(member);
  table.push_back({"tls-member-ca", PathField(member.tls_member_ca),
                   "The authorities to trust for members. Then --tls-ca applies only to clients",
                   "TLS", /*ignores_empty_variable=*/true});
  const auto add = [&](absl::string_view name, std::function<void()> then) {
    Field& field = settings.emplace_back(Named(name, table)).field;
    field = Then(field, std::move(then));
  };
  ForEachTlsPath(member, [&](const char* name, TlsPath path, const std::string& /*field*/) {
    // Empty options of the transport and the client stand for those of the member.
    const auto clear = [path](const char* /*name*/, TlsPath each, std::string& field) {
      if (each == path) field.clear();
    };
    add(absl::StrReplaceAll(name, {{"_", "-"}}), [&transport, &client, clear] {
      ForEachTlsPath(transport, clear);
      ForEachTlsPath(client, clear);
    });
  });
  add("require-tls", [&] { transport.require_tls = client.require_tls = member.require_tls; });
  settings.push_back(
      {"permissions", PathField(member.permissions),
       "The rules of which client may do what, the same on every member. Needs certificates",
       "TLS"});
  settings.push_back({"local-users", NamesField(member.local_users),
                      "The users that may connect on loopback without TLS, beside the member's own "
                      "and root: names or numbers",
                      "TLS", /*ignores_empty_variable=*/true});
}

void AddTuning(ReplicaOptions& options, std::vector<Setting>& settings) {
  MemberOptions& member = options.member;
  TransportOptions& transport = options.transport;
  const auto add = [&settings](const char* name, Field field, const char* help) {
    settings.push_back({name, std::move(field), help, "Tuning"});
  };
  const auto timeout = [](absl::Duration& duration) {
    return DurationField(duration, absl::Milliseconds(1));
  };
  add("spin",
      Then(DurationField(transport.spin),
           [&options] { options.client.spin = options.transport.spin; }),
      "How long a busy member polls before it sleeps. 300us saves latency on idle cores, and adds "
      "latency on busy ones");
  add("lease-reads", SwitchField(member.lease_reads),
      "The leader answers reads under its lease, without asking the followers");
  // A holder's deadline relies on the same bound as the members do.
  add("clock-drift-max",
      Then(FractionField(member.clock_drift_max, 0.2),
           [&options] {
             options.client.coordinator.session.clock_drift_max = options.member.clock_drift_max;
           }),
      "The largest relative error of any clock's speed: 0.01 is 1 %");
  add("commands-pending-max", NumberField(member.commands_pending_max, "COUNT", 10, 1 << 30),
      "The most unanswered commands. Beyond it, new commands wait in their clients");
  add("max-frame-bytes", SizeField(transport.max_frame_bytes, 4 << 20, 1 << 30),
      "The largest message. The member closes a connection that sends a larger one");
  add("peer-queue-bytes", SizeField(transport.peer_queue_bytes),
      "The most bytes that wait for another member. Further messages are dropped");
  add("peer-queue-messages", NumberField(transport.peer_queue_messages, "COUNT", 1, 1 << 30),
      "The most messages that wait for another member");
  add("client-queue-bytes", SizeField(transport.client_queue_bytes),
      "The most bytes that wait for a client that does not read. Beyond it, the member closes the "
      "connection");
  add("client-requests", NumberField(transport.client_requests, "COUNT", 1, 1 << 30),
      "The most unanswered requests of one client");
  add("max-peer-streams", NumberField(transport.max_peer_streams, "COUNT", 1, 1 << 24),
      "The most incoming streams from members");
  add("hello-timeout", timeout(transport.hello_timeout),
      "Close a new connection that sends no message for this long");
  add("silence-timeout", timeout(transport.silence_timeout),
      "Close a connection that is silent for this long. An idle one sends about every 3s");
  add("stall-timeout", timeout(transport.stall_timeout),
      "Close a stream to a member that does not answer for this long");
  add("connect-timeout", timeout(transport.connect_timeout),
      "The longest look-up of a member's name, and the longest attempt to connect");
  add("first-retry", timeout(transport.first_retry),
      "The first pause between attempts to reach a member. Each pause doubles it");
  add("last-retry", timeout(transport.last_retry),
      "The longest pause between attempts to reach a member");
}

}  // namespace

std::vector<Setting> MemberSettings(ReplicaOptions& options) {
  std::vector<Setting> settings;
  AddCommon(options, settings);
  AddTls(options, settings);
  AddTuning(options, settings);
  constexpr absl::string_view kProtective[] = {
      "data",        "strict-restart", "existing-cluster", "form-on-order", "revision-floor",
      "secret-file", "tls-cert",       "tls-key",          "tls-ca",        "tls-member-ca",
      "tls-crl",     "require-tls",    "permissions"};
  for (Setting& setting : settings)
    setting.protects = std::ranges::contains(kProtective, setting.name);
  return settings;
}

std::vector<Setting> ReplicaSettings(ReplicaOptions& options) {
  const std::vector<Setting> table = ClientSettings(options.client);
  return {
      {.name = "session-ttl",
       .field = DurationField(options.client.coordinator.session.ttl, absl::Seconds(1)),
       .help = "The lease of the coordinator's implicit session"},
      {.name = "session-grace",
       .field = DurationField(options.client.coordinator.session.grace, absl::ZeroDuration()),
       .help = "How long before that lease ends a leader or a job is told to stop. At most a "
               "quarter of the lease counts"},
      {.name = "slow-call",
       .field = DurationField(options.client.coordinator.slow_call, absl::ZeroDuration()),
       .help = "Log each call that takes longer. With inf, none is logged"},
      {.name = "session-file",
       .field = PathField(options.session_file, "FILE"),
       .help = "Where the replica records its sessions, so that its restart can end them"},
      {.name = "voters",
       .field = NumberField(options.voters, "COUNT", 3, 5),
       .help = "Under dns://: how many voters the leader keeps, 3 or 5. The same on every replica"},
      {.name = "zone",
       .field = TextField(options.zone, "NAME"),
       .help =
           "Under dns://: the leader spreads the voters over zones. By default each host is one"},
      {.name = "address",
       .field = TextField(options.address, "ADDR"),
       .help = "Under dns://: where other replicas reach this one. By default the source of the "
               "default route, with the name's port"},
      Named("cluster-id", table),
      Named("bearer-token-file", table)};
}

absl::Status ApplyClusterQuery(absl::string_view query, ConnectOptions& options) {
  std::vector<Setting> settings = ClientSettings(options);
  settings.push_back({.name = "transport", .field = TransportField(options.transport)});
  settings.back().field.placeholder = "grpc or http2";
  return ApplyQuery(query, settings);
}

std::string DataPathWarning(absl::string_view path) {
  // A relative path from a file of settings follows that file's directory.
  const auto has_name_that_begins_with = [path](absl::string_view characters) {
    return std::ranges::any_of(characters, [path](char first) {
      return absl::StrContains(absl::StrCat("/", path), std::string{'/', first});
    });
  };
  const char* oddity = nullptr;
  if (absl::StrContains(path, " #") || absl::StrContains(path, "\t#")) {
    oddity = "has a # comment";
  } else if (absl::StripAsciiWhitespace(path) != path) {
    oddity = "begins or ends with a space";
  } else if (has_name_that_begins_with("\"'")) {
    oddity = "has a quote";
  } else if (has_name_that_begins_with("~$")) {
    oddity = "has an unexpanded ~ or $";
  } else {
    return "";
  }
  return absl::StrCat("data: ", JsonString(path), " ", oddity,
                      ", which counts as part of the directory's name. If that is a mistake, stop "
                      "the member, move the directory, and correct the setting");
}

}  // namespace tenure::config
