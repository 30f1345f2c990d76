// When a grant of any kind is revoked, its holder learns by whom and why.
#include <string>
#include <utility>

#include "conformance/conformance.h"
#include "gmock/gmock.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::conformance {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kReason[] = "it is stuck";

Coordinator Admin(BackendFixture& fixture) {
  return fixture.Connect({.session = {.label = "root@ops"}});
}

// Expects that `status` reports the administrator's break of `what`.
void ExpectBroken(const absl::Status& status, const std::string& what) {
  EXPECT_EQ(status.code(), absl::StatusCode::kAborted) << status;
  EXPECT_THAT(std::string(status.message()),
              AllOf(StartsWith(what + " was broken by root@ops (session "), HasSubstr("): it is "),
                    HasSubstr("stuck")));
}
// Waits until `lost` fires.
void Await(const std::stop_token& lost) {
  Awaited<int> fired;
  const std::stop_callback on_lost(lost, [notify = fired.Callback()] { notify(1); });
  fired.Get();
}

TEST_P(Conformance, HolderOfABrokenLockLearnsWhoBrokeItAndWhy) {
  Coordinator admin = Admin(fixture());
  auto held = one().mutex("a").Lock({.wait = kPatience});
  auto other = one().mutex("b").Lock({.wait = kPatience});
  ASSERT_OK(held);
  ASSERT_OK(other);
  EXPECT_OK(held->status());
  ASSERT_OK(admin.BreakLock("a", held->token(), kReason, kPatience));
  Await(held->lost());
  ExpectBroken(held->status(), "a");
  EXPECT_OK(other->status()) << "other locks of the session stay valid";
  // The guard keeps the reason when it is moved.
  const LockGuard moved = *std::move(held);
  ExpectBroken(moved.status(), "a");
}

TEST_P(Conformance, BreakReasonReachesTheHolderUnchanged) {
  Coordinator admin = Admin(fixture());
  auto held = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(held);
  const std::string reason = std::string("\0\xff\n", 3) + std::string(253, 'r');
  ASSERT_OK(admin.BreakLock("a", held->token(), reason, kPatience));
  Await(held->lost());
  EXPECT_THAT(std::string(held->status().message()), HasSubstr("): " + reason));

  auto again = one().mutex("a").Lock({.wait = kPatience});
  ASSERT_OK(again);
  ASSERT_OK(admin.BreakLock("a", again->token(), "", kPatience));
  Await(again->lost());
  EXPECT_THAT(std::string(again->status().message()), ::testing::EndsWith(")"));
}

TEST_P(Conformance, RevokingASharedLockOrPermitAffectsOnlyItsHolder) {
  Coordinator admin = Admin(fixture());
  auto share = one().shared_mutex("a").LockShared({.wait = kPatience});
  auto other_reader = two().shared_mutex("a").LockShared({.wait = kPatience});
  auto permit = one().semaphore("s", 2).Acquire({.wait = kPatience});
  ASSERT_OK(share);
  ASSERT_OK(other_reader);
  ASSERT_OK(permit);
  ASSERT_OK(admin.BreakLock("a", share->token(), kReason, kPatience));
  ASSERT_OK(admin.BreakLock("s", permit->token(), kReason, kPatience));
  Await(share->lost());
  Await(permit->lost());
  ExpectBroken(share->status(), "a");
  ExpectBroken(permit->status(), "s");
  EXPECT_OK(other_reader->status());
}

TEST_P(Conformance, RevokingOneLockOfASetShowsInTheStatusOfItsGuardAndOfTheSet) {
  Coordinator admin = Admin(fixture());
  const auto set = one().AcquireAll({{"a"}, {"b"}}, {.wait = kPatience});
  ASSERT_OK(set);
  EXPECT_OK(set->status());
  ASSERT_OK(admin.BreakLock("b", set->token(), kReason, kPatience));
  Await(set->lost());
  ExpectBroken(set->status(), "b");
  EXPECT_OK((*set)[0].status());
  ExpectBroken((*set)[1].status(), "b");
}

TEST_P(Conformance, ElectionLeaderLearnsWhoBrokeItsLeadershipAndWhy) {
  Coordinator admin = Admin(fixture());
  const auto lead = one().election("e").Campaign({.wait = kPatience});
  ASSERT_OK(lead);
  EXPECT_OK(lead->status());
  ASSERT_OK(admin.BreakLeadership("e", lead->term(), kReason, kPatience));
  Await(lead->lost());
  ExpectBroken(lead->status(), "the lead of e");
}

TEST_P(Conformance, BrokenAttemptReportsWhoBrokeItAndWhy) {
  Coordinator admin = Admin(fixture());
  IdempotencyStore store = one().idempotency("s");
  const auto alone = store.Begin("k", "f", {.wait = kPatience});
  const auto locked = store.Begin("l", "f", {.wait = kPatience, .lock = "x"});
  ASSERT_OK(alone);
  ASSERT_OK(locked);
  EXPECT_OK(alone->attempt.status());
  ASSERT_OK(admin.BreakAttempt("s", "k", alone->attempt.token(), kReason, kPatience));
  ASSERT_OK(admin.BreakLock("x", locked->attempt.token(), kReason, kPatience));
  Await(alone->attempt.lost());
  Await(locked->attempt.lost());
  ExpectBroken(alone->attempt.status(), "the attempt at k");
  ExpectBroken(locked->attempt.status(), "the attempt at l");
}

// After the attempt's deadline, another session takes its key or its lock. The status names that
// session.
TEST_P(Conformance, OverdueAttemptReportsWhichSessionTookItOver) {
  constexpr absl::Duration kSoon = absl::Milliseconds(50);
  Coordinator next = fixture().Connect({.session = {.label = "next@host"}});
  IdempotencyStore store = one().idempotency("s");
  const auto alone = store.Begin("k", "f", {.wait = kPatience, .deadline = kSoon});
  const auto locked = store.Begin("l", "f", {.wait = kPatience, .deadline = kSoon, .lock = "x"});
  ASSERT_OK(alone);
  ASSERT_OK(locked);
  const auto taken = next.idempotency("s").Begin("k", "f", {.wait = kPatience});
  const auto lock = next.mutex("x").Lock({.wait = kPatience});
  ASSERT_OK(taken);
  ASSERT_OK(lock);
  for (const auto* late : {&alone->attempt, &locked->attempt}) {
    Await(late->lost());
    EXPECT_FALSE(late->Valid());
    EXPECT_EQ(late->status().code(), absl::StatusCode::kAborted);
    EXPECT_THAT(std::string(late->status().message()),
                AllOf(StartsWith("the attempt at " + late->key() +
                                 " was taken over by next@host (session "),
                      ::testing::EndsWith(") after its deadline")));
  }
  EXPECT_OK(taken->attempt.status());
  EXPECT_OK(lock->status());
}

// Handles that are empty, or whose session was closed, report kFailedPrecondition. Only a revoked
// grant reports kAborted.
TEST_P(Conformance, ClosedOrEmptyHandlesReportFailedPrecondition) {
  const auto over = absl::StatusCode::kFailedPrecondition;
  absl::StatusOr<Session> session = one().OpenSession();
  ASSERT_OK(session);
  const auto held = session->mutex("a").Lock({.wait = kPatience});
  const auto lead = session->election("e").Campaign({.wait = kPatience});
  ASSERT_OK(held);
  ASSERT_OK(lead);
  EXPECT_OK(session->status());
  ASSERT_OK(session->Close(kPatience));
  EXPECT_EQ(session->status().code(), over);
  EXPECT_EQ(held->status(), session->status());
  EXPECT_EQ(lead->status(), session->status());
  EXPECT_THAT(std::string(held->status().message()), HasSubstr("closed"));
  EXPECT_EQ(LockGuard().status().code(), over);
  EXPECT_EQ(LockSetGuard().status().code(), over);
  EXPECT_EQ(Leadership().status().code(), over);
  EXPECT_EQ(Attempt().status().code(), over);
  EXPECT_EQ(Session().status().code(), over);
}

}  // namespace
}  // namespace tenure::conformance
