// How often a nearly idle member writes, how much cluster time survives a restart of all members,
// and that snapshots and a stalled disk do not pile up writes.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"

namespace tenure::member {
namespace {

using testing::World;

class CountingStorage final : public PassingStorage {
 public:
  CountingStorage(int& writes, std::unique_ptr<Storage> below)
      : PassingStorage(std::move(below)), writes_(writes) {}
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    ++writes_;
    PassingStorage::Write(std::move(batch), std::move(done));
  }

 private:
  int& writes_;
};

TEST(DiskWear, HoldingAndRenewingOneLockCostsAboutOneDiskWritePerSecond) {
  World world(61);
  std::map<int, int> writes;
  Cluster cluster(world, {.durable = true, .disk_latency_max = absl::Milliseconds(5)});
  cluster.options().storage = [&writes](int i, std::unique_ptr<Storage> below) {
    return std::make_unique<CountingStorage>(writes[i], std::move(below));
  };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  Session session = OpenSessionOn(*port, absl::Seconds(10), 1);
  port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration())));
  world.RunFor(absl::Seconds(2));
  const std::map<int, int> before = writes;
  for (int i = 1; i <= 30; ++i) {  // 100 s in all
    EXPECT_EQ(port->AwaitReply(port->Write(session.Renew(i))).code, ReplyCode::kOk);
    world.RunFor(absl::Seconds(10) / 3);
  }
  for (const auto& [i, count] : writes) EXPECT_LE(count - before.at(i), 130) << i;
}

// Each restart of all members loses only the cluster time since the last entry.
TEST(DiskWear, T6_DeadHoldersSessionEndsDespiteRestartsOfAllMembers) {
  World world(62);
  Cluster cluster(world, {.durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    OpenSessionOn(*port, absl::Seconds(10), 1);  // and never renews it
  }
  absl::Duration led = absl::ZeroDuration();
  int restarts = 0;
  while (cluster.Status(cluster.Leader()).sessions > 0) {
    ASSERT_LE(led, absl::Seconds(10.2) + (restarts + 1) * absl::Seconds(2.2));
    world.RunFor(absl::Seconds(6));
    led += absl::Seconds(6);
    if (cluster.Status(cluster.Leader()).sessions == 0) break;
    for (int i = 0; i < cluster.size(); ++i) cluster.Kill(i);
    for (int i = 0; i < cluster.size(); ++i) cluster.Restart(i);
    ++restarts;
    ASSERT_TRUE(cluster.AwaitConverged());
  }
  EXPECT_GE(restarts, 1);
}

// An older program ignores the cluster time in heartbeats, so the leader must write it to the log.
TEST(DiskWear, T6_LeaderAppendsATimeEntryEachHeartbeatUnderMachineVersion1) {
  World world(63);
  Cluster cluster(world, {.durable = true});
  cluster.options().machine_versions = {{0, 1}};
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  OpenSessionOn(*port, absl::Seconds(10), 1);
  const Index before = cluster.Status(cluster.Leader()).commit;
  world.RunFor(absl::Seconds(5));
  EXPECT_GE(cluster.Status(cluster.Leader()).commit, before + 45);
}

// Records how many snapshot pieces were still being written when each new piece arrived.
class PieceCounter final : public PassingStorage {
 public:
  PieceCounter(std::vector<int>& seen, std::unique_ptr<Storage> below)
      : PassingStorage(std::move(below)), seen_(seen) {}
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (!batch.chunk.has_value()) return PassingStorage::Write(std::move(batch), std::move(done));
    seen_.push_back(writing_++);
    PassingStorage::Write(std::move(batch),
                          [this, done = std::move(done)](absl::Status status) mutable {
                            --writing_;
                            std::move(done)(std::move(status));
                          });
  }

 private:
  std::vector<int>& seen_;
  int writing_ = 0;
};

// Pieces never queue up at the disk, so a log entry waits behind one piece at most.
TEST(SnapshotWrites, OnePieceIsWrittenAtATime) {
  testing::World world(1);
  std::vector<int> seen;
  Cluster cluster(world, {.size = 1, .durable = true, .disk_latency_max = absl::Milliseconds(20)});
  cluster.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 1 << 20; };
  cluster.options().storage = [&seen](int, std::unique_ptr<Storage> below) {
    return std::make_unique<PieceCounter>(seen, std::move(below));
  };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const auto port = Caller::Port(cluster, 0);
  Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  for (int i = 0; i < 300; ++i) {
    Command acquire = session.Acquire(std::to_string(i), absl::ZeroDuration());
    std::get<AcquireLock>(acquire.operation).value = std::string(4000, 'v');
    port->Write(acquire);
  }
  world.RunFor(absl::Seconds(2));
  EXPECT_GE(seen.size(), 4u);
  EXPECT_EQ(seen, std::vector<int>(seen.size(), 0));
}

TEST(StalledDisk, LogDoesNotGrowWhileClusterTimeIsStopped) {
  testing::World world(2);
  Cluster cluster(world, {.size = 1, .durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  OpenSessionOn(*Caller::Port(cluster, 0), absl::Seconds(30), 1);
  cluster.machine(0).disk().SetLatency(absl::Minutes(1), absl::Minutes(1));
  world.RunFor(absl::Seconds(10));
  const ClusterStatus before = cluster.Status(0);
  world.RunFor(absl::Seconds(10));
  ASSERT_EQ(cluster.Leader(), 0);
  EXPECT_EQ(cluster.Status(0).cluster_time_ns, before.cluster_time_ns);
  EXPECT_EQ(cluster.Status(0).log_bytes, before.log_bytes);
}

}  // namespace
}  // namespace tenure::member
