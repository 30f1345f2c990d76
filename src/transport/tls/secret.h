// Turns a cluster's shared secret into the inputs of mutual TLS (docs/operate/security.md).
//
// Each process derives the same certificate authority from the secret, and lets that sign a fresh
// key of its own. So the secret never crosses the network, and recorded traffic stays unreadable if
// the secret leaks later. The derivation is part of the protocol, because processes of different
// releases must get the same authority:
// - Its key is on P-256. HKDF-SHA256 (RFC 5869) expands the secret to 384 bits, and FIPS 186-5,
//   A.2.1 makes the key from those.
// - Its name has 64 other bits from HKDF, so that a process can trust several secrets at once.
//
// A member shows its certificate to anyone who connects. An attacker can test guesses of the secret
// against that signature. So a secret must have 256 random bits, and cannot be a password.
#ifndef TENURE_TRANSPORT_TLS_SECRET_H_
#define TENURE_TRANSPORT_TLS_SECRET_H_

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "transport/tls/certificate.h"

namespace tenure::net {

using Secret = std::array<unsigned char, 32>;

inline constexpr std::size_t kSecretsMax = 16;
// A member's certificate has the DNS name NAME.DOMAIN. The secret tells clusters apart, so all have
// the same DOMAIN.
inline constexpr char kDomainOfSecrets[] = ".tenure";

// Parses a file with one secret in each line, in hexadecimal digits. It ignores white space and
// byte-order marks. Never empty. kInvalidArgument continues a sentence that begins with the file's
// name, and repeats nothing of the content.
absl::StatusOr<std::vector<Secret>> SecretsIn(absl::string_view file);

// Whether the certificate says that the authority of some secret has issued it. Anybody can claim
// that, so this only serves to word an error.
bool ClaimsSecret(X509* certificate);

// Cheap to copy, and thread-safe. Errors are kInternal, with OpenSSL's reason.
class SecretAuthority {
 public:
  // Takes about a millisecond. Two results for one secret differ only in their certificates' serial
  // numbers and signatures.
  static absl::StatusOr<SecretAuthority> Derive(const Secret& secret);

  const Secret& secret() const { return secret_; }
  const std::shared_ptr<X509>& certificate() const { return certificate_; }

  // Makes a fresh key, and a certificate that never expires. `member` is NAME.DOMAIN. If it is
  // empty, the certificate is a client's, and has no name. No process checks `host`, which is the
  // member's listed one. But gRPC logs an error if a caller names a host that the certificate lacks
  // (ssl_server_handshaker_factory_servername_callback in ssl_transport_security.cc).
  absl::StatusOr<KeyPair> Issue(const std::string& member, const std::string& host = "") const;

 private:
  SecretAuthority() = default;

  Secret secret_ = {};
  std::shared_ptr<EVP_PKEY> key_;
  std::shared_ptr<X509> certificate_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_SECRET_H_
