// How a cluster invites, probes and rejects members (rules 7 to 9 of
// member/bootstrap/formation.h).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/member/bootstrap/one_bootstrap.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class InvitationsTest : public OneBootstrap {
 protected:
  static BootstrapPropose Probe(ClusterId cluster, const raft::Configuration& members) {
    return {cluster, {.configuration = Shared(members)}, /*invitation=*/true, /*led=*/true};
  }
  Output Probed(const MemberId& from, const raft::Configuration& members) {
    return Hear(from, Probe(kForeign, members), kForeign);
  }
  bool IsStarted(const MemberId& who, ClusterId accepted) {
    return !Sent<BootstrapStart>(Hear(who, BootstrapAccept{accepted, 1})).empty();
  }
  // `who` says that it is free, and gets a probe and then an invitation. True if the invitation
  // has entry 1.
  bool GetsEntryOne(const MemberId& who) {
    return Sent<BootstrapPropose>(Hear(who, Hello{})).at(1).first.index == 1;
  }
  static bool Ignored(const Output& out) {
    return out.messages.empty() && out.log.empty() && !out.introduced;
  }

  const raft::Configuration with_unlisted_{
      .voters = {{n1_, "h:1"}, {n2_, "h:2"}, {unlisted_, "h:9"}}};
};

TEST_F(InvitationsTest, HelloIsAnsweredOnlyIfFromAnotherKnownMemberWithAnIncarnation) {
  StartIn(with_unlisted_);
  const Hello hello{.answer_wanted = true};
  for (const MemberId& from : {MemberId{"n8", 8}, MemberId{"n1", 11}, MemberId{"n2", 0}})
    EXPECT_TRUE(Ignored(Hear(from, hello))) << from.ToString();
  for (const MemberId& from : {n3_, unlisted_})
    EXPECT_EQ(Sent<Hello>(Hear(from, hello)).size(), 1u) << from.ToString();
}

TEST_F(InvitationsTest, InvitationHasLogEntryOneOnlyForFoundingVotersAndNotAfterARecovery) {
  StartIn(with_unlisted_, EntryOne(three_));
  EXPECT_TRUE(GetsEntryOne(n2_));
  EXPECT_FALSE(GetsEntryOne(unlisted_));
  boot_->StartRecoveredCluster();
  EXPECT_FALSE(GetsEntryOne(n2_));
}

TEST_F(InvitationsTest, OnlyTheLastInvitedIncarnationOfAMemberIsLetIntoTheCluster) {
  StartIn(three_);
  EXPECT_FALSE(IsStarted(young_n2_, kOurs));
  const MemberId youngest{"n2", 22};
  for (const MemberId& id : {young_n3_, young_n2_, youngest}) boot_->admission().Invite(id);
  EXPECT_FALSE(IsStarted(young_n2_, kOurs));
  EXPECT_TRUE(IsStarted(youngest, kOurs));
  EXPECT_TRUE(IsStarted(young_n3_, kOurs));
}

TEST_F(InvitationsTest, AcceptanceIsIgnoredUnlessItIsForTheClusterThatInvited) {
  StartIn(three_);
  boot_->admission().Invite(young_n2_);
  EXPECT_FALSE(IsStarted(young_n2_, kForeign));
  boot_->Follow(kForeign);
  EXPECT_FALSE(IsStarted(young_n2_, kForeign));
}

TEST_F(InvitationsTest, MemberWithoutAClusterLearnsANewAddressFromAHello) {
  EXPECT_THAT(Hear(n2_, Hello{.address = "g:2"}).moved,
              ::testing::Optional(raft::Server{n2_, "g:2"}));
}

TEST_F(InvitationsTest, NewAddressIsAcceptedOnlyFromWithinTheCluster) {
  StartIn(three_);
  const Hello moved{.in = true, .address = "g:2"};
  EXPECT_FALSE(Hear(n2_, Hello{.in = true, .address = "h:2"}, kOurs).moved.has_value());
  EXPECT_FALSE(Hear(n2_, moved, kForeign).moved.has_value());
  EXPECT_THAT(Hear(n2_, moved, kOurs).moved, ::testing::Optional(raft::Server{n2_, "g:2"}));
}

TEST_F(InvitationsTest, MemberOfAnotherClusterIsRejectedAndLoggedOnce) {
  StartIn(three_);
  const Output out = Hear(young_n2_, Hello{.in = true}, kForeign);
  EXPECT_FALSE(out.joiner.has_value());
  EXPECT_THAT(Sent<NotAMember>(out).at(0).reason, HasSubstr("is not yours"));
  EXPECT_THAT(out.log, IsOneLogLine(LogLevel::kWarning, HasSubstr("belongs to another cluster")));
  EXPECT_THAT(Hear(young_n2_, Hello{.in = true}, kForeign).log, IsEmpty());
  EXPECT_EQ(boot_->peers().OtherClusterOf("n2", now_), kForeign);
}

TEST_F(InvitationsTest, MemberOfAnAncestorClusterIsProbedInsteadOfRejected) {
  three_.line = {{kAncestor}};
  StartIn(three_);
  const Output out = Hear(n2_, Hello{.in = true}, kAncestor);
  EXPECT_THAT(Sent<NotAMember>(out), IsEmpty());
  const BootstrapPropose probe = Sent<BootstrapPropose>(out).at(0);
  EXPECT_TRUE(probe.invitation);
  EXPECT_EQ(probe.first.kind, raft::EntryKind::kConfiguration);
  EXPECT_EQ(probe.first.configuration->line, three_.line);
  EXPECT_TRUE(boot_->peers().OtherClusterOf("n2", now_).empty());
}

TEST_F(InvitationsTest, NewIncarnationIsAskedWhetherItsPredecessorIsLostAndIsLoggedOnce) {
  StartIn(three_);
  const Output out = Hear(young_n2_, Hello{});
  EXPECT_FALSE(out.joiner.value().in || out.joiner.value().has_log);
  ASSERT_EQ(Sent<LostQuery>(out).size(), 1u);
  EXPECT_EQ(Sent<LostQuery>(out)[0].who, n2_);
  EXPECT_THAT(out.log, IsOneLogLine(LogLevel::kInfo, HasSubstr("n2 restarted without its memory")));
  EXPECT_THAT(Hear(young_n2_, Hello{}).log, IsEmpty());
}

TEST_F(InvitationsTest, MemberReportsAsLostOnlyOtherIncarnationsOfItself) {
  EXPECT_TRUE(Ignored(Hear(n2_, LostQuery{n3_}, kOurs)));
  EXPECT_TRUE(Ignored(Hear(n2_, LostQuery{{"n1", 0}}, kOurs)));
  EXPECT_EQ(Sent<Lost>(Hear(n2_, LostQuery{{"n1", 11}}, kOurs)).size(), 1u);
}

TEST_F(InvitationsTest, LossReportCountsOnlyFromAnotherIncarnationOfTheLostMemberInThisCluster) {
  StartIn(three_);
  EXPECT_FALSE(Hear(young_n2_, Lost{n2_}, kForeign).lost.has_value());
  EXPECT_FALSE(Hear(n3_, Lost{n2_}, kOurs).lost.has_value());
  EXPECT_FALSE(Hear(n2_, Lost{n2_}, kOurs).lost.has_value());
  EXPECT_THAT(Hear(young_n2_, Lost{n2_}, kOurs).lost, ::testing::Optional(n2_));
}

TEST_F(InvitationsTest, OrderToStopIsIgnoredIfItComesFromAnotherCluster) {
  StartIn(three_);
  const NotAMember replaced{.reason = "replaced", .lost = true};
  EXPECT_FALSE(Hear(n2_, replaced, kForeign).counted_as_lost.has_value());
  EXPECT_EQ(Hear(n2_, replaced, kOurs).counted_as_lost.value().reason, "replaced");
}

TEST_F(InvitationsTest, RepeatedRejectionIsLoggedOnceBeforeJoiningAndOnceAfter) {
  const NotAMember refusal{.reason = "too old"};
  EXPECT_THAT(Hear(n2_, refusal, kOurs).log, IsOneLogLine(LogLevel::kInfo, "n2 says: too old"));
  EXPECT_THAT(Hear(n2_, refusal, kOurs).log, IsEmpty());
  Hear(n2_, Invited(), kOurs);
  boot_->Entered();
  EXPECT_THAT(Hear(n2_, refusal, kOurs).log, IsOneLogLine(LogLevel::kInfo, "n2 says: too old"));
  EXPECT_THAT(Hear(n2_, NotAMember{"other"}, kOurs).log,
              IsOneLogLine(LogLevel::kWarning, "n2 says: other"));
}

// ---- Probes

TEST_F(InvitationsTest, ProbeIsIgnoredUnlessItNamesItsClusterItsSenderAndTheReceiversAddress) {
  EXPECT_TRUE(Ignored(Hear(n2_, Probe(kOurs, with_unlisted_), kForeign)));
  EXPECT_TRUE(Ignored(Hear(n2_, Probe({}, with_unlisted_))));
  EXPECT_TRUE(Ignored(Probed(n3_, with_unlisted_)));
  raft::Configuration namesake = with_unlisted_;
  namesake.voters[0].address = "g:1";
  EXPECT_TRUE(Ignored(Probed(n2_, namesake)));
  EXPECT_FALSE(Ignored(Probed(n2_, with_unlisted_)));
}

TEST_F(InvitationsTest, MemberThatIsEnteringAClusterIgnoresProbesAndSendsNone) {
  Hear(n2_, Invited(EntryOne(three_)), kOurs);
  EXPECT_TRUE(Ignored(Probed(n2_, with_unlisted_)));
  EXPECT_THAT(Sent<BootstrapPropose>(Hear(n3_, Hello{})), IsEmpty());
}

TEST_F(InvitationsTest, UnlistedMemberNamedInAProbeBecomesAPeerOnceAndGetsAHelloSoon) {
  boot_->Timer();
  EXPECT_TRUE(Probed(n2_, with_unlisted_).introduced);
  EXPECT_FALSE(Probed(n2_, with_unlisted_).introduced);
  EXPECT_THAT(boot_->directory().introduced(), ElementsAre(Peer{"n9", "h:9"}));
  Pass(100);
  EXPECT_EQ(Sent<Hello>(boot_->Timer()).size(), 3u);
}

TEST_F(InvitationsTest, OnlyAMemberWithoutAConfigurationFollowsAnUnrelatedCluster) {
  StartIn({});
  EXPECT_TRUE(Probed(n2_, three_).successor.has_value());
  StartIn(three_);
  EXPECT_FALSE(Probed(n2_, three_).successor.has_value());
}

TEST_F(InvitationsTest, ForeignClusterIsReportedOnlyIfAListedMemberSendsItsProbe) {
  StartIn(three_);
  EXPECT_FALSE(Probed(unlisted_, with_unlisted_).foreign_cluster.has_value());
  EXPECT_TRUE(Probed(n2_, with_unlisted_).foreign_cluster.has_value());
}

TEST_F(InvitationsTest, ForeignClusterThatOnlyPlansToAddThisMemberDoesNotCountAsIncludingIt) {
  StartIn(three_);
  EXPECT_TRUE(Probed(n2_, three_).foreign_cluster.value().includes_this_member);
  const raft::Configuration plans{.voters = {{n2_, "h:2"}}, .learners = {{{"n1", 0}, "h:1"}}};
  EXPECT_FALSE(Probed(n2_, plans).foreign_cluster.value().includes_this_member);
}

TEST_F(InvitationsTest, ProbeFromAnUnlistedMemberCancelsTheReceiversOwnProposal) {
  StartFree(/*assert_new=*/false);
  Pass(5000);
  const BootstrapAccept accept{Sent<BootstrapPropose>(HearAllFree()).at(0).proposal, 1};
  Probed(unlisted_, with_unlisted_);
  EXPECT_EQ(boot_->accepted_number(), 0u);
  Hear(n2_, accept);
  EXPECT_FALSE(Hear(n3_, accept).entering.has_value());
}

TEST_F(InvitationsTest, ProbeDoesNotCancelAnAcceptedInvitation) {
  StartFree(/*assert_new=*/false);
  const BootstrapStart start = Invited();
  Hear(unlisted_, Probe(kOurs, with_unlisted_), kOurs);
  EXPECT_TRUE(Hear(n2_, start, kOurs).entering.has_value());
}

TEST_F(InvitationsTest, ProbedMemberProposesOnlyAfterTheProberSaysHelloWithoutProbing) {
  StartFree(/*assert_new=*/false);
  Probed(unlisted_, with_unlisted_);
  for (const MemberId& from : {n2_, n2_, unlisted_}) {
    Hear(from, Hello{});
    Pass(5000);
    EXPECT_THAT(boot_->Trouble(), HasSubstr("n9 says that n1 is a member"));
  }
  Hear(unlisted_, Hello{});
  EXPECT_THAT(boot_->Trouble(), Not(HasSubstr("n9")));
  EXPECT_EQ(Sent<BootstrapPropose>(HearAllFree()).size(), 2u);
}

}  // namespace
}  // namespace tenure::member
