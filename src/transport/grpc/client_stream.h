// A stream from this process to an address, for a peer link or a client.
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

// Connects once, to the first of the name's IP addresses that answers. Each stream has its own gRPC
// channel, so that streams do not share a back-off.
//
// Every state has a deadline. Resolving and connecting have `connect_timeout`, and an open stream
// has `dead_after`. A broken stream reports its end within a second, even if gRPC hangs.
class ClientStream final : public FrameStream<::grpc::GenericClientAsyncReaderWriter> {
 public:
  struct Options {
    absl::Duration connect_timeout = absl::Seconds(2);  // for the lookup, and for each IP address
    // After this time without a write, the stream sends an empty frame.
    absl::Duration keep_alive = absl::Seconds(3);
    // The stream ends if the network accepts no data, or the host does not answer a ping, for this
    // time. The stream stays open while the other side sends frames.
    absl::Duration dead_after = absl::Seconds(5);
    // Null: plain text. Otherwise the server's certificate must be valid for `member`, or for the
    // address's host if `member` is empty.
    std::shared_ptr<Tls> tls = nullptr;
    std::string member = {};
  };
  struct Handlers {
    std::function<void()> on_open;  // connected, as far as gRPC can tell
    std::function<void(const ReceivedFrame&)> on_frame;
    // The last handler call; not made after Close. kPermissionDenied: one side has refused the
    // other.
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
  // Whether the stream ended because of a timeout. A longer timeout may help then.
  bool timed_out() const { return timed_out_; }
  // Calls Fail after a timeout. The error message is the address followed by `what`.
  void TimeOut(absl::string_view what);

 private:
  void Start();
  void OnResolved(const Addresses& found);
  void Attempt();
  // Tries the next IP address. False if there is none.
  bool TryNext();
  void OnFrame(::grpc::ByteBuffer* frame) override;
  void OnBroken() override;
  void OnStarted(bool ok);
  // Reads and drops what has arrived, and then asks for the call's status.
  void Drain();
  void OnFinished();
  void Watch();
  void AwaitEnd();
  void NotifyClosed();

  const Options options_;
  const Handlers handlers_;
  bool handlers_disabled_ = false;      // no handler is called any more
  std::shared_ptr<ClientStream> self_;  // keeps the stream alive during gRPC operations
  std::vector<std::string> targets_;    // IP addresses, once they are known
  std::size_t target_ = 0;
  std::unique_ptr<::grpc::ClientContext> context_;  // per attempt, like `stub_` and `rpc_`
  std::unique_ptr<::grpc::GenericStub> stub_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> rpc_;
  ::grpc::Status status_;
  std::shared_ptr<TlsDial> dial_;  // per attempt; null: plain text
  absl::Status refusal_;           // the first TLS refusal; reported instead of a later timeout
  const std::string address_;
  const char* const method_;
  absl::Status why_;
  bool starting_ = false;   // an attempt is under way
  bool timed_out_ = false;  // the attempt, or the open stream, timed out
  bool opened_ = false;
  bool closing_ = false;
  bool finishing_ = false;
  TimerHandle watch_;                      // the deadline of the present state
  std::uint64_t frames_written_seen_ = 0;  // frames_written() at the last Watch
  std::uint64_t frames_read_seen_ = 0;     // frames_read() at the last Watch
  ::grpc::ByteBuffer dropped_;
  absl::Duration stalled_for_;
  absl::Duration quiet_for_;
  Tag started_{[this](bool ok) { OnStarted(ok); }};
  Tag drained_{[this](bool more) { more ? Drain() : rpc_->Finish(&status_, &finished_); }};
  Tag finished_{[this](bool) { OnFinished(); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_CLIENT_STREAM_H_
