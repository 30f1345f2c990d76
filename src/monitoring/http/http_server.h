// An HTTP server for GET and HEAD, on libevent's evhttp and on a thread of its own.
#ifndef TENURE_MONITORING_HTTP_HTTP_SERVER_H_
#define TENURE_MONITORING_HTTP_HTTP_SERVER_H_

#include <event2/listener.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "monitoring/http/http_connection.h"
#include "monitoring/http/http_request.h"
#include "monitoring/page/status_page.h"
#include "transport/net/listening_socket.h"

namespace tenure::monitoring {

class HttpServer {
 public:
  // Call it once, on any thread, also after the server is gone. It does not block. Its argument
  // runs on the server's thread, unless the client has left.
  using Respond = absl::AnyInvocable<void(RenderPage) &&>;
  // kHigh: HttpLimits::unanswered requests wait already, so the handler must add no work to theirs.
  // A request counts until it is answered, even if its client has left.
  enum class Load : bool { kNormal, kHigh };
  // Runs on the server's thread, and must not block.
  using Handler = std::function<void(HttpRequest, Load, Respond)>;

  // With `tls`, the server speaks both HTTPS and plain text. It accepts any client certificate, so
  // the handler must verify it. kUnavailable: the process has no thread or descriptor left.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Start(net::ListeningSocket socket,
                                                           std::shared_ptr<const net::Tls> tls,
                                                           HttpLimits limits, Handler handler);
  // Closes all connections at once.
  ~HttpServer();

  const std::string& address() const { return socket_.address(); }

 private:
  class Mailbox;

  HttpServer(net::ListeningSocket socket, Handler handler);
  absl::Status Prepare();
  void CloseAll();
  bufferevent* OnAccepted();
  void OnFreed(HttpConnection* connection);
  void OnRequest(evhttp_request* request);
  void OnMail();
  void LimitOutput(const HttpConnection* newest);

  const net::ListeningSocket socket_;
  const Handler handler_;
  const std::shared_ptr<Mailbox> mailbox_;
  std::thread thread_;

  // While the thread runs, only it uses the fields below.
  HttpConnection::Shared shared_;
  evhttp* http_ = nullptr;
  evconnlistener* listener_ = nullptr;
  event* mail_ = nullptr;
  event* accept_again_ = nullptr;
  std::map<const bufferevent*, std::unique_ptr<HttpConnection>> connections_;  // by their filters
  std::size_t unanswered_ = 0;
};

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_HTTP_HTTP_SERVER_H_
