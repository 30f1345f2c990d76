#include "backends/etcd/uri.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace tenure::etcd {
namespace {

using Pair = std::pair<absl::string_view, absl::string_view>;

constexpr std::pair<absl::string_view, std::string ConnectOptions::*> kTexts[] = {
    {"tls_cert", &ConnectOptions::tls_cert},
    {"tls_key", &ConnectOptions::tls_key},
    {"tls_ca", &ConnectOptions::tls_ca},
    {"user", &ConnectOptions::user},
    {"password_file", &ConnectOptions::password_file},
};

absl::Status Apply(const Pair& setting, ConnectOptions& options) {
  const auto [name, value] = setting;
  const auto* const text =
      std::find_if(std::begin(kTexts), std::end(kTexts),
                   [&setting](const auto& each) { return each.first == setting.first; });
  if (text != std::end(kTexts) && !value.empty()) {
    options.*text->second = std::string(value);
  } else if (name == "require_tls" && (value == "true" || value == "false")) {
    options.require_tls = value == "true";
  } else if (name == "tokens" && value == "etcd") {
    options.etcd_tokens = true;
  } else {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", name, value.empty() ? "" : "=...",
        "' is not a valid setting for etcd: after ?, give tls_cert=, tls_key=, tls_ca= or "
        "password_file= with a file, user=NAME, require_tls=true or tokens=etcd, separated by &"));
  }
  return absl::OkStatus();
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
  if (absl::StrContains(query.first, '@'))
    return absl::InvalidArgumentError(
        "a password does not belong in the URI: give ?user=NAME&password_file=FILE");
  EtcdUri parsed{.options = std::move(defaults)};
  for (const absl::string_view setting : absl::StrSplit(query.second, '&', absl::SkipEmpty())) {
    if (absl::Status valid =
            Apply(absl::StrSplit(setting, absl::MaxSplits('=', 1)), parsed.options);
        !valid.ok())
      return valid;
  }
  for (const absl::string_view endpoint : absl::StrSplit(path.first, ',', absl::SkipWhitespace()))
    parsed.endpoints.emplace_back(absl::StripAsciiWhitespace(endpoint));
  if (!path.second.empty()) parsed.options.prefix = std::string(path.second);
  return parsed;
}

}  // namespace tenure::etcd
