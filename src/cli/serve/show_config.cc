// tenure serve --show-config: prints the settings, and checks them as a start would. It binds no
// port and writes no file, so it can run beside the member.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/cluster_list.h"
#include "base/host_port.h"
#include "base/loopback.h"
#include "base/tls_settings.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/serve_options.h"
#include "cli/io/print.h"
#include "config/config_file.h"
#include "member/access/permissions.h"
#include "member/access/rule_file.h"
#include "monitoring/http/http_service.h"
#include "transport/net/host_lookup.h"
#include "transport/net/local_users.h"
#include "transport/streams/transport_options.h"
#include "transport/tls/tls.h"

namespace tenure::cli {
namespace {

absl::Status CheckCertificates(const MemberOptions& member) {
  const absl::StatusOr<std::shared_ptr<net::Tls>> tls = net::Tls::Load(TlsFilesOf(member));
  if (!tls.ok() || *tls == nullptr) return tls.status();
  return (*tls)->BeginAs(member.id);
}

// The start looks at the socket that it has bound. A name without an address fails only then.
absl::Status CheckListener(const MemberOptions& member) {
  const std::vector<Peer> members = ParseClusterList(member.cluster).value_or(std::vector<Peer>());
  const auto self = std::ranges::find(members, member.id, &Peer::name);
  if (self == members.end()) return absl::OkStatus();
  const std::string listen = net::AddressToBind(self->address, member.listen);
  const auto is_loopback = [&listen] {
    const net::Addresses found = net::LookUp(listen);
    return !found.ok() || IsLoopback(found->front());
  };
  absl::Status first = !HostPort(listen).host.empty() && is_loopback()
                           ? absl::OkStatus()
                           : net::CheckBeyondLoopback(TlsFilesOf(member), listen);
  std::vector<std::string> listed;
  for (const Peer& peer : members) listed.push_back(peer.address);
  first.Update(net::CheckListed(TlsFilesOf(member), listed));
  return first;
}

absl::Status CheckRuleFile(const MemberOptions& member) {
  if (member.permissions.empty()) return absl::OkStatus();
  if (absl::Status can = CheckCanEnforceRules(TlsFilesOf(member)); !can.ok()) return can;
  const absl::StatusOr<std::string> rules = member::ReadRulesAtStart(member.permissions);
  if (!rules.ok()) return rules.status();
  const absl::Status valid = member::Permissions::Parse(*rules).status();
  if (valid.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("permissions: ", member.permissions, ", ", valid.message()));
}

// Whether this user could write `path`, or create it if it is missing.
absl::Status CheckWritable(const char* name, const std::string& path, bool directory) {
  if (path.empty()) return absl::OkStatus();
  std::filesystem::path target = path;
  if (directory && !target.has_filename()) target = target.parent_path();  // "data/"
  std::error_code error;
  if (!std::filesystem::exists(target, error)) {
    target = target.parent_path() / ".";
  } else if (std::filesystem::is_directory(target, error) != directory) {
    return absl::InvalidArgumentError(
        absl::StrCat(name, ": '", path, directory ? "' is not a directory" : "' is a directory"));
  }
  if (access(target.c_str(), W_OK) == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(name, ": cannot write '", path, "': ", std::generic_category().message(errno)));
}

absl::Status CheckAsAtStart(const ServeOptions& options) {
  const MemberOptions& member = options.replica.member;
#ifndef TENURE_WITH_HTTP2
  if (member.transport == TransportKind::kHttp2) {
    return absl::InvalidArgumentError("transport: this build has no http2 part");
  }
#endif
#ifndef TENURE_WITH_SQLITE
  if (!member.data.empty())
    return absl::InvalidArgumentError("data: this build has no SQLite part");
#endif
  absl::Status first = ValidateMemberOptions(member);
  first.Update(CheckRuleFile(member));
  if (!options.http.empty()) first.Update(monitoring::HttpService::Check(options.http));
  first.Update(CheckCertificates(member));
  first.Update(CheckListener(member));
  first.Update(net::IdsOfUsers(member.local_users).status());
  first.Update(CheckWritable("audit-log", options.audit_log, /*directory=*/false));
  first.Update(CheckWritable("data", member.data, /*directory=*/true));
  return first;
}

}  // namespace

int RunShowConfig(const ServeFlags& flags) {
  ServeOptions options = OptionsOf(flags);
  const absl::StatusOr<std::string> file =
      config::FormatConfigFile(ServeSettings(options), flags.values);
  // Prints settings that fail the checks too, because their sources show what to correct.
  const int printed = file.ok() ? ExitStatusFor(Print("serve", *file)) : kExitOk;
  const absl::Status valid = file.ok() ? CheckAsAtStart(options) : file.status();
  if (valid.ok()) return printed;
  Complain("serve", valid.message());
  return kExitUsage;
}

}  // namespace tenure::cli
