#include "base/tls_settings.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"

namespace tenure {

std::string HideSecrets(absl::string_view text) {
  constexpr std::size_t kDigitsOfSecret = 64;
  std::string shown;
  while (!text.empty()) {
    const std::size_t digits =
        std::min(text.find_first_not_of("0123456789abcdefABCDEF"), text.size());
    const absl::string_view part = text.substr(0, std::max<std::size_t>(digits, 1));
    absl::StrAppend(&shown, digits >= kDigitsOfSecret ? "..." : part);
    text.remove_prefix(part.size());
  }
  return shown;
}

absl::Status CheckIsNoSecret(const std::string& path) {
  if (HideSecrets(path) == path || access(path.c_str(), F_OK) == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "this names no file, and seems to be the secret itself: give the path of a file that has it");
}

absl::Status CheckCanEnforceRules(const TlsFiles& files) {
  if (!files.secret.empty()) {
    return absl::InvalidArgumentError(
        "permissions do not work with secret_file, because whoever has the secret can act as a "
        "member: give certificates in its place (docs/operate/security.md)");
  }
  if (files.RejectsPlainText()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "permissions need require_tls, with tls_cert, tls_key and tls_ca: they are for names in "
      "certificates, and over plain text anybody could claim to be a member");
}

}  // namespace tenure
