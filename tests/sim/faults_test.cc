// The simulator's faults stay within what the cluster must survive.
#include <gtest/gtest.h>

#include <cstdint>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "tests/sim/members.h"
#include "tests/sim/plan.h"
#include "tests/sim/run.h"
#include "tests/sim/scene.h"
#include "tests/support/sanitized.h"

namespace tenure::sim {
namespace {

TEST(FaultsTest, VoterWithAnOutdatedListIsNotRestartedWhileItsClusterIsOnlyOnADisk) {
  Plan plan{.seed = 1, .disks = {Disk::kNone, Disk::kImage, Disk::kNone}};
  plan.enabled[static_cast<int>(Fault::kMove)] = true;
  Scene scene(plan, /*verbose=*/false);
  Members members(scene);
  members.machine(2).disk().Stall();
  members.StartAll();
  scene.world.RunFor(absl::Seconds(5));
  ASSERT_GE(members.Leader(), 0);
  ASSERT_TRUE(members.Status(2).cluster.empty()) << "n3 is a voter, but has not stored that yet";

  members.Kill(0);
  members.Kill(1);
  members.Move(1);
  EXPECT_FALSE(members.outdated(2)) << "its restart would lose the second of three voters";
  members.Empty(1);
  EXPECT_TRUE(members.outdated(2)) << "no cluster is left, and the next one needs equal lists";
}

// The guarantees exclude that loss (docs/reference/guarantees.md, How older data is found).
TEST(FaultsTest, FollowerIsNotRolledBackWhileOnlyItKnowsOfACommit) {
  const Plan plan{.seed = 1, .disks = {Disk::kImage, Disk::kImage, Disk::kImage}};
  Scene scene(plan, /*verbose=*/false);
  Members members(scene);
  members.StartAll();
  scene.world.RunFor(absl::Seconds(5));
  ASSERT_GE(members.Leader(), 0);
  const int follower = (members.Leader() + 1) % 3;
  members.CopyDisk(follower);
  EXPECT_TRUE(members.OthersKnowWritesSinceCopy(follower));
  scene.facts.incarnations[members.id(follower)].commit =
      scene.facts.incarnations[members.id(members.Leader())].commit + 1;  // as after an offer
  EXPECT_FALSE(members.OthersKnowWritesSinceCopy(follower));
}

// Clocks that jump back delay a client's renewals, so its session can expire after the faults.
TEST(FaultsTest, SlownessIsNotBlamedForLeasesThatWildClocksHaveCost) {
  for (std::uint64_t seed = 1; seed <= (testing::kSanitized ? 1 : 20); ++seed) {
    Plan plan{.seed = seed,
              .members = 1,
              .disks = {Disk::kImage},
              .ttl_max = absl::Seconds(6),
              .initial_members = 1,
              .wild_clocks = true,
              .clients = 5,
              .sessions = 2,
              .locks = 20,
              .varied = false,
              .ttl_min = absl::Seconds(5),
              .think_max = absl::Milliseconds(200),
              .chaos = absl::Seconds(3),
              .fault_gap_max = absl::Seconds(1),
              .slowness = {.sync = absl::Milliseconds(100)}};
    plan.enabled[static_cast<int>(Fault::kClockJump)] = true;
    EXPECT_EQ(absl::StrJoin(RunPlan(plan).violations, "\n"), "") << "seed " << seed;
  }
}

}  // namespace
}  // namespace tenure::sim
