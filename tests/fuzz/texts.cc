// Fuzzes text that people write: member lists, URIs, permission rules, configuration files,
// cron expressions and command lines. Also fuzzes the outcomes that `tenure once` stores, and the
// list of a process's control groups.
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/cluster_list.h"
#include "cli/flags/flags.h"
#include "cli/flags/serve_options.h"
#include "cli/supervisor/kept_output.h"
#include "config/config_file.h"
#include "config/limit_values.h"
#include "machine/limit_rules.h"
#include "member/access/permissions.h"
#include "member/usable_memory.h"
#include "open/takeover/file_content.h"
#include "open/takeover/processes.h"
#include "open/uri.h"
#include "tenure/schedule.h"
#include "tests/fuzz/target.h"

namespace tenure::fuzz {
namespace {

std::vector<std::string> ClusterListSeeds() {
  return {"n1=10.0.0.1:7400,n2=10.0.0.2:7400,n3=10.0.0.3:7400", "n1=[::1]:7400, n2=host.example:1",
          "a=localhost:65535"};
}

void ReadClusterList(absl::string_view text) {
  const auto members = ParseClusterList(text);
  if (!members.ok()) return;
  const std::string again = absl::StrJoin(*members, ",", [](std::string* list, const Peer& member) {
    absl::StrAppend(list, member.name, "=", member.address);
  });
  const auto back = ParseClusterList(again);
  Require(back.ok() && ClusterListDigest(*back) == ClusterListDigest(*members),
          "a member list round-trips");
  (void)MayMove(members->front().address, members->back().address);
}

std::vector<std::string> UriSeeds() {
  return {"10.0.0.1:7400,10.0.0.2:7400", "h:1/",
          "h:1?tls_cert=c&tls_key=k&tls_ca=a&require_tls=true", "h:1?bearer_token_file=t"};
}

void ReadUri(absl::string_view text) { (void)ParseClusterUri(text); }

std::vector<std::string> RuleSeeds() {
  const std::string rules =
      absl::StrCat("certificate orders use orders/ # a\r\ncertificate ops\toperate *\n", "token ",
                   std::string(64, 'a'), " break \xc3\xa4/");
  return {"certificate DNS:A.b, \"c d\" use,break a/*,'b/'\u00a0\ncertificate *.b use a,b", rules,
          "\xef\xbb\xbf" + rules};
}

void ReadRules(absl::string_view file) {
  const auto rules = member::Permissions::Parse(file);
  if (!rules.ok()) {
    return Require(rules.status().message().find('\n') == absl::string_view::npos,
                   "an error is one line");
  }
  const bool has_star = file.find('*') != absl::string_view::npos;
  Require(has_star || !rules->Check({.names = {"orders"}}, ListLocks{}).ok(),
          "only a * covers all names");
  Require(rules->digest() != 0, "rules have a digest");
  Require(!rules->Check({}, GetStatus{}).ok(), "no rule admits an unauthenticated client");
  (void)rules->Check({.names = {"orders"}}, AcquireLock{.name = "orders/1"});
}

// A fuzz input for this target is a whole command line, with NUL bytes between the arguments.
std::vector<std::string> CommandLineSeeds() {
  std::vector<std::string> seeds;
  for (const char* const words :
       {"lock a --wait=30s --ttl 1m --shared --lock-delay=1h --until-idle -- sh -c x",
        "lock -x --permits=1/4 --try -- true",
        "elect e --priority=7 --value=v --wait=inf -- true",
        "once k --lock=l --scope=s --fingerprint=f --outcomes=0,3 --retention=7d -- true",
        "serve --new",
        "serve --id=n1 --cluster=n1=h:1 --data=d --listen=:1 --election-timeout=300ms",
        "inspect key k --scope=s --json",
        "watch lock a --after=3",
        "value set v -1 --if-revision=3 --if-term=e:8",
        "history a --prefix --since=2026-03-01T03:10:00.5+01:00 --until=03:10 --last=5",
        "history --record=a/* --stop-recording=b --bytes=1MiB",
        "status --ready --endpoints=h:1",
        "break lock a --token=7 --reason=r --delay",
        "forget key k --timeout=5s",
        "help lock",
        "member add n1=h:1 --replace=n2",
        "member recover n1 --lost=n2,n3 --new",
        "backup - --timeout=5s",
        "restore f --data=d --id=n1 --cluster=n1=h:1 --revision-floor=7",
        "--version",
        "limit key_memory_bytes=8GiB keys=none ttl_max_ns=1d2h --json",
        "__complete break --reason x lock --to",
        "manual --date=2026-01-31",
        "completion zsh",
        "serve --limits=sessions=5,value_bytes=8KiB --log-bytes-max=1TiB"}) {
    seeds.push_back(absl::StrJoin(absl::StrSplit(words, ' '), absl::string_view("\0", 1)));
  }
  return seeds;
}

void ReadCommandLine(absl::string_view text) {
  if (absl::StrContains(text, "--config")) return;  // would read any file of this machine
  const cli::Invocation invocation = cli::ParseArguments(absl::StrSplit(text, '\0'), "h:1");
  if (const auto* const flags = std::get_if<cli::LimitFlags>(&invocation)) {
    for (const machine::LimitRule& rule : machine::LimitRules()) {
      const LimitUse use{std::string(rule.name), flags->limits.*rule.setting};
      if (use.limit == 0) continue;
      const auto back =
          config::ParseLimits({absl::StrCat(use.name, "=", config::FormatLimit(use))});
      Require(back.ok() && (*back).*rule.setting == use.limit, "a limit round-trips");
    }
  }
  const cli::Ending* const ending = std::get_if<cli::Ending>(&invocation);
  if (ending == nullptr || ending->status == 0) return;
  Require(ending->text.find('\n') == std::string::npos, "an error is one line");
}

std::vector<std::string> ConfigFileSeeds() {
  const std::string file =
      "# a\r\nID = n1\ncluster = 'n1=h:1, n2=[::1]:2' # b\ndata=\u201ca \"\"b\u201d\u00a0\nnew = "
      "Yes\n"
      "ttl_max = 1d2H\nlimits = keys=none,value_bytes=8KiB\nclock-drift-max = 1e-3\npriority=0x7\n";
  std::string little = "\xff\xfe", big = "\xfe\xff";
  for (const char c : absl::string_view("spin = 0\r\nlog-bytes-max = \"1GiB\"\r\n")) {
    little += {c, '\0'};
    big += {'\0', c};
  }
  return {file, "\xef\xbb\xbf" + file, little, big, "ttl-mx = 1s\n", "transport = http2\n; c\n[s]"};
}

// The file as --show-config prints it, if all sources were the default.
absl::StatusOr<std::string> Reprint(absl::string_view file) {
  cli::ServeOptions options;
  const std::vector<config::Setting> settings = cli::ServeSettings(options);
  const absl::StatusOr<config::Values> values = config::ParseConfigFile(file, "/etc/f", settings);
  const absl::Status status = values.ok() ? config::Apply(*values, settings) : values.status();
  if (!status.ok()) return status;
  return config::FormatConfigFile(settings, {});
}

void ReadConfig(absl::string_view file) {
  const absl::StatusOr<std::string> printed = Reprint(file);
  if (printed.ok()) return Require(Reprint(*printed) == printed, "a configuration round-trips");
  Require(!absl::StrContains(printed.status().message(), '\n'), "an error is one line");
  Require(absl::StartsWith(printed.status().message(), "/etc/f:"), "an error names its line");
}

std::vector<std::string> OutputSeeds() {
  return {cli::EncodeOutcome({.exit_status = 3, .written = 5, .output = "hello"}),
          cli::EncodeOutcome({.exit_status = 0, .written = 9, .output = "cut", .command = "a"})};
}

void ReadOutput(absl::string_view stored) {
  const auto outcome = cli::DecodeOutcome(stored);
  if (!outcome.ok()) return;
  const auto back = cli::DecodeOutcome(cli::EncodeOutcome(*outcome));
  Require(back.ok() && *back == *outcome, "an outcome round-trips");
}

std::vector<std::string> CronSeeds() {
  return {"0 3 * * MON-FRI", "*/15 0-23/2 1,15 jan-June 0,7", "@daily", "59\t23 29 2 */7",
          "* * 31 * sat-sun"};
}

void ReadCron(absl::string_view text) {
  const Schedule schedule = Cron(text, "Europe/Berlin");
  if (!schedule.status().ok())
    return Require(!absl::StrContains(schedule.status().message(), '\n'), "an error is one line");
  const absl::StatusOr<absl::Time> tick = schedule.After(absl::FromUnixSeconds(1'893'456'000));
  Require(tick.ok() && *tick != absl::InfiniteFuture(), "a valid expression fires");
}

std::vector<std::string> CgroupSeeds() { return {"4:cpu,memory:/docker/1\n0::/a/b\n0::/../c\n"}; }

void ReadCgroups(absl::string_view text) {
  for (const std::string& file : member::CgroupLimitFiles(text)) {
    Require(file.starts_with("/sys/fs/cgroup/") && file.find("/../") == std::string::npos,
            "only files of control groups are read");
  }
}

std::vector<std::string> SessionFileSeeds() {
  return {takeover::EncodeHeader({"boot", 1, 2}, {3, 4}) + takeover::EncodeSlot({5, {6, 7}}),
          "7 (a) S 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 1 21 22 23"};
}

void ReadSessionFile(absl::string_view bytes) {
  takeover::ParseProcessStat(bytes);
  if (!takeover::MayOverwrite(bytes)) return;
  const auto content = takeover::DecodeContent(bytes);
  if (!content.has_value()) return;
  std::string again = takeover::EncodeHeader(content->place, content->writer);
  for (const auto& slot : content->slots) again += takeover::EncodeSlot(slot);
  const auto back = takeover::DecodeContent(again);
  Require(back.has_value() && back->place == content->place && back->slots == content->slots,
          "a session file round-trips");
}

}  // namespace

const Target kClusterLists = {"cluster_lists", ClusterListSeeds, ReadClusterList};
const Target kUris = {"uris", UriSeeds, ReadUri};
const Target kRules = {"rules", RuleSeeds, ReadRules};
const Target kCommandLines = {"command_lines", CommandLineSeeds, ReadCommandLine};
const Target kConfigFiles = {"config_files", ConfigFileSeeds, ReadConfig};
const Target kOutputs = {"outputs", OutputSeeds, ReadOutput};
const Target kCronExpressions = {"cron_expressions", CronSeeds, ReadCron};
const Target kCgroups = {"cgroups", CgroupSeeds, ReadCgroups};
const Target kSessionFiles = {"session_files", SessionFileSeeds, ReadSessionFile};

}  // namespace tenure::fuzz
