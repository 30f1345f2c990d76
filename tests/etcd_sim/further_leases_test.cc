// Sessions with more keys than one lease carries.
#include <map>

#include "backends/etcd/schema/coding.h"
#include "tests/etcd_sim/fault_test.h"
#include "tests/support/status.h"

namespace tenure::etcd {
namespace {

class ManyLocks : public FaultTest {
 protected:
  static constexpr absl::Duration kTtl = absl::Seconds(6);

  void Take(int count) {
    guards_.resize(count);
    for (int i = 0; i < count; ++i) a_.mutex(absl::StrCat("k", i)).Lock({}, guards_[i].Callback());
    ASSERT_TRUE(world.RunUntil([&] { return !guards_.back().pending(); }, absl::Seconds(30)));
    world.RunFor(absl::Seconds(1));
    for (const Later<LockGuard>& guard : guards_) ASSERT_OK(guard);
  }
  // The last lock is on a further lease.
  Auditor::Belief BeliefInLast() {
    Later<LockGuard>& guard = guards_.back();
    return {
        {ObjectKind::kLock, guard->name()}, guard->token(), [&guard] { return guard->Valid(); }};
  }
  LeaseId LeaseOfLast() {
    return etcd.store().keys().at(KeysWith(guards_.back()->name() + "!h/").at(0)).lease;
  }
  std::size_t MostKeysOfALease() const {
    std::map<LeaseId, std::size_t> counts;
    std::size_t most = 0;
    for (const auto& [key, kv] : etcd.store().keys()) most = std::max(most, ++counts[kv.lease]);
    return most;
  }
  void ExpectLastIsObservedAsLostAfter(const std::function<void()>& end) {
    const Coordinator b = Connect("b");
    Observer observer = b.mutex(guards_.back()->name()).Observe();
    ASSERT_OK(observer.Next());
    end();
    const absl::StatusOr<News> news = observer.Next(2 * kTtl);
    ASSERT_OK(news);
    EXPECT_EQ(news->change.kind, ChangeKind::kLost);
  }

  for_testing::VirtualNode& node_ = world.AddNode("a");
  Coordinator a_ = Connect(node_, {.ttl = kTtl});
  std::vector<Later<LockGuard>> guards_;
};

// All are asked for at once, so their receipts wait too.
TEST_F(ManyLocks, LeaveEachLeaseWithFewKeys) {
  Take(1000);
  EXPECT_LT(MostKeysOfALease(), 400U);
  const std::vector<std::string> claims = Claims();
  etcd.ChangeLeader();
  world.RunFor(3 * kTtl);
  EXPECT_EQ(Claims(), claims);
  EXPECT_LT(MostKeysOfALease(), 100U);
}

TEST_F(ManyLocks, SurvivePausedLeaders) {
  Take(70);
  const Auditor::Scope held(auditor, BeliefInLast());
  for (int pause = 0; pause < 10; ++pause) {
    etcd.PauseLeader(2 * kTtl);
    world.RunFor(2 * kTtl + world.RandomDuration(absl::Milliseconds(1), kTtl));
  }
  EXPECT_TRUE(guards_.back()->Valid());
}

TEST_F(ManyLocks, CountNoRenewalThatMissesALease) {
  Take(70);
  const Auditor::Scope held(auditor, BeliefInLast());
  Always("a",
         [lease = LeaseOfLast()](const Sent& sent) {
           return sent.method == Method::kLeaseKeepAlive &&
                  Parse<LeaseRequest>(sent.bytes)->id == lease;
         },
         {Fate::kLost});
  world.RunFor(3 * kTtl);
  EXPECT_FALSE(guards_.front()->Valid());
}

TEST_F(ManyLocks, EndAtOnceWithAnyOfTheirLeases) {
  Take(70);
  etcd.store().Revoke(LeaseOfLast());
  Settle();
  EXPECT_FALSE(guards_.back()->Valid());
  EXPECT_FALSE(guards_.front()->Valid());
}

TEST_F(ManyLocks, EndWithALeaseThatIsRevokedUnseenDuringAMove) {
  Take(70);
  etcd.watches().drops = [](const std::string& /*client*/, const Event& /*event*/) { return true; };
  Once("a",
       [this, lease = LeaseOfLast()](const Sent& sent) {
         return sent.method == Method::kLeaseGrant && etcd.store().Revoke(lease);
       },
       {});
  etcd.ChangeLeader();
  world.RunFor(kTtl);
  EXPECT_FALSE(guards_.back()->Valid());
}

TEST_F(ManyLocks, AreLostWhenTheirProcessDies) {
  Take(70);
  world.RunFor(kTtl);
  ExpectLastIsObservedAsLostAfter([this] { node_.Kill(); });
}

TEST_F(ManyLocks, AreFreeWhenTheirSessionIsClosed) {
  absl::StatusOr<Session> session = a_.OpenSession({.ttl = kTtl});
  ASSERT_OK(session);
  for (int i = 0; i < 70; ++i)
    session->mutex(absl::StrCat("k", i)).Lock({}, guards_.emplace_back().Callback());
  world.RunFor(absl::Seconds(1));
  ExpectLastIsObservedAsLostAfter([&] {
    EXPECT_OK(session->Close());
    EXPECT_THAT(Claims(), IsEmpty());
  });
}

TEST_F(ManyLocks, AreAllCounted) {
  Take(70);
  EXPECT_EQ(a_.ListSessions().value().sessions.at(0).locks, 70U);
  EXPECT_EQ(a_.Status().value().locks, 70U);
}

TEST_F(ManyLocks, GiveUpTheirLeasesOnceTheyAreReleased) {
  Take(500);
  guards_.resize(1);
  world.RunFor(3 * kTtl);
  EXPECT_TRUE(guards_.front()->Valid());
  EXPECT_THAT(etcd.store().leases(), SizeIs(1));
}

// The late write would put the session on a lease that no renewal has covered.
TEST_F(ManyLocks, FinishAMoveThatIsInDoubtAlthoughTheyNeedNoneAnyMore) {
  Take(500);
  const Matches moves = [](const Sent& sent) {
    const auto* const put =
        sent.Puts("/session/") ? std::get_if<Put>(&sent.txn.success[0].request) : nullptr;
    return put != nullptr && put->ignore_value;
  };
  bool failed = false;
  Once("a", moves, {Fate::kLate});
  Once("a", [&](const Sent& sent) { return failed = moves(sent); }, {Fate::kAnswerEmpty});
  guards_.clear();
  ASSERT_TRUE(world.RunUntil([&] { return failed; }, kTtl));
  Take(500);
  world.RunFor(kTtl / 2);
  const auto lease = [this] { return etcd.store().keys().at(KeysWith("/session/").at(0)).lease; };
  const LeaseId before = lease();
  Land();
  EXPECT_EQ(lease(), before);
}

TEST_F(ManyLocks, AreGrantedOverASlowLinkWithoutDelayingRenewals) {
  Always("a", [](const Sent& /*sent*/) { return true; },
         {Fate::kAnswerDelayed, absl::Milliseconds(200)});
  Take(1000);
  EXPECT_TRUE(guards_.front()->Valid());
}

}  // namespace
}  // namespace tenure::etcd
