// Runs a group under random faults of workers, members and the network. GroupScene checks that no
// partition has two valid owners. TENURE_GROUP_SEEDS=1000 tries more seeds than the usual 12.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_scene.h"

namespace tenure::groups_test {
namespace {

constexpr absl::Duration kDrainTimeout = absl::Seconds(2);
// The bound of docs/use/groups.md, once the cluster has a leader: the TTL, the drain timeout and
// 3 s.
const absl::Duration kBound = kTtl + kDrainTimeout + absl::Seconds(3);

class Faults {
 public:
  explicit Faults(GroupScene& scene) : scene_(scene), world_(scene.world) {}

  void Join() {
    const bool stubborn = world_.Chance(0.15);
    Worker& worker = scene_.Join(
        {.drain_timeout = kDrainTimeout, .tie_delay = absl::Seconds(2 * world_.RandomBelow(3))},
        stubborn ? absl::Seconds(6)
                 : world_.RandomDuration(absl::ZeroDuration(), absl::Milliseconds(300)));
    worker.node->SetClockDrift(for_testing::Clock::kBoottime, world_.Chance(0.5) ? 0.009 : -0.009);
  }

  void InjectOne() {
    Worker& worker = *std::next(scene_.workers().begin(),
                                static_cast<int>(world_.RandomBelow(scene_.workers().size())));
    const std::size_t member = world_.RandomBelow(3);
    switch (world_.RandomBelow(10)) {
      case 0:
      case 1:
        return Join();
      case 2:
        return void(worker.leave.request_stop());
      case 3:
        return GroupScene::Kill(worker);
      case 4:
        return TogglePause(*worker.node);
      case 5:
        return TogglePause(scene_.member_node(member));
      case 6:
        for (const char* address : {"n1:1", "n2:1", "n3:1"})
          world_.network().SetLinks(worker.node->name(), address, world_.Chance(0.2));
        return;
      case 7:
        return world_.network().SetLink(absl::StrCat("n", member + 1, ":1"),
                                        absl::StrCat("n", (member + 1) % 3 + 1, ":1"), false);
      case 8:
        return scene_.RestartMember(member);
      default:
        return End();
    }
  }

  void End() {
    world_.network().MendAll();
    for (std::size_t i = 0; i < 3; ++i) Resume(scene_.member_node(i));
    for (Worker& worker : scene_.workers()) Resume(*worker.node);
  }

 private:
  static void TogglePause(VirtualNode& node) {
    if (node.alive()) node.paused() ? node.Resume() : node.Pause();
  }
  static void Resume(VirtualNode& node) {
    if (node.alive() && node.paused()) node.Resume();
  }

  GroupScene& scene_;
  for_testing::World& world_;
};

TEST(GroupFaultsTest, NoPartitionHasTwoOwnersAndEachHasOneSoonAfterTheFaults) {
  const char* const seeds = std::getenv("TENURE_GROUP_SEEDS");
  std::size_t rejoins = 0;
  for (int seed = 1; seed <= (seeds == nullptr ? 12 : std::atoi(seeds)) && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    GroupScene scene(1 + seed * 7 % 40, seed);
    Faults faults(scene);
    faults.Join();
    for (int i = 0; i < 40; ++i) {
      faults.InjectOne();
      scene.world.RunFor(scene.world.RandomDuration(
          absl::ZeroDuration(),
          scene.world.Chance(0.5) ? absl::Milliseconds(20) : absl::Seconds(3)));
    }
    faults.End();
    faults.Join();
    ASSERT_EQ(scene.admin().CheckReady(absl::Minutes(1)), absl::OkStatus()) << scene.Diagnosis();
    scene.world.RunFor(kBound);
    EXPECT_TRUE(scene.Balanced());
    EXPECT_EQ(scene.Settle(), 0U);
    for (const Worker& worker : scene.workers()) {
      rejoins += worker.errors.size();
      if (!worker.node->alive()) continue;
      EXPECT_EQ(worker.result,
                worker.leave.stop_requested() ? std::optional(absl::OkStatus()) : std::nullopt);
    }
  }
  EXPECT_GT(rejoins, 0U) << "no fault was long enough to end a session";
}

}  // namespace

}  // namespace tenure::groups_test
