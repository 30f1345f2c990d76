// A stream that a peer or a client opened to this process.
#ifndef TENURE_TRANSPORT_GRPC_SERVER_STREAM_H_
#define TENURE_TRANSPORT_GRPC_SERVER_STREAM_H_

#include <grpcpp/generic/async_generic_service.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "transport/grpc/frame_stream.h"
#include "transport/net/acceptor.h"

namespace tenure::grpc_transport {

class ServerStream final : public FrameStream<::grpc::GenericServerAsyncReaderWriter> {
 public:
  struct Handlers {
    // A stream was opened. Answer with Begin or Close. Accept may be called again now.
    std::function<void(const std::shared_ptr<ServerStream>&)> on_accepted;
    std::function<void(ServerStream*, const ReceivedFrame&)> on_frame;
    // The last handler call. It also follows Close, but is never made from inside Close.
    std::function<void(ServerStream*)> on_closed;
  };

  // Waits for the next incoming stream. `handlers` must outlive the stream.
  static void Accept(GrpcLoop* loop, ::grpc::AsyncGenericService* service,
                     const Handlers* handlers);

  ServerStream(GrpcLoop* loop, const Handlers* handlers);

  const std::string& method() const { return context_.method(); }
  // gRPC's name for the connection.
  std::string peer() const { return context_.peer(); }

  // Accepts the stream, in answer to on_accepted.
  void Begin(std::shared_ptr<Connection> connection);
  bool from_reserve() const { return connection_->from_reserve(); }
  bool tls() const { return connection_->tls(); }
  const std::string& remote() const { return connection_->remote(); }
  // The other side's TLS identity.
  std::shared_ptr<const ::grpc::AuthContext> identity() const { return context_.auth_context(); }
  // Records that the other side has sent a valid hello.
  void NoteHello(bool as_peer);

  // Ends the stream and tells the other side why.
  void Close(const absl::Status& why);
  // Ends the stream at once.
  void Abandon() override;

  bool closing() const { return closing_; }
  const absl::Status& why() const { return why_; }
  // When the last frame arrived, moved forward for the bytes of the next frame that have arrived
  // since. So a long frame on a slow link does not count as silence.
  Instant last_heard() const { return last_heard_; }
  // Call at intervals after NoteHello. Updates last_heard(), and sends a keep-alive if one is due.
  void Watch(Instant now);

 private:
  void OnAccepted(bool ok);
  void OnFrame(::grpc::ByteBuffer* frame) override;
  void OnBroken() override;
  void OnLastWritten() override;
  void OnFinished();
  void AwaitEnd();
  void Finish();
  void NotifyClosed();

  const Handlers* const handlers_;
  std::shared_ptr<ServerStream> self_;  // keeps the stream alive during gRPC operations
  ::grpc::GenericServerContext context_;
  ::grpc::GenericServerAsyncReaderWriter rpc_{&context_};
  std::shared_ptr<Connection> connection_;
  absl::Status why_;
  Instant last_heard_;
  std::uint64_t bytes_seen_ = 0;           // the connection's received bytes at the last Watch
  std::uint64_t frames_written_seen_ = 0;  // frames_written() at the last Watch
  Instant keep_alive_at_;
  bool has_hello_ = false;
  bool accepted_ok_ = false;
  bool closing_ = false;
  TimerHandle end_;  // cancels the call if its last Write or its status hangs
  bool finishing_ = false;
  bool finished_done_ = false;
  bool close_notified_ = false;
  Tag accepted_{[this](bool ok) { OnAccepted(ok); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_SERVER_STREAM_H_
