// When a majority is permanently lost, an operator can begin a new cluster from one member's data.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "machine/core.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using testing::World;

std::uint64_t AskToRecover(Caller& caller, absl::string_view name,
                           std::vector<std::string> lost = {}, bool assert_new = false) {
  ChangeMembers change;
  change.action = MemberAction::kRecover;
  change.name = std::string(name);
  change.lost = std::move(lost);
  change.assert_new = assert_new;
  Command command;
  command.operation = std::move(change);
  return caller.Send({.kind = RequestKind::kMember, .command = machine::EncodeCommand(command)});
}

Command InSession(Session& session, Operation operation) {
  Command command;
  command.session = session.id;
  command.key = session.key;
  command.sequence = ++session.last;
  command.operation = std::move(operation);
  return command;
}

// The fixture's cluster has one held lock and one finished idempotent operation. A recovery must
// keep the operation's outcome, and end the hold.
class Recover : public ::testing::Test {
 protected:
  void Begin(bool durable) {
    cluster_.reset();
    world_.emplace(31);
    ClusterOptions options;
    options.durable = durable;
    options.on_send = [this](int, const Envelope& sent) { Watch(sent); };
    cluster_.emplace(*world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    first_ = cluster_->Status(0).cluster;
    leader_ = cluster_->Leader();
    survivor_ = Other(*cluster_, leader_);
    third_ = Other(*cluster_, survivor_);
    const auto caller = Caller::Port(*cluster_, leader_);
    session_ = OpenSessionOn(*caller, absl::Seconds(30), 1);
    const Reply granted =
        caller->AwaitReply(caller->Write(session_.Acquire("door", absl::ZeroDuration())));
    ASSERT_NE(As<LockGranted>(granted), nullptr) << granted.message;
    token_ = As<LockGranted>(granted)->token;
    const Reply started =
        caller->AwaitReply(caller->Write(InSession(session_, tenure::Begin{.key = "order"})));
    ASSERT_NE(As<AttemptStarted>(started), nullptr) << started.message;
    const Reply finished = caller->AwaitReply(
        caller->Write(InSession(session_, FinishAttempt{.key = "order",
                                                        .token = As<AttemptStarted>(started)->token,
                                                        .response = "receipt 7"})));
    ASSERT_NE(As<AttemptFinished>(finished), nullptr) << finished.message;
  }
  // Sets `other_cluster_announced_` and `inherited_index_` from the handshakes that members send.
  void Watch(const Envelope& sent) {
    const auto* handshake = std::get_if<Handshake>(&sent.body);
    other_cluster_announced_ |=
        handshake != nullptr && !sent.cluster.empty() && sent.cluster != first_;
    const auto* call = handshake == nullptr ? nullptr : std::get_if<BootstrapPropose>(handshake);
    if (call == nullptr || call->first.configuration == nullptr) return;
    const std::vector<raft::Ancestor>& ancestors = call->first.configuration->line;
    if (!ancestors.empty()) inherited_index_ = ancestors.back().index;
  }
  // Asks member `i` to recover, and returns its reply.
  Reply Answer(int i, std::vector<std::string> lost = {}, bool assert_new = false) {
    const auto caller = Caller::Port(*cluster_, i);
    return caller->AwaitReply(
        AskToRecover(*caller, cluster_->name(i), std::move(lost), assert_new));
  }
  // Runs until both restarted members have joined the earlier cluster, and that has no leader.
  bool AwaitCopies() {
    return world_->RunUntil(
        [&] {
          return cluster_->Status(leader_).cluster == first_ &&
                 cluster_->Status(third_).cluster == first_ && cluster_->Leader() < 0;
        },
        absl::Seconds(10));
  }
  std::string OutcomeAt(int i) {
    const auto caller = Caller::Port(*cluster_, i);
    const Reply reply = caller->AwaitReply(caller->Read(GetOperation{.key = "order"}));
    const auto* description = As<OperationDescription>(reply);
    return description == nullptr ? reply.message : description->response;
  }
  // Counts the voters that are neither lost nor learners.
  int Voters() const {
    const int leader = cluster_->Leader();
    if (leader < 0) return 0;
    const std::vector<MemberStatus> members = cluster_->Status(leader).members;
    return static_cast<int>(
        std::count_if(members.begin(), members.end(), [](const MemberStatus& member) {
          return member.role == "leader" || member.role == "follower";
        }));
  }
  bool AwaitVoters(int count) {
    return world_->RunUntil([&] { return Voters() == count; }, absl::Seconds(20)) &&
           cluster_->AwaitConverged();
  }

  std::optional<World> world_;
  std::optional<Cluster> cluster_;
  ClusterId first_;
  Session session_;
  Revision token_ = 0;
  // From the last probe: the log index up to which the recovered cluster inherits the old log.
  Index inherited_index_ = 0;
  bool other_cluster_announced_ = false;  // a handshake named a cluster other than `first_`
  int leader_ = -1;
  int survivor_ = -1;
  int third_ = -1;
};

TEST_F(Recover, SurvivorsDataBeginsANewClusterThatTheOthersJoin) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  cluster_->Restart(leader_);
  cluster_->Restart(third_);
  const std::string name = cluster_->name(survivor_);
  ASSERT_TRUE(world_->RunUntil(
      [&] {
        return absl::StrContains(cluster_->Status(survivor_).message,
                                 "tenure member recover " + name);
      },
      absl::Seconds(10)))
      << cluster_->Status(survivor_).message;

  cluster_->options().wall_clock -= absl::Hours(1);  // so the tokens cannot come from the clock
  const Reply recovered = Answer(survivor_);
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  const ClusterId second = cluster_->Status(survivor_).cluster;
  EXPECT_NE(second, first_);
  // The others join without any further command.
  ASSERT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
  for (int i = 0; i < 3; ++i) EXPECT_EQ(cluster_->Status(i).cluster, second);
  cluster_->CheckHashes();
  EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");

  // The holder's session has ended. Another session gets the lock, but only after every lease that
  // the lost majority may have granted has expired.
  const auto caller = Caller::Port(*cluster_, cluster_->Leader());
  const Reply renewed = caller->AwaitReply(caller->Write(session_.Renew(1)));
  EXPECT_EQ(renewed.code, ReplyCode::kSessionEnded) << renewed.message;
  Session next = OpenSessionOn(*caller, absl::Seconds(50), 2);
  const absl::Duration asked = world_->now();
  caller->Listen(next.id);
  const Reply queued =
      caller->AwaitReply(caller->Write(next.Acquire("door", absl::InfiniteDuration())));
  ASSERT_NE(As<LockQueued>(queued), nullptr) << queued.message;
  for (int i = 0; caller->events.empty() && i < 12; ++i) {
    caller->AwaitReply(caller->Write(next.Renew(static_cast<std::uint64_t>(i) + 1)));
    world_->RunFor(absl::Seconds(10));
  }
  ASSERT_FALSE(caller->events.empty());
  const auto* granted = std::get_if<LockGrantedEvent>(&caller->events.front().body);
  ASSERT_NE(granted, nullptr);
  EXPECT_GT(granted->token, token_ + (Revision{1} << 32));
  EXPECT_GT(world_->now() - asked, absl::Seconds(30));
}

// The leader invited the restarted members before it stepped down. So they have a copy of the
// earlier cluster's log.
TEST_F(Recover, MembersThatRejoinedTheOldClusterJoinTheRecoveredOne) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  std::swap(survivor_, leader_);
  cluster_->Restart(leader_);
  cluster_->Restart(third_);
  ASSERT_TRUE(AwaitCopies());
  const Reply recovered = Answer(survivor_);
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  EXPECT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(cluster_->Status(i).cluster, cluster_->Status(survivor_).cluster);
  EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");
  cluster_->CheckHashes();
}

// The status of every member recommends the same member. If all members are asked to recover,
// together or in turn, only one of them does.
TEST_F(Recover, RequestsToSeveralMembersBeginOnlyOneCluster) {
  for (const bool at_once : {true, false}) {
    SCOPED_TRACE(at_once);
    ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
    std::swap(survivor_, leader_);
    cluster_->Restart(leader_);
    cluster_->Restart(third_);
    ASSERT_TRUE(AwaitCopies());
    const auto advised = [this] {
      std::set<std::string> names;
      for (int i = 0; i < 3; ++i) {
        const std::string message = cluster_->Status(i).message;
        const std::size_t at = message.find("member recover n");
        if (at != std::string::npos) names.insert(message.substr(at, 16 + 1));
      }
      return names;
    };
    EXPECT_TRUE(world_->RunUntil([&] { return !advised().empty(); }, absl::Seconds(5)));
    world_->RunFor(absl::Seconds(1));
    EXPECT_EQ(advised().size(), 1u);

    std::vector<std::unique_ptr<Caller>> callers;
    std::vector<std::uint64_t> asked;
    for (int i = 2; i >= 0; --i) {
      callers.push_back(Caller::Port(*cluster_, i));
      asked.push_back(AskToRecover(*callers.back(), cluster_->name(i)));
      if (!at_once) callers.back()->AwaitReply(asked.back(), absl::Seconds(20));
    }
    int begun = 0;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      const Reply reply = callers[i]->AwaitReply(asked[i], absl::Seconds(20));
      if (reply.code == ReplyCode::kOk) {
        ++begun;
      } else {
        EXPECT_TRUE(absl::StrContains(reply.message, "by itself") ||
                    absl::StrContains(reply.message, "leads") ||
                    absl::StrContains(reply.message, "has nothing"))
            << reply.message;
      }
    }
    EXPECT_EQ(begun, 1);
    ASSERT_TRUE(AwaitVoters(3));
    for (int i = 1; i < 3; ++i) EXPECT_EQ(cluster_->Status(i).cluster, cluster_->Status(0).cluster);
  }
}

// The others may return before or after the recovery, with or without their data.
TEST_F(Recover, OtherMembersRejoinWithoutAnOperator) {
  for (const bool durable : {false, true}) {
    for (const bool leader_kept : {false, true}) {
      for (const bool before : {false, true}) {
        SCOPED_TRACE(::testing::Message() << "durable " << durable << ", leader kept "
                                          << leader_kept << ", back before " << before);
        ASSERT_NO_FATAL_FAILURE(Begin(durable));
        ASSERT_TRUE(cluster_->AwaitConverged());
        if (leader_kept) std::swap(survivor_, leader_);
        cluster_->Kill(leader_);
        cluster_->Kill(third_);
        if (before && durable) cluster_->machine(third_).disk().Wipe();
        if (before) cluster_->Start(third_);
        world_->RunFor(absl::Seconds(2));
        const Reply recovered =
            Answer(survivor_, {cluster_->name(leader_), cluster_->name(third_)});
        ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
        cluster_->Start(leader_);
        if (!before) cluster_->Start(third_);
        ASSERT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
        EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");
        cluster_->CheckHashes();
        // All members stay in the new cluster, also after a restart.
        const ClusterId second = cluster_->Status(survivor_).cluster;
        if (durable) {
          for (int i = 0; i < 3; ++i) cluster_->Kill(i);
          for (int i = 0; i < 3; ++i) cluster_->Start(i);
          ASSERT_TRUE(cluster_->AwaitConverged());
        }
        for (int i = 0; i < 3; ++i) EXPECT_EQ(cluster_->Status(i).cluster, second);
      }
    }
  }
}

// The operators wrongly declared members lost. So two clusters run, and grant the same lock.
TEST_F(Recover, ClustersRecoveredOnBothSidesOfAPartitionIssueDistinctTokensAndWarn) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  std::set<Revision> tokens;
  std::set<ClusterId> clusters;
  for (int i = 0; i < 3; ++i) cluster_->Isolate(i, true);
  world_->RunFor(absl::Seconds(2));
  for (const int i : {survivor_, third_}) {
    std::vector<std::string> lost;
    for (int other = 0; other < 3; ++other) {
      if (other != i) lost.push_back(cluster_->name(other));
    }
    const Reply recovered = Answer(i, lost, /*assert_new=*/true);
    ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
    clusters.insert(cluster_->Status(i).cluster);
    const auto caller = Caller::Port(*cluster_, i);
    Session session = OpenSessionOn(*caller, absl::Seconds(30), 9);
    for (int turn = 0; turn < 50; ++turn) {
      const Reply granted =
          caller->AwaitReply(caller->Write(session.Acquire("door", absl::ZeroDuration())));
      ASSERT_NE(As<LockGranted>(granted), nullptr) << granted.message;
      const Revision token = As<LockGranted>(granted)->token;
      EXPECT_TRUE(tokens.insert(token).second) << token;
      caller->AwaitReply(caller->Write(session.Release("door", token)));
    }
  }
  EXPECT_EQ(clusters.size(), 2u);
  EXPECT_EQ(tokens.size(), 100u);
  // The two began at different times. But their tokens stay distinct when one catches up.
  std::set<Revision> remainders;
  for (const Revision token : tokens) remainders.insert(token % machine::kRevisionStride);
  EXPECT_EQ(remainders.size(), 2u);

  // Once the partition heals, both clusters report the conflict, and both keep running.
  for (int i = 0; i < 3; ++i) cluster_->Isolate(i, false);
  for (const int i : {survivor_, third_}) {
    EXPECT_TRUE(world_->RunUntil(
        [&] { return absl::StrContains(cluster_->Status(i).message, "runs at the same time"); },
        absl::Seconds(10)))
        << cluster_->Status(i).message;
    EXPECT_FALSE(absl::StrContains(cluster_->Status(i).message, "; "))
        << "the status should report only this problem";
  }
  EXPECT_NE(cluster_->Status(survivor_).cluster, cluster_->Status(third_).cluster);
  // The operator abandons one of the clusters.
  const ClusterId kept = cluster_->Status(survivor_).cluster;
  for (int i = 0; i < 3; ++i) {
    if (cluster_->Status(i).cluster != kept) cluster_->Restart(i);
  }
  EXPECT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
}

TEST_F(Recover, RecoveryWithNewFlagGrantsLocksWithoutDelay) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  cluster_->Restart(leader_);
  cluster_->Restart(third_);
  world_->RunFor(absl::Seconds(2));
  const Reply recovered = Answer(survivor_, {}, /*assert_new=*/true);
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  const auto caller = Caller::Port(*cluster_, survivor_);
  Session next = OpenSessionOn(*caller, absl::Seconds(30), 2);
  const Reply granted =
      caller->AwaitReply(caller->Write(next.Acquire("door", absl::ZeroDuration())));
  ASSERT_NE(As<LockGranted>(granted), nullptr) << granted.message;
  EXPECT_GT(As<LockGranted>(granted)->token, token_);
}

TEST_F(Recover, IsRefusedUntilTheWallClockIsPlausible) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  cluster_->Restart(leader_);
  cluster_->Restart(third_);
  world_->RunFor(absl::Seconds(2));
  const absl::Time now = std::exchange(cluster_->options().wall_clock, absl::UnixEpoch());
  const Reply refused = Answer(survivor_);
  EXPECT_TRUE(absl::StrContains(refused.message, "set the clock")) << refused.message;
  cluster_->options().wall_clock = now;
  EXPECT_EQ(Answer(survivor_).code, ReplyCode::kOk);
}

TEST_F(Recover, IsRefusedWhileAMajorityMayExist) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  EXPECT_TRUE(absl::StrContains(Answer(survivor_).message, "leads"));
  EXPECT_TRUE(absl::StrContains(Answer(leader_).message, "leads"));
  cluster_->Isolate(survivor_, true);
  world_->RunFor(absl::Seconds(2));
  const Reply refused = Answer(survivor_);
  EXPECT_EQ(refused.code, ReplyCode::kInvalid);
  EXPECT_TRUE(absl::StrContains(refused.message, "--lost=")) << refused.message;
  // A member cannot name itself as lost, nor recover another member.
  EXPECT_EQ(Answer(survivor_, {cluster_->name(survivor_)}).code, ReplyCode::kInvalid);
  const auto caller = Caller::Port(*cluster_, survivor_);
  const Reply other = caller->AwaitReply(AskToRecover(*caller, cluster_->name(third_)));
  EXPECT_TRUE(absl::StrContains(other.message, "itself")) << other.message;
  EXPECT_EQ(cluster_->Status(survivor_).cluster, first_);
  cluster_->Isolate(survivor_, false);
  EXPECT_TRUE(cluster_->AwaitConverged());
}

// All members go down, and only the operator knows that two disks are gone. The third member
// restarts, and does not even know how much of its log was committed.
TEST_F(Recover, RecoveryFromTheLastRemainingDiskKeepsAcknowledgedOutcomes) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/true));
  ASSERT_TRUE(cluster_->AwaitConverged());
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  cluster_->Start(survivor_);
  world_->RunFor(absl::Seconds(2));
  const std::vector<std::string> lost = {cluster_->name(leader_), cluster_->name(third_)};
  const Reply recovered = Answer(survivor_, lost);
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");
  const ClusterId second = cluster_->Status(survivor_).cluster;
  ASSERT_NE(second, first_);

  // The member stays in the new cluster after a restart.
  cluster_->Restart(survivor_);
  ASSERT_TRUE(cluster_->AwaitLeader());
  EXPECT_EQ(cluster_->Status(survivor_).cluster, second);
  EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");
}

// If the member announced the cluster and then lost its first entry in a restart, followers would
// wait for a log that no member has.
TEST_F(Recover, NewClusterIsAnnouncedOnlyOnceItIsDurable) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/true));
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  cluster_->machine(third_).disk().Wipe();
  cluster_->Start(survivor_);
  cluster_->Start(third_);
  world_->RunFor(absl::Seconds(2));
  cluster_->machine(survivor_).disk().Stall();
  other_cluster_announced_ = false;
  const auto caller = Caller::Port(*cluster_, survivor_);
  AskToRecover(*caller, cluster_->name(survivor_), {cluster_->name(leader_)});
  ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Status(survivor_).cluster != first_; },
                               absl::Seconds(10)));
  world_->RunFor(absl::Seconds(3));
  EXPECT_FALSE(other_cluster_announced_);
  cluster_->machine(survivor_).disk().Resume();
  EXPECT_TRUE(AwaitVoters(2)) << cluster_->Status(survivor_).message;
  EXPECT_TRUE(other_cluster_announced_);
}

// The two members named as lost had kept committing. Only they have those entries.
TEST_F(Recover, MemberWithANewerLogThanTheRecoveryDoesNotJoin) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/true));
  cluster_->Isolate(survivor_, true);
  ASSERT_TRUE(cluster_->AwaitLeader());
  const int other = cluster_->Leader();
  const auto caller = Caller::Port(*cluster_, other);
  caller->AwaitReply(caller->Write(InSession(session_, tenure::Begin{.key = "later"})));
  world_->RunFor(absl::Seconds(1));
  for (int i = 0; i < 3; ++i) {
    if (i != survivor_) cluster_->Kill(i);
  }
  cluster_->Isolate(survivor_, false);
  const Reply recovered = Answer(survivor_, {cluster_->name(leader_), cluster_->name(third_)});
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  cluster_->Start(other);
  ASSERT_TRUE(world_->RunUntil(
      [&] { return absl::StrContains(cluster_->Status(other).message, "does not join"); },
      absl::Seconds(10)))
      << cluster_->Status(other).message;
  EXPECT_EQ(cluster_->Status(other).cluster, first_);
  EXPECT_EQ(Voters(), 1);
  cluster_->Kill(other);
  cluster_->machine(other).disk().Wipe();
  cluster_->Start(other);
  EXPECT_TRUE(AwaitVoters(2)) << cluster_->Status(survivor_).message;
  cluster_->CheckHashes();
}

// If all members agreed, the new cluster inherits the old log without a limit. A member that agreed
// may still be elected in the old cluster, by a vote that the recovered member sent earlier. The
// entries that it appends then can never commit, and must not keep it from joining.
TEST_F(Recover, NewClusterRecordsTheOldLogsEndAsALimitUnlessAllMembersAgreed) {
  for (const bool all : {true, false}) {
    SCOPED_TRACE(all);
    ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
    cluster_->Restart(leader_);
    cluster_->Kill(third_);
    if (all) cluster_->Start(third_);
    ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Status(survivor_).leader.empty(); },
                                 absl::Seconds(5)));
    const Reply recovered = Answer(survivor_, {cluster_->name(third_)});
    ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
    world_->RunFor(absl::Seconds(2));
    if (all) {
      EXPECT_EQ(inherited_index_, std::numeric_limits<Index>::max());
    } else {
      EXPECT_GT(inherited_index_, 0u);
      EXPECT_LT(inherited_index_, 1000u);
    }
  }
}

// The same process is recovered several times.
TEST_F(Recover, SameMemberCanBeRecoveredRepeatedly) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  std::set<ClusterId> clusters = {first_};
  for (int times = 1; times <= 3; ++times) {
    SCOPED_TRACE(times);
    for (const int lost : {leader_, third_}) cluster_->Kill(lost);
    // Lets the survivor step down first. While it leads, it would invite the restarted members.
    world_->RunFor(absl::Seconds(1));
    for (const int lost : {leader_, third_}) cluster_->Start(lost);
    world_->RunFor(absl::Seconds(2));
    const Reply recovered = Answer(survivor_);
    ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
    clusters.insert(cluster_->Status(survivor_).cluster);
    ASSERT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
    EXPECT_EQ(OutcomeAt(survivor_), "receipt 7");
  }
  EXPECT_EQ(clusters.size(), 4u);
}

// The second loss follows at once, and the other members are down during both recoveries.
TEST_F(Recover, SecondRecoveryMayFollowTheFirstAtOnce) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  for (int times = 0; times < 2; ++times) {
    for (const int lost : {leader_, third_}) cluster_->Kill(lost);
    world_->RunFor(absl::Seconds(1));
    const auto caller = Caller::Port(*cluster_, survivor_);
    const Reply recovered =
        caller->AwaitReply(AskToRecover(*caller, cluster_->name(survivor_),
                                        {cluster_->name(leader_), cluster_->name(third_)}),
                           absl::Seconds(15));
    ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
    for (const int lost : {leader_, third_}) cluster_->Start(lost);
    ASSERT_TRUE(AwaitVoters(3)) << cluster_->Status(survivor_).message;
  }
}

// The current leader invites the late member, even if the recovered member has restarted since.
TEST_F(Recover, MemberThatReturnsLateBecomesAVoterToo) {
  for (const bool durable : {false, true}) {
    SCOPED_TRACE(durable);
    ASSERT_NO_FATAL_FAILURE(Begin(durable));
    for (const int lost : {leader_, third_}) {
      cluster_->Kill(lost);
      cluster_->machine(lost).disk().Wipe();
    }
    world_->RunFor(absl::Seconds(2));
    const Reply recovered = Answer(survivor_, {cluster_->name(leader_), cluster_->name(third_)});
    ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
    if (durable) cluster_->Restart(survivor_);
    cluster_->Start(leader_);
    ASSERT_TRUE(AwaitVoters(2)) << cluster_->Status(survivor_).message;
    world_->RunFor(absl::Seconds(1));
    if (cluster_->Leader() == survivor_) {
      const auto caller = Caller::Port(*cluster_, survivor_);
      const Reply moved =
          caller->AwaitReply(caller->Change(MemberAction::kTransfer, cluster_->name(leader_)));
      ASSERT_EQ(moved.code, ReplyCode::kOk) << moved.message;
      ASSERT_TRUE(cluster_->AwaitConverged());
    }
    ASSERT_EQ(cluster_->Leader(), leader_);
    cluster_->Start(third_);
    EXPECT_TRUE(AwaitVoters(3)) << cluster_->Status(leader_).message;
  }
}

TEST_F(Recover, RepeatedRequestsRecoverOnlyOnce) {
  ASSERT_NO_FATAL_FAILURE(Begin(/*durable=*/false));
  cluster_->Restart(leader_);
  cluster_->Restart(third_);
  world_->RunFor(absl::Seconds(2));
  const auto caller = Caller::Port(*cluster_, survivor_);
  const std::string name = cluster_->name(survivor_);
  std::vector<std::uint64_t> asked;
  for (int i = 0; i < 66; ++i) asked.push_back(AskToRecover(*caller, name));
  for (int i = 0; i < 64; ++i) EXPECT_EQ(caller->AwaitReply(asked[i]).code, ReplyCode::kOk);
  for (int i = 64; i < 66; ++i) EXPECT_EQ(caller->Await(asked[i]).refusal, Refusal::kOverloaded);
  const ClusterId second = cluster_->Status(survivor_).cluster;
  ASSERT_TRUE(AwaitVoters(3));
  EXPECT_EQ(Answer(survivor_).code, ReplyCode::kOk);
  EXPECT_EQ(cluster_->Status(survivor_).cluster, second);
}

}  // namespace
}  // namespace tenure::member
