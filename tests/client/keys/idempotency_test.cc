// Idempotent operations over a faulty network. Prefixes such as I1 refer to rows of
// tests/pitfalls.md.
#include "tenure/idempotency.h"

#include <utility>

#include "client/fixture.h"
#include "client/session/call.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

using ::testing::HasSubstr;

class AttemptTest : public ClientTest {
 protected:
  absl::StatusOr<Begun> Begin(Session& session, BeginOptions options = {}) {
    Captured<absl::StatusOr<Begun>> begun;
    session.idempotency("s").Begin("k", "f", std::move(options), begun.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return begun.ready(); }, absl::Hours(1)));
    return std::move(*begun);
  }
  OperationState State() { return rival_.idempotency("s").Get("k")->state; }
  absl::Status AwaitStatus(Captured<absl::Status>& status) {
    EXPECT_TRUE(world_.RunUntil([&] { return status.ready(); }, absl::Hours(1)));
    return *status;
  }
};

TEST_F(AttemptTest, BeginResentAfterLostRepliesStartsOnlyOneAttempt) {
  Session session = Open();
  SetFateOfFirst<tenure::Begin>(2, Fate::kLoseReply);
  const auto begun = Begin(session, {.wait = absl::Minutes(1)});
  ASSERT_OK(begun);
  EXPECT_EQ(begun->state, Begun::State::kStarted);
  EXPECT_EQ(begun->attempt.number(), 1u);
  EXPECT_EQ(net_->Count<tenure::Begin>(), 3u);
}

TEST_F(AttemptTest, CompletionResentAfterLostRepliesSucceedsAndIsStored) {
  Session session = Open();
  auto begun = Begin(session);
  SetFateOfFirst<FinishAttempt>(3, Fate::kLoseReply);
  Captured<absl::Status> done;
  begun->attempt.Complete("once", absl::Seconds(30), done.Callback());
  EXPECT_OK(AwaitStatus(done)) << *done;
  EXPECT_EQ(net_->Count<FinishAttempt>(), 4u);
  EXPECT_EQ(rival_.idempotency("s").Get("k")->response, "once");
}

// I1: the executor's session has expired, and another executor has taken over the key.
TEST_F(AttemptTest, I1_ExecutorPausedPastItsLeaseCannotStoreItsResult) {
  Session session = Open();
  auto paused = Begin(session);
  EXPECT_TRUE(paused->attempt.Valid());
  node_.Pause();
  Captured<absl::StatusOr<Begun>> next;
  rival_.idempotency("s").Begin("k", "f", {.wait = absl::Hours(1)}, next.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return next.ready(); }, absl::Hours(1)));
  ASSERT_EQ((*next)->state, Begun::State::kStarted);
  EXPECT_GT((*next)->attempt.token(), paused->attempt.token());
  node_.Resume();
  EXPECT_FALSE(paused->attempt.Valid());
  Captured<absl::Status> late;
  paused->attempt.Complete("late", absl::Seconds(5), late.Callback());
  EXPECT_EQ(AwaitStatus(late).code(), absl::StatusCode::kAborted);
  Captured<absl::Status> first;
  (*next)->attempt.Complete("right", absl::Seconds(5), first.Callback());
  EXPECT_OK(AwaitStatus(first));
  EXPECT_EQ(rival_.idempotency("s").Get("k")->response, "right");
}

// I2: an executor that crashes holds the key only for its session's TTL.
TEST_F(AttemptTest, I2_KeyOfACrashedExecutorStaysInProgressUntilItsTtlEnds) {
  Session session = Open({.ttl = absl::Seconds(5)});
  const auto begun = Begin(session);
  CutOff();
  EXPECT_EQ(State(), OperationState::kInProgress);
  world_.RunFor(absl::Seconds(4));
  EXPECT_EQ(State(), OperationState::kInProgress);
  world_.RunFor(absl::Seconds(2));
  EXPECT_NE(State(), OperationState::kInProgress);
}

// The attempt's event arrives after its caller has got an answer. The client abandons it at once,
// before the cancel is answered.
TEST_F(AttemptTest, AttemptGrantedAfterItsBeginHasReturnedIsAbandonedAutomatically) {
  // The cluster's clock is slower, so that the client times out first.
  server_.SetClockDrift(tenure::testing::Clock::kBoottime, -0.005);
  server_.SetClockDrift(tenure::testing::Clock::kMonotonicRaw, -0.005);
  Captured<absl::StatusOr<Begun>> held;
  rival_.idempotency("s").Begin("k", "f", {}, held.Callback());
  ASSERT_TRUE(held.ready());
  Session session = Open();
  net_->hold_events = true;
  SetFate<CancelWait>(Fate::kHold);
  Captured<absl::StatusOr<Begun>> late;
  session.idempotency("s").Begin("k", "f", {.wait = absl::Seconds(2)}, late.Callback());
  world_.RunFor(absl::Seconds(2));
  *held = absl::UnknownError("given up");  // abandons the attempt; the cluster starts the waiter's
  world_.RunFor(kCancelTimeout);
  EXPECT_EQ(State(), OperationState::kInProgress);
  Heal();
  net_->ReleaseEvents();
  EXPECT_EQ(net_->Count<FinishAttempt>(), 1u);
  EXPECT_EQ(State(), OperationState::kClaimable) << "released before the cancel is answered";
  ASSERT_EQ(net_->held(), 1u);
  net_->Release();
  ASSERT_TRUE(late.ready());
  ASSERT_OK(*late);
  EXPECT_EQ((**late).state, Begun::State::kInProgress);
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(State(), OperationState::kClaimable);
}

TEST_F(AttemptTest, CancelAbandonsAnAttemptThatHasAlreadyStarted) {
  Session session = Open();
  SetFateOfFirst<tenure::Begin>(1, Fate::kHoldReply);
  std::stop_source stop;
  Captured<absl::StatusOr<Begun>> waiting;
  session.idempotency("s").Begin("k", "f", {.wait = absl::Hours(1), .cancel = stop.get_token()},
                                 waiting.Callback());
  EXPECT_EQ(State(), OperationState::kInProgress);
  stop.request_stop();
  ASSERT_TRUE(waiting.ready());
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(State(), OperationState::kClaimable);
}

// The waiter fetches the outcome with a second Begin, which is lost twice.
TEST_F(AttemptTest, WaiterGetsTheOutcomeDespiteLostRequests) {
  Captured<absl::StatusOr<Begun>> other;
  rival_.idempotency("s").Begin("k", "f", {}, other.Callback());
  Session session = Open();
  Captured<absl::StatusOr<Begun>> waiting;
  session.idempotency("s").Begin("k", "f", {.wait = absl::Minutes(1)}, waiting.Callback());
  SetFateOfFirst<tenure::Begin>(2, Fate::kLoseRequest);
  Captured<absl::Status> done;
  (*other)->attempt.Complete("there", absl::Seconds(5), done.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Minutes(1)));
  ASSERT_OK(*waiting);
  EXPECT_EQ((*waiting)->state, Begun::State::kDone);
  EXPECT_EQ(*(*waiting)->outcome.result, "there");
}

// The Begin that fetches the outcome gets only the rest of the caller's timeout.
TEST_F(AttemptTest, WaitingBeginTimesOutOnTimeIfFetchingTheOutcomeFails) {
  Captured<absl::StatusOr<Begun>> other;
  rival_.idempotency("s").Begin("k", "f", {}, other.Callback());
  Session session = Open();
  Captured<absl::StatusOr<Begun>> waiting;
  session.idempotency("s").Begin("k", "f", {.wait = absl::Seconds(5)}, waiting.Callback());
  world_.RunFor(absl::Seconds(3));
  SetFate<tenure::Begin>(Fate::kLoseRequest);
  Captured<absl::Status> done;
  (*other)->attempt.Complete("there", absl::Seconds(5), done.Callback());
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(waiting.ready());
  world_.RunFor(absl::Seconds(1) + absl::Milliseconds(1));
  ASSERT_TRUE(waiting.ready());
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kUnavailable);
}

// A delayed checkpoint must not overwrite a newer checkpoint.
TEST_F(AttemptTest, CheckpointIsRefusedWhileAnEarlierOneIsUnresolved) {
  Session session = Open();
  auto begun = Begin(session);
  SetFate<tenure::Checkpoint>(Fate::kTimeOut);
  Captured<absl::Status> first;
  begun->attempt.Checkpoint("one", absl::Seconds(1), first.Callback());
  EXPECT_EQ(AwaitStatus(first).code(), absl::StatusCode::kDeadlineExceeded);
  Captured<absl::Status> second;
  begun->attempt.Checkpoint("two", absl::Seconds(1), second.Callback());
  EXPECT_EQ(AwaitStatus(second).code(), absl::StatusCode::kUnavailable);
  Heal();
  world_.RunFor(absl::Seconds(1));  // the first checkpoint continues in the background
  EXPECT_EQ(rival_.idempotency("s").Get("k")->point, "one");
  Captured<absl::Status> third;
  begun->attempt.Checkpoint("three", absl::Seconds(1), third.Callback());
  EXPECT_OK(AwaitStatus(third));
  EXPECT_EQ(rival_.idempotency("s").Get("k")->point, "three");
}

TEST_F(AttemptTest, TimedOutCompletionIsStoredEvenAfterTheAttemptIsDestroyed) {
  Session session = Open();
  SetFate<FinishAttempt>(Fate::kLoseRequest);
  {
    auto begun = Begin(session);
    Captured<absl::Status> done;
    begun->attempt.Complete("kept", absl::Seconds(1), done.Callback());
    EXPECT_EQ(AwaitStatus(done).code(), absl::StatusCode::kDeadlineExceeded);
    EXPECT_THAT(done->message(), HasSubstr("in the background"));
  }
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(State(), OperationState::kDone);
}

// The cluster refuses the oversized result after the Attempt was destroyed. The client must then
// abandon the attempt, or the key would stay in progress until the session ends.
TEST_F(AttemptTest, AttemptDestroyedWhileCompletingIsAbandonedIfTheCompletionIsRefused) {
  Session session = Open();
  SetFateOfFirst<FinishAttempt>(1, Fate::kHold);
  {
    auto begun = Begin(session);
    begun->attempt.Complete(std::string(70'000, 'x'), absl::Seconds(1), [](const absl::Status&) {});
  }
  EXPECT_EQ(State(), OperationState::kInProgress);
  net_->Release();
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(State(), OperationState::kClaimable);
}

TEST_F(AttemptTest, ResultThatIsRefusedAsTooLongAfterItsCallerHasLeftStillEndsTheOperation) {
  SetFateOfFirst<FinishAttempt>(1, Fate::kHold);
  const auto large = [](Attempt&) -> absl::StatusOr<std::string> {
    return std::string(70'000, 'x');
  };
  EXPECT_TRUE(absl::IsDeadlineExceeded(client_.idempotency("s").Execute("k", "f", large).status()));
  net_->Release();
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(rival_.idempotency("s").Get("k")->state, OperationState::kFailed);
}

// The client sends a refused abandon only once. A backend that was shut down refuses everything, so
// retries would never end.
TEST_F(AttemptTest, RefusedAbandonIsNotRetried) {
  Session session = Open();
  SetFate<FinishAttempt>(Fate::kRefuse);
  {
    const auto dropped = Begin(session);
  }
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(net_->Count<FinishAttempt>(), 1u);
}

// A refused completion leaves the attempt valid. If the Attempt was destroyed meanwhile, the client
// abandons it.
TEST_F(AttemptTest, CompletionRefusedByTheBackendKeepsTheAttemptValid) {
  Session session = Open();
  SetFateOfFirst<FinishAttempt>(2, Fate::kRefuse);
  {
    auto begun = Begin(session);
    Captured<absl::Status> refused;
    begun->attempt.Complete("one", absl::Seconds(1), refused.Callback());
    EXPECT_EQ(AwaitStatus(refused).code(), absl::StatusCode::kUnimplemented);
    EXPECT_TRUE(begun->attempt.Valid());
    begun->attempt.Complete("two", absl::Seconds(1), [](const absl::Status&) {});
  }  // the Attempt is destroyed before the second refusal arrives
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(State(), OperationState::kClaimable);
  EXPECT_EQ(net_->Count<FinishAttempt>(), 3u);
}

TEST_F(AttemptTest, RevokedAttemptBecomesInvalidAndFiresLostOnce) {
  Session session = Open();
  auto begun = Begin(session);
  int calls = 0;
  const std::stop_callback on_lost(begun->attempt.lost(), [&calls] { ++calls; });
  Command command;
  command.key = {7, 7};
  command.operation = OpenSession{10'000'000'000, "admin"};
  SessionId admin = 0;
  machine_->Call(command, {}, [&](absl::StatusOr<Reply> reply) {
    admin = std::get<SessionOpened>(reply->result).session;
  });
  command.session = admin;
  command.sequence = 1;
  BreakLock broken;
  broken.kind = ObjectKind::kOperation;
  broken.scope = "s";
  broken.name = "k";
  broken.token = begun->attempt.token();
  broken.reason = "stuck";
  command.operation = broken;
  machine_->Call(command, {}, [](absl::StatusOr<Reply> reply) {
    EXPECT_EQ(reply->code, ReplyCode::kOk) << reply->message;
  });
  EXPECT_FALSE(begun->attempt.Valid());
  EXPECT_EQ(calls, 1);
  EXPECT_TRUE(session.Valid());
  Captured<absl::Status> late;
  begun->attempt.Complete("late", absl::Seconds(5), late.Callback());
  EXPECT_EQ(AwaitStatus(late).code(), absl::StatusCode::kAborted);
  EXPECT_EQ(calls, 1);
}

// The digest of FIPS 180-4's example "abc".
TEST(FingerprintTest, IsSha256) {
  EXPECT_EQ(Fingerprint("abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  EXPECT_NE(Fingerprint(""), Fingerprint(absl::string_view("\0", 1)));
}

TEST(OutcomeOfTest, StoredFailureKeepsItsCodeAndMalformedTextBecomesUnknown) {
  const auto failure = [](const char* stored) {
    return OutcomeOf({.state = OperationState::kFailed, .response = stored}).status();
  };
  EXPECT_EQ(failure("1 a b"), absl::CancelledError("a b"));
  EXPECT_EQ(failure("16 who"), absl::UnauthenticatedError("who"));
  for (const char* other : {"0 fine", "-1 a", "17 a", "no code", "5", ""}) {
    EXPECT_EQ(failure(other), absl::UnknownError(other));
  }
  EXPECT_EQ(OutcomeOf({.state = OperationState::kInProgress}).status().code(),
            absl::StatusCode::kNotFound);
}

TEST_F(AttemptTest, BeginAfterAbandonStartsANewAttempt) {
  Session session = Open();
  auto begun = Begin(session);
  EXPECT_EQ(begun->attempt.Abandon(), absl::OkStatus());
  EXPECT_EQ(Begin(session)->state, Begun::State::kStarted);
}

TEST_F(AttemptTest, ExecuteReturnsDeadlineExceededIfStoringTheResultIsUnanswered) {
  SetFate<FinishAttempt>(Fate::kHold);
  const auto result = client_.idempotency("s").Execute("k", "f", [](Attempt&) { return "paid"; });
  EXPECT_EQ(result.status().code(), absl::StatusCode::kDeadlineExceeded);
}

TEST_F(AttemptTest, TimedOutExecuteStillStoresItsResultAfterAllHandlesAreGone) {
  SetFate<FinishAttempt>(Fate::kLoseRequest);
  Captured<absl::StatusOr<std::string>> result;
  Open({.ttl = absl::Seconds(60)})
      .idempotency("s")
      .Execute(
          "k", "f",
          [](Attempt&, IdempotencyStore::ResultCallback finish) { std::move(finish)("paid"); }, {},
          result.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return result.ready(); }, absl::Seconds(6)));
  EXPECT_EQ(result->status().code(), absl::StatusCode::kDeadlineExceeded);
  Heal();
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(rival_.idempotency("s").Get("k")->response, "paid");
  EXPECT_EQ(net_->Count<CloseSession>(), 1u);
}

TEST_F(AttemptTest, KeyIsAlreadyFreeWhenExecuteReportsAFailureThatWasNotStored) {
  IdempotencyStore store = client_.idempotency("s");
  for (const bool dropped : {true, false}) {
    Captured<absl::StatusOr<Begun>> again;
    store.Execute(
        "k", "f",
        [dropped](Attempt&, IdempotencyStore::ResultCallback finish) {
          if (!dropped) std::move(finish)(absl::UnavailableError("later"));
        },
        {},
        [&](const absl::StatusOr<std::string>&) { store.Begin("k", "f", {}, again.Callback()); });
    ASSERT_TRUE(again.ready());
    EXPECT_EQ(again->value().state, Begun::State::kStarted) << dropped;
  }
}

}  // namespace
}  // namespace tenure::client_internal
