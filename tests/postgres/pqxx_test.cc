// What only the driver for libpqxx has: exceptions, and objects for transactions.
#include "tenure/postgres/pqxx.h"

#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <tuple>

#include "gmock/gmock.h"
#include "tests/postgres/kit_fixture.h"

namespace tenure::postgres {
namespace {

#include "blocks/kit_charge_with_pqxx.inc"

class PqxxTest : public KitFixture {
 protected:
  static constexpr char kInsert[] = "INSERT INTO payments (card) VALUES ('visa')";

  Text Once(const std::function<void(pqxx::work&)>& write) {
    pqxx::connection connection(Address());
    PqxxDriver database(connection);
    return database.RunOnce(key_, [&] {
      write(database.transaction());
      return "paid";
    });
  }
};

TEST_F(PqxxTest, FunctionOfThePageChargesOnce) {
  pqxx::connection connection(Address());
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Charge(coordinator_, connection, "k", "visa"), Text("1"));
  EXPECT_TRUE(absl::IsInternal(Charge(coordinator_, connection, "l", "visa").status()));
  EXPECT_EQ(Cards(), "visa");
}

TEST_F(PqxxTest, ExceptionThatTheWinnersRowCausesGivesItsOutcome) {
  const auto lose = [&](pqxx::work& work) {
    EXPECT_OK(Once([](pqxx::work& winner) { winner.exec(kInsert); }));
    work.exec(kInsert);
  };
  EXPECT_EQ(Once(lose), Text("paid"));
}

TEST_F(PqxxTest, OtherExceptionPassesAndUndoesTheWrites) {
  const auto fail = [](pqxx::work& work) {
    work.exec(kInsert);
    throw std::runtime_error("a bug");
  };
  EXPECT_THROW(Once(fail).IgnoreError(), std::runtime_error);
  EXPECT_EQ(Cards(), "");
}

TEST_F(PqxxTest, ExceptionAboutAResultPassesAndInvitesNoRetry) {
  const auto read_null = [](pqxx::work& work) { work.exec("SELECT NULL")[0][0].as<int>(); };
  EXPECT_THROW(Once(read_null).IgnoreError(), pqxx::conversion_error);
  const auto read_no_row = [](pqxx::work& work) { work.exec("SELECT 1 WHERE false").at(0); };
  EXPECT_ANY_THROW(Once(read_no_row).IgnoreError());
}

TEST_F(PqxxTest, ConnectionIsUsableAfterAFailedCopy) {
  pqxx::connection connection(Address());
  for (const Text& result : {Text("imported"), Text(absl::InvalidArgumentError("cut off"))}) {
    PqxxDriver database(connection);
    const auto import = [&] {
#if PQXX_VERSION_MAJOR < 7
      pqxx::stream_to rows(database.transaction(), "payments");
#else
      auto rows = pqxx::stream_to::raw_table(database.transaction(), "payments");
#endif
      rows << std::make_tuple(std::string("no number"), std::string("visa"));
      return result;
    };
    EXPECT_FALSE(database.RunOnce(key_, import).ok());
    EXPECT_OK(database.Query("SELECT 1"));
  }
}

TEST_F(PqxxTest, SuccessAfterASwallowedExceptionIsNotStored) {
  EXPECT_FALSE(Once([](pqxx::work& work) { EXPECT_ANY_THROW(work.exec("SELECT 1 / 0")); }).ok());
  const auto lose_connection = [&](pqxx::work& work) {
    Disconnect();
    for (int i = 0; i < 3; ++i) EXPECT_ANY_THROW(work.exec_params("SELECT 1 / $1", 0));
  };
  EXPECT_FALSE(Once(lose_connection).ok());
  EXPECT_EQ(KeyCount(), "0");
}

TEST_F(PqxxTest, NoWriteCommitsByItselfAfterALostConnection) {
  const auto go_on = [&](pqxx::work& work) {
    work.conn().prepare("pay", kInsert);
    {
      pqxx::subtransaction optional(work);
      optional.exec("SELECT 1");
      Disconnect();
      EXPECT_ANY_THROW(optional.exec("SELECT 1"));
    }
    work.exec_prepared("pay");
  };
  EXPECT_EQ(Once(go_on).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(Cards(), "");
}

TEST_F(PqxxTest, StaleHolderThatIgnoresItsFencesCommitsNothing) {
  Sql("SELECT tenure_kit.fence('x', 8)");
  const auto ignore_fences = [](pqxx::work& work) {
    PqxxDriver(work).Fence("x", 7).IgnoreError();
    PqxxDriver(work).Fence("y", 7).IgnoreError();
    work.exec_params("INSERT INTO payments (card) VALUES ($1)", "visa");
  };
  EXPECT_FALSE(Once(ignore_fences).ok());
  EXPECT_EQ(Cards(), "");
}

TEST_F(PqxxTest, KeptConnectionRecoversAsItDoesWithoutTheKit) {
  pqxx::connection connection(Address());
  Sql(absl::StrCat("SELECT pg_terminate_backend(", connection.backendpid(), ", 600000)"));
  EXPECT_TRUE(MayRetry(PqxxDriver(connection).Query("SELECT 1").status()));
  const bool connects_again = PQXX_VERSION_MAJOR < 7;
  const Text result = Charge(coordinator_, connection, "k", "visa");
  EXPECT_EQ(result.status().code(),
            connects_again ? absl::StatusCode::kOk : absl::StatusCode::kUnavailable);
}

TEST_F(PqxxTest, OperationGoesOnAfterAFailedSubtransaction) {
  const auto go_on = [](pqxx::work& work) {
    EXPECT_ANY_THROW(pqxx::subtransaction(work).exec("SELECT 1 / 0"));
    work.exec(kInsert);
  };
  EXPECT_OK(Once(go_on));
  EXPECT_EQ(Cards(), "visa");
}

TEST_F(PqxxTest, OperationThatEndsOrBeginsATransactionGetsAdvice) {
  for (const Text& result :
       {Once([](pqxx::work& work) { work.commit(); }), Once([](pqxx::work& work) { work.abort(); }),
        Once([](pqxx::work& work) { pqxx::work second(work.conn()); })}) {
    EXPECT_THAT(result.status().ToString(), ::testing::HasSubstr("the driver's transaction()"));
  }
  EXPECT_EQ(KeyCount(), "0");
}

TEST_F(PqxxTest, SingleStepsWorkInTheCallersTransaction) {
  pqxx::connection connection(Address());
  pqxx::work work(connection);
  EXPECT_EQ(PqxxDriver(work).Outcome(key_).value(), std::nullopt);
  EXPECT_OK(PqxxDriver(work).Fence("x", 7));
  EXPECT_OK(PqxxDriver(work).Complete(key_, "first"));
  EXPECT_EQ(KeyCount(), "0");
  work.commit();
  EXPECT_EQ(KeyCount(), "1");
  EXPECT_TRUE(absl::IsFailedPrecondition(PqxxDriver(work).Fence("x", 8)));
}

TEST_F(PqxxTest, RunOnceEndsTheCallersTransaction) {
  pqxx::connection connection(Address());
  for (const char* const card : {"first", "second"}) {
    pqxx::work work(connection);
    PqxxDriver database(work);
    ASSERT_OK(Pay(database, card));
    EXPECT_EQ(database.RunOnce(key_, [&] { return card; }), Text("first"));
    EXPECT_THROW(work.exec("SELECT 1"), pqxx::usage_error);
    EXPECT_THROW(database.transaction(), pqxx::usage_error);
  }
  EXPECT_EQ(Cards(), "first");
}

}  // namespace
}  // namespace tenure::postgres
