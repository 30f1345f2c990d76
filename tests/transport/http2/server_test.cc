// Tests a real transport on loopback against clients that send hand-made HTTP/2 frames.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "tenure/http2/transport.h"
#include "tenure/wire.h"
#include "tests/support/heap_bytes.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/transport/http2/raw_client.h"

namespace tenure::net::frames {
namespace {

constexpr std::size_t kEventBytes = 64 << 10;

// The member answers each request. It refuses the command "refuse", and adds an event of
// kEventBytes for the command "event".
class Http2ServerTest : public ::testing::Test, private TransportSink {
 protected:
  void TearDown() override { transport_->Stop(); }

  // Returns the member's address. By default, no timeout ends a stream during a test.
  std::string Start(absl::Duration silence_timeout = absl::Hours(1)) {
    transport_ = http2::NewTransport({.client_queue_bytes = 1 << 20,
                                      .hello_timeout = absl::Hours(1),
                                      .silence_timeout = silence_timeout});
    EXPECT_OK(transport_->Start({.id = {"n1", 1}, .address = "127.0.0.1:0"}, this));
    return transport_->bound_address();
  }
  void ExpectServes() {
    RawClient client(transport_->bound_address());
    client.Write(Hello(1) + Ask(1, "a"));
    EXPECT_TRUE(client.AwaitReplies(1, 1));
  }
  // Waits until the member has lost a client.
  bool AwaitClosed() {
    std::unique_lock<std::mutex> lock(mutex_);
    return changed_.wait_for(lock, kChronoPatience, [&] { return closed_; });
  }
  // Asks for 256 MiB of events on stream 1, and reads none.
  void ExpectDroppedWithLittleMemory(RawClient& client) {
    const std::size_t before = HeapBytes();
    client.Write(Hello(1) + Times((256 << 20) / kEventBytes, Ask(1, "event")));
    ASSERT_TRUE(AwaitClosed());
    const std::lock_guard<std::mutex> lock(mutex_);
    EXPECT_LT(heap_bytes_max_, before + (8 << 20));
    // Besides the queue, only the kernel's buffers take events.
    EXPECT_LT(events_ * kEventBytes, 64U << 20);
  }

 private:
  // Does not count a sanitizer's heap.
  static std::size_t HeapBytes() { return for_testing::HeapBytes(); }

  void OnPeer(Envelope /*envelope*/) override {}
  void OnClientRequests(ConnectionId client, std::vector<ClientRequest> requests) override {
    for (const ClientRequest& request : requests) {
      ServerMessage message = {.replies = {{.id = request.id}}};
      if (request.command == "refuse") message.replies[0].refusal = Refusal::kOverloaded;
      if (request.command == "event") {
        message.events.emplace_back(kEventBytes, 'x');
        const std::lock_guard<std::mutex> lock(mutex_);
        ++events_;
        heap_bytes_max_ = std::max(heap_bytes_max_, HeapBytes());
      }
      transport_->SendToClient(client, std::move(message));
    }
  }
  void OnClientClosed(ConnectionId /*client*/) override {
    const std::lock_guard<std::mutex> lock(mutex_);
    closed_ = true;
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool closed_ = false;
  std::size_t events_ = 0;
  std::size_t heap_bytes_max_ = 0;
  std::unique_ptr<Transport> transport_;
};

TEST_F(Http2ServerTest, FloodClosesOnlyItsOwnConnection) {
  const std::string address = Start();
  RawClient honest(address);
  honest.Write(Hello(1));
  for (const std::string& frame : {Ping(), Settings(), Data(""), Http2Frame(99, 0, 0, "")}) {
    RawClient flooder(address);
    flooder.Write(Hello(1) + Times(100'000, frame));
    honest.Write(Ask(1, "a"));
    ASSERT_FALSE(flooder.ReadUntil([] { return false; }));
  }
  EXPECT_TRUE(honest.AwaitReplies(1, 4));
}

TEST_F(Http2ServerTest, ClientThatNeverReadsIsDropped) {
  RawClient client(Start());
  ExpectDroppedWithLittleMemory(client);
  ExpectServes();
}

TEST_F(Http2ServerTest, CallWithWindowOfZeroIsResetAndItsConnectionStaysUsable) {
  RawClient client(Start());
  client.Write(InitialWindow(0));
  ExpectDroppedWithLittleMemory(client);
  EXPECT_TRUE(client.ReadUntil([&] { return client.reset.contains(1); }));
  client.Write(Hello(3) + WindowUpdate(3, 1000) + Ask(3, "a"));
  EXPECT_TRUE(client.AwaitReplies(3, 1));
}

// After a few refusals, the member reads one frame of that call in each millisecond (SlowClients).
TEST_F(Http2ServerTest, PausedCallDoesNotDelayAnotherOnItsConnection) {
  constexpr std::size_t kRefused = 30'000;
  RawClient client(Start());
  client.Write(SettingsAck() + Hello(1) + Hello(3) + Times(kRefused, Ask(1, "refuse")) +
               Ask(3, "a"));
  ASSERT_TRUE(client.AwaitReplies(3, 1));
  EXPECT_LT(client.replies[1], kRefused);
  EXPECT_TRUE(client.AwaitReplies(1, client.replies[1] + 20));
}

TEST_F(Http2ServerTest, OnlyCallOfAConnectionGetsAllRepliesDespitePauses) {
  RawClient client(Start());
  client.Write(Hello(1) + Times(30, Ask(1, "refuse")));
  ASSERT_TRUE(client.AwaitReplies(1, 15));
  client.Write(Times(30, Ask(1, "refuse")));
  EXPECT_TRUE(client.AwaitReplies(1, 60));
}

TEST_F(Http2ServerTest, HalfCloseEndsOnlyThatCallWithTrailers) {
  RawClient client(Start());
  client.Write(Hello(1) + Hello(3) + Http2Frame(NGHTTP2_DATA, kEndStream, 1, ""));
  EXPECT_TRUE(client.ReadUntil([&] { return client.finished.contains(1); }));
  EXPECT_TRUE(AwaitClosed());
  client.Write(Ask(3, "a"));
  EXPECT_TRUE(client.AwaitReplies(3, 1));
  EXPECT_TRUE(client.reset.empty());
}

TEST_F(Http2ServerTest, InvalidCallsGetTrailersAndAnotherCallContinues) {
  RawClient client(Start());
  client.Write(Hello(1) + Request(3) + Hello(5) + DataOn(5, "\1" + Word(0)) + Hello(7) +
               DataOn(7, Prefix(1 << 30)));
  EXPECT_TRUE(client.ReadUntil([&] { return client.finished == std::set{3, 5, 7}; }));
  client.Write(Ask(1, "a"));
  EXPECT_TRUE(client.AwaitReplies(1, 1));
}

TEST_F(Http2ServerTest, UnfinishedHttp2FrameEndsItsCallAfterTheSilenceTimeout) {
  RawClient client(Start(absl::Milliseconds(100)));
  client.Write(Hello(1) + Ask(1, "abc").substr(0, 12));
  EXPECT_TRUE(client.ReadUntil([&] { return client.finished.contains(1); }));
}

TEST_F(Http2ServerTest, RequestForAPageGetsAnErrorOfHttp) {
  RawClient client(Start());
  const std::string get = Header(":method", "GET") + Header(":scheme", "http") +
                          Header(":path", "/readyz") + Header(":authority", "x");
  client.Write(Headers(1, get, kEndHeaders | kEndStream) + Hello(3) + Ask(3, "a"));
  ASSERT_TRUE(client.ReadUntil([&] { return client.finished.contains(1); }));
  EXPECT_TRUE(absl::StrContains(client.headers[1], "415"));
  EXPECT_TRUE(client.AwaitReplies(3, 1));
}

}  // namespace
}  // namespace tenure::net::frames
