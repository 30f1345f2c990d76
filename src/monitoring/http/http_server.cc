#include "monitoring/http/http_server.h"

#include <event2/keyvalq_struct.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <array>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/descriptor.h"
#include "base/loopback.h"
#include "base/require.h"
#include "base/threads/start_thread.h"
#include "transport/net/peer_name.h"

namespace tenure::monitoring {
namespace {

// The listener's error callback gets no pointer of ours, because evhttp uses that argument.
thread_local event* accept_again_of_thread = nullptr;

// libevent would take the numbers of closed standard streams for its own descriptors.
event_base* NewEventBase() {
  std::array<Descriptor, STDERR_FILENO + 1> lowest;
  for (Descriptor& each : lowest) each = Descriptor(open("/dev/null", O_RDONLY | O_CLOEXEC));
  return event_base_new();
}

// accept(2) has failed, usually for lack of a descriptor. Without a pause, the thread would spin.
void PauseAccepting(evconnlistener* listener, void* /*http*/) {
  evconnlistener_disable(listener);
  const timeval pause = absl::ToTimeval(absl::Milliseconds(100));
  evtimer_add(accept_again_of_thread, &pause);
}

HttpServer& ServerAt(void* self) { return *static_cast<HttpServer*>(self); }

const char* OrEmpty(const char* text) { return text == nullptr ? "" : text; }

// evhttp does not read the body of a HEAD, nor one whose headers it takes for none. It would parse
// those bytes as the next request.
bool MayHaveBody(evhttp_request* request) {
  for (const evkeyval* header = evhttp_request_get_input_headers(request)->tqh_first;
       header != nullptr; header = header->next.tqe_next) {
    const absl::string_view name = absl::StripAsciiWhitespace(header->key);
    if (absl::EqualsIgnoreCase(name, "Transfer-Encoding") ||
        (absl::EqualsIgnoreCase(name, "Content-Length") &&
         absl::StripAsciiWhitespace(header->value) != "0")) {
      return true;
    }
  }
  return false;
}

HttpRequest RequestOf(evhttp_request* request, const HttpConnection& connection) {
  const evhttp_uri* const uri = evhttp_request_get_evhttp_uri(request);
  const evkeyvalq* const headers = evhttp_request_get_input_headers(request);
  const net::TlsChannel* const tls = connection.tls();
  return {.path = PercentDecoded(OrEmpty(evhttp_uri_get_path(uri)), /*plus_is_space=*/false),
          .query = ParseQuery(OrEmpty(evhttp_uri_get_query(uri))),
          .host = OrEmpty(evhttp_request_get_host(request)),
          .has_via = evhttp_find_header(headers, "Via") != nullptr,
          .authorization = OrEmpty(evhttp_find_header(headers, "Authorization")),
          .remote = net::RemoteOf(bufferevent_getfd(connection.filter())),
          .socket = bufferevent_getfd(connection.filter()),
          .to_loopback = IsOnLoopback(bufferevent_getfd(connection.filter())),
          .tls = tls != nullptr,
          .presented = tls == nullptr ? net::Chain() : tls->presented()};
}

}  // namespace

// Takes answers from other threads to the server's. Thread-safe.
class HttpServer::Mailbox {
 public:
  struct Answer {
    const bufferevent* filter = nullptr;
    std::uint64_t step = 0;
    RenderPage render;
  };

  // Readable while an answer waits, and after End. -1 if it could not be created.
  int descriptor() const { return count_.get(); }
  void Add(Answer answer) {
    const std::lock_guard lock(mutex_);
    answers_.push_back(std::move(answer));
    eventfd_write(count_.get(), 1);
  }
  void End() {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    eventfd_write(count_.get(), 1);
  }
  // Call when the descriptor is readable. Nullopt after End.
  std::optional<Answer> Take() {
    const std::lock_guard lock(mutex_);
    eventfd_t one = 0;
    eventfd_read(count_.get(), &one);
    if (ended_) return std::nullopt;
    Require(!answers_.empty(), "the descriptor counts the answers");
    std::optional<Answer> answer = std::move(answers_.front());
    answers_.pop_front();
    return answer;
  }

 private:
  const Descriptor count_{
      AboveStandardStreams(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE))};
  std::mutex mutex_;
  std::deque<Answer> answers_;
  bool ended_ = false;
};

HttpServer::HttpServer(net::ListeningSocket socket, Handler handler)
    : socket_(std::move(socket)),
      handler_(std::move(handler)),
      mailbox_(std::make_shared<Mailbox>()) {}

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(net::ListeningSocket socket,
                                                              std::shared_ptr<const net::Tls> tls,
                                                              HttpLimits limits, Handler handler) {
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(socket), std::move(handler)));
  server->shared_.limits = limits;
  server->shared_.tls = std::move(tls);
  if (absl::Status prepared = server->Prepare(); !prepared.ok()) return prepared;
  absl::StatusOr<std::thread> thread =
      StartThreadFor("http", "the HTTP server", [self = server.get()] {
        accept_again_of_thread = self->accept_again_;
        event_base_dispatch(self->shared_.base);
        // libevent may still write to a closed connection. Only this thread blocks SIGPIPE.
        self->CloseAll();
      });
  if (!thread.ok()) return thread.status();
  server->thread_ = *std::move(thread);
  return server;
}

absl::Status HttpServer::Prepare() {
  if (shared_.tls != nullptr) {
    shared_.tls_context = net::TlsChannel::NewServerContext();
    if (shared_.tls_context == nullptr)
      return absl::InternalError(
          "OpenSSL did not create a context for TLS: check its configuration");
    // Without ALPN, a client speaks HTTP/1.1.
    SSL_CTX_set_alpn_select_cb(shared_.tls_context.get(), nullptr, nullptr);
  }
  event_base* const base = shared_.base = mailbox_->descriptor() < 0 ? nullptr : NewEventBase();
  if (base == nullptr)
    return absl::UnavailableError("the HTTP server has no descriptor: raise `ulimit -n`");
  shared_.on_freed = [this](HttpConnection* connection) { OnFreed(connection); };
  // Accepted sockets inherit this. Otherwise a response's last piece could wait for an ACK.
  const int on = 1;
  setsockopt(socket_.descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  http_ = evhttp_new(base);
  listener_ = evconnlistener_new(base, nullptr, nullptr, LEV_OPT_CLOSE_ON_EXEC, /*backlog=*/0,
                                 socket_.descriptor());
  mail_ = event_new(
      base, mailbox_->descriptor(), EV_READ | EV_PERSIST,
      [](evutil_socket_t, auto, void* self) { ServerAt(self).OnMail(); }, this);
  accept_again_ = evtimer_new(
      base,
      [](evutil_socket_t, auto, void* listener) {
        evconnlistener_enable(static_cast<evconnlistener*>(listener));
      },
      listener_);
  Require(http_ != nullptr && listener_ != nullptr && mail_ != nullptr &&
              accept_again_ != nullptr && evhttp_bind_listener(http_, listener_) != nullptr &&
              event_add(mail_, nullptr) == 0,
          "libevent gets memory");
  evconnlistener_set_error_cb(listener_, PauseAccepting);
  evhttp_set_max_headers_size(http_, static_cast<ev_ssize_t>(shared_.limits.header_bytes));
  evhttp_set_allowed_methods(http_, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_OPTIONS |
                                        EVHTTP_REQ_POST | EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE);
  evhttp_set_max_body_size(http_, 0);
  evhttp_set_bevcb(
      http_, [](event_base*, void* self) { return ServerAt(self).OnAccepted(); }, this);
  evhttp_set_gencb(
      http_, [](evhttp_request* request, void* self) { ServerAt(self).OnRequest(request); }, this);
  return absl::OkStatus();
}

HttpServer::~HttpServer() {
  mailbox_->End();
  if (thread_.joinable()) {
    thread_.join();
  } else if (shared_.base != nullptr) {
    CloseAll();
  }
}

void HttpServer::CloseAll() {
  for (const auto& [filter, connection] : connections_) connection->Close();
  event_free(mail_);
  event_free(accept_again_);
  listener_ = nullptr;  // evhttp frees it
  evhttp_free(http_);
  // libevent frees a connection's filter in a later turn.
  while (!connections_.empty()) event_base_loop(shared_.base, EVLOOP_NONBLOCK);
  event_base_free(shared_.base);
}

bufferevent* HttpServer::OnAccepted() {
  if (connections_.size() + 1 >= shared_.limits.connections) {
    // Makes room for the next client, which may be a probe. It waits in the backlog until then.
    evconnlistener_disable(listener_);
    HttpConnection* slowest = nullptr;
    for (const auto& [filter, each] : connections_) {
      if (!each->closed() && (slowest == nullptr || each->step() < slowest->step()))
        slowest = each.get();
    }
    if (slowest != nullptr) slowest->Close();
  }
  auto connection = std::make_unique<HttpConnection>(&shared_);
  bufferevent* const filter = connection->filter();
  connections_.emplace(filter, std::move(connection));
  return filter;
}

void HttpServer::OnFreed(HttpConnection* connection) {
  connections_.erase(connection->filter());
  if (listener_ != nullptr) evconnlistener_enable(listener_);
}

void HttpServer::OnRequest(evhttp_request* request) {
  HttpConnection& connection =
      *connections_.at(evhttp_connection_get_bufferevent(evhttp_request_get_connection(request)));
  connection.Hold(request);
  if (connection.closed()) return;
  if (MayHaveBody(request)) {
    PageResponse refusal = TextResponse(HTTP_ENTITYTOOLARGE, "send no body");
    refusal.headers.emplace_back("Connection", "close");
    return connection.Respond(refusal);
  }
  HttpRequest asked = RequestOf(request, connection);
  const evhttp_cmd_type method = evhttp_request_get_command(request);
  // HAProxy's checks use OPTIONS by default.
  const bool is_check = method == EVHTTP_REQ_OPTIONS && asked.is_probe();
  if (method != EVHTTP_REQ_GET && method != EVHTTP_REQ_HEAD && !is_check) {
    PageResponse refusal = TextResponse(HTTP_BADMETHOD, "use GET or HEAD");
    refusal.headers.emplace_back("Allow", "GET, HEAD");
    return connection.Respond(refusal);
  }
  const Load load = unanswered_++ < shared_.limits.unanswered ? Load::kNormal : Load::kHigh;
  handler_(std::move(asked), load,
           [mailbox = mailbox_, filter = connection.filter(), step = connection.step()](
               RenderPage render) { mailbox->Add({filter, step, std::move(render)}); });
}

// Renders one answer in each turn, so that the sockets are served in between.
void HttpServer::OnMail() {
  std::optional<Mailbox::Answer> answer = mailbox_->Take();
  if (!answer.has_value()) {
    event_base_loopbreak(shared_.base);
    return;
  }
  --unanswered_;
  const auto found = connections_.find(answer->filter);
  if (found == connections_.end() || found->second->step() != answer->step) return;
  found->second->Respond(std::move(answer->render)());
  LimitOutput(found->second.get());
}

void HttpServer::LimitOutput(const HttpConnection* newest) {
  std::size_t bytes = 0;
  std::map<std::uint64_t, HttpConnection*> readers;  // the oldest response first
  for (const auto& [filter, each] : connections_) {
    if (each->closed() || each->unsent_bytes() == 0) continue;
    bytes += each->unsent_bytes();
    if (each.get() != newest) readers[each->step()] = each.get();
  }
  for (const auto& [step, reader] : readers) {
    if (bytes <= shared_.limits.output_bytes) break;
    bytes -= reader->unsent_bytes();
    reader->Close();
  }
}

}  // namespace tenure::monitoring
