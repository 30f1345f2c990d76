// tenure::Transport over gRPC streams: the hellos, limits, queues and timeouts of both network
// transports. A StreamServer speaks HTTP/2 for it.
#ifndef TENURE_TRANSPORT_STREAMS_STREAM_TRANSPORT_H_
#define TENURE_TRANSPORT_STREAMS_STREAM_TRANSPORT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "tenure/buffer_pool.h"
#include "tenure/network_options.h"
#include "tenure/transport.h"
#include "tenure/wire.h"
#include "transport/net/acceptor.h"
#include "transport/streams/admission.h"
#include "transport/streams/health_service.h"
#include "transport/streams/own_address_check.h"
#include "transport/streams/peer_link.h"
#include "transport/streams/server_stream.h"
#include "transport/streams/slow_clients.h"
#include "transport/streams/stream_loop.h"
#include "transport/streams/stream_server.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_watch.h"

namespace tenure::net {

class StreamTransport final : public Transport, private ServerStream::Owner {
 public:
  // `tls` is null for plain text.
  using MakeServer = std::unique_ptr<StreamServer> (*)(const TransportOptions& options,
                                                       const std::shared_ptr<Tls>& tls);

  StreamTransport(const TransportOptions& options, MakeServer make_server);
  ~StreamTransport() override;

  StreamLoop& loop() override { return *loop_; }
  absl::Status Start(const Identity& self, TransportSink* sink) override;
  std::string bound_address() const override;
  void SetPeers(absl::Span<const Peer> peers) override;
  void Send(Envelope envelope) override;
  void SendBack(const Envelope& envelope) override;
  absl::Status Trouble(absl::string_view peer) const override;
  bool Reaches(absl::string_view peer) const override;
  std::string Warning() const override;
  std::vector<Condition> WarningsAbout(const std::string& member) const override;
  std::optional<TransportSecurity> security() const override;
  std::vector<CertificateExpiry> CertificateExpiries() const override;
  void SendToClient(ConnectionId connection, ServerMessage message) override;
  void CloseClient(ConnectionId connection, absl::Status why) override;
  void Stop() override;

  // For tests.
  PeerLink* peer_link(const std::string& name);
  std::size_t clients() const { return clients_.size(); }

 private:
  // The state of a connected client. It exists from the client's hello on.
  struct Client {
    std::shared_ptr<ServerStream> stream;
    std::size_t in_flight = 0;  // the client's requests that are not answered yet
    // The client has shown that it has a session. Tracked only on a connection that uses the
    // reserved capacity (CheckRoom).
    bool has_session = false;
  };
  enum class StreamKind : std::uint8_t { kPeer, kClient, kHealth };
  // A stream that a peer or a client has opened to this member.
  struct Incoming {
    StreamKind kind = StreamKind::kClient;
    std::shared_ptr<ServerStream> stream;
    ConnectionId client = 0;  // the key in `clients_`; 0 for a peer, and before the hello
    MemberId peer;            // the peer's identity; empty for a client, and before the hello
    Instant opened;
  };

  void OnRefused(const std::string& remote, const absl::Status& why);
  bool serving() const override { return sink_ != nullptr; }
  void OnAccepted(const std::shared_ptr<ServerStream>& stream) override;
  void OnFrame(ServerStream* stream, absl::string_view frame) override;
  void OnInputEnded(ServerStream* stream) override;
  void OnClosed(ServerStream* stream) override;
  absl::Status OnPeerFrame(Incoming& incoming, absl::string_view frame);
  void DeliverEnvelopes(const MemberId& from, std::vector<Envelope> envelopes);
  // Sends `envelope` on the incoming stream that its addressee opened to this member. False if that
  // incarnation has no such stream, or the stream is closed, or its send queue is full.
  bool TrySendBack(const Envelope& envelope);
  void ReportIfDown(const std::string& name);
  absl::Status OnPeerHello(Incoming& incoming, const wire::PeerHello& hello);
  absl::Status OnClientFrame(Incoming& incoming, absl::string_view frame);
  absl::Status OnClientHello(Incoming& incoming, const wire::ClientHello& hello);
  // Returns an error, which closes the stream, if a client without a session sends a write on a
  // connection that uses the reserved capacity (net/acceptor.h).
  absl::Status CheckRoom(Client& client, const std::vector<ClientRequest>& requests);
  void ReportRefusals(Instant now);
  // Refuses requests of an unknown kind, and those beyond the client's limit of unanswered
  // requests. Sends the refusals, and removes these requests from `requests`.
  void RefuseUnknownAndExcess(Client& client, std::vector<ClientRequest>* requests);
  void Reply(Client& client, ClientReply reply);
  void CheckQueue(Client& client);
  void ReadSlowClientsSoon();
  void WatchStreams();
  void WatchCertificates();
  void StopOnLoop();

  const TransportOptions options_;
  // Null: plain text; an error if the TLS files cannot be loaded, which Start returns.
  const absl::StatusOr<std::shared_ptr<Tls>> tls_;
  const PeerLink::Options link_options_;
  const std::unique_ptr<StreamServer> server_;
  StreamLoop* const loop_;
  std::unique_ptr<Acceptor> acceptor_;
  std::unique_ptr<TlsWatch> tls_watch_;  // null: plain text
  bool stopped_ = false;

  // Only the loop's thread uses the fields below.
  Identity self_;
  std::string plain_address_;                   // set if other hosts can connect to it without TLS
  TransportSink* sink_ = nullptr;               // null: not started, or stopped
  std::optional<Admission> admission_;          // empty until Start
  std::optional<OwnAddressCheck> own_address_;  // empty if it binds its listed IP address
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
  BufferPool buffers_;  // memory of sent replies, reused for the next requests
  const std::shared_ptr<HealthService> health_ = std::make_shared<HealthService>();
  SlowClients slow_clients_;
  TimerHandle slow_turn_;
  std::size_t peer_streams_ = 0;
  TimerHandle watch_;
  TimerHandle watch_certificates_;
  std::uint64_t refused_clients_ = 0;
  // How many refusals for lack of room were logged so far. Counts both `refused_clients_` and the
  // connections that the acceptor turned away.
  std::uint64_t reported_refusals_ = 0;
  Instant reported_at_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_STREAM_TRANSPORT_H_
