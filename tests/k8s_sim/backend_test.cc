// What the backend sends, and what it makes of each answer.
#include <algorithm>
#include <cstdint>
#include <optional>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/elector.h"
#include "tenure/errors.h"
#include "tenure/scheduled_job.h"
#include "tenure/testing/backend_contract.h"
#include "tenure/work_group.h"
#include "tests/k8s_sim/go_candidate.h"
#include "tests/k8s_sim/k8s_backend.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"

namespace tenure::k8s {
namespace {

using absl::Milliseconds;
using absl::Seconds;
using for_testing::FailsWith;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(K8sBackend, KeepsTheContract) {
  int clients = 0;
  EXPECT_OK(for_testing::Summary(for_testing::CheckBackend({.connect = [&] {
    return server_.Connect(world_.AddNode(absl::StrCat("c", ++clients))).backend();
  }})));
}

TEST_F(K8sBackend, FollowerIsSilentAndTakesOverWithOneWrite) {
  const auto first = Campaign(a_), second = Campaign(b_);
  TakeRequests();
  world_.RunFor(absl::Minutes(5) + Milliseconds(500));
  EXPECT_THAT(TakeRequests("b"), IsEmpty());
  *first = Leadership();
  world_.RunFor(Milliseconds(20));
  EXPECT_OK(*second);
  EXPECT_THAT(TakeRequests(), ElementsAre("a put", "b put"));
}

TEST_F(K8sBackend, HoldLimitPassesTheLeaseOn) {
  const Leadership hung = a_.election("e").Campaign({.hold_limit = Seconds(20)}).value();
  EXPECT_OK(b_.election("e").Campaign({.wait = Seconds(21)}));
  EXPECT_TRUE(absl::IsAborted(hung.status()));
}

TEST_F(K8sBackend, ObserverOfAFreeLeaseReadsOnceInATtl) {
  Observer observer = a_.election("e").Observe();
  ASSERT_OK(observer.Next());
  TakeRequests();
  EXPECT_TRUE(absl::IsAborted(observer.Next(Seconds(59)).status()));
  EXPECT_LE(TakeRequests().size(), 10u);
}

TEST_F(K8sBackend, SilenceOfAHolderIsRememberedBetweenTries) {
  const absl::StatusOr<LockGuard> held = a_.mutex("x").Lock();
  Let("a", "", kLost);
  EXPECT_TRUE(absl::IsAborted(b_.mutex("x").TryLock().status()));
  world_.RunFor(Seconds(4));
  EXPECT_TRUE(absl::IsAborted(b_.mutex("x").TryLock().status()));
  world_.RunFor(Seconds(3));
  EXPECT_EQ(b_.mutex("x").Inspect()->holder.session, 0u);
  EXPECT_GT(b_.mutex("x").TryLock()->token(), held->token());
}

TEST_F(K8sBackend, WatchThatDiesInSilenceCostsOneTtl) {
  const auto first = Campaign(a_), second = Campaign(b_);
  server_.SilenceWatches();
  world_.RunFor(Seconds(7));
  *first = Leadership();
  world_.RunFor(Milliseconds(20));
  EXPECT_OK(*second);
}

TEST_F(K8sBackend, ObserverThatMissedATermHearsOfAGap) {
  ASSERT_OK(a_.election("e").Campaign()->Resign());
  Observer observer = b_.election("e").Observe();
  ASSERT_OK(observer.Next());
  world_.RunFor(Milliseconds(100));
  server_.SilenceWatches();
  ASSERT_OK(a_.election("e").Campaign()->Resign());
  EXPECT_TRUE(observer.Next(Seconds(7))->gap);
}

TEST_F(K8sBackend, DeletionEndsTheHoldAtOnceAlsoAfterItsWatchHasDied) {
  const auto term = Campaign(a_);
  world_.RunFor(Seconds(1));
  server_.SilenceWatches();
  world_.RunFor(Seconds(5));
  server_.Delete("e");
  world_.RunFor(Milliseconds(10));
  EXPECT_THAT((*term)->status().message(), HasSubstr("its Lease was deleted"));
  EXPECT_TRUE(server_.Get("e").is_null());
  EXPECT_GT(b_.election("e").Campaign()->term(), (*term)->term());
}

TEST_F(K8sBackend, WaiterOutwaitsAHolderThatMissesTheDeletion) {
  const auto first = Campaign(a_), second = Campaign(b_);
  Let("a", "", kLost);
  server_.DropConnections("a");
  server_.Delete("e");
  ASSERT_TRUE(world_.RunUntil([&] { return second->ok(); }, Seconds(7)));
  EXPECT_FALSE((*first)->Valid());
}

TEST_F(K8sBackend, TrySaysHowLongToWatchAStaleHolderButTrustsNoWallClock) {
  const absl::StatusOr<LockGuard> held = a_.mutex("x").Lock();
  EXPECT_EQ(RetryAfter(b_.mutex("x").TryLock().status()), absl::ZeroDuration());
  Mutex mutex = server_.Connect(world_.AddNode("fast"), Seconds(6), absl::Hours(1)).mutex("x");
  for (const bool dies : {false, true}) {
    const absl::Status refusal = mutex.TryLock().status();
    EXPECT_THAT(refusal, FailsWith(absl::StatusCode::kAborted, "stopped renewing"));
    if (dies) Let("a", "", kLost);
    world_.RunFor(RetryAfter(refusal));
    EXPECT_EQ(mutex.TryLock().status().ok(), dies);
  }
}

TEST_F(K8sBackend, ClaimThatLandsAfterItsWaitHoldsNothing) {
  ASSERT_OK(a_.election("e").Campaign()->Resign());
  Let("a", "put", {.there = Seconds(9)});
  const auto late = Campaign(a_, {.wait = Milliseconds(500)});
  server_.script = nullptr;
  world_.RunFor(Seconds(10));
  EXPECT_FALSE(late->ok());
  EXPECT_OK(b_.election("e").Campaign({.wait = Seconds(0)}));
}

TEST_F(K8sBackend, CreationThatLandsAfterADeletionHoldsNothing) {
  Let("a", "put", {.there = Seconds(9)});
  const auto first = Campaign(a_);
  server_.script = nullptr;
  ASSERT_TRUE(world_.RunUntil([&] { return first->ok(); }, Seconds(8)));
  ASSERT_OK((*first)->Resign());
  server_.Delete("e");
  ASSERT_TRUE(world_.RunUntil([&] { return !server_.Get("e").is_null(); }, Seconds(9)));
  EXPECT_OK(b_.election("e").Campaign({.wait = Seconds(0)}));
}

TEST_F(K8sBackend, LostAnswersCostNoTerm) {
  int writes = 0;
  server_.script = [&](const Sent& sent) {
    return sent.verb == "put" && ++writes % 3 == 2 ? Fate{.back = absl::InfiniteDuration()}
                                                   : Fate();
  };
  const absl::StatusOr<Leadership> term = a_.election("e").Campaign();
  world_.RunFor(absl::Minutes(1));
  EXPECT_OK(term->status());
  EXPECT_EQ(server_.Get("e")["spec"]["leaseTransitions"], 1);
}

TEST_F(K8sBackend, SlowServerStillGrants) {
  Let("a", "", {.there = Milliseconds(2500)});
  EXPECT_OK(a_.election("e").Campaign({.wait = Seconds(30)}));
}

TEST_F(K8sBackend, RetryAfterIsHonoured) {
  Let("a", "", {.refusal = 429, .retry_after = Seconds(3)});
  const auto term = Campaign(a_);
  server_.script = nullptr;
  world_.RunFor(Milliseconds(2800));
  EXPECT_THAT(TakeRequests(), ElementsAre("a get"));
  world_.RunFor(Milliseconds(300));
  EXPECT_OK(*term);
}

TEST_F(K8sBackend, MissingRightIsTheOneThatTheServerNames) {
  Let("b", "put", {.refusal = 403, .body = R"({"message": "User cannot update resource"})"});
  EXPECT_THAT(b_.election("e").Campaign(), FailsWith(kDenied, "allow `update`"));
  const auto held = Campaign(a_);
  Let("b", "watch", {.refusal = 403, .body = R"({"message": "User cannot watch resource"})"});
  EXPECT_THAT(b_.election("e").Campaign(), FailsWith(kDenied, "allow `watch`"));
  Let("b", "get", {.refusal = 403, .body = R"({"message": "exceeded quota"})"});
  EXPECT_THAT(std::string(b_.election("e").Leader().status().message()),
              ::testing::StartsWith("cannot get"));
}

TEST_F(K8sBackend, WaitOutlastsABriefRefusalAndNamesALastingOne) {
  const auto first = Campaign(a_), second = Campaign(b_);
  Let("b", "", {.refusal = 403});
  server_.ExpireWatches();
  world_.RunFor(Seconds(5));
  EXPECT_TRUE(absl::IsUnknown(second->status())) << second->status();
  world_.RunFor(Seconds(10));
  EXPECT_THAT(*second, FailsWith(kDenied, "the Lease test/e"));
}

TEST_F(K8sBackend, PolicyThatAnswersLikeAConflictIsNotFlooded) {
  Let("a", "put", {.refusal = 422, .body = R"({"message": "Leases need a label"})"});
  EXPECT_THAT(a_.election("e").Campaign(), FailsWith(kDenied, "need a label"));
  Let("a", "put", {.refusal = 409});
  EXPECT_FALSE(a_.election("e").Campaign({.wait = Seconds(10)}).status().ok());
  EXPECT_LT(TakeRequests().size(), 80u) << "two requests for each try, in 20 s";
}

TEST_F(K8sBackend, LostRaceToCreateIsNoRefusalIfTheWatchHearsOfItFirst) {
  Observer observer = b_.election("e").Observe();
  ASSERT_OK(observer.Next());
  observer.Next(Seconds(5), [](const auto&) {});
  Let("b", "put", {.there = Milliseconds(300)});
  const auto second = Campaign(b_), first = Campaign(a_);
  world_.RunFor(Seconds(1));
  ASSERT_OK(*first);
  EXPECT_OK(b_.backend()->Trouble());
  *first = Leadership();
  world_.RunFor(Seconds(1));
  EXPECT_OK(*second);
}

TEST_F(K8sBackend, WebhookThatDropsTheAnnotationIsNamed) {
  server_.admit = [](Json& lease) { lease["metadata"].erase("annotations"); };
  EXPECT_THAT(a_.election("e").Campaign(), FailsWith(kDenied, "drops its annotation"));
}

TEST_F(K8sBackend, HolderOutlastsSlowWritesALongRetryAfterAndAProxys404) {
  const auto term = Campaign(a_);
  for (const Fate& fate : {Fate{.refusal = 429, .retry_after = Seconds(20)},
                           Fate{.refusal = 404, .body = "no route"}}) {
    TakeRequests();
    Let("a", "", fate);
    ASSERT_TRUE(world_.RunUntil(
        [&] { return server_.log.size() >= (fate.refusal == 404 ? 2u : 1u); }, Seconds(3)));
    server_.script = nullptr;
    world_.RunFor(Seconds(10));
  }
  Let("a", "put", {.there = Milliseconds(2200)});
  world_.RunFor(absl::Minutes(1));
  EXPECT_OK((*term)->status());
}

TEST_F(K8sBackend, LabelsDoNotKeepADeadHolder) {
  const auto first = Campaign(a_), second = Campaign(b_);
  Let("a", "", kLost);
  for (int i = 0; i < 4; ++i) {
    Json lease = server_.Get("e");
    lease["metadata"]["labels"]["i"] = absl::StrCat(i);
    server_.Put("e", lease);
    world_.RunFor(Seconds(2));
  }
  EXPECT_OK(*second);
}

TEST_F(K8sBackend, LeaseThatIsReplacedByAnEmptyOneIsWaitedOut) {
  const auto first = Campaign(a_), second = Campaign(b_);
  server_.Put(
      "e", {{"metadata", {{"resourceVersion", server_.Get("e")["metadata"]["resourceVersion"]}}}});
  ASSERT_TRUE(world_.RunUntil([&] { return second->ok(); }, Seconds(7)));
  EXPECT_FALSE((*first)->Valid());
  EXPECT_GT((*second)->term(), (*first)->term());
}

TEST_F(K8sBackend, WatchThatNeverOpensIsReplaced) {
  const auto first = Campaign(a_);
  Let("b", "watch", kLost);
  const auto second = Campaign(b_);
  server_.script = nullptr;
  world_.RunFor(Seconds(10));
  *first = Leadership();
  world_.RunFor(Milliseconds(20));
  EXPECT_OK(*second);
}

TEST_F(K8sBackend, LeaseThatCameAndWentUnwatchedGivesAGap) {
  Observer observer = b_.election("e").Observe();
  ASSERT_OK(observer.Next());
  world_.RunFor(Seconds(30));
  ASSERT_OK(a_.election("e").Campaign()->Resign());
  server_.Delete("e");
  EXPECT_TRUE(observer.Next(Seconds(1))->gap);
}

TEST_F(K8sBackend, WrongTokenIsNamedWhenTheWaitIsOver) {
  Let("a", "", {.refusal = 401});
  const absl::Status status = a_.mutex("x").Lock({.wait = Seconds(3)}).status();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(status.message(), HasSubstr("401"));
  EXPECT_THAT(a_.CheckReady().message(), HasSubstr("401"));
  server_.script = nullptr;
  EXPECT_OK(a_.CheckReady());
}

TEST_F(K8sBackend, LeaseOfAControllerIsRefused) {
  server_.Put("e",
              {{"metadata", Json::object()}, {"spec", {{"strategy", "OldestEmulationVersion"}}}});
  EXPECT_THAT(a_.election("e").Campaign().status().message(), HasSubstr("spec.strategy"));
}

TEST_F(K8sBackend, SessionHoldsSixteenNames) {
  std::vector<LockGuard> guards;
  for (int i = 0; i < 16; ++i) guards.push_back(a_.mutex(absl::StrCat(i)).Lock().value());
  EXPECT_TRUE(absl::IsResourceExhausted(a_.mutex("more").Lock().status()));
  ASSERT_OK(a_.Shutdown());
  for (int i = 0; i < 300; ++i) EXPECT_OK(b_.mutex(absl::StrCat(i)).TryLock());
}

TEST_F(K8sBackend, WorkGroupIsRefused) {
  const absl::Status status =
      WorkGroup(a_, "g").Run({.partitions = 1}, [](const Partition& /*none*/) {});
  EXPECT_TRUE(absl::IsUnimplemented(status)) << status;
}

TEST_F(K8sBackend, ScheduledJobFailsAtOnceAndSaysWhy) {
  const ScheduledJob job(a_, "j", {.schedule = [](absl::Time) { return absl::InfiniteFuture(); }},
                         [](JobRun&) { return absl::OkStatus(); });
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_TRUE(absl::IsUnimplemented(job.status()));
  EXPECT_THAT(job.status().ToString(), ::testing::HasSubstr("no idempotency keys"));
}

TEST_F(K8sBackend, ElectorNamesAGoLeaderAlthoughThatHasNoTerm) {
  GoCandidate go(server_, world_.AddNode("go"), "e");
  world_.RunFor(Seconds(1));
  std::vector<std::string> seen;
  Elector elector(a_, "e",
                  {.value = "a", .on_leader = [&](const std::optional<ElectedLeader>& leader) {
                     seen.push_back(leader.value_or(ElectedLeader()).value);
                     EXPECT_EQ(elector.IsLeader(), seen.back() == "a");
                   }});
  world_.RunFor(Seconds(1));
  go.GiveUp();
  world_.RunFor(Seconds(70));
  elector.StepDown(absl::InfiniteDuration());
  world_.RunFor(Seconds(5));
  EXPECT_OK(a_.Shutdown());
  world_.RunFor(Seconds(1));
  EXPECT_THAT(seen, ElementsAre("go", "", "a", "", "go"));
}

TEST_F(K8sBackend, GoAndTenureTakeOverFromEachOther) {
  GoCandidate go(server_, world_.AddNode("go"), "e");
  world_.RunFor(Seconds(1));
  const auto term = Campaign(a_);
  world_.RunFor(Seconds(30));
  EXPECT_TRUE(go.leads() && !term->ok());
  EXPECT_EQ(b_.election("e").Leader()->value().value, "go");
  go.GiveUp();
  world_.RunFor(Seconds(70));
  EXPECT_TRUE(!go.leads() && term->value().Valid());
  *term = Leadership();
  world_.RunFor(Seconds(1));
  EXPECT_TRUE(go.leads());
}

// client-go compares records to the second.
TEST_F(K8sBackend, GoNoticesARenewalInTheSameSecondAsAnotherWrite) {
  world_.RunFor(Milliseconds(900));  // so the renewal, 2 s later, is at the end of a second
  Leadership term = a_.election("e").Campaign({.value = "a"}).value();
  GoCandidate go(server_, world_.AddNode("go"), "e");
  world_.RunFor(Milliseconds(1100));

  const std::int64_t second = absl::ToUnixSeconds(server_.WallClock());
  ASSERT_OK(term.Proclaim("a"));
  const absl::Duration before = term.remaining();
  ASSERT_TRUE(world_.RunUntil([&] { return term.remaining() > before; }, Seconds(1)));
  ASSERT_EQ(absl::ToUnixSeconds(server_.WallClock()), second);

  Let("a", "", kLost);
  server_.SilenceWatches();
  ASSERT_TRUE(world_.RunUntil([&] { return go.leads(); }, absl::Minutes(1)));
  EXPECT_FALSE(term.Valid());
}

// A Go service leads, and "a" has watched it.
class K8sBehindGo : public K8sBackend {
 protected:
  K8sBehindGo() {
    world_.RunFor(Seconds(1));
    term_ = Campaign(a_);
    world_.RunFor(Seconds(2));
  }
  // As `kubectl patch` does.
  void Patch(const Json& spec) {
    Json lease = server_.Get("e");
    lease["spec"].merge_patch(spec);
    ASSERT_EQ(server_.Put("e", lease).code, 200);
  }
  // The Go leader is cut off, so it cannot write its record again.
  void ExpectTtlIsWaitedAfter(const Json& patch) {
    Let("go", "", kLost);
    Patch(patch);
    ASSERT_TRUE(go_.leads());
    const auto leads = [this] { return term_->ok(); };
    EXPECT_FALSE(world_.RunUntil(leads, Seconds(GoCandidate::kLeaseDurationS)));
    EXPECT_TRUE(world_.RunUntil(leads, Seconds(1)));
  }

  GoCandidate go_{server_, world_.AddNode("go"), "e"};
  std::shared_ptr<absl::StatusOr<Leadership>> term_;
};

TEST_F(K8sBehindGo, EmptyLeaseIsWaitedOutAndObservedAsABreak) {
  Observer observer = a_.election("e").Observe();
  ASSERT_OK(observer.Next());
  ExpectTtlIsWaitedAfter(nullptr);
  EXPECT_EQ(observer.Next().value().change.kind, ChangeKind::kBroken);
}

TEST_F(K8sBehindGo, HolderThatIsErasedByHandIsWaitedOut) {
  ExpectTtlIsWaitedAfter({{"holderIdentity", ""}});
}

TEST_F(K8sBehindGo, HolderThatIsRenamedByHandIsWaitedOut) {
  ExpectTtlIsWaitedAfter({{"holderIdentity", "nobody"}, {"leaseDurationSeconds", 1}});
}

TEST_F(K8sBehindGo, EmptyLeaseWithMoreTransitionsIsWaitedOut) {
  ExpectTtlIsWaitedAfter({{"holderIdentity", nullptr}, {"leaseTransitions", 3}});
}

TEST_F(K8sBehindGo, CopyOfAnEarlierReleaseIsWaitedOut) {
  Patch({{"leaseTransitions", 7}});
  world_.RunFor(Seconds(2));
  ExpectTtlIsWaitedAfter(
      {{"holderIdentity", ""}, {"leaseDurationSeconds", 1}, {"leaseTransitions", 6}});
}

TEST_F(K8sBehindGo, LeaderThatWritesItsRecordAgainStays) {
  Patch({{"holderIdentity", nullptr}});
  world_.RunFor(Seconds(30));
  EXPECT_TRUE(go_.leads());
  EXPECT_FALSE(term_->ok());
}

TEST_F(K8sBehindGo, ReleaseIsFollowedAtOnce) {
  go_.GiveUp();
  world_.RunFor(Milliseconds(50));
  EXPECT_OK(*term_);
}

}  // namespace
}  // namespace tenure::k8s
