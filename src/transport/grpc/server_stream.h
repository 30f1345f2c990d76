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
    // A client or peer has opened a stream. The handler calls Begin to serve the stream, or Close
    // to refuse it. Accept may be called again now, for the next stream.
    std::function<void(const std::shared_ptr<ServerStream>&)> on_accepted;
    std::function<void(ServerStream*, const ReceivedFrame&)> on_frame;
    // The stream has ended; this is the last handler call. It is also made after Close, but never
    // from inside Close.
    std::function<void(ServerStream*)> on_closed;
  };

  // Asks gRPC for the next incoming stream, and returns at once. on_accepted gets that stream.
  // `handlers` must outlive the stream.
  static void Accept(GrpcLoop* loop, ::grpc::AsyncGenericService* service,
                     const Handlers* handlers);

  ServerStream(GrpcLoop* loop, const Handlers* handlers);

  const std::string& method() const { return context_.method(); }
  // gRPC's name for the stream's TCP connection, such as "fd:12" (net/peer_name.h).
  std::string peer() const { return context_.peer(); }

  // Starts to read and write the stream, which runs on `connection`. Call from on_accepted.
  void Begin(std::shared_ptr<Connection> connection);
  bool from_reserve() const { return connection_->from_reserve(); }
  bool tls() const { return connection_->tls(); }
  const std::string& remote() const { return connection_->remote(); }
  // The other side's TLS identity.
  std::shared_ptr<const ::grpc::AuthContext> identity() const { return context_.auth_context(); }
  // Records that the other side has sent a valid hello, so that the acceptor keeps the connection
  // open. `as_peer`: the other side is a member, not a client.
  void NoteHello(bool as_peer);

  // Ends the stream and tells the other side why.
  void Close(const absl::Status& why);
  // Ends the stream at once, without waiting until the other side has received the reason.
  void Abandon() override;

  bool closing() const { return closing_; }
  const absl::Status& why() const { return why_; }
  // The time from which the silence timeout counts. It is the arrival of the last whole frame,
  // moved forward in proportion to the bytes that have arrived since. So a long frame on a slow
  // link does not count as silence.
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
  std::uint64_t bytes_seen_ = 0;  // the connection's received bytes at the previous Watch()
  std::uint64_t frames_written_seen_ = 0;  // frames_written() at the previous Watch()
  Instant keep_alive_at_;
  bool has_hello_ = false;
  bool accepted_ok_ = false;
  bool closing_ = false;
  // Cancels a closing call if sending its last frame or its final status takes too long.
  TimerHandle end_;
  bool finishing_ = false;
  bool finished_done_ = false;
  bool close_notified_ = false;
  Tag accepted_{[this](bool ok) { OnAccepted(ok); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_SERVER_STREAM_H_
