// A handshake of a member with itself, in memory.
#ifndef TENURE_TRANSPORT_TLS_TRIAL_HANDSHAKE_H_
#define TENURE_TRANSPORT_TLS_TRIAL_HANDSHAKE_H_

#include <openssl/x509.h>

#include "absl/status/status.h"

namespace tenure::net {

// kInvalidArgument if a server cannot speak TLS 1.3 with this certificate and the system's settings
// (config(5ssl), system_default). gRPC's server would then fall back to TLS 1.2. Thread-safe.
absl::Status TryTls13Handshake(X509* certificate, EVP_PKEY* key);
// Whether those settings leave out P-256, the only group of gRPC's server. Takes a millisecond.
bool LacksP256(X509* certificate, EVP_PKEY* key);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TRIAL_HANDSHAKE_H_
