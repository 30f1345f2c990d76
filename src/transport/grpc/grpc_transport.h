// tenure::Transport over gRPC streams.
#ifndef TENURE_TRANSPORT_GRPC_GRPC_TRANSPORT_H_
#define TENURE_TRANSPORT_GRPC_GRPC_TRANSPORT_H_

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "codec/buffers.h"
#include "tenure/grpc/transport.h"
#include "tenure/transport.h"
#include "transport/grpc/admission.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/grpc/peer_link.h"
#include "transport/grpc/server_stream.h"
#include "transport/grpc/slow_clients.h"
#include "transport/net/acceptor.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_listener.h"
#include "transport/tls/tls_watch.h"
#include "transport/wire.h"

namespace tenure::grpc_transport {

class GrpcTransport final : public Transport {
 public:
  explicit GrpcTransport(const grpc::TransportOptions& options);
  ~GrpcTransport() override;

  Loop& loop() override { return *loop_; }
  absl::Status Start(const Identity& self, TransportSink* sink) override;
  std::string bound_address() const override;
  void SetPeers(absl::Span<const Peer> peers) override;
  void Send(Envelope envelope) override;
  absl::Status Trouble(absl::string_view peer) const override;
  std::string Warning() const override;
  std::optional<TransportSecurity> security() const override;
  void SendToClient(ConnectionId connection, ServerMessage message) override;
  void CloseClient(ConnectionId connection, absl::Status why) override;
  void Stop() override;

  // For tests.
  PeerLink* peer_link(const std::string& name);
  GrpcLoop& grpc_loop() { return *loop_; }
  std::size_t clients() const { return clients_.size(); }

 private:
  // A client's stream, once its hello has arrived.
  struct Client {
    std::shared_ptr<ServerStream> stream;
    std::size_t in_flight = 0;  // requests without an answer
    bool has_session = false;   // tracked only for clients on a reserved connection
  };
  enum class StreamKind : std::uint8_t { kPeer, kClient };
  // An accepted stream of either kind.
  struct Incoming {
    StreamKind kind = StreamKind::kClient;
    std::shared_ptr<ServerStream> stream;
    ConnectionId client = 0;  // after a client's hello
    MemberId peer;            // after a peer's hello
    Instant opened;
  };

  void HandOver(int socket, bool tls);
  void OnRefused(const std::string& remote, const absl::Status& why);
  void OnAccepted(const std::shared_ptr<ServerStream>& stream);
  void OnFrame(ServerStream* stream, const ReceivedFrame& frame);
  void OnClosed(ServerStream* stream);
  absl::Status OnPeerFrame(Incoming& incoming, const ReceivedFrame& frame);
  void DeliverEnvelopes(const MemberId& from, std::vector<Envelope> envelopes);
  // Sends on the stream that the receiver's incarnation opened. False if that stream is missing,
  // closed or full.
  bool SendBack(const Envelope& envelope);
  absl::Status OnPeerHello(Incoming& incoming, const wire::PeerHello& hello);
  absl::Status OnClientFrame(Incoming& incoming, const ReceivedFrame& frame);
  absl::Status OnClientHello(Incoming& incoming, const wire::ClientHello& hello);
  // Refuses writes from a client that has no session and uses reserved capacity (net/acceptor.h).
  absl::Status CheckRoom(Client& client, const std::vector<ClientRequest>& requests);
  void ReportRefusals(Instant now);
  // Refuses requests of an unknown kind or over the client's limit, and removes them from
  // `requests`.
  void RefuseUnknownAndExcess(Client& client, std::vector<ClientRequest>* requests);
  void Reply(Client& client, ClientReply reply);
  void CheckQueue(Client& client);
  void ReadSlowClientsSoon();
  void WatchStreams();
  void WatchCertificates();
  void StopOnLoop();

  const grpc::TransportOptions options_;
  const absl::StatusOr<std::shared_ptr<Tls>> tls_;  // null: plain text
  const PeerLink::Options link_options_;
  ::grpc::AsyncGenericService service_;
  std::unique_ptr<::grpc::Server> server_;
  std::optional<TlsListener> tls_listener_;  // refers to the server
  std::unique_ptr<GrpcLoop> loop_;
  std::unique_ptr<Acceptor> acceptor_;
  std::unique_ptr<TlsWatch> tls_watch_;  // null: plain text
  bool stopped_ = false;

  // Used by the loop's thread only.
  Identity self_;
  std::string warning_;
  TransportSink* sink_ = nullptr;       // null: not started, or stopped
  std::optional<Admission> admission_;  // from Start on
  std::map<std::string, std::unique_ptr<PeerLink>, std::less<>> peers_;
  std::unordered_map<ServerStream*, Incoming> incoming_;
  // The newest incoming stream of each peer, by name. Answers to the peer are sent on that stream.
  struct ReturnPath {
    MemberId peer;
    std::shared_ptr<ServerStream> stream;
  };
  std::map<std::string, ReturnPath, std::less<>> return_paths_;
  std::unordered_map<ConnectionId, Client> clients_;
  ConnectionId last_client_ = 0;
  codec::Buffers buffers_;  // memory of sent replies, reused for the next requests
  SlowClients slow_clients_;
  TimerHandle slow_turn_;
  std::size_t peer_streams_ = 0;
  TimerHandle watch_;
  TimerHandle watch_certificates_;
  std::uint64_t refused_clients_ = 0;
  std::uint64_t reported_refusals_ = 0;  // includes connections that the acceptor refused
  Instant reported_at_;
  const ServerStream::Handlers handlers_{
      .on_accepted = [this](const std::shared_ptr<ServerStream>& s) { OnAccepted(s); },
      .on_frame = [this](ServerStream* s, const ReceivedFrame& f) { OnFrame(s, f); },
      .on_closed = [this](ServerStream* s) { OnClosed(s); }};
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_GRPC_TRANSPORT_H_
