// Tests the life of one member and of its partitions, on virtual time.
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <vector>

#include "gmock/gmock.h"
#include "groups/group_scene.h"
#include "tests/support/status.h"

namespace tenure::groups_test {
namespace {

using ::testing::ContainsRegex;

std::string Text(const std::optional<absl::Status>& result) {
  return result.has_value() ? result->ToString() : "still runs";
}

TEST(WorkTest, AMemberWithAnotherNumberOfPartitionsIsRefusedUntilTheLastWorkHasEnded) {
  GroupScene scene(8);
  Worker& first = scene.Join({}, absl::Seconds(8));
  scene.Settle();
  const Worker& other = scene.Join({.partitions = 4});
  EXPECT_EQ(scene.Settle(), 0U);
  EXPECT_THAT(Text(other.result),
              ContainsRegex("FAILED_PRECONDITION.*'g' has 8 partitions, as w1 says.*asks for 4"));

  first.leave.request_stop();
  scene.world.RunFor(absl::Seconds(1));
  const Worker& during_drain = scene.Join({.partitions = 4});
  scene.world.RunFor(absl::Seconds(8));
  EXPECT_THAT(Text(during_drain.result), ContainsRegex("has 8 partitions"));
  scene.Join({.partitions = 4});
  EXPECT_EQ(scene.Settle(), 4U);
}

TEST(WorkTest, APartitionStaysValidUntilItsWorkHasEndedAndThenMovesAtOnce) {
  GroupScene scene(1);
  Worker& first = scene.Join({}, absl::Seconds(3));
  scene.Settle();
  const Worker& second = scene.Join();
  scene.Settle();
  first.leave.request_stop();
  scene.world.RunFor(absl::Milliseconds(2990));
  const Partition& partition = first.jobs.front().partition;
  EXPECT_TRUE(partition.stop().stop_requested() && partition.Valid() &&
              !partition.lost().stop_requested());
  EXPECT_EQ(Text(first.result), "still runs");
  scene.world.RunFor(absl::Milliseconds(60));
  EXPECT_EQ(second.Owned().size(), 1U);
  EXPECT_EQ(Text(first.result), "OK");
  EXPECT_EQ(scene.admin().ListSessions()->sessions.size(), 1U);
}

TEST(WorkTest, WorkThatEndsByItselfRunsAgainAfterTheRestartDelay) {
  GroupScene scene(2);
  Worker& worker = scene.Join({.restart_delay = absl::Seconds(3)});
  scene.Settle();
  worker.jobs.pop_front();
  scene.world.RunFor(absl::Milliseconds(2900));
  EXPECT_EQ(worker.jobs.size(), 1U);
  scene.world.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(worker.jobs.size(), 2U);
}

TEST(WorkTest, TheRestartDelayHoldsEvenIfTheWorkOfAllMembersEnds) {
  GroupScene scene(4);
  for (int i = 0; i < 2; ++i) scene.Join({.restart_delay = absl::Hours(1)});
  scene.Settle();
  const std::stop_token stop = scene.workers().front().jobs.front().partition.stop();
  for (Worker& worker : scene.workers()) worker.jobs.clear();
  EXPECT_EQ(scene.Settle(), 0U);
  EXPECT_TRUE(stop.stop_requested());
  // An idle partition still moves.
  scene.workers().front().leave.request_stop();
  EXPECT_EQ(scene.Settle(), 2U);
}

TEST(WorkTest, AfterALostSessionWorkThatHangsDelaysOnlyItsOwnPartition) {
  GroupScene scene(8);
  Worker& worker = scene.Join({.drain_timeout = absl::InfiniteDuration()});
  scene.Settle();
  worker.jobs.front().on_stop.reset();
  worker.node->Pause();
  scene.world.RunFor(kTtl * 2);
  worker.node->Resume();
  EXPECT_EQ(scene.Settle(), 7U);
  EXPECT_EQ(worker.errors.size(), 1U);
  worker.jobs.pop_front();
  EXPECT_EQ(scene.Settle(), 1U);
}

TEST(WorkTest, ClosingTheSessionDuringALeaveLosesThePartitions) {
  GroupScene scene(1);
  Worker& worker =
      scene.Join({.drain_timeout = absl::InfiniteDuration()}, absl::InfiniteDuration());
  scene.Settle();
  worker.leave.request_stop();
  scene.Settle();
  ASSERT_OK(worker.jobs.front().partition.session().Close());
  scene.Settle();
  EXPECT_TRUE(worker.jobs.front().partition.lost().stop_requested());
}

TEST(WorkTest, NoWorkBeginsAfterTheCancellation) {
  GroupScene scene(32);
  std::stop_source leave;
  int calls = 0;
  const auto work = [&](const Partition& /*partition*/) {
    ++calls;
    leave.request_stop();
  };
  scene.group().Run({.partitions = 32, .cancel = leave.get_token()}, work,
                    [](const absl::Status&) {});
  scene.Settle();
  EXPECT_EQ(calls, 1);
}

TEST(WorkTest, ABrokenPartitionIsLostAndRunsAgainOnlyWhenItsWorkHasEnded) {
  GroupScene scene(1);
  const Worker& worker = scene.Join({}, absl::Seconds(3));
  scene.Settle();
  const Partition& partition = worker.jobs.front().partition;
  const Revision token = partition.token();
  ASSERT_OK(scene.admin().BreakLock("groups/g:0", token, "stuck"));
  scene.world.RunFor(absl::Seconds(2));
  EXPECT_TRUE(partition.stop().stop_requested() && partition.lost().stop_requested());
  EXPECT_THAT(partition.status().ToString(), ContainsRegex("ABORTED.*stuck"));
  EXPECT_EQ(worker.jobs.size(), 1U);
  EXPECT_EQ(scene.Settle(), 1U);
  EXPECT_GT(worker.jobs.front().partition.token(), token);
}

TEST(WorkTest, AMemberJoinsAgainAfterItsMembershipWasBrokenOrItsSessionClosed) {
  GroupScene scene(4);
  const Worker& worker = scene.Join();
  scene.Settle();
  const Revision token = scene.admin().mutex("groups/g:members").Inspect()->holder.token;
  ASSERT_OK(scene.admin().BreakLock("groups/g:members", token, "go away"));
  EXPECT_EQ(scene.Settle(), 4U);
  ASSERT_EQ(worker.errors.size(), 1U);
  EXPECT_THAT(worker.errors[0].ToString(), ContainsRegex("go away"));

  const std::stop_token lost = worker.jobs.front().partition.lost();
  ASSERT_OK(worker.jobs.front().partition.session().Close());
  EXPECT_EQ(scene.Settle(), 4U);
  EXPECT_TRUE(lost.stop_requested());
}

TEST(WorkTest, APartitionThatSomebodyElseHasLockedIsTakenWhenItIsFree) {
  GroupScene scene(4);
  absl::StatusOr<LockGuard> by_hand = scene.admin().mutex("groups/g:2").Lock();
  scene.Join();
  EXPECT_EQ(scene.Settle(), 3U);
  ASSERT_OK(by_hand->Unlock());
  EXPECT_EQ(scene.Settle(), 1U);
}

TEST(WorkTest, AtALimitTheMemberSaysSoAndTakesTheRestOnceTheLimitIsRaised) {
  GroupScene scene(8);
  ASSERT_OK(scene.admin().SetLimits({.locks = 6}));
  const Worker& worker = scene.Join();
  EXPECT_EQ(scene.Settle(), 3U);
  ASSERT_FALSE(worker.errors.empty());
  EXPECT_LE(worker.errors.size(), 5U);
  EXPECT_TRUE(absl::IsResourceExhausted(worker.errors[0]));
  ASSERT_OK(scene.admin().SetLimits({.locks = 100}));
  EXPECT_EQ(scene.Settle(), 5U);
}

TEST(WorkTest, WorkThatNeverEndsCannotPileUp) {
  GroupScene scene(1);
  const Worker& worker =
      scene.Join({.drain_timeout = absl::ZeroDuration()}, absl::InfiniteDuration());
  while (scene.Settle() > 0) {
    ASSERT_OK(scene.admin().BreakLock("groups/g:0", worker.jobs.back().partition.token(), ""));
    ASSERT_LE(worker.jobs.size(), 65U);
  }
  EXPECT_THAT(Text(worker.result), ContainsRegex("RESOURCE_EXHAUSTED: 65 runs"));
}

TEST(WorkTest, AMemberCanLeaveAtEachStepOfItsJoinAndWithoutACluster) {
  for (int steps = 0; steps < 60; ++steps) {
    GroupScene scene(2);
    Worker& worker = scene.Join({.join_delay = absl::ZeroDuration()});
    scene.world.RunFor(absl::Microseconds(500) * steps);
    worker.leave.request_stop();
    scene.Settle();
    EXPECT_EQ(Text(worker.result), "OK");
    EXPECT_EQ(scene.admin().ListSessions()->sessions.size(), 0U) << steps;
    const absl::StatusOr<HistoryPage> history = scene.admin().ReadHistory({.name = "groups/g:0"});
    for (const HistoryRecord& record : history->records)
      EXPECT_NE(record.event, HistoryEvent::kClosed) << steps;
  }
  GroupScene scene(2);
  for (std::size_t i = 0; i < 3; ++i) scene.member_node(i).Pause();
  Worker& worker = scene.Join();
  scene.world.RunFor(absl::Seconds(30));
  EXPECT_FALSE(worker.errors.empty());
  worker.leave.request_stop();
  scene.world.RunFor(absl::Milliseconds(1));
  EXPECT_EQ(Text(worker.result), "OK");
  for (std::size_t i = 0; i < 3; ++i) scene.member_node(i).Resume();
}

TEST(WorkTest, BadArgumentsAreRefusedAndEndlessDurationsAreNot) {
  GroupScene scene(1);
  const auto run = [&](const char* name, WorkOptions options) {
    std::optional<absl::Status> result;
    WorkGroup(scene.admin(), name)
        .Run(
            std::move(options), [](Partition) { throw std::runtime_error("oops"); },
            [&](absl::Status status) { result = std::move(status); });
    scene.world.RunUntil([&] { return result.has_value(); }, absl::Minutes(1));
    return Text(result);
  };
  const absl::Duration negative = absl::Nanoseconds(-1), endless = absl::InfiniteDuration();
  for (const WorkOptions& bad :
       std::vector<WorkOptions>{{},
                                {.partitions = kPartitionsMax + 1},
                                {.partitions = 1, .weight = 0},
                                {.partitions = 1, .weight = kWeightMax + 1},
                                {.partitions = 1, .value = std::string(5000, 'v')},
                                {.partitions = 1, .session = {.ttl = negative}},
                                {.partitions = 1, .drain_timeout = negative},
                                {.partitions = 1, .join_delay = negative},
                                {.partitions = 1, .join_delay = endless},
                                {.partitions = 1, .restart_delay = negative},
                                {.partitions = 1, .tie_delay = negative}}) {
    EXPECT_THAT(run("g", bad), ContainsRegex("^INVALID_ARGUMENT"));
  }
  for (const char* name : {"", "a:b"}) {
    EXPECT_THAT(run(name, {.partitions = 1}), ContainsRegex("^INVALID_ARGUMENT"));
    EXPECT_TRUE(absl::IsInvalidArgument(WorkGroup(scene.admin(), name).Describe().status()));
    EXPECT_TRUE(absl::IsInvalidArgument(WorkGroup(scene.admin(), name).Observe().Next().status()));
  }
  EXPECT_THAT(run("g", {.partitions = 3, .drain_timeout = endless, .restart_delay = endless}),
              ContainsRegex("^UNKNOWN.*oops"));
}

TEST(WorkTest, AMemberSaysOnceThatANewClusterWaits) {
  for_testing::World world(1);
  const auto fresh = world.AddNode("n1").StartMember({.id = "n1", .cluster = "n1=n1:1"});
  std::stop_source leave;
  world.After(absl::Seconds(20), [&] { leave.request_stop(); });
  std::vector<std::string> errors;
  EXPECT_OK(
      WorkGroup(*world.AddNode("a").Open("tenure://n1:1"), "g")
          .Run({.partitions = 1,
                .cancel = leave.get_token(),
                .on_error = [&](const absl::Status& why) { errors.push_back(why.ToString()); }},
               [](const Partition&) {}));
  EXPECT_THAT(errors, ::testing::ElementsAre(ContainsRegex("waits to join 'g'.*tenure init")));
}

TEST(WorkTest, TheBlockingFormRunsInTheTestKit) {
  GroupScene scene(4);
  std::stop_source leave;
  scene.world.After(absl::Seconds(10), [&] { leave.request_stop(); });
  int rounds = 0;
  EXPECT_OK(scene.group().Run({.partitions = 4, .cancel = leave.get_token()},
                              [&](const Partition& partition) {
                                do {
                                  ++rounds;
                                } while (!partition.AwaitStop(absl::Seconds(1)));
                                EXPECT_TRUE(partition.Valid());
                              }));
  EXPECT_EQ(rounds, 40);
}

TEST(WorkTest, TheHistoryHasEachJoinAndMoveAndWhoLostAPartition) {
  GroupScene scene(1);
  Worker& first = scene.Join();
  scene.Settle();
  scene.Join();
  scene.Settle();
  GroupScene::Kill(first);
  scene.world.RunFor(kTtl * 2);
  const auto story = [&](const char* name) {
    std::string text;
    const absl::StatusOr<HistoryPage> page = scene.admin().ReadHistory({.name = name});
    for (const HistoryRecord& record : page->records)
      absl::StrAppend(&text, record.label, " ", HistoryName(record.event), "; ");
    return text;
  };
  EXPECT_EQ(story("groups/g:0"), "w1 granted; w1 expired; w2 granted; ");
  EXPECT_EQ(story("groups/g:members"), "w1 granted; w2 granted; w1 expired; ");
}

}  // namespace

}  // namespace tenure::groups_test
