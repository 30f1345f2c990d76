// A stream that a peer or a client opened to this process.
#ifndef TENURE_TRANSPORT_STREAMS_SERVER_STREAM_H_
#define TENURE_TRANSPORT_STREAMS_SERVER_STREAM_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "transport/net/connection.h"
#include "transport/streams/stream.h"
#include "transport/tls/certificate.h"

namespace tenure::net {

class ServerStream : public Stream {
 public:
  class Owner {
   public:
    // False before the transport starts and after it stops.
    virtual bool serving() const = 0;
    // A client or peer has opened a stream. The owner calls Begin to serve the stream, or Close to
    // refuse it. Called only while serving().
    virtual void OnAccepted(const std::shared_ptr<ServerStream>& stream) = 0;
    virtual void OnFrame(ServerStream* stream, absl::string_view frame) = 0;
    // The other side sends no more frames, but may still read. The owner must close the stream, now
    // or later.
    virtual void OnInputEnded(ServerStream* stream) = 0;
    // The stream has ended; this is the last call. It is also made after Close, but never from
    // inside Close.
    virtual void OnClosed(ServerStream* stream) = 0;

   protected:
    ~Owner() = default;
  };

  // The gRPC method that the other side has called.
  virtual const std::string& method() const = 0;
  // Starts to read and write the stream. Call from OnAccepted.
  virtual void Begin() = 0;
  // The certificate that the other side has presented, and its issuers. Empty: none.
  virtual Chain presented() const = 0;

  Room room() const { return connection_->room(); }
  bool tls() const { return connection_->tls(); }
  const std::string& remote() const { return connection_->remote(); }
  const absl::Status& user_refusal() const { return connection_->user_refusal(); }
  // Records that the other side has sent a valid hello, so that the acceptor keeps the connection
  // open. `as_peer`: the other side is a member, not a client.
  void NoteHello(bool as_peer);

  // Ends the stream and tells the other side why.
  void Close(const absl::Status& why);
  // Ends the stream at once, without waiting until the other side has received the reason.
  void Abandon() override;

  // Ends the stream with the status OK once its queued frames are written.
  void CloseWhenWritten();
  // Sends the only frame of a call with one request and one answer, and ends it with the status OK.
  void Answer(absl::string_view frame);

  bool closing() const { return closing_; }
  bool input_ended() const { return input_ended_; }
  // The time from which the silence timeout counts. It is the arrival of the last whole frame,
  // moved forward in proportion to the bytes that have arrived since. So a long frame on a slow
  // link does not count as silence.
  Instant last_heard() const { return last_heard_; }
  // Call at intervals after NoteHello. Updates last_heard(), and sends a keep-alive if one is due.
  void Watch(Instant now);

 protected:
  // `owner` must outlive the stream's call.
  ServerStream(StreamLoop* loop, Owner* owner) : Stream(loop), owner_(owner) {}

  // Sends the rest of a frame that is being written, and then the final status why().
  virtual void Finish() = 0;
  // Ends the call without a final status.
  virtual void Cancel() = 0;

  // Keeps the stream alive, and its loop running, until OnEnded.
  void Retain();
  // Gives the stream, which runs on `connection`, to the owner.
  void Announce(std::shared_ptr<Connection> connection);
  void OnFrame(absl::string_view frame) final;
  bool OnInputEnded() final;
  void OnWrittenAll() final;
  // The subclass calls this when the call has ended. It may destroy the stream.
  void OnEnded();

  Owner* owner() const { return owner_; }
  const absl::Status& why() const { return why_; }

 private:
  void NotifyClosed();

  Owner* const owner_;
  std::shared_ptr<ServerStream> self_;
  std::shared_ptr<Connection> connection_;
  absl::Status why_;
  Instant last_heard_;
  Connection::Round round_ = 0;
  std::int64_t progress_seen_ = 0;         // Connection::progress_bytes() at the previous Watch()
  std::uint64_t frames_written_seen_ = 0;  // outgoing().popped() at the previous Watch()
  Instant keep_alive_at_;
  bool has_hello_ = false;
  bool input_ended_ = false;
  bool closes_when_written_ = false;
  bool closing_ = false;
  // Cancels a closing call if sending its last frame or its final status takes too long.
  TimerHandle end_;
  bool close_notified_ = false;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_SERVER_STREAM_H_
