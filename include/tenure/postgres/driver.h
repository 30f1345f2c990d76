// SPDX-License-Identifier: Apache-2.0
// Idempotency keys and fences in the transaction of your own writes (docs/use/postgres.md), on any
// client of PostgreSQL. kit.h has the driver for libpq, and pqxx.h that for libpqxx. The database
// needs `tenure schema | psql`. tests/models/kit.pml has the argument for the rules.
#ifndef TENURE_POSTGRES_DRIVER_H_
#define TENURE_POSTGRES_DRIVER_H_

#include "tenure/internal/toolchain.h"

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
  std::string scope = {};
  std::string key = {};
  std::string fingerprint = {};
};

// The first column of the first row. Empty for NULL, and if there is no row.
using Cell = absl::StatusOr<std::optional<std::string>>;

using Operation = absl::FunctionRef<absl::StatusOr<std::string>()>;

// The kit on one connection. For another client library, override Run and InTransaction.
//
// Each call blocks for its round trips. A driver serves one thread at a time. Errors:
//   kUnavailable         The connection is lost, or the server asks for a retry
//   kAlreadyExists       The key has another fingerprint
//   kInvalidArgument     The server refuses a value, such as a key that is not UTF-8
//   kFailedPrecondition  No transaction is open, or the kit is missing
//   kInternal            Any other error of the server
class Driver {
 public:
  Driver() = default;
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;
  virtual ~Driver() = default;

  // Runs a statement of your own, with text for $1, $2 and so on. Its errors suit MayRetry.
  Cell Query(const char* sql, const std::vector<std::string>& parameters = {});

  // Call it before the first read that the lock `name` protects. If a higher token has been here,
  // the transaction cannot commit, and IsOwnershipLost is true of the result. From now on, the
  // server closes the connection if the transaction is idle for `idle`. Zero adds no such limit,
  // and neither does a time above 24 days. A negative `idle` is refused.
  absl::Status Fence(std::string name, Revision token, DurationArg idle = absl::Seconds(10));

  // The stored response, if there is one. Unlike RunOnce, it does not wait until a synchronous
  // standby has it (docs/use/postgres.md, From any driver).
  Cell Outcome(const Key& key);

  // Stores the response. Commit within 10 s. If another run came first, this gives kAborted or
  // kUnavailable: roll back, and read the Outcome.
  absl::Status Complete(const Key& key, TextArg response);

  // Returns the key's outcome. If there is none, runs `operation`, and commits its writes with its
  // response. It uses the open transaction, or begins one, and always ends it. After a replay, a
  // lost race, a failure or an exception, all writes of that transaction are undone. No failure is
  // stored. A replay commits a lock on the key's row, and so waits for a synchronous standby.
  //   kUnknown  The response to COMMIT was lost. Connect again, and repeat the call
  absl::StatusOr<std::string> RunOnce(const Key& key, Operation operation);

  // RunOnce, while the cluster lets other callers of the key wait, each for `wait` at most. The
  // cluster stores no outcome, but replays one that IdempotencyStore::Execute has stored. The call
  // also has the errors of that one. If no transaction is open, a replay does not ask the cluster.
  absl::StatusOr<std::string> Execute(const IdempotencyStore& store, const std::string& key,
                                      const std::string& fingerprint, Operation operation,
                                      DurationArg wait = absl::Seconds(30));

  // For the option `database` of a handler for HTTP or gRPC. It refers to this object.
  client_internal::DatabaseKeys keys() &;

 protected:
  // The status for a failed statement. `sqlstate` is empty if the connection is lost.
  static absl::Status ErrorOf(absl::string_view sqlstate, absl::string_view message);

  // Runs one statement, always on the same connection. Parameters and result are in text format.
  // Outside a transaction, the statement commits by itself. Returns ErrorOf, and does not throw.
  virtual Cell Run(const char* sql, const std::vector<std::string>& parameters) = 0;
  // Whether a transaction is open, even a failed one.
  virtual bool InTransaction() = 0;

  // Override these three if your library has its own objects for transactions.
  virtual absl::Status Begin() { return Query("BEGIN").status(); }
  // kUnknown if the commit may have succeeded.
  virtual absl::Status Commit() {
    const absl::Status status = Query("COMMIT").status();
    return absl::IsUnavailable(status) ? InDoubt(status.message()) : status;
  }
  // Does nothing outside a transaction.
  virtual void RollBack() {
    if (InTransaction()) Query("ROLLBACK").IgnoreError();
  }
  // Override it to turn your library's exceptions into ErrorOf.
  virtual absl::StatusOr<std::string> RunOperation(Operation operation) { return operation(); }

  static absl::Status InDoubt(absl::string_view message) {
    return absl::UnknownError(absl::StrCat("the commit may have succeeded: ", message));
  }

 private:
  static absl::Status NoTransaction() {
    return absl::FailedPreconditionError(
        "without a transaction, the kit protects no write: call it inside the operation of "
        "Execute, or give it an open transaction");
  }
  Cell ReadOutcome(const Key& key, absl::string_view clauses = "");
  // The outcome to send to a client. If there is one, this has rolled the transaction back.
  Cell Replay(const Key& key);
  // Reads the key's outcome. Returns nothing inside a transaction, because a read would fix the
  // transaction's snapshot too early.
  Cell LookUp(const Key& key) { return InTransaction() ? Cell(std::nullopt) : Replay(key); }
};

// https://www.postgresql.org/docs/current/errcodes-appendix.html
inline absl::Status Driver::ErrorOf(absl::string_view sqlstate, absl::string_view message) {
  const absl::string_view text = absl::StripAsciiWhitespace(message);
  if (sqlstate == "TN001") return WithOwnershipLost(absl::FailedPreconditionError(text));
  if (sqlstate == "TN002") return absl::AbortedError(text);
  if (sqlstate == "TN003") return absl::AlreadyExistsError(text);
  if (sqlstate == "3F000" && absl::StrContains(text, "tenure_kit"))
    return absl::FailedPreconditionError("the database lacks the kit: run `tenure schema | psql`");
  for (const char* const passing : {"08", "25006", "25P03", "25P04", "40", "53", "55P03", "57"}) {
    if (sqlstate.empty() || absl::StartsWith(sqlstate, passing))
      return absl::UnavailableError(text);
  }
  return absl::StartsWith(sqlstate, "22") ? absl::InvalidArgumentError(text)
                                          : absl::InternalError(text);
}

inline Cell Driver::Query(const char* sql, const std::vector<std::string>& parameters) {
  for (const std::string& each : parameters) {
    if (absl::StrContains(each, '\0'))
      return absl::InvalidArgumentError("PostgreSQL's text cannot hold a NUL: encode the value");
  }
  return Run(sql, parameters);
}

inline absl::Status Driver::Fence(std::string name, Revision token, DurationArg idle) {
  absl::Duration limit = idle;
  if (limit < absl::ZeroDuration()) return absl::InvalidArgumentError("idle must not be negative");
  // The server's setting has 31 bits of milliseconds.
  limit = limit > absl::Hours(24 * 24) ? absl::ZeroDuration()
                                       : absl::Ceil(limit, absl::Milliseconds(1));
  if (!InTransaction()) return WithMisplacedCall(NoTransaction());
  return Query("SELECT tenure_kit.fence($1, $2, $3)",
               {std::move(name), absl::StrCat(token),
                absl::StrCat(absl::ToInt64Milliseconds(limit), "ms")})
      .status();
}

inline Cell Driver::ReadOutcome(const Key& key, absl::string_view clauses) {
  // encode() breaks lines (https://www.postgresql.org/docs/current/functions-binarystring.html).
  const std::string sql = absl::StrCat(
      "SELECT replace(encode(tenure_kit.outcome($1, $2, $3), 'base64'), chr(10), '') ", clauses);
  Cell encoded = Query(sql.c_str(), {key.scope, key.key, key.fingerprint});
  if (!encoded.ok() || !encoded->has_value()) return encoded;
  std::string response;
  if (!absl::Base64Unescape(**encoded, &response))
    return absl::InternalError("Driver::Run must return the text of the first column unchanged");
  return std::optional(std::move(response));
}

// A cancel or a restart ends COMMIT's wait for a synchronous standby, and makes the row visible
// (https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION-HA). A lock on
// the row is a later write in the same log, so its commit waits until the standby has the row.
inline Cell Driver::Replay(const Key& key) {
  if (Cell seen = ReadOutcome(key); !seen.ok() || !seen->has_value()) return seen;
  RollBack();
  Cell locked =
      ReadOutcome(key, "FROM tenure_kit.keys WHERE scope = $1 AND key = $2 FOR KEY SHARE");
  if (!locked.ok() || locked->has_value()) return locked;
  return absl::UnavailableError("the key's outcome has just disappeared: ask again");
}

inline Cell Driver::Outcome(const Key& key) {
  if (!InTransaction()) return WithMisplacedCall(NoTransaction());
  return ReadOutcome(key);
}

inline absl::Status Driver::Complete(const Key& key, TextArg response) {
  // Without a transaction, the writes have committed. So this failure is one that a key stores.
  if (!InTransaction()) return NoTransaction();
  return Query("SELECT tenure_kit.complete($1, $2, $3, decode($4, 'hex'))",
               {key.scope, key.key, key.fingerprint, absl::BytesToHexString(response)})
      .status();
}

inline absl::StatusOr<std::string> Driver::RunOnce(const Key& key, Operation operation) {
  const absl::Cleanup end = [this] { RollBack(); };
  // The read precedes BEGIN. Inside a serializable transaction, it would lock a page of the index,
  // and so conflict with other keys (https://www.postgresql.org/docs/current/transaction-iso.html).
  Cell stored = Replay(key);
  if (!stored.ok()) return stored.status();
  if (stored->has_value()) return **std::move(stored);
  if (!InTransaction()) {
    if (absl::Status begun = Begin(); !begun.ok()) return begun;
  }

  absl::StatusOr<std::string> response = RunOperation(operation);
  absl::Status status = response.ok() ? Complete(key, *response) : response.status();
  if (status.ok()) {
    status = Commit();
    if (status.ok()) return response;
    return status;  // this run had the key, so none has come first
  }
  // The winner's writes can also make `operation` itself fail, for example on a unique constraint.
  RollBack();
  stored = Replay(key);
  if (!stored.ok() && !MayRetry(status)) return stored.status();
  if (stored.ok() && stored->has_value()) return **std::move(stored);
  return status;
}

inline absl::StatusOr<std::string> Driver::Execute(const IdempotencyStore& store,
                                                   const std::string& key,
                                                   const std::string& fingerprint,
                                                   Operation operation, DurationArg wait) {
  const absl::Cleanup end = [this] { RollBack(); };
  const Key whole_key{store.scope(), key, fingerprint};
  if (Cell stored = LookUp(whole_key); stored.ok() && stored->has_value())
    return **std::move(stored);
  const absl::StatusOr<Begun> begun = client_internal::AsWork(
      store.Begin(key, fingerprint, {.wait = wait, .retention = absl::Seconds(1)}),
      client_internal::WorkRuns::kOnThisThread);
  if (begun.ok() && begun->state == Begun::State::kDone) return begun->outcome.result;
  // The cluster may be down, or know another caller or fingerprint. None of that hides an outcome.
  return RunOnce(whole_key, [&]() -> absl::StatusOr<std::string> {
    if (!begun.ok()) return begun.status();
    if (begun->state == Begun::State::kInProgress)
      return absl::AbortedError("another caller still runs the operation: ask again");
    return operation();
  });
}

inline client_internal::DatabaseKeys Driver::keys() & {
  using Text = const std::string&;
  const auto run_once = [this](Text scope, Text key, Text fingerprint, Operation operation) {
    return RunOnce({scope, key, fingerprint}, operation);
  };
  const auto look_up = [this](Text scope, Text key, Text fingerprint) {
    return LookUp({scope, key, fingerprint});
  };
  return {run_once, look_up};
}

}  // namespace tenure::postgres

#endif  // TENURE_POSTGRES_DRIVER_H_
