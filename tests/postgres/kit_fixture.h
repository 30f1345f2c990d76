// An empty database with the kit, and with a table `payments`.
#ifndef TENURE_TESTS_POSTGRES_KIT_FIXTURE_H_
#define TENURE_TESTS_POSTGRES_KIT_FIXTURE_H_

#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tenure/local.h"
#include "tenure/postgres/kit.h"
#include "tests/manual/database.h"
#include "tests/support/missing.h"
#include "tests/support/status.h"

namespace tenure::postgres {

class KitFixture : public ::testing::Test {
 protected:
  using Text = absl::StatusOr<std::string>;

  void SetUp() override {
    const absl::Status started = manual::NewPostgres().status();
    if (absl::IsNotFound(started)) SKIP_OUTSIDE_CI(started.message());
    ASSERT_OK(started);
    other_ = Connect();
    Sql("DROP SCHEMA IF EXISTS tenure_kit CASCADE");
    std::ifstream kit(TENURE_SOURCE_DIR "/src/sql/kit.sql");
    Sql(std::string(std::istreambuf_iterator<char>(kit), {}));
    Sql("CREATE TABLE payments (receipt serial, card text UNIQUE)");
  }
  ~KitFixture() override {
    for (PGconn* const each : connections_) PQfinish(each);
  }

  static std::string Address() {
    return manual::PostgresAddress() + " options=--client_min_messages=error";
  }
  PGconn* Connect() { return connections_.emplace_back(PQconnectdb(Address().c_str())); }

  // Runs on `other_`.
  std::string Sql(const std::string& statement) {
    return Query(other_, statement.c_str()).value().value_or("");
  }
  std::string Cards() { return Sql("SELECT string_agg(card, ' ' ORDER BY receipt) FROM payments"); }
  std::string KeyCount() { return Sql("SELECT count(*) FROM tenure_kit.keys"); }

  // Returns once the server has closed each connection that is idle in a transaction.
  void Disconnect() {
    Sql("SELECT pg_terminate_backend(pid, 600000) FROM pg_stat_activity "
        "WHERE state LIKE 'idle in%'");
  }
  // Each COMMIT of a payment then runs this statement of PL/pgSQL.
  void AtCommit(const std::string& statement) {
    Sql("CREATE FUNCTION at_commit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN " + statement +
        "; RETURN NULL; END'");
    Sql("CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON payments INITIALLY DEFERRED "
        "FOR EACH ROW EXECUTE FUNCTION at_commit()");
  }
  void DisconnectAtCommit() {
    AtCommit("PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(600)");
  }

  static Text Pay(Driver& database, const std::string& card) {
    const Cell written = database.Query("INSERT INTO payments (card) VALUES ($1)", {card});
    return written.ok() ? Text(card) : written.status();
  }

  PGconn* other_ = nullptr;
  const Key key_{"s", "$2'); --", "f"};
  Coordinator coordinator_ = *OpenLocal();

 private:
  std::vector<PGconn*> connections_;
};

}  // namespace tenure::postgres

#endif  // TENURE_TESTS_POSTGRES_KIT_FIXTURE_H_
