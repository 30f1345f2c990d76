// Tests which partitions move when members join, leave and die, on virtual time.
#include <cstddef>
#include <cstdint>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_scene.h"

namespace tenure::groups_test {
namespace {

using ::testing::Each;
using ::testing::Le;
using ::testing::SizeIs;

std::vector<Worker*> JoinAndSettle(GroupScene& scene, int count) {
  std::vector<Worker*> workers;
  workers.reserve(count);
  for (int i = 0; i < count; ++i) workers.push_back(&scene.Join());
  EXPECT_EQ(scene.Settle(), scene.partitions) << "members that start together cause one rebalance";
  EXPECT_TRUE(scene.Balanced());
  scene.TakeGrants();
  return workers;
}

TEST(RebalanceTest, AJoinALeaveAKillAndNineJoinsAtOnceMakeTheFewestMoves) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    GroupScene scene(64, seed, /*members=*/1);
    const std::vector<Worker*> first = JoinAndSettle(scene, 4);
    scene.Join();
    EXPECT_EQ(scene.Settle(), 12U);
    EXPECT_TRUE(scene.Balanced());

    first[1]->leave.request_stop();
    EXPECT_EQ(scene.Settle(), 13U);
    EXPECT_TRUE(scene.Balanced());
    EXPECT_EQ(first[1]->result, absl::OkStatus());

    GroupScene::Kill(*first[2]);
    scene.TakeGrants();
    EXPECT_TRUE(
        scene.world.RunUntil([&] { return scene.Balanced(); }, kTtl + absl::Milliseconds(100)));
    EXPECT_THAT(scene.TakeGrants(), ::testing::Contains(1).Times(16));

    // Twelve members own 5 or 6 each, so the three old ones keep at most 18.
    for (int i = 0; i < 9; ++i) scene.Join();
    scene.Settle();
    EXPECT_TRUE(scene.Balanced());
    EXPECT_THAT(scene.TakeGrants(),
                ::testing::AllOf(Each(Le(1)), ::testing::Contains(0).Times(::testing::Ge(15))));
  }
}

TEST(RebalanceTest, NineJoinsIntoAGrowingGroupLeaveTheOldMembersTheLargerShares) {
  GroupScene scene(64);
  JoinAndSettle(scene, 3);
  for (int i = 0; i < 9; ++i) scene.Join();
  EXPECT_EQ(scene.Settle(), 64U - 3 * 6);
}

TEST(RebalanceTest, ARollingRestartMovesEachPartitionAtMostTwice) {
  for (const auto& [partitions, members] : {std::pair{64, 5}, {61, 5}, {7, 3}, {3, 4}, {100, 7}}) {
    for (const bool start_first : {false, true}) {
      GroupScene scene(partitions, /*seed=*/1, /*members=*/1);
      const std::vector<Worker*> first = JoinAndSettle(scene, members);
      scene.world.RunFor(WorkOptions().tie_delay);
      scene.TakeGrants();
      for (Worker* old : first) {
        for (const bool starts : {start_first, !start_first}) {
          starts ? void(scene.Join()) : void(old->leave.request_stop());
          if (starts) scene.world.RunFor(WorkOptions().tie_delay);
          scene.Settle();
          EXPECT_TRUE(scene.Balanced());
        }
      }
      EXPECT_THAT(scene.TakeGrants(), Each(Le(2)))
          << partitions << " among " << members << ", " << start_first;
    }
  }
}

TEST(RebalanceTest, SharesFollowTheWeightsAndSurplusMembersStandBy) {
  GroupScene weighted(64);
  const Worker &light = weighted.Join(), &heavy = weighted.Join({.weight = 3});
  weighted.Settle();
  EXPECT_THAT(light.Owned(), SizeIs(16));
  EXPECT_THAT(heavy.Owned(), SizeIs(48));

  GroupScene small(1);
  Worker& active = *JoinAndSettle(small, 1)[0];
  const Worker& standby = small.Join();
  EXPECT_EQ(small.Settle(), 0U);
  active.leave.request_stop();
  small.Settle();
  EXPECT_THAT(standby.Owned(), SizeIs(1));
}

TEST(RebalanceTest, AnIdleGroupSendsNoMoreThanIdleSessionsDo) {
  const auto entries_in_a_minute = [](GroupScene& scene) {
    const Index before = scene.admin().Status()->commit;
    const std::uint64_t messages = scene.world.network().messages_sent();
    scene.world.RunFor(absl::Minutes(1));
    return std::pair(scene.admin().Status()->commit - before,
                     scene.world.network().messages_sent() - messages);
  };
  GroupScene group(64), sessions(64);
  JoinAndSettle(group, 3);
  std::vector<Session> idle;
  for (int i = 0; i < 3; ++i) {
    idle.push_back(*sessions.admin().OpenSession({.ttl = kTtl}));
    sessions.world.RunFor(absl::Milliseconds(300));
  }
  const auto with_group = entries_in_a_minute(group), without = entries_in_a_minute(sessions);
  EXPECT_LE(with_group.first, without.first * 11 / 10);
  EXPECT_LE(with_group.second,
            without.second * 11 / 10);  // a read would need a round of heartbeats
}

TEST(RebalanceTest, AMemberThatHoldsOnToItsPartitionsDelaysOnlyThoseUntilItsWorkEnds) {
  GroupScene scene(12);
  Worker& stubborn = scene.Join({.drain_timeout = absl::Seconds(30)}, absl::InfiniteDuration());
  scene.Join();
  scene.Settle();
  const Worker& late = scene.Join();
  scene.Settle();
  EXPECT_THAT(late.Owned(), SizeIs(2));
  scene.world.RunFor(absl::Minutes(5));
  EXPECT_THAT(late.Owned(), SizeIs(2));
  int overdue = 0;
  for (const Worker::Job& job : stubborn.jobs) {
    if (job.partition.Valid()) continue;
    ++overdue;
    EXPECT_TRUE(job.partition.lost().stop_requested());
    EXPECT_THAT(job.partition.status().ToString(),
                ::testing::ContainsRegex("ABORTED.*went on for 30s"));
  }
  EXPECT_EQ(overdue, 2);
  ASSERT_THAT(stubborn.errors, SizeIs(2));
  EXPECT_THAT(stubborn.errors[0].ToString(),
              ::testing::HasSubstr("moves only when that work has ended"));
  stubborn.jobs.remove_if([](const Worker::Job& job) { return !job.partition.Valid(); });
  scene.Settle();
  EXPECT_TRUE(scene.Balanced(0));
}

TEST(RebalanceTest, OverduePartitionMovesAtItsHoldLimitOrAfterABreak) {
  for (const bool breaks : {false, true}) {
    GroupScene scene(1);
    Worker& hung = scene.Join({.hold_limit = breaks ? absl::InfiniteDuration() : absl::Minutes(1)},
                              absl::InfiniteDuration());
    scene.Settle();
    const Worker& next = scene.Join();
    hung.leave.request_stop();
    scene.world.RunFor(absl::Seconds(50));
    EXPECT_EQ(hung.result, absl::OkStatus()) << "`done` does not wait for overdue work";
    EXPECT_THAT(next.Owned(), SizeIs(0));
    if (breaks) {
      ASSERT_OK(
          scene.admin().BreakLock("groups/g:0", hung.jobs.front().partition.token(), "hangs"));
    }
    scene.world.RunFor(absl::Seconds(10));
    EXPECT_THAT(next.Owned(), SizeIs(1));
    EXPECT_THAT(hung.errors, SizeIs(1)) << "`on_error` does not run after `done`";
    EXPECT_EQ(hung.jobs.front().partition.session().state(), SessionState::kClosed);
  }
}

TEST(RebalanceTest, MemberThatLeftForTheGraceJoinsAgainBesideItsHungWork) {
  GroupScene scene(4);
  Worker& worker = scene.Join({}, absl::InfiniteDuration());
  scene.Settle();
  scene.world.network().Isolate(*worker.node);
  ASSERT_TRUE(scene.world.RunUntil([&] { return worker.Owned().empty(); }, kTtl));
  scene.world.network().MendAll();
  worker.jobs.resize(1);
  scene.world.RunFor(absl::Minutes(1));
  EXPECT_THAT(worker.Owned(), SizeIs(3));
  EXPECT_EQ(scene.group().Describe()->owners.at(worker.jobs.front().partition.number()).token,
            worker.jobs.front().partition.token());
  worker.jobs.pop_front();
  scene.Settle();
  EXPECT_THAT(worker.Owned(), SizeIs(4));
}

TEST(RebalanceTest, APausedMemberDelaysNoMoveBetweenOthersAndJoinsAgainAfterItsLease) {
  GroupScene scene(12);
  Worker& paused = *JoinAndSettle(scene, 2)[0];
  paused.node->Pause();
  const Worker& late = scene.Join();
  scene.world.RunFor(absl::Milliseconds(300));
  EXPECT_THAT(late.Owned(), SizeIs(2));
  scene.world.RunFor(kTtl);
  EXPECT_THAT(late.Owned(), SizeIs(6));
  paused.node->Resume();
  scene.Settle();
  EXPECT_TRUE(scene.Balanced(0));
  EXPECT_THAT(paused.errors, SizeIs(1));
}

TEST(RebalanceTest, AMemberWithAnIdThatCrashesAgainAndAgainIdlesOnlyOneShare) {
  GroupScene scene(64);
  const std::vector<Worker*> healthy = JoinAndSettle(scene, 3);
  for (int i = 0; i < 12; ++i) {
    Worker& crashing = scene.Join({.id = "host-4"});
    scene.world.RunFor(absl::Milliseconds(500));
    GroupScene::Kill(crashing);
    for (const Worker* worker : healthy) ASSERT_THAT(worker->Owned(), SizeIs(16)) << i;
  }
  scene.Join({.id = "host-4"});
  scene.world.RunFor(kTtl + absl::Seconds(1));
  EXPECT_TRUE(scene.Balanced(0));
}

TEST(RebalanceTest, ANewMemberTakesThePartitionsOfOneThatLeavesDespiteItsJoinDelay) {
  GroupScene scene(12);
  Worker& old = *JoinAndSettle(scene, 1)[0];
  const Worker& replacement = scene.Join({.join_delay = absl::Minutes(1)});
  scene.world.RunFor(absl::Milliseconds(50));
  old.leave.request_stop();
  scene.world.RunFor(absl::Milliseconds(50));
  EXPECT_THAT(replacement.Owned(), SizeIs(12));
}

TEST(RebalanceTest, MovesBetweenOthersCostAMemberNoCommand) {
  // The revisions that 20 moves use up, beside that many members that keep their share of none.
  const auto cost = [](int bystanders) {
    GroupScene scene(20);
    const Worker& owner = scene.Join({.weight = kWeightMax, .restart_delay = absl::ZeroDuration()});
    for (int i = 0; i < bystanders; ++i) scene.Join();
    scene.Settle();
    const Revision before = scene.admin().Status()->revision;
    for (int i = 0; i < 20; ++i) {
      scene.workers().front().jobs.pop_front();
      scene.world.RunFor(absl::Milliseconds(50));
    }
    EXPECT_THAT(owner.Owned(), SizeIs(20));
    return scene.admin().Status()->revision - before;
  };
  EXPECT_LE(cost(10), cost(0) * 3 / 2);
}

TEST(RebalanceTest, JoinsWithoutAPauseDelayARebalanceByTenJoinDelaysAtMost) {
  GroupScene scene(64);
  const Worker& first = scene.Join();
  for (int i = 0; i < 14; ++i) {
    scene.world.RunFor(absl::Milliseconds(90));
    scene.Join();
  }
  EXPECT_THAT(first.Owned(), ::testing::Not(::testing::IsEmpty()));
}

}  // namespace

}  // namespace tenure::groups_test
