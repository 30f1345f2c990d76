// A member's port withstands silent, malformed and excessive connections (X1 and X2 in
// tests/pitfalls.md).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tenure/wire.h"
#include "tests/support/patience.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"
#include "tests/transport/net/stranger.h"
#include "tests/transport/streams/fixture.h"
#include "transport/streams/client_stream.h"
#include "transport/streams/slow_clients.h"

namespace tenure::net {
namespace {

using ::testing::HasSubstr;

// How much the resident memory may grow while an oversized message arrives. The limit is higher
// with a sanitizer, which adds shadow memory.
constexpr std::int64_t kResidentBytesMax = (testing::kSanitized ? 96 : 48) << 20;

// Resident memory of this process, in bytes.
std::int64_t ResidentBytes() {
  std::ifstream statm("/proc/self/statm");
  std::int64_t total = 0;
  std::int64_t resident = 0;
  statm >> total >> resident;
  return resident * sysconf(_SC_PAGESIZE);
}

class ExposedPortTest : public TransportPairTest {
 protected:
  // The member's timeouts are short to keep the tests fast. The tests only check that a connection
  // is closed in the end, not when.
  ExposedPortTest()
      : member_(member_kind_, kN1,
                {.hello_timeout = absl::Milliseconds(300),
                 .silence_timeout = absl::Milliseconds(1500)}) {
    EXPECT_OK(member_.Start());
  }
  // Checks that a well-behaved client is still served.
  void ExpectOthersServed() {
    Client client(other_kind_, member_.address());
    client.SendEach(1);
    EXPECT_TRUE(client.log.Await([&] { return client.replies.size() == 1; }));
  }

  Member member_;
};
INSTANTIATE_TEST_SUITE_P(, ExposedPortTest, AllPairs(), PairName);
// The tests in which only the member's transport meets the bad input.
using StrangerTest = ExposedPortTest;
INSTANTIATE_TEST_SUITE_P(, StrangerTest, EqualPairs(), PairName);

TEST_P(StrangerTest, X1_SilentConnectionIsClosed) {
  Stranger stranger(member_.address());
  EXPECT_TRUE(stranger.Closed());
}

TEST_P(StrangerTest, X1_ConnectionWithoutHelloIsClosed) {
  Stranger silent(member_.address());
  silent.Write(Http2Preface());
  Stranger without_hello(member_.address());
  without_hello.Write(Opening(kClientMethod));
  Stranger elsewhere(member_.address());
  elsewhere.Write(Opening("/some.other/Method"));
  ExpectOthersServed();
  EXPECT_TRUE(silent.Closed());
  EXPECT_TRUE(without_hello.Closed());
  EXPECT_TRUE(elsewhere.Closed());
}

TEST_P(StrangerTest, ConnectionThatSendsGarbageIsClosedAndOtherClientsAreServed) {
  for (const std::string& garbage :
       {std::string(1000, 'x'), std::string("GET / HTTP/1.1\r\n\r\n"), std::string(100, '\xff'),
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string(1000, '\xff'),
        Opening(kClientMethod) + Data(Prefix(5) + "\xff\xff\xff\xff\xff"),
        Opening(kPeerMethod) + Data(Prefix(5) + "\xff\xff\xff\xff\xff")}) {
    Stranger stranger(member_.address());
    stranger.Write(garbage);
    EXPECT_TRUE(stranger.Closed()) << garbage.substr(0, 20);
  }
  ExpectOthersServed();
}

// X2: a huge length field allocates no memory, and the connection is closed.
TEST_P(StrangerTest, X2_HugeDeclaredLengthClosesTheConnectionWithoutAllocatingMemory) {
  ExpectOthersServed();
  const std::int64_t before = ResidentBytes();
  // The first connection declares 16 MiB in an HTTP/2 frame header. The others declare 1 GiB in
  // gRPC's message prefix: as a client before its hello, as a peer, and as a client after its
  // hello.
  Stranger http2(member_.address());
  http2.Write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + std::string("\xff\xff\xff\x00\x00", 5) +
              std::string(4, '\0'));
  Stranger before_hello(member_.address());
  before_hello.Write(Opening(kClientMethod) + Data(Prefix(1 << 30) + "x"));
  Stranger peer(member_.address());
  peer.Write(Opening(kPeerMethod) + Data(Prefix(1 << 30) + "x"));
  Stranger after_hello(member_.address());
  after_hello.Write(Opening(kClientMethod) + Data(ClientHelloMessage() + Prefix(1 << 30) + "x"));
  EXPECT_TRUE(http2.Closed());
  EXPECT_TRUE(before_hello.Closed());
  EXPECT_TRUE(peer.Closed());
  EXPECT_TRUE(after_hello.Closed());
  EXPECT_LT(ResidentBytes() - before, 8 << 20);
  ExpectOthersServed();
}

// X2: unlike the previous test, this client does not just declare a length. It sends 128 MiB, as
// fast as flow control allows.
TEST_P(ExposedPortTest, X2_OversizedMessageClosesTheStreamWithoutBeingBuffered) {
  ExpectOthersServed();
  const auto loop = NewStreamLoop(other_kind_);
  const std::string huge(128 << 20, 'x');
  Log log;
  bool answered = false;
  bool closed = false;
  std::shared_ptr<ClientStream> stream;
  loop->RunOnLoop([&] {
    stream = ClientStream::Connect(
        loop.get(), member_.address(), kClientMethod, {},
        {.on_open = [] {},
         .on_frame = [&](absl::string_view) { log.Change([&] { answered = true; }); },
         .on_closed = [&](const absl::Status&) { log.Change([&] { closed = true; }); }});
    stream->outgoing().Append(
        [](std::string* hello) { wire::AppendHello(wire::ClientHello{}, hello); });
  });
  ASSERT_TRUE(log.Await([&] { return answered; }));
  std::int64_t most = 0;
  std::int64_t before = 0;
  loop->RunOnLoop([&] {
    stream->outgoing().Append([&](std::string* element) { element->append(huge); });
    before = ResidentBytes();
    stream->FlushSoon();
  });
  // Samples the memory every few milliseconds until the connection is closed.
  TimerHandle timer;
  std::function<void()> look = [&] {
    log.Change([&] { most = std::max(most, ResidentBytes() - before); });
    timer = loop->At(loop->Now() + absl::Milliseconds(3), [&] { look(); });
  };
  loop->RunOnLoop(look);
  EXPECT_TRUE(log.Await([&] { return closed; }));
  loop->RunOnLoop([&] {
    timer.Cancel();
    stream = nullptr;
  });
  RecordProperty("resident_kib", static_cast<int>(most >> 10));
  EXPECT_LT(most, kResidentBytesMax) << "incomplete frames use too much memory";
  ExpectOthersServed();
}

TEST_P(StrangerTest, ConnectionThatTricklesAMessageByteByByteIsClosedAsTooSlow) {
  Stranger stranger(member_.address());
  stranger.Write(Opening(kClientMethod) + Data(ClientHelloMessage() + Prefix(1'000'000)));
  bool closed = false;
  for (int i = 0; i < kPatienceMs / 10 && !closed; ++i) {
    closed = !stranger.Write(Data("x")) || stranger.ClosedWithin(10);
    if (i == 20) ExpectOthersServed();
  }
  EXPECT_TRUE(closed);
  ASSERT_TRUE(member_.log.Await([&] { return !member_.closed.empty(); }));
}

TEST_P(ExposedPortTest, RequestAboveMaxFrameBytesClosesTheStreamWithResourceExhausted) {
  Member small(member_kind_, kN1, {.max_frame_bytes = 100'000});
  ASSERT_OK(small.Start());
  Client client(other_kind_, small.address());
  client.Send({{.id = 1, .command = std::string(200'000, 'x')}});
  ASSERT_TRUE(client.log.Await([&] { return client.closed.size() == 1; }));
  EXPECT_EQ(client.closed[0].code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(small.Get(&Member::requests).empty());
}

// Connections that never send a hello cannot lock out clients.
TEST_P(ExposedPortTest, MemberAtItsConnectionLimitEvictsOldestConnectionWithoutHello) {
  Member full(member_kind_, kN1, {.max_connections = 3, .hello_timeout = absl::Hours(1)});
  ASSERT_OK(full.Start());
  Client client(other_kind_, full.address());
  ASSERT_TRUE(client.log.Await([&] { return client.connected; }));
  Stranger first(full.address());
  Stranger second(full.address());
  Stranger third(full.address());
  EXPECT_TRUE(first.Closed());
  Client holder(other_kind_, full.address());
  holder.Send({{.id = 1, .kind = RequestKind::kListen, .session = 1}});
  EXPECT_TRUE(holder.log.Await([&] { return holder.replies.size() == 1; }));
  EXPECT_TRUE(second.Closed());
  client.SendEach(1);
  EXPECT_TRUE(client.log.Await([&] { return client.replies.size() == 1; }));
}

// The last eighth of the connection slots is reserved, and a client without a session is refused
// there. Connections without a hello must be evicted instead of forcing a client into those slots.
TEST_P(ExposedPortTest, SilentConnectionIsEvictedToServeNewClient) {
  Member full(member_kind_, kN1, {.max_connections = 16, .hello_timeout = absl::Hours(1)});
  ASSERT_OK(full.Start());
  std::vector<std::unique_ptr<Stranger>> strangers;
  for (int i = 0; i < 15; ++i) strangers.push_back(std::make_unique<Stranger>(full.address()));
  Client client(other_kind_, full.address());
  client.SendEach(1);
  EXPECT_TRUE(client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }));
  EXPECT_TRUE(client.closed.empty());
}

// The last eighth of the connections is reserved for members, and for clients that have a session.
// Each test makes one connection there, because a member notices a closed one only later.
class NearlyFullMemberTest : public TransportPairTest {
 protected:
  static constexpr int kConnections = 16;
  static constexpr int kReserved = kConnections / 8;

  void SetUp() override {
    ASSERT_OK(full_.Start());
    for (int i = 0; i < kConnections - kReserved; ++i) ASSERT_TRUE(ServesNewClient({.id = 1}));
  }
  bool ServesNewClient(ClientRequest request) {
    Client& client = clients_.emplace_back(other_kind_, full_.address());
    client.Send({std::move(request)});
    EXPECT_TRUE(
        client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }));
    return client.closed.empty();
  }

  Member full_{member_kind_, kN1, {.max_connections = kConnections}};
  std::deque<Client> clients_;
};
INSTANTIATE_TEST_SUITE_P(, NearlyFullMemberTest, AllPairs(), PairName);

TEST_P(NearlyFullMemberTest, RefusesNewWriter) {
  ASSERT_FALSE(ServesNewClient({.id = 1}));
  const absl::Status why = clients_.back().closed.at(0);
  EXPECT_EQ(why.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(why.message(), HasSubstr("no room for more clients"));
  ASSERT_TRUE(full_.log.Await([&] { return !full_.notices.empty(); }));
  EXPECT_THAT(full_.Get(&Member::notices).at(0), HasSubstr("connections refused: 1;"));
}

// A client that waits for a leader says in its pings whether it is such a writer.
TEST_P(NearlyFullMemberTest, RefusesPingOfNewWriter) {
  EXPECT_FALSE(ServesNewClient({.id = 1, .kind = RequestKind::kListen, .forward = true}));
}

TEST_P(NearlyFullMemberTest, AdmitsPingOfAnotherClient) {
  EXPECT_TRUE(
      ServesNewClient({.id = 1, .kind = RequestKind::kListen, .reserved = true, .forward = true}));
}

TEST_P(NearlyFullMemberTest, AdmitsStatusCall) {
  EXPECT_TRUE(ServesNewClient({.id = 1, .kind = RequestKind::kStatus}));
}

TEST_P(NearlyFullMemberTest, AdmitsSession) {
  EXPECT_TRUE(ServesNewClient({.id = 1, .kind = RequestKind::kListen, .session = 1}));
}

TEST_P(NearlyFullMemberTest, AdmitsPeer) {
  Member n2(other_kind_, kN2);
  ASSERT_OK(n2.Start());
  n2.SetPeers({{"n1", full_.address()}});
  SendUntilReceived(n2, full_, kN2, kN1, 7);
}

// Refused clients that stay connected must not lock out a client with a session.
TEST_P(ExposedPortTest, ClientRefusedForLackOfRoomFreesItsSlotForAClientWithASession) {
  Member full(member_kind_, kN1, {.max_connections = 8, .hello_timeout = absl::Hours(1)});
  ASSERT_OK(full.Start());
  std::vector<std::unique_ptr<Client>> crowd;
  for (int i = 0; i < 8; ++i) {
    crowd.push_back(std::make_unique<Client>(other_kind_, full.address()));
    Client& client = *crowd.back();
    client.Send({{.id = 1}});
    ASSERT_TRUE(
        client.log.Await([&] { return !client.replies.empty() || !client.closed.empty(); }));
  }
  ASSERT_EQ(crowd.back()->closed.size(), 1U);
  bool served = false;
  for (int attempt = 0; attempt < 5000 && !served; ++attempt) {
    Client holder(other_kind_, full.address());
    holder.Send({{.id = 1, .kind = RequestKind::kListen, .session = 1}});
    ASSERT_TRUE(
        holder.log.Await([&] { return !holder.replies.empty() || !holder.closed.empty(); }));
    served = holder.closed.empty();
  }
  EXPECT_TRUE(served);
}

// The member throttles a client after more than ten refusals in a row (SlowClients), by reading its
// stream less often. Each request must still be answered.
TEST_P(ExposedPortTest, ClientThrottledAfterRepeatedRefusalsGetsEveryAnswerAndStaysConnected) {
  Member member(member_kind_, kN1);
  member.answer = [&member](ConnectionId connection, const std::vector<ClientRequest>& asked) {
    const bool refused = asked.front().id <= 20;
    member.transport().SendToClient(
        connection, {.replies = {{.id = asked.front().id,
                                  .refusal = refused ? Refusal::kOverloaded : Refusal::kNone}}});
  };
  ASSERT_OK(member.Start());
  Client client(other_kind_, member.address());
  for (std::uint64_t id = 1; id <= 25; ++id) {
    client.Send({{.id = id}});
    ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == id; }));
  }
  EXPECT_EQ(client.replies.back().refusal, Refusal::kNone);
  EXPECT_TRUE(client.closed.empty());
}

// The answer is posted, as a real member's is, so the stream is paused only after its frame was
// handled. A stalled loop may read a single request early, so the test counts.
TEST_P(ExposedPortTest, ThrottledClientIsReadOnlyInItsTurn) {
  constexpr std::uint64_t kRequests = 60;
  bool turn_is_due = false;
  std::uint64_t read_in_turn = 0;
  Member member(member_kind_, kN1);
  Loop& loop = member.transport().loop();
  TimerHandle timer;
  member.answer = [&](ConnectionId connection, const std::vector<ClientRequest>& asked) {
    if (std::exchange(turn_is_due, false)) ++read_in_turn;
    loop.Post([&, connection, id = asked.front().id] {
      // This timer is older than the turn's, so it runs first.
      timer = loop.At(loop.Now() + SlowClients::kBetweenTurns, [&] { turn_is_due = true; });
      member.transport().SendToClient(connection,
                                      {.replies = {{.id = id, .refusal = Refusal::kOverloaded}}});
    });
  };
  ASSERT_OK(member.Start());
  Client client(other_kind_, member.address());
  for (std::uint64_t id = 1; id <= kRequests; ++id) {
    client.Send({{.id = id}});
    ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == id; }));
  }
  member.Stop();
  EXPECT_GT(read_in_turn, kRequests / 2);
}

using IdleConnectionTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, IdleConnectionTest, EqualPairs(), PairName);

TEST_P(IdleConnectionTest, IdleClientStaysConnectedForSevenSeconds) {
  Member member(member_kind_, kN1);
  ASSERT_OK(member.Start());
  Client client(other_kind_, member.address());
  ASSERT_TRUE(client.log.Await([&] { return client.connected; }));
  std::promise<void> later;
  const TimerHandle timer =
      client.loop().At(client.loop().Now() + absl::Seconds(7), [&] { later.set_value(); });
  later.get_future().wait();
  client.SendEach(1);
  EXPECT_TRUE(client.log.Await([&] { return client.replies.size() == 1; }));
  EXPECT_TRUE(client.closed.empty());
}

}  // namespace
}  // namespace tenure::net
