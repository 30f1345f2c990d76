// What members record of each other's messages, and how a storage is compared with those records.
#include "member/membership/attestations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace tenure::member {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

const MemberId kMe{"n1", 1};
const MemberId kPeer{"n2", 2};
const MemberId kThird{"n3", 3};

raft::AppendResponse Accepted(Term term, Index match, Index applied = 0) {
  raft::AppendResponse answer;
  answer.term = term;
  answer.accepted = true;
  answer.match_index = match;
  answer.applied = applied;
  return answer;
}

class AttestationsTest : public ::testing::Test {
 protected:
  void Hear(const raft::Message& message) {
    heard_.Heard(kPeer, message, kMe, [this](Term, Index) { return log_term_; });
  }
  raft::Attested heard() const { return heard_.Of(kPeer); }

  Attestations heard_;
  Term log_term_ = 0;  // the term of every entry in the leader's log
};

TEST_F(AttestationsTest, GrantedVoteAndCandidacyAreBothRecorded) {
  Hear(raft::VoteResponse{.term = 4, .request_term = 4, .granted = true});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 4, .vote = kMe}));
  Hear(raft::VoteRequest{.term = 5});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 5, .vote = kPeer}));
}

TEST_F(AttestationsTest, PreVotesAndRejectionsAreNotRecorded) {
  Hear(raft::VoteRequest{.term = 9, .pre_vote = true});
  Hear(raft::VoteResponse{.term = 9, .request_term = 9, .pre_vote = true, .granted = true});
  Hear(raft::VoteResponse{.term = 9, .request_term = 9, .granted = false});
  raft::AppendResponse refused;
  refused.term = 9;
  refused.match_index = 7;
  Hear(refused);
  EXPECT_EQ(heard(), raft::Attested{.who = kPeer});
  EXPECT_FALSE(heard_.changed());
}

TEST_F(AttestationsTest, MatchIndexOnlyRisesWithinATerm) {
  log_term_ = 2;
  Hear(Accepted(3, 10, 4));
  Hear(Accepted(3, 8, 6));  // arrives late
  EXPECT_EQ(
      heard(),
      (raft::Attested{.who = kPeer, .term = 3, .match_index = 10, .match_term = 2, .applied = 6}));
  // The next leader may overwrite uncommitted entries.
  Hear(raft::AppendRequest{.term = 4});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 4, .applied = 6}));
  Hear(Accepted(3, 11));
  EXPECT_EQ(heard().match_index, 0u) << "an acknowledgement of an earlier term should be ignored";
}

// A leader counts its own durable entries towards a commit, but acknowledges them to no other
// member. So its appends report its durable index, and followers record it.
TEST_F(AttestationsTest, LeadersDurableIndexIsRecorded) {
  Hear(raft::AppendRequest{.term = 4, .durable = 20});
  Hear(raft::AppendRequest{.term = 4, .durable = 19});
  Hear(raft::AppendRequest{.term = 3, .durable = 30});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 4, .match_index = 20}));
}

TEST_F(AttestationsTest, ChangedRecordsAreReturnedForSavingOnceAndRemovedMembersAreDropped) {
  Hear(raft::AppendRequest{.term = 4});
  const auto changed = heard_.PopChanged();
  ASSERT_TRUE(changed.has_value());
  EXPECT_EQ(changed->size(), 1u);
  EXPECT_FALSE(heard_.PopChanged().has_value());
  Hear(raft::AppendRequest{.term = 4});
  EXPECT_FALSE(heard_.PopChanged().has_value()) << "a repeated message is no change";
  EXPECT_EQ(Attestations(*changed).Of(kPeer).term, 4u) << "the record should survive a reload";
  raft::Configuration without;
  without.voters = {{kMe, "n1:1"}, {kThird, "n3:1"}};
  heard_.Keep(without);
  EXPECT_EQ(heard(), raft::Attested{.who = kPeer});
  EXPECT_TRUE(heard_.changed());
}

TEST_F(AttestationsTest, LeadersDurableIndexIsRecordedWithoutAnEntryTerm) {
  heard_ =
      Attestations({raft::Attested{.who = kPeer, .term = 4, .match_index = 3, .match_term = 2}});
  Hear(raft::AppendRequest{.term = 4, .durable = 20});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 4, .match_index = 20}));
}

TEST_F(AttestationsTest, LateVoteDoesNotReplaceTheRecordedVoteOfANewerRaftTerm) {
  Hear(raft::VoteRequest{.term = 5});
  Hear(raft::VoteResponse{.term = 4, .request_term = 4, .granted = true});
  EXPECT_EQ(heard(), (raft::Attested{.who = kPeer, .term = 5, .vote = kPeer}));
}

TEST_F(AttestationsTest, AppliedIndexInARepeatedAppendRejectionChangesTheRecordOnlyOnce) {
  raft::AppendResponse refused;
  refused.applied = 7;
  Hear(refused);
  EXPECT_TRUE(heard_.PopChanged().has_value());
  Hear(refused);
  EXPECT_FALSE(heard_.changed());
}

TEST_F(AttestationsTest, ConfigurationThatRemovesNoMemberNeedsNoWrite) {
  heard_ = Attestations({raft::Attested{.who = kPeer, .term = 4}});
  heard_.Keep({.voters = {{kPeer, "n2:1"}}});
  EXPECT_FALSE(heard_.changed());
}

// A storage that holds entries of these terms, from index 1 on.
StoredState Found(Term term, MemberId vote, const std::vector<Term>& log, Index trimmed = 0) {
  Recovered recovered;
  recovered.hard_state = {term, std::move(vote)};
  recovered.trimmed_through = trimmed;
  for (const Term each : log) {
    raft::Entry entry;
    entry.index = trimmed + recovered.entries.size() + 1;
    entry.term = each;
    recovered.entries.push_back(std::move(entry));
  }
  return StoredState(recovered);
}

TEST(StoredStateTest, IntactStorageIsMissingNothingThatPeersAttest) {
  const StoredState found = Found(5, kThird, {1, 1, 3, 5});
  EXPECT_THAT(found.Missing({.who = kMe}), IsEmpty());
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .vote = kThird}), IsEmpty());
  EXPECT_THAT(
      found.Missing({.who = kMe, .term = 5, .match_index = 4, .match_term = 5, .applied = 4}),
      IsEmpty());
  // An entry acknowledged in term 4 may be absent, because the leader of term 5 may have
  // overwritten it.
  EXPECT_THAT(found.Missing({.who = kMe, .term = 4, .match_index = 9, .match_term = 4}), IsEmpty());
  EXPECT_THAT(Found(5, {}, {5}, /*trimmed=*/7)
                  .Missing({.who = kMe, .term = 5, .match_index = 6, .match_term = 2}),
              IsEmpty());
}

TEST(StoredStateTest, LastTrimmedEntryCountsAsPresent) {
  const StoredState found = Found(5, {}, {}, /*trimmed=*/7);
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .match_index = 7, .match_term = 5}), IsEmpty());
}

TEST(StoredStateTest, MissingTermVoteOrEntryIsDescribed) {
  const StoredState found = Found(5, {}, {1, 1, 3, 3});
  EXPECT_THAT(found.Missing({.who = kMe, .term = 6}),
              HasSubstr("term 6, but its storage has term 5"));
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .vote = kThird}), HasSubstr("its vote for n3"));
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .match_index = 5, .match_term = 5}),
              HasSubstr("entry 5 in term 5, but its log ends at 4"));
  EXPECT_THAT(found.Missing({.who = kMe, .term = 3, .applied = 5}), HasSubstr("entry 5"));
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .match_index = 5}), HasSubstr("entry 5"));
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .match_index = 4}), IsEmpty());
  // The log is long enough, but has another entry at the acknowledged index.
  EXPECT_THAT(found.Missing({.who = kMe, .term = 5, .match_index = 3, .match_term = 2}),
              HasSubstr("entry 3 in term 5"));
}

}  // namespace
}  // namespace tenure::member
