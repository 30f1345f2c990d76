// The kit acts alike on each driver of C++. tests/manual/kit_test.cc has the isolation levels.
#include "tenure/postgres/driver.h"

#include <list>
#include <memory>
#include <numeric>
#include <string>

#include "gmock/gmock.h"
#include "tenure/postgres/pqxx.h"
#include "tests/postgres/kit_fixture.h"

namespace tenure::postgres {
namespace {

// Stands for a user's client library.
namespace my {
struct Result {
  bool ok;
  std::string sqlstate;
  std::string message;
  std::optional<std::string> first_cell;
};
struct Connection {
  Result Exec(const char* sql, const std::vector<std::string>& parameters) {
    std::vector<const char*> values;
    for (const std::string& each : parameters) values.push_back(each.c_str());
    PGresult* const rows = PQexecParams(raw, sql, static_cast<int>(values.size()), nullptr,
                                        values.data(), nullptr, nullptr, 0);
    const char* const sqlstate = PQresultErrorField(rows, PG_DIAG_SQLSTATE);
    Result result{PQresultStatus(rows) != PGRES_FATAL_ERROR, sqlstate == nullptr ? "" : sqlstate,
                  PQerrorMessage(raw), std::nullopt};
    if (PQntuples(rows) > 0 && !PQgetisnull(rows, 0, 0)) result.first_cell = PQgetvalue(rows, 0, 0);
    PQclear(rows);
    return result;
  }
  bool in_transaction() const { return PQtransactionStatus(raw) != PQTRANS_IDLE; }

  PGconn* raw;
};
}  // namespace my

#include "blocks/kit_own_driver.inc"

class DriverTest : public KitFixture, public ::testing::WithParamInterface<std::string> {
 protected:
  // On a connection of its own, whose transactions are serializable.
  Driver& NewDriver() {
    if (GetParam() == "libpqxx") {
      using Serializable = BasicPqxxDriver<pqxx::isolation_level::serializable>;
      return *drivers_.emplace_back(
          std::make_unique<Serializable>(of_pqxx_.emplace_back(Address())));
    }
    PGconn* const raw = Connect();
    EXPECT_OK(Query(raw, "SET default_transaction_isolation = serializable"));
    if (GetParam() == "libpq") return *drivers_.emplace_back(std::make_unique<LibpqDriver>(raw));
    return *drivers_.emplace_back(
        std::make_unique<MyDriver>(mine_.emplace_back(my::Connection{raw})));
  }
  Text PayOnce(Driver& database, const std::string& card) {
    return database.RunOnce(key_, [&] { return Pay(database, card); });
  }

 private:
  std::list<pqxx::connection> of_pqxx_;
  std::list<my::Connection> mine_;
  std::vector<std::unique_ptr<Driver>> drivers_;
};
INSTANTIATE_TEST_SUITE_P(Each, DriverTest, ::testing::Values("libpq", "libpqxx", "own"),
                         [](const auto& each) { return each.param; });

TEST_P(DriverTest, ResponseKeepsEachByteAndMayBeEmpty) {
  Driver& database = NewDriver();
  std::string bytes(256, 0);
  std::iota(bytes.begin(), bytes.end(), 0);
  for (const std::string& response : {bytes, std::string()}) {
    Sql("TRUNCATE tenure_kit.keys");
    EXPECT_EQ(database.RunOnce(key_, [&] { return response; }), Text(response));
    EXPECT_EQ(Sql("SELECT encode(response, 'hex') FROM tenure_kit.keys"),
              absl::BytesToHexString(response));
    EXPECT_EQ(PayOnce(database, "again"), Text(response));
  }
}

TEST_P(DriverTest, LoserGetsTheWinnersOutcomeAndLeavesNoWrite) {
  Driver& loser = NewDriver();
  const auto lose = [&] {
    Text paid = Pay(loser, "loser");
    EXPECT_OK(PayOnce(NewDriver(), "winner"));
    return paid;
  };
  EXPECT_EQ(loser.RunOnce(key_, lose), Text("winner"));
  EXPECT_EQ(Cards(), "winner");
}

// The lock leaves its transaction's id in the row's xmax. drivers_test.py shows that the commit of
// such a lock waits for a standby.
TEST_P(DriverTest, EachReplayCommitsALockOnItsRow) {
  Driver& database = NewDriver();
  std::string last_locker = "0";
  const auto has_new_lock = [&] {
    const std::string locker =
        Sql("SELECT xmax FROM tenure_kit.keys WHERE txid_status(xmax::text::bigint) = 'committed'");
    return !locker.empty() && std::exchange(last_locker, locker) != locker;
  };
  const auto lose = [&] { return PayOnce(NewDriver(), "winner"); };
  EXPECT_EQ(database.RunOnce(key_, lose), Text("winner"));
  EXPECT_TRUE(has_new_lock());
  EXPECT_EQ(PayOnce(database, "again"), Text("winner"));
  EXPECT_TRUE(has_new_lock());
  EXPECT_EQ(database.keys().look_up(key_.scope, key_.key, key_.fingerprint).value(), "winner");
  EXPECT_TRUE(has_new_lock());
}

TEST_P(DriverTest, SerializableRunsOfNeighbouringKeysDoNotConflict) {
  Driver& first = NewDriver();
  const auto overlap = [&] {
    EXPECT_EQ(first.Query("SHOW transaction_isolation").value(), "serializable");
    Text paid = Pay(first, "first");
    EXPECT_OK(PayOnce(NewDriver(), "second"));
    return paid;
  };
  EXPECT_OK(first.RunOnce({"s", "neighbour", "f"}, overlap));
  EXPECT_EQ(Cards(), "first second");
}

TEST_P(DriverTest, EachRefusalHasItsCode) {
  Driver& database = NewDriver();
  const auto fence = [&](const Key& key, Revision token) {
    const auto operation = [&] {
      const absl::Status fenced = database.Fence("x", token);
      return fenced.ok() ? Text("") : fenced;
    };
    return database.RunOnce(key, operation).status();
  };
  EXPECT_TRUE(IsMisplacedCall(database.Fence("x", 9)));
  EXPECT_OK(fence({"s", "k", "f"}, 8));
  EXPECT_TRUE(IsOwnershipLost(fence({"s", "l", "f"}, 7)));
  EXPECT_TRUE(absl::IsAlreadyExists(fence({"s", "k", "g"}, 8)));
  EXPECT_TRUE(absl::IsInvalidArgument(fence({"s", std::string("k\0", 2), "f"}, 8)));
  EXPECT_TRUE(
      absl::IsInternal(database.Query("DO 'BEGIN RAISE insufficient_privilege; END'").status()));
  EXPECT_TRUE(
      absl::IsUnavailable(database.Query("DO 'BEGIN RAISE deadlock_detected; END'").status()));
}

TEST_P(DriverTest, SuccessIsNotStoredWithoutItsWrites) {
  for (const std::string mishap : {"SELECT 1 / 0", "ROLLBACK", "a lost connection"}) {
    Driver& database = NewDriver();
    const auto ignore_mishap = [&] {
      Text paid = Pay(database, "visa");
      if (mishap == "a lost connection") Disconnect();
      database.Query(mishap.c_str()).IgnoreError();
      return paid;
    };
    EXPECT_FALSE(database.RunOnce(key_, ignore_mishap).ok()) << mishap;
    EXPECT_EQ(KeyCount(), "0") << mishap;
  }
}

TEST_P(DriverTest, LostConnectionIsUnknownOnlyDuringTheCommit) {
  Driver& database = NewDriver();
  const auto disconnect = [&] {
    Disconnect();
    return "paid";
  };
  EXPECT_EQ(database.RunOnce(key_, disconnect).status().code(), absl::StatusCode::kUnavailable);
  DisconnectAtCommit();
  EXPECT_EQ(PayOnce(NewDriver(), "visa").status().code(), absl::StatusCode::kUnknown);
}

TEST_P(DriverTest, ConnectionServesARetryAfterARefusedCommit) {
  Driver& database = NewDriver();
  AtCommit("IF NEW.receipt = 1 THEN RAISE serialization_failure; END IF");
  EXPECT_TRUE(MayRetry(PayOnce(database, "first").status()));
  EXPECT_OK(PayOnce(database, "second"));
  EXPECT_EQ(Cards(), "second");
}

TEST_P(DriverTest, ReplayDoesNotAskTheCluster) {
  Driver& database = NewDriver();
  ASSERT_OK(PayOnce(database, "visa"));
  const IdempotencyStore store = coordinator_.idempotency(key_.scope);
  EXPECT_EQ(database.Execute(store, key_.key, "f", [] { return "again"; }), Text("visa"));
  EXPECT_TRUE(absl::IsNotFound(store.Wait(key_.key, {.wait = absl::ZeroDuration()}).status()));
  const client_internal::RunOnceFunction option = database.keys();
  EXPECT_EQ(client_internal::LookUp(option, "s", key_.key, "f").value(), "visa");
}

}  // namespace
}  // namespace tenure::postgres
