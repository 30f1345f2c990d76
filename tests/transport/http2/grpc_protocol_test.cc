// Tests gRPC's message prefix and statuses.
#include "transport/http2/grpc_protocol.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/status.h"
#include "tests/transport/http2/frames.h"

namespace tenure::net::frames {
namespace {

const std::vector<std::string> kSomeMessages = {"a", "", std::string(70'000, 'b'), "", "cd"};

std::string SomeMessagesEncoded() {
  std::string bytes;
  for (const std::string& message : kSomeMessages) bytes += Message(message);
  return bytes;
}

TEST(FrameReaderTest, ReturnsTheSameFramesHoweverTheBytesAreSplit) {
  const std::string bytes = SomeMessagesEncoded();
  for (const std::size_t piece : {1, 2, 5, 6, 7, 4096, 100'000}) {
    FrameReader reader;
    std::vector<std::string> read;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      reader.Append(absl::string_view(bytes).substr(at, piece));
      while (const auto frame = reader.Next(70'000).value()) read.emplace_back(*frame);
    }
    EXPECT_TRUE(read == kSomeMessages) << piece;
  }
}

TEST(FrameReaderTest, RefusesCompressedOrOversizedFrameByItsPrefixAlone) {
  const auto code = [](const std::string& prefix) {
    FrameReader reader;
    reader.Append(prefix);
    return reader.Next(100).status().code();
  };
  EXPECT_EQ(code(Prefix(100)), absl::StatusCode::kOk);
  EXPECT_EQ(code(Prefix(101)), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(code(Prefix(0xffffffff)), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(code("\1" + Word(1)), absl::StatusCode::kUnimplemented);
}

TEST(FrameWriterTest, WritesTheSameBytesWhateverTheRoom) {
  for (const std::size_t room : {1, 2, 5, 6, 7, 4096, 100'000}) {
    FrameQueue queue;
    for (const std::string& message : kSomeMessages) Enqueue(message, &queue);
    FrameWriter writer;
    std::string written;
    std::string piece(room, '\0');
    while (const std::size_t filled = writer.Fill(&queue, piece.data(), room))
      written.append(piece, 0, filled);
    EXPECT_TRUE(written == SomeMessagesEncoded()) << room;
  }
}

TEST(FrameWriterTest, WithoutQueueCompletesOnlyTheCurrentFrame) {
  FrameQueue queue;
  Enqueue("first", &queue);
  Enqueue("second", &queue);
  FrameWriter writer;
  char bytes[100];
  ASSERT_EQ(writer.Fill(&queue, bytes, 3), 3U);
  const std::size_t rest = writer.Fill(nullptr, bytes + 3, sizeof(bytes) - 3);
  EXPECT_EQ(std::string(bytes, 3 + rest), Message("first"));
  EXPECT_EQ(queue.elements(), 1U);
}

TEST(GrpcMessageTest, EncodesPercentOuterSpacesAndUnprintableBytes) {
  EXPECT_EQ(EncodeGrpcMessage(" 100% s\xc3\xbc\r\n\x7f~ "), "%20100%25 s%C3%BC%0D%0A%7F~%20");
}

TEST(GrpcMessageTest, EveryByteRoundTrips) {
  std::string all;
  for (int byte = 0; byte < 256; ++byte) all.push_back(static_cast<char>(byte));
  EXPECT_EQ(StatusOfTrailers("10", EncodeGrpcMessage(all)), absl::AbortedError(all));
}

TEST(GrpcMessageTest, LongMessageIsCutToFitGrpcsLimitForHeaders) {
  EXPECT_THAT(EncodeGrpcMessage(std::string(100'000, '\n')).size(),
              ::testing::AllOf(::testing::Gt(1U << 10), ::testing::Lt(7U << 10)));
}

// PROTOCOL-HTTP2.md forbids dropping such a message.
TEST(GrpcMessageTest, InvalidEncodingIsKept) {
  EXPECT_EQ(StatusOfTrailers("5", "%zz %+1 %4a %4").message(), "%zz %+1 J %4");
}

TEST(GrpcStatusTest, CodeOutsideOfGrpcsListIsUnknown) {
  EXPECT_OK(StatusOfTrailers("0", ""));
  EXPECT_TRUE(absl::IsUnauthenticated(StatusOfTrailers("16", "")));
  for (const char* const code : {"17", "-1", "x", "4294967296"})
    EXPECT_EQ(StatusOfTrailers(code, "why"), absl::UnknownError("why")) << code;
}

TEST(GrpcStatusTest, HttpStatusMapsAsInGrpc) {
  EXPECT_TRUE(absl::IsInternal(StatusOfHttp("400")));
  EXPECT_TRUE(absl::IsUnauthenticated(StatusOfHttp("401")));
  EXPECT_TRUE(absl::IsPermissionDenied(StatusOfHttp("403")));
  EXPECT_TRUE(absl::IsUnavailable(StatusOfHttp("404")));
  for (const char* const status : {"429", "502", "503", "504"})
    EXPECT_TRUE(absl::IsUnavailable(StatusOfHttp(status))) << status;
  EXPECT_TRUE(absl::IsUnknown(StatusOfHttp("500")));
}

}  // namespace
}  // namespace tenure::net::frames
