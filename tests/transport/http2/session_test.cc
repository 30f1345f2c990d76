// Tests the bounds of a server's Http2Session, with hand-made frames and a made-up clock.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/transport/http2/frames.h"
#include "transport/http2/control_frame_budget.h"
#include "transport/http2/http2_session.h"

namespace tenure::net::frames {
namespace {

using ::testing::HasSubstr;

constexpr std::size_t kBurst = ControlFrameBudget::kBurst;
constexpr char kFlooded[] = "too many HTTP/2 frames without data";

Instant made_up_now;

// The test is the client.
class SessionTest : public ::testing::Test {
 protected:
  SessionTest() {
    made_up_now = Instant() + absl::Hours(1);
    Exchange(Http2Preface());
  }

  // The session receives `bytes`, and its answers stay unread.
  void Send(const std::string& bytes) {
    (void)session_.Receive(bytes, [] { return made_up_now; });
  }
  // Like Send, but returns all that the session then sends.
  std::vector<Frame> Exchange(const std::string& bytes) {
    Send(bytes);
    std::string sent;
    session_.Collect(&sent, SIZE_MAX);
    session_.RemoveClosed();
    std::vector<Frame> answers = TakeFrames(&sent);
    for (const Frame& frame : answers) {
      if (frame.type == NGHTTP2_GOAWAY) goaway_error_ = NumberOf(frame.payload.substr(4, 4));
      if (frame.type == NGHTTP2_DATA) data_ += frame.payload;
      if (frame.type == NGHTTP2_WINDOW_UPDATE && frame.stream == 1)
        returned_bytes_ += NumberOf(frame.payload);
    }
    return answers;
  }
  // Opens a call, whose answers come from `queue_`.
  std::shared_ptr<Http2Call> Open(int stream = 1) {
    Exchange((stream == 1 ? SettingsAck() : "") + Request(stream));
    std::shared_ptr<Http2Call> call = session_.calls().at(session_.calls().size() - 1);
    call->outgoing = &queue_;
    session_.Respond(*call);
    return call;
  }
  void Answer(Http2Call& call, const std::string& message) {
    Enqueue(message, &queue_);
    session_.SendQueued(call);
  }
  std::string failure() const { return std::string(session_.status().message()); }
  // Sends frame(0), frame(1) and so on, until the session refuses the flood.
  void ExpectFloodRefused(const std::function<std::string(int)>& frame) {
    std::size_t count = 0;
    while (count < 10 * kBurst && session_.status().ok())
      Exchange(frame(static_cast<int>(count++)));
    EXPECT_THAT(failure(), HasSubstr(kFlooded));
    EXPECT_LE(count, 2 * kBurst);
    EXPECT_EQ(goaway_error_, NGHTTP2_ENHANCE_YOUR_CALM);
  }
  void ExpectFloodRefused(const std::string& frame) {
    ExpectFloodRefused([&](int) { return frame; });
  }
  // For a flood against which some versions of nghttp2 have a limit of their own.
  void ExpectFloodEnded(const std::function<std::string(int)>& frame) {
    for (std::size_t i = 0; i < 2 * kBurst; ++i) Exchange(frame(static_cast<int>(i)));
    EXPECT_FALSE(session_.status().ok());
  }

  FrameQueue queue_;
  Http2Session session_{Http2Session::Role::kServer};
  std::uint32_t goaway_error_ = NGHTTP2_NO_ERROR;
  std::string data_;                // of all DATA frames that the session has sent
  std::size_t returned_bytes_ = 0;  // to the window of stream 1
};

// ---- Streams

TEST_F(SessionTest, StreamBeyondTheLimitIsRefusedWhileTheClientDoesNotKnowTheLimit) {
  int stream = 1;
  for (; session_.calls().size() < Http2Session::kStreamsMax && stream < 1000; stream += 2)
    Exchange(Request(stream));
  const std::vector<Frame> answers = Exchange(Request(stream));
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].type, NGHTTP2_RST_STREAM);
  EXPECT_EQ(NumberOf(answers[0].payload), NGHTTP2_REFUSED_STREAM);
  EXPECT_EQ(session_.calls().size(), Http2Session::kStreamsMax);
  EXPECT_EQ(failure(), "");
}

TEST_F(SessionTest, StreamBeyondTheAcknowledgedLimitEndsTheConnection) {
  Exchange(SettingsAck());
  for (int i = 0; i <= static_cast<int>(Http2Session::kStreamsMax); ++i)
    Exchange(Request(2 * i + 1));
  EXPECT_EQ(session_.calls().size(), Http2Session::kStreamsMax);
  EXPECT_THAT(failure(), HasSubstr("breaks the rules"));
}

TEST_F(SessionTest, RequestWithAnotherContentTypeIsNoCall) {
  Exchange(Headers(1, RequestFields("/a/b", "text/plain")) +
           Headers(3, RequestFields("/a/b", "application/grpc+proto")));
  ASSERT_EQ(session_.calls().size(), 1U);
  EXPECT_EQ(session_.calls().at(0)->id, 3);
}

TEST_F(SessionTest, FinishCompletesTheCurrentFrameThenSendsTrailersAndAReset) {
  const auto call = Open();
  Exchange(InitialWindow(7));
  Answer(*call, "first");
  Answer(*call, "second");
  Exchange("");
  session_.Finish(*call, absl::AbortedError("why"));
  const std::vector<Frame> last = Exchange(WindowUpdate(1, 100));
  EXPECT_EQ(data_, Message("first"));
  ASSERT_GE(last.size(), 2U);
  EXPECT_EQ(last[last.size() - 2].flags, kEndHeaders | kEndStream);
  EXPECT_EQ(last.back().type, NGHTTP2_RST_STREAM);
  EXPECT_EQ(NumberOf(last.back().payload), NGHTTP2_NO_ERROR);
  EXPECT_TRUE(session_.calls().empty());
}

// ---- Headers

TEST_F(SessionTest, HeadersAreLimitedForEachBlock) {
  // Each field counts as 159 bytes.
  const std::string field = Header("a", std::string(126, 'x'));
  Exchange(Headers(1, RequestFields() + Times(100, field)) +
           Headers(3, RequestFields() + Times(100, field)));
  EXPECT_EQ(failure(), "");
  Exchange(Headers(5, RequestFields() + Times(103, field)));
  EXPECT_THAT(failure(), HasSubstr("too large HTTP/2 headers"));
  EXPECT_EQ(goaway_error_, NGHTTP2_ENHANCE_YOUR_CALM);
}

// The first field enters the dynamic table, and each further byte repeats it (RFC 7541, 6.1).
TEST_F(SessionTest, HeadersAreLimitedByTheirDecodedSize) {
  const std::string indexed = '\x40' + Header("a", std::string(126, 'x')).substr(1);
  Exchange(Headers(1, RequestFields() + indexed + std::string(200, '\xbe')));
  EXPECT_THAT(failure(), HasSubstr("too large HTTP/2 headers"));
}

TEST_F(SessionTest, HeadersWithoutValuesCountTowardTheLimit) {
  Exchange(Headers(1, RequestFields() + Times(1000, Header("a", ""))));
  EXPECT_THAT(failure(), HasSubstr("too large HTTP/2 headers"));
}

TEST_F(SessionTest, HeadersWithoutNamesStartNoCall) {
  Exchange(Headers(1, RequestFields() + Times(1000, Header("", ""))));
  EXPECT_TRUE(session_.calls().empty());
}

// ---- Frames without data

TEST_F(SessionTest, FloodOfPingsIsRefused) { ExpectFloodRefused(Ping()); }
TEST_F(SessionTest, FloodOfSettingsIsRefused) { ExpectFloodRefused(Settings()); }
TEST_F(SessionTest, FloodOfWindowUpdatesIsRefused) { ExpectFloodRefused(WindowUpdate(0, 1)); }
TEST_F(SessionTest, FloodOfUnknownFramesIsRefused) { ExpectFloodRefused(Http2Frame(99, 0, 0, "")); }

TEST_F(SessionTest, FloodOfPrioritiesIsRefused) {
  ExpectFloodRefused(
      [](int i) { return Http2Frame(NGHTTP2_PRIORITY, 0, 2 * i + 3, Word(2 * i + 1) + '\1'); });
}

TEST_F(SessionTest, FloodOfEmptyDataIsRefused) {
  Open();
  ExpectFloodRefused(Data(""));
}

TEST_F(SessionTest, FloodOfPaddingIsRefused) {
  Open();
  ExpectFloodRefused(Http2Frame(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, 1, {'\2', '\0', '\0'}));
}

TEST_F(SessionTest, FloodOfEmptyDataOnAClosedStreamIsRefused) {
  Exchange(Request(1) + Reset(1));
  ExpectFloodRefused(Data(""));
}

TEST_F(SessionTest, FloodOfInvalidRequestsIsRefused) {
  ExpectFloodRefused([](int i) { return Headers(2 * i + 1, Header(":method", "POST")); });
  EXPECT_LE(session_.calls().size(), 1U);
}

TEST_F(SessionTest, FloodOfResetRequestsEndsTheConnection) {
  ExpectFloodEnded([](int i) { return Request(2 * i + 1) + Reset(2 * i + 1); });
  EXPECT_LE(session_.calls().size(), 1U);
}

TEST_F(SessionTest, FloodOfContinuationsEndsTheConnection) {
  Exchange(Headers(1, RequestFields(), /*flags=*/0));
  ExpectFloodEnded([](int) { return Http2Frame(NGHTTP2_CONTINUATION, 0, 1, ""); });
}

TEST_F(SessionTest, FloodThatArrivesByteByByteIsRefused) {
  for (const char byte : Times(2 * kBurst, WindowUpdate(0, 1))) Send({byte});
  EXPECT_THAT(failure(), HasSubstr(kFlooded));
}

TEST_F(SessionTest, LongSilenceDoesNotPayForAFlood) {
  made_up_now = made_up_now + absl::Hours(1000);
  ExpectFloodRefused(Ping());
}

TEST_F(SessionTest, PingsPassAtTheRefillRateAndNotAtTwiceThatRate) {
  const auto ping_at = [&](std::int64_t per_second) {
    for (std::size_t i = 0; i < 6 * kBurst; ++i) {
      made_up_now = made_up_now + absl::Seconds(1) / per_second;
      Exchange(Ping());
    }
  };
  ping_at(ControlFrameBudget::kPerSecond);
  EXPECT_EQ(failure(), "");
  ping_at(2 * ControlFrameBudget::kPerSecond);
  EXPECT_THAT(failure(), HasSubstr(kFlooded));
}

TEST_F(SessionTest, WindowThatOpensByteByByteIsRefused) {
  const auto call = Open();
  Exchange(InitialWindow(0));
  Answer(*call, std::string(100'000, 'x'));
  ExpectFloodRefused(WindowUpdate(1, 1));
}

// ---- Clients that do not read

TEST_F(SessionTest, UnreadAnswersToPingsEndTheConnectionAtAnyRate) {
  for (std::size_t i = 0; i <= Http2Session::kQueuedFramesMax; ++i) {
    made_up_now = made_up_now + absl::Seconds(1);
    Send(Ping());
  }
  EXPECT_FALSE(session_.status().ok());
}

TEST_F(SessionTest, UnreadRefusalsOfStreamsEndTheConnectionAtAnyRate) {
  for (int i = 0; i <= static_cast<int>(Http2Session::kQueuedFramesMax + Http2Session::kStreamsMax);
       ++i) {
    made_up_now = made_up_now + absl::Seconds(1);
    Send(Request(2 * i + 1));
  }
  EXPECT_THAT(failure(), HasSubstr("does not read"));
}

TEST_F(SessionTest, AnswersStayInTheirQueueWhileTheWindowIsZero) {
  const auto call = Open();
  Exchange(InitialWindow(0));
  Answer(*call, "a");
  Exchange("");
  EXPECT_EQ(queue_.elements(), 1U);
  EXPECT_TRUE(call->sending);
  Exchange(WindowUpdate(1, 100));
  EXPECT_EQ(data_, Message("a"));
  EXPECT_FALSE(call->sending);
}

TEST_F(SessionTest, AnswersStayInTheirQueueUntilCollectedHoweverLargeTheWindow) {
  const auto call = Open();
  Exchange(InitialWindow(1 << 30) + WindowUpdate(0, 1 << 30));
  for (int i = 0; i < 1000; ++i) Answer(*call, std::string(1000, 'x'));
  std::string sent;
  session_.Collect(&sent, 10'000);
  EXPECT_GT(queue_.elements(), 950U);
}

// ---- Received data

TEST_F(SessionTest, PausedCallThatGetsMoreThanItsWindowIsEnded) {
  const auto call = Open();
  const std::string message = DataOn(1, Message(std::string(kPayloadBytesMax - 5, 'x')));
  const std::size_t fitting = Http2Session::kWindowBytes / kPayloadBytesMax;
  for (std::size_t i = 0; i < fitting; ++i) Exchange(message);
  EXPECT_EQ(returned_bytes_, 0U);
  EXPECT_TRUE(!call->closed && session_.status().ok());
  for (int i = 0; i < 10; ++i) Send(message);
  Exchange("");
  EXPECT_TRUE(call->closed || !session_.status().ok());
  std::size_t stored = 0;
  while (call->reader.Next(SIZE_MAX).value().has_value()) ++stored;
  EXPECT_LE(stored, fitting + 1);
}

TEST_F(SessionTest, CallWithFullWindowDoesNotStopAnotherAndContinuesAfterConsume) {
  const auto paused = Open(1);
  const auto other = Open(3);
  const std::string piece = Data(std::string(kPayloadBytesMax, '\0'));
  for (std::size_t i = 0; i < Http2Session::kWindowBytes / kPayloadBytesMax; ++i) Exchange(piece);
  Exchange(DataOn(3, Message("a")));
  EXPECT_EQ(other->reader.Next(1).value(), "a");
  session_.Consume(*paused);
  Exchange("");
  EXPECT_EQ(returned_bytes_, Http2Session::kWindowBytes);
  EXPECT_EQ(failure(), "");
}

TEST_F(SessionTest, FinishedCallStoresNoFurtherData) {
  const auto call = Open();
  session_.Finish(*call, absl::AbortedError("why"));
  Send(Data(Message("a")));
  EXPECT_EQ(call->reader.Next(1).value(), std::nullopt);
}

// ---- Heavy but honest use. The clock stands still, so time refills nothing.

TEST_F(SessionTest, ClientMayAnswerEachSmallMessageWithWindowUpdatesAndAPing) {
  const auto call = Open();
  const std::string reaction = WindowUpdate(0, 6) + WindowUpdate(1, 6) + Ping();
  std::string sent;
  for (int i = 0; i < 100'000; ++i) {
    Answer(*call, "a");
    sent.clear();
    session_.Collect(&sent, SIZE_MAX);
    Send(reaction);
  }
  EXPECT_EQ(failure(), "");
  EXPECT_EQ(queue_.popped(), 100'000U);
}

TEST_F(SessionTest, WindowUpdatesForManySmallMessagesMayArriveTogether) {
  const auto call = Open();
  for (int i = 0; i < 10'000; ++i) {
    Answer(*call, "a");
    Exchange("");
  }
  Exchange(Times(10'000, WindowUpdate(0, 6) + WindowUpdate(1, 6)));
  EXPECT_EQ(failure(), "");
}

TEST_F(SessionTest, LargeMessagePassesAProxysSmallWindow) {
  constexpr std::uint32_t kSmallWindowBytes = 1024;
  const auto call = Open();
  const std::string large(4 << 20, 'x');
  Exchange(InitialWindow(kSmallWindowBytes));
  Answer(*call, large);
  for (std::size_t i = 0; i <= large.size() / kSmallWindowBytes; ++i)
    Exchange(WindowUpdate(0, kSmallWindowBytes) + WindowUpdate(1, kSmallWindowBytes));
  EXPECT_EQ(failure(), "");
  EXPECT_TRUE(data_ == Message(large));
}

TEST_F(SessionTest, ClientMaySendManySmallMessagesWithOrWithoutPadding) {
  const auto call = Open();
  const std::string two = Data(Message("a")) + Http2Frame(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, 1,
                                                          '\1' + Message("b") + '\0');
  Exchange(Times(50'000, two));
  int read = 0;
  while (call->reader.Next(1).value().has_value()) ++read;
  EXPECT_EQ(read, 100'000);
  EXPECT_EQ(failure(), "");
}

TEST_F(SessionTest, MessagesThatWereOnTheirWayToAResetCallAreNoFlood) {
  session_.Reset(*Open());
  Exchange("");
  Exchange(Times(10 * kBurst, Data(Message("a"))));
  EXPECT_EQ(failure(), "");
}

}  // namespace
}  // namespace tenure::net::frames
