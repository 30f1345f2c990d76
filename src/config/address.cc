#include "config/address.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace tenure::config {

absl::Status RefusePassword(absl::string_view uri) {
  // A password may contain a ?, and only the value of a setting may contain an @.
  if (!absl::StrContains(uri.substr(0, uri.find('=', uri.find('?'))), '@')) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a password does not belong in the URI: give ?user=NAME&password_file=FILE for etcd://, or "
      "?bearer_token_file=FILE for tenure://");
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
