// A ClientStream on gRPC's library.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_CLIENT_STREAM_H_
#define TENURE_TRANSPORT_GRPC_GRPC_CLIENT_STREAM_H_

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include <memory>
#include <string>
#include <utility>

#include "transport/grpc/rpc_stream.h"
#include "transport/streams/client_stream.h"

namespace tenure::net {

// Each stream has its own gRPC channel, so that streams do not share gRPC's reconnect back-off.
class GrpcClientStream final
    : public RpcStream<ClientStream, ::grpc::GenericClientAsyncReaderWriter> {
 public:
  GrpcClientStream(GrpcLoop* loop, ClientStreamSettings settings)
      : RpcStream(loop, std::move(settings)) {}

 private:
  void Dial(const std::string& target) override;
  void Cancel() override;
  void OnBroken() override;
  void OnStarted(bool ok);
  // Reads and drops the unread incoming frames, and then asks gRPC for the call's final status.
  void Drain();
  void OnFinished();

  // Replaced for each attempt to connect, as are `channel_` and `call_`.
  std::unique_ptr<::grpc::ClientContext> context_;
  std::shared_ptr<::grpc::Channel> channel_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> call_;
  ::grpc::Status status_;
  bool starting_ = false;  // an attempt to connect is under way
  bool finishing_ = false;
  ::grpc::ByteBuffer dropped_;
  Tag started_{[this](bool ok) { OnStarted(ok); }};
  Tag drained_{[this](bool more) { more ? Drain() : call_->Finish(&status_, &finished_); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_GRPC_CLIENT_STREAM_H_
