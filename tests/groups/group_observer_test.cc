// Tests Describe and GroupObserver, on virtual time.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_scene.h"
#include "tests/support/status.h"

namespace tenure::groups_test {
namespace {

// Checks `shown` against what the workers themselves own.
void ExpectTrue(GroupScene& scene, const GroupDescription& shown) {
  ASSERT_EQ(shown.owners.size(), scene.partitions);
  std::size_t members = 0;
  for (const Worker& worker : scene.workers()) {
    members += worker.in_group() ? 1 : 0;
    for (const Worker::Job& job : worker.jobs) {
      ASSERT_EQ(shown.owners[job.partition.number()].token, job.partition.token());
      ASSERT_EQ(shown.owners[job.partition.number()].label, worker.node->name());
    }
  }
  EXPECT_EQ(shown.members.size(), members);
  for (const GroupMember& member : shown.members) EXPECT_EQ(member.owned, member.share);
}

TEST(GroupObserverTest, AFrontEndRoutesAKeyToTheAddressOfItsOwner) {
  GroupScene scene(8);
  GroupObserver observer = scene.group().Observe();
  EXPECT_EQ(observer.Next()->OwnerOf("key"), nullptr);
  EXPECT_TRUE(absl::IsAborted(observer.Next(absl::Seconds(1)).status()));
  Worker& first = scene.Join({.weight = 2, .value = "10.0.0.1:80"});
  scene.Settle();
  absl::StatusOr<GroupDescription> shown = observer.Next();
  EXPECT_EQ(shown->OwnerOf("key")->value, "10.0.0.1:80");
  EXPECT_THAT(shown->members, ::testing::ElementsAre(GroupMember{shown->owners[0].session, "w1",
                                                                 "10.0.0.1:80", 2, 8, 8}));

  scene.Join({.value = "10.0.0.2:80"});
  first.leave.request_stop();
  do {
    shown = observer.Next(absl::Seconds(1));
    ASSERT_OK(shown);
  } while (shown->OwnerOf("key") == nullptr || shown->OwnerOf("key")->value != "10.0.0.2:80");
}

TEST(GroupObserverTest, ASecondNextIsRefusedAndDestructionEndsTheFirst) {
  GroupScene scene(1);
  std::vector<absl::StatusCode> codes;
  const auto note = [&](const absl::StatusOr<GroupDescription>& result) {
    codes.push_back(result.status().code());
  };
  GroupObserver observer = scene.group().Observe();
  ASSERT_OK(observer.Next());
  observer.Next(absl::InfiniteDuration(), {}, note);
  observer.Next(absl::InfiniteDuration(), {}, note);
  observer = GroupObserver();
  scene.world.RunFor(absl::Seconds(1));
  EXPECT_THAT(codes, ::testing::ElementsAre(absl::StatusCode::kFailedPrecondition,
                                            absl::StatusCode::kCancelled));
}

// 1,100 partitions fill two pages, and their changes overflow what the cluster keeps.
TEST(GroupObserverTest, QuickAndSlowObserversOfALargeGroupEndWithTheTruth) {
  GroupScene scene(1100);
  GroupObserver slow = scene.group().Observe(), quick = scene.group().Observe();
  GroupDescription latest;
  std::function<void()> follow = [&] {
    quick.Next(absl::InfiniteDuration(), {}, [&](absl::StatusOr<GroupDescription> next) {
      if (!next.ok()) return;
      EXPECT_GE(next->revision, latest.revision);
      latest = *std::move(next);
      follow();
    });
  };
  follow();
  ASSERT_OK(slow.Next());
  const WorkOptions wordy{.value = std::string(200, 'v')};
  Worker& first = scene.Join(wordy);
  scene.Settle();
  scene.Join(wordy);
  scene.Join(wordy);
  scene.Settle();
  first.leave.request_stop();
  scene.Settle();
  EXPECT_TRUE(scene.Balanced());
  ExpectTrue(scene, latest);
  ExpectTrue(scene, *slow.Next());
  ExpectTrue(scene, *scene.group().Describe());
  quick = GroupObserver();
  scene.world.RunFor(absl::Seconds(1));
}

TEST(GroupObserverTest, ShowsMoreMembersThanInspectDoes) {
  GroupScene scene(4);
  for (int i = 0; i < 120; ++i) scene.Join();
  scene.Settle();
  ExpectTrue(scene, *scene.group().Describe());
}

}  // namespace

}  // namespace tenure::groups_test
