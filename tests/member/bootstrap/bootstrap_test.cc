// The first-start protocol: a test against each looser variant of its rules (T17 in
// tests/pitfalls.md), and random runs.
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
#include "tests/testing/instants.h"
#include "tests/testing/sanitized.h"

namespace tenure::member {
namespace {

TEST(Bootstrap, SmallestNameProposesAndAllMembersEnter) {
  for (int size : {1, 2, 3, 5, 7}) {
    Village village(size);
    for (int i = size - 1; i >= 0; --i) village.Start(i);
    village.DeliverAll();
    for (int i = 0; i < size; ++i) {
      ASSERT_TRUE(village.In(i)) << size << " " << i;
      EXPECT_EQ(village.at(i).in, village.at(0).in);
      EXPECT_FALSE(village.at(i).invited);
      EXPECT_EQ(village.at(i).bootstrap->accepted_number(), 0u);
    }
    const raft::Entry& first = village.at(0).entering->first;
    EXPECT_EQ(first.index, 1u);
    EXPECT_EQ(first.term, 1u);
    EXPECT_EQ(first.configuration->voters.size(), static_cast<std::size_t>(size));
  }
}

TEST(Bootstrap, GenesisIsNewOnlyIfEveryVoterAssertsNew) {
  Village some(3);
  for (int i = 0; i < 3; ++i) some.Start(i, /*asserts_new=*/i != 1);
  some.DeliverAll();
  ASSERT_TRUE(some.In(0));
  EXPECT_EQ(*some.at(0).entering->first.payload, "old");
  Village all(3);
  for (int i = 0; i < 3; ++i) all.Start(i, true);
  all.DeliverAll();
  EXPECT_EQ(*all.at(0).entering->first.payload, "new");
}

// Another process with the same name may run another program.
TEST(Bootstrap, MachineVersionIsKnownPerIncarnationAndExpires) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.DeliverAll();
  Bootstrap& first = *village.at(0).bootstrap;
  const MemberId second = village.at(1).id;
  EXPECT_EQ(first.MachineVersionOf(second, village.Now()), 0u) << "it was not asked";
  village.Take(0, first.Greet(village.Now(), second.name, 12));
  village.DeliverAll();
  EXPECT_EQ(first.MachineVersionOf(second, village.Now()), 7u);
  EXPECT_EQ(first.MachineVersionOf({second.name, second.incarnation + 1}, village.Now()), 0u);
  EXPECT_EQ(first.MachineVersionOf({"n9", 1}, village.Now()), 0u);
  const MemberId again = second;
  village.Pass(60'000);
  EXPECT_EQ(first.MachineVersionOf(again, village.Now()), 0u) << "it may have another by now";
}

TEST(Bootstrap, MemberWithADifferentListIsNamed) {
  Village village(3);
  village.Start(0);
  village.Start(1, false, /*digest=*/2);
  village.Start(2);
  village.DeliverAll();
  EXPECT_FALSE(village.In(0) || village.In(1) || village.In(2));
  EXPECT_TRUE(absl::StrContains(village.at(0).bootstrap->Trouble(village.Now()),
                                "n2 was started with another"));
  EXPECT_FALSE(village.at(0).log.empty());
}

TEST(Bootstrap, TroubleNamesTheMissingMembers) {
  Village village(3);
  village.Start(0);
  village.DeliverAll();
  // The others may already be a cluster that has yet to add n1.
  EXPECT_EQ(village.at(0).bootstrap->Trouble(village.Now()),
            "waiting for n2, n3 to start, or to let n1 in");
  village.Start(2);
  village.DeliverAll();
  EXPECT_EQ(village.at(0).bootstrap->Trouble(village.Now()), "waiting for n2 to start");
}

// T17, the bug: a majority of acceptances starts the cluster.
TEST(Bootstrap, T17ClusterStartsOnlyAfterAllMembersAccept) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  const auto proposals = village.Pick<BootstrapPropose>(0);
  ASSERT_EQ(proposals.size(), 2u);
  village.mail.clear();
  village.Deliver(proposals[0]);
  village.DeliverAll();
  EXPECT_FALSE(village.In(0));
  village.Deliver(proposals[1]);
  village.DeliverAll();
  EXPECT_TRUE(village.In(0) && village.In(1) && village.In(2));
}

// T17, the bug: an acceptance binds a member for ever.
TEST(Bootstrap, T17MembersAcceptANewProposalAfterTheProposerRestarts) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  for (const Mail& m : village.Pick<BootstrapPropose>(0)) village.Deliver(m);  // accepted by both
  village.mail.clear();  // the acceptances are lost
  village.Start(0);      // the proposer restarts
  for (int round = 0; round < 40 && !village.In(0); ++round) {
    village.Pass(200);
    for (int i = 0; i < 3; ++i) village.Tick(i);
    village.DeliverAll();
  }
  EXPECT_TRUE(village.In(0) && village.In(1) && village.In(2));
}

// T17, the bug: acceptances have no numbers, so a member obeys the late Start of a dead proposer.
TEST(Bootstrap, T17ALateStartOfADeadProposerIsIgnored) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  for (const Mail& m : village.Pick<BootstrapPropose>(0)) village.Deliver(m);
  const auto accept1 = village.Pick<BootstrapAccept>(1);
  const auto accept2 = village.Pick<BootstrapAccept>(2);
  ASSERT_EQ(accept1.size(), 1u);
  village.Deliver(accept1[0]);
  village.Deliver(accept2[0]);
  ASSERT_TRUE(village.In(0));
  const ClusterId dead = village.at(0).in;
  const auto late = village.Pick<BootstrapStart>(0);
  ASSERT_EQ(late.size(), 2u);
  village.mail.clear();

  village.Start(0);  // without its data; the Starts are still in flight
  village.Pass(10);
  village.Greet();
  const auto second = village.Pick<BootstrapPropose>(0);
  ASSERT_EQ(second.size(), 2u);
  for (const Mail& m : second) village.Deliver(m);
  for (const Mail& m : late) village.Deliver(m);
  EXPECT_FALSE(village.In(1));
  EXPECT_FALSE(village.In(2));
  village.DeliverAll();
  ASSERT_TRUE(village.In(0) && village.In(1) && village.In(2));
  EXPECT_NE(village.at(1).in, dead);
  EXPECT_EQ(village.at(1).in, village.at(0).in);
}

// A Start with an older number is ignored even for the same proposal.
TEST(Bootstrap, T17OnlyAStartWithTheNewestNumberIsObeyed) {
  Village village(2);
  for (int i = 0; i < 2; ++i) village.Start(i);
  village.Greet();
  const auto proposals = village.Pick<BootstrapPropose>(0);
  ASSERT_EQ(proposals.size(), 1u);
  village.Deliver(proposals[0]);
  const auto first = village.Pick<BootstrapAccept>(1);
  village.Deliver(proposals[0]);  // a repeated message
  const auto second = village.Pick<BootstrapAccept>(1);
  ASSERT_EQ(first.size(), 1u);
  ASSERT_EQ(second.size(), 1u);
  EXPECT_GT(Body<BootstrapAccept>(second[0]).number, Body<BootstrapAccept>(first[0]).number);
  village.mail.clear();
  village.Deliver(first[0]);
  ASSERT_TRUE(village.In(0));
  village.DeliverAll();
  EXPECT_FALSE(village.In(1));
  village.Deliver(second[0]);  // n1 has entered, and answers with the number that it got
  village.DeliverAll();
  EXPECT_TRUE(village.In(1));
  EXPECT_EQ(village.at(1).in, village.at(0).in);
}

// T17, the bug: any member may conclude that all members have accepted.
TEST(Bootstrap, T17OnlyTheProposerCountsAcceptances) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  for (const Mail& m : village.Pick<BootstrapPropose>(0)) village.Deliver(m);
  auto accepts = village.Pick<BootstrapAccept>(1);
  for (Mail& m : village.Pick<BootstrapAccept>(2)) accepts.push_back(m);
  village.mail.clear();
  for (Mail m : accepts) {
    m.to = village.at(1).id;
    if (m.from.name != "n2") village.Deliver(m);
    m.to = village.at(2).id;
    if (m.from.name != "n3") village.Deliver(m);
  }
  EXPECT_FALSE(village.In(1) || village.In(2));
}

// T17, the bug: a proposer completes a proposal that it abandoned.
TEST(Bootstrap, T17AnAbandonedProposalIsNeverCompleted) {
  Village village(2);
  village.Start(0);
  village.Start(1);
  village.Greet();
  const auto first = village.Pick<BootstrapPropose>(0);
  village.mail.clear();
  // n2 proposes too, after its delay.
  std::vector<Mail> second;
  for (int round = 0; round < 60 && second.empty(); ++round) {
    village.Pass(100);
    village.Tick(1);
    for (const Mail& m : village.Pick<Hello>(1)) village.Deliver(m);
    for (const Mail& m : village.Pick<Hello>(0)) village.Deliver(m);
    second = village.Pick<BootstrapPropose>(1);
  }
  ASSERT_FALSE(second.empty());
  village.mail.clear();
  village.Deliver(second[0]);  // n1 accepts n2's proposal, which voids its own
  const auto accept_second = village.Pick<BootstrapAccept>(0);
  ASSERT_EQ(accept_second.size(), 1u);
  village.Deliver(first[0]);  // n2 accepts n1's proposal, which voids its own
  const auto accept_first = village.Pick<BootstrapAccept>(1);
  ASSERT_EQ(accept_first.size(), 1u);
  village.Deliver(accept_first[0]);
  village.Deliver(accept_second[0]);
  EXPECT_FALSE(village.In(0));
  EXPECT_FALSE(village.In(1));
}

// T17, the bug: a member is bound to its cluster only at its first vote or entry.
TEST(Bootstrap, T17MemberInAClusterIgnoresOtherProposals) {
  Village village(2);
  village.Start(0);
  village.Start(1);
  village.DeliverAll();
  ASSERT_TRUE(village.In(1));
  const ClusterId cluster = village.at(1).in;
  raft::Entry other = village.at(0).entering->first;
  const ClusterId another{1, 2};
  village.Deliver(
      {{}, village.at(0).id, village.at(1).id, BootstrapPropose{another, other, false}});
  EXPECT_TRUE(village.Pick<BootstrapAccept>(1).empty());
  village.Deliver({another, village.at(0).id, village.at(1).id, BootstrapStart{another, 3}});
  EXPECT_EQ(village.at(1).in, cluster);
}

// The operator may still correct the mistake, because the right data may be on another disk.
TEST(Bootstrap, MemberOnAnotherClustersDataReportsNoLoss) {
  Village village(2);
  village.Start(0);
  village.Start(1);
  village.DeliverAll();
  const ClusterId cluster = village.at(0).in;
  const MemberId ours = village.at(1).id;
  village.Start(1);
  const ClusterId another = {7, 7};
  village.at(1).bootstrap->Resume(another, std::nullopt);
  village.mail.clear();
  village.Deliver({cluster, village.at(0).id, village.at(1).id, LostQuery{ours}});
  EXPECT_TRUE(village.Pick<Lost>(1).empty());
  village.Deliver({another, village.at(0).id, village.at(1).id, LostQuery{ours}});
  EXPECT_EQ(village.Pick<Lost>(1).size(), 1u);
}

// T17, the bug: a loss is reported by name alone. A late copy of that report would then hit the
// younger incarnation that has taken the lost one's place.
TEST(Bootstrap, T17RepeatedLossReportAffectsOnlyTheIncarnationItNames) {
  Village village(2);
  village.Start(0);
  village.Start(1);
  village.DeliverAll();
  ASSERT_TRUE(village.In(0));
  const ClusterId cluster = village.at(0).in;
  const MemberId old = village.at(1).id;
  village.Start(1);  // without its data
  const MemberId young = village.at(1).id;
  village.mail.clear();
  village.Deliver({cluster, village.at(0).id, young, LostQuery{old}});
  const std::vector<Mail> said = village.Pick<Lost>(1);
  ASSERT_EQ(said.size(), 1u);
  const auto hear = [&village, &said] {
    return village.at(0)
        .bootstrap->Received(village.Now(), said[0].cluster, said[0].from, said[0].body)
        .lost;
  };
  EXPECT_EQ(hear(), std::vector<MemberId>{old});
  auto exchanged = std::make_shared<raft::Configuration>(village.configurations[cluster]);
  exchanged->voters[1].id = young;
  village.at(0).bootstrap->SetConfiguration(exchanged);
  EXPECT_EQ(hear(), std::vector<MemberId>{old});
  // A member never reports itself as lost.
  village.Deliver({cluster, village.at(0).id, young, LostQuery{young}});
  EXPECT_TRUE(village.Pick<Lost>(1).empty());
}

TEST(Bootstrap, NobodyHoldsNeedsEveryMembersAnswerToTheSameQuestion) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.DeliverAll();
  ASSERT_TRUE(village.In(0));
  Bootstrap& n1 = *village.at(0).bootstrap;
  const auto ask = [&](std::uint64_t number) {
    village.Take(0, n1.AskWhoHolds(village.Now(), number, {"n3"}));
  };
  const auto nobody_holds = [&n1](std::uint64_t number, const std::set<std::string>& names) {
    return n1.NobodyHolds(Bootstrap::What::kCommands, number, names);
  };
  EXPECT_FALSE(nobody_holds(1, {}));
  ask(1);
  village.DeliverAll();
  EXPECT_TRUE(nobody_holds(1, {}));
  EXPECT_FALSE(n1.NobodyHolds(Bootstrap::What::kALog, 1, {}))
      << "the others are in, and were told who is";
  EXPECT_FALSE(nobody_holds(2, {})) << "another question";
  EXPECT_FALSE(nobody_holds(1, {"n4"})) << "who was not asked";
  // n3 holds a command by now. Its late answer to the older question must not hide that.
  ask(2);
  std::vector<Mail> late;
  for (int i = 1; i < 3; ++i) {
    for (const Mail& m : village.Pick<Hello>(0)) village.Deliver(m);
    for (Mail& m : village.Pick<Hello>(i)) late.push_back(std::move(m));
  }
  ASSERT_EQ(late.size(), 2u);
  village.at(2).bootstrap->SetHoldsCommands(true);
  ask(3);
  village.DeliverAll();
  for (const Mail& m : late) village.Deliver(m);
  EXPECT_FALSE(nobody_holds(3, {}));
  EXPECT_FALSE(nobody_holds(2, {}));
  // n3's next incarnation holds no command, but must be asked again.
  village.Start(2);
  for (const Mail& m : village.Pick<Hello>(2)) village.Deliver(m);
  EXPECT_FALSE(nobody_holds(3, {}));
  ask(4);
  village.DeliverAll();
  EXPECT_TRUE(nobody_holds(4, {}));
}

TEST(Bootstrap, T11AcceptanceFromAnotherIncarnationIsIgnored) {
  Village village(2);
  village.Start(0);
  village.Start(1);
  village.Greet();
  for (const Mail& m : village.Pick<BootstrapPropose>(0)) village.Deliver(m);
  auto accept = village.Pick<BootstrapAccept>(1);
  ASSERT_EQ(accept.size(), 1u);
  accept[0].from.incarnation += 1000;
  village.Deliver(accept[0]);
  EXPECT_FALSE(village.In(0));
}

// Rule 7: any member of the cluster invites a member that missed its Start.
TEST(Bootstrap, MemberThatMissedItsStartIsInvitedByANonProposer) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  for (const Mail& m : village.Pick<BootstrapPropose>(0)) village.Deliver(m);
  for (const Mail& m : village.Pick<BootstrapAccept>(1)) village.Deliver(m);
  for (const Mail& m : village.Pick<BootstrapAccept>(2)) village.Deliver(m);
  for (const Mail& m : village.Pick<BootstrapStart>(0)) {
    if (m.to.name == "n2") village.Deliver(m);
  }
  village.mail.clear();
  ASSERT_TRUE(village.In(0) && village.In(1) && !village.In(2));
  village.Start(0);  // the proposer is gone
  village.mail.clear();
  village.Pass(5000);
  village.Tick(2);
  village.DeliverAll();
  ASSERT_TRUE(village.In(2));
  EXPECT_TRUE(village.at(2).invited);
  EXPECT_EQ(village.at(2).in, village.at(1).in);
  // The member that lost its data is told why it is not counted.
  village.Tick(0);
  village.DeliverAll();
  EXPECT_FALSE(village.In(0));
  EXPECT_TRUE(absl::StrContains(village.at(0).bootstrap->Trouble(village.Now()),
                                "restarted without its memory"));
}

// The member does not know the configuration yet.
TEST(Bootstrap, MemberWithoutAConfigurationSendsNoNotAMember) {
  Village village(3);
  village.Start(0);
  village.Start(1);
  village.at(1).bootstrap->Resume({7, 7}, std::nullopt);
  village.at(1).bootstrap->SetConfiguration(std::make_shared<const raft::Configuration>());
  village.Greet();
  EXPECT_TRUE(village.Pick<NotAMember>(1).empty());
}

// Messages are lost, duplicated and reordered, and members restart at any step.
TEST(Bootstrap, RandomRunsNeverSplitAndAlwaysEnd) {
  std::uint64_t entered = 0;
  constexpr std::uint64_t kRuns = testing::kSanitized ? 30 : 300;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    raft::Prng random(seed);
    const int size = 1 + static_cast<int>(random.Below(5));
    Village village(size);
    std::vector<std::pair<std::int64_t, Mail>> network;
    int restarts = static_cast<int>(random.Below(6));
    for (int i = 0; i < size; ++i) village.Start(i);
    std::map<MemberId, ClusterId> bound;
    const std::uint64_t loss = random.Below(30);
    for (int step = 0; step < 4000; ++step) {
      village.Pass(10);
      const bool healed = step > 1500;
      for (Mail& m : village.mail) {
        if (!healed && random.Below(100) < loss) continue;
        const std::int64_t delay = 1 + static_cast<std::int64_t>(random.Below(healed ? 3 : 40));
        if (!healed && random.Below(10) == 0) network.emplace_back(step + delay + 60, m);
        network.emplace_back(step + delay, std::move(m));
      }
      village.mail.clear();
      std::vector<Mail> due;
      std::erase_if(network, [&](auto& pair) {
        if (pair.first > step) return false;
        due.push_back(std::move(pair.second));
        return true;
      });
      for (const Mail& m : due) village.Deliver(m);
      if (!healed && restarts > 0 && random.Below(100) == 0) {
        --restarts;
        village.Start(static_cast<int>(random.Below(static_cast<std::uint64_t>(size))));
      }
      for (int i = 0; i < size; ++i) village.Tick(i);
      std::set<ClusterId> viable;
      for (const auto& [cluster, configuration] : village.configurations) {
        int in = 0;
        for (const raft::Server& server : configuration.voters) {
          for (int i = 0; i < size; ++i)
            in += village.at(i).id == server.id && village.at(i).in == cluster;
        }
        if (in > size / 2) viable.insert(cluster);
      }
      ASSERT_LE(viable.size(), 1u) << "split at seed " << seed;
      for (int i = 0; i < size; ++i) {
        if (!village.In(i)) continue;
        const auto [it, fresh] = bound.try_emplace(village.at(i).id, village.at(i).in);
        ASSERT_EQ(it->second, village.at(i).in) << "changed cluster at seed " << seed;
      }
    }
    // Once one member has joined a cluster, every living member that the cluster names joins it.
    ClusterId cluster;
    for (int i = 0; i < size; ++i) {
      if (village.In(i)) cluster = village.at(i).in;
    }
    ASSERT_FALSE(cluster.empty()) << "stuck at seed " << seed;
    for (const raft::Server& server : village.configurations[cluster].voters) {
      for (int i = 0; i < size; ++i) {
        if (village.at(i).id != server.id) continue;
        EXPECT_EQ(village.at(i).in, cluster) << seed;
      }
    }
    entered += village.CountIn(cluster) == size;
  }
  EXPECT_GT(entered, kRuns * 2 / 5);  // most restarts happen before any member enters
}

// Otherwise a new cluster would form in addition to the recovered cluster.
TEST(Bootstrap, AProposerThatAgreesToARecoveryDropsItsProposal) {
  Village village(3);
  for (int i = 0; i < 3; ++i) village.Start(i);
  village.Greet();
  for (const Mail& proposal : village.Pick<BootstrapPropose>(0)) village.Deliver(proposal);
  const Hello question{.answer_wanted = true, .config_digest = 1, .number = 9, .recovers = true};
  village.Deliver({{}, village.at(2).id, village.at(0).id, question});
  for (const int i : {1, 2}) {
    const std::vector<Mail> accepts = village.Pick<BootstrapAccept>(i);
    ASSERT_FALSE(accepts.empty());
    village.Deliver(accepts.back());
  }
  EXPECT_FALSE(village.In(0));
}

TEST(Bootstrap, SummonedMemberProposesNoNewCluster) {
  for (const bool summoned : {false, true}) {
    Village village(1);
    village.Start(0, /*asserts_new=*/false);
    const ClusterId theirs{1, 2};
    const MemberId stranger{"n9", 9};
    BootstrapPropose summons{.proposal = theirs, .invitation = true};
    summons.first.configuration = std::make_shared<const raft::Configuration>(
        raft::Configuration{.voters = {{{"n1", 1}, "h:0"}, {stranger, "h:9"}}});
    if (summoned) village.Deliver({theirs, stranger, {"n1", 0}, summons});
    village.Pass(60'000);
    village.Tick(0);
    EXPECT_EQ(village.In(0), !summoned);
  }
}

}  // namespace
}  // namespace tenure::member
