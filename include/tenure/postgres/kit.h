// SPDX-License-Identifier: Apache-2.0
// Idempotency keys and fences in the transaction of your own writes (docs/use/postgres.md). This
// header needs libpq, which you link yourself. The database needs `tenure schema | psql`.
//
// Each call blocks for its round trips. A connection serves one thread at a time. Errors:
//   kUnavailable         The connection is lost, or the server asks for a retry
//   kAlreadyExists       The key has another fingerprint
//   kInvalidArgument     The server refuses a value, such as a key that is not UTF-8
//   kFailedPrecondition  No transaction is open, or the kit is missing
//   kInternal            Any other error of the server
#ifndef TENURE_POSTGRES_KIT_H_
#define TENURE_POSTGRES_KIT_H_

#include <libpq-fe.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/internal/database_keys.h"

namespace tenure::postgres {

// One operation. The fields are text, and mean the same as for IdempotencyStore.
struct Key {
  std::string scope;
  std::string key;
  std::string fingerprint;
};

// The first column of the first row. Empty for NULL, and if there is no row.
using Cell = absl::StatusOr<std::optional<std::string>>;

namespace internal {

// https://www.postgresql.org/docs/current/errcodes-appendix.html
inline absl::Status ErrorOf(PGconn* database, const PGresult* result) {
  const absl::string_view state =
      absl::NullSafeStringView(PQresultErrorField(result, PG_DIAG_SQLSTATE));
  const absl::string_view text = absl::StripAsciiWhitespace(PQerrorMessage(database));
  if (state == "TN001") return WithOwnershipLost(absl::FailedPreconditionError(text));
  if (state == "TN002") return absl::AbortedError(text);
  if (state == "TN003") return absl::AlreadyExistsError(text);
  if (state == "3F000" && absl::StrContains(text, "tenure_kit"))
    return absl::FailedPreconditionError("the database lacks the kit: run `tenure schema | psql`");
  for (const char* const passing : {"08", "25006", "25P03", "25P04", "40", "53", "55P03", "57"}) {
    if (state.empty() || absl::StartsWith(state, passing)) return absl::UnavailableError(text);
  }
  return absl::StartsWith(state, "22") ? absl::InvalidArgumentError(text)
                                       : absl::InternalError(text);
}

inline Cell Send(PGconn* database, const char* sql, const std::vector<std::string>& parameters,
                 bool binary_result) {
  std::vector<const char*> values;
  for (const std::string& each : parameters) {
    if (absl::StrContains(each, '\0'))
      return absl::InvalidArgumentError("PostgreSQL's text cannot hold a NUL: encode the value");
    values.push_back(each.c_str());
  }
  const std::unique_ptr<PGresult, decltype(&PQclear)> result(
      PQexecParams(database, sql, static_cast<int>(values.size()), nullptr, values.data(), nullptr,
                   nullptr, binary_result),
      PQclear);
  const ExecStatusType status = PQresultStatus(result.get());
  if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
    return ErrorOf(database, result.get());
  if (PQntuples(result.get()) == 0 || PQgetisnull(result.get(), 0, 0))
    return std::optional<std::string>();
  return std::optional<std::string>(std::in_place, PQgetvalue(result.get(), 0, 0),
                                    static_cast<std::size_t>(PQgetlength(result.get(), 0, 0)));
}

inline absl::Status CheckInTransaction(PGconn* database) {
  if (PQtransactionStatus(database) != PQTRANS_IDLE) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "without a transaction, the kit protects no write: send BEGIN first");
}

inline Cell SendInTransaction(PGconn* database, const char* sql,
                              const std::vector<std::string>& parameters) {
  if (const absl::Status open = CheckInTransaction(database); !open.ok())
    return WithMisplacedCall(open);
  return Send(database, sql, parameters, /*binary_result=*/true);
}

inline void RollBack(PGconn* database) {
  if (PQtransactionStatus(database) != PQTRANS_IDLE) PQclear(PQexec(database, "ROLLBACK"));
}

inline constexpr char kOutcome[] = "SELECT tenure_kit.outcome($1, $2, $3)";

}  // namespace internal

// Runs a statement of your own, with text for $1, $2 and so on. Its errors suit MayRetry.
inline Cell Query(PGconn* database, const char* sql,
                  const std::vector<std::string>& parameters = {}) {
  return internal::Send(database, sql, parameters, /*binary_result=*/false);
}

// Call it before the first read that the lock `name` protects. If a higher token has been here, the
// transaction cannot commit, and IsOwnershipLost is true of the result. From now on, the server
// closes the connection if the transaction sends nothing for `idle`. Zero adds no such limit.
inline absl::Status Fence(PGconn* database, std::string name, Revision token,
                          DurationArg idle = absl::Seconds(10)) {
  absl::Duration limit = idle;
  if (limit < absl::ZeroDuration()) return absl::InvalidArgumentError("idle must not be negative");
  // The server's setting has 31 bits of milliseconds.
  limit = limit > absl::Hours(24 * 24) ? absl::ZeroDuration()
                                       : absl::Ceil(limit, absl::Milliseconds(1));
  return internal::SendInTransaction(database, "SELECT tenure_kit.fence($1, $2, $3)",
                                     {std::move(name), absl::StrCat(token),
                                      absl::StrCat(absl::ToInt64Milliseconds(limit), "ms")})
      .status();
}

// The stored response, if there is one.
inline Cell Outcome(PGconn* database, const Key& key) {
  return internal::SendInTransaction(database, internal::kOutcome,
                                     {key.scope, key.key, key.fingerprint});
}

// Stores the response. Commit within 10 s. If another run came first, this gives kAborted or
// kUnavailable: roll back, and read the Outcome.
inline absl::Status Complete(PGconn* database, const Key& key, TextArg response) {
  // Without a transaction, the writes have committed. So this failure is one that a key stores.
  if (absl::Status open = internal::CheckInTransaction(database); !open.ok()) return open;
  return internal::SendInTransaction(
             database, "SELECT tenure_kit.complete($1, $2, $3, decode($4, 'hex'))",
             {key.scope, key.key, key.fingerprint, absl::BytesToHexString(response)})
      .status();
}

using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;

// Returns the key's outcome. If there is none, runs `operation`, and commits its writes with its
// response. It uses the open transaction, or begins one, and always ends it. After a replay, a lost
// race, a failure or an exception, all writes of that transaction are undone. No failure is stored.
//   kUnknown  The answer to COMMIT was lost. Connect again, and repeat the call
inline absl::StatusOr<std::string> RunOnce(PGconn* database, const Key& key, Operation operation) {
  const absl::Cleanup end = [database] { internal::RollBack(database); };
  Cell stored =
      PQtransactionStatus(database) == PQTRANS_IDLE ? Query(database, "BEGIN") : Cell(std::nullopt);
  if (stored.ok()) stored = Outcome(database, key);
  if (!stored.ok()) return stored.status();
  if (stored->has_value()) return **std::move(stored);

  absl::StatusOr<std::string> response = operation();
  absl::Status status = response.ok() ? Complete(database, key, *response) : response.status();
  if (status.ok()) {
    status = Query(database, "COMMIT").status();
    if (status.ok()) return response;
    if (PQstatus(database) != CONNECTION_OK)
      return absl::UnknownError(absl::StrCat("the commit may have succeeded: ", status.message()));
  }
  // The winner's writes can also make `operation` itself fail, for example on a unique constraint.
  internal::RollBack(database);
  stored = internal::Send(database, internal::kOutcome, {key.scope, key.key, key.fingerprint},
                          /*binary_result=*/true);
  if (!stored.ok() && !MayRetry(status)) return stored.status();
  if (stored.ok() && stored->has_value()) return **std::move(stored);
  return status;
}

// RunOnce, while the cluster lets other callers of the key wait, each for `wait` at most. The
// cluster stores no outcome, but replays one that IdempotencyStore::Execute has stored. The call
// also has the errors of that one.
inline absl::StatusOr<std::string> Execute(PGconn* database, const IdempotencyStore& store,
                                           const std::string& key, const std::string& fingerprint,
                                           Operation operation,
                                           DurationArg wait = absl::Seconds(30)) {
  const absl::Cleanup end = [database] { internal::RollBack(database); };
  const absl::StatusOr<Begun> begun =
      store.Begin(key, fingerprint, {.wait = wait, .retention = absl::Seconds(1)});
  if (begun.ok() && begun->state == Begun::State::kDone) return begun->outcome.result;
  // The cluster may be down, or know another caller or fingerprint. None of that hides an outcome.
  return RunOnce(database, {store.scope(), key, fingerprint}, [&]() -> absl::StatusOr<std::string> {
    if (!begun.ok()) return begun.status();
    if (begun->state == Begun::State::kInProgress)
      return absl::AbortedError("another caller still runs the operation: ask again");
    return operation();
  });
}

// For http::Options::database.
inline auto KeysIn(PGconn* database) {
  using Text = const std::string&;
  const auto run_once = [database](Text scope, Text key, Text fingerprint, Operation operation) {
    return RunOnce(database, {scope, key, fingerprint}, operation);
  };
  const auto look_up = [database](Text scope, Text key, Text fingerprint) -> Cell {
    // A read would fix the snapshot of an open transaction too early.
    if (PQtransactionStatus(database) != PQTRANS_IDLE) return std::optional<std::string>();
    return internal::Send(database, internal::kOutcome, {scope, key, fingerprint},
                          /*binary_result=*/true);
  };
  return client_internal::DatabaseKeys{run_once, look_up};
}

}  // namespace tenure::postgres

#endif  // TENURE_POSTGRES_KIT_H_
