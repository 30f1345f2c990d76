#include "transport/streams/stream_transport.h"

#include <sys/resource.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/loopback.h"
#include "base/require.h"
#include "base/tls_settings.h"
#include "protocol/conditions/lists.h"
#include "protocol/conditions/texts.h"
#include "tenure/wire.h"
#include "transport/net/local_users.h"
#include "transport/net/resolver.h"
#include "transport/streams/client_stream.h"
#include "transport/streams/transport_options.h"

namespace tenure::net {
namespace {

// True for an AppendRequest with entries and for forwarded client traffic, as opposed to a
// heartbeat or a handshake. Such messages make the loop busy-poll for the next one (Pacing).
bool CarriesOperations(const PeerBody& body) {
  if (const auto* message = std::get_if<raft::Message>(&body)) {
    const auto* append = std::get_if<raft::AppendRequest>(message);
    return append != nullptr && !append->entries.empty();
  }
  return std::holds_alternative<Forward>(body);
}

constexpr absl::Duration kBetweenReports = absl::Seconds(10);

// Whether `frame` begins like the output of gzip (RFC 1952) or deflate (RFC 1950). gRPC's library
// passes a compressed message on as it is, because its filter for those is off.
bool IsCompressed(absl::string_view frame) {
  return absl::StartsWith(frame, "\x1f\x8b") || absl::StartsWith(frame, "\x78");
}

// The error message for a client that is refused because the member has too many connections.
std::string NoRoomMessage(std::size_t max_connections) {
  rlimit files = {};
  getrlimit(RLIMIT_NOFILE, &files);
  return absl::StrCat("no room for more clients: this member's process may have ", files.rlim_cur,
                      " open files and ", max_connections,
                      " connections, and keeps an eighth for members and for clients that have a "
                      "session; raise its limit of open files (ulimit -n, LimitNOFILE=) or "
                      "max_connections (--max-connections)");
}

}  // namespace

StreamTransport::StreamTransport(const TransportOptions& options, MakeServer make_server)
    : options_(options),
      tls_(Tls::Load(TlsFilesOf(options))),
      link_options_(PeerLinkOptionsOf(options, tls_.ok() ? *tls_ : nullptr)),
      server_(make_server(options_, link_options_.stream.tls)),
      loop_(&server_->loop()) {}

StreamTransport::~StreamTransport() {
  Stop();
  loop_->Stop();
}

// ---- Start and stop, from another thread

absl::Status StreamTransport::Start(const Identity& self, TransportSink* sink) {
  if (absl::Status valid = CheckTimeouts(options_); !valid.ok()) return valid;
  if (!tls_.ok()) return tls_.status();
  if (*tls_ != nullptr) {
    if (absl::Status own = (*tls_)->BeginAs(self.id.name, HostOf(self.address)); !own.ok())
      return own;
    absl::StatusOr<std::unique_ptr<TlsWatch>> watch = TlsWatch::Start(*tls_);
    if (!watch.ok()) return watch.status();
    tls_watch_ = *std::move(watch);
  }
  if (absl::Status runs = loop_->status(); !runs.ok()) return runs;
  if (absl::Status serves = server_->Start(); !serves.ok()) return serves;
  auto acceptor = Acceptor::Listen(
      AddressToBind(self.address, self.listen),
      {.connections = options_.max_connections,
       .handshake_timeout = options_.hello_timeout,
       .frame_bytes = options_.max_frame_bytes,
       .expects_tls = *tls_ != nullptr},
      [this](int socket, std::shared_ptr<Connection> connection) {
        server_->HandOver(socket, std::move(connection));
      },
      [this](const std::string& remote, const absl::Status& why) { OnRefused(remote, why); });
  if (!acceptor.ok()) return acceptor.status();
  const TlsFiles files = TlsFilesOf(options_);
  absl::Status safe = (*acceptor)->loopback()
                          ? CheckListed(files, self.listed)
                          : CheckBeyondLoopback(files, (*acceptor)->bound_address());
  const absl::StatusOr<std::vector<uid_t>> users = IdsOfUsers(options_.local_users);
  safe.Update(users.status());
  if (!safe.ok()) return safe;
  acceptor_ = *std::move(acceptor);
  const bool has_unchecked_users =
      !files.UsesTls() && !files.required.is_set() && !acceptor_->CheckLocalUsers(*users);
  loop_->RunOnLoop([&] {
    self_ = self;
    sink_ = sink;
    admission_.emplace(*tls_, link_options_.require_tls, sink);
    server_->Serve(acceptor_.get(), this);
    WatchStreams();
    if (self.address != acceptor_->bound_address() || !IsIpAddress(HostOf(self.address)))
      own_address_.emplace(loop_, self, link_options_.stream, sink);
    if (*tls_ != nullptr) WatchCertificates();
    if (has_unchecked_users) sink_->OnLog(LocalUsers::Unchecked(acceptor_->bound_address()));
    if (link_options_.require_tls || (acceptor_->loopback() && IsLoopback(self.address))) return;
    plain_address_ = acceptor_->loopback() ? self.address : acceptor_->bound_address();
    sink_->OnLog(
        {.level = LogRecord::Level::kWarning,
         .message =
             conditions::PlainText(conditions::kInOwnLog, plain_address_, *tls_ != nullptr).message,
         .fields = {{"event", "plain_text"}, {"address", plain_address_}}});
  });
  absl::Status started = acceptor_->Start();
  // Stops using the sink, because the caller may destroy it after a failed Start.
  if (!started.ok()) Stop();
  return started;
}

std::optional<TransportSecurity> StreamTransport::security() const {
  TransportSecurity security = {.require_tls = link_options_.require_tls};
  InheritTlsPaths(security, TlsFilesOf(options_));
  return security;
}

std::vector<CertificateExpiry> StreamTransport::CertificateExpiries() const {
  if (!tls_.ok() || !TlsFilesOf(options_).HasCertificateFiles()) return {};
  const std::shared_ptr<const TlsContent> content = (*tls_)->content();
  std::vector<CertificateExpiry> expiries;
  const auto add = [&expiries](const char* option, const Chain& certificates) {
    if (!certificates.empty()) expiries.push_back({option, FirstExpiry(certificates)});
  };
  add("tls_cert", content->own.chain);
  add("tls_ca", content->trust.authorities());
  add("tls_member_ca", content->trust.member_authorities());
  return expiries;
}

std::string StreamTransport::Warning() const {
  return conditions::MessageOf(WarningsAbout(conditions::kInOwnLog));
}

std::vector<Condition> StreamTransport::WarningsAbout(const std::string& member) const {
  loop_->RequireOnLoop();
  std::vector<Condition> all;
  if (own_address_.has_value()) all = own_address_->warnings();
  if (!plain_address_.empty())
    all.push_back(conditions::PlainText(member, plain_address_, *tls_ != nullptr));
  const std::string fault = tls_watch_ == nullptr ? "" : tls_watch_->Warning();
  if (!fault.empty()) all.push_back(conditions::TlsFiles(member, fault));
  if (admission_.has_value() && !options_.secret_file.empty()) {
    const std::shared_ptr<const TlsContent> content = (*tls_)->content();
    if (const Chain& secrets = content->trust.authorities(); secrets.size() > 1) {
      all.push_back(conditions::SecretChanging(
          member, secrets.size(), admission_->CertifiedByOthersThan(secrets.front().get())));
    }
  }
  return all;
}

std::string StreamTransport::bound_address() const {
  return acceptor_ == nullptr ? "" : acceptor_->bound_address();
}

void StreamTransport::Stop() {
  if (std::exchange(stopped_, true)) return;
  // Destroyed on this thread and not on the loop, because its destructor waits for the TlsWatch's
  // thread.
  std::unique_ptr<TlsWatch> tls_watch;
  loop_->RunOnLoop([&] {
    StopOnLoop();
    tls_watch = std::move(tls_watch_);
  });
  if (acceptor_ != nullptr) acceptor_->Stop();
  server_->Stop();
}

void StreamTransport::StopOnLoop() {
  loop_->RequireOnLoop();
  sink_ = nullptr;
  watch_.Cancel();
  watch_certificates_.Cancel();
  slow_turn_.Cancel();
  own_address_.reset();
  peers_.clear();
  clients_.clear();
  return_paths_.clear();
  std::vector<std::shared_ptr<ServerStream>> streams;
  for (auto& [stream, incoming] : incoming_) streams.push_back(incoming.stream);
  for (const auto& stream : streams) stream->Abandon();
}

// ---- Incoming streams

// Forwards a connection that the acceptor refused to the sink. Runs on the acceptor's thread.
void StreamTransport::OnRefused(const std::string& remote, const absl::Status& why) {
  loop_->Post([this, remote, why] {
    if (sink_ != nullptr) sink_->OnRefused(remote, why);
  });
}

void StreamTransport::OnAccepted(const std::shared_ptr<ServerStream>& stream) {
  const bool peer = stream->method() == kPeerMethod;
  const bool health = stream->method() == kHealthMethod;
  if (!peer && !health && stream->method() != kClientMethod) {
    return stream->Close(absl::UnimplementedError(
        "this port speaks only tenure.v1.Tenure, and grpc.health.v1.Health/Check"));
  }
  Incoming& incoming = incoming_[stream.get()];
  incoming.kind = peer ? StreamKind::kPeer : health ? StreamKind::kHealth : StreamKind::kClient;
  incoming.stream = stream;
  incoming.opened = loop_->Now();
  stream->Begin();
}

void StreamTransport::OnFrame(ServerStream* stream, absl::string_view frame) {
  const auto found = incoming_.find(stream);
  if (found == incoming_.end() || sink_ == nullptr) return;
  Incoming& incoming = found->second;
  absl::Status status;
  if (frame.size() > options_.max_frame_bytes) {
    status = FrameTooLarge(frame.size(), options_.max_frame_bytes);
  } else if (incoming.kind == StreamKind::kHealth) {
    status = health_->Check(stream, frame, *sink_);
  } else if (stream->room() == Room::kProbes) {
    ++refused_clients_;
    status = absl::UnavailableError(NoRoomMessage(options_.max_connections));
  } else if (incoming.kind == StreamKind::kPeer) {
    status = OnPeerFrame(incoming, frame);
  } else {
    status = OnClientFrame(incoming, frame);
  }
  if (absl::IsInvalidArgument(status) && IsCompressed(frame)) status = FrameIsCompressed();
  if (!status.ok()) stream->Close(status);
}

// A client may end its side after its last request, as grpcurl does. It still gets its replies.
void StreamTransport::OnInputEnded(ServerStream* stream) {
  const auto found = incoming_.find(stream);
  const auto client = clients_.find(found == incoming_.end() ? 0 : found->second.client);
  if (client == clients_.end())
    return stream->Close(absl::UnavailableError("the other side closed the connection"));
  if (client->second.in_flight == 0) return stream->CloseWhenWritten();
  // gRPC's library reports a broken call in the same way. A write shows which of the two it is.
  stream->KeepAlive();
}

void StreamTransport::OnClosed(ServerStream* stream) {
  const auto found = incoming_.find(stream);
  if (found == incoming_.end()) return;
  const Incoming incoming = std::move(found->second);
  incoming_.erase(found);
  admission_->Forget(stream);
  health_->Forget(stream);
  if (!incoming.peer.empty()) {
    Require(peer_streams_ > 0, "each stream of a peer is counted");
    --peer_streams_;
    const auto back = return_paths_.find(incoming.peer.name);
    if (back != return_paths_.end() && back->second.stream == incoming.stream) {
      return_paths_.erase(back);
      // The closed stream may have come from a second process that uses the same member name. So if
      // another stream with that name is still open, answers go there from now on.
      for (const auto& [key, other] : incoming_) {
        if (other.peer.name == incoming.peer.name)
          return_paths_[other.peer.name] = {other.peer, other.stream};
      }
      ReportIfDown(incoming.peer.name);
    }
  }
  const auto client = clients_.find(incoming.client);
  if (client == clients_.end()) return;
  loop_->pacing().AddInFlight(-static_cast<std::int64_t>(client->second.in_flight));
  slow_clients_.Forget(incoming.client);
  clients_.erase(client);
  if (sink_ != nullptr) sink_->OnClientClosed(incoming.client);
}

// Runs at intervals. Closes incoming streams that sent no hello in time, or have been silent for
// too long. Sends keep-alives on streams that are past their hello, and logs refused connections.
void StreamTransport::WatchStreams() {
  // With default options, the other side gives up on a stream after this time. So this function
  // must run, and send keep-alives, more often than that, however long this member's own timeouts
  // are.
  constexpr absl::Duration kRemoteTimeout = absl::Seconds(5);
  const absl::Duration interval =
      std::min<absl::Duration>({options_.hello_timeout, options_.silence_timeout,
                                options_.stall_timeout, kRemoteTimeout}) /
      4;
  const Instant now = loop_->Now();
  std::vector<std::shared_ptr<ServerStream>> late;
  for (auto& [stream, incoming] : incoming_) {
    const bool has_hello = incoming.client != 0 || !incoming.peer.empty();
    const absl::Duration timeout = has_hello ? options_.silence_timeout : options_.hello_timeout;
    if (has_hello) stream->Watch(now);
    const Instant since = has_hello ? stream->last_heard() : incoming.opened;
    if (now.LeaderElapsedNs(since) > absl::ToInt64Nanoseconds(timeout)) {
      late.push_back(incoming.stream);
    }
  }
  for (const auto& stream : late) {
    stream->Close(absl::DeadlineExceededError("the connection was silent for too long"));
  }
  ReportRefusals(now);
  watch_ = loop_->At(now + interval, [this] { WatchStreams(); });
}

void StreamTransport::WatchCertificates() {
  for (LogRecord& line : tls_watch_->DrainNotices()) sink_->OnLog(std::move(line));
  admission_->CloseExpiredOrRevoked();
  watch_certificates_ = loop_->At(loop_->Now() + absl::Seconds(1), [this] { WatchCertificates(); });
}

void StreamTransport::ReportRefusals(Instant now) {
  const std::uint64_t refused = refused_clients_ + acceptor_->turned_away();
  if (refused == reported_refusals_) return;
  if (reported_refusals_ != 0 && !now.Reached(reported_at_ + kBetweenReports)) return;
  sink_->OnLog({.level = LogRecord::Level::kWarning,
                .message = absl::StrCat("connections refused: ", refused - reported_refusals_, "; ",
                                        NoRoomMessage(options_.max_connections)),
                .fields = {{"event", "connections_full"},
                           {"count", absl::StrCat(refused - reported_refusals_)},
                           {"max", absl::StrCat(options_.max_connections)}}});
  reported_refusals_ = refused;
  reported_at_ = now;
}

// ---- Peers

absl::Status StreamTransport::OnPeerHello(Incoming& incoming, const wire::PeerHello& hello) {
  if (!incoming.peer.empty()) return absl::InvalidArgumentError("a second hello");
  if (hello.protocol == 0 || hello.from_name.empty() || hello.from_incarnation == 0) {
    return absl::InvalidArgumentError("a hello lacks the protocol or the sender");
  }
  if (own_address_.has_value()) own_address_->OnHello(hello);
  if (hello.to_name != self_.id.name) {
    return absl::FailedPreconditionError(
        absl::StrCat("this is member ", self_.id.name, ", not ", hello.to_name,
                     ": compare the addresses in the members' cluster lists"));
  }
  if (hello.from_name == self_.id.name) {
    return absl::FailedPreconditionError(
        absl::StrCat("another process is member ", self_.id.name, ": compare the members' names"));
  }
  if (peer_streams_ >= options_.max_peer_streams) {
    return absl::ResourceExhaustedError("too many peers");
  }
  absl::Status admitted = admission_->AdmitMember(*incoming.stream, hello.from_name);
  if (!admitted.ok()) return admitted;
  ++peer_streams_;
  incoming.peer = {hello.from_name, hello.from_incarnation};
  incoming.stream->NoteHello(/*as_peer=*/true);
  incoming.stream->outgoing().Append([&](std::string* frame) {
    wire::AppendHello(wire::PeerHello{.from_name = self_.id.name,
                                      .from_incarnation = self_.id.incarnation,
                                      .to_name = hello.from_name},
                      frame);
  });
  incoming.stream->FlushSoon();
  return_paths_[hello.from_name] = {incoming.peer, incoming.stream};
  // Closes earlier streams of the same peer incarnation, because the peer no longer uses them.
  for (auto& [stream, other] : incoming_) {
    if (stream != incoming.stream.get() && other.peer == incoming.peer) {
      stream->Close(absl::AbortedError("replaced by a newer stream"));
    }
  }
  const auto link = peers_.find(hello.from_name);
  if (link != peers_.end()) link->second->ConnectNow(incoming.peer);
  return absl::OkStatus();
}

absl::Status StreamTransport::OnPeerFrame(Incoming& incoming, absl::string_view bytes) {
  absl::StatusOr<wire::PeerFrame> frame = wire::ParsePeerFrame(bytes);
  if (!frame.ok()) return frame.status();
  if (frame->hello.has_value()) {
    absl::Status status = OnPeerHello(incoming, *frame->hello);
    if (!status.ok()) return status;
  }
  if (incoming.peer.empty()) return absl::InvalidArgumentError("the first frame is not a hello");
  const MemberId from = incoming.peer;
  for (const Envelope& envelope : frame->envelopes) {
    // A stream belongs to one incarnation of the peer, and must carry only that incarnation's
    // messages.
    if (envelope.from.incarnation != from.incarnation) {
      return absl::InvalidArgumentError("a message of another incarnation than the stream's");
    }
  }
  DeliverEnvelopes(from, std::move(frame->envelopes));
  return absl::OkStatus();
}

void StreamTransport::DeliverEnvelopes(const MemberId& from, std::vector<Envelope> envelopes) {
  for (Envelope& envelope : envelopes) {
    if (CarriesOperations(envelope.body)) loop_->pacing().MarkActive();
    envelope.from = from;
    envelope.to.name = self_.id.name;
    if (sink_ != nullptr) sink_->OnPeer(std::move(envelope));
  }
}

void StreamTransport::SetPeers(absl::Span<const Peer> peers) {
  loop_->RequireOnLoop();
  if (sink_ == nullptr) return;
  std::set<std::string, std::less<>> wanted;
  for (const Peer& peer : peers) {
    if (peer.name == self_.id.name || peer.address.empty()) continue;
    wanted.insert(peer.name);
    std::unique_ptr<PeerLink>& link = peers_[peer.name];
    if (link != nullptr && link->peer().address == peer.address) {
      link->SetEarlier(peer.earlier);
      continue;
    }
    link = std::make_unique<PeerLink>(
        loop_, self_.id, peer, link_options_,
        [this](const MemberId& from, std::vector<Envelope> envelopes) {
          DeliverEnvelopes(from, std::move(envelopes));
        },
        [this, name = peer.name] { ReportIfDown(name); });
  }
  for (auto at = peers_.begin(); at != peers_.end();) {
    at = wanted.contains(at->first) ? std::next(at) : peers_.erase(at);
  }
}

void StreamTransport::Send(Envelope envelope) {
  loop_->RequireOnLoop();
  if (sink_ == nullptr || envelope.from != self_.id) return;
  const auto link = peers_.find(envelope.to.name);
  const bool answers = wire::IsAnswer(envelope.body);
  if (link == peers_.end() && !answers) return;
  if (CarriesOperations(envelope.body)) loop_->pacing().MarkActive();
  // Answers go back on the stream that the peer opened. There a single write carries the answer,
  // the TCP acknowledgement and the window update.
  if (answers && TrySendBack(envelope)) return;
  if (link != peers_.end()) link->second->Send(envelope);
}

void StreamTransport::ReportIfDown(const std::string& name) {
  const PeerLink* const link = peer_link(name);
  if (sink_ != nullptr && link != nullptr && link->is_down() && !return_paths_.contains(name))
    sink_->OnPeerDown(name);
}

void StreamTransport::SendBack(const Envelope& envelope) {
  loop_->RequireOnLoop();
  if (sink_ != nullptr && envelope.from == self_.id) TrySendBack(envelope);
}

bool StreamTransport::TrySendBack(const Envelope& envelope) {
  const auto back = return_paths_.find(envelope.to.name);
  if (back == return_paths_.end() || back->second.peer != envelope.to) return false;
  ServerStream& stream = *back->second.stream;
  FrameQueue& queue = stream.outgoing();
  if (!stream.open() || stream.closing() || queue.elements() >= options_.peer_queue_messages ||
      queue.bytes() >= options_.peer_queue_bytes) {
    return false;
  }
  const std::size_t size =
      queue.Append([&](std::string* frame) { wire::AppendEnvelope(envelope, frame); });
  if (size > link_options_.max_message_bytes)
    // Drops the oversized message, which would make the peer close the stream.
    queue.RemoveLast(size);
  stream.FlushSoon();
  return true;
}

absl::Status StreamTransport::Trouble(absl::string_view peer) const {
  loop_->RequireOnLoop();
  const auto link = peers_.find(peer);
  if (link == peers_.end()) return absl::OkStatus();
  absl::Status trouble = link->second->Trouble();
  if (!trouble.ok() || !link->second->answered() || return_paths_.contains(peer)) return trouble;
  // The peer answers on the stream that this member opened, but has opened no stream of its own. So
  // the peer can follow this member as leader, but cannot forward requests or send vote requests
  // here.
  return absl::UnavailableError(
      absl::StrCat("it answers, but does not connect to ", self_.address, " itself"));
}

bool StreamTransport::Reaches(absl::string_view peer) const {
  loop_->RequireOnLoop();
  const auto link = peers_.find(peer);
  return link != peers_.end() && link->second->answered();
}

PeerLink* StreamTransport::peer_link(const std::string& name) {
  const auto link = peers_.find(name);
  return link == peers_.end() ? nullptr : link->second.get();
}

// ---- Clients

absl::Status StreamTransport::OnClientHello(Incoming& incoming, const wire::ClientHello& hello) {
  if (incoming.client != 0) return absl::InvalidArgumentError("a second hello");
  if (hello.protocol == 0) return absl::InvalidArgumentError("a hello without protocol");
  absl::StatusOr<ClientIdentity> who =
      admission_->AdmitClient(*incoming.stream, hello.bearer_token);
  if (!who.ok()) return who.status();
  incoming.client = ++last_client_;
  sink_->OnClientOpened(incoming.client, *std::move(who));
  Client& client = clients_[incoming.client];
  client.stream = incoming.stream;
  incoming.stream->NoteHello(/*as_peer=*/false);
  incoming.stream->outgoing().Append([this](std::string* frame) {
    wire::AppendHello(wire::ServerHello{.member_name = self_.id.name}, frame);
  });
  incoming.stream->FlushSoon();
  return absl::OkStatus();
}

absl::Status StreamTransport::OnClientFrame(Incoming& incoming, absl::string_view bytes) {
  absl::StatusOr<wire::ClientFrame> frame = wire::ParseClientFrame(bytes, &buffers_);
  if (!frame.ok()) return frame.status();
  if (frame->hello.has_value()) {
    if (absl::Status known = OnClientHello(incoming, *frame->hello); !known.ok()) return known;
  }
  if (incoming.client == 0) return absl::InvalidArgumentError("the first frame is not a hello");
  if (frame->requests.empty()) return absl::OkStatus();
  Client& client = clients_[incoming.client];
  if (absl::Status room = CheckRoom(client, frame->requests); !room.ok()) return room;
  RefuseUnknownAndExcess(client, &frame->requests);
  for (const ClientRequest& request : frame->requests) {
    if (request.kind == RequestKind::kUnlisten) continue;
    ++client.in_flight;
    loop_->pacing().AddInFlight(1);
  }
  loop_->pacing().MarkActive();
  // A client with one request probably waits for its reply. So gRPC's next Read can wait too.
  incoming.stream->set_answer_expected(client.in_flight == 1 ? Stream::AnswerExpected::kNo
                                                             : Stream::AnswerExpected::kMaybe);
  sink_->OnClientRequests(incoming.client, std::move(frame->requests));
  return absl::OkStatus();
}

// A client with a session is recognized by kListen, which it sends on connecting, or by `reserved`
// requests (renew, release, close). A client that sends no writes may also use the reserved
// capacity, because such a client soon disconnects. A client that waits for a leader holds its
// writes back, so its pings say whether it may stay.
absl::Status StreamTransport::CheckRoom(Client& client,
                                        const std::vector<ClientRequest>& requests) {
  if (client.has_session || client.stream->room() == Room::kForAll) return absl::OkStatus();
  bool writes = false;
  for (const ClientRequest& request : requests) {
    if (request.pings_leader()) {
      writes |= !request.reserved;
      continue;
    }
    client.has_session |= request.kind == RequestKind::kListen || request.reserved;
    writes |= request.kind == RequestKind::kWrite;
  }
  if (client.has_session || !writes) return absl::OkStatus();
  ++refused_clients_;
  // A member ends a client's stream with kFailedPrecondition only here. So that code tells the
  // client that none of its writes on this stream ran.
  return absl::FailedPreconditionError(NoRoomMessage(options_.max_connections));
}

void StreamTransport::RefuseUnknownAndExcess(Client& client, std::vector<ClientRequest>* requests) {
  std::size_t room =
      options_.client_requests - std::min(options_.client_requests, client.in_flight);
  const auto refuse = [&](const ClientRequest& request) {
    if (request.kind == wire::kUnknownKind) {
      Reply(client, {.id = request.id,
                     .refusal = Refusal::kInvalid,
                     .message = "this member does not know this kind of request"});
      return true;
    }
    if (room == 0 && request.kind != RequestKind::kUnlisten) {
      Reply(client, {.id = request.id,
                     .refusal = Refusal::kOverloaded,
                     .message = "too many requests of this connection have no answer yet",
                     .busy = Busy::kQueueFull});
      return true;
    }
    if (request.kind != RequestKind::kUnlisten) --room;
    return false;
  };
  requests->erase(std::remove_if(requests->begin(), requests->end(), refuse), requests->end());
  CheckQueue(client);
}

void StreamTransport::Reply(Client& client, ClientReply reply) {
  client.stream->outgoing().Append([&](std::string* frame) { wire::AppendReply(reply, frame); });
  client.stream->FlushSoon();
}

void StreamTransport::SendToClient(ConnectionId connection, ServerMessage message) {
  loop_->RequireOnLoop();
  const auto found = clients_.find(connection);
  if (found == clients_.end() || found->second.stream->closing()) return;
  Client& client = found->second;
  FrameQueue& queue = client.stream->outgoing();
  for (ClientReply& reply : message.replies) {
    // Once more than half of the client's send queue is full, a long reply is replaced by a short
    // kUncertain refusal, and the client has to ask again. CheckQueue disconnects the client only
    // when the queue is full.
    if (reply.reply.size() >= kLongReplyBytes && queue.bytes() > options_.client_queue_bytes / 2) {
      reply = {.id = reply.id,
               .refusal = Refusal::kUncertain,
               .message = "this client's send queue is too long"};
    }
    queue.Append([&](std::string* frame) { wire::AppendReply(reply, frame); });
    buffers_.Keep(reply.reply);
  }
  for (const std::string& event : message.events) {
    queue.Append([&](std::string* frame) { wire::AppendEvent(event, frame); });
  }
  const std::size_t answered = std::min(client.in_flight, message.replies.size());
  client.in_flight -= answered;
  loop_->pacing().AddInFlight(-static_cast<std::int64_t>(answered));
  loop_->pacing().MarkActive();
  const bool takes_turns = slow_clients_.HasWaiting();
  if (slow_clients_.MustWait(connection, message.replies)) {
    // Throttles the client; must precede FlushSoon, whose Write would start the next Read.
    client.stream->PauseReading();
    if (!takes_turns) ReadSlowClientsSoon();
  }
  client.stream->FlushSoon();
  CheckQueue(client);
  if (client.in_flight == 0 && client.stream->input_ended()) client.stream->CloseWhenWritten();
}

void StreamTransport::ReadSlowClientsSoon() {
  slow_turn_ = loop_->At(loop_->Now() + SlowClients::kBetweenTurns, [this] {
    for (const ConnectionId id : slow_clients_.NextTurn()) {
      if (const auto it = clients_.find(id); it != clients_.end())
        it->second.stream->ResumeReading();
    }
    if (slow_clients_.HasWaiting()) ReadSlowClientsSoon();
  });
}

void StreamTransport::CheckQueue(Client& client) {
  if (client.stream->outgoing().bytes() <= options_.client_queue_bytes) return;
  client.stream->Close(
      absl::ResourceExhaustedError("the client reads too slowly: its send queue is full"));
}

void StreamTransport::CloseClient(ConnectionId connection, absl::Status why) {
  loop_->RequireOnLoop();
  const auto found = clients_.find(connection);
  if (found != clients_.end()) found->second.stream->Close(why);
}

}  // namespace tenure::net
