#include "member/applied_options.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/loopback.h"
#include "base/threadless_loop.h"
#include "base/tls_settings.h"

namespace tenure::member {
namespace {

// The first TLS setting that `options` have and the transport has not applied, or null.
const char* IgnoredSetting(const MemberOptions& options, const TlsFiles& applied) {
  const char* ignored =
      options.require_tls.value_or(false) && !applied.RejectsPlainText() ? "require_tls" : nullptr;
  ForEachTlsPath(options, [&](const char* name, TlsPath path, const std::string& wanted) {
    if (ignored == nullptr && !wanted.empty() && wanted != applied.*path) ignored = name;
  });
  return ignored;
}

// The test kit has no real network, so it takes the options for production without applying them.
bool IsSimulated(Transport& transport) { return !HasThread(transport.loop()); }

}  // namespace

absl::Status CheckApplied(const MemberOptions& options, Transport& transport) {
  const std::optional<TransportSecurity> applied = transport.security();
  if (!applied.has_value()) {
    if (options.secret_file.empty() || IsSimulated(transport)) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "MemberOptions::secret_file has no effect, because Transport::security does not report it: "
        "leave it out, and protect the transport in its own way");
  }
  if (const char* const ignored = IgnoredSetting(options, TlsFilesOf(*applied))) {
    return absl::InvalidArgumentError(absl::StrCat(
        "MemberOptions::", ignored, " has no effect, because the transport ",
        applied->in_process ? "is within this process and has no TLS: leave it out"
                            : "has another setting: give the same in TransportOptions"));
  }
  if (options.permissions.empty() || applied->in_process) return absl::OkStatus();
  return CheckCanEnforceRules(TlsFilesOf(*applied));
}

bool RequiresTls(const MemberOptions& options, const Transport& transport) {
  const std::optional<TransportSecurity> applied = transport.security();
  return applied.has_value() ? applied->require_tls : TlsFilesOf(options).RejectsPlainText();
}

bool FormsOnOrder(const MemberOptions& options, absl::Span<const Peer> members,
                  Transport& transport) {
  if (options.board != nullptr) return true;  // or each replica would found a cluster of its own
  const bool in_process =
      transport.security().value_or(TransportSecurity()).in_process || IsSimulated(transport);
  const bool on_loopback = std::ranges::all_of(members, IsLoopback, &Peer::address);
  return options.form_on_order.value_or(!options.assert_new && !in_process && !on_loopback);
}

}  // namespace tenure::member
