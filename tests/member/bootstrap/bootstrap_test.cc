// The protocol by which members form a new cluster. Each T17 test guards against one unsafe
// simplification of its rules (tests/pitfalls.md). Others cover diagnostics, invitations and random
// faults.
#include "member/bootstrap/bootstrap.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "raft/prng.h"
#include "tests/member/bootstrap/village.h"
#include "tests/support/instants.h"
#include "tests/support/sanitized.h"

namespace tenure::member {
namespace {

TEST(Bootstrap, MemberWithTheSmallestNameProposesAndAllEnterTheSameCluster) {
  for (int size : {1, 2, 3, 5, 7}) {
    BootstrapGroup group(size);
    for (int i = size - 1; i >= 0; --i) group.Start(i);
    group.DeliverAll();
    for (int i = 0; i < size; ++i) {
      ASSERT_TRUE(group.In(i)) << size << " " << i;
      EXPECT_EQ(group.at(i).in, group.at(0).in);
      EXPECT_FALSE(group.at(i).invited);
      EXPECT_EQ(group.at(i).bootstrap->accepted_number(), 0u);
    }
    const raft::Entry& first = group.at(0).entering->first;
    EXPECT_EQ(first.index, 1u);
    EXPECT_EQ(first.term, 1u);
    EXPECT_EQ(first.configuration->voters.size(), static_cast<std::size_t>(size));
  }
}

TEST(Bootstrap, ClusterCountsAsBrandNewOnlyIfEveryVoterWasStartedWithNewFlag) {
  BootstrapGroup some(3);
  for (int i = 0; i < 3; ++i) some.Start(i, /*asserts_new=*/i != 1);
  some.DeliverAll();
  ASSERT_TRUE(some.In(0));
  EXPECT_EQ(*some.at(0).entering->first.payload, "old");
  BootstrapGroup all(3);
  for (int i = 0; i < 3; ++i) all.Start(i, true);
  all.DeliverAll();
  EXPECT_EQ(*all.at(0).entering->first.payload, "new");
}

// A reported version holds only for that incarnation and for a while, because a later process with
// the same name may run another program.
TEST(Bootstrap, PeersReportedMachineVersionIsKnownPerIncarnationAndExpires) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.DeliverAll();
  LoneBootstrap& first = *group.at(0).bootstrap;
  const MemberId second = group.at(1).id;
  EXPECT_EQ(first.peers().MachineVersionOf(second, group.Now()), 0u)
      << "the member has not been asked yet";
  first.hellos().Ask(second.name, 12);
  group.HandleOutput(0, first.Pop());
  group.DeliverAll();
  EXPECT_EQ(first.peers().MachineVersionOf(second, group.Now()), 7u);
  EXPECT_EQ(first.peers().MachineVersionOf({second.name, second.incarnation + 1}, group.Now()), 0u);
  EXPECT_EQ(first.peers().MachineVersionOf({"n9", 1}, group.Now()), 0u);
  group.Pass(60'000);
  EXPECT_EQ(first.peers().MachineVersionOf(second, group.Now()), 0u)
      << "an old answer should expire";
}

TEST(Bootstrap, MemberWithADifferentListPreventsTheClusterAndIsReported) {
  BootstrapGroup group(3);
  group.Start(0);
  group.Start(1, false, /*digest=*/2);
  group.Start(2);
  group.DeliverAll();
  EXPECT_FALSE(group.In(0) || group.In(1) || group.In(2));
  EXPECT_TRUE(absl::StrContains(group.at(0).bootstrap->Trouble(), "n2 was started with another"));
  EXPECT_FALSE(group.at(0).log.empty());
}

TEST(Bootstrap, MemberWithoutAClusterNamesTheMembersThatItWaitsFor) {
  BootstrapGroup group(3);
  group.Start(0);
  group.DeliverAll();
  // The others may already be a cluster that has yet to add n1.
  EXPECT_EQ(group.at(0).bootstrap->Trouble(), "waiting for n2, n3 to start, or to let n1 in");
  group.Start(2);
  group.DeliverAll();
  EXPECT_EQ(group.at(0).bootstrap->Trouble(), "waiting for n2 to start");
}

// Guards against this bug (T17): a majority of acceptances starts the cluster.
TEST(Bootstrap, T17_ClusterStartsOnlyAfterAllMembersAccept) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  const auto proposals = group.Pick<BootstrapPropose>(0);
  ASSERT_EQ(proposals.size(), 2u);
  group.mail.clear();
  group.Deliver(proposals[0]);
  group.DeliverAll();
  EXPECT_FALSE(group.In(0));
  group.Deliver(proposals[1]);
  group.DeliverAll();
  EXPECT_TRUE(group.In(0));
  EXPECT_TRUE(group.In(1));
  EXPECT_TRUE(group.In(2));
}

// Guards against this bug (T17): an acceptance binds a member for ever.
TEST(Bootstrap, T17_MembersAcceptANewProposalAfterTheProposerRestarts) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  for (const Mail& m : group.Pick<BootstrapPropose>(0)) group.Deliver(m);  // accepted by both
  group.mail.clear();  // the acceptances are lost
  group.Start(0);      // the proposer restarts
  for (int round = 0; round < 40 && !group.In(0); ++round) {
    group.Pass(200);
    for (int i = 0; i < 3; ++i) group.Tick(i);
    group.DeliverAll();
  }
  EXPECT_TRUE(group.In(0));
  EXPECT_TRUE(group.In(1));
  EXPECT_TRUE(group.In(2));
}

// Guards against this bug (T17): acceptances have no numbers, so a member obeys the late Start of a
// dead proposer.
TEST(Bootstrap, T17_LateStartFromADeadProposerIsIgnored) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  for (const Mail& m : group.Pick<BootstrapPropose>(0)) group.Deliver(m);
  const auto accept1 = group.Pick<BootstrapAccept>(1);
  const auto accept2 = group.Pick<BootstrapAccept>(2);
  ASSERT_EQ(accept1.size(), 1u);
  group.Deliver(accept1[0]);
  group.Deliver(accept2[0]);
  ASSERT_TRUE(group.In(0));
  const ClusterId dead = group.at(0).in;
  const auto late = group.Pick<BootstrapStart>(0);
  ASSERT_EQ(late.size(), 2u);
  group.mail.clear();

  group.Start(0);  // without its data; the Starts are still in flight
  group.Pass(10);
  group.Greet();
  const auto second = group.Pick<BootstrapPropose>(0);
  ASSERT_EQ(second.size(), 2u);
  for (const Mail& m : second) group.Deliver(m);
  for (const Mail& m : late) group.Deliver(m);
  EXPECT_FALSE(group.In(1));
  EXPECT_FALSE(group.In(2));
  group.DeliverAll();
  ASSERT_TRUE(group.In(0));
  ASSERT_TRUE(group.In(1));
  ASSERT_TRUE(group.In(2));
  EXPECT_NE(group.at(1).in, dead);
  EXPECT_EQ(group.at(1).in, group.at(0).in);
}

// A Start with an older number is ignored even for the same proposal.
TEST(Bootstrap, T17_StartIsObeyedOnlyIfItEchoesTheNewestAcceptanceNumber) {
  BootstrapGroup group(2);
  for (int i = 0; i < 2; ++i) group.Start(i);
  group.Greet();
  const auto proposals = group.Pick<BootstrapPropose>(0);
  ASSERT_EQ(proposals.size(), 1u);
  group.Deliver(proposals[0]);
  const auto first = group.Pick<BootstrapAccept>(1);
  group.Deliver(proposals[0]);  // a repeated message
  const auto second = group.Pick<BootstrapAccept>(1);
  ASSERT_EQ(first.size(), 1u);
  ASSERT_EQ(second.size(), 1u);
  EXPECT_GT(Body<BootstrapAccept>(second[0]).number, Body<BootstrapAccept>(first[0]).number);
  group.mail.clear();
  group.Deliver(first[0]);
  ASSERT_TRUE(group.In(0));
  group.DeliverAll();
  EXPECT_FALSE(group.In(1));
  group.Deliver(second[0]);  // n1 has entered, and answers with the number that it got
  group.DeliverAll();
  EXPECT_TRUE(group.In(1));
  EXPECT_EQ(group.at(1).in, group.at(0).in);
}

// Guards against this bug (T17): a member other than the proposer concludes that all members have
// accepted.
TEST(Bootstrap, T17_AcceptancesDeliveredToNonProposersStartNoCluster) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  for (const Mail& m : group.Pick<BootstrapPropose>(0)) group.Deliver(m);
  auto accepts = group.Pick<BootstrapAccept>(1);
  for (Mail& m : group.Pick<BootstrapAccept>(2)) accepts.push_back(m);
  group.mail.clear();
  for (Mail m : accepts) {
    m.to = group.at(1).id;
    if (m.from.name != "n2") group.Deliver(m);
    m.to = group.at(2).id;
    if (m.from.name != "n3") group.Deliver(m);
  }
  EXPECT_FALSE(group.In(1) || group.In(2));
}

// Guards against this bug (T17): a proposer completes a proposal that it abandoned.
TEST(Bootstrap, T17_ProposalAbandonedForAnotherStartsNoClusterWhenAcceptedLate) {
  BootstrapGroup group(2);
  group.Start(0);
  group.Start(1);
  group.Greet();
  const auto first = group.Pick<BootstrapPropose>(0);
  group.mail.clear();
  // n2 proposes too, after its delay.
  std::vector<Mail> second;
  for (int round = 0; round < 60 && second.empty(); ++round) {
    group.Pass(100);
    group.Tick(1);
    for (const Mail& m : group.Pick<Hello>(1)) group.Deliver(m);
    for (const Mail& m : group.Pick<Hello>(0)) group.Deliver(m);
    second = group.Pick<BootstrapPropose>(1);
  }
  ASSERT_FALSE(second.empty());
  group.mail.clear();
  group.Deliver(second[0]);  // n1 accepts n2's proposal, which voids its own
  const auto accept_second = group.Pick<BootstrapAccept>(0);
  ASSERT_EQ(accept_second.size(), 1u);
  group.Deliver(first[0]);  // n2 accepts n1's proposal, which voids its own
  const auto accept_first = group.Pick<BootstrapAccept>(1);
  ASSERT_EQ(accept_first.size(), 1u);
  group.Deliver(accept_first[0]);
  group.Deliver(accept_second[0]);
  EXPECT_FALSE(group.In(0));
  EXPECT_FALSE(group.In(1));
}

// Guards against this bug (T17): a member is bound to its cluster only at its first vote or entry.
TEST(Bootstrap, T17_MemberInAClusterIgnoresOtherProposals) {
  BootstrapGroup group(2);
  group.Start(0);
  group.Start(1);
  group.DeliverAll();
  ASSERT_TRUE(group.In(1));
  const ClusterId cluster = group.at(1).in;
  raft::Entry other = group.at(0).entering->first;
  const ClusterId another{1, 2};
  group.Deliver({{}, group.at(0).id, group.at(1).id, BootstrapPropose{another, other, false}});
  EXPECT_TRUE(group.Pick<BootstrapAccept>(1).empty());
  group.Deliver({another, group.at(0).id, group.at(1).id, BootstrapStart{another, 3}});
  EXPECT_EQ(group.at(1).in, cluster);
}

// The member runs on the wrong disk. The right disk may still exist, so the member must not report
// its earlier incarnation as lost.
TEST(Bootstrap, MemberOnAnotherClustersDataDoesNotReportItsPredecessorAsLost) {
  BootstrapGroup group(2);
  group.Start(0);
  group.Start(1);
  group.DeliverAll();
  const ClusterId cluster = group.at(0).in;
  const MemberId ours = group.at(1).id;
  group.Start(1);
  const ClusterId another = {7, 7};
  group.at(1).bootstrap->Resume(another, std::nullopt);
  group.mail.clear();
  group.Deliver({cluster, group.at(0).id, group.at(1).id, LostQuery{ours}});
  EXPECT_TRUE(group.Pick<Lost>(1).empty());
  group.Deliver({another, group.at(0).id, group.at(1).id, LostQuery{ours}});
  EXPECT_EQ(group.Pick<Lost>(1).size(), 1u);
}

// Guards against this bug (T17): a loss is reported by name alone. A late copy of that report would
// then hit the younger incarnation that has taken the lost one's place.
TEST(Bootstrap, T17_RepeatedLossReportAffectsOnlyTheIncarnationItNames) {
  BootstrapGroup group(2);
  group.Start(0);
  group.Start(1);
  group.DeliverAll();
  ASSERT_TRUE(group.In(0));
  const ClusterId cluster = group.at(0).in;
  const MemberId old = group.at(1).id;
  group.Start(1);  // without its data
  const MemberId young = group.at(1).id;
  group.mail.clear();
  group.Deliver({cluster, group.at(0).id, young, LostQuery{old}});
  const std::vector<Mail> said = group.Pick<Lost>(1);
  ASSERT_EQ(said.size(), 1u);
  const auto hear = [&group, &said] {
    return group.at(0).bootstrap->Received(said[0].cluster, said[0].from, said[0].body).lost;
  };
  EXPECT_EQ(hear(), old);
  auto exchanged = std::make_shared<raft::Configuration>(group.configurations[cluster]);
  exchanged->voters[1].id = young;
  group.at(0).bootstrap->directory().SetConfiguration(exchanged);
  EXPECT_EQ(hear(), old);
  // A member never reports itself as lost.
  group.Deliver({cluster, group.at(0).id, young, LostQuery{young}});
  EXPECT_TRUE(group.Pick<Lost>(1).empty());
}

TEST(Bootstrap, ClusterCountsAsEmptyOnlyIfAllMembersAnswerTheSameQuestionWithNo) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.DeliverAll();
  ASSERT_TRUE(group.In(0));
  LoneBootstrap& n1 = *group.at(0).bootstrap;
  const auto ask = [&](std::uint64_t number) {
    n1.hellos().AskAll(number, {"n3"});
    group.HandleOutput(0, n1.Pop());
  };
  const auto nobody_holds = [&n1](std::uint64_t number, const std::set<std::string>& names) {
    return n1.peers().NobodyHolds(PeerTable::What::kCommands, number, names);
  };
  EXPECT_FALSE(nobody_holds(1, {}));
  ask(1);
  group.DeliverAll();
  EXPECT_TRUE(nobody_holds(1, {}));
  EXPECT_FALSE(n1.peers().NobodyHolds(PeerTable::What::kALog, 1, {}))
      << "the other members have entered the cluster, so they have a log";
  EXPECT_FALSE(nobody_holds(2, {})) << "question 2 has not been asked";
  EXPECT_FALSE(nobody_holds(1, {"n4"})) << "n4 has not been asked";
  // n3 holds a command by now. Its late answer to the older question must not hide that.
  ask(2);
  std::vector<Mail> late;
  for (int i = 1; i < 3; ++i) {
    for (const Mail& m : group.Pick<Hello>(0)) group.Deliver(m);
    for (Mail& m : group.Pick<Hello>(i)) late.push_back(std::move(m));
  }
  ASSERT_EQ(late.size(), 2u);
  group.at(2).bootstrap->describe = [] { return OwnState{.holds_commands = true}; };
  ask(3);
  group.DeliverAll();
  for (const Mail& m : late) group.Deliver(m);
  EXPECT_FALSE(nobody_holds(3, {}));
  EXPECT_FALSE(nobody_holds(2, {}));
  // n3's next incarnation holds no command, but must be asked again.
  group.Start(2);
  for (const Mail& m : group.Pick<Hello>(2)) group.Deliver(m);
  EXPECT_FALSE(nobody_holds(3, {}));
  ask(4);
  group.DeliverAll();
  EXPECT_TRUE(nobody_holds(4, {}));
}

TEST(Bootstrap, T11_AcceptanceFromAnotherIncarnationIsIgnored) {
  BootstrapGroup group(2);
  group.Start(0);
  group.Start(1);
  group.Greet();
  for (const Mail& m : group.Pick<BootstrapPropose>(0)) group.Deliver(m);
  auto accept = group.Pick<BootstrapAccept>(1);
  ASSERT_EQ(accept.size(), 1u);
  accept[0].from.incarnation += 1000;
  group.Deliver(accept[0]);
  EXPECT_FALSE(group.In(0));
}

// Rule 7: any member of the cluster invites a member that missed its Start.
TEST(Bootstrap, MemberThatMissedTheStartMessageIsInvitedByANonProposer) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  for (const Mail& m : group.Pick<BootstrapPropose>(0)) group.Deliver(m);
  for (const Mail& m : group.Pick<BootstrapAccept>(1)) group.Deliver(m);
  for (const Mail& m : group.Pick<BootstrapAccept>(2)) group.Deliver(m);
  for (const Mail& m : group.Pick<BootstrapStart>(0)) {
    if (m.to.name == "n2") group.Deliver(m);
  }
  group.mail.clear();
  ASSERT_TRUE(group.In(0));
  ASSERT_TRUE(group.In(1));
  ASSERT_FALSE(group.In(2));
  group.Start(0);  // the proposer is gone
  group.mail.clear();
  group.Pass(5000);
  group.Tick(2);
  group.DeliverAll();
  ASSERT_TRUE(group.In(2));
  EXPECT_TRUE(group.at(2).invited);
  EXPECT_EQ(group.at(2).in, group.at(1).in);
  // The member that lost its data is told why it is not counted.
  group.Tick(0);
  group.DeliverAll();
  EXPECT_FALSE(group.In(0));
  EXPECT_TRUE(absl::StrContains(group.at(0).bootstrap->Trouble(), "restarted without its memory"));
}

// n2 is in a cluster, but has no configuration yet. So it cannot tell whether n1 is a member.
TEST(Bootstrap, MemberWithoutAConfigurationSendsNoRejectionInReplyToAHello) {
  BootstrapGroup group(3);
  group.Start(0);
  group.Start(1);
  group.at(1).bootstrap->Resume({7, 7}, std::nullopt);
  group.at(1).bootstrap->directory().SetConfiguration(
      std::make_shared<const raft::Configuration>());
  group.Greet();
  EXPECT_TRUE(group.Pick<NotAMember>(1).empty());
}

// Messages are lost, duplicated and reordered, and members restart at any step.
TEST(Bootstrap, RandomFaultsNeverGiveTwoViableClustersAndOneAlwaysForms) {
  std::uint64_t entered = 0;
  constexpr std::uint64_t kRuns = testing::kSanitized ? 30 : 300;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    raft::Prng random(seed);
    const int size = 1 + static_cast<int>(random.Below(5));
    BootstrapGroup group(size);
    std::vector<std::pair<std::int64_t, Mail>> network;
    int restarts = static_cast<int>(random.Below(6));
    for (int i = 0; i < size; ++i) group.Start(i);
    std::map<MemberId, ClusterId> bound;
    const std::uint64_t loss = random.Below(30);
    for (int step = 0; step < 4000; ++step) {
      group.Pass(10);
      const bool healed = step > 1500;
      for (Mail& m : group.mail) {
        if (!healed && random.Below(100) < loss) continue;
        const std::int64_t delay = 1 + static_cast<std::int64_t>(random.Below(healed ? 3 : 40));
        if (!healed && random.Below(10) == 0) network.emplace_back(step + delay + 60, m);
        network.emplace_back(step + delay, std::move(m));
      }
      group.mail.clear();
      std::vector<Mail> due;
      std::erase_if(network, [&](auto& pair) {
        if (pair.first > step) return false;
        due.push_back(std::move(pair.second));
        return true;
      });
      for (const Mail& m : due) group.Deliver(m);
      if (!healed && restarts > 0 && random.Below(100) == 0) {
        --restarts;
        group.Start(static_cast<int>(random.Below(static_cast<std::uint64_t>(size))));
      }
      for (int i = 0; i < size; ++i) group.Tick(i);
      std::set<ClusterId> viable;
      for (const auto& [cluster, configuration] : group.configurations) {
        int in = 0;
        for (const raft::Server& server : configuration.voters) {
          for (int i = 0; i < size; ++i)
            in += group.at(i).id == server.id && group.at(i).in == cluster;
        }
        if (in > size / 2) viable.insert(cluster);
      }
      ASSERT_LE(viable.size(), 1u) << "split at seed " << seed;
      for (int i = 0; i < size; ++i) {
        if (!group.In(i)) continue;
        const auto [it, fresh] = bound.try_emplace(group.at(i).id, group.at(i).in);
        ASSERT_EQ(it->second, group.at(i).in) << "changed cluster at seed " << seed;
      }
    }
    // Once one member has joined a cluster, every living member that the cluster names joins it.
    ClusterId cluster;
    for (int i = 0; i < size; ++i) {
      if (group.In(i)) cluster = group.at(i).in;
    }
    ASSERT_FALSE(cluster.empty()) << "stuck at seed " << seed;
    for (const raft::Server& server : group.configurations[cluster].voters) {
      for (int i = 0; i < size; ++i) {
        if (group.at(i).id != server.id) continue;
        EXPECT_EQ(group.at(i).in, cluster) << seed;
      }
    }
    entered += group.CountIn(cluster) == size;
  }
  // In many runs all members end in one cluster, because most restarts happen before any member has
  // entered.
  EXPECT_GT(entered, kRuns * 2 / 5);
}

// If the proposer completed its proposal, a new cluster would form in addition to the recovered
// cluster.
TEST(Bootstrap, ProposerThatAgreesToADisasterRecoveryDropsItsProposal) {
  BootstrapGroup group(3);
  for (int i = 0; i < 3; ++i) group.Start(i);
  group.Greet();
  for (const Mail& proposal : group.Pick<BootstrapPropose>(0)) group.Deliver(proposal);
  const Hello question{.answer_wanted = true, .config_digest = 1, .number = 9, .recovers = true};
  group.Deliver({{}, group.at(2).id, group.at(0).id, question});
  for (const int i : {1, 2}) {
    const std::vector<Mail> accepts = group.Pick<BootstrapAccept>(i);
    ASSERT_FALSE(accepts.empty());
    group.Deliver(accepts.back());
  }
  EXPECT_FALSE(group.In(0));
}

TEST(Bootstrap, MemberProbedByAnExistingClusterProposesNoNewOne) {
  for (const bool probed : {false, true}) {
    BootstrapGroup group(1);
    group.Start(0, /*asserts_new=*/false);
    const ClusterId theirs{1, 2};
    const MemberId stranger{"n9", 9};
    BootstrapPropose probe{.proposal = theirs, .invitation = true};
    probe.first.configuration = std::make_shared<const raft::Configuration>(
        raft::Configuration{.voters = {{{"n1", 1}, "h:0"}, {stranger, "h:9"}}});
    if (probed) group.Deliver({theirs, stranger, {"n1", 0}, probe});
    group.Pass(60'000);
    group.Tick(0);
    EXPECT_EQ(group.In(0), !probed);
  }
}

}  // namespace
}  // namespace tenure::member
