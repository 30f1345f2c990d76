// The log records which voters have a disk. Half of the voters do not go on without one of those.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <utility>

#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"

namespace tenure::member {
namespace {

class MediaTest : public ::testing::Test {
 protected:
  void Begin(ClusterOptions options) {
    options.size = 2;
    options.durable = true;
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    OpenSessionOn(*Caller::Port(*cluster_, cluster_->Leader()), absl::Seconds(30), 1);
  }
  bool BecomesVoter(int i) {
    return world_.RunUntil(
        [&] { return cluster_->Leader() >= 0 && IsHealthyVoter(*cluster_, cluster_->Leader(), i); },
        absl::Minutes(2));
  }
  bool HealsAfterLosing(int i) {
    world_.RunFor(absl::Seconds(5));
    cluster_->Kill(i);
    cluster_->machine(i).disk().Wipe();
    cluster_->Start(i);
    world_.RunFor(absl::Seconds(10));
    return cluster_->Leader() >= 0 && BecomesVoter(i);
  }

  testing::World world_{83};
  std::optional<Cluster> cluster_;
};

TEST(Media, LeaderWarnsOnlyIfAMemberInMemoryReplacesOneWithADisk) {
  for (const bool had_disk : {false, true}) {
    for (const bool has_disk : {false, true}) {
      SCOPED_TRACE(::testing::Message() << had_disk << " to " << has_disk);
      testing::World world(83);
      bool with_disk = had_disk;
      const auto storage = [&with_disk](int /*member*/, std::unique_ptr<Storage> disk) {
        return with_disk ? std::move(disk) : NewMemoryStorage();
      };
      Cluster cluster(world, {.durable = true, .storage = storage});
      cluster.StartAll();
      ASSERT_TRUE(cluster.AwaitConverged());
      const int leader = cluster.Leader();
      const int restarted = Other(cluster, leader);

      cluster.Kill(restarted);
      cluster.machine(restarted).disk().Wipe();
      with_disk = has_disk;
      cluster.Start(restarted);
      ASSERT_TRUE(world.RunUntil([&] { return IsHealthyVoter(cluster, leader, restarted); },
                                 absl::Seconds(20)));
      EXPECT_EQ(cluster.Logged(leader, "had a data directory"), had_disk && !has_disk);
    }
  }
}

TEST_F(MediaTest, OneOfTwoDisksWaitsForARecoveryEachTime) {
  Begin({});
  for (const int lost : {1, 0, 1}) {
    ASSERT_FALSE(HealsAfterLosing(lost));
    const std::string left = cluster_->name(1 - lost);
    EXPECT_THAT(cluster_->Status(1 - lost).message,
                ::testing::HasSubstr("tenure member recover n"));
    auto port = Caller::Port(*cluster_, 1 - lost);
    const Reply reply =
        port->AwaitReply(port->Change(MemberAction::kRecover, left), absl::Seconds(20));
    ASSERT_EQ(reply.code, ReplyCode::kOk) << reply.message;
    ASSERT_TRUE(BecomesVoter(lost));
  }
}

TEST_F(MediaTest, ReturnedDiskIsTakenBack) {
  Begin({});
  world_.RunFor(absl::Minutes(1));
  const ClusterId before = cluster_->Status(0).cluster;
  cluster_->machine(1).disk().Copy();
  ASSERT_FALSE(HealsAfterLosing(1));
  EXPECT_THAT(cluster_->Status(0).message, ::testing::HasSubstr("restart them with it"));
  cluster_->Kill(1);
  cluster_->machine(1).disk().GoBack();
  cluster_->Start(1);
  EXPECT_TRUE(BecomesVoter(1));
  EXPECT_EQ(cluster_->Status(0).cluster, before);
}

TEST_F(MediaTest, OnlyTheMediumOfTheLostVoterCounts) {
  Begin({.in_memory = {1}});
  EXPECT_TRUE(HealsAfterLosing(1));
  EXPECT_FALSE(HealsAfterLosing(0));
}

TEST_F(MediaTest, ExistingVotersAreRecordedWithMachineVersion5) {
  Begin({.machine_versions = {{0, 4}, {1, 4}}});
  EXPECT_TRUE(HealsAfterLosing(1));
  cluster_->options().machine_versions.clear();
  for (const int i : {0, 1}) cluster_->Restart(i);
  EXPECT_FALSE(HealsAfterLosing(1));
}

class StorageOfRelease3 final : public PassingStorage {
 public:
  using PassingStorage::PassingStorage;
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (batch.hard_state.has_value()) batch.hard_state->promise_max_ns = 0;
    for (raft::Entry& entry : batch.entries) {
      if (entry.configuration == nullptr) continue;
      auto plain = std::make_shared<raft::Configuration>(*entry.configuration);
      for (auto* servers : {&plain->voters, &plain->voters_outgoing, &plain->learners}) {
        for (raft::Server& server : *servers) server.medium = {};
      }
      entry.configuration = std::move(plain);
    }
    PassingStorage::Write(std::move(batch), std::move(done));
  }
};

TEST_F(MediaTest, StorageThatDropsTheNewFieldsStillWorks) {
  Begin({.storage = [](int, std::unique_ptr<Storage> below) {
    return std::make_unique<StorageOfRelease3>(std::move(below));
  }});
  for (const int i : {0, 1}) cluster_->Restart(i);
  world_.RunFor(absl::Minutes(1));
  ASSERT_TRUE(BecomesVoter(1));
  const Index settled = cluster_->Status(0).commit;
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster_->Status(0).commit, settled) << "the media are recorded again and again";
}

}  // namespace
}  // namespace tenure::member
