// The numbered questions that members ask each other, and which answers count.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

#include "tests/member/bootstrap/one_bootstrap.h"

namespace tenure::member {
namespace {

class QuestionsTest : public OneBootstrap {
 protected:
  QuestionsTest() { StartIn(three_); }

  Hello OwnAnswer() {
    return Sent<Hello>(Hear(n2_, Hello{.in = true, .answer_wanted = true}, kOurs)).at(0);
  }
  bool AnswerCounts(std::uint64_t number) {
    Hear(n2_, Hello{.in = true, .number = number}, kOurs);
    return boot_->peers().AnswerOf("n2", now_, number).has_value();
  }
};

TEST_F(QuestionsTest, AnswerReportsWhetherTheMemberHasALogAndALeader) {
  boot_->describe = [] { return OwnState{.log_end = {2, 5}, .led = true}; };
  EXPECT_TRUE(OwnAnswer().has_log);
  EXPECT_TRUE(OwnAnswer().led);
  StartIn({});
  EXPECT_FALSE(OwnAnswer().has_log);
  EXPECT_FALSE(OwnAnswer().led);
}

TEST_F(QuestionsTest, AnswerCountsOnlyWhileItsQuestionIsRecent) {
  Pass(60'000);
  boot_->hellos().Ask("n2", 1);
  EXPECT_TRUE(AnswerCounts(1));
  Pass(60'000);
  boot_->hellos().AskAll(2, {});
  EXPECT_TRUE(AnswerCounts(2));
  Pass(60'000);
  boot_->hellos().AskToAgree(3, {n2_});
  EXPECT_TRUE(AnswerCounts(3));
  Pass(60'000);
  EXPECT_FALSE(AnswerCounts(3)) << "the question is old";
  EXPECT_TRUE(boot_->peers().Present("n2", now_));
}

TEST_F(QuestionsTest, PeersLastAnswerToARepeatedQuestionDecidesWhetherItIsInThisCluster) {
  for (const ClusterId cluster : {ClusterId{}, kOurs, kForeign}) {
    boot_->hellos().Ask("n2", 1);
    Hear(n2_, Hello{.in = !cluster.empty(), .number = 1}, cluster);
    EXPECT_EQ(boot_->peers().IsElsewhere("n2", now_), cluster != kOurs) << cluster.ToString();
  }
}

TEST_F(QuestionsTest, OtherClusterLivesIfItHasALeader) {
  const auto lives = [&](bool led) {
    boot_->hellos().Ask("n2", 1);
    Hear(n2_, Hello{.in = true, .number = 1, .led = led}, kForeign);
    return boot_->peers().AnswerOfLivingCluster(now_).has_value();
  };
  EXPECT_TRUE(lives(true));
  EXPECT_FALSE(lives(false));
}

TEST_F(QuestionsTest, RecoveryAgreementFromAnotherIncarnationThanTheAskedOneIsIgnored) {
  boot_->hellos().AskToAgree(1, {n2_, n3_});
  Hear(young_n2_, Hello{.number = 1});
  Hear(n3_, Hello{.number = 1});
  EXPECT_FALSE(boot_->peers().AgreementOf(n2_, 1).has_value());
  EXPECT_TRUE(boot_->peers().AgreementOf(n3_, 1).has_value());
}

TEST_F(QuestionsTest, AnswerNamesANewerLogAlsoAfterItsRecoveryButNotAfterItsLoss) {
  const auto named_to_n2 = [this](Index own_index) {
    const Hello question{
        .in = true, .answer_wanted = true, .has_log = true, .last_index = own_index};
    return Sent<Hello>(Hear(n2_, question, kOurs)).at(0).newer_logs.size();
  };
  const Hello holds{.in = true, .has_log = true, .last_index = 6};
  Hear(n3_, holds, kForeign);
  EXPECT_EQ(named_to_n2(5), 0U);
  Hear(n3_, holds, kOurs);
  EXPECT_EQ(named_to_n2(5), 1U);
  EXPECT_EQ(named_to_n2(6), 0U);
  Hear(n3_, holds, kForeign);
  EXPECT_EQ(named_to_n2(5), 1U);
  Hear(young_n3_, Hello{});
  EXPECT_EQ(named_to_n2(5), 0U);
}

}  // namespace
}  // namespace tenure::member
