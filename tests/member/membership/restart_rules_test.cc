// What a member asks after a start from disk, and what the others record and answer.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "member/membership/restart_check.h"
#include "tests/member/membership/change_bench.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RestartRules : public ::testing::Test {
 protected:
  static constexpr int kProcess = 7;

  void HandleAnswerOfN2() {
    check_.OnAnswer(n1_.cluster(), BenchId("n2"), {{BenchId("n1")}, kProcess});
  }
  // Lets `beats` heartbeat intervals pass. Returns in how many of them the member sent a query.
  int AskFor(int beats) {
    int asked = 0;
    for (int i = 0; i < beats; ++i) {
      n1_.sent.clear();
      n1_.Beat();
      check_.Advance();
      if (!n1_.Got<AttestationQuery>().empty()) ++asked;
    }
    return asked;
  }

  ChangeBench n1_{"n1 n2 n3"};
  RestartCheck check_{&n1_, &n1_, &n1_.members, kProcess};
};

// An acknowledgement from an earlier term may refer to another entry than the leader now has at
// that index.
TEST_F(RestartRules, LateAcknowledgementOfAnEarlierRaftTermIsNotRecorded) {
  n1_.Lead();
  const Term term = n1_.core()->term();
  check_.Record(BenchId("n2"),
                raft::AppendResponse{.term = term - 1, .accepted = true, .match_index = 2});
  check_.Record(BenchId("n3"),
                raft::AppendResponse{.term = term, .accepted = true, .match_index = 2});
  EXPECT_EQ(check_.records().Of(BenchId("n2")).match_index, 0u);
  EXPECT_EQ(check_.records().Of(BenchId("n3")).match_index, 2u);
}

TEST_F(RestartRules, RestartedMemberSendsAPeerNoRaftMessageUntilItAnswersTheRollbackCheck) {
  check_.Begin({});
  HandleAnswerOfN2();
  EXPECT_TRUE(check_.MaySpeakTo(BenchId("n2")));
  EXPECT_FALSE(check_.MaySpeakTo(BenchId("n3")));
  EXPECT_EQ(n1_.Got<AttestationQuery>(), "n3");
}

TEST_F(RestartRules, RollbackCheckAsksSilentPeersEachHeartbeatAtFirstAndThenRarely) {
  check_.Begin({});
  check_.Advance();
  EXPECT_EQ(n1_.Got<Hello>(), "n2 n3") << "Hellos should reach peers outside this cluster too";
  EXPECT_EQ(AskFor(20), 20);
  EXPECT_EQ(AskFor(30), 3);
  EXPECT_THAT(n1_.log, IsEmpty());
}

TEST_F(RestartRules, SlowStrictRestartLogsTheMissingMembersOnce) {
  n1_.settings.strict_restart = true;
  check_.Begin({});
  HandleAnswerOfN2();
  AskFor(10);
  EXPECT_THAT(n1_.log, IsEmpty());
  AskFor(50);
  EXPECT_THAT(n1_.log, ElementsAre(HasSubstr("does not vote until n3 confirmed")));
}

TEST_F(RestartRules, RollbackCheckFromAnotherClusterIsNotAnswered) {
  check_.OnQuery({2, 2}, BenchId("n2"), AttestationQuery{1});
  EXPECT_EQ(n1_.Got<Attestation>(), "");
  check_.OnQuery(n1_.cluster(), BenchId("n2"), AttestationQuery{1});
  EXPECT_EQ(n1_.Got<Attestation>(), "n2");
}

}  // namespace
}  // namespace tenure::member
