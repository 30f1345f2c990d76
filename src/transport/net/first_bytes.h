// Detects a connection's protocol from the first bytes that the client sends.
#ifndef TENURE_TRANSPORT_NET_FIRST_BYTES_H_
#define TENURE_TRANSPORT_NET_FIRST_BYTES_H_

#include <cstddef>

#include "absl/strings/string_view.h"

namespace tenure::net {

enum class Protocol {
  kUnknownYet,
  kPlainText,
  kTls13,
  // TLS 1.3 without a key share for P-256, the only group that gRPC's servers support
  // (kSslEcCurveNames in ssl_transport_security.cc). The server will ask for a second hello (RFC
  // 8446, 4.1.4).
  kTls13TwoHellos,
  kOlderTls,
  kInvalidTls,
};

// A ClientHello that is still incomplete after this many bytes is kInvalidTls.
inline constexpr std::size_t kFirstBytesMax = 20 << 10;
// The TLS record that the member sends to a client that does not offer TLS 1.3: the fatal alert
// protocol_version (RFC 8446, 6).
inline constexpr absl::string_view kVersionAlert("\x15\x03\x03\x00\x02\x02\x46", 7);

// Classifies a connection by the bytes received so far. Thread-safe.
//
// This also enforces TLS 1.3. gRPC 1.51 accepts TLS 1.2, and its C++ options cannot change that.
// But gRPC chooses the newest version that a client offers. So a member gives its server only the
// TLS connections that offer TLS 1.3, and checks that it can speak that (tls/trial_handshake.h).
Protocol DetectProtocol(absl::string_view first_bytes);

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_NET_FIRST_BYTES_H_
