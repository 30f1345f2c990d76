// Tests both network transports between members: delivery, hellos, send queues, starting and
// stopping.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <memory>
#include <numeric>
#include <string>

#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/transport/net/silent_port.h"
#include "tests/transport/streams/fixture.h"

namespace tenure::net {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

using PeerTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, PeerTest, AllPairs(), PairName);
using StartStopTest = TransportPairTest;
INSTANTIATE_TEST_SUITE_P(, StartStopTest, EqualPairs(), PairName);

TEST_P(PeerTest, MessagesBetweenTwoMembersArriveInOrderAndInBothDirections) {
  Member n1(member_kind_, kN1);
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}, {"n1", n1.address()}});
  n2.SetPeers({{"n1", n1.address()}});
  for (std::uint64_t i = 0; i < 50; ++i) n1.SendNumber(kN2, i);
  n2.SendNumber({"n1", 0}, 7);  // incarnation 0: any incarnation with that name

  ASSERT_TRUE(n2.log.Await([&] { return n2.received.size() == 50; }));
  ASSERT_TRUE(n1.log.Await([&] { return n1.received.size() == 1; }));
  std::vector<std::uint64_t> sent(50);
  std::iota(sent.begin(), sent.end(), 0);
  EXPECT_EQ(n2.NumbersFrom(kN1), sent);
  EXPECT_EQ(n2.received[0].to, kN2);
  EXPECT_EQ(n1.received[0].from, kN2);
  EXPECT_EQ(n1.received[0].to, (MemberId{"n1", 0}));
}

TEST_P(StartStopTest, LoopRunsPostedWorkEvenIfTheTransportIsNotStarted) {
  const auto transport = NewStreamTransport(member_kind_);
  std::promise<void> ran;
  transport->loop().Post([&] { ran.set_value(); });
  ran.get_future().wait();
}

// T11: a message from an earlier incarnation is never attributed to a later incarnation.
TEST_P(PeerTest, T11_MessagesOfRestartedPeerAreAttributedToItsNewIncarnation) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const MemberId again{"n2", 23};
  std::string address;
  {
    Member n2(other_kind_, kN2);
    ASSERT_OK(n2.Start());
    address = n2.address();
    n1.SetPeers({{"n2", address}});
    n2.SetPeers({{"n1", n1.address()}});
    SendUntilReceived(n2, n1, kN2, kN1, 1);
    SendUntilReceived(n1, n2, kN1, kN2, 2);
    n2.SendNumber(kN1, 3);
  }
  Member n2(other_kind_, again);
  ASSERT_OK(n2.Start(address));
  n2.SetPeers({{"n1", n1.address()}});
  SendUntilReceived(n2, n1, again, kN1, 4);
  SendUntilReceived(n1, n2, kN1, again, 5);  // n1 has reconnected by itself
  n1.Stop();
  EXPECT_THAT(n1.NumbersFrom(again), ::testing::Each(4u));
  EXPECT_THAT(n1.NumbersFrom(kN2), ::testing::Not(Contains(4u)));
}

TEST_P(PeerTest, PeerIsReportedDownOnlyWhenItsOwnStreamIsGoneToo) {
  Member n1(member_kind_, kN1), n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n2.SetPeers({{"n1", n1.address()}});
  SendUntilReceived(n2, n1, kN2, kN1, 1);
  n1.SetPeers({{"n2", n1.address()}, {"n3", n1.address()}});  // neither answers there
  ASSERT_TRUE(n1.log.Await([&] { return n1.down.size() >= 3; }));
  EXPECT_THAT(n1.Get(&Member::down), ::testing::Each("n3"));
  n2.Stop();
  EXPECT_TRUE(n1.log.Await([&] { return std::ranges::count(n1.down, std::string("n2")) > 0; }));
}

TEST_P(PeerTest, SendDropsMessageWhoseSenderIsNotThisMembersIncarnation) {
  Member n1(member_kind_, kN1);
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n2.SetPeers({{"n1", n1.address()}});
  n2.OnLoop([&] {
    n2.transport().Send({.from = {"n2", 21}, .to = kN1, .body = Forward(ForwardClosed{1})});
  });
  n2.SendNumber(kN1, 2);
  ASSERT_TRUE(n1.log.Await([&] { return !n1.received.empty(); }));
  n1.Stop();
  EXPECT_THAT(n1.NumbersFrom(kN2), ElementsAre(2));
  EXPECT_THAT(n1.Get(&Member::received), SizeIs(1));
}

TEST_P(PeerTest, StreamIsClosedIfAMessageComesFromAnotherIncarnationThanItsHello) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const auto loop = NewStreamLoop(other_kind_);
  Log log;
  absl::Status closed;
  std::shared_ptr<ClientStream> stream;
  loop->RunOnLoop([&] {
    stream = ClientStream::Connect(
        loop.get(), n1.address(), kPeerMethod, {},
        {.on_open = [] {},
         .on_frame = [](absl::string_view) {},
         .on_closed = [&](absl::Status why) { log.Change([&] { closed = std::move(why); }); }});
    stream->outgoing().Append([](std::string* frame) {
      wire::AppendHello(wire::PeerHello{.from_name = "n2", .from_incarnation = 22, .to_name = "n1"},
                        frame);
    });
    stream->outgoing().Append([](std::string* frame) {
      wire::AppendEnvelope({.from = {"n2", 21}, .to = kN1, .body = Forward(ForwardClosed{1})},
                           frame);
    });
  });
  ASSERT_TRUE(log.Await([&] { return !closed.ok(); }));
  EXPECT_EQ(closed.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(n1.Get(&Member::received), IsEmpty());
}

// Sends `hello` on a new stream, and returns the error with which n1 closes the stream.
absl::Status AnswerToHello(TransportKind kind, Member& n1, const wire::PeerHello& hello) {
  const auto loop = NewStreamLoop(kind);
  Log log;
  absl::Status closed;
  loop->RunOnLoop([&] {
    ClientStream::Connect(
        loop.get(), n1.address(), kPeerMethod, {},
        {.on_open = [] {},
         .on_frame = [](absl::string_view) {},
         .on_closed = [&](absl::Status why) { log.Change([&] { closed = std::move(why); }); }})
        ->outgoing()
        .Append([&](std::string* frame) { wire::AppendHello(hello, frame); });
  });
  EXPECT_TRUE(log.Await([&] { return !closed.ok(); }));
  return closed;
}

TEST_P(PeerTest, HelloWithWrongOrMissingNameIsRefusedWithReason) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  const absl::Status wrong_name =
      AnswerToHello(other_kind_, n1, {.from_name = "n2", .from_incarnation = 22, .to_name = "n3"});
  EXPECT_EQ(wrong_name.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(wrong_name.message()), HasSubstr("this is member n1, not n3"));
  const absl::Status same_name =
      AnswerToHello(other_kind_, n1, {.from_name = "n1", .from_incarnation = 12, .to_name = "n1"});
  EXPECT_EQ(same_name.code(), absl::StatusCode::kFailedPrecondition);
  const absl::Status no_sender = AnswerToHello(other_kind_, n1, {.to_name = "n1"});
  EXPECT_EQ(no_sender.code(), absl::StatusCode::kInvalidArgument);
}

// n2 does not list n1 as a peer, like a member whose log is behind. n2 must still be able to answer
// n1.
TEST_P(PeerTest, AnswersToAnUnlistedPeerAreDeliveredButOtherMessagesAreDropped) {
  Member n1(member_kind_, kN1);
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 1);
  n2.OnLoop([&] {
    // Not an answer, so it is dropped.
    n2.transport().Send({.from = kN2, .to = kN1, .body = Forward(ForwardClosed{1})});
    n2.transport().Send({.from = kN2,
                         .to = kN1,
                         .body = raft::Message(raft::VoteResponse{.term = 3, .granted = true})});
  });
  ASSERT_TRUE(n1.log.Await([&] { return !n1.received.empty(); }));
  n1.Stop();
  ASSERT_THAT(n1.Get(&Member::received), SizeIs(1));
  EXPECT_TRUE(std::holds_alternative<raft::Message>(n1.Get(&Member::received).front().body));
}

TEST_P(PeerTest, MessagesForAStoppedPeerAreDroppedSoThatItsQueueStaysSmall) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  std::string address;
  {
    Member n2(other_kind_, kN2);
    ASSERT_OK(n2.Start());
    address = n2.address();
  }
  n1.SetPeers({{"n2", address}});
  const auto payload = std::make_shared<const std::string>(std::string(10'000, 'x'));
  n1.OnLoop([&] {
    for (int i = 0; i < 10'000; ++i) {
      n1.transport().Send({.from = kN1,
                           .to = kN2,
                           .body = raft::Message(raft::AppendRequest{
                               .entries = {{.index = 1, .payload = payload}}})});
    }
    PeerLink* link = n1.transport().peer_link("n2");
    EXPECT_GE(link->dropped(), 9'000u);
    EXPECT_LE(link->queued_bytes(), 2u << 20);
  });
}

TEST_P(PeerTest, MessagesForAPeerThatDoesNotReadAreDroppedOnceItsQueueIsFull) {
  // n2's loop is blocked, so n2 reads nothing.
  Member n1(member_kind_, kN1, {.peer_queue_bytes = 1 << 20});
  Member n2(other_kind_, kN2);
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  SendUntilReceived(n1, n2, kN1, kN2, 1);
  BlockedLoop held(n2.transport().loop());
  const auto payload = std::make_shared<const std::string>(std::string(100'000, 'x'));
  bool dropped = false;
  for (int i = 0; i < 2'000 && !dropped; ++i) {
    n1.OnLoop([&] {
      n1.transport().Send({.from = kN1,
                           .to = kN2,
                           .body = raft::Message(raft::AppendRequest{
                               .entries = {{.index = 1, .payload = payload}}})});
      PeerLink* link = n1.transport().peer_link("n2");
      EXPECT_LE(link->queued_bytes(), (1u << 20) + 200'000);
      dropped = link->dropped() > 0;
    });
  }
  held.Release();
  EXPECT_TRUE(dropped);
}

// A link keeps its messages a margin below max_frame_bytes. That margin is usually 64 KiB.
TEST_P(PeerTest, MemberWithFrameLimitBelow64KiBDropsOnlyMessagesThatDoNotFit) {
  Member n1(member_kind_, kN1, {.max_frame_bytes = 10'000});
  Member n2(other_kind_, kN2);  // would accept the long message
  ASSERT_OK(n1.Start());
  ASSERT_OK(n2.Start());
  n1.SetPeers({{"n2", n2.address()}});
  for (const std::size_t bytes : {20'000, 1'000}) {
    const auto payload = std::make_shared<const std::string>(bytes, 'x');
    n1.Send(kN2,
            raft::Message(raft::AppendRequest{.entries = {{.index = bytes, .payload = payload}}}));
  }
  ASSERT_TRUE(n2.log.Await([&] { return !n2.received.empty(); }));
  const auto first = std::get<raft::Message>(n2.Get(&Member::received).front().body);
  EXPECT_EQ(std::get<raft::AppendRequest>(first).entries.at(0).index, 1'000u);
  n1.OnLoop([&] { EXPECT_EQ(n1.transport().peer_link("n2")->dropped(), 1u); });
}

TEST_P(StartStopTest, StartOnPortInUseFailsAndNamesTheAddress) {
  Member n1(member_kind_, kN1);
  ASSERT_OK(n1.Start());
  Member n2(other_kind_, kN2);
  const absl::Status status = n2.Start(n1.address());
  EXPECT_EQ(status.code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(status.message()), HasSubstr(n1.address()));
  EXPECT_THAT(std::string(status.message()), HasSubstr("taken"));
  EXPECT_EQ(n2.Start("nonsense").code(), absl::StatusCode::kInvalidArgument);
  EXPECT_OK(n2.Start());  // Start can be retried with another port
}

TEST_P(PeerTest, StopIsPromptWithBlockedOrUnreachablePeers) {
  // gRPC's library cannot cancel a write to a full socket, so Stop waits until the kernel ends the
  // connection after stall_timeout. The socket of a blocked n2 on gRPC's library does not fill up,
  // because n1's thread polls all of the library's sockets in this process.
  TransportOptions options = {.silence_timeout = absl::Hours(1),
                              .stall_timeout = absl::Hours(1),
                              .connect_timeout = absl::Hours(1)};
  if (member_kind_ == TransportKind::kGrpc && other_kind_ == TransportKind::kHttp2) {
    options.stall_timeout = absl::Milliseconds(500);
  }
  auto n1 = std::make_unique<Member>(member_kind_, kN1, options);
  ASSERT_OK(n1->Start());
  Member n2(other_kind_, kN2);
  ASSERT_OK(n2.Start());
  std::string dead;
  {
    Member n3(other_kind_, {"n3", 33});
    ASSERT_OK(n3.Start());
    dead = n3.address();
  }
  const SilentPort n4;
  // n2 is connected but blocked, n3 has stopped, and n4 never answers.
  n1->SetPeers({{"n2", n2.address()}, {"n3", dead}, {"n4", n4.address()}});
  SendUntilReceived(*n1, n2, kN1, kN2, 1);
  BlockedLoop held(n2.transport().loop());
  const auto payload = std::make_shared<const std::string>(std::string(1'000'000, 'x'));
  for (int i = 0; i < 30; ++i) {
    n1->Send(kN2,
             raft::Message(raft::AppendRequest{.entries = {{.index = 1, .payload = payload}}}));
  }
  // No peer and no timeout ends a wait for these peers.
  std::future<void> stopped = std::async(std::launch::async, [&n1] {
    n1->Stop();
    n1->Stop();
    n1.reset();
  });
  EXPECT_EQ(stopped.wait_for(kChronoPatience), std::future_status::ready);
  held.Release();
}

}  // namespace
}  // namespace tenure::net
