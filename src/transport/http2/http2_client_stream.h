// A ClientStream on nghttp2.
#ifndef TENURE_TRANSPORT_HTTP2_HTTP2_CLIENT_STREAM_H_
#define TENURE_TRANSPORT_HTTP2_HTTP2_CLIENT_STREAM_H_

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "transport/http2/epoll_loop.h"
#include "transport/http2/http2_stream.h"
#include "transport/streams/client_stream.h"

namespace tenure::net {

class Http2ClientStream final : public Http2Stream<ClientStream> {
 public:
  Http2ClientStream(EpollLoop* loop, ClientStreamSettings settings)
      : Http2Stream(loop, std::move(settings)), epoll_loop_(loop) {}

  std::uint64_t bytes_received() const override {
    return call() == nullptr ? 0 : call()->received_bytes;
  }

 private:
  void Dial(const std::string& target) override;
  absl::Status StartConnection(const std::string& target);
  void Cancel() override;
  void OnWatch(absl::Duration interval) override;
  void OnInput() override;

  EpollLoop* const epoll_loop_;
  std::uint64_t bytes_seen_ = 0;  // the connection's received bytes at the previous OnWatch
  absl::Duration idle_for_;
  bool pinged_ = false;  // a ping was sent during this silence
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HTTP2_HTTP2_CLIENT_STREAM_H_
