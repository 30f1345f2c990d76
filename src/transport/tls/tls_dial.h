// The TLS state of one outgoing connection.
#ifndef TENURE_TRANSPORT_TLS_TLS_DIAL_H_
#define TENURE_TRANSPORT_TLS_TLS_DIAL_H_

#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "tenure/types.h"
#include "transport/tls/certificate.h"
#include "transport/tls/tls.h"
#include "transport/tls/trust.h"

namespace tenure::net {

struct TlsRefusal {
  // kPermissionDenied with the cause, or OK if neither side's TLS refused the other.
  absl::Status why;
  bool plain_text = false;  // the server has no TLS
};

// Thread-safe.
class TlsDial {
 public:
  // Accepts only a server that is certified as `member`, or as `host` if `member` is empty. With
  // a secret, `host` is not checked. In a client, the constructor also reads the TLS files again.
  TlsDial(std::shared_ptr<const Tls> tls, const std::string& host, const std::string& member = "");

  const Tls& tls() const { return *tls_; }
  // Call during the handshake, with the server's certificate and its issuers. Refusal() repeats an
  // error.
  absl::Status Verify(const Chain& presented);

  // Call after a connection has failed, with OpenSSL's or gRPC's message in `error`.
  TlsRefusal Refusal(absl::string_view error) const;

  // Call regularly while the connection is open. Checks at most once a second. kUnavailable: the
  // server's certificate has expired, was revoked, or lost its trusted authority, so connect again.
  // The same goes if this process now signs with another secret. A client with a secret or with
  // revocation lists reads its files again here.
  absl::Status Recheck(Instant now);

 private:
  const std::shared_ptr<const Tls> tls_;
  const Requirements requirements_;
  Chain own_;  // this process's certificate at the start

  mutable std::mutex mutex_;
  absl::Status verdict_;
  Chain server_;
  Instant recheck_at_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TLS_DIAL_H_
