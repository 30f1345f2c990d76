// One connection of the HTTP server: a filter between its socket and libevent's evhttp.
//
// evhttp 2.1 cannot serve TLS and plain text on one port, has no deadline for a whole request, and
// does not report its connections. This class adds those.
#ifndef TENURE_MONITORING_HTTP_HTTP_CONNECTION_H_
#define TENURE_MONITORING_HTTP_HTTP_CONNECTION_H_

#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "monitoring/page/status_page.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_channel.h"

namespace tenure::monitoring {

struct HttpLimits {
  // At this number, the connection that has been in its present step for longest is closed.
  std::size_t connections = 128;
  std::size_t header_bytes = 16 << 10;
  // For all responses that are not sent yet. Beyond it, the slowest readers are disconnected.
  std::size_t output_bytes = 32 << 20;
  // For requests that the handler has not answered. Further ones are HttpServer::Load::kHigh.
  std::size_t unanswered = 32;
  // For each step: to wait for a whole request, to answer it, and to send the answer.
  absl::Duration request_timeout = absl::Seconds(10);
  absl::Duration answer_timeout = absl::Seconds(10);
  absl::Duration send_timeout = absl::Seconds(30);
};

// A response with one line of text.
PageResponse TextResponse(int status, const std::string& line);

// Used on the server's thread only.
class HttpConnection {
 public:
  // What a server's connections share. It must outlive them.
  struct Shared {
    event_base* base = nullptr;
    HttpLimits limits;
    std::shared_ptr<const net::Tls> tls;  // null: only plain text
    net::TlsChannel::Context tls_context;
    // evhttp has freed the connection. The callee destroys it.
    std::function<void(HttpConnection*)> on_freed;
    std::uint64_t steps = 0;  // how many steps all connections have begun
  };

  explicit HttpConnection(Shared* shared);
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;
  ~HttpConnection();

  // Give this to evhttp, which sets its socket and frees it.
  bufferevent* filter() const { return filter_; }
  const net::TlsChannel* tls() const { return tls_.get(); }  // null: plain text
  // Identifies the present step among those of all connections. Later steps have higher numbers.
  std::uint64_t step() const { return step_; }
  bool closed() const { return closed_; }
  std::size_t unsent_bytes() const;

  // Keeps `request` until Respond. Answers it with status 503 after HttpLimits::answer_timeout.
  void Hold(evhttp_request* request);
  void Respond(const PageResponse& response);
  // Ends the connection. evhttp frees it in a later turn.
  void Close();

 private:
  bufferevent_filter_result FilterInput(evbuffer* from_socket, evbuffer* to_evhttp);
  bufferevent_filter_result FilterOutput(evbuffer* from_evhttp, evbuffer* to_socket);
  void EndTls();
  void BeginStep(absl::Duration timeout);
  void OnTimeout();

  Shared* const shared_;
  bufferevent* const socket_;
  bufferevent* filter_ = nullptr;
  event* timer_ = nullptr;
  std::unique_ptr<net::TlsChannel> tls_;
  bool has_input_ = false;
  bool closed_ = false;
  std::uint64_t step_ = 0;
  evhttp_request* held_ = nullptr;
  // How much of evhttp's output was copied to the socket's buffer, and is not removed yet.
  std::size_t copied_bytes_ = 0;
};

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HTTP_HTTP_CONNECTION_H_
