// Runs the SQL recipe of docs/use/idempotency.md. The executor, which is the client that runs an
// attempt, is killed or paused after each SQL statement in turn.
#include "tenure/idempotency.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/manual/page.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::manual {
namespace {

class SqlKeyTest : public SqlTest {
 protected:
  void SetUp() override {
    SqlTest::SetUp();
    if (IsSkipped() || HasFatalFailure()) return;
    Execute(SqlOf("idempotency_create_table"));
    recipe_ = SqlOf("idempotency_book_payment");
    ASSERT_FALSE(recipe_.empty());
  }

  Attempt Begin(const std::string& key) {
    return std::move(coordinator_.idempotency("payments").Begin(key, "1000")->attempt);
  }
  // Revokes the attempt, as the expiry of its executor's lease would.
  void Lose(const Attempt& attempt) {
    EXPECT_OK(coordinator_.BreakAttempt("payments", attempt.key(), attempt.token(), "lost"));
  }

  static Values PaymentOf(const Attempt& attempt) {
    return {{":key", attempt.key()},
            {":id", "alice"},
            {":cents", "1000"},
            {":receipt", absl::StrCat("receipt of attempt ", attempt.number())}};
  }
  // Pays with the manual's recipe, and returns the receipt that the caller gets.
  std::string Pay(const std::string& key) {
    return coordinator_.idempotency("payments")
        .Execute(key, "1000",
                 [this](Attempt& attempt) -> absl::StatusOr<std::string> {
                   const Answer answer = Execute(recipe_, PaymentOf(attempt));
                   if (answer.rows.empty()) return absl::UnavailableError("no receipt");
                   return answer.rows[0];
                 })
        .value_or("no outcome");
  }

  // Runs the first `steps` statements of the recipe in another process, and then kills that
  // process.
  void RunAndDie(std::size_t steps, const Values& values) {
    const pid_t executor = fork();
    ASSERT_GE(executor, 0);
    if (executor == 0) {
      const std::unique_ptr<Connection> connection = database_->Connect();
      for (std::size_t step = 0; step < steps; ++step) connection->Run(recipe_[step], values);
      if (HasFailure()) _exit(1);
      raise(SIGKILL);
    }
    int status = 0;
    ASSERT_EQ(waitpid(executor, &status, 0), executor);
    EXPECT_TRUE(::testing::KilledBySignal(SIGKILL)(status));
  }

  std::vector<std::string> recipe_;
};

TEST_P(SqlKeyTest, PaymentIsBookedOnceIfFirstExecutorIsKilledAtAnySqlStatement) {
  for (std::size_t steps = 0; steps <= recipe_.size(); ++steps) {
    const std::string key = absl::StrCat("killed after ", steps);
    const Attempt first = Begin(key);
    RunAndDie(steps, PaymentOf(first));
    Lose(first);
    EXPECT_EQ(Pay(key), steps == recipe_.size() ? "receipt of attempt 1" : "receipt of attempt 2");
    EXPECT_EQ(Balance(), absl::StrCat(100 + 1000 * (steps + 1))) << key;
  }
}

TEST_P(SqlKeyTest, PaymentIsBookedOnceIfFirstExecutorIsPausedAtAnySqlStatement) {
  for (std::size_t steps = 0; steps <= recipe_.size(); ++steps) {
    const std::string key = absl::StrCat("paused after ", steps);
    const Attempt first = Begin(key);
    const std::unique_ptr<Connection> connection = database_->Connect();
    std::size_t step = 0;
    while (step < steps) connection->Run(recipe_[step++], PaymentOf(first));
    Lose(first);
    std::future<std::string> second = std::async(std::launch::async, [&] { return Pay(key); });
    EXPECT_TRUE(process::Eventually([&] {
      return second.wait_for(std::chrono::seconds(0)) == std::future_status::ready ||
             (steps > 1 && database_->HasBlockedStatement());
    }));
    while (step < recipe_.size()) connection->Run(recipe_[step++], PaymentOf(first));
    // The first executor's receipt wins if it ran more than one statement before its pause. The
    // first statement only begins the transaction, and the second claims the key.
    EXPECT_EQ(second.get(), steps > 1 ? "receipt of attempt 1" : "receipt of attempt 2") << key;
    EXPECT_EQ(Balance(), absl::StrCat(100 + 1000 * (steps + 1))) << key;
  }
}

// A real executor repeats its transaction if its commit got no answer. The second run must not pay
// again.
TEST_P(SqlKeyTest, ExecutorThatRepeatsItsTransactionPaysOnce) {
  const Attempt attempt = Begin("order");
  for (int run = 0; run < 2; ++run) {
    EXPECT_THAT(Execute(recipe_, PaymentOf(attempt)).rows,
                ::testing::ElementsAre("receipt of attempt 1"));
  }
  EXPECT_EQ(Balance(), "1100");
}

// docs/use/idempotency.md warns that a fencing token alone does not prevent a second payment: the
// retry has a higher token, so the database accepts it too.
TEST_P(SqlKeyTest, RetryWithFencingTokenButNoIdempotencyKeyInDatabasePaysTwice) {
  for (int run = 0; run < 2; ++run) {
    const Attempt attempt = Begin("order");
    Values values = {{":id", "alice"}, {":token", absl::StrCat(attempt.token())}};
    const Answer read = Execute(SqlOf("fencing_read_row"), values);
    values[":balance"] = absl::StrCat(std::stoi(read.rows.at(0)) + 1000);
    Execute(SqlOf("fencing_write_row"), values);
    Lose(attempt);
  }
  EXPECT_EQ(Balance(), "2100");
}

INSTANTIATE_TEST_SUITE_P(Each, SqlKeyTest, ::testing::ValuesIn(kSystems), SystemName);

}  // namespace
}  // namespace tenure::manual
