// Tests of whole clusters of real members, on a simulated network and clock: bootstrap, status,
// leases and cluster time, and failover.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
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

// Renews a session at the current leader every 200 ms, until it is destroyed.
class SessionRenewer {
 public:
  SessionRenewer(Cluster& cluster, VirtualNode& machine, Session session)
      : cluster_(cluster), machine_(machine), session_(std::move(session)) {
    Beat();
  }
  bool ended() const { return ended_; }
  int renewed() const { return renewed_; }
  void Stop() { stopped_ = true; }

 private:
  void Beat() {
    if (stopped_ || ended_) return;
    timer_ =
        machine_.loop().At(machine_.loop().Now() + absl::Milliseconds(200), [this] { Beat(); });
    if (caller_ != nullptr) {
      for (const auto& [id, reply] : caller_->replies) {
        if (reply.refusal != Refusal::kNone) continue;
        const auto decoded = machine::DecodeReply(reply.reply);
        if (decoded.ok() && decoded->code == ReplyCode::kSessionEnded) ended_ = true;
        if (decoded.ok() && decoded->code == ReplyCode::kOk) ++renewed_;
      }
      caller_->replies.clear();
    }
    const int leader = cluster_.Leader();
    if (leader < 0) return;
    if (leader != at_ || caller_ == nullptr || caller_->closed) {
      caller_ = Caller::Connect(cluster_, machine_, leader);
      at_ = leader;
    }
    caller_->Write(session_.Renew(++attempt_));
  }

  Cluster& cluster_;
  VirtualNode& machine_;
  Session session_;
  std::unique_ptr<Caller> caller_;
  int at_ = -1;
  std::uint64_t attempt_ = 0;
  int renewed_ = 0;
  bool ended_ = false;
  bool stopped_ = false;
  TimerHandle timer_;
};

TEST(Node, BootstrapsUnderLossDuplicationReorderingAndRestarts) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    World world(seed);
    LinkOptions bad;
    bad.loss = 0.2;
    bad.duplication = 0.1;
    bad.reordering = 0.2;
    bad.latency_max = absl::Milliseconds(20);
    world.network().SetDefaults(bad);
    const int size = 1 + static_cast<int>(seed % 5);
    Cluster cluster(world, {.size = size});
    for (int i = 0; i < size; ++i) {
      cluster.Start(i);
      world.RunFor(world.RandomDuration(absl::ZeroDuration(), absl::Milliseconds(50)));
    }
    // Restarts one member, but only before n1 and n2 have entered a cluster. Clusters of one or two
    // are left alone, because they may be unable to continue without that member.
    if (size > 2 && seed % 3 == 0 && cluster.Status(0).cluster.empty() &&
        cluster.Status(1).cluster.empty()) {
      cluster.Restart(static_cast<int>(seed % static_cast<std::uint64_t>(size)));
    }
    ASSERT_TRUE(cluster.AwaitLeader(absl::Seconds(60))) << seed;
  }
}

TEST(Node, MemberWithoutAClusterReportsWhichMembersItWaitsFor) {
  World world(1);
  Cluster cluster(world);
  cluster.Start(0);
  cluster.Start(2);
  world.RunFor(absl::Seconds(3));
  const ClusterStatus status = cluster.Status(0);
  EXPECT_TRUE(status.cluster.empty());
  EXPECT_EQ(status.message, "waiting for n2 to start");
  EXPECT_THAT(cluster.log(0), ::testing::Contains("n1: waiting for n2 to start"));
  ASSERT_EQ(status.members.size(), 3u);
  EXPECT_EQ(status.members[0].role, "free");
  EXPECT_TRUE(status.members[2].reachable);
  EXPECT_FALSE(status.members[1].reachable);
  auto port = Caller::Port(cluster, 0);
  const ClientReply refused = port->Await(port->Write(Session{}.Open(absl::Seconds(10))));
  EXPECT_EQ(refused.refusal, Refusal::kNotLeader);
  EXPECT_EQ(refused.message, "waiting for n2 to start");
  EXPECT_NE(As<ClusterStatus>(port->AwaitReply(port->Send({.kind = RequestKind::kStatus}))),
            nullptr);
  cluster.Start(1);
  EXPECT_TRUE(cluster.AwaitLeader(absl::Seconds(20)));
}

// Starts all members, and returns the leader once any one member may be stopped.
int StartUntilOneMayStop(World& world, Cluster& cluster) {
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitConverged());
  world.RunFor(absl::Seconds(1));
  return cluster.Leader();
}

TEST(Node, StatusReportsAMemberThatDoesNotAnswer) {
  World world(2);
  Cluster cluster(world);
  const int leader = StartUntilOneMayStop(world, cluster);
  ClusterStatus status = cluster.Status(leader);
  EXPECT_TRUE(status.may_stop_one);
  EXPECT_EQ(status.message, "");
  EXPECT_GT(status.revision, 0u);
  cluster.Kill(Other(cluster, leader));
  world.RunFor(absl::Seconds(2));
  status = cluster.Status(leader);
  EXPECT_FALSE(status.may_stop_one);
  EXPECT_TRUE(absl::StrContains(status.message, "does not answer"));
}

// A health probe may ask any member.
TEST(Node, FollowerReportsWhetherAMemberMayBeStopped) {
  World world(2);
  Cluster cluster(world);
  const int leader = StartUntilOneMayStop(world, cluster);
  const int follower = Other(cluster, leader);
  auto port = Caller::Port(cluster, follower);
  const auto may_stop_one = [&] {
    const Reply reply = port->AwaitReply(port->Send({.kind = RequestKind::kStatus}));
    EXPECT_EQ(std::get<ClusterStatus>(reply.result).answered_by.name, cluster.name(follower));
    return std::get<ClusterStatus>(reply.result).may_stop_one;
  };
  EXPECT_TRUE(may_stop_one());
  cluster.Kill(3 - leader - follower);
  world.RunFor(absl::Seconds(2));
  EXPECT_FALSE(may_stop_one());
  // The follower also reports that no member may be stopped when the leader does not answer.
  cluster.Kill(leader);
  EXPECT_FALSE(may_stop_one());
}

// A leader that is cut off answers no read.
TEST(Node, T8_IsolatedLeaderNeverReportsASessionAsEnded) {
  World world(6);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  cluster.Isolate(leader, true);
  // The isolated member still believes that it leads. It must not report an unknown session as
  // ended.
  const std::uint64_t listen = port->Listen(12345);
  const std::uint64_t renew = port->Write(Session{.id = 12345}.Renew(1));
  EXPECT_EQ(port->Await(listen).refusal, Refusal::kNotLeader);
  EXPECT_EQ(port->Await(renew).refusal, Refusal::kUncertain);
  EXPECT_TRUE(port->events.empty());
  cluster.Isolate(leader, false);
  ASSERT_TRUE(cluster.AwaitConverged());
  auto now = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(now->AwaitReply(now->Write(Session{.id = 12345}.Renew(1))).code,
            ReplyCode::kSessionEnded);
  now->Await(now->Listen(12345));
  ASSERT_TRUE(world.RunUntil([&] { return !now->events.empty(); }, absl::Seconds(1)));
  EXPECT_NE(std::get_if<SessionEndedEvent>(&now->events[0].body), nullptr);
}

// A leader that resumes after a long pause must not count the pause against the leases and end
// them.
TEST(Node, L1_PausedLeaderThatResumesEndsNoSession) {
  World world(7);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int old = cluster.Leader();
  Session session;
  {
    auto port = Caller::Port(cluster, old);
    session = OpenSessionOn(*port, absl::Seconds(3), 1);
  }
  VirtualNode& machine = world.AddNode("client");
  SessionRenewer renewer(cluster, machine, session);
  world.RunFor(absl::Seconds(1));
  cluster.machine(old).Pause();
  world.RunFor(absl::Seconds(30));
  cluster.machine(old).Resume();
  world.RunFor(absl::Seconds(5));
  EXPECT_FALSE(renewer.ended());
  EXPECT_GT(renewer.renewed(), 50);
  cluster.CheckHashes();
}

// All members are paused for an hour. That hour must not count against a lease of five seconds.
TEST(Node, L1_OutageOfTheWholeClusterEndsNoSession) {
  World world(8);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  const Session session = OpenSessionOn(*port, absl::Seconds(5), 1);
  for (int i = 0; i < 3; ++i) cluster.machine(i).Pause();
  world.RunFor(absl::Hours(1));
  for (int i = 0; i < 3; ++i) cluster.machine(i).Resume();
  world.RunFor(absl::Milliseconds(1));  // the members notice the pause
  ASSERT_TRUE(cluster.AwaitConverged());
  auto now = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(now->AwaitReply(now->Write(session.Renew(1))).code, ReplyCode::kOk);
}

// Changes of leader must neither renew a dead holder's lease nor delay its end without bound.
TEST(Node, L2_T6_DeadHoldersSessionEndsDespiteFrequentLeaderChanges) {
  World world(9);
  Cluster cluster(world, {.size = 3, .durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  Session session;
  {
    auto port = Caller::Port(cluster, cluster.Leader());
    session = OpenSessionOn(*port, absl::Seconds(5), 1);  // and never renews it
  }
  const absl::Duration begin = world.now();
  absl::Duration leaderless = absl::ZeroDuration();
  int changes = 0;
  while (world.now() - begin < absl::Seconds(60)) {
    const int leader = cluster.Leader();
    ASSERT_GE(leader, 0);
    if (cluster.Status(leader).sessions == 0) break;
    world.RunFor(absl::Milliseconds(700));
    const absl::Duration gone = world.now();
    cluster.machine(leader).Pause();
    ASSERT_TRUE(world.RunUntil(
        [&] {
          return cluster.Leader() >= 0 && cluster.Leader() != leader &&
                 cluster.Status(cluster.Leader()).applied ==
                     cluster.Status(cluster.Leader()).commit;
        },
        absl::Seconds(5)));
    cluster.machine(leader).Resume();
    leaderless += world.now() - gone;
    ++changes;
  }
  EXPECT_GE(changes, 3);
  EXPECT_EQ(cluster.Status(cluster.Leader()).sessions, 0u);
  // The bound is the sum of four parts: the TTL stretched by the clock drift, the time without a
  // committing leader, 400 ms for each change of leader, and one round of the loop above.
  EXPECT_LE(world.now() - begin, absl::Seconds(5.1) + leaderless +
                                     changes * absl::Milliseconds(400) + absl::Seconds(1.5));
}

// A change of leader must not drop locks that clients hold.
TEST(Node, L3_LeaderChangeKeepsLocks) {
  World world(10);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int old = cluster.Leader();
  Session session;
  Revision token = 0;
  {
    auto port = Caller::Port(cluster, old);
    session = OpenSessionOn(*port, absl::Seconds(20), 1);
    token =
        As<LockGranted>(port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration()))))
            ->token;
  }
  cluster.Kill(old);
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  const Reply reply = port->AwaitReply(port->Read(GetLock{"x"}));
  ASSERT_NE(As<LockDescription>(reply), nullptr);
  EXPECT_EQ(As<LockDescription>(reply)->holder.session, session.id);
  EXPECT_EQ(As<LockDescription>(reply)->holder.token, token);
}

// A wall clock that jumps by an hour must neither end leases nor keep them.
TEST(Node, L4_WallClockJumpsDoNotAffectLeases) {
  World world(11);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  Session held;
  Session left;
  auto port = Caller::Port(cluster, cluster.Leader());
  held = OpenSessionOn(*port, absl::Seconds(10), 1);
  left = OpenSessionOn(*port, absl::Seconds(2), 2);
  cluster.options().wall_clock += absl::Hours(1);
  world.RunFor(absl::Seconds(1));
  EXPECT_EQ(port->AwaitReply(port->Write(held.Renew(1))).code, ReplyCode::kOk);
  cluster.options().wall_clock -= absl::Hours(48);
  world.RunFor(absl::Seconds(2));
  EXPECT_EQ(port->AwaitReply(port->Write(left.Renew(1))).code, ReplyCode::kSessionEnded);
}

// After an idle hour, a change of leader must not add that hour at once.
TEST(Node, T1_IdleHourIsNotAddedToClusterTimeAfterALeaderChange) {
  World world(12);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  // No deadline is pending, so the leader sends only heartbeats.
  world.RunFor(testing::kSanitized ? absl::Minutes(10) : absl::Hours(1));
  const int old = cluster.Leader();
  auto port = Caller::Port(cluster, old);
  const std::int64_t before = cluster.Status(old).cluster_time_ns;
  const Session session = OpenSessionOn(*port, absl::Seconds(2), 1);
  EXPECT_LE(cluster.Status(old).cluster_time_ns - before,
            absl::ToInt64Nanoseconds(absl::Milliseconds(300)));
  cluster.machine(old).Pause();
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0 && cluster.Leader() != old; },
                             absl::Seconds(5)));
  auto next = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(next->AwaitReply(next->Write(session.Renew(1))).code, ReplyCode::kOk);
  cluster.machine(old).Resume();
}

// Pauses a leader in the middle of a turn, after it has handled its peers' messages and before it
// admits commands. If it had read its clock before the pause, it would stamp renewals too early.
struct PauseWithinTurn final : NodeObserver {
  void OnStep(const ClusterId&, const raft::Core& core, const raft::Output& output) override {
    if (machine == nullptr || core.role() != raft::Role::kLeader) return;
    if (output.proposed.has_value()) {
      stamp_ns = core.last_stamp_ns();
      machine = nullptr;
    } else if (!std::exchange(paused, true)) {
      for (const testing::Clock clock : {testing::Clock::kBoottime, testing::Clock::kMonotonicRaw})
        machine->JumpClock(clock, absl::Milliseconds(100));
    }
  }
  void OnApplied(const ClusterId&, const raft::Entry&, absl::Span<const Command>,
                 const machine::Applied&, const machine::Machine&) override {}

  testing::VirtualNode* machine = nullptr;
  bool paused = false;
  std::int64_t stamp_ns = 0;  // the stamp of the first entry proposed once `machine` is set
};

TEST(Node, T2_EntryStampIncludesAPauseWithinTheTurnThatAdmitsItsCommand) {
  World world(13);
  PauseWithinTurn pause;
  Cluster cluster(world, {.observer = &pause});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(2), 1);
  port->AwaitReply(port->Write(session.Renew(0)));
  const std::int64_t before = cluster.Status(leader).cluster_time_ns;
  // A due heartbeat and a renewal fall into the same turn.
  cluster.machine(leader).Pause();
  const std::uint64_t renewal = port->Write(session.Renew(1));
  world.RunFor(absl::Milliseconds(110));
  pause.machine = &cluster.machine(leader);
  cluster.machine(leader).Resume();
  EXPECT_EQ(port->AwaitReply(renewal).code, ReplyCode::kOk);
  ASSERT_TRUE(pause.paused);
  // Without the pause within the turn, the difference would be 110 ms.
  EXPECT_GE(pause.stamp_ns - before, absl::ToInt64Nanoseconds(absl::Milliseconds(200)));
}

TEST(Node, T3_ReplyToARenewalEchoesTheRenewalsNumber) {
  World world(14);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  const Session session = OpenSessionOn(*port, absl::Seconds(10), 1);
  const std::uint64_t first = port->Write(session.Renew(41));
  const std::uint64_t second = port->Write(session.Renew(42));
  const Reply one = port->AwaitReply(first);
  const Reply two = port->AwaitReply(second);
  ASSERT_NE(As<SessionRenewed>(one), nullptr);
  ASSERT_NE(As<SessionRenewed>(two), nullptr);
  EXPECT_EQ(As<SessionRenewed>(one)->attempt, 41u);
  EXPECT_EQ(As<SessionRenewed>(two)->attempt, 42u);
}

// An entry with a renewal can be committed after the session has expired. The reply must then
// report the expiry.
TEST(Node, T4_RenewalAppliedAfterExpiryReportsSessionEnded) {
  World world(15);
  Cluster cluster(world, {.size = 1});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitLeader());
  auto port = Caller::Port(cluster, 0);
  const Session session = OpenSessionOn(*port, absl::Seconds(1), 1);
  world.RunFor(absl::Milliseconds(950));
  const std::uint64_t renewal = port->Write(session.Renew(1));
  cluster.machine(0).Pause();  // so the renewal's entry is stamped after the lease's end
  world.RunFor(absl::Milliseconds(200));
  cluster.machine(0).Resume();
  EXPECT_EQ(port->AwaitReply(renewal).code, ReplyCode::kSessionEnded);
}

// When the followers' disks stall, cluster time must stop while a renewal waits to be committed.
TEST(Node, T7_StalledFollowerDisksEndNoSession) {
  World world(16);
  Cluster cluster(world, {.size = 3, .durable = true, .disk_latency_max = absl::Milliseconds(2)});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  const Session session = OpenSessionOn(*port, absl::Seconds(3), 1);
  for (int i = 0; i < 3; ++i) {
    if (i != leader) cluster.machine(i).disk().Stall();
  }
  port->Write(session.Renew(1));
  world.RunFor(absl::Seconds(20));
  for (int i = 0; i < 3; ++i) cluster.machine(i).disk().Resume();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto now = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(now->AwaitReply(now->Write(session.Renew(2))).code, ReplyCode::kOk);
}

// A cluster that lost its data must not grant a lock whose earlier holder still believes in its
// lease.
TEST(Node, T10_NewClusterDelaysGrantsForTheMaximumTtl) {
  World world(17);
  Cluster cluster(world, {.size = 3, .assert_new = false});
  cluster.options().change = [](MemberOptions& options) { options.ttl_max = absl::Seconds(5); };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int leader = cluster.Leader();
  auto port = Caller::Port(cluster, leader);
  Session session = OpenSessionOn(*port, absl::Seconds(5), 1);
  port->Await(port->Listen(session.id));
  const absl::Duration begin = world.now();
  const Reply queued =
      port->AwaitReply(port->Write(session.Acquire("x", absl::InfiniteDuration())));
  ASSERT_NE(As<LockQueued>(queued), nullptr);
  EXPECT_GT(As<LockQueued>(queued)->held_back_ns, 0);
  EXPECT_TRUE(absl::StrContains(cluster.Status(leader).message, "grants nothing"));
  std::uint64_t attempt = 0;
  while (port->events.empty() && world.now() - begin < absl::Seconds(10)) {
    port->AwaitReply(port->Write(session.Renew(++attempt)));
    world.RunFor(absl::Milliseconds(100));
  }
  ASSERT_FALSE(port->events.empty());
  EXPECT_NE(std::get_if<LockGrantedEvent>(&port->events[0].body), nullptr);
  EXPECT_GE(world.now() - begin, absl::Seconds(4));
}

TEST(Node, RestartedMemberDoesNotLogAFinishedGrantDelay) {
  World world(18);
  Cluster cluster(world, {.size = 3, .durable = true, .assert_new = false});
  cluster.options().change = [](MemberOptions& options) { options.ttl_max = absl::Seconds(5); };
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  EXPECT_TRUE(cluster.Logged(cluster.Leader(), "grants nothing for another 6s"));
  world.RunFor(absl::Seconds(10));
  const int restarted = Other(cluster, cluster.Leader());
  const auto count_logged = [&] {
    const std::vector<std::string>& log = cluster.log(restarted);
    return std::count_if(log.begin(), log.end(), [](const std::string& line) {
      return absl::StrContains(line, "grants nothing");
    });
  };
  const auto before = count_logged();
  cluster.Restart(restarted);
  ASSERT_TRUE(cluster.AwaitConverged());
  world.RunFor(absl::Seconds(3));
  EXPECT_EQ(count_logged(), before);
}

// A restarted member may have promised its leader not to vote, and has to keep that promise.
TEST(Node, T12_RestartedMemberDoesNotVoteForAnElectionTimeout) {
  World world(19);
  Cluster cluster(world, {.size = 3, .durable = true});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  for (int i = 0; i < 3; ++i) cluster.Kill(i);
  const absl::Duration begin = world.now();
  cluster.StartAll();
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0; }, absl::Seconds(10)));
  EXPECT_GE(world.now() - begin, absl::Milliseconds(600));
  EXPECT_LE(world.now() - begin, absl::Seconds(3));
}

TEST(Node, EventsAreReplayedAfterAFailOver) {
  World world(27);
  Cluster cluster(world);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  const int old = cluster.Leader();
  Session a;
  Session b;
  Sequence wait = 0;
  {
    auto port = Caller::Port(cluster, old);
    a = OpenSessionOn(*port, absl::Seconds(30), 1);
    b = OpenSessionOn(*port, absl::Seconds(30), 2);
    const Reply granted = port->AwaitReply(port->Write(a.Acquire("x", absl::ZeroDuration())));
    port->AwaitReply(port->Write(b.Acquire("x", absl::InfiniteDuration())));
    wait = b.last;
    port->AwaitReply(port->Write(a.Release("x", As<LockGranted>(granted)->token)));
  }
  cluster.Kill(old);
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  EXPECT_EQ(port->Await(port->Listen(b.id)).refusal, Refusal::kNone);
  ASSERT_TRUE(world.RunUntil([&] { return !port->events.empty(); }, absl::Seconds(1)));
  const LockGrantedEvent* event = std::get_if<LockGrantedEvent>(&port->events[0].body);
  ASSERT_NE(event, nullptr);
  EXPECT_EQ(event->acquire, wait);
  // Events that the client has seen are not sent again.
  auto again = Caller::Port(cluster, cluster.Leader());
  again->Await(again->Listen(b.id, port->events[0].revision));
  world.RunFor(absl::Milliseconds(100));
  EXPECT_TRUE(again->events.empty());
}

TEST(Node, RetryAcrossAFailoverTakesEffectOnce) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    World world(100 + seed);
    Cluster cluster(world);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int old = cluster.Leader();
    auto port = Caller::Port(cluster, old);
    Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
    const Command acquire = session.Acquire("x", absl::ZeroDuration());
    port->Write(acquire);
    world.RunFor(world.RandomDuration(absl::ZeroDuration(),
                                      absl::Milliseconds(2)));  // the acquire may be applied or not
    cluster.machine(old).Pause();
    ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() >= 0 && cluster.Leader() != old; },
                               absl::Seconds(5)));
    auto next = Caller::Port(cluster, cluster.Leader());
    const Reply first = next->AwaitReply(next->Write(acquire));
    const Reply second = next->AwaitReply(next->Write(acquire));
    ASSERT_NE(As<LockGranted>(first), nullptr);
    ASSERT_NE(As<LockGranted>(second), nullptr);
    EXPECT_EQ(As<LockGranted>(first)->token, As<LockGranted>(second)->token);
    cluster.machine(old).Resume();
    world.RunFor(absl::Seconds(2));
    cluster.CheckHashes();
  }
}

TEST(Node, StatusNamesAMemberWithADifferentClusterList) {
  World world(30);
  Cluster cluster(world, {.size = 2});
  cluster.Start(0);
  cluster.options().change = [](MemberOptions& options) {
    options.cluster = "n1=n1:1,n2=n2:1,n3=n3:1";
  };
  cluster.Start(1);
  world.RunFor(absl::Seconds(1));
  EXPECT_TRUE(absl::StrContains(cluster.Status(0).message, "n2 was started with another"))
      << cluster.Status(0).message;
}

TEST(Node, PortGetsNoMessageAfterStop) {
  World world(31);
  Cluster cluster(world, {.size = 3});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitConverged());
  auto port = Caller::Port(cluster, cluster.Leader());
  port->Write(Session{}.Open(absl::Seconds(5)));
  cluster.node(cluster.Leader()).Stop();
  const std::size_t messages = port->messages;
  world.RunFor(absl::Seconds(1));
  EXPECT_EQ(port->messages, messages);
}

}  // namespace
}  // namespace tenure::member
