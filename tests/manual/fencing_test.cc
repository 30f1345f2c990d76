// Runs the SQL and C++ recipes of docs/use/fencing.md, with a lock holder that pauses and loses its
// lock.
#include "tenure/fencing.h"

#include <cstdint>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/kept_locks.h"
#include "tenure/mutex.h"
#include "tests/manual/page.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::manual {
namespace {

#include "blocks/fencing_account_class.inc"

class SqlFenceTest : public SqlTest {
 protected:
  // Breaks the lock if it is held, and acquires it as the next holder. Returns the new fencing
  // token. Tests keep using the old token, as a paused holder would.
  Revision TakeOver() {
    if (guard_.Valid()) {
      EXPECT_OK(coordinator_.BreakLock("account", guard_.token(), "it is paused"));
    }
    guard_ = *coordinator_.mutex("account").Lock({.wait = kPatience});
    return guard_.fence();
  }

  static Values ValuesOf(Revision token, int balance = 0, const std::string& id = "alice") {
    return {{":id", id}, {":token", absl::StrCat(token)}, {":balance", absl::StrCat(balance)}};
  }
  // Reads the balance with the manual's SQL. Empty if the token is refused or the row is missing.
  std::optional<int> Read(Revision token, const char* recipe = kRead,
                          const std::string& id = "alice") {
    const Answer answer = Execute(SqlOf(recipe), ValuesOf(token, 0, id));
    if (answer.rows.empty()) return std::nullopt;
    return std::stoi(answer.rows[0]);
  }
  bool Write(Revision token, int balance, const std::string& id = "alice") {
    return Execute(SqlOf(kWrite), ValuesOf(token, balance, id)).changed == 1;
  }

  static constexpr char kRead[] = "fencing_read_row";
  static constexpr char kWrite[] = "fencing_write_row";
  static constexpr char kReadOrCreate[] = "fencing_read_or_insert_row";

  LockGuard guard_;
};

TEST_P(SqlFenceTest, L9_StaleHolderIsRefusedAfterNextHolderHasRead) {
  for (const char* recipe : {kRead, kReadOrCreate}) {
    const int balance = std::stoi(Balance());
    const Revision paused = TakeOver();
    EXPECT_EQ(Read(paused, recipe), balance);
    const Revision next = TakeOver();
    EXPECT_EQ(Read(next, recipe), balance);
    EXPECT_FALSE(Write(paused, balance + 10)) << recipe;
    EXPECT_TRUE(Write(next, balance + 5));
    EXPECT_FALSE(Write(paused, balance + 10));
    EXPECT_EQ(Read(paused, recipe), std::nullopt);
    EXPECT_EQ(Read(next, recipe), balance + 5) << "the current holder may read repeatedly";
  }
}

TEST_P(SqlFenceTest, StaleHolderCanStillWriteBeforeNextHolderReadsAndThatReadSeesIt) {
  const Revision paused = TakeOver();
  EXPECT_EQ(Read(paused), 100);
  const Revision next = TakeOver();
  EXPECT_TRUE(Write(paused, 110));
  EXPECT_EQ(Read(next), 110);
}

TEST_P(SqlFenceTest, ReadByNextHolderWaitsForUncommittedWriteOfStaleHolder) {
  const Revision paused = TakeOver();
  EXPECT_EQ(Read(paused), 100);
  const std::unique_ptr<Connection> connection = database_->Connect();
  connection->Run("BEGIN", {});
  EXPECT_EQ(connection->Run(SqlOf(kWrite).at(0), ValuesOf(paused, 110)).changed, 1);
  const Revision next = TakeOver();
  std::future<std::optional<int>> read = std::async(std::launch::async, [&] { return Read(next); });
  EXPECT_TRUE(process::Eventually([&] { return database_->HasBlockedStatement(); }));
  connection->Run("COMMIT", {});
  EXPECT_EQ(read.get(), 110);
}

TEST_P(SqlFenceTest, StaleHolderIsRefusedAfterNextHolderHasWrittenWithoutReading) {
  const Revision paused = TakeOver();
  EXPECT_TRUE(Write(TakeOver(), 105));
  EXPECT_FALSE(Write(paused, 110));
  EXPECT_EQ(Balance(), "105");
}

TEST_P(SqlFenceTest, ReadOrCreateInsertsMissingRowThatRefusesStaleHolder) {
  const Revision paused = TakeOver();
  const Revision next = TakeOver();
  EXPECT_EQ(Read(next, kRead, "bob"), std::nullopt);
  EXPECT_EQ(Read(next, kReadOrCreate, "bob"), 0);
  EXPECT_EQ(Read(paused, kReadOrCreate, "bob"), std::nullopt);
  EXPECT_FALSE(Write(paused, 10, "bob"));
  EXPECT_TRUE(Write(next, 5, "bob"));
  EXPECT_EQ(Balance("bob"), "5");
}

// The first thread's write gets no answer in time, and arrives after that of the second thread.
TEST_P(SqlFenceTest, LateWriteLosesAnUpdateOnlyIfItsLockWasKept) {
  const KeptLocks locks(coordinator_, {.keep = absl::InfiniteDuration()});
  for (const bool keeps : {false, true}) {
    LockGuard first = *locks.Lock(keeps ? "kept" : "released");
    const Revision late = first.token();
    const int balance = Read(late).value();
    keeps ? locks.Keep(std::move(first)) : void(first = LockGuard());
    const LockGuard second = *locks.Lock(keeps ? "kept" : "released");
    EXPECT_TRUE(Write(second.token(), Read(second.token()).value() + 5));
    EXPECT_EQ(Write(late, balance + 10), keeps);
    EXPECT_EQ(Read(second.token()), balance + (keeps ? 10 : 5));
  }
}

TEST_P(SqlFenceTest, SecondHighestPossibleTokenIsRefusedAfterReadWithHighest) {
  constexpr Revision kHighest = (Revision{1} << 53) - 1;
  EXPECT_EQ(Read(kHighest), 100);
  EXPECT_FALSE(Write(kHighest - 1, 110));
}

INSTANTIATE_TEST_SUITE_P(Each, SqlFenceTest, ::testing::ValuesIn(kSystems), SystemName);

TEST(FencingManualTest, FencingHeaderQuotesSameSqlAsManual) {
  for (const char* name : {"fencing_add_column", "fencing_read_row", "fencing_write_row"}) {
    EXPECT_THAT(TextOf("include/tenure/fencing.h"), ::testing::HasSubstr(SqlOf(name).at(0)));
  }
}

TEST(FencingManualTest, InMemoryAccountRefusesStaleHolderAfterNextHolderHasRead) {
  Account account;
  EXPECT_OK(account.Write(7, 100));
  EXPECT_EQ(account.Read(8).value_or(-1), 100);
  EXPECT_FALSE(account.Write(7, 110).ok());
  EXPECT_FALSE(account.Read(7).ok());
  EXPECT_OK(account.Write(8, 105));
  EXPECT_EQ(account.Read(8).value_or(-1), 105);
}

}  // namespace
}  // namespace tenure::manual
