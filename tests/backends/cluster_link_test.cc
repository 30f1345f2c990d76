// How a client finds a member, and when it switches to another. The members are scripted, on
// virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/backends/replicated_fixture.h"
#include "tests/support/status.h"

namespace tenure::backends {
namespace {

class ClusterLinkTest : public ReplicatedTest {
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
  ASSERT_FALSE(outsider->sent.empty());
  Refuse(outsider, outsider->sent.back(), Refusal::kNotLeader);
  ASSERT_TRUE(world_.RunUntil([&] { return !links_.empty(); }, absl::Seconds(5)));
  EXPECT_NE(links_.front()->address, "d:1");
}

// The client reaches b before the election has ended. The usual backoff would be 10 to 30 ms.
TEST_F(ClusterLinkTest, ClientRetriesWithinFiveMillisecondsAfterItsLeaderStepsDown) {
  for (const std::string hint : {"a:1", ""}) {
    SCOPED_TRACE(hint);
    MakeBackend({});
    Acquire(&outcome_);
    FakeLink* const leader = GreetAs("a:1", "a", "a");
    Refuse(leader, leader->sent.at(0), Refusal::kNotLeader, hint);
    FakeLink* const follower = AwaitLink("b:1");
    Greet(follower, {.member = "b", .cluster = kOwnCluster});
    Refuse(follower, follower->sent.at(0), Refusal::kNotLeader);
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
  EXPECT_EQ(links_.size(), 1u);
}

TEST_F(ClusterLinkTest,
       ClientReconnectsToSameSilentLeaderEverMoreSlowlyButSwitchesToNewLeaderAtOnce) {
  MakeBackend({.endpoints = {"a:1"}});
  Acquire(&outcome_);
  FakeLink* link = GreetAs("a:1", "a", "a");
  // Each new connection finds the same leader, which never answers the request. Returns how many
  // connections the client opened before it switched to one of them.
  const auto replace = [&] {
    int attempts = 0;
    do {
      EXPECT_TRUE(world_.RunUntil([&] { return LinkTo("a:1") != link; }, absl::Seconds(5)));
      Greet(LinkTo("a:1"), ViewOf("a", "a"));
    } while (++attempts < 20 && LinkTo("a:1")->sent.size() == 1 && links_.front() == link);
    link = LinkTo("a:1");
    return attempts;
  };
  EXPECT_EQ(replace(), 1);
  replace();
  replace();
  EXPECT_GT(replace(), 2);

  ASSERT_TRUE(world_.RunUntil([&] { return links_.size() > 1; }, absl::Seconds(2)));
  FakeLink* const next = links_.back();
  const std::string name = next->address.substr(0, 1);
  ASSERT_NE(name, "a");
  Greet(next, ViewOf(name, name));
  ExpectServedOn(next);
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
  FakeLink* const link = Renew();
  world_.RunFor(absl::Seconds(4));
  // A message after 4 s of silence raises the client's silence limit to 8 s.
  Send(link, {.events = {Event(1, 1)}});
  ASSERT_TRUE(world_.RunUntil([&] { return links_.size() > 1; }, absl::Seconds(2)));
  Greet(links_.back(), {.member = "not added yet"});
  ASSERT_EQ(links_.front(), link);
  ASSERT_FALSE(outcome_.has_value());
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, ClientAsksFollowerToForwardWhileLeaderIsUnreachable) {
  Acquire(&outcome_);
  // The leader c never answers. Each follower that the client tries answers the greeting and names
  // c, until the client sends one of them the request to forward.
  FakeLink* link = nullptr;
  for (int tries = 0; tries < 20 && link == nullptr; ++tries) {
    ASSERT_TRUE(world_.RunUntil([&] { return !links_.empty() && links_.back()->address != "c:1"; },
                                absl::Seconds(2)));
    Greet(links_.back(), ViewOf(links_.back()->address.substr(0, 1), "c"));
    if (!links_.empty() && !links_.back()->sent.empty()) link = links_.back();
  }
  ASSERT_NE(link, nullptr);
  EXPECT_TRUE(link->sent.at(0).forward);
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, ClientAsksForForwardingBehindLoadBalancerUntilItReachesLeaderDirectly) {
  MakeBackend({.endpoints = {"balancer:1"}});
  Acquire(&outcome_);
  FakeLink* link = GreetAs("balancer:1", "a", "c");
  EXPECT_TRUE(link->sent.at(0).forward);
  AwaitLink("c:1");
  Refuse(link, link->sent[0], Refusal::kNotLeader, "b:1");
  link = GreetAs("balancer:1", "a", "b");
  EXPECT_TRUE(link->sent.at(0).forward);

  link = GreetAs("b:1", "b", "b");
  EXPECT_EQ(links_.size(), 1u);
  EXPECT_FALSE(link->sent.at(0).forward);
  ExpectServedOn(link);
}

TEST_F(ClusterLinkTest, MemberOfForeignClusterGetsNoRequest) {
  Acquire(&outcome_);
  Close(GreetAs("a:1", "a", "a"), absl::UnavailableError("gone"));
  Greet(AwaitLink("b:1"), ViewOf("b", "b", kOtherCluster));
  EXPECT_EQ(LinkTo("b:1"), nullptr);
  ExpectServedOn(GreetAs("c:1", "c", "c"));
}

TEST_F(ClusterLinkTest, ClientChecksClusterIdByStatusIfOldMemberRefusesGreeting) {
  Acquire(&outcome_);
  Close(GreetAs("a:1", "a", "a"), absl::UnavailableError("gone"));
  const auto answer_as_of = [&](FakeLink* link, const ClusterId& cluster) {
    Refuse(link, {.id = kGreetingId}, Refusal::kInvalid);
    ASSERT_EQ(link->greetings.back(), RequestKind::kStatus);
    ClusterStatus status;
    status.cluster = cluster;
    Reply reply;
    reply.result = status;
    Send(link, {.replies = {{.id = kGreetingId, .reply = machine::EncodeReply(reply)}}});
  };
  answer_as_of(AwaitLink("b:1"), kOtherCluster);
  EXPECT_EQ(LinkTo("b:1"), nullptr);
  FakeLink* const own = AwaitLink("c:1");
  answer_as_of(own, kOwnCluster);
  ExpectServedOn(own);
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

}  // namespace
}  // namespace tenure::backends
