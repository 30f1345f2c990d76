// The judge of successions tells a token that has fallen from a grant that has only arrived late.
#include "tests/sim/succession/judge.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "absl/time/time.h"
#include "tests/sim/succession/scene.h"

namespace tenure::sim::succession {
namespace {

// The new cluster's grant arrives after 10 s. The old cluster's grant arrives after 11 s.
bool IsViolation(absl::Duration old_one_asked, bool init_beside_holder) {
  Scene scene(1, {});
  Judge judge(scene);
  for (const std::uint64_t number : {1, 2}) {
    const ClusterId cluster{number, number};
    judge.Reached(cluster, 1000 * number);
    judge.excuses.Leads(cluster);
  }
  if (init_beside_holder) judge.excuses.InitBesideHolder();
  scene.world.RunFor(absl::Seconds(10));
  judge.Granted({"chief", "c1", 2001, absl::Seconds(9), [] { return false; }});
  scene.world.RunFor(absl::Seconds(1));
  judge.Granted({"chief", "c2", 1001, old_one_asked, [] { return true; }});
  judge.Decide();
  return scene.violated();
}

TEST(SuccessionJudgeTest, InitBesideAHolderExcusesALateGrantButNoFallingToken) {
  EXPECT_FALSE(IsViolation(absl::Seconds(5), /*init_beside_holder=*/true));
  EXPECT_TRUE(IsViolation(absl::Seconds(5), /*init_beside_holder=*/false));
  EXPECT_TRUE(IsViolation(absl::Seconds(10.5), /*init_beside_holder=*/true));
}

}  // namespace
}  // namespace tenure::sim::succession
