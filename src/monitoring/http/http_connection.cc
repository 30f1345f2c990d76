// What this file assumes of filters and of evhttp is in bufferevent_filter.c and http.c of libevent
// 2.1.12.
#include "monitoring/http/http_connection.h"

#include <event2/buffer.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::monitoring {
namespace {

// A connection encrypts at most this much of a response in one turn.
constexpr std::size_t kPieceBytes = 64 << 10;

absl::string_view FirstBytes(evbuffer* buffer, std::size_t size) {
  return {reinterpret_cast<const char*>(evbuffer_pullup(buffer, static_cast<ev_ssize_t>(size))),
          size};
}

void AppendBytes(absl::string_view bytes, evbuffer* buffer) {
  if (bytes.empty()) return;
  Require(evbuffer_add(buffer, bytes.data(), bytes.size()) == 0, "libevent gets memory");
}

HttpConnection& ConnectionAt(void* self) { return *static_cast<HttpConnection*>(self); }

}  // namespace

PageResponse TextResponse(int status, const std::string& line) {
  return {status,
          "text/plain; charset=utf-8",
          {{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}},
          line + "\n"};
}

HttpConnection::HttpConnection(Shared* shared)
    : shared_(shared), socket_(bufferevent_socket_new(shared->base, -1, BEV_OPT_CLOSE_ON_FREE)) {
  filter_ = bufferevent_filter_new(
      socket_,
      [](evbuffer* from, evbuffer* to, ev_ssize_t, bufferevent_flush_mode, void* self) {
        return ConnectionAt(self).FilterInput(from, to);
      },
      [](evbuffer* from, evbuffer* to, ev_ssize_t, bufferevent_flush_mode, void* self) {
        return ConnectionAt(self).FilterOutput(from, to);
      },
      BEV_OPT_CLOSE_ON_FREE,
      [](void* self) { ConnectionAt(self).shared_->on_freed(&ConnectionAt(self)); }, this);
  timer_ = evtimer_new(
      shared->base, [](evutil_socket_t, auto, void* self) { ConnectionAt(self).OnTimeout(); },
      this);
  Require(filter_ != nullptr && timer_ != nullptr, "libevent gets memory");
  // evhttp adds a response before it enables writing, and a filter does not run when it is enabled.
  const auto run_filter = [](evbuffer*, const evbuffer_cb_info* change, void* socket) {
    if (change->n_added == 0) return;
    bufferevent_trigger(static_cast<bufferevent*>(socket), EV_WRITE, BEV_TRIG_DEFER_CALLBACKS);
  };
  Require(evbuffer_add_cb(bufferevent_get_output(filter_), run_filter, socket_) != nullptr,
          "libevent gets memory");
  BeginStep(shared_->limits.request_timeout);
}

HttpConnection::~HttpConnection() {
  event_free(timer_);
  // evhttp detaches an unanswered request from a broken connection, and does not free it.
  if (held_ != nullptr) evhttp_request_free(held_);
}

std::size_t HttpConnection::unsent_bytes() const {
  return evbuffer_get_length(bufferevent_get_output(filter_));
}

bufferevent_filter_result HttpConnection::FilterInput(evbuffer* from_socket, evbuffer* to_evhttp) {
  const absl::string_view input = FirstBytes(from_socket, evbuffer_get_length(from_socket));
  if (input.empty()) return BEV_NEED_MORE;
  absl::Status status;
  // TLS begins with a record of this type (RFC 8446, 5.1), and HTTP with a letter.
  if (!std::exchange(has_input_, true) && input.front() == SSL3_RT_HANDSHAKE) {
    auto channel = shared_->tls == nullptr
                       ? absl::UnimplementedError("no TLS")
                       : net::TlsChannel::ForServer(shared_->tls_context.get(), *shared_->tls);
    status = channel.status();
    if (channel.ok()) tls_ = *std::move(channel);
  }
  const auto to_parser = [to_evhttp](absl::string_view plain) {
    AppendBytes(plain, to_evhttp);
    return absl::OkStatus();
  };
  std::string handshake;
  if (status.ok() && !closed_) {
    std::array<char, 4096> scratch;
    status = tls_ == nullptr ? to_parser(input)
                             : tls_->Decrypt(input, absl::MakeSpan(scratch), to_parser, &handshake);
  }
  evbuffer_drain(from_socket, input.size());
  evbuffer* const to_socket = bufferevent_get_output(socket_);
  if (!status.ok() && evbuffer_get_length(to_socket) == 0) {  // sends the alert, if there is one
    send(bufferevent_getfd(socket_), handshake.data(), handshake.size(), MSG_NOSIGNAL);
  } else {
    AppendBytes(handshake, to_socket);
  }
  // A client may send requests or TLS messages, and read none of the answers.
  const bool floods = evbuffer_get_length(to_evhttp) > 4 * shared_->limits.header_bytes ||
                      evbuffer_get_length(to_socket) > 4 * kPieceBytes;
  if (!status.ok() || floods) Close();
  return closed_ ? BEV_ERROR : BEV_OK;
}

// evhttp may close the socket as soon as its output is empty. So a piece is removed from that
// output only when the socket has taken it.
bufferevent_filter_result HttpConnection::FilterOutput(evbuffer* from_evhttp, evbuffer* to_socket) {
  if (evbuffer_get_length(to_socket) != 0) return BEV_NEED_MORE;
  evbuffer_drain(from_evhttp, copied_bytes_);
  copied_bytes_ = std::min(evbuffer_get_length(from_evhttp), kPieceBytes);
  if (copied_bytes_ == 0) {
    // With a held request, this was only a "100 Continue".
    if (held_ == nullptr) BeginStep(shared_->limits.request_timeout);
    return BEV_OK;
  }
  absl::string_view piece = FirstBytes(from_evhttp, copied_bytes_);
  std::string encrypted;
  if (tls_ != nullptr) {
    if (closed_ || !tls_->Encrypt(piece, &encrypted).ok()) Close();
    // The socket is shut down then. The write fails, which makes evhttp free the connection.
    piece = closed_ ? absl::string_view("-") : encrypted;
  }
  AppendBytes(piece, to_socket);
  return BEV_NEED_MORE;
}

void HttpConnection::Hold(evhttp_request* request) {
  Require(held_ == nullptr, "evhttp passes on one request of a connection at a time");
  held_ = request;
  // evhttp calls this before it shuts the socket down.
  evhttp_connection_set_closecb(
      evhttp_request_get_connection(request),
      [](evhttp_connection*, void* self) { ConnectionAt(self).EndTls(); }, this);
  BeginStep(shared_->limits.answer_timeout);
  if (closed_) Close();
}

void HttpConnection::Respond(const PageResponse& response) {
  Require(held_ != nullptr, "a response has a request");
  evhttp_request* const request = std::exchange(held_, nullptr);
  BeginStep(shared_->limits.send_timeout);
  if (evhttp_request_get_connection(request) == nullptr) return evhttp_request_free(request);
  evkeyvalq* const headers = evhttp_request_get_output_headers(request);
  evhttp_add_header(headers, "Content-Type", response.content_type.c_str());
  evhttp_add_header(headers, "Content-Length", absl::StrCat(response.body.size()).c_str());
  for (const auto& [name, value] : response.headers)
    evhttp_add_header(headers, name.c_str(), value.c_str());
  // evhttp would send a body even for HEAD.
  if (evhttp_request_get_command(request) != EVHTTP_REQ_HEAD)
    AppendBytes(response.body, evhttp_request_get_output_buffer(request));
  evhttp_send_reply(request, response.status, nullptr, nullptr);
  // Further requests wait in the kernel until this response is sent. evhttp then reads again.
  bufferevent_disable(filter_, EV_READ);
}

void HttpConnection::EndTls() {
  const bool cut_off =
      unsent_bytes() != 0 || evbuffer_get_length(bufferevent_get_output(socket_)) != 0;
  if (tls_ == nullptr || closed_ || cut_off) return;
  std::string alert;
  tls_->SayGoodbye(&alert);
  send(bufferevent_getfd(socket_), alert.data(), alert.size(), MSG_NOSIGNAL);
}

void HttpConnection::Close() {
  EndTls();
  closed_ = true;
  const int socket = bufferevent_getfd(socket_);
  // Makes the kernel drop its part of a response too (socket(7)).
  const linger reset = {.l_onoff = 1, .l_linger = 0};
  if (unsent_bytes() != 0) setsockopt(socket, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
  shutdown(socket, SHUT_RDWR);
  // evhttp notices the end only when it reads or writes.
  if (held_ != nullptr) Respond(TextResponse(HTTP_SERVUNAVAIL, "the connection is closed"));
}

void HttpConnection::BeginStep(absl::Duration timeout) {
  step_ = ++shared_->steps;
  const timeval time = absl::ToTimeval(timeout);
  evtimer_add(timer_, &time);
}

void HttpConnection::OnTimeout() {
  if (held_ == nullptr) return Close();
  Respond(TextResponse(HTTP_SERVUNAVAIL, "the member did not answer in time"));
}

}  // namespace tenure::monitoring
