// What members say and do when a platform starts, stops and removes them. Uses the public API.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class ScalingTest : public ::testing::Test {
 protected:
  // Starts `count` members, named from "n1" on, and a client.
  void Begin(int count, bool assert_new = true, absl::Duration settle = absl::Seconds(8)) {
    for (int i = 0; i < count; ++i) {
      nodes_.push_back(&world_.AddNode(Name(i), {.disk = {.durable = durable_,
                                                          .latency_min = disk_latency_,
                                                          .latency_max = disk_latency_}}));
      absl::StrAppend(&list_, i == 0 ? "" : ",", Name(i), "=", Name(i), ":1");
    }
    members_.resize(count);
    for (int i = 0; i < count; ++i) Start(i, assert_new);
    client_ = *world_.AddNode("client").Open("tenure://n1:1", {.seed = 1});
    world_.RunFor(settle);
  }
  void Start(int i, bool assert_new = false) {
    if (!nodes_[i]->alive()) nodes_[i]->Restart();
    members_[i] = *nodes_[i]->StartMember(
        {.id = Name(i),
         .cluster = list_,
         .assert_new = assert_new,
         .log = [this](absl::string_view line) { absl::StrAppend(&log_, line, "\n"); },
         .on_stopped = [](const absl::Status& why) { ADD_FAILURE() << why; },
         .wait_if_removed = true});
  }
  void Kill(int i) {
    nodes_[i]->Kill();
    members_[i].reset();
  }
  // Shuts these members down at the same moment. Returns the messages of those that failed.
  std::vector<std::string> Shutdown(const std::vector<int>& which,
                                    absl::Duration limit = absl::Seconds(10)) {
    std::vector<std::string> errors;
    std::size_t done = 0;
    for (const int i : which) {
      nodes_[i]->Run([&, i] {
        const absl::Status status = members_[i]->Shutdown(limit);
        if (!status.ok()) errors.emplace_back(status.message());
        ++done;
      });
    }
    EXPECT_TRUE(world_.RunUntil([&] { return done == which.size(); }, absl::Minutes(1)));
    for (const int i : which) Kill(i);
    return errors;
  }
  static std::string Name(int i) { return absl::StrCat("n", i + 1); }
  ClusterStatus StatusOf(int i) { return *members_[i]->coordinator({.seed = 2}).Status(); }

  testing::World world_{7};
  bool durable_ = true;
  absl::Duration disk_latency_;
  std::string list_;
  std::string log_;
  std::vector<testing::VirtualNode*> nodes_;
  std::vector<std::unique_ptr<Member>> members_;
  Coordinator client_;
};

auto Says(const std::string& text) { return ::testing::HasSubstr(text); }

TEST_F(ScalingTest, InitEndsTheWaitOfANewClusterAndServesTheQueue) {
  Begin(3, /*assert_new=*/false);
  EXPECT_THAT(client_.CheckReady().message(), Says("`tenure init` ends this wait"));
  for (int i = 0; i < 3; ++i) EXPECT_THAT(StatusOf(i).not_ready, Says("grants nothing"));
  std::optional<absl::StatusOr<LockGuard>> guard;
  client_.mutex("a").Lock({}, [&](absl::StatusOr<LockGuard> got) { guard = std::move(got); });
  world_.RunFor(absl::Seconds(5));
  EXPECT_FALSE(guard.has_value());

  ASSERT_OK(client_.InitCluster());
  ASSERT_TRUE(world_.RunUntil([&] { return guard.has_value(); }, absl::Milliseconds(50)));
  EXPECT_OK(*guard);
  EXPECT_OK(client_.InitCluster());
  for (int i = 0; i < 3; ++i) Kill(i);
  log_.clear();
  for (int i = 0; i < 3; ++i) Start(i);
  world_.RunFor(absl::Seconds(3));
  EXPECT_OK(client_.CheckReady());
  EXPECT_THAT(log_, ::testing::Not(Says("grants nothing")));
  EXPECT_TRUE((*guard)->Valid());
}

TEST_F(ScalingTest, InitThatIsResentDoesNotEndTheWaitOfTheNextCluster) {
  durable_ = false;
  Begin(3, /*assert_new=*/false);
  ASSERT_OK(client_.TransferLeadership("n1"));
  world_.RunFor(absl::Seconds(1));
  std::optional<absl::Status> init;
  client_.InitCluster(absl::Minutes(2), [&](absl::Status status) { init = std::move(status); });
  ASSERT_TRUE(world_.RunUntil([&] { return absl::StrContains(log_, "init: grants begin"); },
                              absl::Seconds(1)));
  for (int i = 0; i < 3; ++i) Kill(i);
  for (int i = 0; i < 3; ++i) Start(i);
  ASSERT_TRUE(world_.RunUntil([&] { return init.has_value(); }, absl::Minutes(1)));
  EXPECT_THAT(init->ToString(), Says("this member is of another one"));
  EXPECT_THAT(StatusOf(0).not_ready, Says("grants nothing"));
}

// The slow disks let a new leader answer before its first entry is committed.
TEST_F(ScalingTest, NewLeaderIsNeitherReadyTooEarlyNorUnreadyAfterAHandOver) {
  disk_latency_ = absl::Milliseconds(80);
  Begin(3, /*assert_new=*/false, absl::ZeroDuration());
  absl::Status first;
  do {
    first = client_.CheckReady(absl::Seconds(20));
  } while (!first.ok() && !absl::StrContains(first.message(), "grants nothing") &&
           world_.now() < absl::Seconds(30));
  EXPECT_THAT(first.ToString(), Says("grants nothing"));

  ASSERT_OK(client_.InitCluster());
  for (const char* const leader : {"n2", "n3", "n1"}) {
    std::optional<absl::Status> moved;
    client_.TransferLeadership(leader, absl::Seconds(5),
                               [&](const auto& result) { moved = result.status(); });
    while (!moved.has_value()) EXPECT_EQ(client_.CheckReady(), absl::OkStatus());
    EXPECT_EQ(*moved, absl::OkStatus());
    EXPECT_EQ(client_.CheckReady(), absl::OkStatus());
    world_.RunFor(absl::Seconds(2));
  }
}

TEST_F(ScalingTest, RemovedMemberInMemoryStopsAtOnceAndKeepsNoNewClusterFromForming) {
  durable_ = false;
  Begin(5);
  ASSERT_OK(client_.RemoveMember("n5"));
  const absl::Duration before = world_.now();
  EXPECT_THAT(Shutdown({4}), ::testing::IsEmpty());
  EXPECT_LT(world_.now() - before, absl::Seconds(2));

  ASSERT_OK(client_.mutex("a").Lock());
  ASSERT_OK(client_.RemoveMember("n4"));
  world_.RunFor(absl::Seconds(2));
  for (int i = 0; i < 3; ++i) Kill(i);
  world_.RunFor(absl::Seconds(10));
  list_ = "n1=n1:1,n2=n2:1,n3=n3:1";
  for (int i = 0; i < 3; ++i) Start(i);
  world_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(StatusOf(0).leader.empty()) << StatusOf(0).message;
  EXPECT_THAT(StatusOf(3).not_ready, Says("n4 was removed"));
  EXPECT_THAT(Shutdown({3}), ::testing::IsEmpty());
}

TEST_F(ScalingTest, InitDoesNotEndTheWaitOfARecoveredCluster) {
  Begin(3);
  Kill(1);
  Kill(2);
  world_.RunFor(absl::Seconds(5));
  ASSERT_OK(client_.RecoverMember("n1", {.lost = {"n2", "n3"}}));
  const absl::Status refused = client_.InitCluster();
  EXPECT_EQ(refused.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_THAT(refused.message(), Says("was recovered"));
  EXPECT_THAT(client_.CheckReady().message(),
              ::testing::AllOf(Says("grants nothing"), ::testing::Not(Says("init"))));
  world_.RunFor(absl::Seconds(62));
  EXPECT_OK(client_.CheckReady());
  EXPECT_OK(client_.InitCluster());
}

TEST_F(ScalingTest, CheckReadyLeavesAMemberThatIsCutOff) {
  Begin(3);
  Coordinator any = *world_.AddNode("any").Open("tenure://n1:1,n2:1,n3:1", {.seed = 3});
  const std::string asked = any.Status()->answered_by.name;
  for (const char* const other : {"n1:1", "n2:1", "n3:1"}) {
    world_.network().SetLinks(asked + ":1", other, /*up=*/false);
  }
  world_.RunFor(absl::Seconds(5));
  EXPECT_NE(WhyNotReady(*any.Status()), "");
  EXPECT_OK(any.CheckReady());
}

TEST_F(ScalingTest, FromSevenToThreeOneByOneTheLastSaysThatItTakesTheMajorityAway) {
  Begin(7);
  for (const int i : {6, 5, 4}) EXPECT_THAT(Shutdown({i}), ::testing::IsEmpty());
  EXPECT_THAT(Shutdown({3}), ::testing::ElementsAre(::testing::AllOf(
                                 Says("the stop of n4 takes the majority away"),
                                 Says("n5, n6, n7 are down"), Says("`tenure member remove`"))));
  world_.RunFor(absl::Seconds(2));
  EXPECT_THAT(Shutdown({2}), ::testing::IsEmpty()) << "the majority was gone before";
}

TEST_F(ScalingTest, OfFourThatStopAtOnceOneSaysThatItTakesTheMajorityAway) {
  Begin(7);
  for (const char* const leader : {"n1", "n4", "n7"}) {
    ASSERT_OK(client_.TransferLeadership(leader));
    EXPECT_THAT(Shutdown({3, 4, 5, 6}), ::testing::ElementsAre(Says("takes the majority away")))
        << leader;
    for (const int i : {3, 4, 5, 6}) Start(i);
    world_.RunFor(absl::Seconds(5));
  }
}

TEST_F(ScalingTest, FromSevenToThreeInMemoryTheClusterKeepsItsLeader) {
  durable_ = false;
  Begin(7);
  for (const char* const leader : {"n1", "n4", "n7"}) {
    SCOPED_TRACE(leader);
    for (const bool at_once : {false, true}) {
      ASSERT_OK(client_.TransferLeadership(leader));
      if (at_once) {
        EXPECT_THAT(Shutdown({3, 4, 5, 6}), ::testing::IsEmpty());
      } else {
        for (const int i : {6, 5, 4, 3}) EXPECT_THAT(Shutdown({i}), ::testing::IsEmpty());
      }
      world_.RunFor(absl::Seconds(5));
      EXPECT_OK(client_.mutex("a").Lock({.wait = absl::Seconds(5)}));
      for (const int i : {3, 4, 5, 6}) Start(i);
      world_.RunFor(absl::Seconds(5));
    }
  }
}

TEST_F(ScalingTest, LastVotersInMemoryAreAllAnsweredAndSayThatTheClusterEnds) {
  durable_ = false;
  Begin(3);
  ASSERT_OK(client_.TransferLeadership("n3"));
  EXPECT_THAT(Shutdown({0}), ::testing::IsEmpty());
  EXPECT_THAT(log_, ::testing::Not(Says("the cluster ends")));
  std::optional<absl::Status> second;
  nodes_[1]->Run([&] { second = members_[1]->Shutdown(absl::Seconds(10)); });
  world_.RunFor(absl::Milliseconds(500));  // n2 waits for n1 to return
  EXPECT_THAT(Shutdown({2}), ::testing::IsEmpty());
  ASSERT_TRUE(world_.RunUntil([&] { return second.has_value(); }, absl::Minutes(1)));
  EXPECT_OK(*second);
  EXPECT_THAT(log_, Says("n2: all voters stop: the cluster ends"));
}

TEST_F(ScalingTest, MemberInMemoryThatCannotLeaveInTimeMentionsTheMajority) {
  durable_ = false;
  Begin(3);
  ASSERT_OK(client_.TransferLeadership("n1"));
  Kill(2);
  EXPECT_THAT(Shutdown({0}, absl::Seconds(2)),
              ::testing::ElementsAre(Says("may take the majority away")));
}

TEST_F(ScalingTest, QuickRollingRestartReportsNoLossOfTheMajority) {
  Begin(3);
  for (const int i : {2, 1, 0, 2, 1, 0}) {
    EXPECT_THAT(Shutdown({i}), ::testing::IsEmpty());
    Start(i);
  }
}

TEST_F(ScalingTest, ShortShutdownAndOneOfTwoMembersAlsoMentionTheMajority) {
  Begin(3);
  Kill(2);
  world_.RunFor(absl::Seconds(2));
  EXPECT_THAT(Shutdown({1}, absl::Seconds(1)), ::testing::ElementsAre(Says("takes the majority")));
  Start(1);
  ASSERT_OK(client_.RemoveMember("n3"));
  EXPECT_THAT(Shutdown({1}), ::testing::IsEmpty());
  EXPECT_THAT(log_, Says("n2: a leader needs both of two voters"));
}

TEST_F(ScalingTest, RemovedMemberWaitsWithoutDisturbingAndReturnsWhenItIsAdded) {
  Begin(3);
  for (const bool down : {false, true}) {
    SCOPED_TRACE(down);
    log_.clear();
    if (down) Kill(2);
    ASSERT_OK(client_.RemoveMember("n3"));
    const Term term = client_.Status()->term;
    for (int restarts = 0; restarts < 2; ++restarts) {
      if (members_[2] == nullptr) Start(2);
      world_.RunFor(absl::Minutes(1));
      const ClusterStatus status = StatusOf(2);
      EXPECT_THAT(status.not_ready, Says("`tenure member add n3=n3:1`"));
      EXPECT_EQ(status.members.back().role, "removed");
      if (restarts == 0) {
        EXPECT_THAT(Shutdown({2}), ::testing::IsEmpty());
      }
    }
    EXPECT_THAT(log_, Says("n3: n3 was removed from the cluster"));
    EXPECT_EQ(client_.Status()->term, term);
    ASSERT_OK(client_.AddMember("n3", "n3:1"));
    world_.RunFor(absl::Seconds(1));
    EXPECT_EQ(StatusOf(2).not_ready, "");
    EXPECT_TRUE(StatusOf(2).may_stop_one);
  }
}

}  // namespace
}  // namespace tenure::member
