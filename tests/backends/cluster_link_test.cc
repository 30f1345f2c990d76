// How a client finds a member, and when it switches to another. The members are scripted, on
// virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tenure/session.h"
#include "tests/backends/remote_backend_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

class ClusterLinkTest : public RemoteBackendTest {
 protected:
  using Outcome = std::optional<absl::StatusOr<Reply>>;

  void Acquire(Outcome* outcome) {
    Call(AcquireLock{.name = "x"}, outcome, {.timeout = absl::Minutes(10)});
  }
  // Waits until the client connects to `address`. Answers its greeting as `member`, and names
  // `leader` as the leader.
  FakeLink* GreetAs(const std::string& address, const std::string& member,
                    const std::string& leader) {
    FakeLink* const link = AwaitLink(address);
    Greet(link, ViewOf(member, leader));
    return link;
  }
  // Sends a renewal to the leader, member a. The renewal is never resent, so it fails if the client
  // drops that connection.
  FakeLink* Renew() {
    Call(RenewSession{.attempt = 1}, &outcome_, {.timeout = absl::Minutes(10), .retry = false});
    return GreetAs("a:1", "a", "a");
  }
  // Waits for a ping of the leader through `link`, and answers it and the greeting before it.
  void AnswerPing(FakeLink* link, Refusal refusal = Refusal::kNone,
                  std::optional<ClusterView> view = {}) {
    ASSERT_TRUE(world_.RunUntil([&] { return !link->leader_pings.empty(); }, absl::Seconds(2)));
    link->leader_pings.clear();
    ClientReply greeting{.id = kGreetingId};
    if (view.has_value()) greeting.view = std::make_shared<ClusterView>(*std::move(view));
    Send(link,
         {.replies = {greeting, {.id = kLeaderPingId, .refusal = refusal, .message = "why"}}});
  }
  // The leader c does not answer, so the client sends its request through a.
  FakeLink* ForwardThroughA() {
    FakeLink* const link = GreetAs("a:1", "a", "c");
    AnswerPing(link);
    EXPECT_TRUE(world_.RunUntil([&] { return !link->sent.empty(); }, absl::Seconds(1)));
    EXPECT_TRUE(link->sent.at(0).forward);
    return link;
  }
  void ExpectServedOn(FakeLink* link) {
    ASSERT_FALSE(link->sent.empty());
    Answer(link, link->sent.back(), 7);
    ASSERT_TRUE(outcome_.has_value());
    EXPECT_OK(*outcome_);
  }
  void TearDown() override {
    backend_->Shutdown();
    Settle();
  }

  Outcome outcome_;
};

TEST_F(ClusterLinkTest, SlowConnectionAttemptStaysOpenAndIsUsedWhenItAnswers) {
  Acquire(&outcome_);
  FakeLink* const first = AwaitLink("a:1");
  world_.RunFor(absl::Seconds(4));
  ASSERT_EQ(links_.front(), first);
  Greet(first, ViewOf("a", "a"));
  EXPECT_EQ(links_.size(), 1u) << "the other connection attempts are closed";
  ExpectServedOn(first);
}

TEST_F(ClusterLinkTest, ConnectTimeoutsGrowAndOpenAttemptsStayFewWhileNoMemberAnswers) {
  Acquire(&outcome_);
  EXPECT_EQ(AwaitLink("a:1")->sink->timeout_factor(), 1);
  world_.RunFor(absl::Minutes(3));
  EXPECT_GE(links_.back()->sink->timeout_factor(), 8);
  EXPECT_LE(links_.size(), 12u);
}

// Found by tenure_sim: the client mistook the address of a member that was not added yet for a load
// balancer, and never tried the other members again.
TEST_F(ClusterLinkTest, ClientMovesOnFromEndpointThatIsNotAMemberYet) {
  MakeBackend({.endpoints = {"a:1", "d:1"}});
  Acquire(&outcome_);
  Close(GreetAs("a:1", "a", "a"), absl::UnavailableError("reset"));
  FakeLink* const outsider = AwaitLink("d:1");
  Greet(outsider, {.member = "d"});
  EXPECT_TRUE(outsider->sent.empty());
  ASSERT_TRUE(world_.RunUntil([&] { return links_.back() != outsider; }, absl::Seconds(5)));
  EXPECT_NE(links_.back()->address, "d:1");
}

// The client reaches b before the election has ended.
TEST_F(ClusterLinkTest, ClientRetriesWithinFiveMillisecondsAfterItsLeaderStepsDown) {
  for (const std::string hint : {"a:1", ""}) {
    SCOPED_TRACE(hint);
    MakeBackend({});
    Acquire(&outcome_);
    FakeLink* const leader = GreetAs("a:1", "a", "a");
    Refuse(leader, leader->sent.at(0), Refusal::kNotLeader, hint);
    FakeLink* const follower = AwaitLink("b:1");
    Greet(follower, {.member = "b", .cluster = kOwnCluster});
    ASSERT_TRUE(world_.RunUntil([&] { return LinkTo("c:1") != nullptr; }, absl::Milliseconds(4)));
    ExpectServedOn(GreetAs("c:1", "c", "c"));
  }
}

TEST_F(ClusterLinkTest, ClientStaysConnectedToSlowLeaderThatAnswersPings) {
  FakeLink* const link = Renew();
  for (std::size_t answered = 1; answered < 20; ++answered) {
    ASSERT_TRUE(
        world_.RunUntil([&] { return link->greetings.size() > answered; }, absl::Seconds(1)));
    Send(link, {.replies = {{.id = kGreetingId}}});
    ASSERT_EQ(links_.size(), 1u);
  }
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, ClientStaysConnectedWhileLongAnswerArrivesSlowly) {
  FakeLink* const link = Renew();
  for (int part = 0; part < 50; ++part) {
    link->bytes += 1500;
    world_.RunFor(absl::Milliseconds(500));
    ASSERT_EQ(links_.size(), 1u);
  }
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, ClientStaysConnectedToSilentMemberWhileNoOtherAnswers) {
  FakeLink* const link = Renew();
  world_.RunFor(absl::Seconds(20));
  ExpectServedOn(link);
  world_.RunFor(absl::Minutes(2));  // the dials time out
  EXPECT_EQ(links_.size(), 1u);
}

TEST_F(ClusterLinkTest,
       ClientReconnectsToSameSilentLeaderEverMoreSlowlyButSwitchesToNewLeaderAtOnce) {
  Acquire(&outcome_);
  FakeLink* link = GreetAs("a:1", "a", "a");
  // Each new connection finds the same leader, which never answers the request.
  for (const int limit_s : {1, 2, 4}) {
    const absl::Duration since = world_.now();
    ASSERT_TRUE(world_.RunUntil([&] { return LinkTo("a:1") != link; }, absl::Seconds(5)));
    link = GreetAs("a:1", "a", "a");
    ASSERT_TRUE(world_.RunUntil([&] { return !link->sent.empty(); }, absl::Seconds(5)));
    EXPECT_GT(world_.now() - since, 0.99 * absl::Seconds(limit_s));
  }
  ExpectServedOn(GreetAs("b:1", "b", "b"));
}

TEST_F(ClusterLinkTest, ClientReplacesEachOfManyDeadConnectionsAfterASecond) {
  MakeBackend({.endpoints = {"a:1"}});
  Acquire(&outcome_);
  FakeLink* link = GreetAs("a:1", "a", "a");
  for (int drop = 0; drop < 5; ++drop) {
    ASSERT_TRUE(world_.RunUntil([&] { return LinkTo("a:1") != link; }, absl::Seconds(2)));
    link = LinkTo("a:1");
    Greet(link, ViewOf("a", "a"));
    ASSERT_NO_FATAL_FAILURE(ExpectServedOn(link)) << drop;
    outcome_.reset();
    Acquire(&outcome_);
  }
}

TEST_F(ClusterLinkTest, MemberWithoutLeaderDoesNotReplaceSlowConnectionBeforeTheSilenceLimit) {
  Acquire(&outcome_);
  FakeLink* link = GreetAs("a:1", "a", "a");
  ASSERT_TRUE(world_.RunUntil([&] { return LinkTo("a:1") != link; }, absl::Seconds(2)));
  link = GreetAs("a:1", "a", "a");
  world_.RunFor(absl::Milliseconds(1500));
  ExpectServedOn(link);  // the second connection is slow too, so the limit stays at 2 s
  world_.RunFor(absl::Seconds(10));

  outcome_.reset();
  Acquire(&outcome_);
  AnswerPing(GreetAs("b:1", "b", ""), Refusal::kNotLeader);
  ASSERT_EQ(links_.front(), link);
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, EarlierPauseOfTheLeaderDoesNotDelayTheWayAroundABrokenLink) {
  FakeLink* const direct = Renew();
  world_.RunFor(absl::Seconds(5));
  ExpectServedOn(direct);
  world_.RunFor(absl::Seconds(10));
  outcome_.reset();
  Acquire(&outcome_);
  FakeLink* const follower = GreetAs("b:1", "b", "a");
  AnswerPing(follower);
  ExpectServedOn(follower);
}

TEST_F(ClusterLinkTest, OnlyAFollowerThroughWhichTheLeaderAnswersGetsRequests) {
  // Member a has lost the leader, or still hears it and is not heard.
  for (const std::string leader_of_a : {"", "c"}) {
    MakeBackend({});
    Acquire(&outcome_);
    FakeLink* const cut_off = GreetAs("a:1", "a", leader_of_a);
    FakeLink* const healthy = GreetAs("b:1", "b", "c");
    AnswerPing(cut_off, leader_of_a.empty() ? Refusal::kNotLeader : Refusal::kUncertain);
    world_.RunFor(absl::Seconds(2));
    EXPECT_TRUE(cut_off->sent.empty());
    AnswerPing(healthy);
    EXPECT_TRUE(healthy->sent.at(0).forward);
    ExpectServedOn(healthy);
  }
}

TEST_F(ClusterLinkTest, ForwardedClientWaitsForSlowLeaderThatAnswersPings) {
  Acquire(&outcome_);
  FakeLink* const link = ForwardThroughA();
  for (int ping = 0; ping < 20; ++ping) {
    AnswerPing(link);
    ASSERT_EQ(LinkTo("b:1"), nullptr);
  }
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, ClientReturnsToTheDirectWayUnlessThatIsSlow) {
  backend_->Listen(4, 10, std::make_shared<RecordingSink>());
  FakeLink* const link = ForwardThroughA();
  Send(link, {.replies = {{.id = link->sent.at(0).id}}});
  Close(AwaitLink("c:1"), absl::UnavailableError("timed out"));
  world_.RunFor(absl::Seconds(7));
  GreetAs("c:1", "c", "c");  // two seconds after its dial
  ASSERT_EQ(OnlyLink(), link);
  FakeLink* const direct = GreetAs("c:1", "c", "c");
  ASSERT_EQ(OnlyLink(), direct);
  EXPECT_FALSE(direct->sent.at(0).forward);

  // The link fails again at once.
  Close(direct, absl::UnavailableError("reset"));
  FakeLink* const follower = GreetAs("b:1", "b", "c");
  AnswerPing(follower);
  EXPECT_TRUE(world_.RunUntil([&] { return !follower->sent.empty(); }, absl::Seconds(1)));
}

TEST_F(ClusterLinkTest, RequestGoesThroughAFollowerIfTheDirectPathPassesOnlyGreetings) {
  Acquire(&outcome_);
  FakeLink* const direct = GreetAs("a:1", "a", "a");
  FakeLink* const follower = GreetAs("b:1", "b", "a");
  ASSERT_EQ(LinkTo("a:1"), direct) << "the follower has a head start";
  AnswerPing(follower);
  ASSERT_TRUE(GreetAs("a:1", "a", "a")->sent.empty());
  ExpectServedOn(follower);
}

TEST_F(ClusterLinkTest, ClientLeavesAWayWithLateAnswersOnlyIfASecondConnectionIsLateToo) {
  Acquire(&outcome_);
  FakeLink* const late = GreetAs("a:1", "a", "a");
  const auto send_old_answers_until = [&](const auto& done) {
    for (int i = 0; i < 100 && !world_.RunUntil(done, absl::Milliseconds(100)); ++i)
      Send(late, {.events = {Event(1, 1)}});
    return done();
  };
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(send_old_answers_until([&] { return links_.size() > 1; }));
    GreetAs("a:1", "a", "a");
    ASSERT_EQ(OnlyLink(), late);
  }
  ASSERT_TRUE(send_old_answers_until([&] { return LinkTo("b:1") != nullptr; }));
  FakeLink* const follower = GreetAs("b:1", "b", "a");
  Send(late, {.events = {Event(1, 1)}});
  ASSERT_EQ(LinkTo("b:1"), follower);
  AnswerPing(follower);
  ExpectServedOn(follower);
}

TEST_F(ClusterLinkTest, LateAnswerDoesNotUndoTheSearchForAFasterWay) {
  FakeLink* const slow = Renew();
  FakeLink* const follower = AwaitLink("b:1");
  ExpectServedOn(slow);
  ASSERT_EQ(LinkTo("b:1"), follower);
  Greet(follower, ViewOf("b", "a"));
  outcome_.reset();
  Acquire(&outcome_);
  AnswerPing(follower);
  ExpectServedOn(follower);
}

TEST_F(ClusterLinkTest, OnlyAHolderKeepsDialingFastWhileAllMembersAreDown) {
  Acquire(&outcome_);
  Outcome renewal;
  Call(RenewSession{.attempt = 1}, &renewal, {.timeout = absl::Seconds(6), .retry = false});
  RefuseDialsFor(absl::Seconds(3));
  EXPECT_GE(RefuseDialsFor(absl::Seconds(3)), 12);
  EXPECT_LE(RefuseDialsFor(absl::Seconds(20)), 20);
  Outcome release;
  Call(ReleaseLock{.name = "x"}, &release, {.timeout = absl::Seconds(2)});
  EXPECT_GE(RefuseDialsFor(absl::Seconds(3)), 8);
}

TEST_F(ClusterLinkTest, EventThatCannotBeReadCausesNoBusyLoop) {
  backend_->Listen(4, 10, std::make_shared<RecordingSink>());
  for (int dial = 0; dial < 30; ++dial) {
    ASSERT_TRUE(world_.RunUntil([&] { return !links_.empty(); }, absl::Seconds(5)));
    FakeLink* const link = AwaitConnected(links_.back()->address);
    Send(link, {.replies = {{.id = link->sent.at(0).id}}, .events = {"\xff"}});
  }
  EXPECT_GT(world_.now(), absl::Seconds(5));
}

TEST_F(ClusterLinkTest, ClientAsksForForwardingBehindLoadBalancerUntilItReachesLeaderDirectly) {
  MakeBackend({.endpoints = {"balancer:1"}});
  Acquire(&outcome_);
  FakeLink* link = GreetAs("balancer:1", "a", "c");
  AnswerPing(link);
  EXPECT_TRUE(link->sent.at(0).forward);
  AwaitLink("c:1");
  Refuse(link, link->sent[0], Refusal::kNotLeader, "b:1");
  link = GreetAs("balancer:1", "a", "b");
  AnswerPing(link);
  EXPECT_TRUE(link->sent.at(0).forward);

  link = GreetAs("b:1", "b", "b");
  EXPECT_EQ(links_.size(), 1u);
  EXPECT_FALSE(link->sent.at(0).forward);
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, MemberWithoutLeaderGivesItsReasonAndStatusAndLaterServesOnOneConnection) {
  Acquire(&outcome_);
  FakeLink* const link = GreetAs("a:1", "a", "");
  for (int ping = 0; ping < 20; ++ping) AnswerPing(link, Refusal::kNotLeader);
  OnLoop([&] { EXPECT_EQ(backend_->Trouble(), absl::UnavailableError("a:1: why")); });
  Outcome status;
  Call(GetStatus{}, &status);
  ASSERT_EQ(link->sent.size(), 1u);
  Answer(link, link->sent[0], 1);
  EXPECT_TRUE(status.has_value());
  AnswerPing(link, Refusal::kNone, ViewOf("a", "a"));
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, SuggestedLeaderIsUsedOnlyIfItLeadsTheClientsCluster) {
  Acquire(&outcome_);
  FakeLink* const hung = GreetAs("a:1", "a", "a");
  for (const ClusterView& wrong : {ViewOf("b", "a"), ViewOf("b", "b", kForeignCluster)}) {
    backend_->SuggestLeader("b:1");
    Greet(AwaitLink("b:1"), wrong);
    ASSERT_EQ(OnlyLink(), hung);
  }
  backend_->SuggestLeader("c:1");
  ExpectServedOn(GreetAs("c:1", "c", "c"));
  EXPECT_LT(world_.now(), absl::Milliseconds(100));
}

TEST_F(ClusterLinkTest, OpenConnectionToTheEarlierClusterEndsWhenTheClientTakesANewStart) {
  Acquire(&outcome_);
  AnswerPing(GreetAs("a:1", "a", ""), Refusal::kNotLeader);
  Greet(AwaitLink("b:1"), ViewOf("b", "", kForeignCluster));
  Greet(AwaitLink("c:1"), ViewOf("c", "", kForeignCluster));
  EXPECT_EQ(links_.front()->address, "c:1");
}

// Member a leads the client's cluster with only half of the voters. It answers requests for its
// status, and refuses all others.
class ShortHandedLeaderTest : public ClusterLinkTest {
 protected:
  // Plays the members for `time`, or until another cluster has got a request. Returns the link of
  // that request, or null. The members in `successors` are in that cluster, and the others are
  // down.
  FakeLink* Play(const std::set<std::string>& successors, absl::Duration time) {
    for (const absl::Duration end = world_.now() + time; world_.now() < end;) {
      if (world_.now() >= ask_at_) {  // as a client does to explain a long wait
        ask_at_ = world_.now() + absl::Seconds(1);
        Call(GetStatus{}, &status_, {.from_leader = true});
      }
      FakeLink* const link = links_.back();
      const std::string member = link->address.substr(0, 1);
      if (link == leader_) {
        AnswerAsLeader();
      } else if (!link->sent.empty()) {
        return link;
      } else if (++dials_; member == "a") {
        Greet(link, ViewOf("a", "a"));
      } else if (successors.contains(member)) {
        ClusterView view = ViewOf(member, member, kForeignCluster);
        for (raft::Server& each : view.members) each.id.name += suffix_of_names_;
        view.member = view.leader = member + suffix_of_names_;
        Greet(link, view);
      } else {
        Close(link, absl::UnavailableError("refused"));
      }
      world_.RunFor(absl::Milliseconds(10));
    }
    return nullptr;
  }
  void AnswerAsLeader() {
    if (!std::exchange(leader_->greetings, {}).empty())
      Send(leader_, {.replies = {{.id = kGreetingId}}});
    for (const ClientRequest& request : std::exchange(leader_->sent, {})) {
      if (request.kind == RequestKind::kRead) {
        Answer(leader_, request, 7);
      } else {
        Send(leader_, {.replies = {{.id = request.id,
                                    .refusal = Refusal::kOverloaded,
                                    .busy = Busy::kShortHanded}}});
      }
    }
  }
  void AcquireAndInsist() {
    outcome_.reset();
    Call(AcquireLock{.name = "x"}, &outcome_, {.timeout = absl::Minutes(10), .insist = true});
  }
  void BeginUnserved() {
    AcquireAndInsist();
    leader_ = GreetAs("a:1", "a", "a");
  }
  void BeginServed() {
    BeginUnserved();
    ExpectServedOn(leader_);
    leader_->sent.clear();
    AcquireAndInsist();
  }

  FakeLink* leader_ = nullptr;
  std::string suffix_of_names_;  // of the members of the other cluster
  int dials_ = 0;
  absl::Duration ask_at_;
  Outcome status_;
};

TEST_F(ShortHandedLeaderTest, NewClientGoesToASuccessorAtOneEndpoint) {
  BeginUnserved();
  FakeLink* const link = Play({"b"}, absl::Seconds(10));
  ASSERT_NE(link, nullptr);
  EXPECT_EQ(link->address, "b:1");
}

TEST_F(ShortHandedLeaderTest, NewClientIgnoresAStrangerThatHasOnlyTheAddressOfAMember) {
  suffix_of_names_ = "-of-another-team";
  BeginUnserved();
  EXPECT_EQ(Play({"b"}, absl::Seconds(10)), nullptr);
}

TEST_F(ShortHandedLeaderTest, ServedClientFollowsANewStartAtMostAddresses) {
  BeginServed();
  EXPECT_NE(Play({"b", "c"}, absl::Seconds(10)), nullptr);
}

TEST_F(ShortHandedLeaderTest, ServedClientIgnoresAStrangerAndKeepsItsConnectionAndDialsSeldom) {
  BeginServed();
  ASSERT_EQ(Play({"b"}, absl::Seconds(60)), nullptr);
  EXPECT_THAT(dials_, ::testing::AllOf(::testing::Gt(30), ::testing::Lt(75)));
  ASSERT_EQ(links_.front(), leader_);
  ASSERT_TRUE(world_.RunUntil([&] { return !leader_->sent.empty(); }, absl::Seconds(1)));
  ExpectServedOn(leader_);
}

TEST_F(ShortHandedLeaderTest, NewClientKeepsToTheLeaderOnceTheRefusalsHaveStopped) {
  Call(AcquireLock{.name = "x"}, &outcome_);
  leader_ = GreetAs("a:1", "a", "a");
  Play({}, absl::Seconds(5));
  ASSERT_TRUE(outcome_.has_value());
  dials_ = 0;
  EXPECT_EQ(Play({"b"}, absl::Seconds(10)), nullptr);
  EXPECT_EQ(dials_, 0);
}

TEST_F(ClusterLinkTest, MemberOfForeignClusterGetsNoRequest) {
  Acquire(&outcome_);
  Close(GreetAs("a:1", "a", "a"), absl::UnavailableError("gone"));
  Greet(AwaitLink("b:1"), ViewOf("b", "b", kForeignCluster));
  EXPECT_EQ(LinkTo("b:1"), nullptr);
  ExpectServedOn(GreetAs("c:1", "c", "c"));
}

// The refusal has no view, so the client cannot know which cluster that member belongs to.
TEST_F(ClusterLinkTest, ClientLeavesAnOverloadedMemberThatRefusesTheGreeting) {
  Acquire(&outcome_);
  Refuse(AwaitLink("a:1"), {.id = kGreetingId}, Refusal::kOverloaded);
  EXPECT_EQ(LinkTo("a:1"), nullptr);
  EXPECT_FALSE(outcome_.has_value());
  ExpectServedOn(GreetAs("b:1", "b", "b"));
}

TEST_F(ClusterLinkTest, ClientReconnectsToMemberThatItLearnedFromMemberList) {
  MakeBackend({.endpoints = {"a:1"}});
  Acquire(&outcome_);
  FakeLink* const link = GreetAs("a:1", "a", "a");
  ClusterView replaced = ViewOf("a", "a");
  replaced.members = {{{"x", 1}, "x:1"}};
  Greet(link, replaced);
  Close(link, absl::UnavailableError("gone"));
  replaced.member = replaced.leader = "x";
  replaced.leader_address = "x:1";
  FakeLink* const next = AwaitLink("x:1");
  Greet(next, replaced);
  ExpectServedOn(next);
}

TEST_F(ClusterLinkTest, StatusRequestIsSentOnlyToTheGivenEndpoint) {
  MakeBackend({.endpoints = {"a:1"}});
  Call(GetStatus{}, &outcome_, {.timeout = absl::Minutes(1)});
  Close(GreetAs("a:1", "a", "b"), absl::UnavailableError("gone"));
  EXPECT_FALSE(world_.RunUntil([&] { return LinkTo("b:1") != nullptr || LinkTo("c:1") != nullptr; },
                               absl::Seconds(20)));
  ExpectServedOn(GreetAs("a:1", "a", "b"));
}

TEST_F(ClusterLinkTest, RefusedClientCertificateFailsAcquireButReleaseKeepsRetrying) {
  Outcome release;
  Call(ReleaseLock{.name = "x"}, &release, {.timeout = absl::Minutes(1)});
  Acquire(&outcome_);
  for (const char* address : {"a:1", "b:1", "c:1", "a:1", "b:1", "c:1"}) {
    EXPECT_FALSE(outcome_.has_value());
    Close(AwaitLink(address), absl::PermissionDeniedError("it has expired"));
  }
  ASSERT_TRUE(outcome_.has_value());
  EXPECT_EQ(outcome_->status(), absl::PermissionDeniedError("it has expired"));
  FakeLink* const link = GreetAs("a:1", "a", "a");
  Answer(link, link->sent.at(0), 1);
  ASSERT_TRUE(release.has_value());
  EXPECT_OK(*release);
}

TEST_F(RemoteBackendTest, CloseOfALapsedSessionDialsSeldomAfterOneMoreTtlAndIsStillSent) {
  const absl::Duration ttl = absl::Seconds(10);
  Coordinator coordinator(backend_);
  absl::StatusOr<Session> session;
  coordinator.OpenSession({.ttl = ttl}, [&](auto opened) { session = std::move(opened); });
  FakeLink* link = AwaitConnected("a:1");
  const Reply opened = {.result =
                            SessionOpened{.session = 1, .ttl_ns = absl::ToInt64Nanoseconds(ttl)}};
  Send(link, {.replies = {{.id = link->sent.at(0).id, .reply = machine::EncodeReply(opened)}}});
  ASSERT_OK(session);
  RefuseDialsFor(ttl);
  EXPECT_GE(RefuseDialsFor(ttl - absl::Seconds(1)), 35);
  RefuseDialsFor(absl::Seconds(1));
  EXPECT_LE(RefuseDialsFor(absl::Seconds(30)), 31);

  ASSERT_TRUE(world_.RunUntil([&] { return !links_.empty(); }, absl::Seconds(1)));
  link = AwaitConnected(std::string(links_.front()->address));
  ASSERT_EQ(link->sent.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<CloseSession>(
      machine::DecodeCommand(link->sent[0].command)->operation));
  coordinator.backend()->Shutdown();
  Settle();
}

}  // namespace
}  // namespace tenure::backends
