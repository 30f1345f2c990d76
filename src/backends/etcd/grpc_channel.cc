#include "backends/etcd/grpc_channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/channel_arguments.h>

#include <deque>
#include <utility>

#include "base/host_port.h"
#include "transport/grpc/byte_buffers.h"

namespace tenure::etcd {
namespace {

const char* PathOf(Method method) {
  switch (method) {
    case Method::kTxn:
      return "/etcdserverpb.KV/Txn";
    case Method::kLeaseGrant:
      return "/etcdserverpb.Lease/LeaseGrant";
    case Method::kLeaseRevoke:
      return "/etcdserverpb.Lease/LeaseRevoke";
    // A stream with one message each way looks like a unary call on the wire. So each keep-alive
    // has a stream of its own, and its answer cannot be that of an earlier one.
    case Method::kLeaseKeepAlive:
      return "/etcdserverpb.Lease/LeaseKeepAlive";
    case Method::kLeaseTimeToLive:
      return "/etcdserverpb.Lease/LeaseTimeToLive";
    case Method::kAuthenticate:
      return "/etcdserverpb.Auth/Authenticate";
    case Method::kMemberList:
      return "/etcdserverpb.Cluster/MemberList";
    case Method::kStatus:
      return "/etcdserverpb.Maintenance/Status";
    case Method::kWatch:
      return "/etcdserverpb.Watch/Watch";
  }
  return "";
}

::grpc::ByteBuffer BufferOf(const std::string& bytes) {
  const ::grpc::Slice slice(bytes);
  return {&slice, 1};
}

// The state of one call. It keeps itself alive until gRPC has reported the call's end.
class GrpcCall final : public net::LoopUser {
 public:
  GrpcCall(net::GrpcLoop& loop, RpcHandlers handlers)
      : loop_(loop), handlers_(std::move(handlers)) {}

  void Start(std::shared_ptr<GrpcCall> self, ::grpc::GenericStub& stub, Method method,
             const std::string& token, std::string request) {
    self_ = std::move(self);
    loop_.Add(this);
    // etcd's names for these two: api/v3rpc/rpctypes/md.go and metadatafields.go.
    context_.AddMetadata("hasleader", "true");
    if (!token.empty()) context_.AddMetadata("token", token);
    if (method == Method::kWatch) {
      unsent_.push_back(std::move(request));
      writing_ = true;
      stream_ = stub.PrepareCall(&context_, PathOf(method), loop_.queue());
      stream_->StartCall(&started_);
    } else {
      unary_ = stub.PrepareUnaryCall(&context_, PathOf(method), BufferOf(request), loop_.queue());
      unary_->StartCall();
      unary_->Finish(&response_, &status_, &finished_);
    }
  }

  void Write(std::string request) {
    unsent_.push_back(std::move(request));
    if (!writing_ && !read_all_) WriteNext(true);
  }

  void Abandon() override {
    abandoned_ = true;
    if (self_ != nullptr) context_.TryCancel();
  }

 private:
  // gRPC allows one Write at a time. After a failed one, the next Read fails too.
  void WriteNext(bool ok) {
    writing_ = ok && !read_all_ && !unsent_.empty();
    if (writing_) {
      stream_->Write(BufferOf(unsent_.front()), &written_);
      unsent_.pop_front();
    } else if (read_all_) {
      stream_->Finish(&status_, &finished_);
    }
  }

  void OnStarted(bool ok) {
    read_all_ = !ok;
    if (ok) stream_->Read(&response_, &read_);
    WriteNext(ok);
  }

  void OnRead(bool ok) {
    if (ok) {
      Deliver();
      return stream_->Read(&response_, &read_);
    }
    read_all_ = true;
    if (!writing_) stream_->Finish(&status_, &finished_);
  }

  void Deliver() {
    const net::ReceivedFrame frame(&response_);
    if (!abandoned_ && frame.ok()) handlers_.on_response(frame.view());
  }

  void OnFinished() {
    // Destroys this object after the Tag that runs now.
    loop_.Post([self = std::move(self_)] {});
    loop_.Remove(this);
    if (unary_ != nullptr && status_.ok()) Deliver();
    if (!abandoned_)
      handlers_.on_end(
          {static_cast<absl::StatusCode>(status_.error_code()), status_.error_message()});
  }

  net::GrpcLoop& loop_;
  const RpcHandlers handlers_;
  std::shared_ptr<GrpcCall> self_;
  ::grpc::ClientContext context_;
  std::unique_ptr<::grpc::GenericClientAsyncResponseReader> unary_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> stream_;
  std::deque<std::string> unsent_;
  ::grpc::ByteBuffer response_;
  ::grpc::Status status_;
  bool writing_ = false;
  bool read_all_ = false;
  bool abandoned_ = false;
  net::Tag started_{[this](bool ok) { OnStarted(ok); }};
  net::Tag written_{[this](bool ok) { WriteNext(ok); }};
  net::Tag read_{[this](bool ok) { OnRead(ok); }};
  net::Tag finished_{[this](bool /*ok*/) { OnFinished(); }};
};

class GrpcRpc final : public Rpc {
 public:
  explicit GrpcRpc(std::shared_ptr<GrpcCall> call) : call_(std::move(call)) {}
  ~GrpcRpc() override { call_->Abandon(); }
  void Write(std::string request) override { call_->Write(std::move(request)); }

 private:
  const std::shared_ptr<GrpcCall> call_;
};

class GrpcChannel final : public Channel {
 public:
  GrpcChannel(net::GrpcLoop& loop, std::shared_ptr<::grpc::Channel> channel)
      : loop_(loop), stub_(std::move(channel)) {}

  std::unique_ptr<Rpc> Start(Method method, const std::string& token, std::string request,
                             RpcHandlers handlers) override {
    const auto call = std::make_shared<GrpcCall>(loop_, std::move(handlers));
    call->Start(call, stub_, method, token, std::move(request));
    return std::make_unique<GrpcRpc>(call);
  }

 private:
  net::GrpcLoop& loop_;
  ::grpc::GenericStub stub_;
};

}  // namespace

std::unique_ptr<Channel> NewGrpcChannel(
    net::GrpcLoop& loop, const Target& target,
    const std::shared_ptr<::grpc::ChannelCredentials>& credentials) {
  // etcd does not limit its answers, and gRPC's default is 4 MiB.
  constexpr int kResponseBytesMax = 512 << 20;
  ::grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kResponseBytesMax);
  // Client decides about each repetition, and a new Channel must make a new connection.
  arguments.SetInt("grpc.enable_retries", 0);
  arguments.SetInt("grpc.use_local_subchannel_pool", 1);
  arguments.SetInt("grpc.enable_http_proxy", 0);
  // gRPC sends this as :authority and as TLS's server name, and checks the certificate against it
  // (Chttp2SecureClientChannelFactory in chttp2_connector.cc).
  if (target.address != target.endpoint)
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, TlsAuthorityOf(target.endpoint));
  return std::make_unique<GrpcChannel>(
      loop, ::grpc::CreateCustomChannel("dns:///" + target.address, credentials, arguments));
}

}  // namespace tenure::etcd
