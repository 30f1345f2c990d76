// What the Responder sends to clients and to other members, turn by turn.
#include "member/replies/responder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "tests/member/recording_host.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// The member is n1, and follows n2.
class ResponderTest : public ::testing::Test, public PortSink {
 protected:
  static constexpr std::size_t kPendingMax = 20;
  static constexpr PortId kFirstPort = 100;
  static constexpr SessionId kSession = 7;
  static constexpr ConnectionId kPorts = 0;  // the key for messages to ports in `to_clients`
  using Outcome = std::pair<std::uint64_t, Refusal>;
  // The reply with id 0, which tells a client to reconnect and subscribe to its events again.
  static constexpr Outcome kNotice{0, Refusal::kNotLeader};

  void OnMessage(ServerMessage message) override { host_.SendToClient(kPorts, std::move(message)); }

  RequesterRef Client(ConnectionId id) { return responder_.Connection(id); }
  RequesterRef NewPort() { return *responder_.Port(responder_.OpenPort(this)); }
  // A port of n3 forwards a request to this member as its leader.
  std::optional<RequesterRef> Serve(std::uint64_t origin) {
    return responder_.HandleRequests(third_, {origin, {}}, /*leading=*/true);
  }
  void ForwardToLeader(RequesterRef ref, ClientRequest request) {
    request.forward = true;
    EXPECT_TRUE(responder_.ForwardToLeader(ref, request));
  }
  void LeaderAnswers(std::uint64_t origin, Outcome outcome, std::uint64_t number) {
    ForwardedReplies replies{.origin = origin, .number = number};
    replies.message.replies.push_back({.id = outcome.first, .refusal = outcome.second});
    responder_.HandleReplies(host_.leader(), replies);
  }
  void ChangeLeader(const MemberId& leader) {
    host_.leader_id = leader;
    responder_.OnLeaderChanged();
  }
  void Listen(ConnectionId id) { responder_.Listen({Client(id), 1}, kSession, {}); }
  // An event whose encoding has exactly `bytes` bytes.
  static SessionEvent EventOf(std::size_t bytes) {
    const auto named = [](std::size_t size) {
      return SessionEvent{kSession, 1, LockGrantedEvent{.name = std::string(size, 'x')}};
    };
    return named(2 * bytes - machine::EncodeEvent(named(bytes)).size());
  }

  // MessagesTo(), RepliesTo() and SentTo() flush the responder, and then return and clear what it
  // sent.
  std::vector<ServerMessage> MessagesTo(ConnectionId id) {
    responder_.Flush();
    return std::exchange(host_.to_clients[id], {});
  }
  std::vector<Outcome> RepliesTo(ConnectionId id) {
    std::vector<Outcome> outcomes;
    for (const ServerMessage& message : MessagesTo(id)) {
      for (const ClientReply& reply : message.replies)
        outcomes.emplace_back(reply.id, reply.refusal);
    }
    return outcomes;
  }
  template <typename T>
  std::vector<T> SentTo(const MemberId& member) {
    responder_.Flush();
    std::vector<T> sent;
    for (Envelope& envelope : std::exchange(host_.to_members, {})) {
      EXPECT_EQ(envelope.to, member);
      if (T* one = std::get_if<T>(&std::get<Forward>(envelope.body)))
        sent.push_back(std::move(*one));
    }
    return sent;
  }
  // Delivers a new event of the session. Returns how many copies the client gets.
  std::size_t EventCopiesFor(ConnectionId id) {
    MessagesTo(id);
    responder_.Deliver({EventOf(50)});
    const std::vector<ServerMessage> messages = MessagesTo(id);
    return messages.empty() ? 0 : messages[0].events.size();
  }

  const MemberId second_{"n2", 2};
  const MemberId third_{"n3", 3};
  RecordingHost host_;
  Responder responder_{&host_, &host_, kPendingMax, kFirstPort};
};

// ---- Requesters

TEST_F(ResponderTest, ForwardedRequestsOfPortsAndConnectionsGetRisingOriginIds) {
  const PortId port = responder_.OpenPort(this);
  EXPECT_GE(port, kFirstPort);
  ForwardToLeader(*responder_.Port(port), {.id = 1});
  ForwardToLeader(Client(1), {.id = 1});
  const auto sent = SentTo<ForwardedRequests>(second_);
  ASSERT_THAT(sent, SizeIs(2));
  EXPECT_EQ(sent[0].origin, port);
  EXPECT_GT(sent[1].origin, port);
}

TEST_F(ResponderTest, LateAnswerForAClosedConnectionReachesNoOtherClient) {
  const RequesterRef closed = Client(1);
  ForwardToLeader(closed, {.id = 1});
  const std::uint64_t origin = SentTo<ForwardedRequests>(second_).at(0).origin;
  responder_.Answer({closed, 2}, "not sent yet");
  responder_.CloseConnection(1);
  EXPECT_FALSE(responder_.Waits({closed, 1}));
  EXPECT_THAT(SentTo<ForwardClosed>(second_), SizeIs(1));

  ForwardToLeader(Client(2), {.id = 1});
  EXPECT_THAT(SentTo<ForwardedRequests>(second_), SizeIs(1));
  LeaderAnswers(origin, {1, Refusal::kNone}, 1);
  EXPECT_THAT(RepliesTo(2), IsEmpty());
  EXPECT_THAT(SentTo<ForwardClosed>(second_), SizeIs(1))
      << "the leader should be told again that the origin is closed";
}

TEST_F(ResponderTest, ClosingTwiceDoesNotCloseALaterRequester) {
  const PortId port = responder_.OpenPort(this);
  Client(1);
  const auto close = [&] {
    responder_.ClosePort(port);
    responder_.CloseConnection(1);
  };
  close();
  const RequesterRef later[] = {Client(2), NewPort()};
  close();
  for (const RequesterRef ref : later) EXPECT_TRUE(responder_.Waits({ref, 1}));
}

TEST_F(ResponderTest, RequesterIsAttributedToAMemberOnlyIfItIsThatMembersOpenPort) {
  const RequesterRef far = *Serve(1);
  EXPECT_EQ(responder_.MemberBehind(far), third_);
  EXPECT_EQ(responder_.MemberBehind(NewPort()), host_.self());
  EXPECT_TRUE(responder_.MemberBehind(Client(1)).empty());
  responder_.HandleClosed(third_, {1});
  EXPECT_TRUE(responder_.MemberBehind(far).empty());
}

// ---- Answers and events

TEST_F(ResponderTest, StatusReplyCarriesTheStateMachinesRevision) {
  responder_.AnswerStatus({Client(1), 1}, {.revision = 42});
  EXPECT_EQ(machine::DecodeReply(MessagesTo(1).at(0).replies.at(0).reply)->revision, 42u);
}

TEST_F(ResponderTest, LongRepliesBeyondTwoMebibytesPerTurnEndUncertain) {
  responder_.Answer({Client(1), 1}, std::string(1 << 20, 'x'));
  responder_.Answer({Client(1), 2}, std::string(1 << 20, 'x'));
  responder_.Answer({Client(1), 3}, std::string(4096, 'x'));
  responder_.Answer({Client(1), 4}, std::string(4095, 'x'));
  EXPECT_THAT(RepliesTo(1),
              ElementsAre(Outcome(1, Refusal::kNone), Outcome(2, Refusal::kNone),
                          Outcome(3, Refusal::kUncertain), Outcome(4, Refusal::kNone)));
}

TEST_F(ResponderTest, RepliesBelowFourKibibytesEndUncertainBeyondEightMebibytesPerTurn) {
  responder_.Answer({Client(1), 1}, std::string(8 << 20, 'x'));
  responder_.Answer({Client(1), 2}, std::string(kLongReplyBytes, 'x'));
  responder_.Answer({Client(1), 3}, std::string(kLongReplyBytes - 1, 'x'));
  EXPECT_THAT(RepliesTo(1), ElementsAre(Outcome(1, Refusal::kNone), Outcome(2, Refusal::kUncertain),
                                        Outcome(3, Refusal::kNone)));
}

// When only some missed events fit, the client asks again from the last event that it got.
// Delivering a new event before that would make it skip the rest.
TEST_F(ResponderTest, ListenerGetsNoNewEventUntilItHasAllMissedEvents) {
  responder_.Listen({Client(1), 1}, kSession, {EventOf(1 << 20), EventOf(1 << 20), EventOf(50)});
  const ServerMessage first = MessagesTo(1).at(0);
  EXPECT_EQ(first.events.size(), 2u);
  EXPECT_EQ(first.replies.at(0).refusal, Refusal::kUncertain);
  EXPECT_EQ(EventCopiesFor(1), 0u);
  responder_.Listen({Client(1), 2}, kSession, {EventOf(50)});
  EXPECT_EQ(EventCopiesFor(1), 1u);
}

TEST_F(ResponderTest, RepeatedListenDeliversEachEventOnceUntilUnlisten) {
  for (const ConnectionId id : {1, 1, 2}) Listen(id);
  EXPECT_EQ(EventCopiesFor(1), 1u);
  responder_.Unlisten(Client(1), kSession);
  EXPECT_EQ(EventCopiesFor(1), 0u);
  EXPECT_EQ(EventCopiesFor(2), 1u);
}

TEST_F(ResponderTest, OpenListenerKeepsGettingEventsWhileOthersListenAndClose) {
  Listen(1);
  for (ConnectionId id = 2; id < 10; ++id) {
    Listen(id);
    responder_.CloseConnection(id);
    EXPECT_EQ(EventCopiesFor(1), 1u) << id;
  }
}

TEST_F(ResponderTest, DroppedListenersAreNotifiedOnceAndGetNoMoreEvents) {
  Client(1);
  Listen(2);
  RepliesTo(2);
  responder_.DropListeners("first");
  responder_.DropListeners("second");
  EXPECT_THAT(RepliesTo(1), IsEmpty());
  EXPECT_THAT(RepliesTo(2), ElementsAre(kNotice));
  EXPECT_EQ(EventCopiesFor(2), 0u);
}

// ---- A follower forwards requests

TEST_F(ResponderTest, ReservedRequestsMayExceedTheForwardLimitByATenth) {
  for (std::uint64_t id = 1; id <= kPendingMax; ++id) ForwardToLeader(Client(1), {.id = id});
  ForwardToLeader(Client(1), {.id = 21});
  for (const std::uint64_t id : {22, 23, 24})
    ForwardToLeader(Client(1), {.id = id, .reserved = true});
  ForwardToLeader(Client(1), {.id = 25, .kind = RequestKind::kUnlisten});  // never gets an answer
  EXPECT_THAT(RepliesTo(1),
              ElementsAre(Outcome(21, Refusal::kOverloaded), Outcome(24, Refusal::kOverloaded)));
  EXPECT_THAT(SentTo<ForwardedRequests>(second_).at(0).requests, SizeIs(22));
}

TEST_F(ResponderTest, LongRequestsAreForwardedInParts) {
  for (const std::uint64_t id : {1, 2, 3}) {
    ForwardToLeader(Client(1), {.id = id, .command = std::string(300'000, 'x')});
  }
  EXPECT_THAT(SentTo<ForwardedRequests>(second_), SizeIs(2)) << "0.9 MB, cut near 512 KiB";
}

// A read gets the longest timeout, because a change of members is sent as a read and takes long.
TEST_F(ResponderTest, UnansweredForwardedListenWriteAndReadTimeOutAfter2And10And20Seconds) {
  // Each request's id is the number of seconds after which it should time out.
  ForwardToLeader(Client(1), {.id = 2, .kind = RequestKind::kListen});
  ForwardToLeader(Client(1), {.id = 10, .kind = RequestKind::kWrite});
  ForwardToLeader(Client(1), {.id = 20, .kind = RequestKind::kRead});
  int given_up = 0;
  for (std::uint64_t second = 1; second <= 30; ++second) {
    host_.Pass(absl::Seconds(1));
    responder_.FailTimedOut();
    for (const Outcome& outcome : RepliesTo(1)) {
      EXPECT_EQ(outcome, Outcome(second, Refusal::kUncertain));
      ++given_up;
    }
  }
  EXPECT_EQ(given_up, 3);
}

TEST_F(ResponderTest, TimeoutOfOneRequestDoesNotHideTheLossOfAnother) {
  ForwardToLeader(Client(1), {.id = 1, .kind = RequestKind::kListen});
  ForwardToLeader(Client(1), {.id = 2, .kind = RequestKind::kWrite});
  const ForwardedRequests lost = SentTo<ForwardedRequests>(second_).at(0);
  host_.Pass(absl::Seconds(2));
  responder_.FailTimedOut();
  ForwardToLeader(Client(1), {.id = 3});
  EXPECT_EQ(SentTo<ForwardedRequests>(second_).at(0).follows, lost.number);
}

TEST_F(ResponderTest, LeaderIsToldOfAClosedPortOnlyIfItsRequestsWereForwarded) {
  enum Stage { kSilent, kAsked, kAnswered };
  for (const Stage stage : {kSilent, kAsked, kAnswered}) {
    const PortId port = responder_.OpenPort(this);
    if (stage != kSilent) ForwardToLeader(*responder_.Port(port), {.id = 1});
    responder_.Flush();
    if (stage == kAnswered) LeaderAnswers(port, {1, Refusal::kNone}, 1);
    responder_.ClosePort(port);
    const auto sent = SentTo<ForwardClosed>(second_);
    EXPECT_EQ(sent.size(), stage == kSilent ? 0u : 1u) << stage;
    for (const ForwardClosed& closed : sent) EXPECT_EQ(closed.origin, port);
  }
}

TEST_F(ResponderTest, PortIsNotifiedOnceThatItsSubscriptionEnded) {
  for (const bool leader_says_so : {true, false}) {
    const PortId port = responder_.OpenPort(this);
    ForwardToLeader(*responder_.Port(port), {.id = 1, .kind = RequestKind::kListen});
    LeaderAnswers(port, {1, Refusal::kNone}, 1);
    if (leader_says_so) LeaderAnswers(port, kNotice, 2);
    ChangeLeader({});
    ChangeLeader(third_);
    EXPECT_THAT(RepliesTo(kPorts), ElementsAre(Outcome(1, Refusal::kNone), kNotice))
        << leader_says_so;
  }
}

TEST_F(ResponderTest, ConnectionIsRedirectedUnlessThisMemberIsTheNewLeader) {
  ForwardToLeader(Client(1), {.id = 1});
  ChangeLeader(third_);
  EXPECT_THAT(RepliesTo(1), ElementsAre(Outcome(1, Refusal::kUncertain), kNotice));
  ChangeLeader(host_.self());
  EXPECT_THAT(RepliesTo(1), IsEmpty());
}

TEST_F(ResponderTest, ForwardedReadRefusedAtALeaderChangeIsNotSentToTheNextLeader) {
  ForwardToLeader(NewPort(), {.id = 1, .kind = RequestKind::kRead});
  ChangeLeader(third_);
  EXPECT_THAT(RepliesTo(kPorts), ElementsAre(Outcome(1, Refusal::kNotLeader)));
  EXPECT_THAT(SentTo<ForwardedRequests>(third_), IsEmpty());
}

TEST_F(ResponderTest, ReplyNumbersRestartAtOneWithEachLeader) {
  const PortId port = responder_.OpenPort(this);
  for (const std::uint64_t id : {1, 2}) {
    ChangeLeader(id == 1 ? second_ : third_);
    ForwardToLeader(*responder_.Port(port), {.id = id});
    LeaderAnswers(port, {id, Refusal::kNone}, 1);
    EXPECT_THAT(RepliesTo(kPorts), ElementsAre(Outcome(id, Refusal::kNone)));
  }
}

// ---- Another member forwards requests to this member

TEST_F(ResponderTest, LeaderDropsCopiesAndRefusesAllAfterAGapUntilANewChainBegins) {
  const auto forward = [this](std::uint64_t id) {
    ForwardToLeader(Client(1), {.id = id});
    return SentTo<ForwardedRequests>(second_).at(0);
  };
  const auto accepts = [this](const ForwardedRequests& message) {
    return responder_.HandleRequests(third_, message, /*leading=*/true).has_value();
  };
  const std::vector sent = {forward(1), forward(2), forward(3), forward(4)};
  EXPECT_TRUE(accepts(sent[0]));
  for (const int i : {0, 2, 1, 2, 3}) EXPECT_FALSE(accepts(sent[i])) << i;
  ForwardedReplies refusals = SentTo<ForwardedReplies>(third_).at(0);
  responder_.HandleReplies(second_, refusals);
  EXPECT_THAT(RepliesTo(1),
              ElementsAre(Outcome(3, Refusal::kNotLeader), Outcome(4, Refusal::kNotLeader)));
  EXPECT_TRUE(accepts(forward(2)));
}

TEST_F(ResponderTest, FollowerRedirectsAnotherMemberToTheLeader) {
  EXPECT_FALSE(responder_.HandleRequests(third_, {1, {{.id = 5}}}, /*leading=*/false).has_value());
  const ClientReply reply = SentTo<ForwardedReplies>(third_).at(0).message.replies.at(0);
  EXPECT_EQ(reply.refusal, Refusal::kNotLeader);
  EXPECT_EQ(reply.leader_address, "n2:1");
  EXPECT_EQ(reply.message, host_.NotLeaderMessage());
}

TEST_F(ResponderTest, ManyEventsForAnotherMembersPortAreSentInPartsOf512KiB) {
  responder_.Listen({*Serve(1), 1}, kSession, std::vector(12, EventOf(100'000)));
  EXPECT_THAT(SentTo<ForwardedReplies>(third_), SizeIs(3)) << "1.2 MB, in parts of 512 KiB";
}

TEST_F(ResponderTest, DeposedLeaderForgetsOnlyOtherMembersPorts) {
  const RequesterRef far = *Serve(1);
  const RequesterRef near = NewPort();
  responder_.OnLeadershipLost();
  EXPECT_FALSE(responder_.Waits({far, 1}));
  EXPECT_TRUE(responder_.Waits({near, 1}));
}

TEST_F(ResponderTest, LeaderAtItsLimitOfForwardedPortsRefusesNewOnesUntilOneCloses) {
  constexpr std::uint64_t kServedMax = 16384;
  for (std::uint64_t origin = 1; origin <= kServedMax; ++origin) Serve(origin);
  EXPECT_FALSE(Serve(kServedMax + 1).has_value());
  EXPECT_FALSE(Serve(kServedMax + 2).has_value());
  responder_.HandleClosed(third_, {1});
  EXPECT_TRUE(Serve(kServedMax + 1).has_value());
}

TEST_F(ResponderTest, OnlyAListenerThatAsksGetsHintsAndOneForEachGrant) {
  Listen(1);
  responder_.Listen({Client(2), 1}, kSession, {}, /*wants_hints=*/true);
  responder_.DeliverHints({{kSession, 8}, {kSession, 8}, {kSession + 1, 9}, {kSession, 16}});
  EXPECT_TRUE(MessagesTo(1).at(0).events.empty());
  EXPECT_EQ(MessagesTo(2).at(0).events,
            (std::vector{machine::EncodeHint({kSession, 8}), machine::EncodeHint({kSession, 16})}));
}

}  // namespace
}  // namespace tenure::member
