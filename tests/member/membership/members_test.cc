// Membership of whole clusters: restarted members, operators' changes, and hand-overs.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

// A member that restarted without its data is a new incarnation. It does not count as the earlier
// incarnation, but replaces it in one joint change, without an operator.
TEST(Node, T11_MemberRestartedWithoutDataReplacesItsOldIncarnation) {
  World world(18);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int lost = Other(cluster, leader);
  const MemberId before = cluster.node(lost).id();
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.Restart(lost);
  ASSERT_TRUE(
      world.RunUntil([&] { return IsHealthyVoter(cluster, leader, lost); }, absl::Seconds(10)))
      << cluster.Status(leader).message;
  EXPECT_EQ(cluster.Leader(), leader);
  EXPECT_TRUE(cluster.Logged(lost, "restarted without its memory"));
  EXPECT_TRUE(cluster.Logged(leader, absl::StrCat("exchanges ", before.ToString())));
  const ClusterStatus status = cluster.Status(leader);
  ASSERT_EQ(status.members.size(), 3u);
  for (const MemberStatus& member : status.members) {
    EXPECT_TRUE(member.role == "leader" || member.role == "follower") << member.role;
    EXPECT_NE(member.id, before);
  }
  EXPECT_EQ(status.message, "");
  // The new incarnation votes now. With the third member down, it forms a majority with the leader.
  cluster.Kill(3 - leader - lost);
  EXPECT_EQ(port->AwaitReply(port->Write(session.Renew(1)), absl::Seconds(10)).code,
            ReplyCode::kOk);
  cluster.CheckHashes();
}

// Until it has replaced the old incarnation, the new one must not count towards a majority.
TEST(Node, C10_NewIncarnationDoesNotCountTowardsTheOldOnesMajority) {
  World world(18);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int lost = Other(cluster, leader);
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  cluster.Kill(3 - leader - lost);
  cluster.Restart(lost);
  const ClientReply reply = port->Await(port->Write(session.Renew(1)), absl::Seconds(10));
  EXPECT_EQ(reply.refusal, Refusal::kUncertain);
  world.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster.Leader(), -1);
}

// Under load, a follower's acknowledgements always lag by the latency of its disk and the network.
// It must count as caught up all the same.
TEST(Node, RestartedMemberBecomesAVoterUnderLoad) {
  for (const bool durable : {false, true}) {
    SCOPED_TRACE(durable);
    World world(18);
    if (!durable) {  // members in three data centres
      testing::LinkOptions far;
      far.latency_min = far.latency_max = absl::Milliseconds(10);
      world.network().SetDefaults(far);
    }
    Cluster cluster(world, {.size = 3, .durable = durable});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int lost = Other(cluster, leader);
    if (durable) {  // a sync takes 20 ms
      for (int i = 0; i < 3; ++i)
        cluster.machine(i).disk().SetLatency(absl::Milliseconds(20), absl::Milliseconds(20));
    }
    auto port = Caller::Port(cluster, leader);
    Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
    cluster.Kill(lost);
    cluster.machine(lost).disk().Wipe();
    cluster.Start(lost);
    const Index before = cluster.Status(leader).commit;
    bool back = false;
    std::uint64_t sent = 0;
    for (; sent < 100'000 && !back; ++sent) {  // 5,000 a second, each answered within 50 ms
      port->Write(session.Renew(sent + 1));
      world.RunFor(absl::Microseconds(200));
      if (sent % 1000 == 0) back = IsHealthyVoter(cluster, leader, lost);
    }
    EXPECT_TRUE(back) << "not within 20 s and " << cluster.Status(leader).commit - before
                      << " entries: " << cluster.Status(leader).message;
    EXPECT_EQ(cluster.Leader(), leader);
    EXPECT_TRUE(
        world.RunUntil([&] { return IsHealthyVoter(cluster, leader, lost); }, absl::Seconds(5)))
        << "not a voter even after the load ended: " << cluster.Status(leader).message;
  }
}

// A member that lags behind the log gets a snapshot although the log grows meanwhile, by 10 MB a
// second. The log may have 5 MB, and the state has 8 MB. Each round trip takes 20 ms.
TEST(Node, C24_RestartedMemberInstallsASnapshotWhileTheLogGrowsUnderLoad) {
  World world(18);
  testing::LinkOptions far;
  far.latency_min = far.latency_max = absl::Milliseconds(10);
  world.network().SetDefaults(far);
  Cluster cluster(world, {.size = 3, .change = [](MemberOptions& options) {
                            options.snapshot_log_bytes = 640'000;
                            options.log_bytes_max = 5 << 20;
                          }});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  const int lost = Other(cluster, leader);
  auto port = Caller::Port(cluster, leader);
  Session session = OpenSessionOn(*port, absl::Seconds(60), 1);
  const auto write = [&](int i) {
    Command command = session.Acquire(absl::StrCat("k", i), absl::ZeroDuration());
    std::get<AcquireLock>(command.operation).value = std::string(4000, 'v');
    command.acknowledged_through = command.sequence > 1000 ? command.sequence - 1000 : 0;
    return port->Write(command);
  };
  for (int i = 0; i < 2000; ++i) {
    write(i);
    world.RunFor(absl::Milliseconds(1));
  }
  world.RunFor(absl::Seconds(1));
  ASSERT_EQ(cluster.Status(leader).locks, 2000u);
  cluster.Restart(lost);
  bool back = false;
  int refused = 0;
  for (int i = 0; i < 30'000 && !back; ++i) {  // the same locks, so the state stops growing
    write(i % 2000);
    world.RunFor(absl::Microseconds(400));
    if (i % 100 == 0) back = cluster.Logged(lost, "installed the leader's snapshot");
    if (i % 1000 == 0) {
      for (const auto& [id, reply] : port->replies) refused += reply.refusal != Refusal::kNone;
      port->replies.clear();
    }
  }
  EXPECT_TRUE(back) << "not within 12 s, in which " << refused << " writes were refused";
  EXPECT_TRUE(
      world.RunUntil([&] { return IsHealthyVoter(cluster, leader, lost); }, absl::Seconds(5)))
      << "not a voter even after the load ended: " << cluster.Status(leader).message;
}

// One of two in-memory members restarts. The other member commits alone, and answers no client
// until the new incarnation is a voter.
TEST(Node, T17_TwoMemberClusterKeepsItsLockWhenOneRestartsWithoutData) {
  for (const bool the_leader : {false, true}) {
    World world(19);
    Cluster cluster(world, {.size = 2});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int lost = the_leader ? leader : 1 - leader;
    const int left = 1 - lost;
    Session session;
    Revision token = 0;
    {
      auto port = Caller::Port(cluster, leader);
      session = OpenSessionOn(*port, absl::Seconds(30), 1);
      token =
          As<LockGranted>(port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration()))))
              ->token;
    }
    cluster.Restart(lost);
    ASSERT_TRUE(world.RunUntil(
        [&] { return cluster.Leader() == left && IsHealthyVoter(cluster, left, lost); },
        absl::Seconds(20)))
        << cluster.Status(left).message;
    EXPECT_TRUE(cluster.Logged(left, "is lost: a younger incarnation reports it"));
    EXPECT_TRUE(cluster.Logged(left, "clients wait until the lost members are replaced"));
    auto port = Caller::Port(cluster, left);
    const Reply held = port->AwaitReply(port->Read(GetLock{"x"}));
    EXPECT_EQ(As<LockDescription>(held)->holder.token, token);
    // Now the other member restarts.
    ASSERT_TRUE(cluster.AwaitConverged());
    port.reset();
    cluster.Restart(left);
    ASSERT_TRUE(world.RunUntil(
        [&] { return cluster.Leader() == lost && IsHealthyVoter(cluster, lost, left); },
        absl::Seconds(20)))
        << cluster.Status(lost).message;
    auto again = Caller::Port(cluster, lost);
    const Reply still = again->AwaitReply(again->Read(GetLock{"x"}));
    EXPECT_EQ(As<LockDescription>(still)->holder.token, token);
  }
}

TEST(Node, RollingRestartOfMembersWithoutADiskKeepsAllLocks) {
  World world(20);
  Cluster cluster(world);
  cluster.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 20'000; };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  Session session;
  Revision token = 0;
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    session = OpenSessionOn(*port, absl::Seconds(60), 1);
    for (int i = 0; i < 200; ++i) {
      const std::string name = absl::StrCat(i, std::string(400, 'x'));
      token = As<LockGranted>(
                  port->AwaitReply(port->Write(session.Acquire(name, absl::ZeroDuration()))))
                  ->token;
    }
  }
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 3; ++i) {
      cluster.Restart(i);
      ASSERT_TRUE(world.RunUntil(
          [&] { return cluster.Leader() >= 0 && IsHealthyVoter(cluster, cluster.Leader(), i); },
          absl::Seconds(10)))
          << i << ": " << cluster.Status((i + 1) % 3).message;
      ASSERT_TRUE(cluster.AwaitConverged());
      cluster.CheckHashes();
    }
  }
  auto port = Caller::Port(cluster, cluster.Leader());
  const Reply last =
      port->AwaitReply(port->Read(GetLock{absl::StrCat(199, std::string(400, 'x'))}));
  EXPECT_EQ(As<LockDescription>(last)->holder.token, token);
  EXPECT_EQ(cluster.Status(cluster.Leader()).locks, 200u);
}

// Follows docs/operate/operating.md: restart the next member only when `tenure status` says that
// another member may be stopped. The status must not say so while the previous process is still
// starting.
TEST(Node, RollingRestartGuidedByTheStatusLosesNothing) {
  World world(20);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    OpenSessionOn(*port, absl::Seconds(60), 1);
  }
  world.RunFor(absl::Seconds(1));
  const auto may_stop_one = [&] {
    const int leader = cluster.Leader();
    if (leader < 0) return false;
    auto port = Caller::Port(cluster, leader);
    const Reply reply = port->AwaitReply(port->Send({.kind = RequestKind::kStatus}));
    const auto* status = As<ClusterStatus>(reply);
    return status != nullptr && status->may_stop_one;
  };
  const int last = cluster.Leader();
  for (const int i : {Other(cluster, last), 3 - last - Other(cluster, last), last}) {
    ASSERT_TRUE(world.RunUntil(may_stop_one, absl::Seconds(20))) << cluster.Status(last).message;
    cluster.Kill(i);  // `systemctl restart` returns before the new process runs
    world.After(absl::Milliseconds(60), [&cluster, i] { cluster.Start(i); });
    world.RunFor(absl::Milliseconds(20));
  }
  ASSERT_TRUE(world.RunUntil(may_stop_one, absl::Seconds(20)));
  EXPECT_EQ(cluster.Status(cluster.Leader()).sessions, 1u);
}

// The follower must not reuse the answer that the leader gave before the isolation.
TEST(Node, IsolatedFollowerReportsThatNoMemberMayBeStopped) {
  World world(22);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int follower = Other(cluster, cluster.Leader());
  const auto may_stop_one = [&] {
    auto port = Caller::Port(cluster, follower);
    const Reply reply = port->AwaitReply(port->Send({.kind = RequestKind::kStatus}));
    return std::get<ClusterStatus>(reply.result).may_stop_one;
  };
  ASSERT_TRUE(world.RunUntil(may_stop_one, absl::Seconds(10)));
  cluster.Isolate(follower, true);
  EXPECT_FALSE(may_stop_one());
}

TEST(Node, StatusReportsALostMajority) {
  World world(21);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    OpenSessionOn(*port, absl::Seconds(30), 1);
  }
  cluster.Kill(0);
  cluster.Kill(1);
  cluster.Start(0);
  cluster.Start(1);
  ASSERT_TRUE(world.RunUntil(
      [&] { return absl::StrContains(cluster.Status(2).message, "an operator must choose"); },
      absl::Seconds(20)))
      << cluster.Status(2).message;
  EXPECT_EQ(cluster.Leader(), -1);
}

// ---- Operators' changes

TEST(Node, MemberAddedByOneRequestCatchesUpVotesAndCanLead) {
  World world(31);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  Session session;
  Revision token = 0;
  {
    auto port = Caller::Port(cluster, leader);
    session = OpenSessionOn(*port, absl::Seconds(60), 1);
    // Enough that the log is trimmed: the new member needs a snapshot.
    for (int i = 0; i < 500; ++i) {
      const Reply reply = port->AwaitReply(
          port->Write(session.Acquire(absl::StrCat("lock", i), absl::ZeroDuration())));
      token = As<LockGranted>(reply)->token;
    }
    world.RunFor(absl::Seconds(1));
    const int fourth = cluster.AddMachine();
    const std::uint64_t add = port->Change(MemberAction::kAdd, "n4", cluster.address(fourth));
    world.RunFor(absl::Seconds(1));
    EXPECT_FALSE(port->Has(add));  // n4 does not run yet
    cluster.Start(fourth);
    const Reply reply = port->AwaitReply(add, absl::Seconds(20));
    ASSERT_NE(As<ClusterStatus>(reply), nullptr) << reply.message;
    EXPECT_EQ(VotersOf(cluster, leader), (std::vector<std::string>{"n1", "n2", "n3", "n4"}));
    EXPECT_TRUE(cluster.Logged(fourth, "installed the leader's snapshot"));
    // A repeated request succeeds, because the change is done.
    EXPECT_NE(As<ClusterStatus>(port->AwaitReply(
                  port->Change(MemberAction::kAdd, "n4", cluster.address(fourth)))),
              nullptr);
    EXPECT_EQ(port->AwaitReply(port->Change(MemberAction::kAdd, "n4", "elsewhere:1")).code,
              ReplyCode::kInvalid);
    world.RunFor(absl::Seconds(1));  // a new member may not campaign yet (T12)
    EXPECT_EQ(port->AwaitReply(port->Change(MemberAction::kTransfer, "n4")).message, "");
  }
  ASSERT_TRUE(cluster.AwaitConverged());
  EXPECT_EQ(cluster.Leader(), 3);
  cluster.CheckHashes();
  auto port = Caller::Port(cluster, 3);
  const Reply held = port->AwaitReply(port->Read(GetLock{"lock499"}));
  EXPECT_EQ(As<LockDescription>(held)->holder.token, token);
  // An original member restarts without its data and rejoins under the new leader.
  cluster.Restart(0);
  ASSERT_TRUE(world.RunUntil([&] { return IsHealthyVoter(cluster, 3, 0); }, absl::Seconds(10)))
      << cluster.Status(3).message;
}

// The leader crashes during the exchange of incarnations, and forgets the reported loss. Only the
// new incarnation, whose log has the exchange, can still report the old one as lost.
TEST(Node, IncarnationExchangeCompletesAfterItsLeaderCrashes) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    Cluster cluster(world, {.size = 2,
                            .durable = true,
                            .disk_latency_max = absl::Milliseconds(8),
                            .machine_versions = kUnrecordedMedia});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int lost = 1 - leader;
    {
      auto port = Caller::Port(cluster, leader);
      // An open session makes the leader keep appending entries with the cluster time.
      OpenSessionOn(*port, absl::Seconds(60), 1);
    }
    cluster.Kill(lost);
    cluster.machine(lost).disk().Wipe();
    cluster.Start(lost);
    ASSERT_TRUE(
        world.RunUntil([&] { return cluster.Logged(leader, "exchanges"); }, absl::Seconds(30)));
    world.RunFor(world.RandomDuration(absl::ZeroDuration(), absl::Milliseconds(12)));
    cluster.Kill(leader);
    world.RunFor(absl::Seconds(2));
    cluster.Start(leader);
    ASSERT_TRUE(world.RunUntil(
        [&] {
          const int leads = cluster.Leader();
          return leads >= 0 && IsHealthyVoter(cluster, leads, lost);
        },
        absl::Seconds(30)));
    ASSERT_TRUE(cluster.AwaitConverged());
  }
}

// A leader invites a member with a disk, and dies before a committed configuration names that
// member.
class InterruptedAddition : public ::testing::Test {
 protected:
  void SetUp() override {
    ClusterOptions options;
    options.durable = true;
    options.on_send = [this](int from, const Envelope& envelope) {
      const auto* handshake = std::get_if<Handshake>(&envelope.body);
      if (from == fourth_ && handshake != nullptr && std::holds_alternative<Hello>(*handshake))
        ++hellos_;
    };
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    first_ = cluster_->Leader();
    fourth_ = cluster_->AddMachine();
    asker_ = Caller::Port(*cluster_, first_);
    cluster_->Start(fourth_);
    asker_->Change(MemberAction::kAdd, "n4", cluster_->address(fourth_));
    ASSERT_TRUE(world_.RunUntil([&] { return cluster_->Logged(fourth_, "entered cluster"); },
                                absl::Seconds(10)));
    ASSERT_FALSE(cluster_->Logged(first_, "joins as a learner"));
  }
  // Kills the leader and the new member. Another member leads, and the operator repeats the
  // request.
  void ExpectAddedByTheNextLeader() {
    asker_ = nullptr;
    cluster_->Kill(fourth_);
    cluster_->Kill(first_);
    world_.network().MendAll();
    ASSERT_TRUE(world_.RunUntil([&] { return cluster_->Leader() >= 0; }, absl::Seconds(10)));
    hellos_ = 0;
    cluster_->Start(fourth_);
    world_.RunFor(absl::Milliseconds(50));
    hellos_unasked_ = hellos_;
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    const Reply added = port->AwaitReply(
        port->Change(MemberAction::kAdd, "n4", cluster_->address(fourth_)), absl::Seconds(20));
    EXPECT_NE(As<ClusterStatus>(added), nullptr) << added.message;
    EXPECT_EQ(VotersOf(*cluster_, cluster_->Leader()).size(), 4u);
  }

  World world_{40};
  std::optional<Cluster> cluster_;
  int first_ = -1;
  int fourth_ = -1;
  int hellos_ = 0;  // sent by the fourth member
  int hellos_unasked_ = 0;
  std::unique_ptr<Caller> asker_;
};

TEST_F(InterruptedAddition, NextLeaderAddsAMemberThatRestartedBeforeAnyConfigurationNamedIt) {
  ExpectAddedByTheNextLeader();
  EXPECT_GT(hellos_unasked_, 0) << "the restarted member should send Hellos unasked";
}

// The change that names the new member reaches no other follower, and the next leader undoes it.
// The new member's own log names it, so it sends no Hello by itself.
TEST_F(InterruptedAddition, NextLeaderAddsAMemberThatOnlyItsOwnLogNames) {
  for (int i = 0; i < 3; ++i) {
    if (i != first_)
      world_.network().SetLinks(cluster_->address(first_), cluster_->address(i), false);
  }
  const auto is_named = [](const MemberStatus& m) { return m.id.name == "n4" && m.role != "free"; };
  ASSERT_TRUE(world_.RunUntil(
      [&] {
        const ClusterStatus seen = cluster_->Status(fourth_);
        return std::any_of(seen.members.begin(), seen.members.end(), is_named);
      },
      absl::Seconds(5)));
  ExpectAddedByTheNextLeader();
}

// Members are restarted one after the other, each as soon as `status` allows it
// (docs/operate/operating.md). The follower that restarted last may not campaign yet, but the other
// follower may.
TEST(Node, HandOverSkipsAFollowerThatMayNotCampaignYet) {
  for (const bool durable : {true, false}) {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
      SCOPED_TRACE(absl::StrCat(durable, " ", seed));
      World world(seed);
      Cluster cluster(world, {.size = 3, .durable = durable});
      cluster.StartAll();
      ASSERT_TRUE(cluster.AwaitConverged());
      const int leader = cluster.Leader();
      const int restarted = leader == 0 ? 1 : 0;
      world.RunFor(absl::Seconds(1));
      cluster.Restart(restarted);
      ASSERT_TRUE(world.RunUntil([&] { return IsHealthyVoter(cluster, leader, restarted); },
                                 absl::Seconds(10)));
      absl::Status handed = absl::UnknownError("not yet");
      cluster.machine(leader).loop().Post([&] {
        cluster.node(leader).HandOver([&](absl::Status status) { handed = std::move(status); });
      });
      world.RunFor(absl::Seconds(1));
      EXPECT_OK(handed);
    }
  }
}

}  // namespace
}  // namespace tenure::member
