#include "transport/streams/client_link.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/default_label.h"
#include "base/tls_settings.h"
#include "tenure/wire.h"
#include "transport/streams/client_stream.h"
#include "transport/tls/bearer_token.h"

namespace tenure::net {
namespace {

// The longest command that a client sends. It stays below a member's default frame limit of 4 MiB.
// Valid commands are far shorter.
constexpr std::size_t kMaxRequestBytes = 3 << 20;
// Other members can move while a link stays open, so the link repeats its lookups.
constexpr absl::Duration kPrefetchInterval = absl::Seconds(30);

// Encodes the client's hello, which is its first frame to the member at `address`. Fails if the
// bearer token cannot be read, or must not be sent there (BearerTokenFor).
absl::StatusOr<std::string> EncodeHello(const std::string& address,
                                        const ClientLinkOptions& options) {
  absl::StatusOr<std::string> token =
      BearerTokenFor(address, options.bearer_token_file, options.tls != nullptr);
  if (!token.ok()) return token;
  std::string frame;
  wire::AppendHello(wire::ClientHello{.label = options.label, .bearer_token = *std::move(token)},
                    &frame);
  return frame;
}

class ClientLink final : public Link {
 public:
  ClientLink(StreamLoop* loop, const std::string& address, LinkSink* sink,
             const ClientLinkOptions& options);
  ~ClientLink() override;

  void Send(std::vector<ClientRequest> requests) override;
  void Add(const ClientRequest& request) override;
  void SendAdded() override;
  std::uint64_t bytes_received() const override { return stream_->bytes_received(); }

 private:
  void OnFrame(absl::string_view frame);
  void OnAnswered(std::size_t replies);
  void PrefetchNames();
  void WatchCertificate();
  // Refuses request `id` locally, without sending it, because it exceeds kMaxRequestBytes.
  void RefuseTooLarge(std::uint64_t id);

  StreamLoop* const loop_;
  LinkSink* const sink_;
  const std::vector<std::string> endpoints_;
  const std::shared_ptr<ClientCertificateWatch> certificate_watch_;
  TimerHandle next_certificate_check_;
  std::shared_ptr<const ClusterView> view_;  // the last one that the member has sent
  TimerHandle next_prefetch_;
  std::shared_ptr<ClientStream> stream_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  TimerHandle hello_timeout_;
  bool connected_ = false;
  std::int64_t in_flight_ = 0;
};

ClientLink::ClientLink(StreamLoop* loop, const std::string& address, LinkSink* sink,
                       const ClientLinkOptions& options)
    : loop_(loop),
      sink_(sink),
      endpoints_(options.endpoints),
      certificate_watch_(options.certificate_watch) {
  const absl::Duration dead_after = sink->timeout_factor() * options.dead_after;
  stream_ = ClientStream::Connect(
      loop_, address, kClientMethod,
      {.connect_timeout = sink->timeout_factor() * options.connect_timeout,
       .dead_after = dead_after,
       .tls = options.tls},
      {.on_open = [] {},
       .on_frame = [this](absl::string_view frame) { OnFrame(frame); },
       .on_closed = [this](absl::Status why) { sink_->OnClosed(std::move(why)); }});
  const absl::StatusOr<std::string> hello = EncodeHello(address, options);
  if (!hello.ok()) {
    stream_->Fail(hello.status());
    return;
  }
  stream_->outgoing().Append([&](std::string* frame) { *frame += *hello; });
  hello_timeout_ = loop_->At(loop_->Now() + dead_after, [this, address] {
    stream_->Fail(absl::UnavailableError(absl::StrCat(address, ": no answer")));
  });
}

ClientLink::~ClientLink() {
  *alive_ = false;
  loop_->pacing().AddInFlight(-in_flight_);
  stream_->Close();
}

void ClientLink::Send(std::vector<ClientRequest> requests) {
  for (const ClientRequest& request : requests) Add(request);
  SendAdded();
}

void ClientLink::Add(const ClientRequest& request) {
  if (request.command.size() > kMaxRequestBytes) return RefuseTooLarge(request.id);
  stream_->outgoing().Append([&](std::string* frame) { wire::AppendRequest(request, frame); });
  if (request.kind == RequestKind::kUnlisten) return;
  ++in_flight_;
  loop_->pacing().AddInFlight(1);
}

void ClientLink::SendAdded() {
  loop_->pacing().MarkActive();
  stream_->FlushSoon();
}

void ClientLink::RefuseTooLarge(std::uint64_t id) {
  loop_->Post([this, alive = alive_, id] {
    if (!*alive) return;
    sink_->OnMessage({.replies = {{.id = id,
                                   .refusal = Refusal::kInvalid,
                                   .message = absl::StrCat("a command of more than ",
                                                           kMaxRequestBytes, " bytes")}}});
  });
}

void ClientLink::OnFrame(absl::string_view bytes) {
  absl::StatusOr<wire::ServerFrame> frame = wire::ParseServerFrame(bytes, sink_->buffers());
  if (!frame.ok()) return stream_->Fail(frame.status());
  // A member's first frame has a hello, and no later frame has one.
  if (frame->hello.has_value() == connected_) {
    return stream_->Fail(absl::InternalError("the server does not speak Tenure's protocol"));
  }
  const std::shared_ptr<bool> alive = alive_;
  if (frame->hello.has_value()) {
    connected_ = true;
    hello_timeout_.Cancel();
    PrefetchNames();
    if (certificate_watch_ != nullptr) WatchCertificate();
    sink_->OnConnected(std::move(frame->hello->leader_address));
  }
  if (!*alive || frame->message.empty()) return;
  OnAnswered(frame->message.replies.size());
  for (const ClientReply& reply : frame->message.replies) {
    if (reply.view == nullptr) continue;
    view_ = reply.view;
    PrefetchNames();
  }
  sink_->OnMessage(std::move(frame->message));
}

// The name server may be down by the time that the client needs another member.
void ClientLink::PrefetchNames() {
  Resolver& resolver = loop_->resolver();
  if (view_ != nullptr) {
    for (const raft::Server& member : view_->members) resolver.Prefetch(member.address);
  }
  for (const std::string& endpoint : endpoints_) resolver.Prefetch(endpoint);
  next_prefetch_ = loop_->At(loop_->Now() + kPrefetchInterval, [this] { PrefetchNames(); });
}

void ClientLink::WatchCertificate() {
  certificate_watch_->Check(loop_->Now());
  next_certificate_check_ =
      loop_->At(loop_->Now() + absl::Minutes(1), [this] { WatchCertificate(); });
}

void ClientLink::OnAnswered(std::size_t replies) {
  const std::int64_t answered = std::min(in_flight_, static_cast<std::int64_t>(replies));
  in_flight_ -= answered;
  loop_->pacing().AddInFlight(-answered);
  loop_->pacing().MarkActive();
}

}  // namespace

absl::StatusOr<ClientLinkOptions> ClientLinkOptionsOf(absl::Span<const std::string> endpoints,
                                                      const ConnectOptions& options) {
  const absl::StatusOr<std::shared_ptr<Tls>> tls = Tls::Load(TlsFilesOf(options));
  if (!tls.ok()) return tls.status();
  for (const std::string& endpoint : endpoints) {
    const absl::StatusOr<std::string> token =
        BearerTokenFor(endpoint, options.bearer_token_file, *tls != nullptr);
    if (!token.ok()) return token.status();
  }
  const std::string& label = options.coordinator.session.label;
  std::shared_ptr<ClientCertificateWatch> certificate_watch;
  if (*tls != nullptr && options.coordinator.log_record)
    certificate_watch =
        std::make_shared<ClientCertificateWatch>(*tls, options.coordinator.log_record);
  return ClientLinkOptions{.label = label.empty() ? DefaultLabel() : label,
                           .tls = *tls,
                           .bearer_token_file = options.bearer_token_file,
                           .endpoints = {endpoints.begin(), endpoints.end()},
                           .certificate_watch = std::move(certificate_watch)};
}

std::unique_ptr<Link> ConnectClientLink(StreamLoop* loop, const std::string& address,
                                        LinkSink* sink, const ClientLinkOptions& options) {
  return std::make_unique<ClientLink>(loop, address, sink, options);
}

LinkFactory StreamLinkFactory(StreamLoop* loop, ClientLinkOptions options) {
  return [loop, options = std::move(options)](const std::string& address, LinkSink* sink) {
    return ConnectClientLink(loop, address, sink, options);
  };
}

}  // namespace tenure::net
