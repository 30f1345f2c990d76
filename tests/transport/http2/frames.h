// Hand-made HTTP/2 frames beyond those of stranger.h (RFC 9113, section 6), and a parser for
// frames.
#ifndef TENURE_TESTS_TRANSPORT_HTTP2_FRAMES_H_
#define TENURE_TESTS_TRANSPORT_HTTP2_FRAMES_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "tests/transport/net/stranger.h"
#include "transport/streams/frame_queue.h"

namespace tenure::net::frames {

inline constexpr int kEndStream = NGHTTP2_FLAG_END_STREAM;
inline constexpr int kEndHeaders = NGHTTP2_FLAG_END_HEADERS;
inline constexpr std::size_t kPayloadBytesMax = 16 << 10;
inline constexpr std::uint32_t kDefaultWindowBytes = 65535;

inline std::string Word(std::uint32_t number) { return Prefix(number).substr(1); }
inline std::uint32_t NumberOf(absl::string_view bytes) {
  std::uint32_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}
inline std::string Times(std::size_t count, const std::string& bytes) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += bytes;
  return all;
}

inline std::string Settings() { return Http2Frame(NGHTTP2_SETTINGS, 0, 0, ""); }
inline std::string SettingsAck() { return Http2Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, ""); }
inline std::string InitialWindow(std::uint32_t bytes) {
  return Http2Frame(NGHTTP2_SETTINGS, 0, 0,
                    Word(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE).substr(2) + Word(bytes));
}
inline std::string WindowUpdate(int stream, std::uint32_t bytes) {
  return Http2Frame(NGHTTP2_WINDOW_UPDATE, 0, stream, Word(bytes));
}
inline std::string Ping() { return Http2Frame(NGHTTP2_PING, 0, 0, "12345678"); }
inline std::string Reset(int stream, std::uint32_t error = NGHTTP2_CANCEL) {
  return Http2Frame(NGHTTP2_RST_STREAM, 0, stream, Word(error));
}
inline std::string GoAway(std::uint32_t last_stream, std::uint32_t error = NGHTTP2_NO_ERROR) {
  return Http2Frame(NGHTTP2_GOAWAY, 0, 0, Word(last_stream) + Word(error));
}
inline std::string Headers(int stream, const std::string& fields, int flags = kEndHeaders) {
  return Http2Frame(NGHTTP2_HEADERS, flags, stream, fields);
}
inline std::string RequestFields(const std::string& method = "/a/b",
                                 const std::string& content_type = "application/grpc") {
  return Header(":method", "POST") + Header(":scheme", "http") + Header(":path", method) +
         Header(":authority", "x") + Header("content-type", content_type) +
         Header("te", "trailers");
}
inline std::string Request(int stream) { return Headers(stream, RequestFields()); }
// The headers and the trailers of the response on stream 1.
inline std::string Response() {
  return Headers(1, Header(":status", "200") + Header("content-type", "application/grpc"));
}
inline std::string Trailers(const std::string& code, const std::string& message) {
  return Headers(1, Header("grpc-status", code) + Header("grpc-message", message),
                 kEndHeaders | kEndStream);
}
// `bytes` in as few DATA frames as possible.
inline std::string DataOn(int stream, const std::string& bytes) {
  std::string all;
  for (std::size_t at = 0; at < bytes.size(); at += kPayloadBytesMax)
    all += Http2Frame(NGHTTP2_DATA, 0, stream, bytes.substr(at, kPayloadBytesMax));
  return all;
}
// A gRPC message.
inline std::string Message(const std::string& bytes) {
  return Prefix(static_cast<std::uint32_t>(bytes.size())) + bytes;
}

// Queues `bytes` as a message of its own.
inline void Enqueue(const std::string& bytes, FrameQueue* queue) {
  queue->Append([&](std::string* frame) { *frame += bytes; });
  queue->EndFrame();
}

struct Frame {
  int type = 0;
  int flags = 0;
  int stream = 0;
  std::string payload;
};

// Removes the whole frames from the start of `bytes`, and returns them.
inline std::vector<Frame> TakeFrames(std::string* bytes) {
  constexpr std::size_t kHeaderBytes = 9;
  std::vector<Frame> taken;
  absl::string_view left = *bytes;
  while (left.size() >= kHeaderBytes) {
    const std::size_t size = NumberOf(left.substr(0, 3));
    if (left.size() < kHeaderBytes + size) break;
    taken.push_back({left[3], left[4], static_cast<int>(NumberOf(left.substr(5, 4))),
                     std::string(left.substr(kHeaderBytes, size))});
    left.remove_prefix(kHeaderBytes + size);
  }
  bytes->erase(0, bytes->size() - left.size());
  return taken;
}

}  // namespace tenure::net::frames

#endif  // TENURE_TESTS_TRANSPORT_HTTP2_FRAMES_H_
