// Members announce their stop (leave or pause) and then stop, one after another. That is how a
// platform such as Kubernetes restarts them, without checking `tenure status`.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "machine/codec.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

class MemberLeaveTest : public ::testing::Test {
 protected:
  void Begin(ClusterOptions options = {}) {
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    session_ = OpenSessionOn(*port, absl::Seconds(60), 1);
    const Reply held = port->AwaitReply(port->Write(session_.Acquire("x", absl::ZeroDuration())));
    ASSERT_NE(As<LockGranted>(held), nullptr);
    token_ = As<LockGranted>(held)->token;
  }

  // Asks as Member::Leave does: retries while there is no leader, and after a change of leader.
  bool Leave(int i, absl::Duration limit = absl::Seconds(10),
             MemberAction how = MemberAction::kLeave) {
    auto port = Caller::Port(*cluster_, i);
    const absl::Duration end = world_.now() + limit;
    while (world_.now() < end) {
      const ClientReply reply =
          port->Await(port->Change(how, cluster_->name(i)), end - world_.now());
      if (reply.id != 0 && reply.refusal == Refusal::kNone) {
        return machine::DecodeReply(reply.reply)->code == ReplyCode::kOk;
      }
      world_.RunFor(absl::Milliseconds(10));
    }
    return false;
  }

  // Checks that the session can be renewed and still has its lock.
  void ExpectHeld() {
    ASSERT_TRUE(cluster_->AwaitLeader());
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    ASSERT_EQ(port->AwaitReply(port->Write(session_.Renew(++renewals_))).code, ReplyCode::kOk);
    const Reply held = port->AwaitReply(port->Read(GetLock{"x"}));
    ASSERT_NE(As<LockDescription>(held), nullptr);
    ASSERT_EQ(As<LockDescription>(held)->holder.token, token_);
  }

  World world_{61};
  std::optional<Cluster> cluster_;
  Session session_;
  Revision token_ = 0;
  std::uint64_t renewals_ = 0;
};

// Stops a member, starts it again, and moves to the next member 0.2 s later.
TEST_F(MemberLeaveTest, QuickRollingRestartWithoutDisksKeepsTheLockIfEachMemberLeavesFirst) {
  for (const int size : {3, 2}) {
    SCOPED_TRACE(size);
    Begin({.size = size});
    for (int step = 0; step < 100; ++step) {
      SCOPED_TRACE(step);
      const int next = size - 1 - step % size;  // the last member first, like a StatefulSet
      ASSERT_TRUE(Leave(next)) << cluster_->Status(next).message;
      cluster_->Kill(next);
      cluster_->Start(next);
      world_.RunFor(absl::Milliseconds(200));
      ASSERT_NO_FATAL_FAILURE(ExpectHeld());
    }
    cluster_->CheckHashes();
    for (int i = 0; i < size; ++i) {
      EXPECT_FALSE(cluster_->Logged(i, "tenure member add"))
          << "the member should rejoin without an operator";
    }
  }
}

// With disks a restart loses no data. But a member that has just started does not vote at once, so
// stopping the next one too early would leave no majority.
TEST_F(MemberLeaveTest, RollingRestartWithDisksKeepsServingIfEachMemberAsksToPauseFirst) {
  for (const int size : {3, 2, 1}) {
    SCOPED_TRACE(size);
    Begin({.size = size, .durable = true});
    for (int step = 0; step < 100; ++step) {
      SCOPED_TRACE(step);
      const int next = size - 1 - step % size;
      ASSERT_TRUE(Leave(next, absl::Seconds(3), MemberAction::kPause));
      ASSERT_NO_FATAL_FAILURE(ExpectHeld());
      cluster_->Kill(next);
      // The other members serve without it, as soon as they have elected a leader.
      ASSERT_TRUE(size < 3 || cluster_->AwaitLeader(absl::Seconds(1)));
      cluster_->Start(next);
    }
    for (int i = 0; i < size; ++i) EXPECT_EQ(VotersOf(*cluster_, i).size(), std::size_t(size));
  }
}

// Two of three members stop for good, one after the other. The remaining members serve throughout.
TEST_F(MemberLeaveTest, LastMemberServesAloneAfterTwoLeaveAndMayLeaveOnlyOnceOneReturns) {
  Begin();
  const int last = cluster_->Leader();
  for (const int gone : {Other(*cluster_, last), 3 - last - Other(*cluster_, last)}) {
    ASSERT_TRUE(Leave(gone));
    cluster_->Kill(gone);
    ASSERT_NO_FATAL_FAILURE(ExpectHeld());
  }
  EXPECT_EQ(VotersOf(*cluster_, last).size(), 1u);
  EXPECT_FALSE(Leave(last)) << "the last member's leave would lose all data";
  // The last member may leave once another member has returned.
  cluster_->Start(Other(*cluster_, last));
  EXPECT_TRUE(Leave(last));
  cluster_->Kill(last);
  ExpectHeld();
}

// The cluster is idle, and the member retries after each second without an answer.
TEST_F(MemberLeaveTest, LeaderWaitsOnlyOnceForAMemberThatHasLeft) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  const int first = Other(*cluster_, cluster_->Leader());
  ASSERT_TRUE(Leave(first));
  cluster_->Kill(first);
  world_.RunFor(absl::Seconds(1));
  const int leader = cluster_->Leader();
  ASSERT_TRUE(Leave(leader, absl::Seconds(4)));
  cluster_->Kill(leader);
  ExpectHeld();
}

TEST_F(MemberLeaveTest, LastMembersLeaveFailsBecauseNoOtherMemberRuns) {
  cluster_.emplace(world_, ClusterOptions{.size = 2});
  cluster_->StartAll();
  ASSERT_TRUE(cluster_->AwaitConverged());
  const int last = cluster_->Leader();
  ASSERT_TRUE(Leave(1 - last));
  cluster_->Kill(1 - last);
  ClientReply reply;
  for (int i = 0; i < 10 && reply.id == 0; ++i) {
    auto port = Caller::Port(*cluster_, last);
    reply = port->Await(port->Change(MemberAction::kLeave, cluster_->name(last)), absl::Seconds(1));
  }
  ASSERT_NE(reply.id, 0u);
  EXPECT_EQ(machine::DecodeReply(reply.reply)->message, "no other member is there");
}

// The leave must drop the dead member from the voters too, or the remaining voters would have no
// majority.
TEST_F(MemberLeaveTest, LeadersLeaveSucceedsWhileAnotherMemberIsDead) {
  Begin();
  cluster_->Kill(Other(*cluster_, cluster_->Leader()));
  const int leader = cluster_->Leader();
  EXPECT_TRUE(Leave(leader));
  cluster_->Kill(leader);
  ExpectHeld();
}

// A member that has just died still looks active to the leader. The leave must not rely on it as a
// remaining voter.
TEST_F(MemberLeaveTest, LeaveDoesNotKeepAJustKilledMemberAsAVoter) {
  Begin();
  const int leader = cluster_->Leader();
  const int dead = Other(*cluster_, leader);
  const int leaving = 3 - leader - dead;
  cluster_->Kill(dead);
  EXPECT_TRUE(Leave(leaving));
  cluster_->Kill(leaving);
  ExpectHeld();
}

// When all members stop, no member remains to take over the data. So no leave has to wait.
TEST_F(MemberLeaveTest, SimultaneousLeavesOfAllMembersAreAnsweredWithinASecond) {
  Begin();
  struct Asking {
    std::unique_ptr<Caller> port;
    std::uint64_t id = 0;
  };
  std::vector<Asking> asking(3);
  const auto ask = [&](int i) {
    asking[i].id = asking[i].port->Change(MemberAction::kLeave, cluster_->name(i));
  };
  for (int i = 0; i < 3; ++i) {
    asking[i].port = Caller::Port(*cluster_, i);
    ask(i);
  }
  const absl::Duration end = world_.now() + absl::Seconds(1);
  int running = 3;
  while (running > 0 && world_.now() < end) {
    world_.RunFor(absl::Milliseconds(1));
    for (int i = 0; i < 3; ++i) {
      if (asking[i].port == nullptr || !asking[i].port->Has(asking[i].id)) continue;
      if (asking[i].port->replies[asking[i].id].refusal != Refusal::kNone) {
        ask(i);  // the leader has changed
        continue;
      }
      asking[i].port.reset();
      cluster_->Kill(i);
      --running;
    }
  }
  EXPECT_EQ(running, 0);
}

TEST_F(MemberLeaveTest, LeaveRequestOnBehalfOfAnotherMemberIsRejected) {
  Begin();
  const int leader = cluster_->Leader();
  auto client = Caller::Connect(*cluster_, world_.AddNode("client"), leader);
  auto port = Caller::Port(*cluster_, leader);
  for (Caller* caller : {client.get(), port.get()}) {
    const Reply refused = caller->AwaitReply(
        caller->Change(MemberAction::kLeave, cluster_->name(Other(*cluster_, leader))));
    EXPECT_EQ(refused.code, ReplyCode::kInvalid);
  }
  EXPECT_EQ(VotersOf(*cluster_, leader).size(), 3u);
}

// Once the status allows a stop, the operator may stop the leader too. Another member must then
// take over at once.
TEST_F(MemberLeaveTest, HandOverSucceedsOnceTheStatusAllowsAMemberToStop) {
  Begin({.durable = true});
  const int leader = cluster_->Leader();
  auto port = Caller::Port(*cluster_, leader);
  const auto may_stop_one = [&] {
    const Reply reply = port->AwaitReply(port->Send({.kind = RequestKind::kStatus}));
    const auto* status = As<ClusterStatus>(reply);
    return status != nullptr && status->may_stop_one;
  };
  for (int i = 0; i < 3; ++i) {
    if (i == leader) continue;
    cluster_->Restart(i);
    ASSERT_TRUE(world_.RunUntil(may_stop_one, absl::Seconds(10)));
  }
  std::optional<absl::Status> handed;
  cluster_->machine(leader).loop().Post([&] {
    cluster_->node(leader).HandOver([&](absl::Status status) { handed = std::move(status); });
  });
  ASSERT_TRUE(world_.RunUntil([&] { return handed.has_value(); }, absl::Milliseconds(100)));
  EXPECT_OK(*handed);
}

TEST_F(MemberLeaveTest, LeaveSucceedsBesideAMemberThatCrashedAgainAsALearner) {
  for (const bool leader_leaves : {false, true}) {
    Begin();
    const int leader = cluster_->Leader();
    const int looping = Other(*cluster_, leader);
    const int leaving = leader_leaves ? leader : 3 - leader - looping;
    cluster_->Restart(looping);
    ASSERT_TRUE(world_.RunUntil([&] { return cluster_->Logged(leader, "joins as a learner"); },
                                absl::Seconds(5)));
    cluster_->Kill(looping);
    ASSERT_TRUE(Leave(leaving));
    for (const int i : {looping, leaving}) cluster_->Restart(i);
    world_.RunFor(absl::Seconds(5));
    ASSERT_NO_FATAL_FAILURE(ExpectHeld());
    EXPECT_TRUE(cluster_->Status(cluster_->Leader()).may_stop_one);
  }
}

TEST_F(MemberLeaveTest, LeaveNeverDemotesAMemberWithADisk) {
  for (const std::uint32_t version : {4, 5}) {
    Begin({.durable = true, .machine_versions = {{0, version}}, .in_memory = {1, 2}});
    cluster_->Kill(0);
    EXPECT_FALSE(Leave(2)) << "one member in memory would acknowledge commands alone";
    EXPECT_EQ(VotersOf(*cluster_, 1).size(), 3u);
    cluster_->Start(0);
    EXPECT_TRUE(Leave(2));
    ASSERT_NO_FATAL_FAILURE(ExpectHeld());
  }
}

}  // namespace
}  // namespace tenure::member
