// The leader's bound on the deadlock searches that are under way.
#include "member/actor/search_budget.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

// The owner "holder" has the lock "hot".
class SearchBudgetTest : public ::testing::Test {
 protected:
  SearchBudgetTest() {
    EXPECT_OK(machine_.Start({}, 0));
    const Command open = {.key = kKey, .operation = OpenSession{.ttl_ns = 10'000'000'000}};
    session_ = std::get<SessionOpened>(machine_.Apply(0, {open}).replies.at(0).result).session;
    EXPECT_TRUE(Ask("holder", "hot"));
    Commit();
  }

  bool Ask(const std::string& owner, const std::string& name, bool detects = true) {
    return Send(AcquireLock{
        .name = name, .wait_ns = kWaitForever, .owner = owner, .detect_deadlock = detects});
  }
  bool Send(Operation operation) {
    Command command = {.session = session_,
                       .key = kKey,
                       .sequence = sequence_ + 1,
                       .acknowledged_through = sequence_,
                       .operation = std::move(operation)};
    if (!budget_.Admit(machine_, command)) return false;
    ++sequence_;
    under_way_.push_back(std::move(command));
    return true;
  }
  // Lets `count` new owners take a lock of their own, and then ask for `name` at once. Returns how
  // many of those requests were admitted.
  int AskAsHolders(int count, const std::string& name, AcquireLock request = {}) {
    request.name = name;
    request.wait_ns = kWaitForever;
    request.detect_deadlock = true;
    int admitted = 0;
    for (int i = 0; i < count; ++i) {
      request.owner = absl::StrCat("txn-", ++owners_);
      EXPECT_TRUE(Ask(request.owner, request.owner));
      admitted += Send(request);
    }
    return admitted;
  }
  void QueueOwnersThatHoldNothing(int count) {
    for (int i = 0; i < count; ++i) ASSERT_TRUE(Ask(absl::StrCat("new-", ++owners_), "hot"));
    Commit();
  }
  void Commit() {
    ++index_;
    budget_.BeginTurn(/*last_index=*/index_, /*applied=*/index_ - 1);
    for (const Reply& reply : machine_.Apply(0, std::exchange(under_way_, {})).replies)
      EXPECT_EQ(reply.code, ReplyCode::kOk) << reply.message;
    budget_.BeginTurn(index_, index_);
  }

  static constexpr InstanceKey kKey = {1, 2};
  machine::Machine machine_;
  SearchBudget budget_;
  SessionId session_ = 0;
  Sequence sequence_ = 0;
  Index index_ = 1;
  int owners_ = 0;
  std::vector<Command> under_way_;
};

TEST_F(SearchBudgetTest, FewSearchesOfALongQueueAreUnderWayAtATime) {
  QueueOwnersThatHoldNothing(3000);
  EXPECT_EQ(AskAsHolders(100, "hot"), 8);
  // Their entry is in the log, and not applied.
  budget_.BeginTurn(index_ + 1, index_);
  EXPECT_EQ(AskAsHolders(1, "hot"), 0);
  Commit();
  EXPECT_EQ(AskAsHolders(100, "hot"), 8);
}

TEST_F(SearchBudgetTest, QueueThatIsStillUnderWayCounts) {
  const int admitted = AskAsHolders(3000, "not yet taken");
  EXPECT_GT(admitted, 100);
  EXPECT_LT(admitted, 200);
}

TEST_F(SearchBudgetTest, LongQueueBehindALocksHolderCounts) {
  QueueOwnersThatHoldNothing(3000);
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(Ask(absl::StrCat("convoy-", i), absl::StrCat("row-", i)));
    ASSERT_TRUE(Ask(absl::StrCat("convoy-", i), "hot", /*detects=*/false));
  }
  Commit();
  int admitted = 0;
  for (int i = 0; i < 100; ++i) admitted += AskAsHolders(1, absl::StrCat("row-", i));
  EXPECT_EQ(admitted, 8);
}

// Any of the waits under way may lie on a search's path.
TEST_F(SearchBudgetTest, WaitsUnderWayForOtherLocksCount) {
  for (int i = 0; i < 3000; ++i) ASSERT_TRUE(Ask("holder", absl::StrCat("row-", i)));
  Commit();
  for (int round = 0; round < 2; ++round) {
    int admitted = 0;
    for (int i = 0; i < 1000; ++i)
      admitted += AskAsHolders(1, absl::StrCat("row-", 1000 * round + i));
    EXPECT_GT(admitted, 100);
    EXPECT_LT(admitted, 200);
    Commit();
  }
}

TEST_F(SearchBudgetTest, UsedBudgetHoldsUpNoRequestThatNeedsNoSearch) {
  QueueOwnersThatHoldNothing(3000);
  ASSERT_LT(AskAsHolders(100, "hot"), 100);
  EXPECT_TRUE(Ask("holds nothing", "hot"));
  EXPECT_TRUE(Ask("txn-3001", "free"));
  EXPECT_TRUE(Ask("txn-3001", "hot", /*detects=*/false));
}

TEST_F(SearchBudgetTest, RequestsUnderWayCountOnlyIfTheyConflict) {
  EXPECT_EQ(AskAsHolders(1000, "table", {.mode = LockMode::kShared}), 1000);
  const AcquireLock permit = {.mode = LockMode::kPermits, .permits = 1, .total = 1000};
  EXPECT_EQ(AskAsHolders(1000, "pool", permit), 1000);
  EXPECT_LT(AskAsHolders(1000, "pool", permit), 200);
  Commit();
  EXPECT_EQ(AskAsHolders(1, "other table", {.mode = LockMode::kShared}), 1);
  EXPECT_EQ(AskAsHolders(1, "other table"), 1);
  EXPECT_LT(AskAsHolders(1000, "other table", {.mode = LockMode::kShared}), 200);
}

// The holder's release may be under way, so that its next request queues behind the waiters.
TEST_F(SearchBudgetTest, HoldersOwnRequestCountsOnlyIfOthersWait) {
  ASSERT_TRUE(Ask("holder", "quiet"));
  QueueOwnersThatHoldNothing(3000);
  ASSERT_LT(AskAsHolders(100, "hot"), 100);
  EXPECT_FALSE(Ask("holder", "hot"));
  EXPECT_TRUE(Ask("holder", "quiet"));
}

TEST_F(SearchBudgetTest, RequestThatIsCancelledAlreadyCostsNothing) {
  QueueOwnersThatHoldNothing(3000);
  ASSERT_TRUE(Ask("late", "row"));
  const Sequence cancelled = ++sequence_;
  ASSERT_TRUE(Send(CancelWait{cancelled}));
  Commit();
  ASSERT_LT(AskAsHolders(100, "hot"), 100);
  const AcquireLock request = {
      .name = "hot", .wait_ns = kWaitForever, .owner = "late", .detect_deadlock = true};
  EXPECT_FALSE(Send(request));
  EXPECT_TRUE(budget_.Admit(
      machine_, {.session = session_, .key = kKey, .sequence = cancelled, .operation = request}));
}

}  // namespace
}  // namespace tenure::member
