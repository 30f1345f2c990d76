#include "transport/grpc/grpc_server.h"

#include <grpcpp/ext/health_check_service_server_builder_option.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/server_posix.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "transport/grpc/credentials.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/grpc/grpc_server_stream.h"
#include "transport/grpc/tls_listener.h"

namespace tenure::net {
namespace {

// Every ServerBuilder begins with the plugins of the process, such as reflection and channelz. They
// would answer on the member's port, past its checks of TLS and permissions. Options come before
// the plugins' first use (UpdateServerBuilder in grpcpp/impl/server_builder_plugin.h).
class WithoutPlugins final : public ::grpc::ServerBuilderOption {
 public:
  void UpdateArguments(::grpc::ChannelArguments* /*arguments*/) override {}
  void UpdatePlugins(std::vector<std::unique_ptr<::grpc::ServerBuilderPlugin>>* plugins) override {
    plugins->clear();
  }
};

class GrpcServer final : public StreamServer {
 public:
  GrpcServer(const TransportOptions& options, std::shared_ptr<Tls> tls) : tls_(std::move(tls)) {
    ::grpc::ServerBuilder& builder = *builder_;
    builder.SetOption(std::make_unique<WithoutPlugins>());
    // Null turns the process's default health service off here. The member has its own.
    builder.SetOption(std::make_unique<::grpc::HealthCheckServiceServerBuilderOption>(nullptr));
    // The transport and its Acceptor check message sizes and timeouts, so gRPC's filters for them
    // are not needed.
    builder.AddChannelArgument("grpc.minimal_stack", 1);
    builder.AddChannelArgument("grpc.http2.lookahead_bytes", 4 << 20);
    builder.AddChannelArgument("grpc.max_concurrent_streams", 4);
    builder.AddChannelArgument("grpc.http2.min_ping_interval_without_data_ms", 500);
    builder.AddChannelArgument("grpc.http2.max_ping_strikes", 0);
    builder.AddChannelArgument(GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE, kReadChunkBytes);
    builder.RegisterAsyncGenericService(&service_);
    loop_ =
        std::make_unique<GrpcLoop>(Pacing::RulesFor(options.spin), builder.AddCompletionQueue());
  }

  StreamLoop& loop() override { return *loop_; }

  // gRPC reads the certificate when it builds the server, and then only once a second. So the build
  // waits until a certificate from a secret has the member's name.
  absl::Status Start() override {
    if (builder_.has_value()) {
      if (absl::Status listens = AddTlsListener(); !listens.ok()) return listens;
      server_ = builder_->BuildAndStart();  // no listening port: the acceptor listens
      builder_.reset();
    }
    if (server_ == nullptr) return absl::InternalError("gRPC did not start a server");
    return tls_listener_.has_value() ? TlsListener::CheckGrpc() : absl::OkStatus();
  }

  void Serve(Acceptor* acceptor, ServerStream::Owner* owner) override {
    GrpcServerStream::Accept({loop_.get(), &service_, acceptor, issuers_.get(), owner});
  }

  void HandOver(int socket, std::shared_ptr<Connection> connection) override {
    if (!connection->tls()) return ::grpc::AddInsecureChannelFromFd(server_.get(), socket);
    tls_listener_->Accept(socket);
  }

  // Cancels the remaining gRPC calls at once. Their completion events arrive on the loop.
  void Stop() override {
    if (server_ != nullptr) server_->Shutdown(gpr_inf_past(GPR_CLOCK_MONOTONIC));
  }

 private:
  absl::Status AddTlsListener() {
    if (tls_ == nullptr) return absl::OkStatus();
    if (!tls_->files().secret.empty() && tls_->PathOfOwn().empty()) {
      return absl::InvalidArgumentError(
          "secret_file: gRPC's library gets the member's certificate through /proc: mount that, or "
          "set the transport to http2");
    }
    tls_listener_.emplace(*builder_, ServerCredentialsOf(tls_, issuers_));
    return absl::OkStatus();
  }

  const std::shared_ptr<KnownIssuers> issuers_ = std::make_shared<KnownIssuers>();
  const std::shared_ptr<Tls> tls_;  // null: plain text
  ::grpc::AsyncGenericService service_;
  std::optional<::grpc::ServerBuilder> builder_{std::in_place};  // until Start
  std::unique_ptr<::grpc::Server> server_;
  std::optional<TlsListener> tls_listener_;  // refers to server_, so it must be destroyed first
  std::unique_ptr<GrpcLoop> loop_;
};

}  // namespace

std::unique_ptr<StreamServer> NewGrpcServer(const TransportOptions& options,
                                            const std::shared_ptr<Tls>& tls) {
  return std::make_unique<GrpcServer>(options, tls);
}

}  // namespace tenure::net
