#include "transport/grpc/server_stream.h"

#include <utility>

namespace tenure::grpc_transport {
namespace {

// How long a closing stream may take to send its pending frame and its final status. After that the
// call is cancelled, and the other side does not learn why it was closed.
constexpr absl::Duration kLastWriteTimeout = absl::Seconds(1);
// The lowest data rate that keeps a stream open while no whole frame arrives: this many received
// bytes postpone the silence timeout by a second. Slower traffic, such as the pings that gRPC sends
// even for a hung process, cannot keep a stream open.
constexpr std::int64_t kBytesPerSecondMin = 4000;
// A stream that has written nothing for this time sends an empty frame.
constexpr absl::Duration kKeepAliveAfter = absl::Seconds(1);

}  // namespace

void ServerStream::Accept(GrpcLoop* loop, ::grpc::AsyncGenericService* service,
                          const Handlers* handlers) {
  auto stream = std::make_shared<ServerStream>(loop, handlers);
  stream->self_ = stream;
  loop->Add(stream.get());
  auto* queue = static_cast<::grpc::ServerCompletionQueue*>(loop->queue());
  service->RequestCall(&stream->context_, &stream->rpc_, queue, queue, &stream->accepted_);
}

ServerStream::ServerStream(GrpcLoop* loop, const Handlers* handlers)
    : FrameStream(loop), handlers_(handlers) {}

void ServerStream::OnAccepted(bool ok) {
  if (!ok) {  // the server has been shut down
    loop()->Remove(this);
    const auto self = std::move(self_);
    return;
  }
  accepted_ok_ = true;
  last_heard_ = loop()->Now();
  handlers_->on_accepted(self_);
}

void ServerStream::Begin(std::shared_ptr<Connection> connection) {
  connection_ = std::move(connection);
  Open(&rpc_);
}

void ServerStream::NoteHello(bool as_peer) {
  if (has_hello_) return;
  if (as_peer) connection_->NotePeer();
  has_hello_ = true;
  connection_->AddStream(1);
}

void ServerStream::OnFrame(::grpc::ByteBuffer* frame) {
  last_heard_ = loop()->Now();
  connection_->NoteFrame();
  const ReceivedFrame received(frame);
  if (!received.ok()) return Close(absl::InvalidArgumentError("unreadable frame"));
  handlers_->on_frame(this, received);
}

void ServerStream::Watch(Instant now) {
  const std::uint64_t bytes = connection_->bytes_received();
  const auto arrived = static_cast<std::int64_t>(bytes - std::exchange(bytes_seen_, bytes));
  last_heard_ = Instant::Earlier(now, last_heard_ + absl::Seconds(arrived) / kBytesPerSecondMin);
  if (std::exchange(frames_written_seen_, frames_written()) != frames_written()) {
    keep_alive_at_ = now + kKeepAliveAfter;
  } else if (now.Reached(keep_alive_at_)) {
    KeepAlive();
  }
}

void ServerStream::Close(const absl::Status& why) {
  if (closing_ || !accepted_ok_) return;
  closing_ = true;
  why_ = why;
  Break();
  // The final status can be sent only after the pending Write. If the other side does not read,
  // AwaitEnd's timer cancels the call.
  AwaitEnd();
  if (!writing()) Finish();
  loop()->Post([self = self_] { self->NotifyClosed(); });
}

void ServerStream::Abandon() {
  // No call has arrived yet; gRPC ends the pending RequestCall when the server shuts down.
  if (!accepted_ok_) return;
  if (!closing_) Close(absl::CancelledError("stopping"));
  context_.TryCancel();
}

void ServerStream::OnLastWritten() {
  if (closing_) Finish();
}

void ServerStream::OnBroken() {
  if (!closing_) {
    closing_ = true;
    why_ = absl::UnavailableError("the other side closed the connection");
    AwaitEnd();
    NotifyClosed();
  }
  Finish();
}

void ServerStream::AwaitEnd() {
  end_ = loop()->At(loop()->Now() + kLastWriteTimeout, [this] { context_.TryCancel(); });
}

void ServerStream::Finish() {
  if (!finishing_) {
    finishing_ = true;
    rpc_.Finish(
        ::grpc::Status(static_cast<::grpc::StatusCode>(why_.code()), std::string(why_.message())),
        &finished_);
  } else if (finished_done_) {
    OnFinished();
  }
}

// Releases the stream once Finish and the last Read or Write have completed.
void ServerStream::OnFinished() {
  finished_done_ = true;
  if (!idle()) {
    context_.TryCancel();
    return;
  }
  end_.Cancel();
  loop()->Remove(this);
  const auto self = std::move(self_);
  NotifyClosed();
}

void ServerStream::NotifyClosed() {
  if (std::exchange(close_notified_, true)) return;
  if (has_hello_) connection_->AddStream(-1);
  handlers_->on_closed(this);
}

}  // namespace tenure::grpc_transport
