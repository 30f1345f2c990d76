// Clusters whose members run an older and a newer program, and which machine version is active in
// them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "machine/limit_rules.h"
#include "machine/machine.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::tenure::machine::kValuesVersion;
using ::tenure::testing::World;
using ::testing::HasSubstr;

constexpr std::uint32_t kOlder = kMachineVersion;
constexpr std::uint32_t kNewer = kMachineVersion + 1;

class VersionsTest : public ::testing::Test {
 protected:
  void Begin(std::vector<std::uint32_t> programs, bool durable, std::uint64_t seed = 5) {
    cluster_.reset();
    world_.emplace(seed);
    ClusterOptions options;
    options.size = static_cast<int>(programs.size());
    options.durable = durable;
    options.on_send = on_send_;
    options.change = [this](MemberOptions& member) {
      if (snapshot_log_bytes_ != 0) member.snapshot_log_bytes = snapshot_log_bytes_;
    };
    for (int i = 0; i < options.size; ++i)
      options.machine_versions[i] = programs[static_cast<std::size_t>(i)];
    cluster_.emplace(*world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
  }
  // Upgrades or downgrades a member, as an operator does.
  void RestartWith(int i, std::uint32_t program) {
    cluster_->options().machine_versions[i] = program;
    cluster_->Restart(i);
  }
  bool AllMayStop() {
    const int leader = cluster_->Leader();
    return leader >= 0 && cluster_->Status(leader).may_stop_one;
  }
  std::uint32_t Active(int i) const { return cluster_->Status(i).machine_version; }
  bool AwaitActive(std::uint32_t version) {
    return world_->RunUntil(
        [&] {
          for (int i = 0; i < cluster_->size(); ++i) {
            if (Active(i) != version) return false;
          }
          return true;
        },
        absl::Seconds(30));
  }
  ClientReply TryNewer() {
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    Session session;
    session.key = {++last_key_, 1};
    Command open = session.Open(absl::Seconds(10));
    open.machine_version = kNewer;
    return port->Await(port->Write(open));
  }

  std::size_t snapshot_log_bytes_ = 0;
  std::function<void(int i, const Envelope&)> on_send_;
  std::optional<World> world_;
  std::optional<Cluster> cluster_;
  std::uint64_t last_key_ = 0;
};

TEST_F(VersionsTest, NewerVersionBecomesActiveOnceAllMembersHaveIt) {
  for (const bool durable : {true, false}) {
    SCOPED_TRACE(durable);
    ASSERT_NO_FATAL_FAILURE(Begin({kOlder, kOlder, kOlder}, durable));
    for (int i = 0; i < 3; ++i) {
      ASSERT_TRUE(AwaitActive(kOlder));
      EXPECT_EQ(TryNewer().refusal, Refusal::kVersion);
      RestartWith(i, kNewer);
      ASSERT_TRUE(world_->RunUntil([&] { return AllMayStop(); }, absl::Seconds(30)));
      world_->RunFor(absl::Seconds(3));
    }
    ASSERT_TRUE(AwaitActive(kNewer));
    EXPECT_EQ(TryNewer().refusal, Refusal::kNone);
    ASSERT_TRUE(cluster_->AwaitConverged());
    cluster_->CheckHashes();
  }
}

TEST_F(VersionsTest, ProgramsBeforeVersion3RefuseToListHoldersAndToObserveAPrefix) {
  for (const std::uint32_t program : {1U, 2U}) {
    SCOPED_TRACE(program);
    ASSERT_NO_FATAL_FAILURE(Begin({program}, false));
    auto port = Caller::Port(*cluster_, 0);
    const Session session = OpenSessionOn(*port, absl::Seconds(10), 1);
    Command command{.machine_version = 3,
                    .session = session.id,
                    .key = session.key,
                    .sequence = 1,
                    .operation = Observe{ObjectKind::kLock, "p/", 0, /*by_prefix=*/true}};
    EXPECT_EQ(port->Await(port->Write(command)).refusal, Refusal::kVersion);
    command = {.machine_version = 3, .operation = ListHolders{{"p"}}};
    const ClientRequest read{.kind = RequestKind::kRead,
                             .command = machine::EncodeCommand(command)};
    EXPECT_EQ(port->Await(port->Send(read)).refusal, Refusal::kVersion);
  }
}

// A leader that has just started has applied nothing, and does not know which version is active. A
// member with an older program could not apply a newer command, and would stop.
TEST_F(VersionsTest, LeaderRefusesNewerCommandsUntilItKnowsTheActiveVersion) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kOlder}, true));
  int asked = 0;
  while (asked < 3) {
    for (int i = 0; i < 3; ++i) cluster_->Kill(i);
    cluster_->StartAll();
    ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Leader() >= 0; }, absl::Seconds(10)));
    if (Active(cluster_->Leader()) != 0 || cluster_->Leader() == 2) continue;
    ++asked;
    EXPECT_EQ(TryNewer().refusal, Refusal::kOverloaded)
        << "the refusal should be temporary, because the version may be active";
    ASSERT_TRUE(cluster_->AwaitConverged());
    EXPECT_OK(cluster_->stopped(2));
    EXPECT_EQ(TryNewer().refusal, Refusal::kVersion);
  }
}

// The refusal must be temporary, because the newer version may be active.
TEST_F(VersionsTest, LeaderThatDoesNotKnowTheVersionYetRefusesAsOverloaded) {
  snapshot_log_bytes_ = 5'000;
  ASSERT_NO_FATAL_FAILURE(Begin({kOlder, kOlder, kOlder}, true));
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  for (std::uint64_t key = 1; key <= 100; ++key) {  // enough for a snapshot with the older version
    Session session;
    session.key = {key, 2};
    port->Await(port->Write(session.Open(absl::Seconds(60))));
  }
  for (int i = 0; i < 3; ++i) RestartWith(i, kNewer);
  ASSERT_TRUE(AwaitActive(kNewer));
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  world_->RunFor(absl::Seconds(1));  // no message with a commit index is in transit then
  cluster_->StartAll();
  ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Leader() >= 0; }, absl::Seconds(10)));
  ASSERT_EQ(Active(cluster_->Leader()), kOlder)
      << "the leader should have only the state of its snapshot";
  EXPECT_EQ(TryNewer().refusal, Refusal::kOverloaded);
  ASSERT_TRUE(AwaitActive(kNewer));
  EXPECT_EQ(TryNewer().refusal, Refusal::kNone);
}

TEST_F(VersionsTest, ReadOfAValueWaitsUntilTheLeaderKnowsTheVersion) {
  ASSERT_NO_FATAL_FAILURE(Begin({kValuesVersion, kValuesVersion, kValuesVersion}, true));
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  world_->RunFor(absl::Seconds(1));
  cluster_->StartAll();
  ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Leader() >= 0; }, absl::Seconds(10)));
  ASSERT_LT(Active(cluster_->Leader()), kValuesVersion);
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  const Command command = {.machine_version = kValuesVersion, .operation = ReadValues{"v"}};
  const ClientRequest read{.kind = RequestKind::kRead, .command = machine::EncodeCommand(command)};
  EXPECT_EQ(port->Await(port->Send(read)).refusal, Refusal::kNone);
}

TEST_F(VersionsTest, StatusNamesTheMemberThatDelaysTheUpgrade) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kOlder, kNewer}, true));
  cluster_->Kill(1);
  ASSERT_TRUE(cluster_->AwaitLeader());
  world_->RunFor(absl::Seconds(3));
  const ClusterStatus status = cluster_->Status(cluster_->Leader());
  EXPECT_EQ(status.machine_version, kOlder);
  EXPECT_EQ(status.newest_machine_version, kNewer);
  EXPECT_THAT(status.message, HasSubstr("stays active until the programs of n2 have version"));
  EXPECT_EQ(cluster_->Status(2 - cluster_->Leader()).message, "")
      << "only the leader knows the members' versions";
}

TEST_F(VersionsTest, NewClusterStartsWithTheVersionThatAllMembersHave) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kOlder, kNewer}, false));
  EXPECT_TRUE(AwaitActive(kOlder));
  EXPECT_FALSE(cluster_->Logged(1, "cannot be followed")) << "n1 proposed a version that n2 lacks";
  world_->RunFor(absl::Seconds(5));
  EXPECT_TRUE(AwaitActive(kOlder));
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer}, false));
  EXPECT_TRUE(AwaitActive(kNewer));
}

TEST_F(VersionsTest, DowngradedMemberStopsAndRejoinsWhenUpgradedAgain) {
  ASSERT_NO_FATAL_FAILURE(Begin({kOlder, kOlder, kOlder}, true));
  for (int i = 0; i < 3; ++i) RestartWith(i, kNewer);
  ASSERT_TRUE(cluster_->AwaitConverged());
  ASSERT_TRUE(AwaitActive(kNewer));
  RestartWith(2, kOlder);
  ASSERT_TRUE(world_->RunUntil([&] { return !cluster_->stopped(2).ok(); }, absl::Seconds(10)));
  EXPECT_EQ(cluster_->stopped(2).code(), absl::StatusCode::kUnimplemented);
  EXPECT_THAT(std::string(cluster_->stopped(2).message()), HasSubstr("start the newer one"));
  RestartWith(2, kNewer);
  ASSERT_TRUE(cluster_->AwaitConverged());
  EXPECT_EQ(Active(2), kNewer);
  EXPECT_EQ(TryNewer().refusal, Refusal::kNone);
}

// The downgraded member stops at the first entry that it cannot apply. Its state lacks all later
// entries, so a read would be wrong.
TEST_F(VersionsTest, DowngradedMemberAnswersNoReadFromItsPartialState) {
  ASSERT_NO_FATAL_FAILURE(Begin({kOlder}, true));
  RestartWith(0, kNewer);
  ASSERT_TRUE(AwaitActive(kNewer));
  auto port = Caller::Port(*cluster_, 0);
  Session session;
  session.key = {1, 2};
  const Reply opened = port->AwaitReply(port->Write(session.Open(absl::Seconds(60))));
  session.id = std::get<SessionOpened>(opened.result).session;
  port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration())));
  port.reset();
  cluster_->machine(0).disk().SetLatency(absl::Milliseconds(5), absl::Milliseconds(5));
  RestartWith(0, kOlder);
  ASSERT_TRUE(world_->RunUntil([&] { return cluster_->Leader() == 0; }, absl::Seconds(10)));
  port = Caller::Port(*cluster_, 0);
  const std::uint64_t read = port->Read(GetLock{"x"});
  const std::uint64_t listen = port->Listen(session.id);
  EXPECT_EQ(port->Await(read).refusal, Refusal::kNotLeader);
  EXPECT_EQ(port->Await(listen).refusal, Refusal::kNotLeader);
  EXPECT_TRUE(port->events.empty()) << "a live session was reported as ended";
  EXPECT_FALSE(cluster_->stopped(0).ok());
  EXPECT_TRUE(cluster_->Status(0).leader.empty());
}

// If the cluster admitted the member, it would stop at entry 1, which needs the newer version,
// while counting as a voter.
TEST_F(VersionsTest, MemberRestartedWithAnOlderProgramIsNotAdmitted) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer}, false));
  RestartWith(2, kOlder);
  ASSERT_TRUE(cluster_->AwaitLeader());
  world_->RunFor(absl::Seconds(10));
  EXPECT_TRUE(cluster_->Logged(2, "needs machine version"));
  EXPECT_OK(cluster_->stopped(2));
  for (const MemberStatus& member : cluster_->Status(cluster_->Leader()).members)
    EXPECT_NE(member.id, cluster_->node(2).id());
  RestartWith(2, kNewer);
  ASSERT_TRUE(world_->RunUntil([&] { return AllMayStop(); }, absl::Seconds(30)));
}

TEST_F(VersionsTest, SnapshotCarriesTheActiveVersionToANewMember) {
  snapshot_log_bytes_ = 20'000;
  ASSERT_NO_FATAL_FAILURE(Begin({kOlder, kOlder, kOlder}, true));
  for (int i = 0; i < 3; ++i) RestartWith(i, kNewer);
  ASSERT_TRUE(AwaitActive(kNewer));
  cluster_->Kill(2);
  cluster_->machine(2).disk().Wipe();
  ASSERT_TRUE(cluster_->AwaitLeader());
  for (int i = 0; i < 1500; ++i) EXPECT_EQ(TryNewer().refusal, Refusal::kNone);
  RestartWith(2, kNewer);
  ASSERT_TRUE(world_->RunUntil(
      [&] { return cluster_->Logged(2, "installed the leader's snapshot"); }, absl::Seconds(30)));
  ASSERT_TRUE(cluster_->AwaitConverged());
  EXPECT_EQ(Active(2), kNewer);
  cluster_->CheckHashes();
}

// The version was raised after the member's removal. Its own data still says that it is a member.
TEST_F(VersionsTest, RemovedMemberIsNotAddedAgainUntilItsProgramHasTheActiveVersion) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer, kOlder}, true));
  ASSERT_NE(cluster_->Leader(), 3);
  cluster_->Kill(3);
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  ASSERT_EQ(port->AwaitReply(port->Change(MemberAction::kRemove, "n4"), absl::Seconds(10)).code,
            ReplyCode::kOk);
  ASSERT_TRUE(world_->RunUntil([&] { return Active(0) == kNewer; }, absl::Seconds(10)));
  const std::uint64_t added = port->Change(MemberAction::kAdd, "n4", cluster_->address(3));
  cluster_->Start(3);
  world_->RunFor(absl::Seconds(20));
  EXPECT_FALSE(port->Has(added));
  EXPECT_OK(cluster_->stopped(3));
  EXPECT_TRUE(cluster_->Logged(3, "needs machine version"));
  EXPECT_EQ(cluster_->Status(cluster_->Leader()).members.size(), 3u);
  RestartWith(3, kNewer);
  EXPECT_EQ(port->AwaitReply(added, absl::Seconds(30)).code, ReplyCode::kOk);
}

// The member is invited under the older version, and next heard from when the newer version is
// active.
TEST_F(VersionsTest, OlderMemberInvitedBeforeTheUpgradeIsNotAddedAfterIt) {
  bool cut = false;
  on_send_ = [&](int i, const Envelope& envelope) {
    const auto* handshake = std::get_if<Handshake>(&envelope.body);
    const auto* hello = handshake == nullptr ? nullptr : std::get_if<Hello>(handshake);
    if (i != 3 || cut || hello == nullptr || !hello->in) return;
    cut = true;
    cluster_->Isolate(3, true);
  };
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kOlder}, false));
  const int leader = cluster_->Leader();
  ASSERT_NE(leader, 2);
  ASSERT_EQ(cluster_->AddMachine(), 3);
  cluster_->options().machine_versions[3] = kOlder;
  auto port = Caller::Port(*cluster_, leader);
  port->Change(MemberAction::kAdd, "n4", cluster_->address(3));
  cluster_->Start(3);
  ASSERT_TRUE(world_->RunUntil([&] { return cut; }, absl::Seconds(20)));
  RestartWith(2, kNewer);
  ASSERT_TRUE(world_->RunUntil([&] { return Active(leader) == kNewer; }, absl::Seconds(30)));
  cluster_->Isolate(3, false);
  world_->RunFor(absl::Seconds(20));
  EXPECT_OK(cluster_->stopped(3));
  for (const MemberStatus& member : cluster_->Status(leader).members)
    EXPECT_NE(member.id, cluster_->node(3).id()) << member.role;
}

// The version that the member reported before its downgrade must expire, because it may run another
// program by now.
TEST_F(VersionsTest, IsolatedDowngradedMembersOldReportDoesNotActivateTheNewerVersion) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer, kNewer, kOlder}, true));
  world_->RunFor(absl::Seconds(3));
  const int leader = cluster_->Leader();
  ASSERT_NE(leader, 4);
  const int back = leader == 0 ? 1 : 0;
  cluster_->Isolate(back, true);
  RestartWith(back, kOlder);
  world_->RunFor(absl::Minutes(1));
  RestartWith(4, kNewer);
  world_->RunFor(absl::Seconds(10));
  EXPECT_EQ(Active(cluster_->Leader()), kOlder);
  EXPECT_THAT(cluster_->Status(cluster_->Leader()).message,
              HasSubstr("programs of " + cluster_->name(back) + " have version"));
  cluster_->Isolate(back, false);
  world_->RunFor(absl::Seconds(10));
  EXPECT_OK(cluster_->stopped(back));
  EXPECT_EQ(Active(cluster_->Leader()), kOlder);
  RestartWith(back, kNewer);
  EXPECT_TRUE(AwaitActive(kNewer));
}

// The network repeats the member's old report long after the downgrade.
TEST_F(VersionsTest, DowngradedMembersLateDuplicateReportDoesNotActivateTheNewerVersion) {
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer, kNewer, kOlder}, true));
  const int leader = cluster_->Leader();
  ASSERT_NE(leader, 4);
  const int back = leader == 0 ? 1 : 0;
  testing::LinkOptions repeats;
  repeats.duplication = 1;
  repeats.duplicate_delay = absl::Minutes(1);
  const auto link = [&](const testing::LinkOptions& options) {
    world_->network().SetLinkOptions(cluster_->address(back), cluster_->address(leader), options);
  };
  link(repeats);
  world_->RunFor(absl::Seconds(20));
  link({});
  RestartWith(back, kOlder);
  world_->RunFor(absl::Seconds(10));
  RestartWith(4, kNewer);
  world_->RunFor(absl::Seconds(30));
  EXPECT_OK(cluster_->stopped(back));
  EXPECT_EQ(Active(cluster_->Leader()), kOlder);
  RestartWith(back, kNewer);
  EXPECT_TRUE(AwaitActive(kNewer));
}

TEST_F(VersionsTest, UncommittedVersionRaiseDoesNotKeepOlderProgramsOut) {
  int raised_by = -1;
  on_send_ = [&](int i, const Envelope& envelope) {
    const auto* message = std::get_if<raft::Message>(&envelope.body);
    const auto* append = message == nullptr ? nullptr : std::get_if<raft::AppendRequest>(message);
    if (append == nullptr || raised_by >= 0) return;
    for (const raft::Entry& entry : append->entries) {
      if (entry.kind != raft::EntryKind::kVersion) continue;
      raised_by = i;
      return cluster_->Isolate(i, true);
    }
  };
  ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer, kNewer, kOlder}, false));
  world_->RunFor(absl::Seconds(3));
  RestartWith(4, kNewer);
  ASSERT_TRUE(world_->RunUntil([&] { return raised_by >= 0; }, absl::Seconds(30)));
  RestartWith(4, kOlder);  // the upgrade is rolled back
  world_->RunFor(absl::Seconds(15));
  ASSERT_NE(cluster_->Leader(), raised_by);
  ASSERT_EQ(Active(cluster_->Leader()), kOlder);
  cluster_->Isolate(raised_by, false);
  ASSERT_TRUE(cluster_->AwaitConverged());
  for (int i = 0; i < 30 && cluster_->Leader() != raised_by; ++i) {
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    port->Await(port->Change(MemberAction::kTransfer, cluster_->name(raised_by)));
    world_->RunFor(absl::Seconds(2));
  }
  ASSERT_EQ(cluster_->Leader(), raised_by);
  ASSERT_EQ(Active(raised_by), kOlder);
  RestartWith(4, kOlder);
  const auto is_in = [&] {
    for (const MemberStatus& member : cluster_->Status(raised_by).members) {
      if (member.id == cluster_->node(4).id() && member.role == "follower") return true;
    }
    return false;
  };
  EXPECT_TRUE(world_->RunUntil(is_in, absl::Minutes(1))) << cluster_->Status(raised_by).message;
  EXPECT_FALSE(cluster_->Logged(4, "needs machine version"));
}

// The leader may die before any other member has its proposal of the new version.
TEST_F(VersionsTest, UpgradeCompletesAlthoughTheLeaderDiesDuringIt) {
  int before = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(Begin({kNewer, kNewer, kNewer, kOlder, kOlder}, true, seed));
    const int leader = cluster_->Leader();
    for (const int i : {3, 4}) RestartWith(i, kNewer);
    world_->RunFor(absl::Milliseconds(100 + 20 * static_cast<std::int64_t>(seed)));
    before += Active(leader) == kOlder ? 1 : 0;
    cluster_->Kill(leader);
    ASSERT_TRUE(cluster_->AwaitLeader());
    cluster_->Start(leader);
    ASSERT_TRUE(AwaitActive(kNewer));
    ASSERT_TRUE(cluster_->AwaitConverged());
    cluster_->CheckHashes();
  }
  EXPECT_GT(before, 0);
  EXPECT_LT(before, 40);
}

}  // namespace
}  // namespace tenure::member
