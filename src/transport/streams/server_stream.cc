#include "transport/streams/server_stream.h"

#include <algorithm>
#include <utility>

namespace tenure::net {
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

void ServerStream::Retain() {
  self_ = std::static_pointer_cast<ServerStream>(shared_from_this());
  loop()->Add(this);
}

void ServerStream::Announce(std::shared_ptr<Connection> connection) {
  connection_ = std::move(connection);
  round_ = connection_->AddStream();
  progress_seen_ = connection_->progress_bytes();
  last_heard_ = loop()->Now();
  owner_->OnAccepted(self_);
}

void ServerStream::NoteHello(bool as_peer) {
  if (has_hello_) return;
  if (as_peer) connection_->NotePeer();
  has_hello_ = true;
  connection_->AddGreeted(1);
}

void ServerStream::OnFrame(absl::string_view frame) {
  last_heard_ = loop()->Now();
  connection_->NoteFrame(frame.size(), round_);
  owner_->OnFrame(this, frame);
}

bool ServerStream::OnInputEnded() {
  if (!std::exchange(input_ended_, true)) owner_->OnInputEnded(this);
  return !closing_;
}

void ServerStream::CloseWhenWritten() {
  closes_when_written_ = true;
  Flush();
  OnWrittenAll();
}

void ServerStream::OnWrittenAll() {
  if (closes_when_written_ && outgoing().empty() && !writing()) Close(absl::OkStatus());
}

void ServerStream::Watch(Instant now) {
  OnWrittenAll();  // only gRPC's library reports that
  const std::int64_t progress = connection_->progress_bytes();
  const std::int64_t arrived =
      std::max<std::int64_t>(progress - std::exchange(progress_seen_, progress), 0);
  last_heard_ = Instant::Earlier(now, last_heard_ + absl::Seconds(arrived) / kBytesPerSecondMin);
  if (std::exchange(frames_written_seen_, outgoing().popped()) != outgoing().popped()) {
    keep_alive_at_ = now + kKeepAliveAfter;
  } else if (now.Reached(keep_alive_at_)) {
    KeepAlive();
  }
}

void ServerStream::Close(const absl::Status& why) {
  if (std::exchange(closing_, true)) return;
  why_ = why;
  Break();
  // The final status can be sent only after the frame that is being written. If the other side does
  // not read, this timer cancels the call.
  end_ = loop()->At(loop()->Now() + kLastWriteTimeout, [this] { Cancel(); });
  loop()->Post([self = self_] { self->NotifyClosed(); });
  Finish();
}

void ServerStream::Answer(absl::string_view frame) {
  if (closing_) return;
  outgoing().Append([frame](std::string* bytes) { bytes->append(frame.data(), frame.size()); });
  Flush();
  // Close drops a frame that is still queued.
  Close(outgoing().empty() ? absl::OkStatus()
                           : absl::UnavailableError("the client reads too slowly"));
}

void ServerStream::Abandon() {
  Close(absl::CancelledError("stopping"));
  Cancel();
}

void ServerStream::OnEnded() {
  closing_ = true;
  Break();
  end_.Cancel();
  loop()->Remove(this);
  const auto self = std::move(self_);
  NotifyClosed();
}

void ServerStream::NotifyClosed() {
  if (std::exchange(close_notified_, true)) return;
  if (connection_ != nullptr) connection_->RemoveStream(round_);
  if (has_hello_) connection_->AddGreeted(-1);
  owner_->OnClosed(this);
}

}  // namespace tenure::net
