#include "backends/etcd/uri.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "config/address.h"
#include "config/client_settings.h"

namespace tenure::etcd {
namespace {

using Pair = std::pair<absl::string_view, absl::string_view>;

std::vector<config::Setting> UriSettings(ConnectOptions& options) {
  const auto parse_tokens = [&options](absl::string_view text) {
    options.etcd_tokens = text == "etcd";
    return options.etcd_tokens ? absl::OkStatus() : absl::InvalidArgumentError("write etcd");
  };
  std::vector<config::Setting> settings = config::ClientSettings(options);
  settings.push_back({.name = "user", .field = config::TextField(options.user, "NAME")});
  settings.push_back({.name = "password-file", .field = config::PathField(options.password_file)});
  settings.push_back({.name = "tokens", .field = {.placeholder = "etcd", .parse = parse_tokens}});
  return settings;
}

}  // namespace

absl::StatusOr<EtcdUri> ParseEtcdUri(absl::string_view uri, ConnectOptions defaults) {
  constexpr absl::string_view kShape = "write etcd://host:port,host:port/PREFIX";
  uri = absl::StripAsciiWhitespace(uri);
  if (!absl::ConsumePrefix(&uri, "etcd://"))
    return absl::InvalidArgumentError(absl::StrCat("this is no URI of an etcd: ", kShape));
  const Pair query = absl::StrSplit(uri, absl::MaxSplits('?', 1));
  const Pair path = absl::StrSplit(query.first, absl::MaxSplits('/', 1));
  if (absl::StrContains(query.first, "://") || absl::StrContains(path.second, ','))
    return absl::InvalidArgumentError(absl::StrCat(
        "give the endpoints without http:// or https://, and the prefix once: ", kShape));
  if (absl::Status plain = config::RefusePassword(uri); !plain.ok()) return plain;
  EtcdUri parsed{.options = std::move(defaults)};
  if (absl::Status valid = config::ApplyQuery(query.second, UriSettings(parsed.options));
      !valid.ok())
    return valid;
  parsed.endpoints = config::SplitEndpoints(path.first);
  if (!path.second.empty()) parsed.options.prefix = std::string(path.second);
  return parsed;
}

}  // namespace tenure::etcd
