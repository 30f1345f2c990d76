#include "config/address.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/host_port.h"
#include "base/text.h"

namespace tenure::config {

absl::Status RefusePassword(absl::string_view uri) {
  // A password may contain a ?, and only the value of a setting may contain an @.
  if (!absl::StrContains(uri.substr(0, uri.find('=', uri.find('?'))), '@')) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a password does not belong in the URI: give ?user=NAME&password_file=FILE for etcd://, "
      "?token_file=FILE for k8s://, or ?bearer_token_file=FILE for tenure://");
}

bool IsOtherStore(absl::string_view address) {
  const std::size_t end = address.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789");
  const absl::string_view scheme = address.substr(0, end);
  return !scheme.empty() && absl::StartsWith(address.substr(scheme.size()), "://") &&
         scheme != "tenure" && scheme != "dns" && scheme != "unix";
}

std::optional<std::string> NameOfReplicas(absl::string_view uri) {
  if (!absl::ConsumePrefix(&uri, "dns://") || absl::StartsWith(uri, "/")) return std::nullopt;
  return std::string(absl::StripSuffix(uri.substr(0, uri.find('?')), "/"));
}

absl::Status CheckNameOfReplicas(absl::string_view name) {
  if (HostPort(name).IsAddress()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "'dns://", Shown(name), "' is not one name with a port: write it as dns://shop-peers:7400"));
}

std::vector<std::string> SplitEndpoints(absl::string_view list) {
  std::vector<std::string> endpoints;
  for (absl::string_view endpoint : absl::StrSplit(list, ',')) {
    endpoint = absl::StripAsciiWhitespace(endpoint);
    absl::ConsumePrefix(&endpoint, "tenure://");
    absl::ConsumeSuffix(&endpoint, "/");
    if (!endpoint.empty()) endpoints.emplace_back(endpoint);
  }
  return endpoints;
}

}  // namespace tenure::config
