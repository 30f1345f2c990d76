#include "transport/http2/http2_server.h"

#include <sys/socket.h>

#include <cstddef>
#include <utility>

#include "base/descriptor.h"
#include "tenure/http2/transport.h"
#include "transport/http2/epoll_loop.h"
#include "transport/http2/http2_connection.h"
#include "transport/http2/http2_server_stream.h"
#include "transport/streams/stream_transport.h"
#include "transport/tls/tls_channel.h"

namespace tenure::net {
namespace {

class Http2Server final : public StreamServer {
 public:
  Http2Server(const TransportOptions& options, std::shared_ptr<Tls> tls)
      : max_frame_bytes_(options.max_frame_bytes),
        tls_(std::move(tls)),
        tls_context_(tls_ == nullptr ? nullptr : TlsChannel::NewServerContext()),
        loop_(Pacing::RulesFor(options.spin)) {}

  StreamLoop& loop() override { return loop_; }

  absl::Status Start() override {
    if (tls_ == nullptr || tls_context_ != nullptr) return absl::OkStatus();
    return absl::InternalError("OpenSSL did not create a context for TLS: check its configuration");
  }

  void Serve(Acceptor* /*acceptor*/, ServerStream::Owner* owner) override { owner_ = owner; }

  void HandOver(int socket, std::shared_ptr<Connection> accepted) override {
    loop_.Post([this, owned = Descriptor(socket), accepted = std::move(accepted)]() mutable {
      OnSocket(std::move(owned), accepted);
    });
  }

 private:
  void OnSocket(Descriptor socket, const std::shared_ptr<Connection>& accepted) {
    absl::StatusOr<std::unique_ptr<TlsChannel>> tls = std::unique_ptr<TlsChannel>();
    if (accepted->tls()) tls = TlsChannel::ForServer(tls_context_.get(), *tls_);
    const auto connection = std::make_shared<Http2Connection>(
        &loop_, [this, accepted](const std::shared_ptr<Http2Connection>& of,
                                 const std::shared_ptr<Http2Call>& call) {
          if (!owner_->serving()) return of->session().Reset(*call);
          std::make_shared<Http2ServerStream>(&loop_, owner_, max_frame_bytes_)
              ->Serve(of, call, accepted);
        });
    if (tls.ok()) return connection->Start(std::move(socket), *std::move(tls));
    shutdown(socket.get(), SHUT_RDWR);  // the acceptor has a duplicate
  }

  const std::size_t max_frame_bytes_;
  const std::shared_ptr<Tls> tls_;  // null: plain text
  const TlsChannel::Context tls_context_;
  ServerStream::Owner* owner_ = nullptr;
  EpollLoop loop_;
};

}  // namespace

std::unique_ptr<StreamServer> NewHttp2Server(const TransportOptions& options,
                                             const std::shared_ptr<Tls>& tls) {
  return std::make_unique<Http2Server>(options, tls);
}

}  // namespace tenure::net

namespace tenure::http2 {

std::unique_ptr<Transport> NewTransport(const TransportOptions& options) {
  return std::make_unique<net::StreamTransport>(options, net::NewHttp2Server);
}

}  // namespace tenure::http2
