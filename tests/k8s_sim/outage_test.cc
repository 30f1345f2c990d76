// Time limits, retries and reports while the control plane fails.
#include "gmock/gmock.h"
#include "tenure/elector.h"
#include "tests/k8s_sim/k8s_backend.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"

namespace tenure::k8s {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using for_testing::FailsWith;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class K8sOutage : public K8sBackend {
 protected:
  ElectorOptions Reporting() {
    return {.on_error = [this](const absl::Status& error) { errors_.push_back(error.ToString()); }};
  }

  static constexpr Fate kForbidden{.refusal = 403,
                                   .body = R"({"message": "User cannot get resource"})"};
  static constexpr Fate kDown{.refusal = 503, .body = R"({"message": "down"})"};
  std::vector<std::string> errors_;
};

TEST_F(K8sOutage, NewWaitOutlastsAServerThatStartsAgainAndAgain) {
  Let("a", "", kForbidden);
  const auto term = Campaign(a_);
  for (const Fate& fate : {kDown, kForbidden, kDown, kForbidden, Fate()}) {
    Let("a", "", fate);
    world_.RunFor(Seconds(4));
    EXPECT_THAT(a_.backend()->Trouble().message(), ::testing::Not(HasSubstr("Role")));
  }
  EXPECT_OK(*term);
}

TEST_F(K8sOutage, WrongRoleEndsAWaitOfAnyLength) {
  server_.script = [](const Sent&) { return kForbidden; };
  for (const char* const wait : {"0", "200ms", "3s", "inf"}) {
    LockOptions options;
    ASSERT_TRUE(absl::ParseDuration(wait, &options.wait));
    EXPECT_THAT(a_.mutex(wait).Lock(options), FailsWith(kDenied, "allow `get`"));
  }
}

TEST_F(K8sOutage, HolderNeedsNoRightToWatch) {
  Let("a", "watch", kForbidden);
  const auto term = Campaign(a_);
  world_.RunFor(Seconds(20));
  TakeRequests();
  world_.RunFor(Seconds(20));
  EXPECT_OK((*term)->status());
  EXPECT_THAT(TakeRequests(), ::testing::Each("a put"));
}

TEST_F(K8sOutage, SlowWritesElectALongTtlAndAreReportedToAShortOne) {
  server_.script = [](const Sent& sent) {
    return sent.verb == "put" ? Fate{.there = Seconds(10)} : Fate();
  };
  const Elector hasty(a_, "other", Reporting());
  const auto term = Campaign(server_.Connect(world_.AddNode("c"), Seconds(60)));
  world_.RunFor(Seconds(10));
  EXPECT_THAT(errors_, Contains(HasSubstr("raise the TTL")));
  world_.RunFor(Seconds(30));
  ASSERT_OK(*term);
  TakeRequests();
  world_.RunFor(Seconds(200));
  EXPECT_OK((*term)->status());
  std::erase_if(server_.log, [](const Sent& sent) { return sent.client != "c"; });
  EXPECT_TRUE(std::ranges::adjacent_find(server_.log, {}, &Sent::body) == server_.log.end())
      << "a server that is always slow gets no copies";
}

// `tenure elect` ends its command when a quarter of the TTL is left.
TEST_F(K8sOutage, DeadConnectionsAtAnyMomentLeaveAQuarterOfTheTtl) {
  const Session session = *a_.OpenSession({.ttl = Seconds(10)});
  const absl::StatusOr<Leadership> term = session.election("e").Campaign();
  for (const int after_write_ms : {1, 3, 1000}) {
    for (const char* const spare : {"1", "2", "3", "4"})
      a_.election(spare).Leader(Seconds(5), [](const auto&) {});
    ASSERT_TRUE(world_.RunUntil([&] { return std::ranges::count(TakeRequests(), "a put") > 0; },
                                Seconds(4)));
    ASSERT_TRUE(world_.RunUntil([&] { return std::ranges::count(TakeRequests(), "a put") > 0; },
                                Seconds(4)));
    world_.RunFor(Milliseconds(after_write_ms));
    server_.DropConnections("a");
    ASSERT_FALSE(world_.RunUntil([&] { return session.remaining() < Seconds(2.5); }, Seconds(30)));
  }
}

TEST_F(K8sOutage, HolderOutlastsAnyAnswersWithinTwoFifthsOfItsTtl) {
  const auto term = Campaign(a_);
  server_.script = [this](const Sent&) {
    const absl::Duration delay = Milliseconds(1 + 795 * world_.RandomBelow(4));
    return world_.Chance(0.5) ? Fate{.there = delay} : Fate{.back = delay};
  };
  for (int i = 0; i < 500; ++i) {
    a_.election("e").Leader(Seconds(5), [](const auto&) {});
    if (i % 7 == 0) server_.ExpireWatches();
    world_.RunFor(Milliseconds(2700));
    ASSERT_OK((*term)->status()) << i;
  }
}

TEST_F(K8sOutage, EachCauseIsReportedOnceAndALostRaceNever) {
  ASSERT_OK(a_.election("e").Campaign()->Resign());
  Let("b", "put", {.there = Milliseconds(500)});
  const Elector loser(b_, "e", Reporting());
  const auto winner = Campaign(a_);
  world_.RunFor(Seconds(20));
  ASSERT_OK(*winner);
  *winner = Leadership();
  for (const Fate& fate : {kDown, Fate{.refusal = 401}}) {
    Let("b", "put", fate);
    world_.RunFor(Seconds(20));
  }
  EXPECT_THAT(errors_, ElementsAre(HasSubstr("503"), HasSubstr("401")));
}

TEST_F(K8sOutage, WaitThatEndsInAnOutageDoesNotBlameTheHolder) {
  const auto first = Campaign(a_), second = Campaign(b_, {.wait = Seconds(4)});
  Let("b", "", kDown);
  server_.ExpireWatches();
  world_.RunFor(Seconds(7));
  EXPECT_THAT(*second, FailsWith(absl::StatusCode::kUnavailable, "503"));
}

TEST_F(K8sOutage, CacheFromBeforeARestoreNeitherBlocksNorEndsATerm) {
  const auto first = Campaign(a_);
  server_.Backup();
  *first = Leadership();
  const auto second = Campaign(b_);
  world_.RunFor(Seconds(100));
  Let("b", "", kLost);
  world_.RunFor(Seconds(1));
  server_.Restore();
  const auto third = Campaign(Connect("c"));
  ASSERT_TRUE(world_.RunUntil([&] { return third->ok(); }, Seconds(7)));
  server_.ExpireWatches();
  world_.RunFor(Seconds(200));
  EXPECT_OK((*third)->status());
}

}  // namespace
}  // namespace tenure::k8s
