// postgres/kit.h at each isolation level, and the C++ of docs/use/postgres.md and docs/use/http.md.
#include "tenure/postgres/kit.h"

#include <sys/socket.h>

#include <future>
#include <stdexcept>

#include "base/descriptor.h"
#include "gmock/gmock.h"
#include "tenure/http/idempotent_handler.h"
#include "tenure/local.h"
#include "tests/manual/page.h"
#include "tests/support/missing.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::manual {
namespace {

namespace pg = postgres;

#include "blocks/kit_charge_in_cpp.inc"

class KitTest : public ::testing::TestWithParam<const char*> {
 protected:
  using Text = absl::StatusOr<std::string>;

  void SetUp() override {
    const absl::Status started = NewPostgres().status();
    if (absl::IsNotFound(started)) SKIP_OUTSIDE_CI(started.message());
    ASSERT_OK(started);
    for (PGconn** each : {&a_, &b_}) {
      *each = PQconnectdb((PostgresAddress() + " options=--client_min_messages=error").c_str());
      ASSERT_OK(pg::Query(*each, "SELECT set_config('default_transaction_isolation', $1, false)",
                          {GetParam()}));
    }
    ASSERT_OK(pg::Query(a_, "DROP SCHEMA IF EXISTS tenure_kit CASCADE"));
    EXPECT_THAT(Run(a_, "early").status().ToString(), ::testing::HasSubstr("tenure schema"));
    ASSERT_OK(pg::Query(a_, TextOf("src/sql/kit.sql").c_str()));
    ASSERT_OK(pg::Query(a_, "CREATE TABLE payments (receipt serial, card text UNIQUE)"));
  }
  ~KitTest() override {
    for (PGconn* each : {a_, b_}) PQfinish(each);
  }

  static Text Write(PGconn* database, const std::string& card) {
    const absl::Status written =
        pg::Query(database, "INSERT INTO payments (card) VALUES ($1)", {card}).status();
    return written.ok() ? Text(card + '\0') : written;
  }
  Text Run(PGconn* database, const std::string& card) {
    return pg::RunOnce(database, key_, [&] { return Write(database, card); });
  }
  int Post(const decltype(http::Options::database)& database) {
    const auto pay = [] { return http::Response{201}; };
    return http::RunIdempotent(coordinator_, {"bob", "k"}, pay,
                               {.database = database, .scope = "shop"})
        .status;
  }
  std::string Rows() {
    return pg::Query(b_, "SELECT string_agg(card, ' ') FROM payments").value().value_or("");
  }

  PGconn *a_ = nullptr, *b_ = nullptr;
  pg::Key key_{"s", "'); --", "f"};
  const Coordinator coordinator_ = *OpenLocal();
};
INSTANTIATE_TEST_SUITE_P(Levels, KitTest,
                         ::testing::Values("read committed", "repeatable read", "serializable"));

TEST_P(KitTest, LoserGetsTheWinnersOutcomeAndLeavesNoWrite) {
  for (const std::string winner : {"other", "loser"}) {  // the second fails the loser's own write
    key_.key += winner;
    ASSERT_OK(pg::Query(a_, "BEGIN"));
    ASSERT_OK(Write(a_, "before"));
    EXPECT_EQ(pg::RunOnce(a_, key_,
                          [&] {
                            EXPECT_OK(Run(b_, winner));
                            return Write(a_, "loser");
                          }),
              Text(winner + '\0'));
  }
  key_.fingerprint = "g";
  EXPECT_TRUE(absl::IsAlreadyExists(Run(a_, "late").status()));
  key_.key += '\0';
  EXPECT_TRUE(absl::IsInvalidArgument(Run(a_, "late").status()));
  EXPECT_THROW(pg::RunOnce(b_, {"s", "k", ""},
                           [&]() -> Text { throw std::runtime_error(*Write(b_, "thrown")); })
                   .IgnoreError(),
               std::runtime_error);
  EXPECT_EQ(Rows(), "other loser");
}

TEST_P(KitTest, FenceNeedsATransactionAndEndsThatOfAPausedOrStaleHolder) {
  EXPECT_TRUE(absl::IsFailedPrecondition(pg::Fence(a_, "x", 7)));
  EXPECT_TRUE(absl::IsFailedPrecondition(pg::Complete(a_, key_, "")));
  for (PGconn* each : {a_, b_}) ASSERT_OK(pg::Query(each, "BEGIN"));
  ASSERT_OK(Write(a_, "paused"));
  ASSERT_OK(pg::Fence(a_, "x", 7, absl::Milliseconds(50)));
  EXPECT_TRUE(absl::IsInvalidArgument(pg::Fence(b_, "x", 8, absl::Nanoseconds(-1))));
  ASSERT_OK(pg::Fence(b_, "x", 8, absl::InfiniteDuration()));
  ASSERT_OK(pg::Query(b_, "COMMIT"));
  EXPECT_TRUE(MayRetry(pg::Query(a_, "COMMIT").status()));
  ASSERT_OK(pg::Query(b_, "BEGIN"));
  ASSERT_OK(Write(b_, "stale"));
  EXPECT_TRUE(IsOwnershipLost(pg::Fence(b_, "x", 7)));
  pg::Query(b_, "COMMIT").IgnoreError();
  EXPECT_EQ(Rows(), "");
}

TEST_P(KitTest, LostAnswerToCommitIsUnknownAndTheRetryGetsItsOutcome) {
  for (const char* const sql : {"CREATE FUNCTION waits() RETURNS trigger LANGUAGE plpgsql AS "
                                "'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END'",
                                "CREATE CONSTRAINT TRIGGER waits AFTER INSERT ON payments "
                                "INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION waits()",
                                "SELECT pg_advisory_lock(1)"})
    ASSERT_OK(pg::Query(b_, sql));
  const Descriptor socket(dup(PQsocket(a_)));
  std::future<Text> first = std::async(std::launch::async, [&] { return Run(a_, "first"); });
  EXPECT_TRUE(process::Eventually(
      [&] { return pg::Query(b_, "SELECT 1 FROM pg_locks WHERE NOT granted")->has_value(); }));
  shutdown(socket.get(), SHUT_RD);
  EXPECT_TRUE(absl::IsUnknown(first.get().status()));
  ASSERT_OK(pg::Query(b_, "SELECT pg_advisory_unlock(1)"));
  EXPECT_EQ(Run(b_, "second"), Text(std::string("first") + '\0'));
  EXPECT_EQ(Rows(), "first");
}

TEST_P(KitTest, ClusterReplaysOnlyWhatItStoredWithoutTheKit) {
  EXPECT_EQ(Charge(coordinator_, a_, "k", "visa"), Text("1"));
  EXPECT_EQ(Charge(coordinator_, b_, "k", "visa"), Text("1"));
  ASSERT_OK(pg::Query(a_, "TRUNCATE payments, tenure_kit.keys"));  // as a failover can
  EXPECT_EQ(Charge(coordinator_, b_, "k", "visa"), Text("2"));
  ASSERT_OK(coordinator_.idempotency("payments")
                .Begin("old", Fingerprint("amex"))
                ->attempt.Complete("0"));
  EXPECT_EQ(Charge(coordinator_, b_, "old", "amex"), Text("0"));
  EXPECT_EQ(Rows(), "visa");
}

TEST_P(KitTest, RefusedFingerprintInTheClusterHidesNoOutcome) {
  const auto post = [&](const Coordinator& coordinator, const char* body) {
    return http::RunIdempotent(
               coordinator, {"bob", "k", "POST", "/", body}, [] { return http::Response{201}; },
               {.database = pg::KeysIn(a_), .also_in_cluster = true, .scope = "shop"})
        .status;
  };
  EXPECT_EQ(post(*OpenLocal(), "first"), 201);
  EXPECT_EQ(post(coordinator_, "other"), 422);
  EXPECT_EQ(post(coordinator_, "first"), 201);
  EXPECT_EQ(Charge(*OpenLocal(), a_, "k", "visa"), Text("1"));
  EXPECT_TRUE(absl::IsAlreadyExists(Charge(coordinator_, a_, "k", "amex").status()));
  EXPECT_EQ(Charge(coordinator_, a_, "k", "visa"), Text("1"));
}

TEST_P(KitTest, HttpAnswerIsStoredWithItsWritesUnlessItIsTemporary) {
  const Coordinator& coordinator = coordinator_;
  PGconn* const database = a_;
  const std::string customer = "alice", key = "k", body;
  for (const int status : {429, 201, 202}) {
    const auto book = [&] { return http::Response{status, {}, *Write(a_, absl::StrCat(status))}; };
#include "blocks/http_run_idempotent.inc"
    EXPECT_EQ(answer.status, status == 429 ? 429 : 201);
  }
  EXPECT_EQ(Rows(), "201");
}

TEST_P(KitTest, HttpHandlerRunsInTheTransactionThatItsCallerHasBegun) {
  ASSERT_OK(pg::Query(a_, "BEGIN"));
  ASSERT_OK(Write(a_, "before"));
  EXPECT_EQ(Post(pg::KeysIn(a_)), 201);
  EXPECT_EQ(Rows(), "before");
}

TEST_P(KitTest, CommittedOutcomeNeedsNoCluster) {
  const auto without_look_up = [this](const auto&... arguments) {
    return pg::KeysIn(a_)(arguments...);
  };
  EXPECT_EQ(Post(without_look_up), 201);
  EXPECT_EQ(Charge(coordinator_, a_, "k", "visa"), Text("1"));
  ASSERT_OK(Coordinator(coordinator_).Shutdown());
  EXPECT_EQ(Post(without_look_up), 201);
  EXPECT_EQ(Post(nullptr), 503);
  EXPECT_EQ(Charge(coordinator_, a_, "k", "visa"), Text("1"));
  EXPECT_TRUE(MayRetry(Charge(coordinator_, a_, "l", "amex").status()));
}

TEST_P(KitTest, HttpReplayDoesNotAskTheCluster) {
  EXPECT_EQ(Post(pg::KeysIn(a_)), 201);
  const IdempotencyStore store = coordinator_.idempotency("shop/" + Fingerprint("bob"));
  ASSERT_OK(store.Forget("k"));
  EXPECT_EQ(Post(pg::KeysIn(a_)), 201);
  EXPECT_TRUE(absl::IsNotFound(store.Wait("k", {.wait = absl::ZeroDuration()}).status()));
}

}  // namespace
}  // namespace tenure::manual
