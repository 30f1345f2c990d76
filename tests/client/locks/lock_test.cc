// Locks over a faulty network. Prefixes such as L9 refer to rows of tests/pitfalls.md.
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "client/session/call.h"
#include "gmock/gmock.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

using ::testing::HasSubstr;

TEST_F(ClientTest, L9_FencingGateRefusesAHolderThatWasPausedPastItsLease) {
  Session session = Open();
  const Guard paused = Lock(session, "a");
  ASSERT_OK(paused);
  FencingGate gate;
  EXPECT_OK(gate.Admit(paused->token()));
  node_.Pause();
  const Guard next = Lock(rival_, "a");
  ASSERT_OK(next);
  EXPECT_OK(gate.Admit(next->token()));
  // The old holder wakes up and writes without checking Valid().
  EXPECT_EQ(gate.Admit(paused->token()).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(paused->Valid()) << "Valid() would have shown the loss";
}

// The state machine keeps replies for a limited window of unacknowledged commands. The client
// queues further calls in order. Releases bypass that queue.
TEST_F(ClientTest, BurstBeyondTheUnacknowledgedCommandLimitIsQueuedAndSentInOrder) {
  constexpr std::size_t kBurst = 20'000;
  Session session = Open();
  Guard held = Lock(session, "held");
  ASSERT_OK(held);
  SetFate<AcquireLock>(Fate::kHold);
  std::size_t granted = 0;
  bool in_order = true;
  std::vector<LockGuard> guards;
  for (std::size_t i = 0; i < kBurst; ++i) {
    session.mutex(absl::StrCat(i)).Lock({}, [&, i](Guard guard) {
      in_order = in_order && guard.ok() && granted == i;
      ++granted;
      if (guard.ok()) guards.push_back(*std::move(guard));
    });
  }
  const std::size_t sent = net_->Count<AcquireLock>();
  EXPECT_LT(sent, 8192u);
  EXPECT_GT(sent, 1000u);
  Captured<absl::Status> unlocked;
  held->Unlock(absl::Seconds(5), unlocked.Callback());
  EXPECT_TRUE(unlocked.ready()) << "the unlock must bypass the queue";
  // A queued call can be cancelled before it is sent.
  std::stop_source stop;
  Captured<Guard> left;
  session.mutex("left").Lock({.cancel = stop.get_token()}, left.Callback());
  stop.request_stop();
  ASSERT_TRUE(left.ready());
  EXPECT_EQ(left->status().code(), absl::StatusCode::kCancelled);
  while (net_->held() > 0) net_->Release();
  EXPECT_EQ(granted, kBurst);
  EXPECT_TRUE(in_order);
  EXPECT_TRUE(IsFree(rival_, "left"));
}

// It takes a minute under a sanitizer.
TEST_F(ClientTest, CallsBeyondTheSessionsLimitOfUnsentCallsGetResourceExhausted_NoSanitizer) {
  Session session = Open();
  SetFate<AcquireLock>(Fate::kHold);
  std::size_t granted = 0;
  std::size_t refused = 0;
  std::vector<LockGuard> guards;
  constexpr std::size_t kAsked = 110'000;
  for (std::size_t i = 0; i < kAsked; ++i) {
    session.mutex(absl::StrCat(i)).Lock({}, [&](Guard guard) {
      if (guard.ok()) {
        ++granted;
        return guards.push_back(*std::move(guard));
      }
      EXPECT_EQ(guard.status().code(), absl::StatusCode::kResourceExhausted);
      ++refused;
    });
  }
  const std::size_t sent = net_->Count<AcquireLock>();
  EXPECT_EQ(refused, kAsked - 100'000 - sent);
  Heal();
  while (net_->held() > 0) net_->Release();
  EXPECT_EQ(granted, kAsked - refused);
}

// No unlock is answered, so the session reaches its limit of unacknowledged commands, and the last
// unlock is not even sent.
TEST_F(ClientTest, UnlockHeldBackByTheUnacknowledgedCommandLimitTimesOutOnTime) {
  constexpr std::size_t kGuards = 9'000;
  Session session = Open();
  std::vector<LockGuard> guards;
  for (std::size_t i = 0; i < kGuards; ++i) {
    session.mutex(absl::StrCat(i)).Lock({}, [&](Guard guard) {
      ASSERT_OK(guard);
      guards.push_back(*std::move(guard));
    });
  }
  ASSERT_EQ(guards.size(), kGuards);
  SetFate<ReleaseLock>(Fate::kHold);
  std::vector<Captured<absl::Status>> unlocked(kGuards);
  for (std::size_t i = 0; i < kGuards; ++i)
    guards[i].Unlock(absl::Seconds(2), unlocked[i].Callback());
  ASSERT_LT(net_->Count<ReleaseLock>(), kGuards);
  EXPECT_FALSE(unlocked.back().ready());
  world_.RunFor(absl::Seconds(2));
  ASSERT_TRUE(unlocked.back().ready());
  EXPECT_EQ(unlocked.back()->code(), absl::StatusCode::kDeadlineExceeded) << *unlocked.back();
  // The unlock continues in the background.
  Heal();
  while (net_->held() > 0) net_->Release();
  EXPECT_TRUE(IsFree(rival_, absl::StrCat(kGuards - 1)));
}

TEST_F(ClientTest, L10_ResentUnlockDoesNotReleaseALaterGrant) {
  Session session = Open();
  Guard held = Lock(session, "a");
  SetFateOfFirst<ReleaseLock>(1, Fate::kLoseReply);
  Captured<absl::Status> unlocked;
  held->Unlock(absl::Seconds(5), unlocked.Callback());
  const Guard next = Lock(session, "a");  // the same session takes the lock again
  ASSERT_OK(next);
  ASSERT_TRUE(world_.RunUntil([&] { return unlocked.ready(); }, absl::Seconds(5)));
  EXPECT_OK(*unlocked);
  EXPECT_EQ(net_->Count<ReleaseLock>(), 2u);
  EXPECT_FALSE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, L11_LockWaitFailsWhenItsSessionExpires) {
  const Guard held = Lock(rival_, "a");
  Session session = Open();
  Captured<Guard> waiting;
  session.mutex("a").Lock({}, waiting.Callback());
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Seconds(11)));
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(ClientTest, L12_AcquireResentAfterLostRepliesIsGrantedOnceAndNotQueued) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(2, Fate::kLoseReply);
  {
    const Guard held = Lock(session, "a");
    ASSERT_OK(held);
    EXPECT_EQ(net_->Count<AcquireLock>(), 3u);
    EXPECT_EQ(rival_.mutex("a").Inspect()->holder.token, held->token());
    EXPECT_EQ(rival_.mutex("a").Inspect()->waiting, 0u);
  }
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, L12_TryLockResentAfterALostReplySucceeds) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kLoseReply);
  const Guard tried = Lock(session, "a", {.wait = absl::ZeroDuration()});
  EXPECT_OK(tried);
  EXPECT_FALSE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, L12_TryLockWhoseRepliesAreAllLostReleasesItsGrant) {
  Session session = Open();
  SetFate<AcquireLock>(Fate::kLoseReply);
  const Guard tried = Lock(session, "a", {.wait = absl::ZeroDuration()});
  EXPECT_EQ(tried.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, L13_NewImplicitSessionDoesNotInheritTheOldSessionsLock) {
  Guard old = Lock(client_, "a");
  ASSERT_OK(old);
  const Revision token = old->token();
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return old->lost().stop_requested(); }, absl::Seconds(10)));
  Heal();
  EXPECT_FALSE(IsFree(client_, "a")) << "the old session still holds the lock in the cluster";
  EXPECT_FALSE(old->Valid());
  const Guard next = Lock(client_, "a");
  ASSERT_OK(next);
  EXPECT_GT(next->token(), token);
}

TEST_F(ClientTest, L14_LockGrantedAfterTheCallerGotItsErrorIsReleased) {
  // The cluster's clock is slower, so that the client times out first.
  server_.SetClockDrift(tenure::testing::Clock::kBoottime, -0.005);
  server_.SetClockDrift(tenure::testing::Clock::kMonotonicRaw, -0.005);
  Guard held = Lock(rival_, "a");
  Session session = Open();
  net_->hold_events = true;
  SetFate<CancelWait>(Fate::kHold);
  Captured<Guard> late;
  session.mutex("a").Lock({.wait = absl::Seconds(2)}, late.Callback());
  world_.RunFor(absl::Seconds(2));
  *held = LockGuard();  // the cluster grants the lock to the waiter
  world_.RunFor(kCancelTimeout);
  EXPECT_EQ(late->status().code(), absl::StatusCode::kAborted);
  EXPECT_FALSE(IsFree(rival_, "a"));
  Heal();
  net_->ReleaseEvents();
  EXPECT_EQ(net_->Count<ReleaseLock>(), 1u) << "the late grant must be released";
  EXPECT_TRUE(IsFree(rival_, "a")) << "released before the cancel is answered";
  ASSERT_EQ(net_->held(), 1u);
  net_->Release();
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

// The calls of a session share a timer. Each must still time out on time, in any order of starts
// and answers.
TEST_F(ClientTest, EachUnansweredCallEndsAtItsOwnTimeout) {
  Session session = Open();
  std::vector<Guard> guards;
  for (const char* name : {"a", "b", "c", "d", "e"}) guards.push_back(Lock(session, name));
  std::vector<std::int64_t> ended_ms(guards.size());
  const Instant start = node_.loop().Now();
  const auto unlock = [&](std::size_t i, int timeout_ms) {
    guards[i]->Unlock(absl::Milliseconds(timeout_ms), [&, i](const absl::Status& status) {
      ended_ms[i] = status.ok() ? -1 : node_.loop().Now().HolderElapsedNs(start) / 1'000'000;
    });
  };
  unlock(0, 300);
  world_.RunFor(absl::Milliseconds(100));
  SetFate<ReleaseLock>(Fate::kHold);
  unlock(1, 2000);
  unlock(2, 100);
  unlock(3, 900);
  world_.RunFor(absl::Milliseconds(400));
  unlock(4, 3000);
  world_.RunFor(absl::Seconds(4));
  EXPECT_EQ(ended_ms, (std::vector<std::int64_t>{-1, 2100, 200, 1000, 3500}));
}

// When Lock() reports the timeout or the cancel, its request has left the queue, and a grant that
// came first has been released.
TEST_F(ClientTest, TimedOutOrCancelledLockReturnsOnlyAfterItsWaitOrGrantIsRemoved) {
  Session session = Open();
  for (const bool cancelled : {false, true}) {
    for (const bool granted : {false, true}) {
      if (granted && !cancelled) continue;  // that call succeeds
      Guard held = Lock(rival_, "a");
      std::stop_source stop;
      Captured<Guard> waiting;
      session.mutex("a").Lock({.wait = absl::Seconds(1), .cancel = stop.get_token()},
                              waiting.Callback());
      net_->hold_events = true;
      net_->fate = [](const Command& command) {
        return Is<CancelWait>(command) || Is<ReleaseLock>(command) ? Fate::kHold : Fate::kPass;
      };
      // One millisecond before the timeout, the cluster can still grant the lock.
      world_.RunFor(absl::Milliseconds(999));
      if (granted) *held = LockGuard();
      if (cancelled) stop.request_stop();
      world_.RunFor(absl::Milliseconds(1));
      EXPECT_FALSE(waiting.ready()) << "the call must not return before its cancel is answered";
      net_->Release();  // delivers the held CancelWait
      if (granted) {
        EXPECT_FALSE(waiting.ready()) << "the release is still pending";
        net_->Release();
      }
      ASSERT_TRUE(waiting.ready());
      EXPECT_EQ(waiting->status().code(),
                cancelled ? absl::StatusCode::kCancelled : absl::StatusCode::kAborted);
      *held = LockGuard();
      EXPECT_TRUE(IsFree(rival_, "a"));
      Heal();
      net_->ReleaseEvents();
      EXPECT_TRUE(IsFree(session, "a"));
    }
  }
}

// The caller waits only kCancelTimeout for the cluster to confirm the cancel.
TEST_F(ClientTest, CancelledWaitReturnsEvenIfTheClusterIsUnreachable) {
  const Guard held = Lock(rival_, "a");
  Session session = Open();
  std::stop_source stop;
  Captured<Guard> waiting;
  session.mutex("a").Lock({.cancel = stop.get_token()}, waiting.Callback());
  CutOff();
  const absl::Duration start = world_.now();
  stop.request_stop();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(world_.now() - start, kCancelTimeout);
}

TEST_F(ClientTest, L14_CancelThatArrivesAfterTheGrantReleasesIt) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kHoldReply);
  std::stop_source stop;
  Captured<Guard> waiting;
  session.mutex("a").Lock({.cancel = stop.get_token()}, waiting.Callback());
  EXPECT_FALSE(IsFree(rival_, "a"));
  stop.request_stop();
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  EXPECT_TRUE(IsFree(rival_, "a"));
  net_->Release();  // the client ignores the late reply to the acquire
  EXPECT_TRUE(IsFree(rival_, "a"));
}

// A caller cancels just as the lock is granted, and locks again as the same reentrant owner. The
// event and the reply to the cancel both report the first grant. The client must release it once.
TEST_F(ClientTest, L14_CancelledGrantIsReleasedOnceAndKeepsTheOwnersOtherHold) {
  Session session = Open();
  const LockOptions again{.owner = "job", .reentrant = true};
  Guard held = Lock(rival_, "a");
  std::stop_source stop;
  LockOptions given_up = again;
  given_up.cancel = stop.get_token();
  Captured<Guard> waiting;
  session.mutex("a").Lock(given_up, waiting.Callback());
  net_->hold_events = true;
  *held = LockGuard();  // the cluster grants the lock to the waiter
  SetFate<CancelWait>(Fate::kHoldReply);
  stop.request_stop();
  const Guard guard = Lock(session, "a", again);
  ASSERT_OK(guard);
  net_->ReleaseEvents();
  ASSERT_EQ(net_->held(), 1u);
  net_->Release();
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(net_->Count<ReleaseLock>(), 1u);
  EXPECT_TRUE(guard->Valid());
  EXPECT_FALSE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, T14_CancelThatOvertakesItsAcquireLeavesTheLockFree) {
  Session session = Open();
  SetFateOfFirst<AcquireLock>(1, Fate::kHold);
  std::stop_source stop;
  Captured<Guard> waiting;
  session.mutex("a").Lock({.cancel = stop.get_token()}, waiting.Callback());
  stop.request_stop();
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kCancelled);
  net_->Release();
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, L15_TimedOutUnlockContinuesInTheBackground) {
  Session session = Open();
  Guard held = Lock(session, "a");
  SetFate<ReleaseLock>(Fate::kLoseRequest);
  Captured<absl::Status> unlocked;
  held->Unlock(absl::Seconds(1), unlocked.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return unlocked.ready(); }, absl::Seconds(2)));
  EXPECT_EQ(unlocked->code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(KindOf(*unlocked), ErrorKind::kUncertain);
  EXPECT_FALSE(held->Valid());
  EXPECT_FALSE(IsFree(rival_, "a"));
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(IsFree(rival_, "a"));
  for (const Command& command : net_->sent) {
    if (Is<ReleaseLock>(command)) {
      EXPECT_EQ(command.sequence, net_->sent.back().sequence);
    }
  }
}

TEST_F(ClientTest, TimedOutDowngradeCanBeRepeated) {
  Session session = Open();
  SharedMutex mutex = session.shared_mutex("a");
  Guard held = Lock(session, "a");
  SetFate<Downgrade>(Fate::kLoseReply);
  Captured<absl::Status> first;
  mutex.Downgrade(*held, absl::Seconds(1), first.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return first.ready(); }, absl::Seconds(2)));
  EXPECT_EQ(first->code(), absl::StatusCode::kDeadlineExceeded);
  Heal();
  Captured<absl::Status> second;
  mutex.Downgrade(*held, absl::Seconds(1), second.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return second.ready(); }, absl::Seconds(2)));
  EXPECT_OK(*second);
  EXPECT_TRUE(held->Valid());
}

TEST_F(ClientTest, RefusedUnlockIsUncertainOnlyIfAnEarlierSendMayHaveApplied) {
  Session session = Open();
  for (const bool sent_before : {false, true}) {
    Guard held = Lock(session, sent_before ? "a" : "b");
    net_->fate = [sent_before, first = true](const Command& command) mutable {
      if (!Is<ReleaseLock>(command)) return Fate::kPass;
      return std::exchange(first, false) && sent_before ? Fate::kLoseReply : Fate::kRefuse;
    };
    Captured<absl::Status> unlocked;
    held->Unlock(absl::Seconds(5), unlocked.Callback());
    ASSERT_TRUE(world_.RunUntil([&] { return unlocked.ready(); }, absl::Seconds(6)));
    EXPECT_EQ(KindOf(*unlocked), sent_before ? ErrorKind::kUncertain : ErrorKind::kRefused)
        << *unlocked;
    const Sequence unlock = net_->sent.back().sequence;
    Heal();
    // The client never resends the refused unlock, so the next command acknowledges its sequence.
    ASSERT_OK(Lock(session, sent_before ? "c" : "d"));
    EXPECT_GE(net_->sent.back().acknowledged_through, unlock);
  }
}

TEST_F(ClientTest, L15_DestroyedGuardReleasesItsLockDespiteFailures) {
  Session session = Open();
  SetFateOfFirst<ReleaseLock>(5, Fate::kTimeOut);
  {
    const Guard held = Lock(session, "a");
  }
  EXPECT_FALSE(IsFree(rival_, "a"));
  world_.RunFor(absl::Seconds(5));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(ClientTest, LockReturnsUnavailableOnTimeIfTheClusterNeverAnswers) {
  CutOff();
  const absl::Duration start = world_.now();
  const Guard implicit = Lock(client_, "a", {.wait = absl::Seconds(2)});
  EXPECT_EQ(implicit.status().code(), absl::StatusCode::kUnavailable) << implicit.status();
  EXPECT_EQ(world_.now() - start, absl::Seconds(2));

  Heal();
  Session session = Open();
  CutOff(Fate::kHold);
  const absl::Duration then = world_.now();
  const Guard waited = Lock(session, "a", {.wait = absl::Seconds(2)});
  EXPECT_EQ(waited.status().code(), absl::StatusCode::kUnavailable) << waited.status();
  EXPECT_EQ(KindOf(waited.status()), ErrorKind::kRetrySafe);
  EXPECT_EQ(world_.now() - then, absl::Seconds(2));
}

// The cluster queues the wait and then stops answering. The caller must be able to tell that from a
// busy lock.
TEST_F(ClientTest, QueuedWaitReturnsUnavailableIfTheClusterStopsAnswering) {
  const Guard held = Lock(rival_, "a");
  ASSERT_OK(held);
  Session session = Open();
  Captured<Guard> waited;
  session.mutex("a").Lock({.wait = absl::Seconds(8)}, waited.Callback());
  world_.RunFor(absl::Seconds(1));
  CutOff(Fate::kHold);
  ASSERT_TRUE(world_.RunUntil([&] { return waited.ready(); }, absl::Seconds(8)));
  EXPECT_EQ(waited->status().code(), absl::StatusCode::kUnavailable) << waited->status();
  EXPECT_EQ(KindOf(waited->status()), ErrorKind::kRetrySafe);
  // While the cluster answers, the same timeout returns kAborted.
  Heal();
  Session other = Open();
  const Guard busy = Lock(other, "a", {.wait = absl::Seconds(8)});
  EXPECT_EQ(busy.status().code(), absl::StatusCode::kAborted) << busy.status();
}

TEST_F(ClientTest, ImplicitSessionStopsOpeningWhenItsLastWaiterTimesOut) {
  CutOff();
  EXPECT_FALSE(Lock(client_, "a", {.wait = absl::Seconds(2)}).ok());
  const std::size_t sent = net_->sent.size();
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(net_->sent.size(), sent);
  Heal();
  EXPECT_OK(Lock(client_, "a", {.wait = absl::Seconds(2)}));
}

// A caller without a timeout must never get kUnavailable. So the client opens another session.
TEST_F(ClientTest, LockSucceedsOnANewSessionIfTheImplicitOneExpiresWhileOpening) {
  SetFate<OpenSession>(Fate::kHoldReply);
  Captured<Guard> got;
  client_.mutex("a").Lock({}, got.Callback());
  world_.RunFor(absl::Seconds(15));  // the session expires before the client gets the reply
  Heal();
  net_->Release();
  ASSERT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Minutes(1)));
  ASSERT_OK(*got);
  EXPECT_TRUE((*got)->Valid());
}

// The lease has expired during the pause, and Lock() is called before the session's timer has
// noticed that.
TEST_F(ClientTest, FirstCallAfterALongPauseReopensTheImplicitSession) {
  const Guard before = Lock(client_, "a");
  net_->hold_events = true;
  node_.Pause();
  world_.RunFor(absl::Seconds(15));
  node_.Resume();
  const Guard after = Lock(client_, "b");
  ASSERT_OK(after);
  EXPECT_TRUE(after->Valid());
  EXPECT_FALSE(before->Valid());
}

TEST_F(ClientTest, ConcurrentFirstCallsShareOneSessionOpening) {
  SetFate<OpenSession>(Fate::kHold);
  Captured<Guard> a;
  Captured<Guard> b;
  client_.mutex("a").Lock({}, a.Callback());
  client_.mutex("b").Lock({}, b.Callback());
  EXPECT_EQ(net_->held(), 1u);
  net_->Release();
  ASSERT_TRUE(a.ready());
  EXPECT_OK(*a);
  ASSERT_TRUE(b.ready());
  EXPECT_OK(*b);
}

TEST_F(ClientTest, TimeToOpenTheSessionCountsTowardsTheWait) {
  const Guard held = Lock(rival_, "a");
  SetFate<OpenSession>(Fate::kHold);
  const absl::Duration start = world_.now();
  Captured<Guard> waiting;
  client_.mutex("a").Lock({.wait = absl::Seconds(5)}, waiting.Callback());
  world_.RunFor(absl::Seconds(3));
  net_->Release();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Seconds(3)));
  EXPECT_EQ(world_.now() - start, absl::Seconds(5));
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kAborted);
  EXPECT_THAT(waiting->status().message(), HasSubstr("within 5s"));
}

TEST_F(ClientTest, WaitWithAnUncertainResultRunsItsCallbackOnlyOnce) {
  Session session = Open();
  net_->fate = [first = true](const Command& command) mutable {
    if (!Is<AcquireLock>(command)) return Fate::kLoseRequest;
    return std::exchange(first, false) ? Fate::kTimeOut : Fate::kRefuse;
  };
  int answers = 0;
  session.mutex("a").Lock({}, [&](const Guard&) { ++answers; });
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(answers, 1);
  world_.RunFor(absl::Seconds(30));
  EXPECT_FALSE(session.Valid());
  EXPECT_EQ(answers, 1);
}

TEST_F(ClientTest, InspectShowsTheHolderValueOfLockSetsAndSemaphores) {
  const LockSetGuard set = client_.AcquireAll({{"a"}, {"b"}}, {.value = "set"}).value();
  const LockGuard permit = client_.semaphore("s", 2).Acquire({.value = "permit"}).value();
  EXPECT_EQ(rival_.mutex("b").Inspect()->holder.value, "set");
  EXPECT_EQ(rival_.semaphore("s", 2).Inspect()->holder.value, "permit");
}

TEST_F(ClientTest, OwnerWaitingForItsOwnPermitGetsADeadlockError) {
  Semaphore semaphore = client_.semaphore("s", 1);
  const AcquireOptions options = {.wait = absl::Seconds(1), .owner = "o", .detect_deadlock = true};
  const LockGuard permit = semaphore.Acquire(options).value();
  EXPECT_EQ(DeadlockOf(semaphore.Acquire(options).status()).size(), 1u);
}

TEST_F(ClientTest, CallbackFormOfTryLockSharedJoinsAnotherReader) {
  const LockGuard other = rival_.shared_mutex("a").LockShared().value();
  Captured<Guard> shared;
  client_.shared_mutex("a").TryLockShared(shared.Callback());
  ASSERT_TRUE(shared.ready());
  EXPECT_EQ(shared->status(), absl::OkStatus());
}

TEST_F(ClientTest, AssigningALockSetKeepsTheNewLocksAndReleasesTheOld) {
  LockSetGuard set;
  EXPECT_FALSE(set.lost().stop_possible());
  set = client_.AcquireAll({{"a"}}).value();
  set = client_.AcquireAll({{"b"}}).value();
  EXPECT_TRUE(IsFree(rival_, "a"));
  EXPECT_FALSE(IsFree(rival_, "b"));
}

TEST_F(ClientTest, DestroyedLockSetDoesNotFireLostWhenALockMovedOutOfItIsRevoked) {
  LockSetGuard set = client_.AcquireAll({{"a"}, {"b"}}).value();
  const std::stop_token lost = set.lost();
  const LockGuard kept = std::move(set[0]);
  set = LockSetGuard();
  ASSERT_EQ(rival_.BreakLock("a", kept.token(), "stuck"), absl::OkStatus());
  EXPECT_FALSE(lost.stop_requested());
}

TEST_F(ClientTest, SecondUnlockOfALockSetFailsAndSendsNothing) {
  LockSetGuard set = client_.AcquireAll({{"a"}, {"b"}}).value();
  ASSERT_OK(set.Unlock());
  const std::size_t sent = net_->sent.size();
  EXPECT_EQ(set.Unlock().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(net_->sent.size(), sent);
}

}  // namespace
}  // namespace tenure::client_internal
