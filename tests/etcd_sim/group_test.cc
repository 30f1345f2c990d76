// A work group on the fake etcd, which follows its members through an observer of a prefix.
#include <list>
#include <stop_token>

#include "absl/strings/str_cat.h"
#include "tenure/work_group.h"
#include "tests/etcd_sim/fault_test.h"

namespace tenure::etcd {
namespace {

constexpr std::uint32_t kGroupSize = 6;

// Works on its partitions until they should stop.
class GroupWorker {
 public:
  GroupWorker(Scene& scene, const std::string& name) {
    WorkOptions options{.partitions = kGroupSize, .cancel = leave_.get_token()};
    options.session.ttl = absl::Seconds(4);
    WorkGroup(scene.Connect(name), "g")
        .Run(
            options,
            [this, &scene](Partition partition) {
              owned_.emplace_back(scene.auditor, std::move(partition));
            },
            [this](const absl::Status& status) { left_ = status.ok(); });
  }

  // Returns the number of partitions that it keeps.
  std::size_t Work() {
    owned_.remove_if([](const Owned& owned) { return owned.partition.stop().stop_requested(); });
    return owned_.size();
  }
  void Leave() { leave_.request_stop(); }
  bool left() const { return left_; }

 private:
  struct Owned {
    Owned(Auditor& auditor, Partition given)
        : partition(std::move(given)),
          held(auditor, {{ObjectKind::kLock, absl::StrCat(kGroupPrefix, "g:", partition.number())},
                         partition.token(),
                         [this] { return partition.Valid(); }}) {}
    Partition partition;
    Auditor::Scope held;
  };

  std::stop_source leave_;
  std::list<Owned> owned_;
  bool left_ = false;
};

class GroupOnEtcd : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(GroupOnEtcd, IsBalancedAgainAfterFaults) {
  Scene scene(GetParam());
  for_testing::World& world = scene.world;
  std::list<GroupWorker> workers;
  const auto work = [&](absl::Duration length) {
    for (const absl::Duration end = world.now() + length; world.now() < end;) {
      world.RunFor(absl::Milliseconds(100));
      for (GroupWorker& worker : workers) worker.Work();
    }
  };
  scene.etcd.script = [&world](const Sent& /*sent*/) {
    if (world.Chance(0.9)) return Fate();
    return Fate{static_cast<Fate::Kind>(1 + world.RandomBelow(Fate::kAnswerLost)),
                world.RandomDuration(absl::ZeroDuration(), absl::Seconds(3)), world.Chance(0.3)};
  };
  for (int i = 0; i < 4; ++i) {
    workers.emplace_back(scene, absl::StrCat("w", i));
    if (i == 3) workers.front().Leave();
    if (world.Chance(0.5)) scene.etcd.PauseLeader(absl::Seconds(5));
    scene.etcd.watches().SetStalled(world.Chance(0.5));
    work(world.RandomDuration(absl::ZeroDuration(), absl::Seconds(4)));
    scene.etcd.store().Compact(scene.etcd.store().revision());
  }
  scene.etcd.script = nullptr;
  scene.etcd.watches().SetStalled(false);
  work(absl::Seconds(30));
  for (GroupWorker& worker : workers) {
    EXPECT_EQ(worker.Work(), &worker == &workers.front() ? 0 : kGroupSize / 3);
  }

  for (GroupWorker& worker : workers) worker.Leave();
  work(absl::Seconds(2));
  for (const GroupWorker& worker : workers) EXPECT_TRUE(worker.left());
  EXPECT_THAT(scene.Claims(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Seed, GroupOnEtcd, ::testing::Range<std::uint64_t>(1, 4));

}  // namespace
}  // namespace tenure::etcd
