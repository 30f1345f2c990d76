// Tests a client's connection to a member's transport.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <system_error>

#include "tests/support/status.h"
#include "tests/support/watch.h"
#include "tests/transport/http2/frames.h"
#include "tests/transport/http2/socket.h"
#include "tests/transport/net/silent_port.h"
#include "tests/transport/streams/fixture.h"

namespace tenure::net {
namespace {

using ::testing::Contains;
using ::testing::Each;
using ::testing::Field;
using ::testing::IsEmpty;
using ::testing::SizeIs;

using ClientLinkTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, ClientLinkTest, AllPairs(), PairName);
// gRPC's library sends the pings of the other clients.
using Http2ClientPingTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, Http2ClientPingTest, ::testing::Values(kHttp2ToGrpc, kHttp2ToHttp2),
                         PairName);

TEST_P(ClientLinkTest, RequestsSentInOneLoopTurnArriveAsOneBatchAndAreAnswered) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address(), {}, /*queued=*/10);
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 10; }));
  EXPECT_TRUE(client.connected);
  EXPECT_EQ(n1.Get(&Member::request_batches), 1u);

  client.SendEach(1000);
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 1010; }));
  // Pacing writes the first request at once. tenure::http2 then writes a frame for each 256
  // requests. gRPC's library has one write at a time, so the other 999 share a frame.
  EXPECT_LE(n1.Get(&Member::request_batches), other_kind_ == TransportKind::kGrpc ? 3u : 6u);
  EXPECT_LE(client.messages, 6u);
  EXPECT_THAT(client.replies, Each(Field(&ClientReply::reply, "c")));
}

TEST_P(ClientLinkTest, HundredEventsSentInOneLoopTurnReachTheClientInAtMostTwoMessages) {
  Member n1(member_kind_, kN1);
  n1.answer = [&](ConnectionId connection, const std::vector<ClientRequest>&) {
    for (int i = 0; i < 100; ++i) {
      ServerMessage message;
      message.events.push_back("e");
      n1.transport().SendToClient(connection, std::move(message));
    }
  };
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  client.SendEach(1);
  ASSERT_TRUE(client.log.Await([&] { return client.events.size() == 100; }));
  EXPECT_LE(client.messages,
            2u);  // the first event is written at once, and the other 99 share a frame
}

TEST_P(ClientLinkTest, LinkThatClosesBeforeTheMembersFirstFrameLeavesNoSocket) {
  const auto count_sockets = [] {
    std::error_code closed;
    return std::ranges::count_if(std::filesystem::directory_iterator("/proc/self/fd"),
                                 [&closed](const auto& each) { return each.is_socket(closed); });
  };
  const frames::Socket listener = frames::Socket::Listen();
  Client client(other_kind_, listener.address());
  const frames::Socket member = listener.Accept();
  ASSERT_NE(member.Read(), "");
  const auto with_link = count_sockets();
  client.Close();
  std::promise<void> late;
  const TimerHandle slowness =
      client.loop().At(client.loop().Now() + absl::Milliseconds(200), [&] { late.set_value(); });
  late.get_future().wait();
  member.Write(frames::Settings());
  EXPECT_TRUE(process::Eventually([&] { return count_sockets() < with_link; }));
}

TEST_P(ClientLinkTest, ClientConnectsByHostName) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const std::string port = n1.address().substr(n1.address().rfind(':'));
  Client client(other_kind_, "localhost" + port);  // may try [::1] first, where no member listens
  EXPECT_TRUE(client.log.Await([&] { return client.connected; }));
}

TEST_P(ClientLinkTest, RequestAndReplyOfTwoMegabytesArrive) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  const std::string large(2'000'000, 'x');
  client.Send({{.id = 1, .command = large}, {.id = 2, .command = "c"}});
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 2; }));
  EXPECT_EQ(client.replies[0].reply, large);
}

TEST_P(ClientLinkTest, OversizedRequestAndUnknownRequestKindAreRefusedAsInvalid) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  client.Send(
      {{.id = 1, .command = std::string(4 << 20, 'x')}, {.id = 2, .kind = wire::kUnknownKind}});
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 2; }));
  EXPECT_THAT(client.replies, Each(Field(&ClientReply::refusal, Refusal::kInvalid)));
  EXPECT_THAT(n1.Get(&Member::requests), IsEmpty());
}

TEST_P(ClientLinkTest, RequestsBeyondTheLimitOfUnansweredRequestsAreRefusedAsOverloaded) {
  Member n1(member_kind_, kN1, {.client_requests = 10});
  n1.answer = nullptr;
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  client.SendEach(25);
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 15; }));
  EXPECT_THAT(client.replies, Each(Field(&ClientReply::refusal, Refusal::kOverloaded)));
  EXPECT_THAT(n1.Get(&Member::requests), SizeIs(10));
}

TEST_P(ClientLinkTest, MemberIsNotifiedWhenClientCloses) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  client.SendEach(1);
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == 1; }));
  client.Close();
  ASSERT_TRUE(n1.log.Await([&] { return n1.closed.size() == 1; }));
  EXPECT_THAT(client.closed, IsEmpty());  // the side that closes gets no OnClosed
}

TEST_P(ClientLinkTest, ClientGetsTheErrorCodeWithWhichTheMemberClosesItsConnection) {
  for (const std::uint64_t replies :
       {1, 1000}) {  // with 1000 replies, the member is still writing when it closes
    Member n1(member_kind_, kN1);
    n1.answer = [&](ConnectionId connection, const std::vector<ClientRequest>&) {
      ServerMessage message;
      for (std::uint64_t id = 1; id <= replies; ++id) message.replies.push_back({.id = id});
      n1.transport().SendToClient(connection, std::move(message));
      n1.transport().CloseClient(connection, absl::InvalidArgumentError("a breach"));
    };
    ASSERT_OK(n1.Start());
    Client client(other_kind_, n1.address());
    client.SendEach(1);
    ASSERT_TRUE(client.log.Await([&] { return client.closed.size() == 1; }));
    EXPECT_EQ(client.closed[0].code(), absl::StatusCode::kInvalidArgument) << client.closed[0];
    ASSERT_TRUE(n1.log.Await([&] { return n1.closed.size() == 1; }));
  }
}

TEST_P(ClientLinkTest, ConnectedAndNewClientsGetOnClosedWhenMemberStops) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  ASSERT_TRUE(client.log.Await([&] { return client.connected; }));
  n1.Stop();
  ASSERT_TRUE(client.log.Await([&] { return client.closed.size() == 1; }));
  EXPECT_EQ(client.closed[0].code(), absl::StatusCode::kUnavailable);
  Client late(other_kind_, n1.address());
  ASSERT_TRUE(late.log.Await([&] { return late.closed.size() == 1; }));
  EXPECT_FALSE(late.connected);
}

TEST_P(ClientLinkTest, ClientThatDoesNotReadIsDisconnectedWhenTheSendQueueIsFull) {
  Member n1(member_kind_, kN1, {.client_queue_bytes = 1 << 20});
  ConnectionId connection = 0;
  n1.answer = [&](ConnectionId c, const std::vector<ClientRequest>&) { connection = c; };
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  client.SendEach(1);
  ASSERT_TRUE(n1.log.Await([&] { return n1.requests.size() == 1; }));

  BlockedLoop held(client.loop());
  std::size_t sent = 0;
  for (int i = 0; i < 1000 && sent < (200u << 20); ++i) {
    n1.OnLoop([&] {
      ServerMessage message;
      message.events.push_back(std::string(100'000, 'e'));
      n1.transport().SendToClient(connection, std::move(message));
      sent += 100'000;
      if (n1.transport().clients() == 0) sent = 1u << 30;
    });
  }
  EXPECT_TRUE(n1.log.Await([&] { return n1.closed.size() == 1; }));
  held.Release();
  ASSERT_TRUE(client.log.Await([&] { return client.closed.size() == 1; }));
}

TEST_P(ClientLinkTest, LargeRepliesToClientThatDoesNotReadAreReplacedByUncertainRefusals) {
  Member n1(member_kind_, kN1, {.client_queue_bytes = 1 << 20});
  ConnectionId connection = 0;
  n1.answer = [&](ConnectionId c, const std::vector<ClientRequest>&) { connection = c; };
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address());
  constexpr std::size_t kAsked = 300;
  client.SendEach(kAsked);
  ASSERT_TRUE(n1.log.Await([&] { return n1.requests.size() == kAsked; }));

  BlockedLoop held(client.loop());
  // 30 MB of replies, far more than the send queue holds.
  for (std::size_t i = 0; i < kAsked; ++i) {
    n1.OnLoop([&] {
      ServerMessage message;
      message.replies.push_back({.id = i + 1, .reply = std::string(100'000, 'r')});
      n1.transport().SendToClient(connection, std::move(message));
    });
  }
  held.Release();
  ASSERT_TRUE(client.log.Await([&] { return client.replies.size() == kAsked; }));
  std::size_t whole = 0;
  for (const ClientReply& reply : client.replies) {
    whole += reply.refusal == Refusal::kNone ? 1 : 0;
    EXPECT_EQ(reply.reply.size(), reply.refusal == Refusal::kNone ? 100'000u : 0u);
    EXPECT_TRUE(reply.refusal == Refusal::kNone || reply.refusal == Refusal::kUncertain);
  }
  EXPECT_GT(whole, 4u) << "replies must arrive whole until the send queue is half full";
  EXPECT_LT(whole, kAsked);
  EXPECT_TRUE(client.closed.empty()) << "the connection must stay open";
}

TEST_P(ClientLinkTest, ClientLoopCanBeStoppedWhileItsStreamsAreOpenOrConnecting) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const SilentPort silent_port;
  {
    const Client never_used(other_kind_, silent_port.address());
  }
  {
    const Client open(other_kind_, n1.address());
  }
  auto loop = NewStreamLoop(other_kind_);
  struct Silent : LinkSink {
    void OnConnected(std::string) override {}
    void OnMessage(ServerMessage) override {}
    void OnClosed(absl::Status) override { ADD_FAILURE(); }
  } silent;
  std::unique_ptr<Link> link;
  loop->RunOnLoop([&] { link = ConnectClientLink(loop.get(), n1.address(), &silent); });
  loop->Stop();  // stops the loop while a link still uses it
  link.reset();
}

// The member's kernel still acknowledges the client's bytes, so TCP reports nothing.
TEST_P(Http2ClientPingTest, ClientClosesItsConnectionToAStuckMember) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Client client(other_kind_, n1.address(), {.dead_after = absl::Seconds(1)});
  ASSERT_TRUE(client.log.Await([&] { return client.connected; }));
  const BlockedLoop stuck(n1.transport().loop());
  client.SendEach(1);
  ASSERT_TRUE(client.log.Await([&] { return !client.closed.empty(); }));
  EXPECT_EQ(client.closed[0], absl::UnavailableError(n1.address() + ": does not answer a ping"));
}

}  // namespace
}  // namespace tenure::net
