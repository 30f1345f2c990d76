// Moves bytes between a socket and an Http2Session, through TLS if there is any.
#ifndef TENURE_TRANSPORT_HTTP2_HTTP2_CONNECTION_H_
#define TENURE_TRANSPORT_HTTP2_HTTP2_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/descriptor.h"
#include "transport/http2/epoll_loop.h"
#include "transport/http2/http2_session.h"
#include "transport/tls/tls_channel.h"

namespace tenure::net {

// Used on its loop only. A connection keeps itself alive until it is closed. It calls the calls'
// listeners from the loop, and never from inside one of its public methods.
class Http2Connection final : private EpollLoop::Watcher,
                              private LoopUser,
                              public std::enable_shared_from_this<Http2Connection> {
 public:
  // Gets each call that a client starts. It sets the call's listener, or resets the call.
  using OnCall = std::function<void(const std::shared_ptr<Http2Connection>&,
                                    const std::shared_ptr<Http2Call>&)>;

  // With `on_call`, this is the server's side.
  explicit Http2Connection(EpollLoop* loop, OnCall on_call = nullptr);

  // Starts to use `socket`, which is non-blocking and may still be connecting. `tls` is null for
  // plain text.
  void Start(Descriptor socket, std::unique_ptr<TlsChannel> tls);
  // Closes the socket, and ends all calls with `why`. May be called before Start, and twice.
  void Close(const absl::Status& why);

  // Lets the kernel end the connection if sent data stays unacknowledged for `time`
  // (TCP_USER_TIMEOUT in tcp(7)).
  void SetUserTimeout(absl::Duration time);

  Http2Session& session() { return session_; }
  // Sends what the session has to send, as far as the socket takes it. The rest follows by itself.
  void Flush();
  // Calls each listener's OnInput later in this turn.
  void DispatchSoon();

  bool has_unsent() const { return !unsent_.empty(); }
  // Whether the kernel has ended the connection, because the other side did not answer.
  bool timed_out() const { return timed_out_; }
  std::uint64_t bytes_received() const { return bytes_received_; }
  Chain presented() const { return tls_ == nullptr ? Chain() : tls_->presented(); }

 private:
  void OnReady(std::uint32_t events) override;
  void Abandon() override { Close(absl::CancelledError("stopping")); }
  void Read();
  absl::Status Receive(absl::string_view bytes);
  // Moves the session's next bytes to `unsent_`.
  void Collect();
  // False if the socket did not take all of `unsent_`.
  bool Write();
  // Describes errno after a failed call on the socket, and notes a timeout.
  absl::Status NoteSocketError();
  void StopWriting(const absl::Status& why);
  void Dispatch();
  bool AllCallsPaused() const;
  void UpdateEvents();

  EpollLoop* const loop_;
  const OnCall on_call_;
  Http2Session session_;
  std::shared_ptr<Http2Connection> self_;  // null before Start and after Close
  Descriptor socket_;
  std::unique_ptr<TlsChannel> tls_;
  std::string plain_;   // with TLS: the bytes to encrypt next
  std::string unsent_;  // the bytes for the socket
  // Why a write has failed. Reading continues until the socket is empty, because the other side's
  // final status explains more.
  absl::Status write_error_;
  std::uint32_t events_ = 0;  // what the loop watches for
  bool timed_out_ = false;
  bool reading_ = true;
  bool dispatch_pending_ = false;
  std::uint64_t bytes_received_ = 0;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_HTTP2_HTTP2_CONNECTION_H_
