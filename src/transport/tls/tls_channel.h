// TLS 1.3 for one connection, by OpenSSL. The class does no I/O: the caller moves the bytes. So a
// broken connection raises no SIGPIPE.
#ifndef TENURE_TRANSPORT_TLS_TLS_CHANNEL_H_
#define TENURE_TRANSPORT_TLS_TLS_CHANNEL_H_

#include <openssl/ssl.h>

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "transport/tls/certificate.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_dial.h"

namespace tenure::net {

// Errors are kUnavailable, with OpenSSL's reason as the message. Not thread-safe.
class TlsChannel {
 public:
  using Context = Owned<SSL_CTX, SSL_CTX_free>;

  // The settings that a server's channels share. The handshake accepts any certificate, or none:
  // Admission checks it afterwards, so that the other side can be told the reason for a refusal.
  static Context NewServerContext();
  // Both present the certificate that the Tls has now. A client's `dial` verifies the server.
  static absl::StatusOr<std::unique_ptr<TlsChannel>> ForServer(SSL_CTX* context, const Tls& tls);
  static absl::StatusOr<std::unique_ptr<TlsChannel>> ForClient(std::shared_ptr<TlsDial> dial,
                                                               const std::string& host);

  TlsChannel(const TlsChannel&) = delete;
  TlsChannel& operator=(const TlsChannel&) = delete;

  // Processes bytes from the socket, and passes the decrypted bytes to `on_plain`, in pieces that
  // fit into `scratch`. Stops at the first error. Appends the handshake's messages to `to_send`. A
  // client begins the handshake by a call without bytes.
  absl::Status Decrypt(absl::string_view received, absl::Span<char> scratch,
                       absl::FunctionRef<absl::Status(absl::string_view)> on_plain,
                       std::string* to_send);
  // Appends `plain`, encrypted, to `to_send`. Call only once established().
  absl::Status Encrypt(absl::string_view plain, std::string* to_send);
  // Appends the alert close_notify, which shows that no data was cut off (RFC 8446, 6.1). Appends
  // nothing before the handshake's end, after an error, and the second time.
  void SayGoodbye(std::string* to_send);

  bool established() const { return established_; }
  // On a server: the client's certificate and its issuers. Empty if it has presented none.
  Chain presented() const;

 private:
  TlsChannel() = default;
  absl::Status Begin(SSL_CTX* context, const Tls& tls);
  // A BIO that reads `input_` and appends to `output_`.
  static const BIO_METHOD* Method();

  std::shared_ptr<TlsDial> dial_;  // OpenSSL's callback refers to it; null on a server
  Owned<SSL, SSL_free> ssl_;
  bool established_ = false;
  bool ended_ = false;  // by SayGoodbye, or by an error after which SSL_shutdown(3) is forbidden
  // Valid during Decrypt and Encrypt.
  absl::string_view input_;
  std::string* output_ = nullptr;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_TLS_TLS_CHANNEL_H_
