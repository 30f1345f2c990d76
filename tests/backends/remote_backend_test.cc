// The replicated backend against scripted members, on virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/backends/remote_backend_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST_F(RemoteBackendTest, CallIsResentToLeaderNamedInFollowersRefusal) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome);
  FakeLink* const follower = AwaitConnected("a:1");
  ASSERT_EQ(follower->sent.size(), 1u);
  Refuse(follower, follower->sent[0], Refusal::kNotLeader, "leader:9");
  FakeLink* const leader = AwaitConnected("leader:9");
  ASSERT_EQ(leader->sent.size(), 1u);
  Answer(leader, leader->sent[0], 7);
  ASSERT_TRUE(outcome.has_value());
  ASSERT_OK(*outcome);
  EXPECT_EQ((*outcome)->revision, 7u);
}

TEST_F(RemoteBackendTest, KeepsTryingMembersWhileThereIsNoLeader) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome);
  for (const char* address : {"a:1", "b:1", "c:1", "a:1"}) {
    FakeLink* const link = AwaitConnected(address);
    ASSERT_EQ(link->sent.size(), 1u);
    Refuse(link, link->sent[0], Refusal::kNotLeader);
  }
  FakeLink* const link = AwaitConnected("b:1");
  Answer(link, link->sent[0], 1);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, FirstLeaderHintIsFollowedWithoutBackoffEvenAfterLongSearch) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome);
  for (const char* address : {"a:1", "b:1", "c:1", "a:1", "b:1", "c:1", "a:1"}) {
    FakeLink* const link = AwaitConnected(address);
    Refuse(link, link->sent.at(0), Refusal::kNotLeader);
  }
  FakeLink* link = AwaitConnected("b:1");
  Refuse(link, link->sent.at(0), Refusal::kNotLeader, "leader:9");
  ASSERT_EQ(links_.size(), 1u);
  EXPECT_EQ(links_[0]->address, "leader:9");
  link = AwaitConnected("leader:9");
  Answer(link, link->sent.at(0), 1);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, MembersThatNameEachOtherCauseNoBusyLoop) {
  MakeBackend({.endpoints = {"a:1", "b:1"}});
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome, {.timeout = absl::Seconds(30)});
  int dials = 0;
  while (!outcome.has_value() &&
         world_.RunUntil([&] { return !links_.empty(); }, absl::Seconds(5))) {
    ++dials;
    FakeLink* const link = AwaitConnected(links_.back()->address);
    Refuse(link, {}, Refusal::kNotLeader, link->address == "a:1" ? "b:1" : "a:1");
  }
  EXPECT_TRUE(outcome.has_value());
  EXPECT_LT(dials, 80);
}

// The error contains a member's message, and its address exactly once. A member that lacks a
// leader says more than one that is gone.
TEST_F(RemoteBackendTest, TimeoutErrorContainsAddressAndTheMostTellingMessage) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(GetLock{.name = "x"}, &outcome, {.timeout = absl::Milliseconds(100)});
  FakeLink* const link = AwaitConnected("a:1");
  Refuse(link, link->sent[0], Refusal::kNotLeader);
  ASSERT_TRUE(world_.RunUntil([&] { return outcome.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(outcome->status().message(),
            "no leader answered in time, nothing happened: a:1: because");

  std::optional<absl::StatusOr<Reply>> later;
  Call(GetLock{.name = "x"}, &later, {.timeout = absl::Milliseconds(100)});
  LinkSink* const sink = AwaitConnected("b:1")->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("b:1: gone")); });
  ASSERT_TRUE(world_.RunUntil([&] { return later.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(later->status(), outcome->status());

  world_.RunFor(absl::Seconds(2));
  later.reset();
  Call(GetLock{.name = "x"}, &later, {.timeout = absl::Milliseconds(1)});
  ASSERT_TRUE(world_.RunUntil([&] { return later.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(later->status().message(), "no leader answered in time, nothing happened: b:1: gone");
}

// Refused clients must not flood a member that is at its client limit.
TEST_F(RemoteBackendTest, ClientRejectedByLeaderAtClientLimitBacksOffAndGetsReason) {
  std::optional<absl::StatusOr<Reply>> outcome;
  bool full = true;
  int refused = 0;
  // Starts an acquire, and answers in place of the members until it ends. The member at a:1 leads,
  // and the others name it as leader.
  const auto call = [&] {
    outcome.reset();
    Call(AcquireLock{.name = "x"}, &outcome, {.timeout = absl::Seconds(60)});
    while (world_.RunUntil([&] { return outcome.has_value() || !links_.empty(); },
                           absl::Seconds(60)) &&
           !outcome.has_value()) {
      FakeLink* const link = links_.back();
      LinkSink* const sink = link->sink;
      const bool leads = link->address == "a:1";
      Greet(link, ViewOf(link->address.substr(0, 1), "a"));
      if (!leads) continue;
      ASSERT_EQ(link->sent.size(), 1u);
      if (full) {
        ++refused;
        OnLoop([sink] { sink->OnClosed(absl::FailedPreconditionError("no room")); });
      } else {
        Answer(link, link->sent[0], 1);
      }
    }
    ASSERT_TRUE(outcome.has_value());
  };
  call();
  EXPECT_GE(refused, 5);
  EXPECT_LE(refused, 25);
  EXPECT_EQ(std::string(outcome->status().message()),
            "no leader answered in time, nothing happened: a:1: no room");
  full = false;
  call();
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, LostConnectionResendsOnlyRetryableCalls) {
  std::optional<absl::StatusOr<Reply>> acquire, renew;
  Call(AcquireLock{.name = "x"}, &acquire);
  Call(RenewSession{.attempt = 1}, &renew, {.retry = false});
  FakeLink* const first = AwaitConnected("a:1");
  ASSERT_EQ(first->sent.size(), 2u);
  const std::string bytes = first->sent[0].command;
  LinkSink* const sink = first->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("gone")); });
  ASSERT_TRUE(renew.has_value()) << "a renewal must not be resent";
  EXPECT_EQ(renew->status().code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(KindOf(renew->status()), ErrorKind::kUncertain);
  FakeLink* const second = AwaitConnected("b:1");
  ASSERT_EQ(second->sent.size(), 1u);
  EXPECT_EQ(second->sent[0].command, bytes) << "a retry is the same command, to the byte";
  Answer(second, second->sent[0], 3);
  ASSERT_TRUE(acquire.has_value());
  EXPECT_OK(*acquire);
}

class RequestBatchingTest : public RemoteBackendTest {
 protected:
  // Connects the client by making and answering one call. Returns the link, with no request in
  // flight.
  FakeLink* Connect() {
    StartCalls(1);
    FakeLink* const link = AwaitConnected("a:1");
    Answer(link, link->sent[0], 1);
    link->sent.clear();
    return link;
  }
  // Starts `calls` acquires in one turn of the Loop. Then advances time by only 10 microseconds, so
  // that the one-millisecond timer of a held-back batch does not fire.
  void StartCalls(int calls) {
    node_.loop().Post([this, calls] {
      for (int i = 0; i < calls; ++i) {
        Command command;
        command.operation = AcquireLock{.name = "x"};
        backend_->Call(std::move(command), {}, [](const absl::StatusOr<Reply>&) {});
      }
    });
    world_.RunFor(absl::Microseconds(10));
  }
};

// The client holds requests back, so that calls from different turns share one network message.
TEST_F(RequestBatchingTest, BatchIsSentOnceItHoldsHalfOfUnansweredRequestsOrAfterOneMillisecond) {
  FakeLink* const link = Connect();
  StartCalls(9);
  EXPECT_EQ(link->sent.size(), 9u) << "no other request was in flight";
  StartCalls(1);
  EXPECT_EQ(link->sent.size(), 9u);
  StartCalls(8);
  EXPECT_EQ(link->sent.size(), 18u) << "the batch holds half of the unanswered requests";

  StartCalls(1);
  EXPECT_EQ(link->sent.size(), 18u);
  ServerMessage answers;
  for (int i = 0; i < 17; ++i) {
    answers.replies.push_back({.id = link->sent[i].id, .reply = machine::EncodeReply(Reply{})});
  }
  node_.loop().Post([&] { link->sink->OnMessage(std::move(answers)); });
  world_.RunFor(absl::Microseconds(10));
  EXPECT_EQ(link->sent.size(), 19u) << "answers have made the batch large enough";

  StartCalls(9);
  StartCalls(1);
  EXPECT_EQ(link->sent.size(), 28u);
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(link->sent.size(), 29u) << "the batch delay has passed";
}

// Several batches let the member work on the first requests while the client still produces more.
TEST_F(RemoteBackendTest, ManyRequestsOfOneTurnAreSentInSeveralBatches) {
  constexpr std::size_t kCalls = 1000;
  std::optional<absl::StatusOr<Reply>> first;
  Call(AcquireLock{.name = "x"}, &first);
  FakeLink* const link = AwaitConnected("a:1");
  Answer(link, link->sent[0], 1);
  link->sent.clear();
  link->sends = 0;
  OnLoop([&] {
    for (std::size_t i = 0; i < kCalls; ++i) {
      Command command;
      command.sequence = i + 1;
      command.operation = AcquireLock{.name = "x"};
      backend_->Call(std::move(command), {}, [](const absl::StatusOr<Reply>&) {});
    }
  });
  ASSERT_EQ(link->sent.size(), kCalls);
  EXPECT_GE(link->sends, 3u);
  EXPECT_LE(link->sends, 8u) << "requests are still batched";
  for (std::size_t i = 0; i < kCalls; ++i) {
    const absl::StatusOr<Command> command = machine::DecodeCommand(link->sent[i].command);
    ASSERT_OK(command);
    ASSERT_EQ(command->sequence, i + 1);
  }
}

// Calls that are resent to a new leader must keep their order, so that they join a lock's queue in
// that order. The test first answers some earlier calls out of order. That would expose a backend
// that stores calls in reused slots and resends them in slot order.
TEST_F(RemoteBackendTest, ResentCallsKeepTheirOrder) {
  std::vector<std::optional<absl::StatusOr<Reply>>> earlier(5);
  for (auto& outcome : earlier) Call(AcquireLock{.name = "x"}, &outcome);
  FakeLink* const first = AwaitConnected("a:1");
  ASSERT_EQ(first->sent.size(), earlier.size());
  for (const std::size_t i : {3, 0, 4, 1}) Answer(first, first->sent[i], 1);
  first->sent.clear();
  std::vector<std::optional<absl::StatusOr<Reply>>> later(6);
  std::vector<std::string> asked;
  for (std::size_t i = 0; i < later.size(); ++i) {
    Call(AcquireLock{.name = std::string(1, static_cast<char>('a' + i))}, &later[i]);
    asked.push_back(first->sent.back().command);
  }
  const auto commands = [](const FakeLink* link) {
    std::vector<std::string> all;
    for (const ClientRequest& request : link->sent) all.push_back(request.command);
    return all;
  };
  Answer(first, first->sent[2], 1);
  asked.erase(asked.begin() + 2);
  LinkSink* const sink = first->sink;
  OnLoop([sink] { sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const second = AwaitConnected("b:1");
  std::vector<std::string> again = commands(second);
  ASSERT_EQ(again.size(), asked.size() + 1);
  again.erase(again.begin());  // skips the one earlier call that was not answered
  EXPECT_EQ(again, asked);
  // The order is also kept after kUncertain refusals that arrive in reverse order.
  const std::vector<ClientRequest> sent = std::exchange(second->sent, {});
  ServerMessage refusals;
  for (std::size_t i = sent.size(); i-- > 0;) {
    refusals.replies.push_back({.id = sent[i].id, .refusal = Refusal::kUncertain});
  }
  Send(second, std::move(refusals));
  world_.RunFor(absl::Milliseconds(50));
  again = commands(second);
  ASSERT_EQ(again.size(), asked.size() + 1);
  again.erase(again.begin());
  EXPECT_EQ(again, asked);
  backend_->Shutdown();
  Settle();
}

TEST_F(RemoteBackendTest, TimeoutIsRetrySafeIfNoChangeWasSentAndUncertainOtherwise) {
  std::optional<absl::StatusOr<Reply>> unsent;
  Call(AcquireLock{.name = "x"}, &unsent, {.timeout = absl::Milliseconds(100)});
  ASSERT_TRUE(world_.RunUntil([&] { return unsent.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(unsent->status().code(), absl::StatusCode::kUnavailable);

  std::optional<absl::StatusOr<Reply>> sent;
  AwaitConnected("a:1");
  Call(AcquireLock{.name = "x"}, &sent, {.timeout = absl::Milliseconds(100)});
  ASSERT_TRUE(world_.RunUntil([&] { return sent.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(sent->status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(KindOf(sent->status()), ErrorKind::kUncertain);

  // A read changes nothing, so its timeout is retry-safe. The timeout of a change of members is
  // uncertain, although that request is not of kind kWrite.
  std::optional<absl::StatusOr<Reply>> read, change;
  Call(GetLock{"x"}, &read, {.timeout = absl::Milliseconds(100)});
  Call(ChangeMembers{MemberAction::kRemove, "n2", ""}, &change,
       {.timeout = absl::Milliseconds(100)});
  ASSERT_TRUE(world_.RunUntil([&] { return read && change; }, absl::Seconds(1)));
  EXPECT_EQ(read->status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(change->status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_THAT(std::string(change->status().message()), HasSubstr("a:1: it does not answer"));
}

TEST_F(RemoteBackendTest, LateAnswerToTimedOutCallIsNotGivenToALaterCall) {
  std::optional<absl::StatusOr<Reply>> first, second;
  Call(AcquireLock{.name = "x"}, &first, {.timeout = absl::Milliseconds(50)});
  FakeLink* const link = AwaitConnected("a:1");
  ASSERT_TRUE(world_.RunUntil([&] { return first.has_value(); }, absl::Seconds(1)));
  Call(AcquireLock{.name = "y"}, &second);
  ASSERT_EQ(link->sent.size(), 2u);
  Answer(link, link->sent[0], 1);
  EXPECT_FALSE(second.has_value());
  Answer(link, link->sent[1], 2);
  ASSERT_TRUE(second.has_value());
  EXPECT_EQ((*second)->revision, 2u);
}

TEST_F(RemoteBackendTest, ClientSwitchesToAnotherMemberWhenItsMemberStaysSilent) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome, {.timeout = absl::Seconds(10)});
  AwaitConnected("a:1");  // silent from now on, as if paused
  FakeLink* const next = AwaitConnected("b:1");
  ASSERT_EQ(next->sent.size(), 1u);
  Answer(next, next->sent[0], 5);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

// A leader hint has led to b, which is also next in the endpoint list. Trying the silent b again
// would double the fail-over time, and a lock's holder could lose its lease.
TEST_F(RemoteBackendTest, ClientTriesOtherMembersBeforeItRetriesSilentLeader) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(AcquireLock{.name = "x"}, &outcome, {.timeout = absl::Seconds(10)});
  AwaitConnected("a:1", "b:1");
  AwaitConnected("b:1");  // silent from now on, as if paused
  ASSERT_TRUE(world_.RunUntil([&] { return !links_.empty() && links_.back()->address != "b:1"; },
                              absl::Seconds(5)));
  EXPECT_EQ(links_.back()->address, "c:1");
  FakeLink* const next = AwaitConnected("c:1");
  Answer(next, next->sent[0], 5);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, ListenerResumesAfterLastEventOnFailOver) {
  const auto sink = std::make_shared<RecordingSink>();
  backend_->Listen(4, 10, sink);
  Settle();
  FakeLink* const first = AwaitConnected("a:1");
  ASSERT_EQ(first->sent.size(), 1u);
  EXPECT_EQ(first->sent[0].kind, RequestKind::kListen);
  EXPECT_EQ(first->sent[0].after, 10u);
  Send(first, {.replies = {{.id = first->sent[0].id}},
               .events = {Event(4, 11), Event(4, 13), Event(5, 14)}});
  EXPECT_THAT(sink->revisions, ElementsAre(11, 13));
  LinkSink* const its_sink = first->sink;
  OnLoop([its_sink] { its_sink->OnClosed(absl::UnavailableError("gone")); });
  FakeLink* const second = AwaitConnected("b:1");
  ASSERT_EQ(second->sent.size(), 1u);
  EXPECT_EQ(second->sent[0].after, 13u);
  Send(second, {.events = {Event(4, 13), Event(4, 15)}});
  EXPECT_THAT(sink->revisions, ElementsAre(11, 13, 15)) << "each event is delivered once";
  backend_->Unlisten(4);
  Settle();
  Send(second, {.events = {Event(4, 16)}});
  EXPECT_THAT(sink->revisions, ElementsAre(11, 13, 15));
}

TEST_F(RemoteBackendTest, StatusRequestStaysOnFollowerDespiteLeaderHint) {
  std::optional<absl::StatusOr<Reply>> outcome;
  Call(GetStatus{}, &outcome);
  FakeLink* const link = AwaitConnected("a:1", "leader:9");
  ASSERT_EQ(link->sent.size(), 1u) << "a follower can answer a status request";
  EXPECT_EQ(link->sent[0].kind, RequestKind::kStatus);
  Answer(link, link->sent[0], 2);
  ASSERT_TRUE(outcome.has_value());
  EXPECT_OK(*outcome);
}

TEST_F(RemoteBackendTest, ShutdownFailsPendingAndLaterCalls) {
  std::optional<absl::StatusOr<Reply>> sent, read, after;
  Call(AcquireLock{.name = "x"}, &sent, {.timeout = absl::InfiniteDuration()});
  Call(GetLock{.name = "x"}, &read, {.timeout = absl::InfiniteDuration()});
  AwaitConnected("a:1");
  backend_->Shutdown();
  Settle();
  ASSERT_TRUE(sent.has_value());
  EXPECT_EQ(sent->status().code(), absl::StatusCode::kUnknown)
      << "the acquire may have taken effect";
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->status().code(), absl::StatusCode::kCancelled);
  EXPECT_TRUE(links_.empty());
  Call(AcquireLock{.name = "x"}, &after);
  ASSERT_TRUE(after.has_value());
  EXPECT_EQ(after->status().code(), absl::StatusCode::kCancelled);
}

TEST_F(RemoteBackendTest, ShutdownCancelsCallThatWasNeverSent) {
  std::optional<absl::StatusOr<Reply>> unsent;
  Call(AcquireLock{.name = "x"}, &unsent, {.timeout = absl::InfiniteDuration()});
  backend_->Shutdown();
  Settle();
  ASSERT_TRUE(unsent.has_value());
  EXPECT_EQ(unsent->status().code(), absl::StatusCode::kCancelled);
}

TEST_F(RemoteBackendTest, CallbackMayDropTheLastReferenceToTheBackend) {
  std::optional<absl::StatusOr<Reply>> other;
  Command command;
  command.operation = AcquireLock{.name = "x"};
  bool done = false;
  Backend* const backend = backend_.get();
  backend->Call(command, {}, [&, keep = std::move(backend_)](absl::StatusOr<Reply>) mutable {
    keep = nullptr;
    done = true;
  });
  Settle();
  FakeLink* const link = AwaitConnected("a:1");
  Answer(link, link->sent[0], 1);
  EXPECT_TRUE(done);
}

}  // namespace
}  // namespace tenure::backends
