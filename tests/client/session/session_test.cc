// How a session opens, renews and ends.
#include <gmock/gmock.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <stop_token>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "client/fixture.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class SessionLifeTest : public ClientTest {
 protected:
  // Opens a session, but delays the reply by 40 % of the TTL. The first renewal is then already
  // due, and OpenSession() waits for it.
  Captured<absl::StatusOr<Session>> OpenSlowly(const SessionOptions& options) {
    Captured<absl::StatusOr<Session>> opened;
    const auto fate = net_->fate;
    SetFate<OpenSession>(Fate::kHoldReply);
    client_.OpenSession(options, opened.Callback());
    world_.RunFor(options.ttl * 0.4);
    net_->fate = fate;
    net_->Release();
    return opened;
  }
  bool RunUntilHeld(std::size_t count, absl::Duration limit = absl::Minutes(1)) {
    return world_.RunUntil([&] { return net_->held() == count; }, limit);
  }
};

TEST_F(SessionLifeTest, DefaultLabelIsHostNameAndProcessId) {
  const Session session = Open();
  utsname host{};
  ASSERT_EQ(uname(&host), 0);
  EXPECT_EQ(rival_.ListSessions()->sessions.at(0).label,
            absl::StrCat(host.nodename, ":", getpid()));
}

TEST_F(SessionLifeTest, ExtremeClockDriftsGiveALeaseBetweenZeroAndTheTtl) {
  EXPECT_EQ(Open({.clock_drift_max = -0.5}).remaining(), absl::Seconds(10));
  EXPECT_TRUE(Open({.clock_drift_max = 1}).Valid());
}

TEST_F(SessionLifeTest, NonPositiveOrInfiniteTtlIsRefused) {
  CutOff();
  for (const absl::Duration ttl :
       {absl::Seconds(-1), absl::ZeroDuration(), absl::InfiniteDuration()}) {
    EXPECT_EQ(client_.OpenSession({.ttl = ttl}).status().code(), absl::StatusCode::kInvalidArgument)
        << ttl;
  }
}

TEST_F(SessionLifeTest, OpenSessionReturnsTheBackendsRefusal) {
  CutOff(Fate::kRefuse);
  EXPECT_EQ(client_.OpenSession().status().code(), absl::StatusCode::kUnimplemented);
}

TEST_F(SessionLifeTest, OpenSessionRetriesAnOverloadedCluster) {
  SetFateOfFirst<OpenSession>(3, Fate::kOverload);
  EXPECT_EQ(client_.OpenSession().status(), absl::OkStatus());
}

TEST_F(SessionLifeTest, OpenSessionReturnsRetryAfterIfTheOverloadPersists) {
  CutOff(Fate::kOverload);
  const absl::Status status = client_.OpenSession().status();
  EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(RetryAfter(status), absl::Seconds(1));
}

TEST_F(SessionLifeTest, ImplicitSessionRetriesOpeningThroughOverload) {
  CutOff(Fate::kOverload);
  world_.After(absl::Seconds(30), [this] { Heal(); });
  EXPECT_EQ(Lock(client_, "a").status(), absl::OkStatus());
}

TEST_F(SessionLifeTest, LockThatRacesWithTheImplicitSessionsOpeningMayLockAgainInItsCallback) {
  SetFate<OpenSession>(Fate::kHold);
  Captured<Guard> first, third;
  client_.mutex("a").Lock({}, first.Callback());
  net_->on_next_loop_access = [this] { net_->Release(); };
  client_.mutex("b").Lock(
      {}, [this, third](const Guard&) mutable { client_.mutex("c").Lock({}, third.Callback()); });
  ASSERT_TRUE(third.ready());
  EXPECT_EQ(third->status(), absl::OkStatus());
}

// While the coordinator's destructor runs the first callback, one wait is cancelled and another
// times out.
TEST_F(SessionLifeTest, DestroyingTheCoordinatorRunsEachPendingCallbackExactlyOnce) {
  CutOff(Fate::kHold);
  std::stop_source stop;
  client_.mutex("a").Lock({}, [&](const Guard&) {
    stop.request_stop();
    world_.RunFor(absl::Seconds(2));
  });
  Captured<Guard> stopped, late;
  client_.mutex("b").Lock({.cancel = stop.get_token()}, stopped.Callback());
  client_.mutex("c").Lock({.wait = absl::Seconds(1)}, late.Callback());
  client_ = Coordinator();
  ASSERT_TRUE(stopped.ready());
  ASSERT_TRUE(late.ready());
  EXPECT_EQ(stopped->status().code(), absl::StatusCode::kCancelled);
  EXPECT_FALSE(late->ok());
}

TEST_F(SessionLifeTest, SlowOpeningSurvivesAFailedRenewal) {
  SetFateOfFirst<RenewSession>(1, Fate::kLoseRequest);
  auto opened = OpenSlowly({});
  ASSERT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Seconds(6)));
  EXPECT_EQ(opened->status(), absl::OkStatus());
}

TEST_F(SessionLifeTest, SlowOpeningNeverReturnsAnExpiredSession) {
  SetFate<RenewSession>(Fate::kHoldReply);
  auto opened = OpenSlowly({.open_timeout = absl::Minutes(1)});
  world_.RunFor(absl::Seconds(10));
  net_->Release();
  EXPECT_FALSE(opened.ready());
  net_->Release();
  ASSERT_TRUE(opened.ready());
  EXPECT_TRUE(opened->value().Valid());
}

TEST_F(SessionLifeTest, OpeningWhoseFirstRenewalHangsEndsAtTheOpenTimeout) {
  net_->latency = absl::Minutes(1);
  SetFate<RenewSession>(Fate::kSlow);
  auto opened = OpenSlowly({.open_timeout = absl::Seconds(5)});
  ASSERT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Minutes(1)));
  EXPECT_LE(world_.now(), absl::Seconds(5));
}

TEST_F(SessionLifeTest, AfterASlowOpeningLostFiresBeforeTheNextHolderIsGranted) {
  net_->latency = absl::Milliseconds(970);
  SetFate<RenewSession>(Fate::kSlow);
  auto opened = OpenSlowly({.ttl = absl::Seconds(1)});
  SetFate<RenewSession>(Fate::kHold);
  net_->hold_events = true;
  ASSERT_TRUE(world_.RunUntil([&] { return opened.ready(); }, absl::Seconds(1)));
  const LockGuard held = Lock(opened->value(), "a").value();
  const std::stop_token lost = held.lost();
  ASSERT_OK(Lock(rival_, "a"));
  EXPECT_FALSE(held.Valid());
  EXPECT_TRUE(lost.stop_requested());
}

TEST_F(SessionLifeTest, SessionSurvivesSlowRenewals) {
  const Session session = Open();
  net_->latency = absl::Seconds(2);
  SetFate<RenewSession>(Fate::kSlow);
  world_.RunFor(absl::Seconds(30));
  EXPECT_TRUE(session.Valid());
}

TEST_F(SessionLifeTest, RefusedRenewalCausesJeopardyAndTheSessionExpiresAtItsDeadline) {
  const Session session = Open();
  SetFate<RenewSession>(Fate::kHold);
  ASSERT_TRUE(RunUntilHeld(1));
  net_->AnswerHeld(Reply{.code = ReplyCode::kLimit});
  EXPECT_EQ(session.state(), SessionState::kJeopardy);
  node_.JumpClock(tenure::testing::Clock::kBoottime, absl::Seconds(10));
  EXPECT_EQ(session.state(), SessionState::kExpired);
}

TEST_F(SessionLifeTest, FailedRenewalIsRetriedWithinAnEighthOfTheTtl) {
  const Session session = Open({.ttl = absl::Seconds(8)});
  SetFate<RenewSession>(Fate::kHold);
  ASSERT_TRUE(RunUntilHeld(2));
  net_->Release();
  net_->AnswerHeld(absl::UnavailableError("no leader"));
  EXPECT_TRUE(RunUntilHeld(1, absl::Milliseconds(1001)));
}

TEST_F(SessionLifeTest, RenewalThatGrantsAShorterTtlShortensTheLease) {
  const Session session = Open({.ttl = absl::Seconds(24)});
  SetFate<RenewSession>(Fate::kHold);
  ASSERT_TRUE(RunUntilHeld(1));
  const auto attempt = std::get<RenewSession>(net_->sent.back().operation).attempt;
  net_->AnswerHeld(Reply{.result = SessionRenewed{attempt, 1'000'000'000}});
  EXPECT_EQ(session.ttl(), absl::Seconds(1));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(session.lost().stop_requested());
}

TEST_F(SessionLifeTest, ClientClosesAnExpiredSessionThatHasNoLockDelayToFreeItsLocks) {
  Session session = Open();
  const LockSetGuard set = session.AcquireAll({{"a"}, {"b"}}, {}).value();
  const Leadership lead = session.election("e").Campaign().value();
  SetFate<RenewSession>(Fate::kLoseReply);
  world_.RunFor(absl::Seconds(10));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(SessionLifeTest, SessionEndedReplyToAnyCallInvalidatesTheGuards) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  net_->hold_events = true;
  EndSessionAtCluster();
  EXPECT_EQ(session.mutex("b").TryLock().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(held->Valid());
  EXPECT_EQ(net_->Count<CloseSession>(), 0u);
}

TEST_F(SessionLifeTest, WaitsThatUseSessionLostAsCancelTokenRunTheirCallbacksOnce) {
  const Session session = Open();
  SetFate<AcquireLock>(Fate::kHold);
  Captured<Guard> answered, unanswered;
  session.mutex("a").Lock({.cancel = session.lost()}, answered.Callback());
  session.mutex("b").Lock({.cancel = session.lost()}, unanswered.Callback());
  net_->AnswerHeld(Reply{.code = ReplyCode::kSessionEnded});
  ASSERT_TRUE(answered.ready());
  ASSERT_TRUE(unanswered.ready());
  EXPECT_FALSE(answered->ok() || unanswered->ok());
}

TEST_F(SessionLifeTest, LapsedSessionIsClosedAlsoInAClusterThatDoesNotKnowLapses) {
  const Session session = Open();
  const Guard held = Lock(session, "a");
  net_->fate = [](const Command& command) {
    if (Is<RenewSession>(command)) return Fate::kLoseReply;
    return command.machine_version > 1 ? Fate::kRefuse : Fate::kPass;
  };
  ASSERT_TRUE(world_.RunUntil([&] { return net_->Count<CloseSession>() == 2; }, absl::Seconds(11)));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(SessionLifeTest, SessionEndedByTheClusterStopsSendingAndListening) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  const std::size_t sent = net_->sent.size();
  EndSessionAtCluster();
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(net_->sent.size(), sent);
  EXPECT_TRUE(net_->listeners.empty());
}

TEST_F(SessionLifeTest, OtherThreadsMayUseAGuardWhileItsLostCallbackRuns) {
  const Guard held = Lock(client_, "a");
  bool seen = false;
  const std::stop_callback on_lost(
      held->lost(), [&] { std::thread([&] { seen = held->lost().stop_requested(); }).join(); });
  EndSessionAtCluster();
  EXPECT_TRUE(seen);
}

TEST_F(SessionLifeTest, DroppingTheLastHandleNotifiesWatchersAndStopsListening) {
  std::vector<SessionState> seen;
  Open().Watch([&seen](SessionState state) { seen.push_back(state); });
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_THAT(seen, ::testing::ElementsAre(SessionState::kClosed));
  EXPECT_TRUE(net_->listeners.empty());
}

TEST_F(SessionLifeTest, UnansweredCloseContinuesInTheBackground) {
  Session session = Open();
  const Guard held = Lock(session, "a");
  CutOff();
  EXPECT_EQ(session.Close(absl::Seconds(1)).code(), absl::StatusCode::kUnavailable);
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(SessionLifeTest, OldEventsAndEventsOfOtherSessionsAreIgnored) {
  const Session session = Open();
  const auto sink = net_->listeners.at(session.id());
  sink->OnEvent({session.id(), 100, WaitEndedEvent{}});
  sink->OnEvent({session.id(), 100, SessionEndedEvent{}});
  sink->OnEvent({session.id(), 99, SessionEndedEvent{}});
  sink->OnEvent({session.id() + 1, 101, SessionEndedEvent{}});
  EXPECT_TRUE(session.Valid());
  sink->OnEvent({session.id(), 101, SessionEndedEvent{}});
  EXPECT_FALSE(session.Valid());
}

// The Loop starts the calls that have waited for the session, while their thread goes on.
TEST_F(ClientTest, CallStaysBehindThoseThatHaveWaitedForTheImplicitSession) {
  const SharedValue value = client_.shared_value("v");
  const auto set = [&value](const char* bytes) {
    value.Set(bytes, {}, [](const absl::StatusOr<Revision>& written) { EXPECT_OK(written); });
  };
  std::vector<const char*> later = {"4", "3"};
  net_->latency = absl::Milliseconds(10);
  net_->fate = [&](const Command& command) {
    if (Is<WriteValue>(command) && !later.empty()) {
      const char* const bytes = later.back();
      later.pop_back();
      std::thread(set, bytes).join();
    }
    return Is<OpenSession>(command) ? Fate::kSlow : Fate::kPass;
  };
  set("1");
  set("2");
  world_.RunFor(absl::Seconds(1));
  std::string order;
  for (const Command& command : net_->sent) {
    if (const auto* write = std::get_if<WriteValue>(&command.operation)) order += write->bytes;
  }
  EXPECT_EQ(order, "1234");
}

}  // namespace
}  // namespace tenure::client_internal
