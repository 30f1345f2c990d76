// A member loads its snapshot over many turns, and takes part in the cluster meanwhile.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "tests/member/snapshots/stored_keys.h"
#include "tests/member/solo.h"

namespace tenure::member {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

// The follower `slow_` has just restarted, and needs several seconds to load its snapshot.
class LoadingClusterTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 20'000; };
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    leader_ = cluster_.Leader();
    slow_ = Other(cluster_, leader_);
    StoreKeysThrough(cluster_, leader_, 20, 4000);
    world_.RunFor(absl::Seconds(1));
    cluster_.options().turn_bytes = 100;
    cluster_.Restart(slow_);
    ASSERT_TRUE(Crawl([this] { return Loads() && FollowsTheLeader(); }));
  }
  bool Loads() const {
    return absl::StrContains(cluster_.Status(slow_).message, "loads its snapshot");
  }
  bool FollowsTheLeader() const {
    return std::ranges::any_of(cluster_.Status(slow_).members,
                               [](const MemberStatus& member) { return member.role == "leader"; });
  }
  // Turns take no virtual time. So this pauses `slow_` after each few steps, until `done`.
  bool Crawl(absl::FunctionRef<bool()> done) {
    for (int i = 0; i < 1000; ++i) {
      if (done()) return true;
      for (int step = 0; step < 4; ++step) world_.Step();
      cluster_.machine(slow_).Pause();
      world_.RunFor(absl::Milliseconds(20));
      cluster_.machine(slow_).Resume();
    }
    return false;
  }
  void ExpectToOpenASessionWhileLoading(int member) {
    const auto port = Caller::Port(cluster_, member);
    const std::uint64_t id = port->Write(Session{.key = {1, 1}}.Open(absl::Seconds(30)));
    ASSERT_TRUE(Crawl([&] { return port->Has(id); }));
    EXPECT_NE(As<SessionOpened>(port->AwaitReply(id)), nullptr);
    EXPECT_TRUE(Loads());
    world_.RunFor(absl::Seconds(1));
    EXPECT_EQ(cluster_.Status(slow_).sessions, 1u);
    EXPECT_EQ(cluster_.Status(slow_).state_hash, cluster_.Status(leader_).state_hash);
  }

  testing::World world_{5};
  Cluster cluster_{world_, {.durable = true}};
  int leader_ = -1;
  int slow_ = -1;
};

TEST_F(LoadingClusterTest, LoadingMemberCountsForTheMajority) {
  cluster_.Kill(Other(cluster_, slow_));
  ExpectToOpenASessionWhileLoading(leader_);
}

TEST_F(LoadingClusterTest, LoadingMemberForwardsTheCommandsOfItsOwnPort) {
  ExpectToOpenASessionWhileLoading(slow_);
}

TEST_F(LoadingClusterTest, StatusShowsTheProgressAndLetsNoMemberStopUntilTheEnd) {
  for (const char* percent : {": 10 %", ": 50 %", ": 90 %"}) {
    ASSERT_TRUE(Crawl([&] { return absl::StrContains(cluster_.Status(slow_).message, percent); }));
    EXPECT_FALSE(cluster_.Status(leader_).may_stop_one) << percent;
  }
  EXPECT_TRUE(Crawl([this] { return cluster_.Status(leader_).may_stop_one; }));
  EXPECT_EQ(cluster_.Status(slow_).message, "");
}

TEST_F(LoadingClusterTest, StatusNamesNoLeaderUntilTheSnapshotIsLoaded) {
  EXPECT_TRUE(cluster_.Status(slow_).leader.empty());
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster_.Status(slow_).leader, cluster_.id(leader_));
}

class LoadingMemberTest : public SoloTest {
 protected:
  LoadingMemberTest() { turn_bytes_ = 1000; }

  // n2 sends a part of a snapshot. The member runs no turn yet.
  void SendSnapshot(Index index, const std::string& bytes, std::size_t offset = 0,
                    std::size_t size = std::string::npos) {
    const raft::SnapshotRequest request{.term = 2,
                                        .snapshot = {index, 2, 0, Voters(voters_), bytes.size()},
                                        .offset = offset,
                                        .data = Bytes(bytes.substr(offset, size)),
                                        .round = 1};
    wire_.sink->OnPeer({kOurs, Id(2), Id(1), request});
  }
  // Appends entries that need one turn each.
  static void AddLongEntries(std::vector<raft::Entry>& entries, std::size_t count) {
    entries.insert(entries.end(), count, EntryOf(Session{.id = 1}.Renew(1), 200));
  }
  // n2 sends the next entries, and marks them as committed. The member runs no turn yet.
  void SendCommitted(std::vector<raft::Entry> entries) {
    const Index last = core_->last_index();
    Index index = last;
    for (raft::Entry& entry : entries) {
      entry.index = ++index;
      entry.term = 2;
    }
    wire_.sink->OnPeer(
        {kOurs, Id(2), Id(1),
         raft::AppendRequest{2, last, core_->TermAt(last), std::move(entries), index, 1}});
  }
  void AwaitLoading() {
    Await([this] { return absl::StrContains(Status().message, "n1 loads its snapshot"); });
  }
  void PauseFor(int milliseconds) {
    machine_.Pause();
    Pass(milliseconds);
    machine_.Resume();
  }

  machine::Machine state_ = MachineWithKeys(20, 1000);
};

TEST_F(LoadingMemberTest, NewerSnapshotReplacesTheOneBeingLoaded) {
  machine::Machine large = MachineWithKeys(30, 1000), small = MachineWithKeys(1, 10);
  Follow();
  Index index = 0;
  for (machine::Machine* newer : {&large, &small}) {
    SendSnapshot(index += 10, WholeSnapshotOf(state_));
    AwaitLoading();
    SendSnapshot(index += 10, WholeSnapshotOf(*newer));
    Pass(0);
    EXPECT_EQ(Status().applied, index);
    EXPECT_EQ(Status().state_hash, newer->StateHash());
    Append({});
    EXPECT_EQ(Status().applied, index + 1);
  }
  EXPECT_EQ(Logged("installed the leader's snapshot"), 2);
}

TEST_F(LoadingMemberTest, LoadingWaitsForTheStoragesPrefetchWithoutBlocking) {
  Follow();
  disk_.reads_stall = true;
  SendSnapshot(10, WholeSnapshotOf(state_));
  Pass(100);
  EXPECT_THAT(Status().message, HasSubstr("n1 loads its snapshot"));
  EXPECT_EQ(disk_.prefetching.size(), 1u);
  disk_.ResumeReads();
  Pass(0);
  EXPECT_EQ(Status().state_hash, state_.StateHash());
}

TEST_F(LoadingMemberTest, DamageInTheMiddleOfTheLeadersSnapshotStopsTheMember) {
  Follow();
  std::string bytes = WholeSnapshotOf(state_);
  bytes.replace(bytes.size() / 2, 2000, 2000, '\xff');
  SendSnapshot(10, bytes);
  AwaitLoading();
  Pass(0);
  EXPECT_EQ(stopped_.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(stopped_.message()), HasSubstr("snapshot 10 cannot be installed"));
}

TEST_F(LoadingMemberTest, ReadErrorInTheMiddleOfItsOwnSnapshotStopsARestartedMember) {
  Follow();
  const std::string bytes = WholeSnapshotOf(state_);
  SendSnapshot(10, bytes, 0, 10'000);
  SendSnapshot(10, bytes, 10'000);
  Pass(0);
  Launch();
  AwaitLoading();
  disk_.read_status = absl::DataLossError("page 7");
  Pass(0);
  EXPECT_EQ(stopped_.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(std::string(stopped_.message()), HasSubstr("page 7"));
  EXPECT_THAT(Status().message, ::testing::Not(HasSubstr("loads")));
}

TEST_F(LoadingMemberTest, OnlyVoterLeadsOnceItHasLoadedItsSnapshot) {
  voters_ = {1};
  Lead({.snapshot_log_bytes = 20'000});
  StoreKeys([this](const Command& command) { return Call(command); }, 20, 4000);
  Launch();
  AwaitLoading();
  PauseFor(2000);
  for (int i = 0; i < 10; ++i) world_.Step();
  EXPECT_THAT(Status().message, HasSubstr("loads its snapshot"));
  EXPECT_TRUE(Status().leader.empty());
  Elect();
  EXPECT_NE(As<OperationDescription>(Call({.operation = GetOperation{"", "1-0"}}))->response, "");
}

TEST_F(LoadingMemberTest, LogShowsTheProgressOfLargeSnapshotsOnly) {
  turn_bytes_ = 1 << 20;
  Follow({.snapshot_log_bytes = 50'000});
  SendSnapshot(5, WholeSnapshotOf(state_));
  Pass(0);
  EXPECT_EQ(Logged("snapshot"), 1);

  machine::Machine large = MachineWithKeys(300, 60'000);
  const std::string bytes = WholeSnapshotOf(large);
  const std::size_t quarter = bytes.size() / 4 + 1;
  for (int i = 0; i < 3; ++i) {
    SendSnapshot(10, bytes, i * quarter, quarter);
    Pass(1100);
  }
  EXPECT_EQ(Logged("receives the leader's snapshot"), 1);
  EXPECT_EQ(Logged("receives the leader's snapshot: 50 %"), 1);
  SendSnapshot(10, bytes, 3 * quarter);
  AwaitLoading();
  PauseFor(2000);
  Pass(0);
  EXPECT_EQ(Logged("loads its snapshot: "), 1);
  EXPECT_EQ(Logged(absl::StrCat("loaded a snapshot of ", bytes.size(), " bytes in 2")), 1);
  Append(LongEntry());
  EXPECT_EQ(Logged("takes a snapshot through 11"), 1);
  EXPECT_THAT(log_, ::testing::Contains(ContainsRegex("took a snapshot of [0-9]+ bytes in ")));
}

TEST_F(LoadingMemberTest, StatusNamesNoLeaderAndCountsTheEntriesInALongReplay) {
  Follow();
  std::vector<raft::Entry> entries;
  AddLongEntries(entries, 40);
  SendCommitted(entries);
  Await([this] { return Status().applied > 2; });
  EXPECT_THAT(
      Status().message,
      HasSubstr(absl::StrCat("n1 applies its log: ", 42 - Status().applied, " entries are left")));
  EXPECT_TRUE(Status().leader.empty());
  Pass(0);
  EXPECT_EQ(Status().leader, Id(2));
  EXPECT_THAT(Status().message, ::testing::Not(HasSubstr("applies")));
}

TEST_F(LoadingMemberTest, MemberWithoutALeaderReplaysPastItsRemovalIfItWasAddedAgain) {
  Follow();
  std::vector<raft::Entry> entries = {
      {.kind = raft::EntryKind::kConfiguration, .configuration = Voters({2, 3})}};
  AddLongEntries(entries, 40);
  entries.push_back({.kind = raft::EntryKind::kConfiguration, .configuration = Voters(voters_)});
  SendCommitted(entries);
  Await([this] { return Status().applied > 3; });
  PauseFor(2000);
  Hear(Id(3), raft::VoteRequest{.term = 3, .last_index = 44, .last_term = 2});
  ASSERT_TRUE(core_->leader().empty());
  EXPECT_EQ(stopped_, absl::OkStatus());
  EXPECT_EQ(Status().applied, 44u);
}

TEST_F(LoadingMemberTest, LogSaysThatATransferStartsOverUnlessTheLeaderHasChanged) {
  Follow();
  const std::string bytes = WholeSnapshotOf(state_);
  SendSnapshot(5, bytes);
  SendSnapshot(10, bytes, 0, 100);
  SendSnapshot(10, bytes, 100, 100);
  Pass(0);
  EXPECT_EQ(Logged("starts over"), 0);
  SendSnapshot(20, bytes, 0, 100);
  Pass(0);
  EXPECT_EQ(Logged("starts over"), 1);
  Hear(Id(3), raft::SnapshotRequest{.term = 3,
                                    .snapshot = {30, 2, 0, Voters(voters_), bytes.size()},
                                    .data = Bytes(bytes),
                                    .round = 1});
  EXPECT_EQ(Status().applied, 30u);
  EXPECT_EQ(Logged("starts over"), 1);
}

TEST_F(LoadingMemberTest, NewLeaderOpensNoSessionOfANamedClientUntilItKnowsTheVersion) {
  stores_only_ = {{"n2", 0}, {"n3", 0}};
  Resume();
  following_ = true;
  Await([this] { return Status().leader == Id(1); });
  ASSERT_EQ(Status().machine_version, 0u);
  wire_.sink->OnClientOpened(kConnection, {.names = {"orders"}});
  Ask(Opening());
  ASSERT_EQ(wire_.replies.size(), 1u);
  EXPECT_EQ(wire_.replies[0].refusal, Refusal::kOverloaded);
  EXPECT_THAT(wire_.replies[0].message, HasSubstr("which version is active"));
  stores_only_.clear();
  Elect();
  EXPECT_NE(Open().id, 0u);
}

}  // namespace
}  // namespace tenure::member
