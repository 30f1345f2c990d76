// The rules of KeptLocks and of LockGuard::contended(), with the code of docs/use/locks.md.
#include "tenure/kept_locks.h"

#include <gmock/gmock.h>

#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "client/waiting/waking_group.h"
#include "tenure/semaphore.h"

namespace tenure::kept_locks_test {
namespace {

using client_internal::Captured;
using client_internal::Guard;

// ---- What the page's code calls

std::vector<Revision> tokens;

absl::Status AddToBalance(const std::string& /*id*/, int cents, Revision token) {
  tokens.push_back(token);
  return cents > 0 ? absl::OkStatus() : absl::DeadlineExceededError("no answer");
}

#include "blocks/kept_lock_deposit.inc"

class KeptLocksTest : public client_internal::ClientTest {
 protected:
  static Revision Use(const KeptLocks& locks, const std::string& name, LockOptions options = {}) {
    Guard guard = locks.Lock(name, std::move(options));
    EXPECT_OK(guard);
    const Revision token = guard.ok() ? guard->token() : 0;
    locks.Keep(std::move(guard).value_or(LockGuard()));
    return token;
  }
  bool IsHeld(const std::string& name) { return rival_.mutex(name).Inspect()->holder.token != 0; }

  const KeptLocks locks_{client_, {.keep = absl::InfiniteDuration()}};
};

TEST_F(KeptLocksTest, TheDepositOfThePageSendsNothingUntilAWriteFails) {
  tokens.clear();
  EXPECT_OK(Deposit(locks_, "alice", 1));
  const std::size_t sent = net_->sent.size();
  EXPECT_OK(Deposit(locks_, "alice", 1));
  EXPECT_EQ(net_->sent.size(), sent);
  EXPECT_FALSE(Deposit(locks_, "alice", 0).ok());
  EXPECT_OK(Deposit(locks_, "alice", 1));
  const Revision first = tokens.at(0);
  EXPECT_THAT(tokens, ::testing::ElementsAre(first, first, first, ::testing::Gt(first)));
  const KeptLockCounts counts = locks_.counts();
  EXPECT_THAT(std::tuple(counts.reused, counts.granted, counts.idle),
              ::testing::FieldsAre(2, 2, 1));
}

TEST_F(KeptLocksTest, KeepCountsFromTheGrantAlsoForALockInUse) {
  const KeptLocks locks(client_, {.keep = absl::Seconds(1)});
  const Revision token = Use(locks, "idle");
  Guard busy = locks.Lock("busy");
  world_.RunFor(absl::Milliseconds(900));
  EXPECT_EQ(Use(locks, "idle"), token);
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_FALSE(IsHeld("idle"));
  EXPECT_TRUE(busy->Valid());
  locks.Keep(*std::move(busy));
  EXPECT_FALSE(IsHeld("busy"));
}

TEST_F(KeptLocksTest, ATryFailsOnceAndFreesTheLock) {
  Use(locks_, "a");
  EXPECT_FALSE(IsFree(rival_, "a"));
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(KeptLocksTest, NoTryOfTheSameCoordinatorIsRefused) {
  net_->loses_hints = true;
  for (const char* const name : {"a", "b", "c", "d", "e"}) Use(locks_, name);
  ASSERT_EQ(locks_.counts().idle, 5U);
  EXPECT_OK(client_.mutex("a").TryLock());
  EXPECT_EQ(client_.idempotency("s").Begin("k", "f", {.lock = "b"})->state, Begun::State::kStarted);
  EXPECT_OK(client_.AcquireAll({{"c"}, {"free"}}, {.wait = absl::ZeroDuration()}));
  EXPECT_OK(KeptLocks(client_).Lock("d", {.wait = absl::ZeroDuration()}));
  EXPECT_OK(Open().mutex("e").TryLock());
}

TEST_F(KeptLocksTest, ATryDoesNotOvertakeTheReleaseAtTheEndOfKeep) {
  const KeptLocks locks(client_);
  for (const char* const name : {"a", "b"}) Use(locks, name);
  Captured<Guard> tried;
  // Both have left the cache when the first release is sent.
  net_->fate = [&, first = true](const Command& command) mutable {
    if (client_internal::Is<ReleaseLock>(command) && std::exchange(first, false))
      locks.Lock("b", {.wait = absl::ZeroDuration()}, tried.Callback());
    return client_internal::Fate::kPass;
  };
  world_.RunFor(absl::Seconds(2));
  Heal();
  ASSERT_TRUE(tried.ready());
  EXPECT_OK(*tried);
  EXPECT_TRUE(IsHeld("b")) << "the second release must not end the new grant";
}

TEST_F(KeptLocksTest, RepeatedTriesGetThroughAgainstABusyKeeperAndWaitersDoNotEndKeeping) {
  for (const int gap_s : {1, 60}) {
    const std::string name = absl::StrCat(gap_s);
    int refused = 0;
    for (int round = 0; round < 20; ++round) {
      for (int use = 0; use < 20; ++use) {
        world_.RunFor(absl::Seconds(gap_s) / 20);
        Use(locks_, name);
      }
      refused += !IsFree(rival_, name);
    }
    EXPECT_LE(refused, 5) << gap_s;
  }
  world_.RunFor(absl::Minutes(10));
  for (int use = 0; use < 20; ++use) Use(locks_, "60");
  EXPECT_OK(rival_.mutex("60").Lock());
  EXPECT_EQ(Use(locks_, "60"), Use(locks_, "60"));
}

TEST_F(KeptLocksTest, ALoopOfReusesLetsSimulatedTimePass) {
  const absl::Duration before = world_.now();
  for (int use = 0; use < 1000; ++use) Use(locks_, "a");
  EXPECT_GT(world_.now() - before, absl::Milliseconds(10));
}

TEST_F(KeptLocksTest, WithoutHintsNoWantedLockOfThisProcessIsKept) {
  net_->loses_hints = true;
  Guard first = locks_.Lock("a");
  Captured<Guard> second;
  locks_.Lock("a", {}, second.Callback());
  locks_.Keep(*std::move(first));
  ASSERT_TRUE(world_.RunUntil([&] { return second.ready(); }, absl::Seconds(1)));
  locks_.Keep(*std::move(*second));
  EXPECT_FALSE(IsHeld("a")) << "its grant had to wait";
}

TEST_F(KeptLocksTest, WithoutHintsAGrantIsNotKeptWhileALaterCallWaits) {
  net_->loses_hints = true;
  Use(locks_, "other");
  SetFateOfFirst<AcquireLock>(1, client_internal::Fate::kHoldReply);
  Captured<Guard> first, second;
  locks_.Lock("a", {}, first.Callback());
  locks_.Lock("a", {}, second.Callback());
  net_->Release();
  locks_.Keep(*std::move(*first));
  EXPECT_TRUE(world_.RunUntil([&] { return second.ready(); }, absl::Seconds(1)));
}

TEST_F(KeptLocksTest, ARefusedRequestFreesTheLockToo) {
  Use(locks_, "a");
  EXPECT_FALSE(rival_.semaphore("a", 2).Acquire().status().ok());
  EXPECT_OK(rival_.semaphore("a", 2).Acquire());
  const KeptLocks unwarned(client_, {.keep = absl::InfiniteDuration()});
  Use(unwarned, "b");
  ASSERT_OK(rival_.SetLimits({.waiters_per_lock = 1}));
  net_->loses_hints = true;
  rival_.mutex("b").Lock({}, [](const Guard&) {});
  world_.RunFor(absl::Seconds(1));
  net_->loses_hints = false;
  EXPECT_TRUE(absl::IsResourceExhausted(rival_.mutex("b").Lock().status()));
  EXPECT_FALSE(IsHeld("b"));
}

TEST_F(KeptLocksTest, OnlyItsOwnPlainExclusiveGuardsAreKept) {
  net_->loses_hints = true;
  for (const LockOptions& options : {LockOptions{.value = "v"}, LockOptions{.owner = "o"},
                                     LockOptions{.lock_delay = absl::Seconds(1)}}) {
    const Revision plain = Use(locks_, "a");
    EXPECT_GT(Use(locks_, "a", options), plain);
    EXPECT_FALSE(IsHeld("a"));
  }
  Guard guard = locks_.Lock("a");
  EXPECT_OK(client_.shared_mutex("a").Downgrade(*guard));
  locks_.Keep(*std::move(guard));
  EXPECT_FALSE(IsHeld("a")) << "downgraded";
  locks_.Keep(*client_.mutex("a").Lock());
  EXPECT_FALSE(IsHeld("a")) << "of a Mutex";
  locks_.Keep(*KeptLocks(client_).Lock("a"));
  EXPECT_FALSE(IsHeld("a")) << "of another KeptLocks";
  Use(KeptLocks(client_, {.keep = absl::ZeroDuration()}), "a");
  EXPECT_EQ(locks_.counts().idle, 0U);
}

TEST_F(KeptLocksTest, ABrokenLockAndAShortLeaseAreNotReused) {
  const Revision broken = Use(locks_, "a");
  EXPECT_OK(rival_.BreakLock("a", broken, "test"));
  const Revision token = Use(locks_, "a");
  EXPECT_GT(token, broken);
  CutOff();
  world_.RunFor(absl::Seconds(6));
  EXPECT_EQ(Use(locks_, "a"), token);
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(locks_.Lock("a", {.wait = absl::Seconds(1)}).status().ok());
  world_.RunFor(absl::Minutes(1));
  Heal();
  EXPECT_EQ(Use(locks_, "a"), Use(locks_, "a")) << "in the next session";
}

TEST_F(KeptLocksTest, KeptLocksMakeRoomAtEachLimitAndAtTheirEnd) {
  std::optional<KeptLocks> few(std::in_place, client_, KeptLocksOptions{.locks_max = 2});
  for (const char* const name : {"a", "b", "c"}) Use(*few, name);
  EXPECT_TRUE(!IsHeld("a") && IsHeld("b") && IsHeld("c"));
  for (int i = 0; i < 10; ++i) EXPECT_OK(few->Lock(absl::StrCat(i)));
  EXPECT_TRUE(IsHeld("b")) << "released locks take no room";
  few.reset();
  EXPECT_FALSE(IsHeld("b") || IsHeld("c"));
  ASSERT_OK(rival_.SetLimits({.locks = 3}));
  for (int i = 0; i < 10; ++i) Use(locks_, absl::StrCat(i));
  const Guard held[] = {locks_.Lock("x"), locks_.Lock("y"), locks_.Lock("z")};
  EXPECT_TRUE(absl::IsResourceExhausted(locks_.Lock("more").status()));
}

TEST_F(KeptLocksTest, EachOfSeveralRefusedCallsIsTriedAgain) {
  ASSERT_OK(rival_.SetLimits({.locks = 3}));
  for (const char* const name : {"a", "b", "c"}) Use(locks_, name);
  SetFateOfFirst<AcquireLock>(2, client_internal::Fate::kHoldReply);
  Captured<Guard> x, y;
  locks_.Lock("x", {}, x.Callback());
  locks_.Lock("y", {}, y.Callback());
  while (net_->held() > 0) net_->Release();
  EXPECT_OK(*x);
  EXPECT_OK(*y);
}

TEST_F(KeptLocksTest, ANameThatOthersKeepTakingIsRarelyKeptUntilTheyStop) {
  int kept = 0;
  for (int i = 0; i < 200; ++i) {
    Use(locks_, "a");
    kept += IsHeld("a");
    EXPECT_OK(rival_.mutex("a").Lock());
  }
  EXPECT_LE(kept, 8);
  for (int i = 0; i < 40; ++i) Use(locks_, "a");
  EXPECT_TRUE(IsHeld("a"));
}

TEST_F(KeptLocksTest, NewNamesAreRarelyKeptWhileOthersTakeThemAll) {
  int kept = 0;
  for (int i = 0; i < 400; ++i) {
    Use(locks_, absl::StrCat(i));
    kept += IsHeld(absl::StrCat(i));
    EXPECT_OK(rival_.mutex(absl::StrCat(i)).Lock());
  }
  EXPECT_LE(kept, 20);
  for (int i = 0; i < 5; ++i) Use(locks_, "own");
  EXPECT_TRUE(IsHeld("own"));
}

TEST_F(KeptLocksTest, CallsThatAMutexRefusesFailAlsoForAKeptLock) {
  const Revision token = Use(locks_, "a");
  std::stop_source stopped;
  stopped.request_stop();
  EXPECT_TRUE(absl::IsCancelled(locks_.Lock("a", {.cancel = stopped.get_token()}).status()));
  node_.loop().Post([&] { EXPECT_TRUE(absl::IsFailedPrecondition(locks_.Lock("a").status())); });
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Use(locks_, "a"), token);
  EXPECT_TRUE(
      absl::IsInvalidArgument(KeptLocks(client_, {.keep = absl::Seconds(-1)}).Lock("b").status()));
  for (const KeptLocks& empty : {KeptLocks(), KeptLocks(Coordinator())}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(empty.Lock("a").status()));
    empty.Keep(LockGuard());
  }
  EXPECT_OK(client_.Shutdown(absl::Seconds(1),
                             [&] { EXPECT_TRUE(absl::IsCancelled(locks_.Lock("a").status())); }));
}

TEST_F(KeptLocksTest, AChainOfCallbacksDoesNotNest) {
  int left = 100'000;
  std::function<void()> next = [&] {
    locks_.Lock("a", {}, [&](Guard guard) {
      locks_.Keep(*std::move(guard));
      if (--left > 0) next();
    });
  };
  next();
  EXPECT_TRUE(world_.RunUntil([&] { return left == 0; }, absl::Seconds(1)));
  EXPECT_EQ(locks_.counts().granted, 1U);
}

// ---- Hints

TEST_F(KeptLocksTest, OnlyASessionThatAsksGetsHints) {
  const Guard guard = client_.mutex("a").Lock();
  EXPECT_FALSE(net_->listeners.begin()->second->wants_hints());
  EXPECT_FALSE(guard->contended().stop_requested());
  EXPECT_TRUE(net_->listeners.begin()->second->wants_hints());
}

TEST_F(KeptLocksTest, OnlyAReleaseThatNobodyWaitsForMayWait) {
  EXPECT_OK(client_.mutex("a").Lock()->Unlock());
  Use(locks_, "a");
  Guard rivals = rival_.mutex("a").Lock();
  client_.mutex("a").Lock({}, [](const Guard& guard) { EXPECT_OK(guard); });
  EXPECT_OK(rivals->Unlock());
  EXPECT_EQ(net_->may_wait, 0U);
  EXPECT_OK(client_.mutex("a").Lock());
  EXPECT_EQ(net_->may_wait, 1U);
}

TEST_F(KeptLocksTest, ReleaseOfAContendedLockWaitsForNoOtherThread) {
  using client_internal::WakingGroup;
  for (const bool contended : {false, true}) {
    Guard guard = client_.mutex("a").Lock();
    const std::stop_token hint = guard->contended();
    if (contended) rival_.mutex("a").Lock({}, [](const Guard&) {});
    world_.RunFor(absl::Seconds(1));
    ASSERT_EQ(hint.stop_requested(), contended);
    const auto group = std::make_shared<WakingGroup>(nullptr);
    for (int i = 0; i < 2; ++i) group->Add();
    WakingGroup::NoteAwake(group);
    guard->Unlock(absl::Seconds(1), [](const absl::Status&) {});
    EXPECT_EQ(WakingGroup::PopUnfinished(nullptr) == nullptr, contended);
  }
}

TEST_F(KeptLocksTest, HintsThatOvertakeTheirGrantsCount) {
  Use(locks_, "other");
  SetFate<AcquireLock>(client_internal::Fate::kHoldReply);
  for (int i = 0; i < 100; ++i) {
    locks_.Lock(absl::StrCat(i), {}, [&](Guard guard) {
      EXPECT_TRUE(guard->contended().stop_requested()) << guard->name();
      locks_.Keep(*std::move(guard));
    });
    EXPECT_FALSE(IsFree(rival_, absl::StrCat(i)));
  }
  while (net_->held() > 0) net_->Release();
  Heal();
  Use(locks_, "later");
  EXPECT_EQ(locks_.counts().idle, 2U);
}

TEST_F(KeptLocksTest, TheOldestSharersAndEachReentrantGuardHear) {
  std::vector<LockGuard> permits;
  for (int i = 0; i < 65; ++i) permits.push_back(*client_.semaphore("s", 65).Acquire());
  const LockOptions again{.owner = "o", .reentrant = true};
  const Guard first = client_.mutex("a").Lock(again);
  const std::stop_token wanted = first->contended();
  EXPECT_FALSE(rival_.semaphore("s", 65).TryAcquire().status().ok() || IsFree(rival_, "a"));
  EXPECT_TRUE(permits[63].contended().stop_requested());
  EXPECT_FALSE(permits[64].contended().stop_requested());
  EXPECT_TRUE(wanted.stop_requested());
  EXPECT_TRUE(client_.mutex("a").Lock(again)->contended().stop_requested());
}

TEST_F(KeptLocksTest, ASessionWithVeryManyLocksHearsOfAnEarlierWaiterForAll) {
  std::vector<LockGuard> guards;
  for (int i = 0; i <= 16384; ++i)
    client_.mutex(absl::StrCat(i)).Lock({}, [&](Guard guard) {
      guards.push_back(*std::move(guard));
    });
  rival_.mutex("7").Lock({}, [](const Guard&) {});
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(guards.at(7).contended().stop_requested());
}

}  // namespace
}  // namespace tenure::kept_locks_test
