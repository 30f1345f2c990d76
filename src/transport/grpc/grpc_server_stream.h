// A ServerStream on gRPC's library.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_SERVER_STREAM_H_
#define TENURE_TRANSPORT_GRPC_GRPC_SERVER_STREAM_H_

#include <grpcpp/generic/async_generic_service.h>

#include <string>

#include "transport/grpc/known_issuers.h"
#include "transport/grpc/rpc_stream.h"
#include "transport/net/acceptor.h"
#include "transport/streams/server_stream.h"

namespace tenure::net {

class GrpcServerStream final
    : public RpcStream<ServerStream, ::grpc::GenericServerAsyncReaderWriter> {
 public:
  // All of these must outlive the streams' calls.
  struct Source {
    GrpcLoop* loop;
    ::grpc::AsyncGenericService* service;
    Acceptor* acceptor;
    const KnownIssuers* issuers;
    Owner* owner;
  };

  // Asks gRPC for incoming streams, and returns at once. The owner gets each stream, for as long as
  // it is serving.
  static void Accept(const Source& source);

  explicit GrpcServerStream(const Source& source)
      : RpcStream(source.loop, source.owner), source_(source) {}

  const std::string& method() const override { return context_.method(); }
  void Begin() override { Open(&call_); }
  Chain presented() const override;
  void Abandon() override;

 private:
  void OnAccepted(bool ok);
  void OnBroken() override;
  void OnLastWritten() override;
  void Finish() override;
  void Cancel() override { context_.TryCancel(); }
  void OnFinished();

  const Source source_;
  ::grpc::GenericServerContext context_;
  ::grpc::GenericServerAsyncReaderWriter call_{&context_};
  bool accepted_ok_ = false;
  bool finishing_ = false;
  bool finished_done_ = false;
  Tag accepted_{[this](bool ok) { OnAccepted(ok); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_GRPC_GRPC_SERVER_STREAM_H_
