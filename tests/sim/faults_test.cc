// The simulator's faults stay within what the cluster must survive.
#include <gtest/gtest.h>

#include "absl/time/time.h"
#include "tests/sim/members.h"
#include "tests/sim/plan.h"
#include "tests/sim/scene.h"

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

}  // namespace
}  // namespace tenure::sim
