// Tests the snippets that users will copy, the helpers for error statuses, and the fencing gates.
#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"
#include "tenure/election.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/local.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

#define ASSIGN_OR_RETURN(declaration, expression) \
  auto status_or = (expression);                  \
  if (!status_or.ok()) return status_or.status(); \
  declaration = *std::move(status_or)  // NOLINT(bugprone-macro-parentheses): it declares

namespace tenure {
namespace {

absl::Status WriteInvoice(FencingGate& database, Revision token) { return database.Admit(token); }

absl::Status Bill(Coordinator& coordinator, FencingGate& database) {
  ASSIGN_OR_RETURN(tenure::LockGuard guard,
                   coordinator.mutex("invoices/42").Lock({.wait = kPatience}));
  return WriteInvoice(database, guard.token());
}

TEST(ApiTest, FencingGateAdmitsTheTokensOfSuccessiveLockHolders) {
  Coordinator coordinator = *OpenLocal();
  FencingGate database;
  EXPECT_OK(Bill(coordinator, database));
  EXPECT_OK(Bill(coordinator, database));
}

TEST(ApiTest, LocalBackendRunsTheCallbackOfAFreeLockInline) {
  Coordinator coordinator = *OpenLocal();
  Mutex mutex = coordinator.mutex("a");
  bool granted = false;
  mutex.Lock({.wait = kPatience},
             [&](absl::StatusOr<tenure::LockGuard> guard) { granted = guard.ok(); });
  EXPECT_TRUE(granted) << "a free lock of a local backend is granted inside the call";
}

TEST(ErrorsTest, KindOfMapsStatusCodesToErrorKinds) {
  EXPECT_EQ(KindOf(absl::OkStatus()), ErrorKind::kNone);
  EXPECT_EQ(KindOf(absl::AbortedError("")), ErrorKind::kRefused);
  EXPECT_EQ(KindOf(absl::UnavailableError("")), ErrorKind::kRetrySafe);
  EXPECT_EQ(KindOf(absl::DeadlineExceededError("")), ErrorKind::kUncertain);
}

TEST(ErrorsTest, StatusCarriesRetryAfter) {
  const absl::Status plain = absl::ResourceExhaustedError("full");
  EXPECT_EQ(RetryAfter(plain), absl::ZeroDuration());
  EXPECT_EQ(RetryAfter(WithRetryAfter(plain, absl::Milliseconds(250))), absl::Milliseconds(250));
}

TEST(ErrorsTest, RestartHelpsIsFalseForDataLossAndForStatusesMarkedWithoutRestart) {
  EXPECT_TRUE(RestartHelps(absl::UnavailableError("the disk is full")));
  EXPECT_FALSE(RestartHelps(absl::DataLossError("damaged")));
  const absl::Status plain = absl::FailedPreconditionError("in use");
  EXPECT_TRUE(RestartHelps(plain));
  EXPECT_FALSE(RestartHelps(WithoutRestart(plain)));
}

TEST(ErrorsTest, StatusCarriesADeadlockCycle) {
  const absl::Status plain = absl::AbortedError("held");
  EXPECT_TRUE(DeadlockOf(plain).empty());
  const std::vector<WaitingOwner> cycle = {
      {7, "a 1", "x"}, {std::numeric_limits<std::uint64_t>::max(), std::string(1, '\0'), ""}};
  EXPECT_EQ(DeadlockOf(WithDeadlock(plain, cycle)), cycle);
  // A truncated or malformed payload, as another version might write, never yields the whole cycle.
  const std::string url = "tenure/deadlock";
  absl::Status status = WithDeadlock(plain, cycle);
  const std::string whole(*status.GetPayload(url));
  for (std::size_t cut = 1; cut < whole.size(); ++cut) {
    status.SetPayload(url, absl::Cord(absl::string_view(whole).substr(0, cut)));
    EXPECT_LT(DeadlockOf(status).size(), cycle.size());
  }
  status.SetPayload(url, absl::Cord("1 18446744073709551615 2 ab"));
  EXPECT_TRUE(DeadlockOf(status).empty());
}

TEST(FencingTest, NewGateRefusesTheTokenOfAnEmptyGuard) {
  EXPECT_TRUE(IsOwnershipLost(FencingGate().Admit(LockGuard().token())));
}

TEST(FencingTest, GateRefusesTokensBelowTheHighestSeen) {
  FencingGate gate(10);
  EXPECT_FALSE(gate.Admit(9).ok());
  EXPECT_OK(gate.Admit(10));
  EXPECT_OK(gate.Admit(11));
  EXPECT_FALSE(gate.Admit(10).ok());
  EXPECT_EQ(gate.seen(), 11u);
}

TEST(FencingTest, SeatGatesCompareTokensPerSemaphoreSeatAndRefuseInvalidRanges) {
  SeatGates gates(2);
  EXPECT_OK(gates.Admit({{0, 1}}, 20));
  EXPECT_OK(gates.Admit({{1, 1}}, 10)) << "a lower token is valid on another seat";
  EXPECT_OK(gates.Admit({{1, 1}}, 21));
  EXPECT_EQ(gates.Admit({{1, 1}}, 10).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_OK(gates.Admit({{0, 1}}, 20));
  for (const std::vector<SeatRange>& wrong :
       {std::vector<SeatRange>{}, {{2, 1}}, {{1, 2}}, {{0, 1}, {~std::uint64_t{0}, 3}}}) {
    EXPECT_EQ(gates.Admit(wrong, 30).code(), absl::StatusCode::kInvalidArgument);
  }
}

// The permits of three holders are revoked, and one new holder takes all three.
TEST(FencingTest, NewHolderOfAllPermitsFencesOutHoldersWhosePermitsWereRevoked) {
  Coordinator coordinator = *OpenLocal();
  Semaphore semaphore = coordinator.semaphore("a", 3);
  SeatGates gates(3);
  std::vector<LockGuard> lost;
  for (int i = 0; i < 3; ++i) lost.push_back(*semaphore.TryAcquire());
  for (const LockGuard& guard : lost) EXPECT_OK(gates.Admit(guard.seats(), guard.fence()));
  for (const LockGuard& guard : lost) {
    EXPECT_OK(coordinator.BreakLock("a", guard.token(), "it is gone"));
  }
  const LockGuard all = *semaphore.TryAcquire(3);
  EXPECT_OK(gates.Admit(all.seats(), all.fence()));
  for (const LockGuard& guard : lost) {
    EXPECT_EQ(gates.Admit(guard.seats(), guard.fence()).code(),
              absl::StatusCode::kFailedPrecondition);
  }
  EXPECT_OK(gates.Admit(all.seats(), all.fence()));
}

TEST(EmptyLeadership, StopIsRequestedAlreadySoThatALoopOverItEnds) {
  EXPECT_TRUE(Leadership().stop().stop_requested());
}

}  // namespace
}  // namespace tenure
