// A member without a disk keeps its snapshot in the memory of its state machine's keys.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "tests/member/snapshots/stored_keys.h"
#include "tests/member/solo.h"
#include "tests/support/heap_bytes.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

struct SnapshotTraffic {
  int snapshots = 0;
  std::size_t bytes = 0;
};

class SnapshotCountingStorage final : public PassingStorage {
 public:
  SnapshotCountingStorage(SnapshotTraffic& traffic, std::unique_ptr<Storage> below)
      : PassingStorage(std::move(below)), traffic_(traffic) {}
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    traffic_.snapshots += batch.snapshot.has_value();
    if (batch.chunk.has_value()) traffic_.bytes += batch.chunk->data->size();
    PassingStorage::Write(std::move(batch), std::move(done));
  }

 private:
  SnapshotTraffic& traffic_;
};

TEST(DisklessSnapshots, MemberThatReceivedASnapshotLaterSendsItsOwnAndNoStorageGetsTheBytes) {
  testing::World world(3);
  SnapshotTraffic traffic;
  Cluster cluster(world);
  cluster.options().storage = [&traffic](int, std::unique_ptr<Storage> below) {
    return std::make_unique<SnapshotCountingStorage>(traffic, std::move(below));
  };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int first = cluster.Leader();
  const int second = Other(cluster, first);
  StoreKeysThrough(cluster, first, 40, 60'000);  // several pieces, and several messages
  const auto replace = [&](int member, int leader) {
    cluster.Restart(member);
    ASSERT_TRUE(
        world.RunUntil([&] { return IsHealthyVoter(cluster, leader, member); }, absl::Seconds(20)));
    world.RunFor(absl::Seconds(1));
    EXPECT_TRUE(cluster.Logged(member, "installed the leader's snapshot"));
    EXPECT_FALSE(cluster.Logged(leader, "cannot read its snapshot"));
    EXPECT_EQ(cluster.Status(member).state_hash, cluster.Status(leader).state_hash);
  };
  replace(second, first);
  const auto port = Caller::Port(cluster, first);
  port->Await(port->Change(MemberAction::kTransfer, cluster.name(second)));
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() == second; }, absl::Seconds(5)));
  replace(Other(cluster, second), second);
  EXPECT_EQ(traffic.snapshots, 4) << "two taken, and two received";
  EXPECT_EQ(traffic.bytes, 0u);
}

using DisklessMemberTest = SoloTest;

// The followers lack the log, so the leader's first entry cannot commit before they have a
// snapshot.
TEST_F(DisklessMemberTest, LeaderThatAppliedNothingAfterAReceivedSnapshotStillSendsOne) {
  disk_.claims_durable = false;
  Follow();
  machine::Machine state = MachineWithKeys(3, 100);
  const std::string bytes = WholeSnapshotOf(state);
  Hear(Id(2), raft::SnapshotRequest{.term = 2,
                                    .snapshot = {10, 2, 0, Voters(voters_), bytes.size()},
                                    .data = Bytes(bytes),
                                    .round = 1});
  stores_only_ = {{"n2", 0}};
  silent_ = {"n3"};
  following_ = true;
  Await([this] { return Status().leader == Id(1); });
  Hear(Id(3), raft::AppendResponse{.term = 3, .rejected_prev = 10, .round = 1, .promise_ns = 1});
  Pass(100);
  EXPECT_EQ(Status().commit, 10u);
  const auto sent = LastTo<raft::SnapshotRequest>(3);
  ASSERT_EQ(sent.snapshot.index, 10u);
  machine::SnapshotDecoder decoder;
  ASSERT_OK(decoder.Add(*sent.data));
  EXPECT_EQ(decoder.Finish().value().StateHash(), state.StateHash());
}

// HeapBytes does not see a sanitizer's heap.
TEST_F(DisklessMemberTest, HalfOfASnapshotIsFreedWhenTheLogBringsItsEntries_NoSanitizer) {
  disk_.claims_durable = false;
  Follow();
  machine::Machine state = MachineWithKeys(100, 40'000);
  const std::string bytes = WholeSnapshotOf(state);
  const std::int64_t before = for_testing::HeapBytes();
  Hear(Id(2), raft::SnapshotRequest{.term = 2,
                                    .snapshot = {4, 2, 0, Voters(voters_), bytes.size()},
                                    .data = Bytes(bytes.substr(0, bytes.size() / 2)),
                                    .round = 1});
  Append({});
  const std::int64_t holding = for_testing::HeapBytes();
  EXPECT_GT(holding - before, 1'900'000);
  Append({});
  ASSERT_EQ(Status().applied, 4u);
  EXPECT_GT(holding - for_testing::HeapBytes(), 1'900'000);
}

}  // namespace
}  // namespace tenure::member
