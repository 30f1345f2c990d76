// Sessions while etcd's leader changes. The auditor checks that a valid guard has its key.
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

constexpr absl::Duration kShortTtl = absl::Seconds(6);

class Lease : public FaultTest {
 protected:
  Auditor::Belief BeliefIn(Later<LockGuard>& guard) {
    return {
        {ObjectKind::kLock, guard->name()}, guard->token(), [&guard] { return guard->Valid(); }};
  }
  // Runs until the client `a` sends a matching request, which gets `fate`.
  void RunUntilSent(const Matches& matches, Fate fate) {
    const auto sent = std::make_shared<bool>(false);
    Once("a", [matches, sent](const Sent& one) { return *sent = matches(one); }, fate);
    ASSERT_TRUE(world.RunUntil([&sent] { return *sent; }, kShortTtl));
  }

  Coordinator a_ = Connect("a", {.ttl = kShortTtl});
};

TEST_F(Lease, ShutdownCancelsAWaitWhoseRequestIsInFlight) {
  const Later<LockGuard> first = Lock(a_, "first");
  etcd.PauseLeader(kShortTtl);
  const auto ended = std::make_shared<absl::Status>();
  a_.mutex("x").Lock({}, [ended](const auto& guard) { *ended = guard.status(); });
  world.RunFor(absl::Milliseconds(100));
  a_.backend()->Shutdown();
  world.RunFor(absl::Seconds(1));
  EXPECT_EQ(ended->code(), absl::StatusCode::kCancelled);
}

TEST_F(Lease, SurvivesPausedLeaders) {
  Later<LockGuard> guard = Lock(a_, "x"), waiter = Lock(a_, "x");
  const Auditor::Scope held(auditor, BeliefIn(guard));
  for (int pause = 0; pause < 30 && guard->Valid(); ++pause) {
    etcd.PauseLeader(2 * kShortTtl);
    world.RunFor(2 * kShortTtl + world.RandomDuration(absl::Milliseconds(1), kShortTtl));
  }
  ASSERT_OK(guard->Unlock());
  Settle();
  EXPECT_OK(waiter);
}

TEST_F(Lease, HasTheTermOfItsGrantAndNotOfTheAnswer) {
  const Coordinator client = Connect("b", {.ttl = kShortTtl, .endpoints = {"1"}});
  Once("b", Calling(Method::kLeaseGrant), {Fate::kAnswerDelayed});
  Later<LockGuard> guard = Lock(client, "x");
  etcd.PauseLeader(2 * kShortTtl);
  world.RunFor(FakeEtcd::kElection + absl::Milliseconds(10));
  Land();
  const Auditor::Scope held(auditor, BeliefIn(guard));
  world.RunFor(3 * kShortTtl);
  EXPECT_TRUE(guard->Valid());
}

TEST_F(Lease, IsNotRenewedByALeaderThatIsCutOff) {
  const Coordinator client = Connect("b", {.ttl = kShortTtl, .endpoints = {"0"}});
  Later<LockGuard> guard = Lock(client, "x");
  const Auditor::Scope held(auditor, BeliefIn(guard));
  etcd.CutOffLeader(3 * kShortTtl);
  world.RunFor(2 * kShortTtl);
  EXPECT_THAT(Claims(), IsEmpty());
  EXPECT_FALSE(guard->Valid());
}

TEST_F(Lease, MovesAgainIfTheLeaderChangesDuringAMove) {
  // More than one Txn moves.
  std::vector<absl::StatusOr<LockGuard>> others;
  for (int i = 0; i < 40; ++i) others.push_back(a_.mutex(absl::StrCat("other ", i)).TryLock());
  Later<LockGuard> guard = Lock(a_, "x");
  const Auditor::Scope held(auditor, BeliefIn(guard));
  const std::vector<std::string> claims = Claims();
  for (const Matches& step :
       {Calling(Method::kLeaseGrant), Putting("/session/"), Putting("x!h/")}) {
    etcd.ChangeLeader();
    RunUntilSent(step, {Fate::kAnswerDelayed, absl::Milliseconds(700)});
    etcd.PauseLeader(2 * kShortTtl);
    world.RunFor(3 * kShortTtl);
    EXPECT_TRUE(guard->Valid());
    EXPECT_EQ(Claims(), claims);
  }
}

TEST_F(Lease, CountsNoRenewalBeforeAllKeysHaveMoved) {
  Later<LockGuard> guard = Lock(a_, "x");
  const Auditor::Scope held(auditor, BeliefIn(guard));
  Always("a", Granting(), {Fate::kLost});
  etcd.ChangeLeader();
  world.RunFor(2 * kShortTtl);
  EXPECT_FALSE(guard->Valid());
}

TEST_F(Lease, IgnoresAMoveThatArrivesAfterTheNextOne) {
  Later<LockGuard> guard = Lock(a_, "x");
  const Auditor::Scope held(auditor, BeliefIn(guard));
  etcd.ChangeLeader();
  RunUntilSent(Granting(), {Fate::kLate});
  Settle();
  etcd.ChangeLeader();
  RunUntilSent(Granting(), {Fate::kServed});
  Settle();
  Land();
  world.RunFor(3 * kShortTtl);
  EXPECT_TRUE(guard->Valid());
}

// All members refuse for a while. Then one is silent, as while it starts, and the others work.
TEST_F(Lease, OutlastsAnswersThatTakeAnEighthOfItsTtl) {
  const Coordinator client = Connect("b", {.ttl = absl::Seconds(40)});
  Later<LockGuard> guard = Lock(client, "x");
  Always("", [](const Sent& sent) { return sent.method != Method::kWatch; },
         {Fate::kDelayed, absl::Seconds(5)});
  world.RunFor(absl::Minutes(3));
  EXPECT_TRUE(guard->Valid()) << guard->status();
  EXPECT_OK(client.mutex("y").Lock({.wait = absl::Seconds(30)}));
  EndAlways();
}

TEST_F(Lease, RenewalsHideNoWriteThatHangs) {
  const Coordinator client = Connect("b", {.ttl = absl::Seconds(3)});
  Always("b", Granting(), {.kind = Fate::kLost, .silent = true});
  Later<LockGuard> guard = Lock(client, "x");
  world.RunFor(absl::Seconds(2));
  const auto is_well = [&] { return client.backend()->Trouble().ok(); };
  EXPECT_FALSE(world.RunUntil(is_well, absl::Seconds(20)));
  EndAlways();
  EXPECT_TRUE(world.RunUntil([&] { return guard.ok() && is_well(); }, absl::Seconds(20)));
}

TEST_F(Lease, OutlastsRefusalsThatEndInOneSilentMember) {
  const Coordinator client = Connect("b", {.ttl = absl::Seconds(10)});
  Later<LockGuard> guard = Lock(client, "x");
  for (int round = 0; round < 12; ++round) {
    const auto at_silent = [round](const Sent& sent) { return sent.member == round % 3; };
    const auto any = [](const Sent& /*sent*/) { return true; };
    const auto renews = std::make_shared<bool>(false);
    Once("b",
         [renews](const Sent& sent) { return *renews = sent.method == Method::kLeaseKeepAlive; },
         {Fate::kLost});
    ASSERT_TRUE(world.RunUntil([&] { return *renews; }, absl::Seconds(10)));
    Always("b", any, {Fate::kLost});
    world.RunFor(absl::Milliseconds(1500));
    EndAlways();
    Always("b", at_silent, {.kind = Fate::kLost, .silent = true});
    Always("b", any, {Fate::kLost});
    world.RunFor(absl::Seconds(1));
    EndAlways();
    Always("b", at_silent, {.kind = Fate::kLost, .silent = true});
    world.RunFor(absl::Seconds(5));
    ASSERT_TRUE(guard->Valid()) << round;
    EndAlways();
  }
}

TEST_F(Lease, CallThatHasWaitedLongFollowsOthersToAMemberThatAnswers) {
  const auto silence = Fate{.kind = Fate::kLost, .silent = true};
  int last_asked = 0;
  Always("a", [&](const Sent& sent) { return (last_asked = sent.member, true); }, silence);
  Later<LockDescription> early, late;
  a_.mutex("x").Inspect(absl::InfiniteDuration(), early.Callback());
  world.RunFor(absl::Seconds(47));  // a try of 16 s has just begun
  EndAlways();
  Always("a", [last_asked](const Sent& sent) { return sent.member == last_asked; }, silence);
  a_.mutex("x").Inspect(absl::InfiniteDuration(), late.Callback());
  world.RunFor(absl::Seconds(6));
  EXPECT_OK(late);
  EXPECT_OK(early);
}

TEST_F(Lease, OutlastsAnswersThatTakeLongerThanTheFirstTimeLimit) {
  const Coordinator client = Connect("b", {.ttl = absl::Seconds(20), .endpoints = {"0"}});
  Later<LockGuard> guard = Lock(client, "x");
  Always("b", [](const Sent& /*sent*/) { return true; },
         {Fate::kAnswerDelayed, absl::Milliseconds(1100)});
  world.RunFor(absl::Minutes(1));
  EXPECT_TRUE(guard->Valid());
}

}  // namespace
}  // namespace tenure::etcd
