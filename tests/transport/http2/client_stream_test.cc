// Tests how a client's stream ends if the server, which the test plays, gives unusual answers.
#include "transport/streams/client_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/patience.h"
#include "tests/transport/http2/frames.h"
#include "tests/transport/http2/socket.h"
#include "transport/http2/epoll_loop.h"

namespace tenure::net::frames {
namespace {

using ::testing::ElementsAre;

class Http2ClientTest : public ::testing::Test {
 protected:
  // Answers a new stream with `bytes`, leaves the connection open, and checks how the stream ends.
  void ExpectEnd(const std::string& bytes, absl::StatusCode code, const std::string& words) {
    const Socket listener = Socket::Listen();
    std::promise<absl::Status> closed;
    EpollLoop loop;
    loop.RunOnLoop([&] {
      ClientStream::Connect(
          &loop, listener.address(), kClientMethod,
          {.connect_timeout = kPatience, .max_frame_bytes = 100},
          {.on_open = [] {},
           .on_frame = [&](absl::string_view frame) { read_.emplace_back(frame); },
           .on_closed = [&](absl::Status why) { closed.set_value(why); }});
    });
    const Socket server = listener.Accept();
    server.Read();
    server.Write(bytes);
    const absl::Status why = closed.get_future().get();
    EXPECT_EQ(why.code(), code) << why;
    EXPECT_THAT(std::string(why.message()), ::testing::HasSubstr(words));
  }

  using Code = absl::StatusCode;
  const std::string begun_ = Settings() + Response() + Data(Message("a"));
  std::vector<std::string> read_;
};

TEST_F(Http2ClientTest, TrailersEndTheStreamAfterItsMessages) {
  ExpectEnd(begun_ + Trailers("7", "100%25 no") + Reset(1, NGHTTP2_NO_ERROR),
            Code::kPermissionDenied, "100% no");
  EXPECT_THAT(read_, ElementsAre("a"));
}

TEST_F(Http2ClientTest, StatusInTheOnlyHeadersEndsTheStream) {
  ExpectEnd(Settings() + Headers(1,
                                 Header(":status", "200") + Header("grpc-status", "12") +
                                     Header("grpc-message", "no such"),
                                 kEndHeaders | kEndStream),
            Code::kUnimplemented, "no such");
}

TEST_F(Http2ClientTest, EndWithoutTrailersIsUnavailable) {
  ExpectEnd(begun_ + Http2Frame(NGHTTP2_DATA, kEndStream, 1, ""), Code::kUnavailable, "closed");
}

TEST_F(Http2ClientTest, ProvisionalResponseIsSkipped) {
  ExpectEnd(Settings() + Headers(1, Header(":status", "103")) + Response() + Trailers("10", "late"),
            Code::kAborted, "late");
}

TEST_F(Http2ClientTest, CompressedMessageEndsTheStream) {
  ExpectEnd(begun_ + Data("\1" + Word(1) + "b"), Code::kUnimplemented, "compressed");
  EXPECT_THAT(read_, ElementsAre("a"));
}

TEST_F(Http2ClientTest, OversizedMessageEndsTheStreamBeforeItArrives) {
  ExpectEnd(begun_ + Data(Prefix(101)), Code::kResourceExhausted, "101 bytes");
}

TEST_F(Http2ClientTest, ResetIsUnavailable) {
  ExpectEnd(begun_ + Reset(1, NGHTTP2_INTERNAL_ERROR), Code::kUnavailable, "INTERNAL_ERROR");
}

TEST_F(Http2ClientTest, GoAwayThatExcludesTheStreamIsUnavailable) {
  ExpectEnd(Settings() + GoAway(0), Code::kUnavailable, "REFUSED_STREAM");
}

TEST_F(Http2ClientTest, GoAwayWithAnErrorGivesItsCodeAndEscapedText) {
  const std::string last_stream_and_error("\0\0\0\0\0\0\0\x0b", 8);
  ExpectEnd(
      Settings() + Http2Frame(NGHTTP2_GOAWAY, 0, 0, last_stream_and_error + "too_many_pings\n"),
      Code::kUnavailable, "ENHANCE_YOUR_CALM 'too_many_pings\\n'");
}

TEST_F(Http2ClientTest, GoAwayThatIncludesTheStreamLetsItContinue) {
  ExpectEnd(begun_ + GoAway(1) + Data(Message("b")) + Trailers("10", "done"), Code::kAborted,
            "done");
  EXPECT_THAT(read_, ElementsAre("a", "b"));
}

TEST_F(Http2ClientTest, Http1AnswerIsNamed) {
  ExpectEnd("HTTP/1.1 400 Bad Request\r\n\r\n", Code::kUnavailable, "does not speak HTTP/2");
}

TEST_F(Http2ClientTest, ErrorPageIsNotReadAsMessages) {
  ExpectEnd(Settings() + Headers(1, Header(":status", "502")) + Data(Message("a")),
            Code::kUnavailable, "HTTP status 502");
  EXPECT_TRUE(read_.empty());
}

TEST_F(Http2ClientTest, WebPageIsNamedByItsContentType) {
  ExpectEnd(Settings() +
                Headers(1, Header(":status", "200") + Header("content-type", "text/html")) +
                Data("<html>"),
            Code::kUnavailable, "text/html");
}

TEST_F(Http2ClientTest, FloodOfFramesWithoutDataEndsTheStream) {
  ExpectEnd(begun_ + Times(3000, WindowUpdate(0, 1)), Code::kUnavailable, "too many");
}

TEST_F(Http2ClientTest, OversizedHeadersEndTheStream) {
  ExpectEnd(Settings() + Headers(1, Header(":status", "200") + Times(1000, Header("a", ""))),
            Code::kUnavailable, "too large");
}

}  // namespace
}  // namespace tenure::net::frames
