#include "transport/http2/http2_session.h"

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/require.h"

namespace tenure::net {
namespace {

// What RFC 9113, 6.5.2, adds to the size of each header.
constexpr std::size_t kHeaderOverheadBytes = 32;
constexpr std::size_t kGoAwayTextBytesMax = 100;

absl::string_view TextOf(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv Field(absl::string_view name, absl::string_view value) {
  // The const_cast is safe, because nghttp2 only copies the name and the value.
  const auto bytes = [](absl::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

bool IsGrpc(absl::string_view content_type) {
  return absl::StartsWith(content_type, "application/grpc");
}

// Whether a client has received the headers of a page instead of a call's. A status of 1xx is
// provisional. Like gRPC's library, a client accepts a response without a content type.
bool IsPage(const Http2Call& call) {
  if (call.http_status != "200") return !absl::StartsWith(call.http_status, "1");
  return !call.content_type.empty() && !IsGrpc(call.content_type);
}

// Why a call has ended, by the headers that a client has received.
absl::Status EndOfResponse(const Http2Call& call) {
  if (!call.grpc_status.empty()) return StatusOfTrailers(call.grpc_status, call.grpc_message);
  if (call.http_status != "200") return StatusOfHttp(call.http_status);
  if (IsPage(call)) {
    return absl::UnavailableError(absl::StrCat("answers with content type '", call.content_type,
                                               "'; is it a web server instead of a member?"));
  }
  return absl::UnavailableError("closed the connection");
}

}  // namespace

// Passes nghttp2's callbacks to the session's methods.
struct Http2Session::Callbacks {
  static Http2Session& Of(void* session) { return *static_cast<Http2Session*>(session); }
  static int Verdict(bool goes_on) {
    return goes_on ? 0 : static_cast<int>(NGHTTP2_ERR_CALLBACK_FAILURE);
  }

  static void SetAll(nghttp2_session_callbacks* all) {
    nghttp2_session_callbacks_set_on_begin_headers_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          Of(self).OnBeginHeaders(*frame);
          return 0;
        });
    nghttp2_session_callbacks_set_on_header_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                std::uint8_t /*flags*/, void* self) {
          return Verdict(Of(self).OnHeader(frame->hd.stream_id, TextOf(name, name_size),
                                           TextOf(value, value_size)));
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, [](nghttp2_session*, std::uint8_t /*flags*/, std::int32_t id, const std::uint8_t* data,
                std::size_t size, void* self) {
          Of(self).OnData(id, TextOf(data, size));
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          Of(self).OnFrameReceived(*frame);
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_send_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          Of(self).OnFrameSent(*frame);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        all, [](nghttp2_session*, std::int32_t id, std::uint32_t error, void* self) {
          Of(self).OnStreamClosed(id, error);
          return 0;
        });
  }

  static nghttp2_data_provider Data() {
    nghttp2_data_provider provider = {};
    provider.read_callback = [](nghttp2_session*, std::int32_t id, std::uint8_t* to,
                                std::size_t room, std::uint32_t* flags, nghttp2_data_source*,
                                void* self) {
      return Of(self).OnRoomForData(id, reinterpret_cast<char*>(to), room, flags);
    };
    return provider;
  }
};

Http2Session::Http2Session(Role role)
    : role_(role), budget_(role == Role::kServer ? NGHTTP2_CLIENT_MAGIC_LEN : 0) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  Require(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0,
          "nghttp2 gets memory");
  Callbacks::SetAll(callbacks);
  nghttp2_option_set_no_auto_window_update(options, 1);  // Consume does that
  nghttp2_option_set_no_closed_streams(options, 1);      // they are only kept for priorities
  nghttp2_session* session = nullptr;
  const auto create =
      role == Role::kServer ? nghttp2_session_server_new2 : nghttp2_session_client_new2;
  Require(create(&session, callbacks, this, options) == 0, "nghttp2 gets memory");
  session_.reset(session);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);

  const std::array<nghttp2_settings_entry, 3> settings = {
      {role == Role::kServer
           ? nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreamsMax}
           : nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes},
       {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHeaderBytesMax}}};
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
}

// ---- The connection

absl::Status Http2Session::Receive(absl::string_view bytes, Instant (*now)()) {
  if (!failure_.ok()) return failure_;
  if (!budget_.Spend(bytes, now)) {
    Refuse("sends too many HTTP/2 frames without data");
    return failure_;
  }
  const ssize_t taken = nghttp2_session_mem_recv(
      session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (taken < 0) {
    failure_.Update(absl::UnavailableError(
        absl::StrCat("breaks the rules of HTTP/2: ", nghttp2_strerror(static_cast<int>(taken)))));
  } else if (nghttp2_session_get_outbound_queue_size(session_.get()) > kQueuedFramesMax) {
    Refuse("does not read the answers to its HTTP/2 frames");
  }
  return failure_;
}

void Http2Session::Collect(std::string* out, std::size_t enough_bytes) {
  while (out->size() < enough_bytes) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_.get(), &bytes);
    if (size < 0) failure_.Update(absl::UnavailableError(nghttp2_strerror(static_cast<int>(size))));
    if (size <= 0) return;
    out->append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
  }
}

absl::Status Http2Session::status() const {
  // nghttp2 stops reading after a GOAWAY, once no stream is left.
  if (!failure_.ok() || nghttp2_session_want_read(session_.get()) != 0) return failure_;
  return absl::UnavailableError("closed the connection");
}

void Http2Session::Ping() { nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, nullptr); }

void Http2Session::EndAll(const absl::Status& why) {
  for (const std::shared_ptr<Http2Call>& call : calls_) {
    if (!call->end.has_value()) call->end = WithGoAway(why);
    call->closed = true;
  }
}

absl::Status Http2Session::WithGoAway(const absl::Status& why) const {
  if (go_away_.empty()) return why;
  return {why.code(), absl::StrCat(why.message(), " after GOAWAY with ", go_away_)};
}

bool Http2Session::Refuse(absl::string_view what) {
  failure_.Update(absl::UnavailableError(what));
  nghttp2_session_terminate_session(session_.get(), NGHTTP2_ENHANCE_YOUR_CALM);
  return false;
}

// ---- Calls

Http2Call* Http2Session::Find(std::int32_t id) const {
  return static_cast<Http2Call*>(nghttp2_session_get_stream_user_data(session_.get(), id));
}

void Http2Session::RemoveClosed() {
  std::erase_if(calls_, [this](const std::shared_ptr<Http2Call>& call) {
    if (!call->closed || call->listener != nullptr) return false;
    nghttp2_session_set_stream_user_data(session_.get(), call->id, nullptr);
    return true;
  });
}

std::shared_ptr<Http2Call> Http2Session::Request(absl::string_view method,
                                                 absl::string_view authority, bool tls) {
  const std::array<nghttp2_nv, 6> headers = {
      Field(":method", "POST"), Field(":scheme", tls ? "https" : "http"),
      Field(":path", method),   Field(":authority", authority),
      Field("te", "trailers"),  Field("content-type", "application/grpc")};
  const nghttp2_data_provider data = Callbacks::Data();
  const std::shared_ptr<Http2Call>& call = calls_.emplace_back(std::make_shared<Http2Call>());
  call->id = nghttp2_submit_request(session_.get(), nullptr, headers.data(), headers.size(), &data,
                                    call.get());
  Require(call->id > 0, "nghttp2 gets memory");
  return call;
}

void Http2Session::Respond(Http2Call& call) {
  if (call.closed || std::exchange(call.responded, true)) return;
  const std::array<nghttp2_nv, 3> headers = {Field(":status", "200"),
                                             Field("content-type", "application/grpc"),
                                             Field("grpc-accept-encoding", "identity")};
  const nghttp2_data_provider data = Callbacks::Data();
  nghttp2_submit_response(session_.get(), call.id, headers.data(), headers.size(), &data);
}

// With gRPC's usual status 200, a load balancer's check would pass on any member.
void Http2Session::RefusePage(Http2Call& call, absl::string_view http_status) {
  call.discards = true;
  const std::array<nghttp2_nv, 2> headers = {Field(":status", http_status), Field("allow", "POST")};
  nghttp2_submit_response(session_.get(), call.id, headers.data(), headers.size(), nullptr);
}

void Http2Session::Finish(Http2Call& call, absl::Status status) {
  call.outgoing = nullptr;
  call.discards = true;
  call.final_status = std::move(status);
  Respond(call);
  SendQueued(call);
}

void Http2Session::SendQueued(Http2Call& call) {
  if (call.closed) return;
  call.sending = true;
  // Fails harmlessly if nghttp2 still has the call's data in its queue.
  nghttp2_session_resume_data(session_.get(), call.id);
}

void Http2Session::Consume(Http2Call& call) {
  if (call.unconsumed_bytes == 0 || call.closed) return;
  nghttp2_session_consume_stream(session_.get(), call.id, std::exchange(call.unconsumed_bytes, 0));
}

void Http2Session::Reset(Http2Call& call) {
  call.outgoing = nullptr;
  call.discards = true;
  if (!call.closed)
    nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, call.id, NGHTTP2_CANCEL);
}

// ---- nghttp2's callbacks

void Http2Session::OnBeginHeaders(const nghttp2_frame& frame) {
  header_bytes_ = 0;
  if (role_ != Role::kServer || frame.hd.type != NGHTTP2_HEADERS ||
      frame.headers.cat != NGHTTP2_HCAT_REQUEST)
    return;
  Http2Call* const call = calls_.emplace_back(std::make_shared<Http2Call>()).get();
  call->id = frame.hd.stream_id;
  nghttp2_session_set_stream_user_data(session_.get(), call->id, call);
}

bool Http2Session::OnHeader(std::int32_t id, absl::string_view name, absl::string_view value) {
  header_bytes_ += name.size() + value.size() + kHeaderOverheadBytes;
  if (header_bytes_ > kHeaderBytesMax) return Refuse("sends too large HTTP/2 headers");
  Http2Call* const call = Find(id);
  if (call == nullptr) return true;
  std::string* const field = name == ":path"          ? &call->method
                             : name == ":method"      ? &call->http_method
                             : name == ":status"      ? &call->http_status
                             : name == "content-type" ? &call->content_type
                             : name == "grpc-status"  ? &call->grpc_status
                             : name == "grpc-message" ? &call->grpc_message
                                                      : nullptr;
  if (field != nullptr) field->assign(value.data(), value.size());
  return true;
}

// The connection's window opens again at once, so that a paused call does not stop the others.
void Http2Session::OnData(std::int32_t id, absl::string_view data) {
  nghttp2_session_consume_connection(session_.get(), data.size());
  Http2Call* const call = Find(id);
  if (call == nullptr || call->discards) return;
  call->reader.Append(data);
  call->received_bytes += data.size();
  call->unconsumed_bytes += data.size();
}

void Http2Session::OnFrameReceived(const nghttp2_frame& frame) {
  established_ |= frame.hd.type == NGHTTP2_SETTINGS;
  if (frame.hd.type == NGHTTP2_GOAWAY && frame.goaway.error_code != NGHTTP2_NO_ERROR) {
    const absl::string_view text = TextOf(frame.goaway.opaque_data, frame.goaway.opaque_data_len);
    go_away_ = absl::StrCat(nghttp2_http2_strerror(frame.goaway.error_code), " '",
                            absl::CHexEscape(text.substr(0, kGoAwayTextBytesMax)), "'");
  }
  const bool headers = frame.hd.type == NGHTTP2_HEADERS;
  const bool ends =
      (headers || frame.hd.type == NGHTTP2_DATA) && (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  Http2Call* const call = headers || ends ? Find(frame.hd.stream_id) : nullptr;
  if (call == nullptr || call->end.has_value()) return;
  if (role_ == Role::kClient) {
    if (!ends && !IsPage(*call)) return;
    call->discards = true;
    call->end = EndOfResponse(*call);
    return;
  }
  if (headers && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
    // A web page can make a browser send a POST, but not with this content type.
    if (!IsGrpc(call->content_type)) return RefusePage(*call, "415");
    if (call->http_method != "POST") return RefusePage(*call, "405");
    call->is_new = true;
  }
  if (ends) call->end = absl::UnavailableError("the other side closed the connection");
}

void Http2Session::OnFrameSent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_GOAWAY && frame.goaway.error_code != NGHTTP2_NO_ERROR) {
    failure_.Update(absl::UnavailableError(established_ ? "breaks the rules of HTTP/2"
                                                        : "does not speak HTTP/2"));
  }
  // After its trailers, a server tells a client that still sends to stop (RFC 9113, 8.1).
  if (frame.hd.type == NGHTTP2_HEADERS && (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
      nghttp2_session_get_stream_remote_close(session_.get(), frame.hd.stream_id) == 0) {
    nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, frame.hd.stream_id,
                              NGHTTP2_NO_ERROR);
  }
}

void Http2Session::OnStreamClosed(std::int32_t id, std::uint32_t error) {
  Http2Call* const call = Find(id);
  if (call == nullptr) return;
  call->closed = true;
  if (call->end.has_value()) return;
  call->end = WithGoAway(
      absl::UnavailableError(absl::StrCat("reset the stream: ", nghttp2_http2_strerror(error))));
}

ssize_t Http2Session::OnRoomForData(std::int32_t id, char* to, std::size_t room,
                                    std::uint32_t* flags) {
  Http2Call* const call = Find(id);
  if (call == nullptr) return NGHTTP2_ERR_DEFERRED;
  const std::size_t filled = call->writer.Fill(call->outgoing, to, room);
  if (filled > 0) {
    budget_.Earn(filled, /*cut_short=*/filled == room);
    return static_cast<ssize_t>(filled);
  }
  call->sending = false;
  if (!call->final_status.has_value()) return NGHTTP2_ERR_DEFERRED;
  const std::string code = absl::StrCat(call->final_status->raw_code());
  const std::string message = EncodeGrpcMessage(call->final_status->message());
  const std::array<nghttp2_nv, 2> trailers = {Field("grpc-status", code),
                                              Field("grpc-message", message)};
  *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
  nghttp2_submit_trailer(session_.get(), id, trailers.data(), trailers.size());
  return 0;
}

}  // namespace tenure::net
