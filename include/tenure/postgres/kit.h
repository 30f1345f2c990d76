// SPDX-License-Identifier: Apache-2.0
// The kit for PostgreSQL on libpq, which you link yourself (docs/use/postgres.md).
#ifndef TENURE_POSTGRES_KIT_H_
#define TENURE_POSTGRES_KIT_H_

#include "tenure/internal/toolchain.h"

#include <libpq-fe.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "tenure/postgres/driver.h"

namespace tenure::postgres {

// It does not own the connection, and has no state of its own.
class LibpqDriver final : public Driver {
 public:
  explicit LibpqDriver(PGconn* connection) : connection_(connection) {}

 private:
  Cell Run(const char* sql, const std::vector<std::string>& parameters) override {
    std::vector<const char*> values;
    for (const std::string& each : parameters) values.push_back(each.c_str());
    const std::unique_ptr<PGresult, decltype(&PQclear)> result(
        PQexecParams(connection_, sql, static_cast<int>(values.size()), nullptr, values.data(),
                     nullptr, nullptr, 0),
        PQclear);
    const ExecStatusType status = PQresultStatus(result.get());
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
      return ErrorOf(absl::NullSafeStringView(PQresultErrorField(result.get(), PG_DIAG_SQLSTATE)),
                     PQerrorMessage(connection_));
    }
    if (PQntuples(result.get()) == 0 || PQgetisnull(result.get(), 0, 0)) return std::nullopt;
    return std::optional<std::string>(PQgetvalue(result.get(), 0, 0));
  }

  bool InTransaction() override { return PQtransactionStatus(connection_) != PQTRANS_IDLE; }

  absl::Status Commit() override {
    absl::Status status = Query("COMMIT").status();
    if (status.ok() || PQstatus(connection_) == CONNECTION_OK) return status;
    return InDoubt(status.message());
  }

  PGconn* const connection_;
};

// Each of these calls the function of its name on a LibpqDriver. driver.h describes them.

inline Cell Query(PGconn* database, const char* sql,
                  const std::vector<std::string>& parameters = {}) {
  return LibpqDriver(database).Query(sql, parameters);
}

inline absl::Status Fence(PGconn* database, std::string name, Revision token,
                          DurationArg idle = absl::Seconds(10)) {
  return LibpqDriver(database).Fence(std::move(name), token, idle);
}

inline Cell Outcome(PGconn* database, const Key& key) { return LibpqDriver(database).Outcome(key); }

inline absl::Status Complete(PGconn* database, const Key& key, TextArg response) {
  return LibpqDriver(database).Complete(key, response);
}

inline absl::StatusOr<std::string> RunOnce(PGconn* database, const Key& key, Operation operation) {
  return LibpqDriver(database).RunOnce(key, operation);
}

inline absl::StatusOr<std::string> Execute(PGconn* database, const IdempotencyStore& store,
                                           const std::string& key, const std::string& fingerprint,
                                           Operation operation,
                                           DurationArg wait = absl::Seconds(30)) {
  return LibpqDriver(database).Execute(store, key, fingerprint, operation, wait);
}

// For the option `database` of a handler for HTTP or gRPC.
inline auto KeysIn(PGconn* database) {
  const auto driver = std::make_shared<LibpqDriver>(database);
  return client_internal::DatabaseKeys{
      [driver](const auto&... arguments) { return driver->keys().run_once(arguments...); },
      [driver](const auto&... arguments) { return driver->keys().look_up(arguments...); }};
}

}  // namespace tenure::postgres

#endif  // TENURE_POSTGRES_KIT_H_
