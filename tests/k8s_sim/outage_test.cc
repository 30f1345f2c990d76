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
  void AwaitPut(const std::string& who) {
    TakeRequests();
    ASSERT_TRUE(world_.RunUntil(
        [&] { return std::ranges::count(TakeRequests(), who + " put") > 0; }, Seconds(30)));
  }
  static bool Valid(const auto& term) { return term->ok() && (*term)->Valid(); }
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

// The session renews while the claim's answer travels, so it outlasts the Lease.
TEST_F(K8sOutage, ClaimWithALateAnswerIsNeverValidBesideTheNextHolder) {
  ASSERT_OK(a_.election("e").Campaign()->Resign());  // creates the Lease and the session
  Let("a", "put", {.back = Milliseconds(2500)});
  const auto late = Campaign(a_);
  Let("a", "", kLost);
  const auto next = Campaign(b_);
  ASSERT_FALSE(Valid(next));
  ASSERT_TRUE(world_.RunUntil([&] { return Valid(next); }, Seconds(30)));
  EXPECT_FALSE(Valid(late));
}

// `tenure elect` ends its command when a quarter of the TTL is left.
TEST_F(K8sOutage, DeadConnectionsAtAnyMomentLeaveAQuarterOfTheTtl) {
  const Session session = *a_.OpenSession({.ttl = Seconds(10)});
  const absl::StatusOr<Leadership> term = session.election("e").Campaign();
  for (const int after_write_ms : {1, 3, 1000}) {
    for (const char* const spare : {"1", "2", "3", "4"})
      a_.election(spare).Leader(Seconds(5), [](const auto&) {});
    AwaitPut("a");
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

TEST_F(K8sOutage, PauseThatAClaimsCopyGotDelaysNoRenewal) {
  ASSERT_OK(b_.election("e").Campaign()->Resign());
  server_.script = [count = 0](const Sent& sent) mutable {
    if (sent.verb != "put") return Fate();
    ++count;
    return count == 1   ? Fate{.there = Seconds(1)}
           : count == 2 ? Fate{.refusal = 429, .retry_after = Seconds(8)}
                        : Fate();
  };
  auto term = Campaign(a_);
  world_.RunFor(Seconds(1.2));
  ASSERT_TRUE(Valid(term));
  world_.RunFor(Seconds(10));
  EXPECT_OK((*term)->status());
}

TEST_F(K8sOutage, TwoBriefRefusalsEndNoWait) {
  auto first = Campaign(a_), waiter = Campaign(b_), third = Campaign(Connect("c"));
  Let("b", "put", kForbidden);
  *first = Leadership();
  world_.RunFor(Milliseconds(50));
  server_.script = nullptr;
  world_.RunFor(Seconds(12));
  ASSERT_TRUE(Valid(third));
  Let("b", "put", kForbidden);
  *third = Leadership();
  world_.RunFor(Milliseconds(50));
  server_.script = nullptr;
  world_.RunFor(Seconds(12));
  EXPECT_OK(*waiter);
}

TEST_F(K8sOutage, TroubleOfAnotherNameChangesNoTimeout) {
  auto term = Campaign(a_);
  const auto plain = b_.election("e").Campaign({.wait = Seconds(3)}).status();
  server_.script = [](const Sent& sent) {
    return sent.name == "f" && sent.verb == "put" ? kDown : Fate();
  };
  const Elector other(b_, "f", {});
  const auto got = b_.election("e").Campaign({.wait = Seconds(3)}).status();
  EXPECT_EQ(got.code(), plain.code()) << got;
}

TEST_F(K8sOutage, RefusalOfAnotherNameHidesNoOutage) {
  auto term = Campaign(a_);
  server_.script = [](const Sent& sent) { return sent.name == "d" ? kForbidden : Fate(); };
  const Elector other(b_, "d", {});
  auto waiter = Campaign(b_, {.wait = Seconds(20)});
  server_.script = [](const Sent& sent) {
    return sent.name == "d"                           ? kForbidden
           : sent.client == "b" && sent.verb == "put" ? kLost
                                                      : Fate();
  };
  std::vector<std::string> errors;
  const Elector mine(b_, "g",
                     {.on_error = [&](const absl::Status& e) { errors.push_back(e.ToString()); }});
  *term = Leadership();
  world_.RunFor(Seconds(30));
  EXPECT_TRUE(absl::IsUnavailable(waiter->status())) << waiter->status();
  EXPECT_THAT(errors, ::testing::Contains(::testing::HasSubstr("test/g")));
}

TEST_F(K8sOutage, FailureOfAFinishedReadChangesNoTimeout) {
  auto term = Campaign(server_.Connect(world_.AddNode("c"), Seconds(60)));
  auto waiter = Campaign(b_, {.wait = Seconds(15)});
  Let("b", "", kDown);
  (void)b_.election("e").Leader(Milliseconds(30));
  server_.script = nullptr;
  world_.RunFor(Seconds(18));
  EXPECT_FALSE(absl::IsUnavailable(waiter->status())) << waiter->status();
}

TEST_F(K8sOutage, OutageBetweenReadAndWatchDoesNotBlameTheHolder) {
  auto term = Campaign(a_);
  server_.script = [count = 0](const Sent& sent) mutable {
    return sent.client == "b" && count++ ? kDown : Fate();
  };
  const auto got = b_.election("e").Campaign({.wait = Seconds(30)}).status();
  EXPECT_TRUE(absl::IsUnavailable(got)) << got;
}

TEST_F(K8sOutage, RenewalsAfterARestoreRepeatNoRecord) {
  auto term = Campaign(a_);
  for (int i = 0; i < 30; ++i) ASSERT_OK((*term)->Proclaim("x"));
  auto waiter = Campaign(b_);
  AwaitPut("a");
  world_.RunFor(Milliseconds(100));
  server_.Backup();
  for (int i = 0; i < 3; ++i) AwaitPut("a");
  world_.RunFor(Milliseconds(100));
  server_.Restore();
  Let("b", "get", {.there = Milliseconds(100)});
  EXPECT_FALSE(world_.RunUntil([&] { return Valid(term) && Valid(waiter); }, Seconds(30)));
}

TEST_F(K8sOutage, HolderNoticesADeletionFromBeforeItsWatch) {
  Let("c", "watch", {.there = Milliseconds(200)});
  auto term = Campaign(server_.Connect(world_.AddNode("c"), Seconds(60)));
  server_.Delete("e");
  world_.RunFor(Seconds(1));
  EXPECT_FALSE(Valid(term));
}

TEST_F(K8sOutage, ReadShowsADeletionDespiteAnOlderEvent) {
  auto term = Campaign(a_);
  Let("b", "watch", {.back = Milliseconds(500)});
  auto waiter = Campaign(b_);
  AwaitPut("a");
  world_.RunFor(Milliseconds(400));
  server_.Delete("e");
  world_.RunFor(Milliseconds(20));
  ASSERT_FALSE(Connect("c").election("e").Leader()->has_value());
  Let("b", "get", {.back = Milliseconds(200)});
  EXPECT_FALSE(b_.election("e").Leader()->has_value());
}

TEST_F(K8sOutage, ManyOtherNamesEvictNoSightingOfAHolder) {
  auto term = Campaign(a_);
  ASSERT_TRUE(b_.election("e").Leader()->has_value());
  Let("a", "", kLost);
  server_.DropConnections("a");
  server_.Delete("e");
  for (int i = 0; i < 256; ++i) (void)b_.election(absl::StrCat("n", i)).Leader();
  auto waiter = Campaign(b_);
  EXPECT_FALSE(Valid(term) && Valid(waiter));
}

TEST_F(K8sOutage, ClaimAndProclaimOnASlowServerDelayNoRenewal) {
  Let("a", "put", {.there = Milliseconds(2300)});
  for (int phase = 0; phase < 20; ++phase) {
    const Session session = *a_.OpenSession({.ttl = Seconds(6)});
    world_.RunFor(Milliseconds(100) * phase);
    absl::StatusOr<Leadership> term = session.election(absl::StrCat(phase)).Campaign();
    ASSERT_OK(term) << phase;
    EXPECT_OK(term->Proclaim("x", Seconds(20))) << phase;
    world_.RunFor(Seconds(10));
    EXPECT_OK(term->status()) << phase;
  }
}

TEST_F(K8sOutage, DeletionOfALeaseOfADayCostsAMinute) {
  server_.Put("e", {{"metadata", {{"name", "e"}}},
                    {"spec", {{"holderIdentity", "x"}, {"leaseDurationSeconds", 86400}}}});
  const auto waiter = Campaign(b_);
  server_.Delete("e");
  world_.RunFor(Seconds(61));
  EXPECT_OK(*waiter);
}

TEST_F(K8sOutage, WaitBehindAQuietHolderNoticesAServerThatHangs) {
  const auto term = Campaign(server_.Connect(world_.AddNode("c"), Seconds(60)));
  const auto waiter = Campaign(b_, {.wait = Seconds(15)});
  Let("b", "", kLost);
  world_.RunFor(Seconds(18));
  EXPECT_THAT(*waiter, FailsWith(absl::StatusCode::kUnavailable, "slowly or not at all"));
}

TEST_F(K8sOutage, TryNamesSlowWrites) {
  Let("c", "put", {.there = Seconds(3)});
  const Coordinator client = server_.Connect(world_.AddNode("c"), Seconds(60));
  EXPECT_THAT(client.mutex("x").TryLock(), FailsWith(absl::StatusCode::kUnavailable, "webhooks"));
}

TEST_F(K8sOutage, BriefHoldOpensNoWatch) {
  ASSERT_OK(a_.mutex("x").TryLock());
  world_.RunFor(Seconds(1));
  EXPECT_THAT(TakeRequests(), ::testing::Not(Contains("a watch")));
}

}  // namespace
}  // namespace tenure::k8s
