#include "member/applied_options.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/tls_settings.h"

namespace tenure::member {
namespace {

// The first TLS setting that `options` have and the transport has not applied, or null.
const char* IgnoredSetting(const MemberOptions& options, const TlsFiles& applied) {
  const char* ignored = options.require_tls && !applied.required ? "require_tls" : nullptr;
  ForEachTlsPath(options, [&](const char* name, TlsPath path, const std::string& wanted) {
    if (ignored == nullptr && !wanted.empty() && wanted != applied.*path) ignored = name;
  });
  return ignored;
}

}  // namespace

absl::Status CheckApplied(const MemberOptions& options, const Transport& transport) {
  const std::optional<TransportSecurity> applied = transport.security();
  if (!applied.has_value()) return absl::OkStatus();
  if (const char* const ignored = IgnoredSetting(options, TlsFilesOf(*applied))) {
    return absl::InvalidArgumentError(absl::StrCat(
        "MemberOptions::", ignored, " has no effect, because the transport ",
        applied->in_process ? "is within this process and has no TLS: leave it out"
                            : "has another setting: give the same in TransportOptions"));
  }
  if (!options.permissions.empty() && !applied->require_tls && !applied->in_process) {
    return absl::InvalidArgumentError(
        "permissions need require_tls: they are for names in certificates, and over plain text "
        "anybody could claim to be a member");
  }
  return absl::OkStatus();
}

}  // namespace tenure::member
