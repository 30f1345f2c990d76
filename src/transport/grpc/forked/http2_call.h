// The client side of one gRPC call over HTTP/2. The class does no I/O: the caller reads and writes
// the socket. It is for forked processes, which cannot use gRPC's library.
#ifndef TENURE_TRANSPORT_GRPC_FORKED_HTTP2_CALL_H_
#define TENURE_TRANSPORT_GRPC_FORKED_HTTP2_CALL_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure::grpc_transport {

class Http2Call {
 public:
  // `method`: "/package.Service/Method". `authority`: the server's "host:port".
  Http2Call(absl::string_view method, absl::string_view authority, bool tls,
            std::function<void(absl::string_view message)> on_message);
  Http2Call(const Http2Call&) = delete;
  Http2Call& operator=(const Http2Call&) = delete;

  // Queues a message. Its bytes move to outgoing() as HTTP/2 flow control allows.
  void Send(absl::string_view message);

  // The bytes to write to the socket. Afterwards, pass the number of bytes written to Written().
  absl::string_view outgoing() const { return absl::string_view(outgoing_).substr(written_); }
  void Written(std::size_t bytes);

  // Processes bytes from the socket, and calls on_message for each complete message. An error means
  // that the call has ended, and says why.
  absl::Status Receive(absl::string_view bytes);

 private:
  void Begin(absl::string_view method, absl::string_view authority, bool tls);
  // Appends nghttp2's pending output to outgoing().
  void Collect();
  std::size_t PopUnsent(char* to, std::size_t room);
  void OnHeader(absl::string_view name, absl::string_view value);
  // False if the data has a compressed, oversized or malformed gRPC message.
  bool OnData(absl::string_view data);

  const std::function<void(absl::string_view message)> on_message_;
  std::string outgoing_;
  std::size_t written_ = 0;
  std::string unsent_;  // messages that wait for HTTP/2 flow control
  std::size_t sent_ = 0;
  std::string message_;  // the incomplete message being received
  int end_code_ = 0;     // the gRPC status code from the server's grpc-status header
  std::string end_message_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_FORKED_HTTP2_CALL_H_
