#include "transport/grpc/forked/http2_call.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace tenure::grpc_transport {
namespace {

constexpr std::int32_t kStream = 1;  // the id of a client's first HTTP/2 stream
constexpr std::int32_t kWindowBytes = 4 << 20;

// A gRPC message begins with a compression flag (1 byte) and its length (4 bytes).
constexpr std::size_t kPrefixBytes = 5;
constexpr std::size_t kMessageBytesMax = 64 << 20;

std::uint32_t ParseBigEndian(absl::string_view text) {
  std::uint32_t value = 0;
  for (const char byte : text) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

absl::string_view Text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv Header(absl::string_view name, absl::string_view value) {
  // The const_cast is safe, because nghttp2 only copies the name and the value.
  const auto bytes = [](absl::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Decodes the percent-encoding (%XX) of the grpc-message header.
std::string Unescape(absl::string_view text) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    std::uint32_t byte = 0;
    if (text[i] == '%' && i + 2 < text.size() &&
        absl::SimpleHexAtoi(text.substr(i + 1, 2), &byte)) {
      plain.push_back(static_cast<char>(byte));
      i += 2;
    } else {
      plain.push_back(text[i]);
    }
  }
  return plain;
}

absl::Status ProtocolError() {
  return absl::InternalError("the server does not speak Tenure's protocol");
}

}  // namespace

Http2Call::Http2Call(absl::string_view method, absl::string_view authority, bool tls,
                     std::function<void(absl::string_view message)> on_message)
    : on_message_(std::move(on_message)), session_(nullptr, nghttp2_session_del) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks,
      [](nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_size,
         const std::uint8_t* value, std::size_t value_size, std::uint8_t /*flags*/, void* call) {
        static_cast<Http2Call*>(call)->OnHeader(Text(name, name_size), Text(value, value_size));
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks, [](nghttp2_session*, std::uint8_t /*flags*/, std::int32_t /*stream*/,
                    const std::uint8_t* data, std::size_t size, void* call) {
        const bool known = static_cast<Http2Call*>(call)->OnData(Text(data, size));
        return known ? 0 : static_cast<int>(NGHTTP2_ERR_CALLBACK_FAILURE);
      });
  nghttp2_session* session = nullptr;
  nghttp2_session_client_new(&session, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  session_.reset(session);
  Begin(method, authority, tls);
}

void Http2Call::Begin(absl::string_view method, absl::string_view authority, bool tls) {
  const std::array<nghttp2_settings_entry, 2> settings = {
      {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}}};
  nghttp2_submit_settings(session_.get(), NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_.get(), NGHTTP2_FLAG_NONE, 0, kWindowBytes);

  const std::array<nghttp2_nv, 6> headers = {
      Header(":method", "POST"), Header(":scheme", tls ? "https" : "http"),
      Header(":path", method),   Header(":authority", authority),
      Header("te", "trailers"),  Header("content-type", "application/grpc")};
  nghttp2_data_provider messages = {};
  messages.read_callback = [](nghttp2_session*, std::int32_t /*stream*/, std::uint8_t* to,
                              std::size_t room, std::uint32_t* /*flags*/, nghttp2_data_source*,
                              void* call) -> ssize_t {
    const std::size_t bytes =
        static_cast<Http2Call*>(call)->PopUnsent(reinterpret_cast<char*>(to), room);
    return bytes > 0 ? static_cast<ssize_t>(bytes) : static_cast<ssize_t>(NGHTTP2_ERR_DEFERRED);
  };
  nghttp2_submit_request(session_.get(), nullptr, headers.data(), headers.size(), &messages,
                         nullptr);
  Collect();
}

// ---- Sending

void Http2Call::Send(absl::string_view message) {
  const auto size = static_cast<std::uint32_t>(message.size());
  unsent_.push_back(0);
  for (const int shift : {24, 16, 8, 0}) unsent_.push_back(static_cast<char>(size >> shift));
  absl::StrAppend(&unsent_, message);
  nghttp2_session_resume_data(session_.get(), kStream);
  Collect();
}

std::size_t Http2Call::PopUnsent(char* to, std::size_t room) {
  const std::size_t bytes = unsent_.copy(to, room, sent_);
  sent_ += bytes;
  if (sent_ == unsent_.size()) {
    unsent_.clear();
    sent_ = 0;
  }
  return bytes;
}

void Http2Call::Collect() {
  const std::uint8_t* bytes = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_.get(), &bytes)) > 0;) {
    absl::StrAppend(&outgoing_, Text(bytes, static_cast<std::size_t>(size)));
  }
}

void Http2Call::Written(std::size_t bytes) {
  written_ += bytes;
  if (written_ < outgoing_.size()) return;
  outgoing_.clear();
  written_ = 0;
}

// ---- Receiving

absl::Status Http2Call::Receive(absl::string_view bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(
      session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (taken < 0) return ProtocolError();
  Collect();
  if (nghttp2_session_get_stream_remote_close(session_.get(), kStream) == 0) {
    // After a protocol error by the server, nghttp2 sends GOAWAY and stops reading.
    return nghttp2_session_want_read(session_.get()) != 0 ? absl::OkStatus() : ProtocolError();
  }
  const auto code = static_cast<absl::StatusCode>(end_code_);
  if (code == absl::StatusCode::kOk) return absl::UnavailableError("closed the connection");
  if (code == absl::StatusCode::kCancelled) return absl::UnavailableError(end_message_);
  return {code, end_message_};
}

void Http2Call::OnHeader(absl::string_view name, absl::string_view value) {
  if (name == "grpc-status" && !absl::SimpleAtoi(value, &end_code_)) end_code_ = 0;
  if (name == "grpc-message") end_message_ = Unescape(value);
}

bool Http2Call::OnData(absl::string_view data) {
  absl::StrAppend(&message_, data);
  absl::string_view left = message_;
  while (left.size() >= kPrefixBytes) {
    const std::size_t size = ParseBigEndian(left.substr(1, 4));
    if (left.front() != 0 || size > kMessageBytesMax) return false;
    if (left.size() < kPrefixBytes + size) break;
    on_message_(left.substr(kPrefixBytes, size));
    left.remove_prefix(kPrefixBytes + size);
  }
  message_.erase(0, message_.size() - left.size());
  return true;
}

}  // namespace tenure::grpc_transport
