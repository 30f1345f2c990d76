// What members keep on their disks, and how much of the log they keep.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "machine/codec.h"
#include "machine/machine.h"
#include "raft/core.h"
#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"

namespace tenure::member {
namespace {

using testing::LinkOptions;
using testing::VirtualNode;
using testing::World;

// A cluster of one must not answer before its disk has synced.
TEST(Node, C14_SingleMemberAnswersOnlyAfterItsDiskSyncs) {
  World world(20);
  Cluster cluster(world, {.size = 1, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitLeader());
  auto port = Caller::Port(cluster, 0);
  Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.machine(0).disk().Stall();
  const std::uint64_t acquire = port->Write(session.Acquire("x", absl::ZeroDuration()));
  world.RunFor(absl::Seconds(1));
  EXPECT_FALSE(port->Has(acquire));
  cluster.machine(0).disk().Resume();
  EXPECT_NE(As<LockGranted>(port->AwaitReply(acquire)), nullptr);
}

TEST(Node, DurableClusterKeepsItsLockAfterAllMembersAreKilledAndRestarted) {
  World world(21);
  Cluster cluster(world, {.size = 3, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  Session session;
  Revision token = 0;
  MemberId id;
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    session = OpenSessionOn(*port, absl::Seconds(30), 1);
    token =
        As<LockGranted>(port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration()))))
            ->token;
    id = cluster.node(0).id();
  }
  for (int i = 0; i < 3; ++i) cluster.Kill(i);
  world.RunFor(absl::Seconds(100));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  EXPECT_EQ(cluster.node(0).id(), id);
  auto port = Caller::Port(cluster, cluster.Leader());
  const Reply reply = port->AwaitReply(port->Read(GetLock{"x"}));
  EXPECT_EQ(As<LockDescription>(reply)->holder.token, token);
  cluster.CheckHashes();
}

TEST(Node, HungDiskOfAFollowerDoesNotFillASmallLog) {
  for (const std::size_t log_bytes_max : {64 << 10, 1 << 20}) {
    World world(23);
    Cluster cluster(world, {.durable = true, .change = [=](MemberOptions& options) {
                              options.log_bytes_max = log_bytes_max;
                            }});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    auto port = Caller::Port(cluster, cluster.Leader());
    const Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
    cluster.machine(Other(cluster, cluster.Leader())).disk().Stall();
    for (std::uint64_t attempt = 1; attempt < log_bytes_max / 50; ++attempt) {
      ASSERT_EQ(port->Await(port->Write(session.Renew(attempt))).refusal, Refusal::kNone)
          << attempt << " of " << log_bytes_max;
    }
    EXPECT_EQ(cluster.Status(cluster.Leader()).not_ready, "");
  }
}

TEST(Node, MemberInMemoryBesideVerySlowDisksPreventsNoElection) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    World world(seed);
    Cluster cluster(world, {.durable = true, .storage = [](int i, std::unique_ptr<Storage> disk) {
                              return i == 2 ? NewMemoryStorage() : std::move(disk);
                            }});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    auto port = Caller::Port(cluster, cluster.Leader());
    world.RunFor(absl::Seconds(1));
    port->AwaitReply(port->Change(MemberAction::kTransfer, "n1"));
    port.reset();
    world.RunFor(absl::Seconds(1));
    ASSERT_EQ(cluster.Leader(), 0);
    cluster.machine(1).disk().SetLatency(absl::Seconds(5), absl::Seconds(5));
    cluster.Kill(0);
    EXPECT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0; }, absl::Seconds(20))) << seed;
  }
}

// After a failed sync, a member stops rather than guess what reached the disk.
TEST(Node, C22_FailedWriteStopsTheMemberAndAnotherLeads) {
  World world(22);
  Cluster cluster(world, {.size = 3, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  // The write fails at once, before the followers can commit it without the leader.
  cluster.machine(leader).disk().SetLatency(absl::ZeroDuration(), absl::ZeroDuration());
  cluster.machine(leader).disk().FailNextWrite(absl::DataLossError("sector 7"));
  const ClientReply reply = port->Await(port->Write(session.Renew(1)));
  EXPECT_EQ(reply.refusal, Refusal::kUncertain);
  EXPECT_FALSE(cluster.stopped(leader).ok());
  EXPECT_TRUE(cluster.Logged(leader, "sector 7"));
  EXPECT_EQ(port->Await(port->Write(session.Renew(2))).refusal, Refusal::kNotLeader);
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0 && cluster.Leader() != leader; },
                             absl::Seconds(5)));
}

// The log's size is bounded even while a member is down. That member gets a snapshot later.
TEST(Node, C24_LogStaysBoundedWhileAMemberIsDownAndTheMemberCatchesUp) {
  World world(25);
  Cluster cluster(world, {.size = 3, .durable = true});
  cluster.options().change = [](MemberOptions& options) { options.log_bytes_max = 200'000; };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int away = Other(cluster, leader);
  auto port = Caller::Port(cluster, leader);
  Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.Kill(away);
  world.RunFor(absl::Seconds(1));  // the leader keeps the log for a merely slow member
  for (int i = 0; i < 1000; ++i) {
    const std::string name = absl::StrCat(std::string(400, 'x'), i % 100);
    const Reply reply = port->AwaitReply(port->Write(session.Acquire(name, absl::ZeroDuration())));
    ASSERT_EQ(reply.code, ReplyCode::kOk);
    EXPECT_LT(cluster.Status(leader).log_bytes, 200'000u);
    if (i % 50 == 49) port->AwaitReply(port->Write(session.Renew(static_cast<std::uint64_t>(i))));
  }
  cluster.Start(away);
  ASSERT_TRUE(cluster.AwaitConverged());
  EXPECT_TRUE(cluster.Logged(away, "installed the leader's snapshot"));
  world.RunFor(absl::Seconds(1));
  cluster.CheckHashes();
  // With the installed snapshot, the member still knows the locks after the leader dies.
  cluster.Kill(leader);
  ASSERT_TRUE(cluster.AwaitConverged());
  auto again = Caller::Port(cluster, away);
  const Reply held = again->AwaitReply(again->Read(GetLock{std::string(400, 'x') + "7"}));
  EXPECT_EQ(As<LockDescription>(held)->holder.session, session.id);
}

// A snapshot's index must match its state. Otherwise entries are applied twice or skipped after a
// power loss of all members.
TEST(Node, C25_AllMembersResumeFromTheirSnapshotsAfterAPowerLoss) {
  World world(27);
  Cluster cluster(world, {.size = 3, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 50'000; };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
  Revision token = 0;
  for (int i = 0; i < 400; ++i) {
    const Reply reply = port->AwaitReply(
        port->Write(session.Acquire(absl::StrCat(i, std::string(400, 'x')), absl::ZeroDuration())));
    ASSERT_NE(As<LockGranted>(reply), nullptr);
    token = As<LockGranted>(reply)->token;
  }
  port.reset();
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 3; ++i) cluster.Kill(i);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    for (int i = 0; i < 3; ++i) EXPECT_LT(cluster.Status(i).log_bytes, 150'000u);
    cluster.CheckHashes();
    auto reader = Caller::Port(cluster, cluster.Leader());
    const Reply last =
        reader->AwaitReply(reader->Read(GetLock{absl::StrCat(399, std::string(400, 'x'))}));
    EXPECT_EQ(As<LockDescription>(last)->holder.token, token);
    EXPECT_EQ(cluster.Status(cluster.Leader()).locks, 400u);
  }
}

TEST(Node, EntriesThatAllMembersAppliedAreTrimmed) {
  World world(26);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  for (int i = 0; i < 1000; ++i) {
    const Reply reply = port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration())));
    if (const LockGranted* granted = As<LockGranted>(reply)) {
      port->AwaitReply(port->Write(session.Release("x", granted->token)));
    }
  }
  world.RunFor(absl::Seconds(1));
  for (int i = 0; i < 3; ++i) EXPECT_LT(cluster.Status(i).log_bytes, 100'000u);
}

// Members with a disk also keep the log in memory. So with a state of only one lock, they must take
// a snapshot long before the log reaches 64 MiB.
TEST(Node, DurableMembersTrimTheLogToUnder9MiBWhileTheStateIsSmall) {
  World world(28);
  Cluster cluster(world, {.durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
  constexpr std::size_t kValueBytes = 4000;
  constexpr std::size_t kWrites = 3000;
  constexpr std::size_t kLogMax = 9 << 20;
  static_assert(kWrites * kValueBytes > kLogMax);
  for (std::size_t i = 0; i < kWrites; ++i) {
    Command command = session.Acquire("x", absl::ZeroDuration());
    std::get<AcquireLock>(command.operation).value = std::string(kValueBytes, 'v');
    port->AwaitReply(port->Write(command));
  }
  world.RunFor(absl::Seconds(1));
  for (int i = 0; i < 3; ++i) EXPECT_LT(cluster.Status(i).log_bytes, kLogMax);
}

}  // namespace
}  // namespace tenure::member
