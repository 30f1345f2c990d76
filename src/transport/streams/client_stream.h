// An outgoing stream to a member. Both a PeerLink and a client's link use it.
#ifndef TENURE_TRANSPORT_STREAMS_CLIENT_STREAM_H_
#define TENURE_TRANSPORT_STREAMS_CLIENT_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "transport/net/resolver.h"
#include "transport/streams/stream.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_dial.h"

namespace tenure::net {

struct ClientStreamSettings {
  struct Options {
    // Applies separately to the DNS lookup and to the attempt at each IP address.
    absl::Duration connect_timeout = absl::Seconds(2);
    // After this time without a write, the stream sends an empty frame to show that it is alive.
    absl::Duration keep_alive = absl::Seconds(3);
    // An open stream ends if a write is stalled for this time, or the host does not answer a ping
    // within this time. Neither ends the stream while frames still arrive from the other side.
    absl::Duration dead_after = absl::Seconds(5);
    // A longer incoming frame ends the stream. Members are trusted more than clients, so this
    // default is higher than the limit for a client's frames.
    std::size_t max_frame_bytes = 64 << 20;
    // Null: plain text. Otherwise the server's certificate must be valid for `member`, or for the
    // address's host if `member` is empty.
    std::shared_ptr<Tls> tls = nullptr;
    std::string member = {};
  };
  struct Handlers {
    std::function<void()> on_open;  // connected: the server has sent its HTTP/2 settings
    std::function<void(absl::string_view frame)> on_frame;
    // Reports why the stream ended. It is the last handler call, and is not made after Close.
    // kPermissionDenied means that one side has refused the other.
    std::function<void(absl::Status)> on_closed;
  };

  std::string address;
  const char* method = nullptr;
  Options options;
  Handlers handlers;
};

// Connects to the first of the host's IP addresses that answers, and never reconnects. Each stream
// has a connection of its own, which a subclass makes.
//
// Every state has a deadline. Resolving and connecting have `connect_timeout`, and an open stream
// has `dead_after`. A broken stream calls on_closed within a second, even if gRPC hangs.
class ClientStream : public Stream {
 public:
  using Options = ClientStreamSettings::Options;
  using Handlers = ClientStreamSettings::Handlers;

  // Calls no handler before it returns.
  static std::shared_ptr<ClientStream> Connect(StreamLoop* loop, const std::string& address,
                                               const char* method, Options options,
                                               Handlers handlers);

  // Ends the stream at once. No handler is called any more.
  void Close();
  // Ends the stream. on_closed gets the reason later.
  void Fail(absl::Status why);
  void Abandon() final { Close(); }
  // Whether the stream ended because of a timeout. If so, the caller may retry with longer
  // timeouts.
  bool timed_out() const { return timed_out_; }
  // Whether the stream ended before it opened, because the server has no TLS.
  bool server_lacks_tls() const { return !opened_ && refusal_.plain_text; }
  // Like Fail, but also sets timed_out(). The error message is the address followed by `what`.
  void TimeOut(absl::string_view what);
  // From now on, the stream times out if the member sends nothing for `limit`. The answers to pings
  // do not count, because a proxy gives those itself.
  void LimitSilence(absl::Duration limit) { silence_limit_ = limit; }
  // The number of bytes that the member has sent, including those of an incomplete frame. 0 if it
  // is not known.
  virtual std::uint64_t bytes_received() const { return 0; }

 protected:
  ClientStream(StreamLoop* loop, ClientStreamSettings settings);

  // Begins an attempt to connect to the IP address `target`. The subclass later calls OnOpened if
  // that succeeds, and OnEnded in any case.
  virtual void Dial(const std::string& target) = 0;
  // Ends the attempt or the open stream. OnEnded follows later.
  virtual void Cancel() = 0;
  // Called every `interval` while the stream is open.
  virtual void OnWatch(absl::Duration /*interval*/) {}

  void OnOpened();
  void OnFrame(absl::string_view frame) final;
  // `why` is the server's final status, or the failure. `library_error` is the whole error text of
  // gRPC, OpenSSL or the kernel. `timed_out` says that gRPC or the kernel has given up waiting.
  void OnEnded(const absl::Status& why, absl::string_view library_error, bool timed_out);
  // Calls on_closed after a second, unless OnEnded comes first.
  void AwaitEnd();

  const ClientStreamSettings& settings() const { return settings_; }
  // The TLS state of the current attempt. Null: plain text.
  const std::shared_ptr<TlsDial>& dial() const { return dial_; }
  bool opened() const { return opened_; }
  bool cancelled() const { return closing_ || timed_out_; }

 private:
  void Start();
  void OnResolved(const Addresses& found);
  void WatchName();
  void FollowName(const std::vector<std::string>& found);
  void Attempt();
  void AbandonAttempt();
  void Watch();
  void NotifyClosed();

  const ClientStreamSettings settings_;
  // Set by Close and by the call of on_closed; no handler is called afterwards.
  bool handlers_disabled_ = false;
  std::shared_ptr<ClientStream> self_;  // keeps the stream alive until it has ended
  std::vector<std::string> targets_;    // the host's IP addresses; empty until it is resolved
  std::size_t target_ = 0;
  bool stale_ = false;  // `targets_` are the last known addresses, and no lookup has confirmed them
  TimerHandle name_watch_;
  std::shared_ptr<TlsDial> dial_;
  // The first TLS refusal at any of the IP addresses. If no attempt succeeds, on_closed gets this
  // error instead of that of a later attempt.
  TlsRefusal refusal_;
  absl::Status why_;
  bool timed_out_ = false;  // the attempt to connect, or the open stream, timed out
  bool opened_ = false;
  bool closing_ = false;
  // The timeout for resolving, connecting or ending; while the stream is open, the next Watch.
  TimerHandle watch_;
  std::uint64_t frames_written_seen_ = 0;  // outgoing().popped() at the previous call of Watch()
  bool read_since_watch_ = false;
  std::uint64_t bytes_received_seen_ = 0;  // bytes_received() at the previous call of Watch()
  absl::Duration silence_limit_ = absl::InfiniteDuration();
  absl::Duration silent_for_;
  absl::Duration stalled_for_;
  absl::Duration quiet_for_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_CLIENT_STREAM_H_
