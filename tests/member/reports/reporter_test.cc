// What a member reports in its status and in its log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/member/solo.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

class MemberStatusTest : public SoloTest {
 protected:
  // Destroys the node before `answers_`, because stopping it runs pending status callbacks.
  void TearDown() override { node_.reset(); }
  void AskStatus() {
    node_->AskStatus([this](ClusterStatus status) { answers_.push_back(std::move(status)); });
  }
  // One row for each member: its role, whether it is reachable, and its applied index.
  std::vector<std::string> Rows() const {
    std::vector<std::string> rows;
    for (const MemberStatus& member : Status().members)
      rows.push_back(
          absl::StrCat(member.role, member.reachable ? " up " : " down ", member.applied));
    return rows;
  }

  std::vector<ClusterStatus> answers_;
};

TEST_F(MemberStatusTest, ShowsClusterTimeGrantDelayAndStateHash) {
  genesis_.grants_from_ns = 5000;
  Follow();
  const std::uint64_t hash = Status().state_hash;
  raft::Entry entry = EntryOf(Opening());
  entry.stamp_ns = 2000;
  Append(entry);
  EXPECT_EQ(Status().cluster_time_ns, 2000);
  EXPECT_EQ(Status().held_back_ns, 3000);
  EXPECT_NE(Status().state_hash, hash);
}

TEST_F(MemberStatusTest, ShowsWhatAFollowerACandidateAndALeaderKnowOfEachMember) {
  Follow();
  EXPECT_THAT(Rows(), ElementsAre("follower up 2", "leader up 0", "unknown down 0"));
  Pass(700);
  EXPECT_THAT(Rows(), ElementsAre("candidate up 2", "unknown down 0", "unknown down 0"));
  EXPECT_EQ(Status().message, "no leader is known");
  silent_ = {"n3"};
  Elect();
  Pass(200);
  EXPECT_THAT(Rows(), ElementsAre("leader up 4", "follower up 4", "follower down 0"));
}

TEST_F(MemberStatusTest, MemberIsShownAsLostOnceOnlyAnotherIncarnationOfItAnswers) {
  Lead();
  Hear(Id(3, 2), Hello{.machine_version = kNewestMachineVersion}, ClusterId());
  EXPECT_EQ(Status().members.at(2).role, "follower");
  EXPECT_THAT(Status().message, StartsWith("another process says that it is n3"));
  silent_ = {"n3"};
  Pass(500);
  EXPECT_EQ(Status().members.at(2).role, "lost");
  EXPECT_THAT(Status().message, StartsWith("n3 restarted without its memory"));
}

TEST_F(MemberStatusTest, NamesRecoverIfOneVoterIsDownAndAnotherIsLost) {
  Follow();
  Append(EntryOf(Opening()));
  wire_.trouble_of_n3 = absl::UnavailableError("connection refused");
  Pass(3000);
  EXPECT_THAT(Status().message, Not(HasSubstr("recover")));
  Hear(Id(2, 2), Lost{Id(2)});
  EXPECT_THAT(Status().message, HasSubstr("n1 cannot reach n3. Do not stop n1"));
  EXPECT_THAT(Status().message, HasSubstr("tenure member recover n1"));
  wire_.trouble_of_n3 = absl::OkStatus();
  EXPECT_THAT(Status().message, Not(HasSubstr("recover")));
}

TEST_F(MemberStatusTest, NamesRecoverIfOneVoterIsDownAndHalfAreLost) {
  voters_ = {1, 2, 3, 4};
  Follow();
  Append(EntryOf(Opening()));
  wire_.trouble_of_n3 = absl::UnavailableError("connection refused");
  Pass(3000);
  for (const int lost : {2, 4}) Hear(Id(lost, 2), Lost{Id(lost)});
  EXPECT_THAT(Status().message, HasSubstr("n1 cannot reach n3. Do not stop n1"));
  EXPECT_THAT(Status().message, HasSubstr("tenure member recover n1"));
}

TEST_F(MemberStatusTest, WarnsUntilAChangeOfMembersIsCommitted) {
  Lead();
  HearLinks();
  Ask({.operation = ChangeMembers{MemberAction::kAdd, "n4", "n4:1"}});
  Hear(Id(4), Hello{.in = true, .machine_version = kNewestMachineVersion});
  EXPECT_THAT(Status().message, HasSubstr("a change of members is under way"));
  Pass(500);
  EXPECT_EQ(Status().message, "");
}

TEST_F(MemberStatusTest, WarnsWhenOnlyTheLastTenthOfTheLogIsLeft) {
  Follow();
  Append(LongEntry());
  const std::size_t used = Status().log_bytes;
  const std::size_t full = used + used / 9;
  ASSERT_EQ(full - full / 10, used);
  Start({.log_bytes_max = full + 2});
  EXPECT_THAT(Status().message, Not(HasSubstr("nearly full")));
  Start({.log_bytes_max = full});
  EXPECT_THAT(Status().message, HasSubstr("nearly full"));
}

TEST_F(MemberStatusTest, StatusAllowsNoMemberToStopWhileAVoterLagsFarBehind) {
  Lead();
  HearLinks();
  EXPECT_TRUE(Status().may_stop_one);
  stores_only_["n3"] = 2;
  for (int i = 0; i < 100; ++i) Ask(Opening());
  Pass(400);
  ASSERT_TRUE(Status().members.at(2).reachable);
  EXPECT_FALSE(Status().may_stop_one);
}

TEST_F(MemberStatusTest, StatusRequestIsAnsweredAtOnceWithoutALeaderAndAfterAStop) {
  Resume();
  AskStatus();
  EXPECT_EQ(answers_.size(), 1u);
  Append({});
  node_->Stop();
  AskStatus();
  EXPECT_EQ(answers_.size(), 2u);
}

TEST_F(MemberStatusTest, StatusRequestIsAnsweredAtOnceIf1024AlreadyWait) {
  Lead();
  for (int i = 0; i < 1024; ++i) AskStatus();
  EXPECT_THAT(answers_, IsEmpty());
  AskStatus();
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_FALSE(answers_[0].may_stop_one);
}

TEST_F(MemberStatusTest, LeaderReportsASilentMemberAsUnreachableWithinAnElectionTimeout) {
  Lead();
  silent_ = {"n3"};
  AskStatus();
  Pass(300);
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_FALSE(answers_[0].members.at(2).reachable);
}

TEST_F(MemberStatusTest, FollowersStatusAllowsNoMemberToStopOnceTheLeaderStopsAnswering) {
  Follow();
  HearLinks();
  AskStatus();
  Pass(0);
  const auto asked = LastTo<ForwardedRequests>(2);
  const ClientReply yes{
      .id = asked.requests.at(0).id,
      .reply = machine::EncodeReply({.result = ClusterStatus{.may_stop_one = true}})};
  Hear(Id(2), ForwardedReplies{asked.origin, {.replies = {yes}}});
  AskStatus();  // the leader never answers this forwarded request
  for (int i = 0; i < 6; ++i) {
    Pass(100);
    Append({});
  }
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_TRUE(answers_[0].may_stop_one);
  EXPECT_FALSE(answers_[1].may_stop_one);
}

using MemberLogLinesTest = SoloTest;

TEST_F(MemberLogLinesTest, HasOneLineForTheStartAndForEachChangeOfLeader) {
  Follow();
  Elect();
  silent_ = {"n2", "n3"};
  Pass(2000);
  EXPECT_THAT(log_,
              ElementsAre("n1: keeps its data on disk",
                          "n1: resumes as " + Id(1).ToString() + " in cluster " + kOurs.ToString(),
                          "n1: follows n2 in term 2", "n1: leads in term 3",
                          StartsWith("n1: no longer leads")));
}

TEST_F(MemberLogLinesTest, MemberWithoutAClusterLogsMissingMembersOnceAfterTwoSeconds) {
  Start();
  Pass(1999);
  EXPECT_THAT(log_, ElementsAre("n1: keeps its data on disk",
                                "n1: starts as a new incarnation, " + Id(1).ToString()));
  Pass(10'000);
  EXPECT_EQ(Logged("waiting for n2, n3 to start"), 1);
}

TEST_F(MemberLogLinesTest, ChangedListOfMissingMembersIsLoggedAfterTwoSeconds) {
  Start();
  Await([this] { return Logged("waiting for") == 1; });
  Hear(Id(2), Hello{.config_digest = LastTo<Hello>(2).config_digest}, ClusterId());
  Pass(1999);
  EXPECT_EQ(Logged("waiting for n3"), 0);
  Pass(1001);
  EXPECT_EQ(Logged("waiting for n3"), 1);
}

TEST_F(MemberLogLinesTest, NamesAnUnreachableMemberOncePerLongOutage) {
  Lead();
  const auto lines_after_outage = [this](int milliseconds) {
    wire_.trouble_of_n3 = absl::UnavailableError("connection refused");
    Pass(milliseconds);
    wire_.trouble_of_n3 = absl::OkStatus();
    Pass(1200);
    return Logged("n3 cannot be reached: connection refused");
  };
  EXPECT_EQ(lines_after_outage(1900), 0);
  EXPECT_EQ(lines_after_outage(7000), 1);
  EXPECT_EQ(lines_after_outage(3500), 2);
}

TEST_F(MemberLogLinesTest, MemberWithoutAClusterLogsAnUnknownHostButNotARefusedConnection) {
  wire_.trouble_of_n3 = absl::UnavailableError("connection refused");
  Start();
  Pass(6000);
  EXPECT_EQ(Logged("cannot be reached"), 0);
  wire_.trouble_of_n3 = absl::NotFoundError("no such host");
  Pass(6000);
  EXPECT_EQ(Logged("n3 cannot be reached: no such host"), 1);
}

}  // namespace
}  // namespace tenure::member
