// The TLS settings as one value, and the conversions from and to the public structs that have them:
// MemberOptions, TransportOptions, ConnectOptions and TransportSecurity.
#ifndef TENURE_BASE_TLS_SETTINGS_H_
#define TENURE_BASE_TLS_SETTINGS_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/toggle.h"

namespace tenure {

// Paths of files that are read again while the process runs. transport/tls/pem.h lists their
// formats.
struct TlsFiles {
  // Whether any of the paths is set, apart from `secret`.
  bool HasCertificateFiles() const {
    return !cert.empty() || !key.empty() || !ca.empty() || !crl.empty() || !member_ca.empty();
  }
  bool UsesTls() const { return !secret.empty() || HasCertificateFiles(); }
  bool RejectsPlainText() const { return required.value_or(UsesTls()); }

  std::string cert = {};  // this process's certificate, and any intermediates
  std::string key = {};   // the private key of this process's certificate
  std::string ca = {};    // the authorities that are trusted
  Toggle required = {};
  bool by_token = false;  // the process has a bearer token, so it needs no certificate
  std::string crl = {};   // revocation lists; optional
  // Optional: the authorities that certify members; `ca` then certifies only clients.
  std::string member_ca = {};
  std::string secret = {};  // in place of all the other files (transport/tls/secret.h)
};

using TlsPath = std::string TlsFiles::*;

// Calls `visit(name, path, field)` for each field of `options` that names a TLS file. `path` is the
// same setting in TlsFiles.
template <typename Options, typename Visit>
void ForEachTlsPath(Options& options, Visit visit) {
  visit("secret_file", &TlsFiles::secret, options.secret_file);
  visit("tls_cert", &TlsFiles::cert, options.tls_cert);
  visit("tls_key", &TlsFiles::key, options.tls_key);
  visit("tls_ca", &TlsFiles::ca, options.tls_ca);
  if constexpr (requires { options.tls_member_ca; })
    visit("tls_member_ca", &TlsFiles::member_ca, options.tls_member_ca);
  visit("tls_crl", &TlsFiles::crl, options.tls_crl);
}

template <typename Options>
TlsFiles TlsFilesOf(const Options& options) {
  TlsFiles files = {.required = options.require_tls};
  ForEachTlsPath(options, [&files](const char* /*name*/, TlsPath path, const std::string& field) {
    files.*path = field;
  });
  if constexpr (requires { options.bearer_token_file; })
    files.by_token = !options.bearer_token_file.empty();
  return files;
}

// Fills each empty path of `options` from `files`.
template <typename Options>
void InheritTlsPaths(Options& options, const TlsFiles& files) {
  ForEachTlsPath(options, [&files](const char* /*name*/, TlsPath path, std::string& field) {
    if (field.empty()) field = files.*path;
  });
}

// Also takes over `required` if `options` has not set it, or if `files` turns it on.
template <typename Options>
void InheritTlsFiles(Options& options, const TlsFiles& files) {
  InheritTlsPaths(options, files);
  if (!options.require_tls.is_set() || files.required.value_or(false))
    options.require_tls = files.required;
}

// The files with which a member's process connects as a client. A client verifies only members, so
// it trusts their authority.
inline TlsFiles AsClient(TlsFiles files) {
  if (!files.member_ca.empty()) files.ca = std::exchange(files.member_ca, "");
  return files;
}

// `text` with "..." in place of each word that may be a secret, for a message that repeats input.
std::string HideSecrets(absl::string_view text);

// kInvalidArgument if `path` names no file and seems to be a secret itself. Call this before any
// message repeats the path. The message continues "secret_file: ".
absl::Status CheckIsNoSecret(const std::string& path);

// kInvalidArgument if a member with these files cannot enforce `permissions`.
absl::Status CheckCanEnforceRules(const TlsFiles& files);

}  // namespace tenure

#endif  // TENURE_BASE_TLS_SETTINGS_H_
