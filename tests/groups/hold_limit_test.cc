// Work that hangs, in a group with a hold limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "groups/group_scene.h"

namespace tenure::groups_test::hold_limit {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Not;
using ::testing::SizeIs;

// All work makes progress and obeys its stop token, except for the runs that Hang() has chosen.
class HangingScene : public GroupScene {
 public:
  explicit HangingScene(std::uint32_t count, std::uint64_t seed = 1)
      : GroupScene(count, seed, /*members=*/1) {}

  Worker& Add() { return Join({.hold_limit = absl::Seconds(1)}); }
  Partition& Hang(Worker& worker) {
    Worker::Job& job = *std::ranges::find_if(
        worker.jobs, [](const Worker::Job& each) { return each.partition.Valid(); });
    job.on_stop.reset();
    return job.partition;
  }
  // No work of `stuck` makes progress.
  void Run(int seconds, Worker* stuck = nullptr) {
    for (int step = 0; step < 4 * seconds; ++step) {
      world.RunFor(absl::Milliseconds(250));
      if (stuck != nullptr) {
        for (Worker::Job& job : stuck->jobs) job.on_stop.reset();
      }
      for (const Worker& worker : workers()) {
        for (const Worker::Job& job : worker.jobs) {
          if (job.on_stop.has_value()) job.partition.Extend().IgnoreError();
        }
      }
    }
  }
};

TEST(GroupHoldLimitTest, HungPartitionMovesAndComesBackOnlyAfterItsWorkHasEnded) {
  HangingScene scene(6);
  Worker &sick = scene.Add(), &other = scene.Add();
  scene.Run(3);
  Partition& hung = scene.Hang(sick);
  scene.Run(2);
  EXPECT_TRUE(hung.lost().stop_requested() && hung.stop().stop_requested());
  EXPECT_TRUE(absl::IsAborted(hung.Extend()));
  EXPECT_THAT(sick.errors, ElementsAre(hung.status()));
  EXPECT_THAT(other.Owned(), AllOf(SizeIs(4), Contains(hung.number())));
  other.leave.request_stop();
  scene.Run(30);
  EXPECT_THAT(sick.Owned(), AllOf(SizeIs(5), Not(Contains(hung.number()))));
  hung = {};
  scene.Run(1);
  EXPECT_THAT(sick.Owned(), SizeIs(6));
}

TEST(GroupHoldLimitTest, HungPartitionMovesAfterItsSessionWasClosed) {
  HangingScene scene(6);
  Worker &sick = scene.Add(), &other = scene.Add();
  scene.Run(3);
  const Partition& hung = scene.Hang(sick);
  other.node->Pause();  // so that the sick member is back before the other takes all
  EXPECT_OK(hung.session().Close());
  scene.world.RunFor(absl::Milliseconds(500));
  other.node->Resume();
  scene.Run(3);
  EXPECT_THAT(other.Owned(), Contains(hung.number()));
}

TEST(GroupHoldLimitTest, PartitionsLeaveAMemberWhoseWorkAlwaysPassesItsLimit) {
  for (const bool ends_when_lost : {true, false}) {
    HangingScene scene(4);
    Worker &sick = scene.Add(), &other = scene.Add();
    const auto run = [&](int seconds) {
      for (int second = 0; second < seconds; ++second) {
        scene.Run(1, &sick);
        if (ends_when_lost || second % 3 == 0)
          sick.jobs.remove_if([](const Worker::Job& job) { return !job.partition.Valid(); });
      }
    };
    run(25);
    scene.TakeGrants();
    run(10);
    EXPECT_THAT(other.Owned(), SizeIs(4)) << ends_when_lost;
    EXPECT_THAT(scene.TakeGrants(), Each(0)) << ends_when_lost;
  }
}

TEST(GroupHoldLimitTest, WorkThatHasEndedDoesNotHang) {
  HangingScene scene(1);
  Worker& worker = scene.Join({.restart_delay = absl::Seconds(20), .hold_limit = absl::Seconds(1)});
  scene.Run(1);
  worker.jobs.clear();
  scene.Run(15);
  EXPECT_THAT(scene.TakeGrants(), ElementsAre(1));
}

TEST(GroupHoldLimitTest, LimitOfZeroIsRefused) {
  HangingScene scene(1);
  EXPECT_TRUE(
      absl::IsInvalidArgument(scene.Join({.hold_limit = absl::ZeroDuration()}).result.value()));
}

TEST(GroupHoldLimitTest, EachPartitionThatSomeMemberCanRunGetsAnOwnerAndStaysThere) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    HangingScene scene(1 + seed % 7, seed);
    std::vector<Worker*> workers;
    while (workers.size() < 2 + seed % 3) workers.push_back(&scene.Add());
    scene.Run(3);
    std::vector<std::set<Worker*>> hangs_on(scene.partitions);
    for (int round = 0; round < 10; ++round) {
      SCOPED_TRACE(absl::StrCat("seed ", seed, ", round ", round));
      Worker& worker = *workers[scene.world.RandomBelow(workers.size())];
      if (worker.Owned().empty()) continue;
      ASSERT_TRUE(hangs_on[scene.Hang(worker).number()].insert(&worker).second);
      if (scene.world.Chance(0.2)) {  // it loses its session too
        worker.node->Pause();
        scene.Run(7);
        worker.node->Resume();
      }
      scene.Run(5);
      scene.TakeGrants();
      const Revision revision = scene.admin().Status()->revision;
      scene.Run(2);
      ASSERT_THAT(scene.TakeGrants(), Each(0));
      ASSERT_LT(scene.admin().Status()->revision, revision + 20);
      std::ptrdiff_t owned = 0;
      for (const Worker* each : workers) owned += std::ssize(each->Owned());
      ASSERT_EQ(owned, std::ranges::count_if(hangs_on, [&](const auto& those) {
                  return those.size() < workers.size();
                }));
    }
  }
}

}  // namespace
}  // namespace tenure::groups_test::hold_limit
