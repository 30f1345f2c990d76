// Members that crash, fail or have a limit, beside healthy ones.
#include <cstddef>
#include <cstdint>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_names.h"
#include "groups/group_scene.h"

namespace tenure::groups_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

auto Says(const char* text) {
  return ::testing::ResultOf([](const absl::Status& status) { return status.ToString(); },
                             HasSubstr(text));
}

// The sick member has the lowest seat, and crashes or leaves cleanly again and again.
TEST(FailuresTest, AHealthyMemberKeepsItsShareBesideCrashLoopsAndLimits) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    GroupScene scene(std::vector<std::uint32_t>{1, 1, 3, 7}[seed % 4], seed, /*members=*/1);
    for_testing::World& world = scene.world;
    Worker* sick = &scene.Join({.id = "sick"});
    scene.Settle();
    const auto limit = static_cast<std::uint32_t>(world.RandomBelow(2));
    const Worker& healthy = scene.Join({.id = "healthy"});
    world.RunFor(absl::Seconds(1));
    const Worker& small = scene.Join({.partitions_max = limit});
    const std::size_t rest = scene.partitions - (scene.partitions > 1 ? limit : 0);
    int looks = 0, short_of_share = 0;
    for (int crash = 0; crash < 30; ++crash) {
      world.Chance(0.7) ? GroupScene::Kill(*sick) : void(sick->leave.request_stop());
      world.RunFor(world.RandomDuration(absl::ZeroDuration(), absl::Seconds(2)));
      sick = &scene.Join({.id = "sick"});
      for (std::uint64_t left = 1 + world.RandomBelow(10); left > 0; --left) {
        world.RunFor(absl::Milliseconds(300));
        EXPECT_LE(small.Owned().size(), limit);
        if (world.now() < 2 * kTtl + absl::Seconds(5)) continue;
        ++looks;
        const std::size_t with_small = scene.partitions == 1 ? small.Owned().size() : 0;
        short_of_share += healthy.Owned().size() + with_small < (rest + 1) / 2;
      }
    }
    EXPECT_LE(short_of_share, looks / 50) << "seed " << seed;
  }
}

TEST(FailuresTest, GroupsOfOnePartitionSpreadOnceTheirMembersAreSteady) {
  GroupScene scene(1, /*seed=*/1, /*members=*/1);
  std::stop_source leave;
  std::vector<Partition> owned;
  for (const char* const host : {"a", "b", "c"}) {
    for (int group = 0; group < 12; ++group) {
      WorkGroup(scene.admin(), absl::StrCat("job", group))
          .Run(
              {.partitions = 1, .value = host, .cancel = leave.get_token()},
              [&](Partition partition) { owned.push_back(std::move(partition)); },
              [](const absl::Status& status) { EXPECT_OK(status); });
    }
    scene.world.RunFor(absl::Seconds(1));
  }
  const auto groups_by_host = [&] {
    std::map<std::string, int> counts;
    for (int group = 0; group < 12; ++group)
      ++counts[WorkGroup(scene.admin(), absl::StrCat("job", group)).Describe()->owners.at(0).value];
    return counts;
  };
  EXPECT_THAT(groups_by_host(), ElementsAre(::testing::Pair("a", 12)));
  const auto end_stopped_work = [&] {
    std::erase_if(owned, [](const Partition& each) { return each.stop().stop_requested(); });
    return false;
  };
  scene.world.RunUntil(end_stopped_work, absl::Minutes(1));
  const auto some = ::testing::AllOf(::testing::Ge(2), ::testing::Le(7));
  EXPECT_THAT(groups_by_host(), ElementsAre(::testing::Pair("a", some), ::testing::Pair("b", some),
                                            ::testing::Pair("c", some)));
  leave.request_stop();
  scene.world.RunUntil(end_stopped_work, absl::Seconds(1));
}

TEST(FailuresTest, WhatExceedsAllLimitsHasNoOwnerAndTheDescriptionSaysWhy) {
  GroupScene scene(24, /*seed=*/1, /*members=*/1);
  const Worker &a = scene.Join({.partitions_max = 5}), &b = scene.Join({.partitions_max = 10});
  scene.Settle();
  EXPECT_THAT(a.Owned(), SizeIs(5));
  EXPECT_THAT(b.Owned(), SizeIs(10));
  EXPECT_THAT(scene.group().Describe()->why_unowned, HasSubstr("at most 15 of the 24"));
  const Worker& c = scene.Join();
  scene.Settle();
  EXPECT_EQ(b.Owned().size() + c.Owned().size(), 19U);
  EXPECT_EQ(scene.group().Describe()->why_unowned, "");
}

TEST(FailuresTest, AMemberWithoutRoomKeepsWhatItRunsAndTriesAgainLater) {
  GroupScene scene(24, /*seed=*/1, /*members=*/1);
  Worker &full = scene.Join(), &leaving = scene.Join();
  full.fails = [&](std::uint32_t) {
    return full.jobs.size() < 14 ? absl::OkStatus() : absl::ResourceExhaustedError("cannot fork");
  };
  scene.Settle();
  const std::vector<std::uint32_t> before = full.Owned();
  leaving.leave.request_stop();
  scene.Settle();
  EXPECT_THAT(full.Owned(), ::testing::AllOf(SizeIs(14), ::testing::IsSupersetOf(before)));
  EXPECT_THAT(full.errors, ElementsAre(Says("cannot fork")));
  EXPECT_THAT(scene.group().Describe()->why_unowned, HasSubstr("at most 14 of the 24"));
  full.fails = nullptr;
  scene.world.RunFor(absl::Seconds(30));
  EXPECT_THAT(full.Owned(), SizeIs(24));
}

TEST(FailuresTest, WorkThatFailsOnOneMemberMovesAndRarelyReturns) {
  GroupScene scene(6, /*seed=*/1, /*members=*/1);
  Worker& broken = scene.Join();
  broken.fails = [](std::uint32_t number) {
    return number == 1 ? absl::DataLossError("bad disk") : absl::OkStatus();
  };
  scene.world.RunFor(absl::Seconds(10));
  EXPECT_GE(scene.TakeGrants()[1], 9) << "alone, the member keeps trying";
  const Worker& healthy = scene.Join();
  int idle_s = 0;
  for (int second = 0; second < 600; ++second) {
    scene.world.RunFor(absl::Seconds(1));
    idle_s += broken.Owned().size() + healthy.Owned().size() < 6;
  }
  EXPECT_LE(idle_s, 10);
  EXPECT_THAT(broken.Owned(), ::testing::Not(IsEmpty()));
}

TEST(FailuresTest, TheOnlyPartitionLeavesAMemberOnWhichItAlwaysFails) {
  GroupScene scene(1, /*seed=*/1, /*members=*/1);
  Worker& broken = scene.Join();
  broken.fails = [](std::uint32_t) { return absl::DataLossError("bad disk"); };
  scene.world.RunFor(absl::Milliseconds(500));
  const Worker& healthy = scene.Join({.tie_delay = absl::InfiniteDuration()});
  scene.world.RunFor(absl::Seconds(5));
  EXPECT_THAT(healthy.Owned(), SizeIs(1));
  scene.TakeGrants();
  scene.world.RunFor(absl::Minutes(10));
  EXPECT_THAT(scene.TakeGrants(), ElementsAre(0));
  EXPECT_THAT(broken.errors, ElementsAre(Says("bad disk")));
}

TEST(FailuresTest, TheOlderOfTwoMembersWithOneIdSaysWhyItIsIdle) {
  GroupScene scene(4, /*seed=*/1, /*members=*/1);
  const Worker& older = scene.Join({.id = "twin"});
  scene.Settle();
  const Worker& newer = scene.Join({.id = "twin"});
  scene.Join();
  scene.Settle();
  EXPECT_THAT(older.errors, ElementsAre(Says("has the id 'twin' too")));
  EXPECT_THAT(newer.errors, IsEmpty());
}

// All members must compute the same shares, also beside a permit of `members` without a note.
TEST(FailuresTest, LimitsDoNotApplyBesideAMemberWithoutANote) {
  GroupScene scene(9, /*seed=*/1, /*members=*/1);
  const Worker& limited = scene.Join({.partitions_max = 2});
  scene.Settle();
  absl::StatusOr<LockGuard> old =
      scene.admin().semaphore("groups/g:members", groups_internal::kWeightsTotal).Acquire();
  scene.Settle();
  EXPECT_THAT(limited.Owned(), SizeIs(5));
  EXPECT_OK(old->Unlock());
  scene.Settle();
  EXPECT_THAT(limited.Owned(), SizeIs(2));
}

// The other partitions end by themselves too, so some are always between two runs.
TEST(FailuresTest, OneFailingPartitionCostsAMemberNoOther) {
  for (std::uint64_t seed = 1; seed <= 18; ++seed) {
    const int delay_ms = std::vector{0, 1, 1000}[seed % 3];
    GroupScene scene(16, seed);
    Worker& worker = scene.Join({.restart_delay = absl::Milliseconds(delay_ms)});
    scene.Join();
    scene.Settle();
    worker.fails = [bad = worker.Owned().at(3)](std::uint32_t number) {
      return number == bad ? absl::DataLossError("bad disk") : absl::OkStatus();
    };
    for (int round = 0; round < 100; ++round) {
      worker.jobs.clear();
      scene.world.RunFor(absl::Milliseconds(delay_ms == 1000 ? 50 : 1));
    }
    scene.Settle();
    EXPECT_THAT(worker.Owned(), SizeIs(7)) << "seed " << seed;
    EXPECT_THAT(scene.group().Describe()->members,
                ::testing::Contains(::testing::Field(&GroupMember::failing, true)).Times(1));
  }
}

TEST(FailuresTest, OnASlowNetworkTooItIsTheFailingPartitionThatMoves) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    GroupScene scene(16, seed, /*members=*/1);
    Worker& worker = scene.Join({.restart_delay = absl::ZeroDuration()});
    const Worker& other = scene.Join();
    scene.Settle();
    scene.world.network().SetDefaults(
        {.latency_min = absl::Milliseconds(90), .latency_max = absl::Milliseconds(110)});
    const std::uint32_t bad = worker.Owned().at(3);
    worker.fails = [bad](std::uint32_t number) {
      return number == bad ? absl::DataLossError("bad disk") : absl::OkStatus();
    };
    for (int round = 0; round < 200; ++round) {
      worker.jobs.clear();
      scene.world.RunFor(absl::Milliseconds(50));
    }
    EXPECT_THAT(other.Owned(), ::testing::AllOf(SizeIs(9), ::testing::Contains(bad)))
        << "seed " << seed;
  }
}

TEST(FailuresTest, APartitionForWhichNobodyHasRoomDelaysAFailoverOnlyBriefly) {
  GroupScene scene(6, /*seed=*/1, /*members=*/1);
  for (int i = 0; i < 3; ++i) {
    scene.Join().fails = [](std::uint32_t number) {
      return number == 0 ? absl::ResourceExhaustedError("too large") : absl::OkStatus();
    };
  }
  scene.world.RunFor(absl::Seconds(1000));
  scene.workers().back().leave.request_stop();
  int idle_s = 0;
  for (int second = 0; second < 1000; ++second) {
    scene.world.RunFor(absl::Seconds(1));
    std::size_t owned = 0;
    for (const Worker& worker : scene.workers()) owned += worker.Owned().size();
    idle_s += owned < 5;
  }
  EXPECT_LE(idle_s, 35);
}

}  // namespace

}  // namespace tenure::groups_test
