// A follower commits what its leader has offered (docs/internals/raft.md, Offers).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "tests/raft/one_core.h"

namespace tenure::raft {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

// The core leads, and b asks for offers.
class OfferingTest : public OneCoreTest {
 protected:
  OfferingTest() { options_.offer_round_trip_min = absl::Milliseconds(2); }

  void LeadOver(const std::vector<MemberId>& followers, Initial initial) {
    Start(std::move(initial));
    Win();
    Exchange(followers, /*round_trip_ms=*/2);
  }
  void LeadOverBAndC() { LeadOver({kB, kC}, Fresh(Voters({kA, kB, kC}))); }
  void Exchange(const std::vector<MemberId>& followers, std::int64_t round_trip_ms) {
    Beat();
    Pass(round_trip_ms);
    for (const MemberId& follower : followers) AckFrom(follower);
  }
  Output AckFrom(const MemberId& follower) {
    AppendResponse ack = Ack();
    ack.offer_ticket = follower == kB || follower == kD ? 77 : 0;
    return From(follower, ack);
  }
  // The offer in the last append of the last step. 0 also if there was no append.
  Index OfferTo(const MemberId& follower) const {
    const std::vector<AppendRequest> appends = Sent<AppendRequest>(follower);
    return appends.empty() ? 0 : appends.back().commit_if_stored;
  }
  Index ProposeAndGetOfferTo(const MemberId& follower) {
    Step(Propose{Bytes("x")});
    return OfferTo(follower);
  }
};

TEST_F(OfferingTest, LeaderInMemoryOffersAnEntryAsItSendsIt) {
  options_.in_memory = true;
  LeadOverBAndC();
  disk_stalls_ = true;
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 3u);
  ASSERT_THAT(Sent<AppendRequest>(kB), SizeIs(1));
  EXPECT_EQ(Sent<AppendRequest>(kB)[0].offer_ticket, 77u);
  EXPECT_EQ(OfferTo(kC), 0u) << "c has not asked";
}

TEST_F(OfferingTest, LeaderWithADiskOffersAnEntryOnlyAfterItsSync) {
  LeadOverBAndC();
  disk_stalls_ = true;
  const Output proposed = Step(Propose{Bytes("x")});
  EXPECT_THAT(Sent<AppendRequest>(kB).at(0).entries, SizeIs(1));
  EXPECT_EQ(OfferTo(kB), 0u);
  Step(WriteDurable{proposed.write->id});
  EXPECT_EQ(OfferTo(kB), 3u);
  EXPECT_THAT(Sent<AppendRequest>(kB).at(0).entries, IsEmpty());
  EXPECT_THAT(Sent<AppendRequest>(kC), IsEmpty());
}

TEST_F(OfferingTest, PairThatIsNoQuorumGetsNoOffer) {
  LeadOver({kB, kC, kD}, Fresh(Voters({kA, kB, kC, kD})));
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 0u);
  LeadOver({kB, kC, kD}, WithLearnerD());
  EXPECT_EQ(ProposeAndGetOfferTo(kD), 0u);
  EXPECT_EQ(OfferTo(kB), 3u);
}

TEST_F(OfferingTest, InAJointConfigurationThePairMustBeAQuorumOfBothHalves) {
  LeadOver({kB, kC, kD}, WithLearnerD());
  ASSERT_TRUE(Step(Configure{Servers({kA, kC, kD}), {}}).proposed.has_value());
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 0u);
  EXPECT_EQ(OfferTo(kD), 0u);
}

TEST_F(OfferingTest, ShortHandedLeaderMakesNoOffer) {
  LeadOver({kB, kC, kD}, Fresh(Voters({kA, kB, kC, kD})));
  for (const MemberId& lost : {kC, kD}) Step(AttestLost{lost});
  ASSERT_TRUE(core_->short_handed());
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 0u);
}

TEST_F(OfferingTest, LeaderThatReadsUnderItsLeaseMakesNoOffer) {
  options_.lease_reads = true;
  LeadOverBAndC();
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 0u);
}

TEST_F(OfferingTest, FollowerThatWasOnceNearGetsNoOfferInThatTerm) {
  LeadOverBAndC();
  EXPECT_NE(ProposeAndGetOfferTo(kB), 0u);
  Exchange({kB, kC}, /*round_trip_ms=*/1);
  Exchange({kB, kC}, /*round_trip_ms=*/50);
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 0u);
}

TEST_F(OfferingTest, FollowerThatGetsOffersIsNoSpare) {
  options_.spare_delay = absl::Milliseconds(50);
  LeadOverBAndC();
  for (int i = 0; i < 3; ++i) {
    Exchange({kC}, /*round_trip_ms=*/2);
    Pass(20);
    AckFrom(kB);
  }
  EXPECT_EQ(ProposeAndGetOfferTo(kB), 3u);
}

TEST_F(OfferingTest, ReadWaitsUntilTheLeaderHasCommittedWhatItHasOffered) {
  LeadOverBAndC();
  ASSERT_EQ(ProposeAndGetOfferTo(kB), 3u);
  Step(Read{7});
  EXPECT_THAT(From(kC, Accept(core_->term(), /*match=*/2, round_)).reads_ready, IsEmpty());
  const Output out = AckFrom(kC);
  ASSERT_THAT(out.reads_ready, SizeIs(1));
  EXPECT_EQ(out.reads_ready[0].index, 3u);
}

TEST_F(OfferingTest, ReadDoesNotWaitForALaterOffer) {
  LeadOverBAndC();
  Step(Read{7});
  ASSERT_EQ(ProposeAndGetOfferTo(kB), 3u);
  EXPECT_THAT(From(kC, Accept(core_->term(), /*match=*/2, round_)).reads_ready, SizeIs(1));
}

// The core follows.
class TakingOffersTest : public OneCoreTest {
 protected:
  TakingOffersTest() { Ask(); }

  void Ask() {
    Step(WantOffers{});
    GetTicket();
  }
  void GetTicket() {
    From(kB, Append(1, 0, 0, {}));
    ticket_ = Sent<AppendResponse>(kB).at(0).offer_ticket;
  }
  AppendRequest WithOffer(AppendRequest request, Index offer) const {
    request.commit_if_stored = offer;
    request.offer_ticket = ticket_;
    return request;
  }

  std::uint64_t ticket_ = 0;
};

TEST_F(TakingOffersTest, FollowerAsksOnlyAfterWantOffers) {
  EXPECT_NE(ticket_, 0u);
  Start();
  Step(PeerRestarted{kB});
  GetTicket();
  EXPECT_EQ(ticket_, 0u);
}

TEST_F(TakingOffersTest, LateOfferOfALeaderThatHasRestartedCommitsNothing) {
  const AppendRequest late = WithOffer(Append(2, 1, 1, {Command(2, 2, 0)}), 2);
  Step(PeerRestarted{kB});
  From(kB, late);
  EXPECT_EQ(core_->commit_index(), 0u);

  options_.process = 2;  // the follower restarts too
  Start();
  Ask();
  From(kB, late);
  EXPECT_EQ(core_->commit_index(), 0u);
  From(kB, WithOffer(late, 2));
  EXPECT_EQ(core_->commit_index(), 2u);
}

TEST_F(TakingOffersTest, FollowerCommitsWhatIsOfferedOnceItHasSyncedIt) {
  disk_stalls_ = true;
  const Output out = From(kB, WithOffer(Append(2, 1, 1, {Command(2, 2, 0), Command(3, 2, 0)}), 2));
  EXPECT_EQ(core_->commit_index(), 0u);
  Step(WriteDurable{out.write->id});
  EXPECT_EQ(core_->commit_index(), 2u);
  EXPECT_TRUE(core_->CommittedByOffer(Command(2, 2, 0)));
  EXPECT_FALSE(core_->CommittedByOffer(Command(1, 1, 0))) << "it is of an earlier term";
  EXPECT_FALSE(core_->CommittedByOffer(Command(3, 2, 0)));
}

TEST_F(TakingOffersTest, OfferEndsWhereTheMatchEnds) {
  From(kB, WithOffer(Append(2, 1, 1, {Command(2, 2, 0)}), 3));
  From(kB, Append(2, 2, 2, {Command(3, 2, 0)}));
  EXPECT_EQ(core_->commit_index(), 2u);
}

TEST_F(TakingOffersTest, EntryOfAnEarlierTermIsNotCommittedByItself) {
  From(kB, WithOffer(Append(3, 1, 1, {Command(2, 2, 0)}), 2));
  EXPECT_EQ(core_->commit_index(), 0u);
  From(kB, WithOffer(Append(3, 2, 2, {Command(3, 3, 0)}), 3));
  EXPECT_EQ(core_->commit_index(), 3u);
}

TEST_F(TakingOffersTest, OfferOfAnEarlierLeaderCommitsNoEntryOfTheNext) {
  disk_stalls_ = true;
  From(kB, WithOffer(Append(2, 1, 1, {Command(2, 2, 0)}), 2));
  disk_stalls_ = false;
  From(kC, Append(3, 1, 1, {Command(2, 3, 0)}));
  EXPECT_EQ(core_->commit_index(), 0u);
}

}  // namespace
}  // namespace tenure::raft
