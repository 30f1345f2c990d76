// A client that sends hand-made HTTP/2 frames to a real transport.
#ifndef TENURE_TESTS_TRANSPORT_HTTP2_RAW_CLIENT_H_
#define TENURE_TESTS_TRANSPORT_HTTP2_RAW_CLIENT_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "tenure/wire.h"
#include "tests/support/patience.h"
#include "tests/transport/http2/frames.h"
#include "tests/transport/http2/socket.h"
#include "transport/http2/grpc_protocol.h"
#include "transport/streams/stream.h"

namespace tenure::net::frames {

// The frames that open `stream` as a client's call.
inline std::string Hello(int stream) {
  return Headers(stream, RequestFields(kClientMethod)) + DataOn(stream, ClientHelloMessage());
}

inline std::string Ask(int stream, const std::string& command) {
  std::string frame;
  wire::AppendRequest({.id = 1, .command = command}, &frame);
  return DataOn(stream, Message(frame));
}

// A connection that records what the server sends on each stream.
class RawClient {
 public:
  explicit RawClient(const std::string& address) : socket_(Socket::Connect(address)) {
    Write(Http2Preface() + InitialWindow(1 << 30) + WindowUpdate(0, 1 << 30));
  }

  bool Write(const std::string& bytes) { return socket_.Write(bytes); }
  // Reads until `done` holds. False if the server closes the connection first.
  bool ReadUntil(const std::function<bool()>& done) {
    const Instant until = ReadMonotonicClocks() + kPatience;
    while (!done()) {
      if (ReadMonotonicClocks().Reached(until)) {
        ADD_FAILURE() << "the server sends other things than the awaited one";
        return false;
      }
      const std::string bytes = socket_.Read();
      if (bytes.empty()) return false;
      unparsed_ += bytes;
      for (const Frame& frame : TakeFrames(&unparsed_)) OnFrame(frame);
    }
    return true;
  }
  bool AwaitReplies(int stream, std::size_t count) {
    return ReadUntil([&] { return replies[stream] >= count; });
  }
  // Sends `bytes` as flow control allows, and leaves some room for what Write has sent. False if
  // the server ends the stream or the connection.
  bool SendData(int stream, absl::string_view bytes) {
    const auto room = [&] {
      return std::min({kDefaultWindowBytes + windows_[0] - 1024,
                       initial_window_ + windows_[stream] - 1024, std::ssize(bytes),
                       std::int64_t{kPayloadBytesMax}});
    };
    const auto ended = [&] { return finished.contains(stream) || reset.contains(stream); };
    while (!bytes.empty()) {
      if (!ReadUntil([&] { return room() > 0 || ended(); }) || ended()) return false;
      const std::string piece(bytes.substr(0, static_cast<std::size_t>(room())));
      bytes.remove_prefix(piece.size());
      for (const int each : {0, stream}) windows_[each] -= std::ssize(piece);
      if (!Write(DataOn(stream, piece))) return false;
    }
    return true;
  }

  std::map<int, std::size_t> replies;  // their number, by stream
  std::set<int> finished;              // the streams that got trailers
  std::set<int> reset;
  std::map<int, std::string> headers;  // as they were encoded, with the trailers

 private:
  void OnFrame(const Frame& frame) {
    if (frame.type == NGHTTP2_RST_STREAM) reset.insert(frame.stream);
    if (frame.type == NGHTTP2_HEADERS && (frame.flags & kEndStream) != 0)
      finished.insert(frame.stream);
    if (frame.type == NGHTTP2_HEADERS) headers[frame.stream] += frame.payload;
    if (frame.type == NGHTTP2_WINDOW_UPDATE) windows_[frame.stream] += NumberOf(frame.payload);
    for (std::size_t at = 0; frame.type == NGHTTP2_SETTINGS && at < frame.payload.size(); at += 6) {
      if (NumberOf(frame.payload.substr(at, 2)) == NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE)
        initial_window_ = NumberOf(frame.payload.substr(at + 2, 4));
    }
    if (frame.type != NGHTTP2_DATA) return;
    FrameReader& reader = readers_[frame.stream];
    reader.Append(frame.payload);
    while (const auto bytes = reader.Next(SIZE_MAX).value())
      replies[frame.stream] += wire::ParseServerFrame(*bytes).value().message.replies.size();
  }

  const Socket socket_;
  std::string unparsed_;
  std::map<int, FrameReader> readers_;
  std::int64_t initial_window_ = kDefaultWindowBytes;
  std::map<int, std::int64_t> windows_;  // the server's updates, less what SendData has sent
};

}  // namespace tenure::net::frames

#endif  // TENURE_TESTS_TRANSPORT_HTTP2_RAW_CLIENT_H_
