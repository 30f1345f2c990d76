// A member is started on the data of a member with the same name from another cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using testing::World;

class ForeignData : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ClusterOptions options;
    options.durable = true;
    options.change = [](MemberOptions& member) { member.strict_restart = GetParam(); };
    cluster_.emplace(world_, options);
    Bootstrap();
    first_ = cluster_->Status(0).cluster;
    for (int i = 0; i < 3; ++i) cluster_->machine(i).disk().Copy();
    for (int i = 0; i < 3; ++i) cluster_->Kill(i);
    for (int i = 0; i < 3; ++i) cluster_->machine(i).disk().Wipe();
    Bootstrap();
    second_ = cluster_->Status(0).cluster;
    ASSERT_NE(first_, second_);
  }
  void Bootstrap() {
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    const auto caller = Caller::Port(*cluster_, cluster_->Leader());
    OpenSessionOn(*caller, absl::Seconds(30), 1);
    ASSERT_TRUE(cluster_->AwaitConverged());
  }
  // Restarts member `i` on its data from the first cluster.
  void StartOnForeignData(int i) {
    if (cluster_->running(i)) cluster_->Kill(i);
    cluster_->machine(i).disk().GoBack();
    cluster_->Start(i);
  }
  bool Stopped(int i) const { return !cluster_->stopped(i).ok(); }

  World world_{83};
  std::optional<Cluster> cluster_;
  ClusterId first_;
  ClusterId second_;
};

TEST_P(ForeignData, MemberStartedOnAnotherClustersDiskStopsAndNamesBothClusters) {
  StartOnForeignData(0);
  ASSERT_TRUE(world_.RunUntil([&] { return Stopped(0); }, absl::Seconds(10)))
      << cluster_->Status(0).message;
  EXPECT_EQ(cluster_->stopped(0).code(), absl::StatusCode::kAlreadyExists);
  EXPECT_THAT(cluster_->Status(0).message,
              AllOf(HasSubstr("another cluster"), HasSubstr(first_.ToString()),
                    HasSubstr(second_.ToString())));
  // The stopped member must not erase the foreign data, because its own cluster may need it. So a
  // restart stops the same way.
  cluster_->Kill(0);
  cluster_->Start(0);
  ASSERT_TRUE(world_.RunUntil([&] { return Stopped(0); }, absl::Seconds(10)));
  EXPECT_EQ(cluster_->Status(0).cluster, first_);
}

// The cluster with the majority of the members continues.
TEST_P(ForeignData, TwoMembersStartedOnAnOldClustersDisksMakeTheThirdStop) {
  for (const int i : {0, 1}) cluster_->Kill(i);
  for (const int i : {0, 1}) StartOnForeignData(i);
  ASSERT_TRUE(world_.RunUntil([&] { return Stopped(2); }, absl::Seconds(20)));
  EXPECT_EQ(cluster_->stopped(2).code(), absl::StatusCode::kAlreadyExists);
  world_.RunFor(absl::Seconds(5));
  for (const int i : {0, 1}) {
    EXPECT_FALSE(Stopped(i)) << cluster_->stopped(i);
    EXPECT_EQ(cluster_->Status(i).cluster, first_);
  }
  EXPECT_GE(cluster_->Leader(), 0);
}

// An in-memory member is cut off while all other members restart and form a new cluster. An
// operator then adds it to the new cluster.
TEST(ForeignMemory, MemberToBeAddedReportsItsForeignDataAndKeepsRunning) {
  World world(84);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const std::string without_it = cluster.list();
  const int fourth = cluster.AddMachine();
  cluster.Start(fourth);
  auto port = Caller::Port(cluster, cluster.Leader());
  const auto add = [&] {
    return port->Change(MemberAction::kAdd, cluster.name(fourth), cluster.address(fourth));
  };
  ASSERT_EQ(port->AwaitReply(add(), absl::Seconds(20)).code, ReplyCode::kOk);
  port = nullptr;
  cluster.Isolate(fourth, true);
  for (int i = 0; i < 3; ++i) cluster.Kill(i);
  cluster.options().change = [&](MemberOptions& options) { options.cluster = without_it; };
  for (int i = 0; i < 3; ++i) cluster.Start(i);
  ASSERT_TRUE(cluster.AwaitLeader());
  ASSERT_NE(cluster.Status(0).cluster, cluster.Status(fourth).cluster);
  cluster.Isolate(fourth, false);

  port = Caller::Port(cluster, cluster.Leader());
  const std::uint64_t asked = add();
  EXPECT_TRUE(world.RunUntil(
      [&] {
        return absl::StrContains(cluster.Status(fourth).message,
                                 "holds the data of another cluster");
      },
      absl::Seconds(10)))
      << cluster.Status(fourth).message;
  EXPECT_OK(cluster.stopped(fourth))
      << "the member should keep running, because its cluster may need its data";
  cluster.options().change = nullptr;
  cluster.Restart(fourth);
  EXPECT_EQ(port->AwaitReply(asked, absl::Seconds(20)).code, ReplyCode::kOk);
}

INSTANTIATE_TEST_SUITE_P(StrictRestart, ForeignData, ::testing::Bool());

}  // namespace
}  // namespace tenure::member
