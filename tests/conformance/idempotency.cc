// Idempotency keys: an operation runs once for each key, and all callers get its outcome.
#include "tenure/idempotency.h"

#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using Text = absl::StatusOr<std::string>;

// Begins an attempt, and expects that it starts.
Begun Start(Coordinator& coordinator, const std::string& key, BeginOptions options = {}) {
  if (options.wait == absl::ZeroDuration()) options.wait = kPatience;
  absl::StatusOr<Begun> begun = coordinator.idempotency("s").Begin(key, "f", std::move(options));
  EXPECT_OK(begun);
  if (!begun.ok()) return {};
  EXPECT_EQ(begun->state, Begun::State::kStarted);
  return *std::move(begun);
}

TEST_P(Conformance, OperationRunsOnceAndAllCallersGetItsResult) {
  int runs = 0;
  const auto run = [&runs](Attempt& attempt) -> Text {
    EXPECT_GT(attempt.token(), 0u);
    EXPECT_EQ(attempt.number(), 1u);
    EXPECT_TRUE(attempt.Valid());
    return "receipt " + std::to_string(++runs);
  };
  EXPECT_EQ(*one().idempotency("s").Execute("k", "f", run), "receipt 1");
  EXPECT_EQ(*one().idempotency("s").Execute("k", "f", run), "receipt 1");
  EXPECT_EQ(*two().idempotency("s").Execute("k", "f", run), "receipt 1");
  EXPECT_EQ(runs, 1);
  const auto stored = two().idempotency("s").Wait("k");
  ASSERT_OK(stored);
  EXPECT_EQ(*stored->result, "receipt 1");
  EXPECT_GT(stored->expires_in, absl::Hours(23));
  const auto seen = two().idempotency("s").Get("k");
  ASSERT_OK(seen);
  EXPECT_EQ(seen->state, OperationState::kDone);
  EXPECT_EQ(*OutcomeOf(*seen), "receipt 1");
}

TEST_P(Conformance, SameKeyInDifferentScopesIsIndependent) {
  EXPECT_EQ(*one().idempotency("s").Execute("k", "f", [](Attempt&) -> Text { return "in s"; }),
            "in s");
  EXPECT_EQ(*one().idempotency("t").Execute("k", "g", [](Attempt&) -> Text { return "in t"; }),
            "in t");
  Awaited<absl::StatusOr<OperationList>> list;
  two().idempotency("s").List("", 10, kPatience, list.Callback());
  const auto listed = list.Get();
  ASSERT_OK(listed);
  ASSERT_EQ(listed->operations.size(), 1u);
  EXPECT_EQ(listed->operations[0].key, "k");
  EXPECT_FALSE(listed->more);
}

// Users store these digests, so they must never change.
TEST_P(Conformance, UniqueKeyIsAFixedDigestOfScopeCallerAndKey) {
  const auto unique_key = [](Attempt& attempt) -> Text { return attempt.unique_key(); };
  const IdempotencyStore store = one().idempotency("s");
  EXPECT_EQ(*store.Execute("k", "", unique_key), "85e238288c85c3282f1ecb482daf3d8f");
  EXPECT_EQ(*store.ForCaller("alice").Execute("k", "", unique_key),
            "039dedb642f56ddb5ec8cee1f304ff9f");
  EXPECT_EQ(Attempt().unique_key(), "");
}

TEST_P(Conformance, ListOfCallersHasOnlyTheScopesBelowItsOwn) {
  const auto run = [](Attempt& /*attempt*/) -> Text { return ""; };
  for (const char* const scope : {"s", "s.", "s/alice", "s/bob", "s0"})
    ASSERT_OK(one().idempotency(scope).Execute("k", "", run));
  Awaited<absl::StatusOr<Reply>> answer;
  two().backend()->Call({.operation = ListOperations{.scope = "s", .of_callers = true}},
                        {.timeout = kPatience}, answer.Callback());
  const absl::StatusOr<Reply> reply = answer.Get();
  ASSERT_OK(reply);
  std::vector<std::string> scopes;
  for (const OperationDescription& key : std::get<OperationList>(reply->result).operations)
    scopes.push_back(key.scope);
  EXPECT_EQ(scopes, (std::vector<std::string>{"s/alice", "s/bob"}));
}

// One caller runs the operation. The others wait and get its result.
TEST_P(Conformance, ConcurrentCallersRunTheOperationOnce) {
  constexpr int kCallers = 10;
  std::atomic<int> runs = 0;
  std::vector<std::thread> threads;
  std::vector<Text> answers(kCallers, "");
  for (int i = 0; i < kCallers; ++i) {
    threads.emplace_back([&, i] {
      answers[static_cast<std::size_t>(i)] =
          (i % 2 == 0 ? one() : two()).idempotency("s").Execute("k", "f", [&](Attempt&) -> Text {
            return "run " + std::to_string(++runs);
          });
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(runs, 1);
  for (const Text& answer : answers) {
    ASSERT_OK(answer);
    EXPECT_EQ(*answer, "run 1");
  }
}

// I1: an executor whose attempt was taken over can store nothing.
TEST_P(Conformance, I1_ExecutorWhoseAttemptWasTakenOverCannotStoreAnything) {
  // This deadline expires almost at once, so the next Begin takes over.
  Begun late = Start(one(), "k", {.deadline = absl::Milliseconds(1)});
  const Begun next = Start(two(), "k");
  EXPECT_GT(next.attempt.token(), late.attempt.token());
  EXPECT_EQ(next.attempt.number(), 2u);
  EXPECT_EQ(late.attempt.Checkpoint("x", kPatience).code(), absl::StatusCode::kAborted);
  const absl::Status refused = late.attempt.Complete("late", kPatience);
  EXPECT_EQ(refused.code(), absl::StatusCode::kAborted);
  EXPECT_EQ(KindOf(refused), ErrorKind::kRefused);
  EXPECT_EQ(one().idempotency("s").Get("k", kPatience)->state, OperationState::kInProgress);
}

// I2: the key of a crashed executor becomes free only when its session ends.
TEST_P(Conformance, I2_KeyOfACrashedExecutorIsTakenOverWhenItsSessionEnds) {
  RawClient dead(one(), {1, 1});
  const SessionId session = dead.Get<SessionOpened>(OpenSession{kTtlNs, "dead"}).session;
  tenure::Begin begin;
  begin.scope = "s";
  begin.key = "k";
  begin.fingerprint = "f";
  const Revision token = dead.Get<AttemptStarted>(begin, session, 1).token;
  const auto now = two().idempotency("s").Begin("k", "f");
  ASSERT_OK(now);
  EXPECT_EQ(now->state, Begun::State::kInProgress);
  EXPECT_EQ(now->progress.holder.token, token);
  EXPECT_EQ(now->progress.holder.label, "dead");
  Awaited<absl::StatusOr<Begun>> waiting;
  two().idempotency("s").Begin("k", "f", {.wait = kPatience}, waiting.Callback());
  dead.Get<SessionClosed>(CloseSession{}, session);
  absl::StatusOr<Begun> next = waiting.Get();
  ASSERT_OK(next);
  ASSERT_EQ(next->state, Begun::State::kStarted);
  EXPECT_GT(next->attempt.token(), token);
  EXPECT_EQ(next->attempt.number(), 2u);
}

TEST_P(Conformance, I3_SameKeyWithADifferentFingerprintIsRefused) {
  const auto run = [](Attempt&) -> Text { return "done"; };
  EXPECT_OK(one().idempotency("s").Execute("k", Fingerprint("10 EUR"), run));
  const Text other = two().idempotency("s").Execute("k", Fingerprint("20 EUR"), run);
  EXPECT_EQ(other.status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(KindOf(other.status()), ErrorKind::kRefused);
}

// I5: a transient failure is retried. A permanent failure is stored and returned to all callers.
TEST_P(Conformance, I5_PermanentFailuresAreStoredAndTransientOnesRunAgain) {
  int runs = 0;
  const auto busy = [&runs](Attempt&) -> Text {
    ++runs;
    return absl::UnavailableError("the bank is down");
  };
  EXPECT_EQ(one().idempotency("s").Execute("k", "f", busy).status().code(),
            absl::StatusCode::kUnavailable);
  EXPECT_EQ(two().idempotency("s").Execute("k", "f", busy).status().message(), "the bank is down");
  EXPECT_EQ(runs, 2);
  const auto broke = [&runs](Attempt& attempt) -> Text {
    EXPECT_EQ(attempt.number(), 3u);
    ++runs;
    return absl::FailedPreconditionError("no money");
  };
  EXPECT_FALSE(one().idempotency("s").Execute("k", "f", broke).ok());
  const Text again = two().idempotency("s").Execute("k", "f", broke);
  EXPECT_EQ(again.status(), absl::FailedPreconditionError("no money"));
  EXPECT_EQ(runs, 3);
  EXPECT_EQ(two().idempotency("s").Get("k")->state, OperationState::kFailed);
  // With ExecuteOptions::stores, a transient failure is stored too, so it is not run again.
  const auto stores = [](const absl::Status&) { return true; };
  EXPECT_FALSE(one().idempotency("s").Execute("j", "f", busy, {.stores = stores}).ok());
  EXPECT_EQ(two().idempotency("s").Execute("j", "f", busy).status().message(), "the bank is down");
  EXPECT_EQ(runs, 4);
}

// I4: the retention is measured in cluster time.
TEST_P(Conformance, I4_OutcomeIsForgottenAfterItsRetention) {
  const auto run = [](Attempt&) -> Text { return "done"; };
  const auto short_lived = [&](const std::string& key, absl::Duration retention) {
    EXPECT_EQ(*one().idempotency("s").Execute(key, "f", run, {.retention = retention}), "done");
  };
  short_lived("kept", absl::Hours(1));
  short_lived("forgotten", absl::Seconds(1));
  const auto state = [&](const std::string& key) {
    const auto seen = two().idempotency("s").Get(key, kPatience);
    EXPECT_OK(seen);
    return seen.ok() ? seen->state : OperationState::kFailed;
  };
  while (state("forgotten") == OperationState::kDone) {
  }
  EXPECT_EQ(state("forgotten"), OperationState::kAbsent);
  EXPECT_EQ(state("kept"), OperationState::kDone);
}

// The callback form of Execute(): a stored result, waiting callers, failures and a dropped
// `finish`.
TEST_P(Conformance, CallbackExecuteRunsTheOperationOnce) {
  using Finish = IdempotencyStore::ResultCallback;
  Awaited<Finish> started;
  Awaited<Text> first;
  one().idempotency("s").Execute(
      "k", "f",
      [&](Attempt& attempt, Finish finish) {
        EXPECT_TRUE(attempt.Valid());
        started.Callback()(std::move(finish));
      },
      {}, first.Callback());
  Finish finish = started.Get();
  const auto never = [](Attempt&, const Finish&) {
    ADD_FAILURE() << "another caller runs the operation";
  };
  Awaited<Text> impatient;
  two().idempotency("s").Execute("k", "f", never, {.wait = absl::ZeroDuration()},
                                 impatient.Callback());
  EXPECT_EQ(impatient.Get().status().code(), absl::StatusCode::kAborted);
  Awaited<Text> second;
  two().idempotency("s").Execute("k", "f", never, {.wait = kPatience}, second.Callback());
  std::move(finish)("receipt");
  EXPECT_EQ(*first.Get(), "receipt");
  EXPECT_EQ(*second.Get(), "receipt");
  EXPECT_EQ(*two().idempotency("s").Wait("k")->result, "receipt");

  const auto answered = [&](const std::string& key, auto fn) {
    Awaited<Text> answer;
    one().idempotency("s").Execute(key, "f", std::move(fn), {.wait = kPatience}, answer.Callback());
    return answer.Get();
  };
  const absl::Status busy = absl::UnavailableError("the bank is down");
  const absl::Status broke = absl::FailedPreconditionError("no money");
  const auto with = [](absl::Status result) {
    return [result](Attempt&, Finish end) { std::move(end)(result); };
  };
  EXPECT_EQ(answered("j", with(busy)).status(), busy);
  EXPECT_EQ(answered("j", [](Attempt&, const Finish&) {}).status().code(),
            absl::StatusCode::kUnknown);
  const Text large =
      answered("l", [](Attempt&, Finish end) { std::move(end)(std::string(100'000, 'x')); });
  EXPECT_EQ(large.status().code(), absl::StatusCode::kInternal);
  EXPECT_EQ(answered("l", never), large);
  EXPECT_EQ(answered("j", with(broke)).status(), broke);
  EXPECT_EQ(two().idempotency("s").Get("j")->attempts, 3u)
      << "all attempts but the last were abandoned";
  EXPECT_EQ(answered("j", never).status(), broke);
}

// A caller that gets "refused" assumes that nothing happened, and might charge a card twice. So a
// result that could not be stored must be reported as uncertain.
TEST_P(Conformance, OperationThatRanButWasNotStoredReportsUncertain) {
  const Text late = one().idempotency("s").Execute("k", "f", [&](Attempt& attempt) -> Text {
    EXPECT_OK(two().BreakAttempt("s", "k", attempt.token(), "stuck", kPatience));
    return "charged";
  });
  EXPECT_EQ(KindOf(late.status()), ErrorKind::kUncertain) << late.status();
}

TEST_P(Conformance, OperationWhoseResultIsTooLongRunsOnce) {
  int keys = 0, runs = 0;
  for (const Text& result : {Text(std::string(70'000, 'x')), Text(std::string(5 << 20, 'x')),
                             Text(absl::NotFoundError(std::string(70'000, 'x')))}) {
    const auto run = [&](Attempt&) { return ++runs, result; };
    const std::string key = absl::StrCat(++keys);
    const absl::Status first = one().idempotency("s").Execute(key, "f", run).status();
    EXPECT_EQ(KindOf(first), ErrorKind::kUncertain) << first;
    EXPECT_THAT(two().idempotency("s").Execute(key, "f", run).status().ToString(),
                ::testing::HasSubstr("INTERNAL: the operation ran"));
  }
  EXPECT_EQ(runs, keys);
}

TEST_P(Conformance, I6_NextAttemptGetsTheLastCheckpoint) {
  {
    Begun first = Start(one(), "k");
    EXPECT_EQ(first.attempt.recovery_point(), "");
    EXPECT_OK(first.attempt.Checkpoint("charged", kPatience));
    EXPECT_OK(first.attempt.Checkpoint("charged, mailed", kPatience));
    EXPECT_OK(first.attempt.Extend(absl::Minutes(1), kPatience));
  }  // the Attempt's destructor abandons the attempt
  Begun second = Start(two(), "k");
  EXPECT_EQ(second.attempt.recovery_point(), "charged, mailed");
  EXPECT_EQ(second.attempt.number(), 2u);
  EXPECT_OK(second.attempt.Complete("done", kPatience));
  EXPECT_EQ(*two().idempotency("s").Wait("k", {.wait = kPatience})->result, "done");
}

TEST_P(Conformance, CompletedAttemptRefusesASecondOutcome) {
  Begun begun = Start(one(), "k");
  EXPECT_OK(begun.attempt.Complete("done", kPatience));
  EXPECT_EQ(begun.attempt.Complete("again", kPatience).code(), absl::StatusCode::kAborted);
  EXPECT_EQ(begun.attempt.Fail(absl::NotFoundError("x"), kPatience).code(),
            absl::StatusCode::kAborted);
  begun = Begun();  // destroying the attempt keeps the outcome too
  EXPECT_EQ(*two().idempotency("s").Wait("k", {.wait = kPatience})->result, "done");
}

TEST_P(Conformance, OversizedResponseIsRefusedAndTheAttemptStaysOpen) {
  Begun begun = Start(one(), "k");
  EXPECT_EQ(begun.attempt.Complete(std::string(70'000, 'x'), kPatience).code(),
            absl::StatusCode::kInvalidArgument);
  // X2: a response too large for one message between members must not block later commands.
  EXPECT_EQ(begun.attempt.Complete(std::string(5 << 20, 'x'), kPatience).code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(begun.attempt.Checkpoint(std::string(5'000, 'x'), kPatience).code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(begun.attempt.Fail(absl::OkStatus()).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_OK(begun.attempt.Complete(std::string(60'000, 'x'), kPatience));
}

TEST_P(Conformance, BeginRefusesInvalidKeysFingerprintsScopesAndDurations) {
  IdempotencyStore store = one().idempotency("s");
  for (const absl::Status& status :
       {store.Begin("", "f", {.wait = kPatience}).status(),
        store.Begin(std::string(1000, 'k'), "f", {.wait = kPatience}).status(),
        store.Begin("k", std::string(1000, 'f'), {.wait = kPatience}).status(),
        store.Begin("k", "f", {.deadline = absl::ZeroDuration()}).status(),
        store.Begin("k", "f", {.wait = kPatience, .retention = absl::ZeroDuration()}).status(),
        one().idempotency(std::string("a\0b", 3)).Begin("k", "f", {.wait = kPatience}).status(),
        one().idempotency(std::string(1000, 's')).Begin("k", "f", {.wait = kPatience}).status()}) {
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << status;
  }
  EXPECT_EQ(store.Get("k", kPatience)->state, OperationState::kAbsent);
}

TEST_P(Conformance, WaitReturnsTheOutcomeWithoutStartingAnAttempt) {
  IdempotencyStore store = two().idempotency("s");
  EXPECT_EQ(store.Wait("k", {.wait = kPatience}).status().code(), absl::StatusCode::kNotFound);
  Begun begun = Start(one(), "k");
  const auto none = store.Wait("k", {.wait = absl::ZeroDuration()});
  EXPECT_EQ(none.status().code(), absl::StatusCode::kAborted);
  EXPECT_EQ(KindOf(none.status()), ErrorKind::kRefused);
  Awaited<absl::StatusOr<StoredOutcome>> waiting;
  store.Wait("k", {}, waiting.Callback());
  EXPECT_OK(begun.attempt.Fail(absl::NotFoundError("no such account"), kPatience));
  const auto outcome = waiting.Get();
  ASSERT_OK(outcome);
  EXPECT_EQ(outcome->result.status(), absl::NotFoundError("no such account"));
}

// Every waiter gets its own copy at the same moment. Together the copies exceed the size limits of
// a message and of a send queue.
TEST_P(Conformance, LargeOutcomeReachesAllWaiters) {
  // Under a sanitizer, 400 waiters would take as long as a lease.
  constexpr std::size_t kWaiting = testing::kSanitized ? 100 : 400;
  const std::string large(60'000, 'x');
  Begun begun = Start(one(), "k");
  std::vector<Awaited<absl::StatusOr<Begun>>> waiting(kWaiting);
  for (auto& one_more : waiting) {
    two().idempotency("s").Begin("k", "f", {.wait = absl::Hours(1)}, one_more.Callback());
  }
  EXPECT_OK(begun.attempt.Complete(large, kPatience));
  for (auto& one_more : waiting) {
    const absl::StatusOr<Begun> answer = one_more.Get();
    ASSERT_OK(answer);
    ASSERT_EQ(answer->state, Begun::State::kDone);
    ASSERT_EQ(*answer->outcome.result, large);
  }
}

TEST_P(Conformance, WaitingBeginEndsOnTimeoutOrCancel) {
  const Begun begun = Start(one(), "k");
  const auto late = two().idempotency("s").Begin("k", "f", {.wait = absl::Milliseconds(1)});
  ASSERT_TRUE(late.ok() || late.status().code() == absl::StatusCode::kUnavailable) << late.status();
  EXPECT_TRUE(!late.ok() || late->state == Begun::State::kInProgress);
  std::stop_source stop;
  Awaited<absl::StatusOr<Begun>> waiting;
  two().idempotency("s").Begin("k", "f", {.wait = absl::Hours(1), .cancel = stop.get_token()},
                               waiting.Callback());
  stop.request_stop();
  EXPECT_EQ(waiting.Get().status().code(), absl::StatusCode::kCancelled);
  const Text never = two().idempotency("s").Execute(
      "k", "f",
      [](Attempt&) -> Text {
        ADD_FAILURE() << "the operation must not run while another attempt is in progress";
        return "";
      },
      {.wait = absl::Milliseconds(1)});
  EXPECT_FALSE(never.ok());
}

TEST_P(Conformance, ForgetDeletesAStoredOutcomeSoThatTheKeyCanBeUsedAgain) {
  IdempotencyStore store = one().idempotency("s");
  Begun begun = Start(one(), "k");
  EXPECT_EQ(store.Forget("k", kPatience).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_OK(begun.attempt.Complete("first", kPatience));
  EXPECT_OK(store.Forget("k", kPatience));
  EXPECT_OK(store.Forget("k", kPatience));
  EXPECT_EQ(store.Get("k", kPatience)->state, OperationState::kAbsent);
  EXPECT_EQ(
      *two().idempotency("s").Execute("k", "other", [](Attempt&) -> Text { return "second"; }),
      "second");
}

TEST_P(Conformance, ClosingTheSessionInvalidatesItsAttemptAndFreesTheKey) {
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  absl::StatusOr<Begun> begun = session->idempotency("s").Begin("k", "f", {.wait = kPatience});
  ASSERT_OK(begun);
  ASSERT_EQ(begun->state, Begun::State::kStarted);
  EXPECT_TRUE(begun->attempt.Valid());
  EXPECT_OK(session->Close(kPatience));
  EXPECT_FALSE(begun->attempt.Valid());
  EXPECT_EQ(begun->attempt.Complete("late", kPatience).code(), absl::StatusCode::kAborted);
  EXPECT_EQ(Start(two(), "k").attempt.number(), 2u);
}

TEST_P(Conformance, AttemptBegunWithALockHoldsThatLockUnderTheAttemptsToken) {
  const BeginOptions with_x = {.wait = kPatience, .lock = "x", .value = "me"};
  Begun begun = Start(one(), "k", with_x);
  const auto seen = two().mutex("x").Inspect(kPatience);
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.token, begun.attempt.token());
  EXPECT_EQ(seen->holder.value, "me");
  EXPECT_EQ(two().idempotency("s").Get("k", kPatience)->lock, "x");
  const auto other = two().idempotency("s").Begin("l", "f", {.lock = "x"});
  ASSERT_OK(other);
  EXPECT_EQ(other->state, Begun::State::kInProgress) << "a different key waits for the same lock";
  EXPECT_EQ(two().idempotency("s").Begin("k", "f").status().code(), absl::StatusCode::kOk);
  EXPECT_EQ(two().idempotency("s").Begin("k", "f", {.lock = "y"}).status().code(),
            absl::StatusCode::kFailedPrecondition)
      << "all callers of a key must name the same lock";

  // Both requests queue for the lock. The first finds its key done, and the second starts an
  // attempt.
  Awaited<absl::StatusOr<Begun>> same, another;
  two().idempotency("s").Begin("k", "f", with_x, same.Callback());
  while (two().mutex("x").Inspect(kPatience)->waiting < 1) {
  }
  two().idempotency("s").Begin("l", "f", with_x, another.Callback());
  EXPECT_OK(begun.attempt.Complete("done", kPatience));
  const absl::StatusOr<Begun> found = same.Get();
  ASSERT_OK(found);
  ASSERT_EQ(found->state, Begun::State::kDone);
  EXPECT_EQ(*found->outcome.result, "done");
  absl::StatusOr<Begun> started = another.Get();
  ASSERT_OK(started);
  ASSERT_EQ(started->state, Begun::State::kStarted);

  // An attempt whose lock is broken cannot complete.
  Awaited<int> lost;
  const std::stop_callback on_lost(started->attempt.lost(), [&] { lost.Callback()(1); });
  EXPECT_OK(one().BreakLock("x", started->attempt.token(), "stuck", kPatience));
  lost.Get();
  EXPECT_FALSE(started->attempt.Valid());
  EXPECT_EQ(started->attempt.Complete("late", kPatience).code(), absl::StatusCode::kAborted);
  EXPECT_EQ(*one().idempotency("s").Execute("l", "f",
                                            [&](Attempt& attempt) -> Text {
                                              EXPECT_EQ(attempt.number(), 2u);
                                              EXPECT_EQ(two().mutex("x").TryLock().status().code(),
                                                        absl::StatusCode::kAborted);
                                              return "by the second";
                                            },
                                            {.wait = kPatience, .lock = "x"}),
            "by the second");
  EXPECT_OK(two().mutex("x").TryLock());
}

TEST_P(ConformanceWithLeaderKill, AttemptAndItsLockSurviveTheRaftLeadersDeath) {
  Begun begun = Start(one(), "k", {.lock = "x"});
  Awaited<absl::StatusOr<Begun>> waiting;
  two().idempotency("s").Begin("l", "f", {.wait = absl::Hours(1), .lock = "x"}, waiting.Callback());
  while (one().mutex("x").Inspect(kPatience)->waiting < 1) {
  }
  fixture().KillLeader();
  EXPECT_TRUE(begun.attempt.Valid());
  EXPECT_EQ(two().mutex("x").TryLock().status().code(), absl::StatusCode::kAborted);
  EXPECT_OK(begun.attempt.Complete("whole", kPatience));
  const absl::StatusOr<Begun> waited = waiting.Get();
  ASSERT_OK(waited);
  ASSERT_EQ(waited->state, Begun::State::kStarted);
  EXPECT_EQ(waited->attempt.number(), 1u);
  EXPECT_GT(waited->attempt.token(), begun.attempt.token());
}

TEST_P(ConformanceWithLeaderKill, StoredOutcomeAndRunningAttemptSurviveTheRaftLeadersDeath) {
  int runs = 0;
  const auto run = [&runs](Attempt&) -> Text { return "run " + std::to_string(++runs); };
  EXPECT_EQ(*one().idempotency("s").Execute("done", "f", run), "run 1");
  Begun begun = Start(one(), "begun");
  EXPECT_OK(begun.attempt.Checkpoint("half", kPatience));
  Awaited<absl::StatusOr<Begun>> waiting;
  two().idempotency("s").Begin("begun", "f", {.wait = absl::Hours(1)}, waiting.Callback());
  fixture().KillLeader();
  EXPECT_EQ(*two().idempotency("s").Execute("done", "f", run), "run 1");
  EXPECT_EQ(runs, 1);
  EXPECT_TRUE(begun.attempt.Valid());
  EXPECT_OK(begun.attempt.Complete("whole", kPatience));
  const absl::StatusOr<Begun> waited = waiting.Get();
  ASSERT_OK(waited);
  ASSERT_EQ(waited->state, Begun::State::kDone);
  EXPECT_EQ(*waited->outcome.result, "whole");
}

TEST_P(ConformanceWithLeaderKill, ConcurrentCallersRunTheOperationOnceWhileTheLeaderDies) {
  constexpr int kCallers = 6;
  std::atomic<int> runs = 0;
  Awaited<int> running;
  Awaited<int> killed;
  std::vector<std::thread> threads;
  std::vector<Text> answers(kCallers, "");
  for (int i = 0; i < kCallers; ++i) {
    threads.emplace_back([&, i] {
      answers[static_cast<std::size_t>(i)] =
          (i % 2 == 0 ? one() : two()).idempotency("s").Execute("k", "f", [&](Attempt&) -> Text {
            const int run = ++runs;
            running.Callback()(run);
            killed.Get();
            return "run " + std::to_string(run);
          });
    });
  }
  running.Get();
  fixture().KillLeader();
  killed.Callback()(1);
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(runs, 1);
  for (const Text& answer : answers) {
    ASSERT_OK(answer);
    EXPECT_EQ(*answer, "run 1");
  }
}

}  // namespace
}  // namespace tenure::conformance
