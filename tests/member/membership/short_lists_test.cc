// Each member keeps the static list that it was started with (docs/operate/operating.md). That list
// lacks members that were added later, but the member must still find them.
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

// Three members, and a fourth member that only its own list names. The parameter: whether the
// members have disks.
class ShortLists : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    ClusterOptions options;
    options.durable = GetParam();
    options.change = [](MemberOptions& member) {
      if (member.id != "n4") member.cluster = "n1=n1:1,n2=n2:1,n3=n3:1";
    };
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    fourth_ = cluster_->AddMachine();
    cluster_->Start(fourth_);
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    OpenSessionOn(*port, absl::Seconds(60), 1);
    ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kAdd, "n4", cluster_->address(fourth_)),
                               absl::Seconds(20))
                  .code,
              ReplyCode::kOk);
    world_.RunFor(absl::Seconds(1));  // a new member may not campaign yet
  }
  void TransferTo(int i) {
    {
      auto port = Caller::Port(*cluster_, cluster_->Leader());
      port->Await(port->Change(MemberAction::kTransfer, cluster_->name(i)));
    }
    ASSERT_TRUE(world_.RunUntil([&] { return cluster_->Leader() == i; }, absl::Seconds(10)));
    world_.RunFor(absl::Milliseconds(200));
  }
  bool IsVoter(int i) {
    const int leader = cluster_->Leader();
    if (leader < 0) return false;
    for (const MemberStatus& member : cluster_->Status(leader).members) {
      if (member.id == cluster_->node(i).id() && member.role != "learner") return true;
    }
    return false;
  }

  World world_{61};
  std::optional<Cluster> cluster_;
  int fourth_ = -1;
};

// The member sends Hellos only to listed members, and the leader is not listed.
TEST_P(ShortLists, MemberRestartedWithoutDataFindsAnUnlistedLeader) {
  ASSERT_NO_FATAL_FAILURE(TransferTo(fourth_));
  cluster_->Kill(0);
  cluster_->machine(0).disk().Wipe();
  cluster_->Start(0);
  EXPECT_TRUE(world_.RunUntil([&] { return IsVoter(0); }, absl::Seconds(20)))
      << cluster_->Status(0).message << "; " << cluster_->Status(fourth_).message;
  EXPECT_EQ(cluster_->Leader(), fourth_);
}

// The listed members answer to the old address, because a member of the right name is there.
TEST_P(ShortLists, MovedMemberFindsAnUnlistedLeaderAlthoughANamesakeHasItsOldAddress) {
  ASSERT_NO_FATAL_FAILURE(TransferTo(fourth_));
  cluster_->Kill(0);
  cluster_->machine(0).disk().Wipe();
  const auto namesake = world_.AddNode("namesake")
                            .StartMember({.id = "n1", .cluster = "n1=n1:1", .assert_new = true});
  ASSERT_OK(namesake);
  cluster_->Move(0);
  cluster_->options().change = [](MemberOptions& member) {
    member.cluster = "n1=n1:2,n2=n2:1,n3=n3:1";
  };
  cluster_->Start(0);
  EXPECT_TRUE(world_.RunUntil([&] { return IsVoter(0); }, absl::Seconds(20)))
      << cluster_->Status(0).message;
  EXPECT_EQ(cluster_->Leader(), fourth_);
}

// The member is removed, and added again without data and with its old list.
TEST_P(ShortLists, MemberThatIsAddedAgainFindsAnUnlistedLeader) {
  ASSERT_NO_FATAL_FAILURE(TransferTo(fourth_));
  auto port = Caller::Port(*cluster_, fourth_);
  ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, "n1"), absl::Seconds(20)).code,
            ReplyCode::kOk);
  cluster_->Kill(0);
  cluster_->machine(0).disk().Wipe();
  cluster_->Start(0);
  const std::uint64_t added = port->Change(MemberAction::kAdd, "n1", cluster_->address(0));
  EXPECT_EQ(port->Await(added, absl::Seconds(20)).refusal, Refusal::kNone);
  EXPECT_TRUE(IsVoter(0)) << cluster_->Status(0).message;
}

// Only the fourth member kept the cluster's data. It probes the others and then goes down. They
// wait for it instead of forming a second cluster.
TEST_P(ShortLists, ProbedMembersFormNoClusterWhileTheProberIsDown) {
  cluster_->options().assert_new = false;
  for (int i = 0; i < 3; ++i) {
    cluster_->Kill(i);
    cluster_->machine(i).disk().Wipe();
    cluster_->Start(i);
  }
  const auto called = [&](int i) {
    return absl::StrContains(cluster_->Status(i).message, "n4 says that");
  };
  ASSERT_TRUE(
      world_.RunUntil([&] { return called(0) && called(1) && called(2); }, absl::Seconds(10)));
  const ClusterId before = cluster_->Status(fourth_).cluster;
  cluster_->Kill(fourth_);
  world_.RunFor(absl::Minutes(10));
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(cluster_->Status(i).cluster.empty());
  EXPECT_THAT(cluster_->Status(0).message, ::testing::HasSubstr("start n4"));

  cluster_->Start(fourth_);
  if (!GetParam()) {
    // The fourth member lost its data too, and stops probing.
    EXPECT_TRUE(cluster_->AwaitLeader(absl::Seconds(30)));
    return;
  }
  ASSERT_TRUE(world_.RunUntil(
      [&] { return absl::StrContains(cluster_->Status(fourth_).message, "member recover n4"); },
      absl::Seconds(10)));
  auto port = Caller::Port(*cluster_, fourth_);
  port->Await(port->Change(MemberAction::kRecover, "n4"), absl::Seconds(30));
  EXPECT_TRUE(
      world_.RunUntil([&] { return IsVoter(0) && IsVoter(1) && IsVoter(2); }, absl::Seconds(60)));
  EXPECT_NE(cluster_->Status(0).cluster, before);
}

// The leader that removed the member no longer leads. With disks, the current leader has restarted
// since.
TEST_P(ShortLists, C27_RemovedUnlistedMemberIsNotifiedByTheNextLeader) {
  const int first = cluster_->Leader();
  cluster_->Isolate(fourth_, true);
  world_.RunFor(absl::Seconds(1));
  {
    auto port = Caller::Port(*cluster_, first);
    ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, "n4"), absl::Seconds(20)).code,
              ReplyCode::kOk);
  }
  const int next = (first + 1) % 3;
  if (GetParam()) cluster_->Restart(next);
  ASSERT_TRUE(world_.RunUntil([&] { return IsVoter(next); }, absl::Seconds(20)));
  world_.RunFor(absl::Seconds(1));
  ASSERT_NO_FATAL_FAILURE(TransferTo(next));
  cluster_->Isolate(fourth_, false);
  EXPECT_TRUE(world_.RunUntil([&] { return !cluster_->stopped(fourth_).ok(); }, absl::Seconds(20)))
      << cluster_->Status(fourth_).message;
}

// A few members founded the cluster, and their lists name only each other. When they all restart,
// the members added later are still a majority. If the founders formed a new cluster, two clusters
// would serve.
TEST(ShortList, RestartedFoundersRejoinInsteadOfFormingASecondCluster) {
  for (const int first : {1, 2}) {
    SCOPED_TRACE(first);
    const int all = 2 * first + 1;
    World world(62);
    ClusterOptions options;
    options.size = first;
    options.change = [first](MemberOptions& member) {
      if (member.id == "n1") member.cluster = first == 1 ? "n1=n1:1" : "n1=n1:1,n2=n2:1";
      if (member.id == "n2" && first == 2) member.cluster = "n1=n1:1,n2=n2:1";
    };
    Cluster cluster(world, std::move(options));
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    cluster.options().assert_new = false;
    const ClusterId id = cluster.Status(0).cluster;
    auto port = Caller::Port(cluster, cluster.Leader());
    for (int i = first; i < all; ++i) {
      const int added = cluster.AddMachine();
      cluster.Start(added);
      ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kAdd, cluster.name(added),
                                              cluster.address(added)),
                                 absl::Seconds(20))
                    .code,
                ReplyCode::kOk);
    }
    OpenSessionOn(*port, absl::Seconds(60), 1);
    world.RunFor(absl::Seconds(1));
    port.reset();
    for (int i = 0; i < first; ++i) cluster.Restart(i);
    const auto one_cluster = [&] {
      const int leader = cluster.Leader();
      return leader >= 0 && cluster.Status(leader).cluster == id &&
             cluster.Status(leader).may_stop_one;
    };
    EXPECT_TRUE(world.RunUntil(one_cluster, absl::Seconds(60)));
    for (int i = 0; i < all; ++i) EXPECT_EQ(cluster.Status(i).cluster, id) << cluster.name(i);
  }
}

INSTANTIATE_TEST_SUITE_P(Disks, ShortLists, ::testing::Bool());

}  // namespace
}  // namespace tenure::member
