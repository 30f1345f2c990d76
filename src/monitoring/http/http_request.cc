#include "monitoring/http/http_request.h"

#include <event2/http.h>

#include <cstddef>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/require.h"
#include "transport/net/resolver.h"

namespace tenure::monitoring {
namespace {

// Splits at the first `separator`. Without one, the second part is empty.
std::pair<absl::string_view, absl::string_view> SplitOnce(absl::string_view text, char separator) {
  const std::size_t at = text.find(separator);
  if (at == absl::string_view::npos) return {text, ""};
  return {text.substr(0, at), text.substr(at + 1)};
}

}  // namespace

std::string PercentDecoded(absl::string_view text, bool plus_is_space) {
  std::size_t size = 0;
  char* const bytes = evhttp_uridecode(std::string(text).c_str(), plus_is_space ? 1 : 0, &size);
  Require(bytes != nullptr, "libevent gets memory");
  std::string decoded(bytes, size);
  std::free(bytes);
  return decoded;
}

// evhttp_parse_query_str rejects a key without a value, and cuts a value at "%00".
std::map<std::string, std::string> ParseQuery(absl::string_view query) {
  std::map<std::string, std::string> parsed;
  for (const absl::string_view pair : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const auto [key, value] = SplitOnce(pair, '=');
    parsed.emplace(PercentDecoded(key, /*plus_is_space=*/true),
                   PercentDecoded(value, /*plus_is_space=*/true));
  }
  return parsed;
}

std::string TokenIn(absl::string_view authorization) {
  const auto [scheme, rest] = SplitOnce(authorization, ' ');
  const absl::string_view credentials = absl::StripAsciiWhitespace(rest);
  if (absl::EqualsIgnoreCase(scheme, "Bearer")) return std::string(credentials);
  std::string user_and_password;
  if (!absl::EqualsIgnoreCase(scheme, "Basic") ||
      !absl::Base64Unescape(credentials, &user_and_password)) {
    return "";
  }
  return std::string(absl::StripTrailingAsciiWhitespace(SplitOnce(user_and_password, ':').second));
}

bool NeedsNoNameServer(absl::string_view host) {
  if (absl::StartsWith(host, "[") && absl::EndsWith(host, "]"))
    host = host.substr(1, host.size() - 2);
  return host.empty() || net::IsIpAddress(std::string(host)) ||
         absl::EqualsIgnoreCase(host, "localhost") || absl::EndsWithIgnoreCase(host, ".localhost");
}

}  // namespace tenure::monitoring
