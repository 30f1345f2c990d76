// Elections over a faulty network. Prefixes such as E1 refer to rows of tests/pitfalls.md.
#include "tenure/election.h"

#include <utility>
#include <vector>

#include "client/fixture.h"
#include "client/session/call.h"
#include "gmock/gmock.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

class ElectionTest : public ClientTest {
 protected:
  using Lead = absl::StatusOr<Leadership>;

  template <typename Handle>  // a Session or a Coordinator
  Lead Campaign(Handle& on, CampaignOptions options = {}) {
    Captured<Lead> got;
    on.election("e").Campaign(std::move(options), got.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Hours(1)));
    return std::move(*got);
  }
  absl::StatusOr<News> Next(Observer& observer, absl::Duration wait = absl::Minutes(1)) {
    Captured<absl::StatusOr<News>> got;
    observer.Next(wait, got.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return got.ready(); }, absl::Hours(1)));
    return *got;
  }
  ElectionDescription Describe() { return *rival_.election("e").Describe(); }
};

// A leader is paused past its lease, and its successor proclaims the same value. The old leader
// detects the loss by its own clocks, without any event.
TEST_F(ElectionTest, E1_PausedLeaderIsInvalidEvenIfItsSuccessorProclaimsTheSameValue) {
  Session session = Open();
  const Lead paused = Campaign(session, {.value = "same name"});
  ASSERT_OK(paused);
  EXPECT_TRUE(paused->Valid());
  net_->hold_events = true;  // the old leader receives no events
  node_.Pause();
  const Lead next = Campaign(rival_, {.value = "same name"});
  ASSERT_OK(next);
  EXPECT_FALSE(paused->Valid());
  EXPECT_GT(next->term(), paused->term());
  EXPECT_EQ(Describe().leader.value, "same name");
}

// Every renewal hangs. The leader's lease must still end before the successor is elected.
TEST_F(ElectionTest, E3_HangingRenewalDoesNotExtendTheLease) {
  Session session = Open();
  const Lead leader = Campaign(session);
  ASSERT_OK(leader);
  SetFate<RenewSession>(Fate::kHold);
  Captured<Lead> next;
  rival_.election("e").Campaign({}, next.Callback());
  while (!next.ready()) {
    const bool leads = leader->Valid();
    world_.RunFor(absl::Milliseconds(1));
    EXPECT_TRUE(!leads || !leader->Valid() || !next.ready()) << "two leaders at once";
  }
  EXPECT_FALSE(leader->Valid());
  // A late answer does not revive the leadership.
  while (net_->held() > 0) net_->Release();
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(leader->Valid());
}

TEST_F(ElectionTest, E4_DelayedGrantEventRunsTheCampaignCallbackExactlyOnce) {
  Lead first = Campaign(rival_);
  Session session = Open();
  int called = 0;
  Revision term = 0;
  Leadership kept;
  session.election("e").Campaign({}, [&](Lead lead) {
    ++called;
    kept = *std::move(lead);
    term = kept.term();
  });
  SetFateOfFirst<tenure::Campaign>(1, Fate::kPass);
  net_->hold_events = true;
  *first = Leadership();
  EXPECT_EQ(called, 0);
  // Deliver the held events, as after a reconnect.
  net_->ReleaseEvents();
  EXPECT_EQ(called, 1);
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(called, 1);
  EXPECT_EQ(Describe().leader.token, term);
}

TEST_F(ElectionTest, E5_CandidateWhoseSessionIsLostGetsAnErrorAndNoLeadership) {
  const Lead leader = Campaign(rival_);
  Session session = Open();
  Captured<Lead> candidate;
  session.election("e").Campaign({}, candidate.Callback());
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return candidate.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(candidate->status().code(), absl::StatusCode::kFailedPrecondition)
      << "the campaign fails when its session is lost";
  EXPECT_TRUE(leader->Valid());
}

TEST_F(ElectionTest, ProclaimIsRefusedWhileAnEarlierOneIsUnresolved) {
  Session session = Open();
  Lead leader = Campaign(session, {.value = "zero"});
  SetFate<Proclaim>(Fate::kTimeOut);
  Captured<absl::Status> first;
  leader->Proclaim("one", absl::Seconds(1), first.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return first.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(first->code(), absl::StatusCode::kDeadlineExceeded);
  Captured<absl::Status> second;
  leader->Proclaim("two", absl::Seconds(1), second.Callback());
  ASSERT_TRUE(second.ready());
  EXPECT_EQ(second->code(), absl::StatusCode::kUnavailable);
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Describe().leader.value, "one");
  Captured<absl::Status> third;
  leader->Proclaim("three", absl::Seconds(1), third.Callback());
  ASSERT_TRUE(third.ready());
  EXPECT_OK(*third);
  EXPECT_EQ(Describe().leader.value, "three");
}

// The successor may lead before the answer arrives. Two leaders must never be valid at once.
TEST_F(ElectionTest, E1_HandOverInvalidatesTheLeaderBeforeTheAnswer) {
  Session session = Open();
  Lead leader = Campaign(session);
  Captured<Lead> next;
  rival_.election("e").Campaign({}, next.Callback());
  SetFateOfFirst<HandOver>(1, Fate::kHoldReply);
  Captured<absl::Status> handed;
  leader->HandOver(Describe().candidates.at(0), absl::Seconds(5), handed.Callback());
  ASSERT_TRUE(next.ready());
  EXPECT_TRUE((*next)->Valid());
  EXPECT_FALSE(handed.ready());
  EXPECT_FALSE(leader->Valid());
  net_->Release();
  ASSERT_TRUE(handed.ready());
  EXPECT_OK(*handed);
  EXPECT_FALSE(leader->Valid());
  *leader = Leadership();
  EXPECT_EQ(net_->Count<Resign>(), 0u) << "there was nothing left to resign";
  EXPECT_TRUE((*next)->Valid());
}

TEST_F(ElectionTest, E5_SessionLossAfterAHandOverDoesNotFireLost) {
  Session session = Open();
  Lead leader = Campaign(session);
  const std::stop_token lost = leader->lost();
  Captured<Lead> next;
  rival_.election("e").Campaign({}, next.Callback());
  Captured<absl::Status> handed;
  leader->HandOver(Describe().candidates.at(0), absl::Seconds(5), handed.Callback());
  EXPECT_OK(*handed);
  EXPECT_EQ(leader->term(), 0u) << "a released handle is empty";
  CutOff();
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(session.state(), SessionState::kExpired);
  EXPECT_FALSE(lost.stop_requested());
}

TEST_F(ElectionTest, LeadershipStatusIsOkUntilResign) {
  Lead leader = Campaign(client_);
  EXPECT_EQ(leader->status(), absl::OkStatus());
  ASSERT_OK(leader->Resign());
  EXPECT_THAT(leader->status().ToString(), ::testing::HasSubstr("this handle is empty"));
}

// The leader becomes valid again only after the cluster has refused the hand-over.
TEST_F(ElectionTest, TimedOutHandOverKeepsTheLeaderInvalidUntilTheClusterRefusesIt) {
  Session session = Open();
  Lead leader = Campaign(session);
  Captured<Lead> next;
  std::stop_source stop;
  rival_.election("e").Campaign({.cancel = stop.get_token()}, next.Callback());
  const Candidate candidate = Describe().candidates.at(0);
  SetFate<HandOver>(Fate::kTimeOut);
  Captured<absl::Status> handed;
  leader->HandOver(candidate, absl::Seconds(1), handed.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return handed.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(handed->code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_FALSE(leader->Valid());
  Captured<absl::Status> again;
  leader->HandOver(candidate, absl::Seconds(1), again.Callback());
  EXPECT_EQ(again->code(), absl::StatusCode::kFailedPrecondition);
  stop.request_stop();  // the candidate withdraws, so the hand-over will be refused
  Heal();
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(leader->Valid());
  EXPECT_EQ(Describe().leader.token, leader->term());
}

TEST_F(ElectionTest, RefusedHandOverResignsIfTheLeadershipWasDestroyed) {
  Session session = Open();
  Lead leader = Campaign(session);
  Captured<Lead> next;
  std::stop_source stop;
  rival_.election("e").Campaign({.cancel = stop.get_token()}, next.Callback());
  const Candidate candidate = Describe().candidates.at(0);
  stop.request_stop();
  SetFateOfFirst<HandOver>(1, Fate::kHold);
  Captured<absl::Status> handed;
  leader->HandOver(candidate, absl::Seconds(5), handed.Callback());
  *leader = Leadership();
  EXPECT_EQ(net_->Count<Resign>(), 0u);
  EXPECT_NE(Describe().leader.session, 0u);
  net_->Release();
  EXPECT_EQ(handed->code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(net_->Count<Resign>(), 1u);
  EXPECT_EQ(Describe().leader.session, 0u);
}

TEST_F(ElectionTest, HandOverRefusedByTheBackendKeepsTheLeaderValid) {
  Session session = Open();
  Lead leader = Campaign(session);
  SetFate<HandOver>(Fate::kRefuse);
  Captured<absl::Status> handed;
  leader->HandOver(Candidate(), absl::Seconds(5), handed.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return handed.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(handed->code(), absl::StatusCode::kUnimplemented);
  EXPECT_TRUE(leader->Valid());
}

TEST_F(ElectionTest, ValueReturnsTheLastProclaimedValue) {
  Session session = Open();
  Lead leader = Campaign(session, {.value = "zero"});
  EXPECT_EQ(leader->value(), "zero");
  Captured<absl::Status> proclaimed;
  leader->Proclaim("one", absl::Seconds(1), proclaimed.Callback());
  EXPECT_OK(*proclaimed);
  EXPECT_EQ(leader->value(), "one");
  Leadership& self = *leader;
  *leader = std::move(self);
  EXPECT_TRUE(leader->Valid()) << "self-move keeps the leadership";
  EXPECT_EQ(Leadership().value(), "");
}

// E4: two replies to the campaign are lost, as in two quick reconnects, and the grant event is
// delayed.
TEST_F(ElectionTest, E4_CampaignResentAfterTwoLostRepliesWinsExactlyOnce) {
  Lead first = Campaign(rival_);
  Session session = Open();
  SetFateOfFirst<tenure::Campaign>(2, Fate::kLoseReply);
  int called = 0;
  Leadership kept;
  session.election("e").Campaign({}, [&](Lead lead) {
    ++called;
    ASSERT_OK(lead);
    kept = *std::move(lead);
  });
  net_->hold_events = true;
  *first = Leadership();
  net_->ReleaseEvents();
  world_.RunFor(absl::Seconds(3));
  EXPECT_EQ(called, 1);
  EXPECT_TRUE(kept.Valid());
  EXPECT_EQ(Describe().leader.token, kept.term());
  EXPECT_EQ(Describe().waiting, 0u) << "no duplicate campaign is queued";
}

// E2: the resignation is resent after the same session has won the election again.
TEST_F(ElectionTest, E2_ResentResignationDoesNotEndALaterLeadership) {
  Session session = Open();
  Lead first = Campaign(session);
  SetFateOfFirst<Resign>(1, Fate::kLoseReply);
  Captured<absl::Status> resigned;
  first->Resign(absl::Seconds(5), resigned.Callback());
  const Lead second = Campaign(session);
  ASSERT_OK(second);
  ASSERT_TRUE(world_.RunUntil([&] { return resigned.ready(); }, absl::Seconds(6)));
  EXPECT_OK(*resigned);
  EXPECT_EQ(net_->Count<Resign>(), 2u);
  EXPECT_TRUE(second->Valid());
  EXPECT_EQ(Describe().leader.token, second->term());
}

TEST_F(ElectionTest, LeadershipGrantedAfterTheCampaignHasFailedIsResignedAutomatically) {
  server_.SetClockDrift(tenure::testing::Clock::kBoottime, -0.005);
  server_.SetClockDrift(tenure::testing::Clock::kMonotonicRaw, -0.005);
  Lead leader = Campaign(rival_);
  Session session = Open();
  net_->hold_events = true;
  SetFate<CancelWait>(Fate::kHold);
  Captured<Lead> late;
  session.election("e").Campaign({.wait = absl::Seconds(2)}, late.Callback());
  world_.RunFor(absl::Seconds(2));
  *leader = Leadership();  // the cluster elects the candidate that has timed out
  world_.RunFor(kCancelTimeout);
  EXPECT_NE(Describe().leader.session, 0u);
  Heal();
  net_->ReleaseEvents();
  EXPECT_EQ(net_->Count<Resign>(), 1u);
  EXPECT_EQ(Describe().leader.session, 0u);
  net_->Release();  // delivers the held CancelWait
  EXPECT_FALSE(late->ok());
}

// An observer on the implicit session continues on the next implicit session.
TEST_F(ElectionTest, ObserverSurvivesTheLossOfAnImplicitSessionButNotOfAnExplicitOne) {
  Observer observer = client_.election("e").Observe();
  const absl::StatusOr<News> first = Next(observer);
  ASSERT_OK(first);
  EXPECT_TRUE(first->initial);
  Captured<absl::StatusOr<News>> waiting;
  observer.Next(absl::InfiniteDuration(), waiting.Callback());
  CutOff();
  world_.RunFor(absl::Seconds(20));
  EXPECT_FALSE(waiting.ready());
  Lead leader = Campaign(rival_, {.value = "a"});
  Heal();
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Minutes(1)));
  ASSERT_OK(*waiting);
  EXPECT_EQ((*waiting)->change.kind, ChangeKind::kGranted);
  EXPECT_EQ((*waiting)->holder.value, "a");
  EXPECT_FALSE((*waiting)->gap);
  // An observer on an explicit session fails when that session is lost.
  Session session = Open();
  Observer own = session.election("e").Observe();
  ASSERT_OK(Next(own));
  Captured<absl::StatusOr<News>> ended;
  own.Next(absl::InfiniteDuration(), ended.Callback());
  CutOff();
  ASSERT_TRUE(world_.RunUntil([&] { return ended.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(ended->status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(ElectionTest, CallbackOfARefusedConcurrentObserverNextMayCallNextWithoutDeadlock) {
  Observer observer = client_.election("e").Observe();
  ASSERT_OK(Next(observer));
  Captured<absl::StatusOr<News>> waiting, third;
  observer.Next(absl::InfiniteDuration(), waiting.Callback());
  observer.Next(absl::ZeroDuration(), [&](const absl::StatusOr<News>&) {
    observer.Next(absl::ZeroDuration(), third.Callback());
  });
  ASSERT_TRUE(world_.RunUntil([&] { return third.ready(); }, absl::Seconds(1)));
  EXPECT_EQ(third->status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(ElectionTest, ObserverNextTimesOutOnTimeAndMissesNoLaterChange) {
  Observer observer = client_.election("e").Observe();
  ASSERT_OK(Next(observer));
  const Instant start = node_.loop().Now();
  EXPECT_EQ(Next(observer, absl::Seconds(3)).status().code(), absl::StatusCode::kAborted);
  EXPECT_EQ(node_.loop().Now().HolderElapsedNs(start), 3'000'000'000);
  // The next change goes to the next call, not to the wait that timed out.
  const Lead leader = Campaign(rival_, {.value = "a"});
  const absl::StatusOr<News> news = Next(observer);
  ASSERT_OK(news);
  EXPECT_EQ(news->holder.value, "a");
}

// The cluster has ended the implicit session, and the client has not noticed yet.
TEST_F(ElectionTest, ObserverNextWithZeroWaitStillWorksAfterTheImplicitSessionExpired) {
  Observer observer = client_.election("e").Observe();
  ASSERT_OK(Next(observer));
  net_->hold_events = true;
  node_.Pause();
  world_.RunFor(absl::Seconds(20));
  node_.Resume();
  Captured<absl::StatusOr<News>> none;
  observer.Next(absl::ZeroDuration(), none.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return none.ready(); }, absl::Minutes(1)));
  EXPECT_EQ(none->status().code(), absl::StatusCode::kAborted) << none->status();
  const Lead leader = Campaign(rival_, {.value = "a"});
  const absl::StatusOr<News> news = Next(observer, absl::ZeroDuration());
  ASSERT_OK(news);
  EXPECT_EQ(news->holder.value, "a");
}

// Run() retries after transient errors, including the loss of the implicit session.
TEST_F(ElectionTest, E4_CallbackRunCampaignsAgainAfterSessionLossAndAfterResigning) {
  Lead rival = Campaign(rival_);
  ASSERT_OK(rival);
  std::stop_source stop;
  std::vector<Leadership> terms;
  std::vector<Election::Again> again;
  Captured<absl::Status> ran;
  client_.election("e").Run(
      {.cancel = stop.get_token()},
      [&](Leadership leadership, Election::Again then) {
        terms.push_back(std::move(leadership));
        again.push_back(std::move(then));
      },
      ran.Callback());
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(net_->Count<tenure::Campaign>(), 1u);
  CutOff();
  world_.RunFor(absl::Minutes(1));  // the session expires meanwhile
  EXPECT_FALSE(ran.ready());
  EXPECT_TRUE(terms.empty());
  Heal();
  rival = Leadership();
  ASSERT_TRUE(world_.RunUntil([&] { return terms.size() == 1; }, absl::Seconds(20)));
  EXPECT_TRUE(terms[0].Valid());
  const std::size_t campaigns = net_->Count<tenure::Campaign>();
  EXPECT_GT(campaigns, 1u);
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(net_->Count<tenure::Campaign>(), campaigns)
      << "no new campaign starts while the leadership lasts";
  terms[0] = Leadership();
  again.clear();
  ASSERT_TRUE(world_.RunUntil([&] { return terms.size() == 2; }, absl::Seconds(20)));
  // After a stop request, Run() ends only when the current leadership ends.
  stop.request_stop();
  world_.RunFor(absl::Seconds(5));
  EXPECT_FALSE(ran.ready());
  terms.clear();
  std::move(again[0])();
  ASSERT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Seconds(1)));
  EXPECT_OK(*ran);
}

// A stop request ends Run() at any point of a campaign, also while the cluster does not answer.
TEST_F(ElectionTest, CallbackRunEndsOnStopOrOnAPermanentError) {
  const Lead rival = Campaign(rival_);
  const auto nothing = [](const Leadership&, const Election::Again&) {};
  for (const bool answers : {true, false}) {
    for (int ms = 0; ms < 3'000; ms += 37) {
      Heal();
      Session session = Open();
      if (!answers) SetFateOfFirst<tenure::Campaign>(1'000, Fate::kLoseRequest);
      std::stop_source stop;
      Captured<absl::Status> ran;
      session.election("e").Run({.cancel = stop.get_token()}, nothing, ran.Callback());
      world_.RunFor(absl::Milliseconds(ms));
      EXPECT_FALSE(ran.ready()) << *ran;
      stop.request_stop();
      ASSERT_TRUE(world_.RunUntil([&] { return ran.ready(); }, absl::Milliseconds(10))) << ms;
      EXPECT_OK(*ran);
    }
  }
  Heal();
  // Run() returns permanent errors: the wait timed out, or the explicit session has ended.
  Session session = Open();
  Captured<absl::Status> waited;
  session.election("e").Run({.wait = absl::Seconds(1)}, nothing, waited.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return waited.ready(); }, absl::Seconds(10)));
  EXPECT_EQ(waited->code(), absl::StatusCode::kAborted) << *waited;
  session.Close(absl::Seconds(1), [](const absl::Status&) {});
  world_.RunFor(absl::Seconds(1));
  Captured<absl::Status> over;
  session.election("e").Run({}, nothing, over.Callback());
  ASSERT_TRUE(world_.RunUntil([&] { return over.ready(); }, absl::Seconds(10)));
  EXPECT_EQ(over->code(), absl::StatusCode::kFailedPrecondition) << *over;
}

TEST_F(ElectionTest, ObserverNextTimesOutAtItsOriginalDeadlineAfterASessionLoss) {
  Observer observer = client_.election("e").Observe();
  ASSERT_OK(Next(observer));
  Captured<absl::StatusOr<News>> waiting;
  observer.Next(absl::Seconds(60), waiting.Callback());
  CutOff();
  world_.RunFor(absl::Seconds(20));
  Heal();
  world_.RunFor(absl::Seconds(39));
  EXPECT_FALSE(waiting.ready());
  ASSERT_TRUE(world_.RunUntil([&] { return waiting.ready(); }, absl::Seconds(2)));
  EXPECT_EQ(waiting->status().code(), absl::StatusCode::kAborted);
}

TEST_F(ElectionTest, BlockingRunRetriesItsCampaignUntilAnOutageEnds) {
  CutOff();
  world_.After(absl::Seconds(3), [&] { Heal(); });
  std::stop_source stop;
  EXPECT_EQ(client_.election("e").Run({.wait = absl::Seconds(1), .cancel = stop.get_token()},
                                      [&](Leadership&) { stop.request_stop(); }),
            absl::OkStatus());
  EXPECT_TRUE(stop.stop_requested()) << "the leader function must have run";
}

TEST_F(ElectionTest, LeadershipRevokedDuringItsHandOverStaysInvalid) {
  Lead leader = Campaign(client_);
  Captured<Lead> next;
  rival_.election("e").Campaign({}, next.Callback());
  SetFate<HandOver>(Fate::kHold);
  Captured<absl::Status> handed;
  leader->HandOver(Describe().candidates.at(0), absl::Seconds(5), handed.Callback());
  EXPECT_EQ(leader->status().code(), absl::StatusCode::kFailedPrecondition);
  net_->hold_events = true;
  ASSERT_EQ(rival_.BreakLeadership("e", leader->term(), "stuck"), absl::OkStatus());
  net_->Release();
  ASSERT_TRUE(handed.ready());
  EXPECT_EQ(handed->code(), absl::StatusCode::kNotFound);
  EXPECT_FALSE(leader->Valid());
}

}  // namespace
}  // namespace tenure::client_internal
