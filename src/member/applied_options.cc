#include "member/applied_options.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"

namespace tenure::member {

absl::Status CheckApplied(const MemberOptions& options, const Transport& transport) {
  const std::optional<TransportSecurity> applied = transport.security();
  if (!applied.has_value()) return absl::OkStatus();
  const auto differs = [](const std::string& wanted, const std::string& has) {
    return !wanted.empty() && wanted != has;
  };
  const char* const ignored = options.require_tls && !applied->require_tls   ? "require_tls"
                              : differs(options.tls_cert, applied->tls_cert) ? "tls_cert"
                              : differs(options.tls_key, applied->tls_key)   ? "tls_key"
                              : differs(options.tls_ca, applied->tls_ca)     ? "tls_ca"
                              : differs(options.tls_member_ca, applied->tls_member_ca)
                                  ? "tls_member_ca"
                              : differs(options.tls_crl, applied->tls_crl) ? "tls_crl"
                                                                           : nullptr;
  if (ignored != nullptr) {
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
