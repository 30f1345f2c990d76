// When a leader asks for versions and permissions, and when it starts to reject an older program.
#include <cstdint>
#include <fstream>
#include <memory>
#include <string>
#include <variant>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "member/membership/versions.h"
#include "tests/member/membership/change_bench.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The program of n1 has machine version 2.
class VersionRules : public ::testing::Test {
 protected:
  VersionRules() {
    n1_.DescribeSelfBy([this] { return OwnState{.required_version = versions_.required()}; });
  }

  void StartWith(std::uint32_t version) {
    ASSERT_OK(n1_.state_machine.Start({.machine_version = version}, 0));
    versions_.Publish();
  }
  std::string AskedMembers() {
    n1_.sent.clear();
    versions_.Ask();
    return n1_.Got<Hello>();
  }
  bool ProposesIfTheOthersHave(std::uint32_t version) {
    EXPECT_EQ(AskedMembers(), "n2 n3");
    for (const auto& [name, question] : n1_.sent)
      n1_.Hear(
          name,
          {.in = true, .machine_version = version, .number = std::get<Hello>(question).number});
    const Index before = n1_.core()->last_index();
    versions_.MaybePropose();
    return n1_.core()->last_index() > before;
  }
  bool LetsTheOlderProgramIn() {
    return n1_.Hear("n3'", {.in = true, .machine_version = 1}).joiner.has_value();
  }

  ChangeBench n1_{"n1 n2 n3"};
  Gate gate_{&n1_, nullptr};
  Versions versions_{&n1_, &gate_, &n1_.recruiter, 2};
};

TEST_F(VersionRules, NoVersionIsProposedBeforeTheFirstEntryIsApplied) {
  n1_.Lead();
  EXPECT_FALSE(ProposesIfTheOthersHave(2));
}

TEST_F(VersionRules, ActiveMachineVersionIsNotProposedAgain) {
  StartWith(1);
  n1_.Lead();
  EXPECT_FALSE(ProposesIfTheOthersHave(1));
}

TEST_F(VersionRules, OlderProgramCannotJoinWhileTheLeaderProposesANewerMachineVersion) {
  StartWith(1);
  n1_.Lead();
  ASSERT_TRUE(ProposesIfTheOthersHave(2));
  EXPECT_FALSE(LetsTheOlderProgramIn());
  versions_.OnLeadershipLost();
  EXPECT_TRUE(LetsTheOlderProgramIn());
}

TEST_F(VersionRules, FollowerLogsANewMachineVersionOnceAndKeepsOlderProgramsOut) {
  StartWith(1);
  const raft::Entry entry{.payload =
                              std::make_shared<const std::string>(machine::EncodeVersionRaise(2))};
  for (int i = 0; i < 2; ++i) ASSERT_OK(versions_.Apply(entry, n1_.state_machine));
  EXPECT_THAT(n1_.log, ElementsAre(HasSubstr("machine version 2 is active")));
  EXPECT_FALSE(LetsTheOlderProgramIn());
}

TEST_F(VersionRules, LeaderAtTheNewestVersionPollsMembersOnlyIfOneHasARuleFileOrNeverSaidHello) {
  StartWith(2);
  n1_.Lead();
  n1_.Hear("n2", {.in = true});
  EXPECT_EQ(AskedMembers(), "n3");
  n1_.Hear("n3", {.in = true});
  EXPECT_EQ(AskedMembers(), "");
  n1_.Hear("n2", {.in = true, .permissions_digest = 5});
  EXPECT_EQ(AskedMembers(), "n2 n3");
}

TEST_F(VersionRules, DifferentRuleFileIsReportedOnlyForMembersThatSentAHello) {
  const testing::ScratchDirectory directory;
  n1_.settings.permissions = directory / "permissions";
  std::ofstream(n1_.settings.permissions) << "certificate ops.prod operate *\n";
  ASSERT_OK(gate_.Open());
  n1_.Hear("n2", {.in = true});
  EXPECT_THAT(versions_.WithOtherPermissions(), ElementsAre("n2"));
}

}  // namespace
}  // namespace tenure::member
