// Reads names, dates and strength from X.509 certificates. All functions are thread-safe.
#ifndef TENURE_TRANSPORT_TLS_CERTIFICATE_H_
#define TENURE_TRANSPORT_TLS_CERTIFICATE_H_

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/require.h"

namespace tenure::net {

template <typename T, void (*kFree)(T*)>
struct Deleter {
  void operator()(T* object) const { kFree(object); }
};
template <typename T, void (*kFree)(T*)>
using Owned = std::unique_ptr<T, Deleter<T, kFree>>;

// A certificate, followed by those of its issuers. Cheap to copy.
using Chain = std::vector<std::shared_ptr<X509>>;

// A further reference to a certificate that OpenSSL owns.
inline std::shared_ptr<X509> Shared(X509* certificate) {
  Require(X509_up_ref(certificate) == 1, "OpenSSL counts references");
  return {certificate, X509_free};
}

// A process's own certificate with its key. Empty if the process has a bearer token instead.
struct KeyPair {
  Chain chain;
  std::shared_ptr<EVP_PKEY> key;
  std::string pem;  // the key and the chain
};

std::vector<std::string> DnsNames(X509* certificate);
// The names by which permission rules know a client: the certificate's DNS names and URIs, or its
// last common name if it has neither.
std::vector<std::string> ClientNames(X509* certificate);

// Returns "the certificate of NAME", for use in error messages.
std::string Describe(X509* certificate);
// Escapes and truncates a name for the log, because an untrusted party chose it.
std::string Printable(absl::string_view name);

absl::Time TimeOf(const ASN1_TIME* time);
// When the first of the certificates expires. The infinite future if there are none.
absl::Time FirstExpiry(const Chain& certificates);
// Formats `time` like "2030-01-31 12:00:00 UTC".
std::string DateOf(const ASN1_TIME* time);

// The next three functions each describe one kind of fault of a certificate in `chain`. They return
// "" if no certificate has that fault.
//
// The fault: a certificate has expired at `now`, or is not valid yet.
std::string OutOfDate(const Chain& chain, absl::Time now);
// The fault: at `now`, a certificate has less than a fifth of its lifetime left, and also less than
// 30 days.
std::string ExpiresSoon(const Chain& chain, absl::Time now);
// The fault: a certificate's key or signature is below OpenSSL's security level kSecurityLevel.
std::string TooWeak(const Chain& chain);

// The minimum strength of certificates. OpenSSL's level 2 means 112 bits of security: no MD5, no
// SHA-1, and RSA keys of at least 2048 bits (SSL_CTX_set_security_level(3)).
inline constexpr int kSecurityLevel = 2;

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_CERTIFICATE_H_
