// An outgoing gRPC stream to a member. Both a PeerLink and a client's link use it.
#ifndef TENURE_TRANSPORT_GRPC_CLIENT_STREAM_H_
#define TENURE_TRANSPORT_GRPC_CLIENT_STREAM_H_

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "transport/grpc/frame_stream.h"
#include "transport/net/resolver.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_dial.h"

namespace tenure::grpc_transport {

inline constexpr char kPeerMethod[] = "/tenure.v1.Tenure/Peer";
inline constexpr char kClientMethod[] = "/tenure.v1.Tenure/Client";

// Connects to the first of the host's IP addresses that answers, and never reconnects. Each stream
// has its own gRPC channel, so that streams do not share gRPC's reconnect back-off.
//
// Every state has a deadline. Resolving and connecting have `connect_timeout`, and an open stream
// has `dead_after`. A broken stream calls on_closed within a second, even if gRPC hangs.
class ClientStream final : public FrameStream<::grpc::GenericClientAsyncReaderWriter> {
 public:
  struct Options {
    // Applies separately to the DNS lookup and to the attempt at each IP address.
    absl::Duration connect_timeout = absl::Seconds(2);
    // After this time without a write, the stream sends an empty frame to show that it is alive.
    absl::Duration keep_alive = absl::Seconds(3);
    // An open stream ends if a write is stalled for this time, or the host does not answer a ping
    // within this time. Neither ends the stream while frames still arrive from the other side.
    absl::Duration dead_after = absl::Seconds(5);
    // Null: plain text. Otherwise the server's certificate must be valid for `member`, or for the
    // address's host if `member` is empty.
    std::shared_ptr<Tls> tls = nullptr;
    std::string member = {};
  };
  struct Handlers {
    std::function<void()> on_open;  // connected, as far as gRPC can tell
    std::function<void(const ReceivedFrame&)> on_frame;
    // Reports why the stream ended. It is the last handler call, and is not made after Close.
    // kPermissionDenied means that one side has refused the other.
    std::function<void(absl::Status)> on_closed;
  };

  static std::shared_ptr<ClientStream> Connect(GrpcLoop* loop, const std::string& address,
                                               const char* method, Options options,
                                               Handlers handlers);

  ClientStream(GrpcLoop* loop, const std::string& address, const char* method, Options options,
               Handlers handlers);

  // Ends the stream at once. No handler is called any more.
  void Close();
  // Ends the stream. on_closed gets the reason.
  void Fail(absl::Status why);
  void Abandon() override { Close(); }
  // Whether the stream ended because of a timeout. If so, the caller may retry with longer
  // timeouts.
  bool timed_out() const { return timed_out_; }
  // Like Fail, but also sets timed_out(). The error message is the address followed by `what`.
  void TimeOut(absl::string_view what);

 private:
  void Start();
  void OnResolved(const Addresses& found);
  void Attempt();
  // Starts an attempt to connect to the host's next IP address. False if all were tried.
  bool TryNext();
  void OnFrame(::grpc::ByteBuffer* frame) override;
  void OnBroken() override;
  void OnStarted(bool ok);
  // Reads and drops the unread incoming frames, and then asks gRPC for the call's final status.
  void Drain();
  void OnFinished();
  void Watch();
  void AwaitEnd();
  void NotifyClosed();

  const Options options_;
  const Handlers handlers_;
  // Set by Close and by the call of on_closed; no handler is called afterwards.
  bool handlers_disabled_ = false;
  std::shared_ptr<ClientStream> self_;  // keeps the stream alive during gRPC operations
  std::vector<std::string> targets_;    // the host's IP addresses; empty until it is resolved
  std::size_t target_ = 0;
  // Replaced for each attempt to connect, as are `stub_` and `rpc_`.
  std::unique_ptr<::grpc::ClientContext> context_;
  std::unique_ptr<::grpc::GenericStub> stub_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> rpc_;
  ::grpc::Status status_;
  std::shared_ptr<TlsDial> dial_;  // replaced for each attempt to connect; null: plain text
  // The first TLS refusal at any of the IP addresses. If no attempt succeeds, on_closed gets this
  // error instead of that of a later attempt.
  absl::Status refusal_;
  const std::string address_;
  const char* const method_;
  absl::Status why_;
  bool starting_ = false;   // an attempt to connect is under way
  bool timed_out_ = false;  // the attempt to connect, or the open stream, timed out
  bool opened_ = false;
  bool closing_ = false;
  bool finishing_ = false;
  // The timeout for resolving, connecting or ending; while the stream is open, the next Watch.
  TimerHandle watch_;
  std::uint64_t frames_written_seen_ = 0;  // frames_written() at the previous call of Watch()
  std::uint64_t frames_read_seen_ = 0;     // frames_read() at the previous call of Watch()
  ::grpc::ByteBuffer dropped_;
  absl::Duration stalled_for_;
  absl::Duration quiet_for_;
  Tag started_{[this](bool ok) { OnStarted(ok); }};
  Tag drained_{[this](bool more) { more ? Drain() : rpc_->Finish(&status_, &finished_); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_CLIENT_STREAM_H_
