// Tests of the Raft core that the scenario files cannot express: election timeouts, clocks that
// disagree, the timestamps (stamps) of entries, proposals, configurations, restarts and failed
// writes.
#include "raft/core.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/raft/cluster.h"
#include "tests/raft/one_core.h"
#include "tests/raft/values.h"

namespace tenure::raft {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

Core Make(const MemberId& self, std::uint64_t seed = 1, Instant now = At(0)) {
  Options options;
  options.self = self;
  options.seed = seed;
  return Core(options, Fresh(Voters({kA, kB, kC})), now);
}

// Makes `core` the leader of the next term with the vote of `voter`. Returns its last output.
Output Elect(Core& core, const MemberId& voter, Instant now) {
  core.Step(now, Timer{});
  const Term term = core.term() + 1;
  Output out = core.Step(now, Received{voter, VoteResponse{core.term(), term, true, true}});
  core.Step(now, WriteDurable{out.write->id});
  return core.Step(now, Received{voter, VoteResponse{term, term, false, true}});
}

// ---- Time ----

TEST(PitfallC26, ElectionTimeoutsLieStrictlyBetweenMinAndMax) {
  std::int64_t least = 1'000'000 * kMs;
  std::int64_t most = 0;
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    Core core = Make(kA, seed);
    const std::int64_t timeout = core.Step(At(0), Timer{}).deadline.boottime_ns();
    least = std::min(least, timeout);
    most = std::max(most, timeout);
  }
  EXPECT_GT(least, 300 * kMs);
  EXPECT_LT(least, 302 * kMs);
  EXPECT_LT(most, 600 * kMs);
  EXPECT_GT(most, 598 * kMs);
}

TEST(PitfallC26, RandomElectionTimeoutExceedsMinimumEvenIfMaximumEqualsMinimum) {
  Options options;
  options.self = kA;
  options.election_timeout_max = options.election_timeout_min;
  Core core(options, Fresh(Voters({kA, kB, kC})), At(0));
  EXPECT_GT(core.Step(At(0), Timer{}).deadline.boottime_ns(), 300 * kMs);
}

TEST(CoreTest, PreVoteRequestFromMemberWithShorterLogShortensOwnElectionTimeout) {
  std::int64_t most = 0;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Core core = Make(kA, seed);
    const Instant own =
        core.Step(At(0), Received{kB, Append(1, 1, 1, {Command(2, 1, 0)})}).deadline;
    const VoteRequest shorter{.term = 2, .pre_vote = true, .last_index = 1, .last_term = 1};
    // For 300 ms after the leader's append, the follower ignores the request and keeps its
    // deadline.
    EXPECT_EQ(core.Step(At(299), Received{kC, shorter}).deadline, own);
    const Instant late = At(301);
    const Instant deadline = core.Step(late, Received{kC, shorter}).deadline;
    EXPECT_LE(deadline.boottime_ns(), std::max(own.boottime_ns(), late.boottime_ns()));
    most = std::max(most, deadline.boottime_ns() - late.boottime_ns());
  }
  EXPECT_GT(most, 20 * kMs);
  EXPECT_LT(most, 38 * kMs);
}

TEST(CoreTest, SameSeedGivesSameElectionTimeoutAndAnotherSeedADifferentOne) {
  for (int i = 0; i < 2; ++i) {
    Core core = Make(kA, 42);
    EXPECT_EQ(core.Step(At(0), Timer{}).deadline, Make(kA, 42).Step(At(0), Timer{}).deadline);
  }
  EXPECT_NE(Make(kA, 42).Step(At(0), Timer{}).deadline, Make(kA, 43).Step(At(0), Timer{}).deadline);
}

TEST(CoreTest, FollowerRefusesVoteUntilBothItsClocksShowThatLeaderWasSilent) {
  Core core = Make(kA);
  core.Step(At(1000), Received{kB, Append(2, 1, 1, {})});
  // One clock has advanced by an hour (a suspend), the other by only 200 ms.
  const Instant now = At(3'600'000, 1200);
  Output out = core.Step(now, Received{kC, VoteRequest{3, false, 9, 2}});
  ASSERT_THAT(out.after_write, SizeIs(1));  // the answer waits until term 2 is durable
  EXPECT_FALSE(std::get<VoteResponse>(out.after_write[0].outgoing.message).granted);
  EXPECT_EQ(core.term(), 2u);
}

TEST(CoreTest, FollowerDoesNotCampaignOrSetPastDeadlineWhenOnlyOneClockJumps) {
  Core core = Make(kA);
  core.Step(At(1000), Received{kB, Append(2, 1, 1, {})});
  const Instant now = At(3'600'000, 1200);
  const Output out = core.Step(now, Timer{});
  EXPECT_EQ(core.role(), Role::kFollower);
  EXPECT_FALSE(now.Reached(out.deadline));
}

TEST(PitfallT12, RestartedMemberDoesNotCampaignUntilBothClocksEndItsVotingDelay) {
  Options options;
  options.self = kA;
  Initial initial = Fresh(Voters({kA, kB, kC}));
  initial.may_vote_from = At(1600);
  Core core(options, std::move(initial), At(1000));
  Output out = core.Step(At(1599), Timer{});
  EXPECT_EQ(core.role(), Role::kFollower);
  EXPECT_EQ(out.deadline, At(1600));
  // The faster clock is past may_vote_from, but the slower clock must reach it too.
  out = core.Step(At(9000, 1599), Timer{});
  EXPECT_EQ(core.role(), Role::kFollower);
  EXPECT_THAT(out.messages, IsEmpty());
  core.Step(At(9000, 1600), Timer{});
  EXPECT_EQ(core.role(), Role::kPreCandidate);
}

// Votes are withheld while the member's storage may have lost recent writes.
TEST(CoreTest, MemberThatWithholdsVotesNeitherVotesNorCampaignsUntilAllowed) {
  Options options;
  options.self = kA;
  Initial initial = Fresh(Voters({kA, kB, kC}));
  initial.votes_withheld = true;
  Core core(options, std::move(initial), At(0));
  EXPECT_FALSE(At(3'600'000).Reached(core.Step(At(0), Timer{}).deadline));
  EXPECT_THAT(core.Step(At(5000), Timer{}).messages, IsEmpty());
  for (const bool pre_vote : {true, false}) {
    const Output out = core.Step(
        At(5000),
        Received{kB,
                 VoteRequest{.term = 2, .pre_vote = pre_vote, .last_index = 9, .last_term = 1}});
    ASSERT_EQ(out.messages.size(), 1u);
    EXPECT_FALSE(std::get<VoteResponse>(out.messages[0].message).granted);
  }
  core.Step(At(5000), Received{kB, TimeoutNow{.term = 2, .transfer = 1}});
  EXPECT_EQ(core.role(), Role::kFollower);
  // The member still follows a leader.
  core.Step(At(5001), Received{kB, Append(2, 1, 1, {Command(2, 2, 500)})});
  EXPECT_EQ(core.leader(), kB);
  EXPECT_EQ(core.last_index(), 2u);
  const Instant due = core.Step(At(5001), AllowVotes{}).deadline;
  EXPECT_TRUE(At(5700).Reached(due));
  core.Step(At(5700), Timer{});
  EXPECT_EQ(core.role(), Role::kPreCandidate);
}

TEST(PitfallT12, RestartedSoleVoterDoesNotCampaignUntilItsVotingDelayEnds) {
  Options options;
  options.self = kA;
  Initial initial = Fresh(Voters({kA}));
  initial.may_vote_from = At(600);
  Core core(options, std::move(initial), At(0));
  EXPECT_EQ(core.Step(At(0), Timer{}).deadline, At(600));
  core.Step(At(600), Timer{});
  EXPECT_EQ(core.role(), Role::kCandidate);
}

TEST(CoreTest, LeaderStepsDownOnceEitherOfItsClocksShowsThatQuorumWasSilent) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  ASSERT_EQ(core.role(), Role::kLeader);
  core.Step(At(1300, 1100), Timer{});
  EXPECT_EQ(core.role(), Role::kFollower);
}

// ---- Timestamps of entries, and cluster time ----

TEST(PitfallT1, NewLeaderStampsItsFirstEntryWithLastTimestampOfItsLog) {
  Core core = Make(kA);
  core.Step(At(1000), Received{kB, Append(2, 1, 1, {Command(2, 2, 500), Command(3, 2, 700)}, 3)});
  EXPECT_EQ(core.last_stamp_ns(), 700);
  EXPECT_EQ(core.committed_stamp_ns(), 700);
  core.Step(At(1000), WriteDurable{1});
  const Output out = Elect(core, kB, At(5000));
  ASSERT_TRUE(out.write.has_value());
  ASSERT_THAT(out.write->entries, SizeIs(1));
  EXPECT_EQ(out.write->entries[0].kind, EntryKind::kNoOp);
  EXPECT_EQ(out.write->entries[0].stamp_ns, 700);
  EXPECT_EQ(core.term_start_index(), 4u);
}

// A follower with two entries of term 2, the last with timestamp 700, that has then received the
// heartbeat `heard`.
Core FollowerAfter(AppendRequest heard) {
  Core core = Make(kA);
  core.Step(At(1000), Received{kB, Append(2, 1, 1, {Command(2, 2, 500), Command(3, 2, 700)}, 3)});
  core.Step(At(1000), WriteDurable{1});
  core.Step(At(1010), Received{heard.term == 2 ? kB : kC, std::move(heard)});
  core.Step(At(1010), WriteDurable{2});
  return core;
}
AppendRequest Heartbeat(Term term, std::int64_t time_ns) {
  AppendRequest heartbeat = Append(term, 3, 2, {}, 3);
  heartbeat.time_ns = time_ns;
  return heartbeat;
}

TEST(PitfallT6, NewLeaderContinuesFromClusterTimeInHeartbeats) {
  Core core = FollowerAfter(Heartbeat(2, 5000));
  EXPECT_EQ(Elect(core, kB, At(5000)).write->entries[0].stamp_ns, 5000);
}

// The log ends with an entry of term 2, but the heartbeat is from the leader of term 3. That
// leader's cluster time may be far ahead of this log's timestamps, so adopting it could end leases
// early.
TEST(PitfallT1, NewLeaderIgnoresClusterTimeFromLeaderWithNoEntryInItsLog) {
  Core core = FollowerAfter(Heartbeat(3, 5000));
  EXPECT_EQ(Elect(core, kB, At(5000)).write->entries[0].stamp_ns, 700);
}

// A voter has heard the old leader's cluster time, but the candidate has not. The candidate adopts
// that time only if it is from the term of its last entry (2).
TEST(PitfallT6, VoteCarriesClusterTimeToNewLeader) {
  for (const auto& [time_term, stamp] : {std::pair<Term, std::int64_t>{2, 5000}, {3, 700}}) {
    Core core = FollowerAfter(Heartbeat(2, 0));
    core.Step(At(5000), Timer{});
    core.Step(At(5000), Received{kB, VoteResponse{2, 3, true, true}});
    core.Step(At(5000), WriteDurable{2});
    const Output out =
        core.Step(At(5000), Received{kB, VoteResponse{3, 3, false, true, 0, time_term, 5000}});
    ASSERT_EQ(core.role(), Role::kLeader);
    EXPECT_EQ(out.write->entries[0].stamp_ns, stamp);
  }
  Core voter = FollowerAfter(Heartbeat(2, 5000));
  const Output out = voter.Step(At(5000), Received{kC, VoteRequest{3, false, 3, 2}});
  const auto& vote = std::get<VoteResponse>(out.after_write.at(0).outgoing.message);
  EXPECT_TRUE(vote.granted);
  EXPECT_EQ(vote.time_term, 2u);
  EXPECT_EQ(vote.time_ns, 5000);
}

TEST(PitfallT6, HeartbeatsCarryClusterTime) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  const Output out = core.Step(At(1100), Timer{5000});
  ASSERT_FALSE(out.messages.empty());
  EXPECT_EQ(std::get<AppendRequest>(out.messages[0].message).time_ns, 5000);
}

TEST(CoreTest, LeaderRaisesDecreasingTimestampAndFollowerDropsAppendWhoseTimestampsDecrease) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  core.Step(At(1000), Propose{Bytes("x"), 900});
  const Output out = core.Step(At(1000), Propose{Bytes("y"), 800});
  EXPECT_EQ(out.write->entries[0].stamp_ns, 900);
  // A follower drops an append whose timestamps decrease.
  Core follower = Make(kB);
  follower.Step(At(0), Received{kA, Append(2, 1, 1, {Command(2, 2, 900), Command(3, 2, 800)})});
  EXPECT_EQ(follower.last_index(), 1u);
}

// ---- Proposals and reads ----

TEST(CoreTest, ProposeReturnsIndexAndTermOfTheEntry) {
  Core core = Make(kA);
  EXPECT_FALSE(core.Step(At(0), Propose{Bytes("x"), 1}).proposed.has_value());
  Elect(core, kB, At(1000));
  const Output out = core.Step(At(1000), Propose{Bytes("x"), 1});
  ASSERT_TRUE(out.proposed.has_value());
  EXPECT_EQ(out.proposed->index, 3u);
  EXPECT_EQ(out.proposed->term, 2u);
  EXPECT_THAT(out.committed, IsEmpty());
}

TEST(CoreTest, ProposedPayloadIsSharedWithWriteAndAppendWithoutCopy) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  const Payload payload = Bytes("x");
  core.Step(At(1000), Received{kB, Accept(2, 2, 1)});
  const Output out = core.Step(At(1000), Propose{payload, 1});
  EXPECT_EQ(out.write->entries[0].payload, payload);
  ASSERT_FALSE(out.messages.empty());
  EXPECT_EQ(std::get<AppendRequest>(out.messages[0].message).entries[0].payload, payload);
}

TEST(PitfallC14, EntryIsNotCommittedUntilLeadersOwnCopyIsDurable) {
  Core core = Make(kA);
  const Output elected = Elect(core, kB, At(1000));
  // One follower has stored the entry, but the leader's own write is pending.
  EXPECT_THAT(core.Step(At(1000), Received{kB, Accept(2, 2, 1)}).committed, IsEmpty());
  EXPECT_THAT(core.Step(At(1000), WriteDurable{elected.write->id}).committed, SizeIs(2));
}

TEST(PitfallC13, DurableNoticeWithTooHighWriteIdDoesNotCommitLaterEntries) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  core.Step(At(1000), Received{kB, Accept(2, 2, 1)});
  core.Step(At(1000), WriteDurable{99});  // only writes 1 and 2 exist
  EXPECT_EQ(core.commit_index(), 2u);
  core.Step(At(1000), Propose{Bytes("x"), 1});
  core.Step(At(1000), Received{kB, Accept(2, 3, 1)});
  EXPECT_EQ(core.commit_index(), 2u);
  core.Step(At(1000), WriteDurable{3});
  EXPECT_EQ(core.commit_index(), 3u);
}

TEST(CoreTest, AcknowledgementBeyondTheLogIsIgnored) {
  Core core = Make(kA);
  const Output elected = Elect(core, kB, At(1000));
  core.Step(At(1000), WriteDurable{elected.write->id});
  core.Step(At(1000), Received{kB, Accept(2, 77, 1)});
  EXPECT_EQ(core.commit_index(), 0u);
  EXPECT_EQ(core.progress(kB)->match_index, 0u);
}

// The restarted peer's storage may have lost what its earlier process acknowledged or voted for.
// The peer's restart check cannot detect that loss if those messages arrive after the check. So
// they must not count.
TEST(CoreTest, LateAckOrVoteFromBeforePeerRestartIsIgnored) {
  Core core = Make(kA);
  const Output elected = Elect(core, kB, At(1000));
  core.Step(At(1000), WriteDurable{elected.write->id});
  core.Step(At(1000), PeerRestarted{kB});
  core.Step(At(1001), Received{kB, Accept(2, 2, 1)});
  EXPECT_EQ(core.commit_index(), 0u);
  EXPECT_EQ(core.progress(kB)->match_index, 0u);
  core.Step(At(1100), Timer{});  // a heartbeat starts round 2, whose answers count
  core.Step(At(1101), Received{kB, Accept(2, 2, 2)});
  EXPECT_EQ(core.commit_index(), 2u);

  Core candidate = Make(kA);
  candidate.Step(At(1000), Timer{});
  const Output out = candidate.Step(At(1000), Received{kB, VoteResponse{1, 2, true, true}});
  candidate.Step(At(1000), WriteDurable{out.write->id});
  candidate.Step(At(1000), PeerRestarted{kB});
  candidate.Step(At(1001), Received{kB, VoteResponse{2, 2, false, true}});
  EXPECT_EQ(candidate.role(), Role::kCandidate);
  candidate.Step(At(1001), Received{kC, VoteResponse{2, 2, false, true}});
  EXPECT_EQ(candidate.role(), Role::kLeader);
}

// ---- Configurations ----

TEST(PitfallC9, ConfigurationAppliesOnAppendAndIsUndoneByTruncation) {
  Core core = Make(kA);
  const auto only_bc = Voters({kB, kC});
  core.Step(At(0), Received{kB, Append(2, 1, 1, {Change(2, 2, only_bc)})});
  EXPECT_EQ(core.configuration(), *only_bc);
  core.Step(At(9000), Received{kC, Append(3, 1, 1, {Command(2, 3, 0)})});
  EXPECT_EQ(core.configuration(), *Voters({kA, kB, kC}));
  core.Step(At(19000), Timer{});
  EXPECT_EQ(core.role(), Role::kPreCandidate);
}

TEST(PitfallC27, MemberRemovedByCommittedConfigurationDoesNotCampaign) {
  Core core = Make(kA);
  core.Step(At(0), Received{kB, Append(2, 1, 1, {Change(2, 2, Voters({kB, kC}))}, 2)});
  EXPECT_EQ(core.Step(At(9000), Timer{}).deadline, Instant::InfiniteFuture());
  EXPECT_EQ(core.role(), Role::kFollower);
}

TEST(CoreTest, NewIncarnationOfAVoterIsNotInTheConfigurationAndDoesNotCampaign) {
  Core core = Make({"a", 99});
  EXPECT_EQ(core.Step(At(9000), Timer{}).deadline, Instant::InfiniteFuture());
  EXPECT_EQ(core.role(), Role::kFollower);
}

TEST(CoreTest, JointConfigurationNeedsOldAndNewMajorityToElectAndCommit) {
  const MemberId d{"d", 44};
  const MemberId e{"e", 55};
  auto joint = std::make_shared<Configuration>(*Voters({kA, kB, kC}));
  joint->voters_outgoing = Voters({kA, d, e})->voters;
  Options options;
  options.self = kA;
  Core core(options, Fresh(joint), At(0));
  core.Step(At(1000), Timer{});
  core.Step(At(1000), Received{kB, VoteResponse{1, 2, true, true}});
  EXPECT_EQ(core.role(), Role::kPreCandidate);
  core.Step(At(1000), Received{d, VoteResponse{1, 2, true, true}});
  ASSERT_EQ(core.role(), Role::kCandidate);
  core.Step(At(1000), WriteDurable{1});
  core.Step(At(1000), Received{kB, VoteResponse{2, 2, false, true}});
  core.Step(At(1000), Received{kC, VoteResponse{2, 2, false, true}});
  EXPECT_EQ(core.role(), Role::kCandidate);
  core.Step(At(1000), Received{e, VoteResponse{2, 2, false, true}});
  ASSERT_EQ(core.role(), Role::kLeader);
  core.Step(At(1000), WriteDurable{2});
  core.Step(At(1000), Received{kB, Accept(2, 2, 1)});
  core.Step(At(1000), Received{kC, Accept(2, 2, 1)});
  EXPECT_EQ(core.commit_index(), 0u);
  core.Step(At(1000), Received{d, Accept(2, 2, 1)});
  EXPECT_EQ(core.commit_index(), 2u);
}

TEST(CoreTest, LearnersGetEntriesButDoNotCountForQuorums) {
  auto configuration = std::make_shared<Configuration>(*Voters({kA, kB}));
  configuration->learners = Voters({kC})->voters;
  Options options;
  options.self = kA;
  Core core(options, Fresh(configuration), At(0));
  core.Step(At(1000), Timer{});
  core.Step(At(1000), Received{kC, VoteResponse{1, 2, true, true}});
  EXPECT_EQ(core.role(), Role::kPreCandidate);
  core.Step(At(1000), Received{kB, VoteResponse{1, 2, true, true}});
  core.Step(At(1000), WriteDurable{1});
  const Output out = core.Step(At(1000), Received{kB, VoteResponse{2, 2, false, true}});
  ASSERT_EQ(core.role(), Role::kLeader);
  EXPECT_THAT(out.messages, SizeIs(2));
  core.Step(At(1000), WriteDurable{2});
  core.Step(At(1000), Received{kC, Accept(2, 2, 1)});
  EXPECT_EQ(core.commit_index(), 0u);
  EXPECT_EQ(core.progress(kC)->match_index, 2u);
  core.Step(At(1000), Received{kB, Accept(2, 2, 1)});
  EXPECT_EQ(core.commit_index(), 2u);
}

TEST(CoreTest, MemberVotesForCandidateOutsideItsConfiguration) {
  Core core = Make(kA);
  Output out = core.Step(At(1000), Received{{"d", 44}, VoteRequest{2, false, 5, 1}});
  ASSERT_THAT(out.after_write, SizeIs(1));
  EXPECT_TRUE(std::get<VoteResponse>(out.after_write[0].outgoing.message).granted);
}

// ---- Restart, trimming, failed writes and hand-over ----

TEST(CoreTest, CoreStartedFromTrimmedLogRestoresStateAndSkipsTrimmedEntries) {
  Options options;
  options.self = kA;
  Initial initial;
  initial.hard_state = {7, kB};
  initial.trimmed_through = 10;
  initial.trimmed_term = 5;
  initial.trimmed_stamp_ns = 1234;
  initial.trimmed_configuration = Voters({kA, kB, kC});
  initial.applied = 10;
  Core core(options, std::move(initial), At(0));
  EXPECT_EQ(core.last_index(), 10u);
  EXPECT_EQ(core.commit_index(), 10u);
  EXPECT_EQ(core.committed_stamp_ns(), 1234);
  EXPECT_EQ(core.last_stamp_ns(), 1234);
  EXPECT_EQ(core.term(), 7u);
  // This append has entries 9 to 11. The core has trimmed 9 and 10 already, so it outputs only
  // entry 11 as committed.
  Output out = core.Step(
      At(0), Received{kB, Append(7, 8, 5,
                                 {Command(9, 5, 1), Command(10, 5, 2), Command(11, 7, 2000)}, 11)});
  ASSERT_THAT(out.committed, SizeIs(1));
  EXPECT_EQ(out.committed[0].index, 11u);
  EXPECT_EQ(core.committed_stamp_ns(), 2000);
}

TEST(CoreTest, LogSizeGrowsWithAppendsAndShrinksWithTruncation) {
  Core core = Make(kA);
  const std::size_t before = core.log_bytes();
  core.Step(At(0), Received{kB, Append(2, 1, 1, {Command(2, 2, 0), Command(3, 2, 0)})});
  const std::size_t with_two = core.log_bytes();
  EXPECT_GT(with_two, before + 2);
  core.Step(At(0), Received{kC, Append(3, 1, 1, {})});
  core.Step(At(0), Received{kC, Append(3, 1, 1, {Command(2, 3, 0)})});
  EXPECT_EQ(core.log_bytes() - before, (with_two - before) / 2);
  EXPECT_EQ(core.last_index(), 2u);
}

TEST(PitfallC22, FailedWriteStopsCoreAndRefusesReads) {
  Core core = Make(kA);
  Elect(core, kB, At(1000));
  core.Step(At(1000), Read{5});
  Output out = core.Step(At(1000), WriteFailed{2});
  EXPECT_EQ(core.role(), Role::kStopped);
  EXPECT_THAT(out.reads_refused, ElementsAre(5));
  EXPECT_EQ(out.deadline, Instant::InfiniteFuture());
  out = core.Step(At(1000), WriteDurable{2});
  EXPECT_FALSE(out.role_change.has_value());
  out = core.Step(At(9000), Timer{});
  EXPECT_THAT(out.messages, IsEmpty());
  EXPECT_EQ(out.deadline, Instant::InfiniteFuture());
}

TEST(CoreTest, MemberForgetsItsLeaderWhenToldToFollowRecoveredCluster) {
  Core core = Make(kA);
  core.Step(At(0), Received{kB, Append(2, 1, 1, {})});
  ASSERT_EQ(core.leader(), kB);
  core.Step(At(1), Follow{{1, 2}, {}});
  EXPECT_TRUE(core.leader().empty());
}

TEST(CoreTest, HandOverSkipsLearnerEvenIfItLagsLeast) {
  Configuration members = *Voters({kA, kB});
  members.learners.push_back({kC, "c:1"});
  Core core({.self = kA}, Fresh(std::make_shared<const Configuration>(members)), At(0));
  core.Step(At(1000), WriteDurable{Elect(core, kB, At(1000)).write->id});
  core.Step(At(1000), Propose{.payload = Bytes("x")});
  core.Step(At(1001), Received{kC, Accept(2, 3, 1)});
  EXPECT_FALSE(core.Step(At(1001), Transfer{}).refused.ok()) << "no voter has answered";
  core.Step(At(1002), Received{kB, Accept(2, 2, 1)});
  EXPECT_EQ(core.Step(At(1002), Transfer{}).refused, absl::OkStatus());
}

TEST(CoreTest, LeaderTrimsAppliedEntryOnlyAfterItsOwnWriteIsDurable) {
  Options options{.self = kA};
  options.trim_without_snapshot = true;
  Core core(options, Fresh(Voters({kA, kB, kC})), At(0));
  Elect(core, kB, At(1000));
  const WriteId write =
      core.Step(At(1000), Propose{.payload = Bytes(std::string(100'000, 'x'))}).write->id;
  AppendResponse applied = Accept(2, 3, 1);
  applied.applied = 3;
  for (const MemberId& follower : {kB, kC}) core.Step(At(1001), Received{follower, applied});
  EXPECT_FALSE(core.Step(At(1001), Applied{3}).write.has_value());
  const Output written = core.Step(At(1002), WriteDurable{write});
  ASSERT_TRUE(written.write.has_value());
  EXPECT_EQ(written.write->trim_through, 3u);
}

}  // namespace
}  // namespace tenure::raft
