// The calls that do not block, and the two halves of an operation.
#include <string>
#include <thread>

#include "tests/c/fixture.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::c {
namespace {

class CCall : public CTest {
 protected:
  tenure_call* StartLock(const tenure_signal* cancel = nullptr, std::int64_t block_ms = 0) {
    tenure_lock_options options;
    tenure_lock_options_init(&options, sizeof(options));
    options.cancel = cancel;
    options.block_ms = block_ms;
    tenure_call* call = nullptr;
    EXPECT_EQ(tenure_lock_start(c_, x_, &options, &call, error()), TENURE_OK);
    return call;
  }
  tenure_call* StartBegin() {
    tenure_call* call = nullptr;
    EXPECT_EQ(tenure_begin_start(c_, x_, x_, x_, nullptr, &call, error()), TENURE_OK);
    return call;
  }
  // Null if the operation is done.
  tenure_attempt* Begin() {
    tenure_attempt* attempt = nullptr;
    tenure_bytes* response = nullptr;
    tenure_begin(c_, x_, x_, x_, nullptr, &attempt, &response, error());
    tenure_bytes_free(response);
    return attempt;
  }
  tenure_code FinishWith(tenure_code code, bool ownership_lost = false) {
    tenure_attempt* const attempt = Begin();
    EXPECT_NE(attempt, nullptr);
    tenure_error* failure = nullptr;
    EXPECT_EQ(tenure_error_new(code, tenure_text("declined"), ownership_lost, &failure), code);
    const tenure_code answer = tenure_finish(attempt, {}, failure, error());
    tenure_error_free(failure);
    tenure_attempt_free(attempt);
    return answer;
  }

  const tenure_slice x_ = tenure_text("x");
};

TEST_F(CCall, LockIsTakenOnceAfterTheSignal) {
  tenure_guard* const first = Lock("x");
  tenure_call* const call = StartLock();
  EXPECT_EQ(tenure_call_check(call, error()), TENURE_FAILED_PRECONDITION);
  EXPECT_EQ(tenure_call_take_guard(call), nullptr);
  tenure_call* unlock = nullptr;
  ASSERT_EQ(tenure_unlock_start(first, kPatienceMs, &unlock, error()), TENURE_OK);
  EXPECT_EQ(Await(unlock), TENURE_OK);
  EXPECT_EQ(Await(call), TENURE_OK);
  tenure_guard* const second = tenure_call_take_guard(call);
  EXPECT_EQ(tenure_call_take_guard(call), nullptr);
  EXPECT_EQ(tenure_call_take_attempt(call), nullptr);
  tenure_call_free(call);
  EXPECT_GT(tenure_guard_token(second), tenure_guard_token(first));
  EXPECT_FALSE(IsFree("x"));
  tenure_call_free(unlock);
  tenure_guard_free(first);
  tenure_guard_free(second);
}

TEST_F(CCall, FreeLeavesTheQueueOrReleasesTheGrant) {
  tenure_call* const granted = StartLock();
  ASSERT_EQ(Await(granted), TENURE_OK);
  tenure_call_free(StartLock());
  EXPECT_TRUE(
      process::Eventually([&] { return c_->coordinator.mutex("x").Inspect()->waiting == 0; }));
  tenure_call_free(granted);
  EXPECT_TRUE(IsFree("x"));
}

TEST_F(CCall, LossOfOneLockCancelsTheWaitForAnother) {
  tenure_guard *const outer = Lock("outer"), *const held = Lock("x");
  tenure_call* const call = StartLock(tenure_guard_lost(outer));
  Break("outer", outer);
  EXPECT_EQ(Await(call), TENURE_CANCELLED);
  tenure_call_free(call);
  tenure_guard_free(outer);
  tenure_guard_free(held);
}

TEST_F(CCall, WaitOutlivesItsCoordinator) {
  tenure_guard* const first = Lock("x");
  tenure_call* const call = StartLock();
  tenure_coordinator_free(std::exchange(c_, nullptr));
  tenure_guard_free(first);
  EXPECT_EQ(Await(call), TENURE_OK);
  tenure_call_free(call);
}

TEST_F(CCall, WaiterGetsTheResponse) {
  tenure_attempt* const attempt = Begin();
  tenure_call* const waiter = StartBegin();
  tenure_call* finish = nullptr;
  ASSERT_EQ(tenure_finish_start(attempt, {"a\0b", 3}, nullptr, &finish, error()), TENURE_OK);
  EXPECT_EQ(tenure_finish(attempt, x_, nullptr, error()), TENURE_FAILED_PRECONDITION);
  EXPECT_NE(tenure_guard_check(tenure_attempt_guard(attempt), nullptr), TENURE_OK);
  tenure_attempt_free(attempt);
  EXPECT_EQ(Await(finish), TENURE_OK);
  EXPECT_EQ(Await(waiter), TENURE_OK);
  EXPECT_EQ(tenure_call_take_attempt(waiter), nullptr);
  tenure_bytes* const response = tenure_call_take_response(waiter);
  EXPECT_EQ(TextOf(tenure_bytes_get(response)), std::string("a\0b", 3));
  tenure_bytes_free(response);
  tenure_call_free(finish);
  tenure_call_free(waiter);
}

TEST_F(CCall, FreedAttemptPassesItsCheckpointOn) {
  tenure_attempt* const first = Begin();
  EXPECT_EQ(tenure_checkpoint(first, tenure_text("step 1"), kPatienceMs, error()), TENURE_OK);
  tenure_call* const never_taken = StartBegin();
  tenure_attempt_free(first);
  EXPECT_EQ(Await(never_taken), TENURE_OK);
  tenure_call_free(never_taken);
  tenure_attempt* const third = Begin();
  EXPECT_EQ(tenure_attempt_number(third), 3u);
  EXPECT_EQ(TextOf(tenure_attempt_recovery_point(third)), "step 1");
  tenure_coordinator_free(std::exchange(c_, nullptr));
  EXPECT_EQ(tenure_finish(third, x_, nullptr, error()), TENURE_OK) << message();
  EXPECT_EQ(tenure_finish(third, x_, nullptr, error()), TENURE_FAILED_PRECONDITION);
  tenure_attempt_free(third);
}

TEST_F(CCall, OnlyALastingFailureIsStored) {
  EXPECT_EQ(FinishWith(TENURE_UNAVAILABLE), TENURE_UNAVAILABLE);
  EXPECT_EQ(FinishWith(TENURE_FAILED_PRECONDITION, /*ownership_lost=*/true),
            TENURE_FAILED_PRECONDITION);
  EXPECT_EQ(FinishWith(TENURE_NOT_FOUND), TENURE_NOT_FOUND);
  EXPECT_EQ(Begin(), nullptr);
  EXPECT_EQ(tenure_error_code(error_), TENURE_NOT_FOUND);
  EXPECT_EQ(message(), "declined");
}

TEST_F(CCall, ChangeThatWasNotTakenComesAgain) {
  tenure_observer* observer = nullptr;
  tenure_leader* leader = nullptr;
  ASSERT_EQ(tenure_observer_new(c_, x_, &observer, error()), TENURE_OK);
  ASSERT_EQ(tenure_observer_next(observer, 0, nullptr, &leader, error()), TENURE_OK);
  tenure_call* call = nullptr;
  ASSERT_EQ(tenure_observer_next_start(observer, TENURE_FOREVER, nullptr, &call, error()),
            TENURE_OK);
  const absl::StatusOr<Leadership> term = c_->coordinator.election("x").Campaign();
  EXPECT_EQ(Await(call), TENURE_OK);
  tenure_call_free(call);
  ASSERT_EQ(tenure_observer_next(observer, kPatienceMs, nullptr, &leader, error()), TENURE_OK);
  EXPECT_EQ(tenure_leader_term(leader), term->term());
  EXPECT_FALSE(tenure_observer_gap(observer));
  tenure_leader_free(leader);
  EXPECT_EQ(tenure_observer_next(observer, 1, nullptr, &leader, error()), TENURE_ABORTED);
  tenure_observer_free(observer);
}

TEST_F(CCall, StartBlocksUntilTheGrantOrItsLimitAndTheWaitGoesOn) {
  tenure_guard* const holder = Lock("x");
  tenure_call* const first = StartLock(nullptr, /*block_ms=*/1);
  EXPECT_FALSE(tenure_signal_wait(tenure_call_done(first), 0));
  tenure_guard_free(holder);
  EXPECT_EQ(Await(first), TENURE_OK);
  const std::jthread releases([&] {
    EXPECT_TRUE(
        process::Eventually([&] { return c_->coordinator.mutex("x").Inspect()->waiting == 1; }));
    tenure_call_free(first);
  });
  tenure_call* const second = StartLock(nullptr, TENURE_FOREVER);
  EXPECT_EQ(tenure_call_check(second, error()), TENURE_OK);
  tenure_call_free(second);
}

TEST_F(CCall, CancelWaitsEndsPresentAndLaterWaitsAndReleasesNothing) {
  tenure_guard* const held = Lock("x");
  tenure_call* const waiting = StartLock();
  EXPECT_EQ(tenure_cancel_waits(c_, error()), TENURE_OK);
  EXPECT_EQ(Await(waiting), TENURE_CANCELLED);
  tenure_call* const later = StartLock();
  EXPECT_EQ(Await(later), TENURE_CANCELLED);
  EXPECT_EQ(tenure_guard_check(held, error()), TENURE_OK);
  EXPECT_EQ(tenure_shutdown(c_, kPatienceMs, error()), TENURE_OK) << message();
  tenure_call_free(later);
  tenure_call_free(waiting);
  tenure_guard_free(held);
}

TEST_F(CCall, ScopedLockThatOutlastsAShutdownIsInvalidButHeld) {
  tenure_lock_options options;
  tenure_lock_options_init(&options, sizeof(options));
  options.scoped = true;
  tenure_guard* guard = nullptr;
  ASSERT_EQ(tenure_lock(c_, x_, &options, &guard, error()), TENURE_OK);
  std::jthread([this] { tenure_shutdown(c_, 0, nullptr); }).join();
  EXPECT_EQ(tenure_guard_check(guard, error()), TENURE_ABORTED);
  EXPECT_TRUE(tenure_guard_holds_lock(guard));
  EXPECT_EQ(tenure_unlock(guard, kPatienceMs, error()), TENURE_OK) << message();
  EXPECT_FALSE(tenure_guard_holds_lock(guard));
  EXPECT_FALSE(tenure_guard_holds_lock(nullptr));
  tenure_guard_free(guard);
}

}  // namespace
}  // namespace tenure::c
