// A TCP connection without gRPC, optionally with TLS.
#ifndef TENURE_TRANSPORT_GRPC_FORKED_SOCKET_H_
#define TENURE_TRANSPORT_GRPC_FORKED_SOCKET_H_

#include <openssl/ssl.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/types.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_dial.h"

namespace tenure::grpc_transport {

// All calls are non-blocking. Errors are kUnavailable, or kPermissionDenied if one side's TLS
// refuses the other.
class Socket {
 public:
  // Begins to connect to an IP address with its port, such as "[::1]:7400". With `tls`, the
  // server's certificate must be valid for `host`.
  static absl::StatusOr<std::unique_ptr<Socket>> Connect(const std::string& address,
                                                         std::shared_ptr<const Tls> tls,
                                                         const std::string& host);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // Sets TCP_USER_TIMEOUT: the connection ends if sent data stays unacknowledged for `time`.
  void SetUserTimeout(absl::Duration time) const;

  int descriptor() const { return descriptor_; }
  // Whether the TCP connection was established. Call when poll(2) reports the socket as writable.
  absl::Status Connected() const;

  // Both return the number of bytes transferred, or 0 if the call would block.
  absl::StatusOr<std::size_t> Write(absl::string_view bytes);
  absl::StatusOr<std::size_t> Read(char* bytes, std::size_t size);
  // Call regularly. Fails once the server's certificate is no longer valid (TlsDial::Recheck).
  absl::Status Recheck(Instant now) {
    return dial_ == nullptr ? absl::OkStatus() : dial_->Recheck(now);
  }
  // True if the socket's send buffer was full. The caller should then wait for POLLOUT before the
  // next Write or Read. (With TLS, a Read may have to write too.)
  bool full() const { return full_; }

 private:
  explicit Socket(int descriptor) : descriptor_(descriptor) {}
  absl::Status BeginTls(std::shared_ptr<const Tls> tls, const std::string& host);
  // Converts the result of send, recv, SSL_write or SSL_read to a byte count or an error. Returns 0
  // if the call would block.
  absl::StatusOr<std::size_t> Outcome(std::ptrdiff_t done) const;

  const int descriptor_;
  std::shared_ptr<TlsDial> dial_;  // null: plain text
  Owned<SSL, SSL_free> ssl_;
  bool full_ = false;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_FORKED_SOCKET_H_
