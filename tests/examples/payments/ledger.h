// The database of tests/examples/payments/payments.cc, in SQLite.
#ifndef TENURE_TESTS_EXAMPLES_PAYMENTS_LEDGER_H_
#define TENURE_TESTS_EXAMPLES_PAYMENTS_LEDGER_H_

#include <sqlite3.h>

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "tenure/types.h"

namespace payments {

// Thread-safe. All replicas open the same file.
class Ledger {
 public:
  explicit Ledger(const std::string& path) {
    sqlite3_open(path.c_str(), &database_);
    sqlite3_busy_timeout(database_, 5000);
    // The column `calls` counts how often Charge was called with that idempotency key.
    Run("CREATE TABLE IF NOT EXISTS charges "
        "(key TEXT PRIMARY KEY, account TEXT, cents INTEGER, calls INTEGER)")
        .IgnoreError();
    Run("CREATE TABLE IF NOT EXISTS payouts (term INTEGER, replica TEXT, cents INTEGER)")
        .IgnoreError();
  }
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;
  virtual ~Ledger() { sqlite3_close(database_); }

  // Books a charge and returns its receipt. Books nothing if the key has a charge already.
  virtual absl::StatusOr<std::string> Charge(const std::string& key, const std::string& account,
                                             std::int64_t cents) {
    return Run(
        "INSERT INTO charges VALUES (?1, ?2, ?3, 1) "
        "ON CONFLICT (key) DO UPDATE SET calls = calls + 1 RETURNING 'receipt ' || rowid",
        {key, account, absl::StrCat(cents)});
  }

  // Pays out what was charged since the last payout. `term` is a fencing token: the call does
  // nothing if a leader with a higher term has paid out.
  virtual absl::Status PayOut(tenure::Revision term, const std::string& replica) {
    return Run("INSERT INTO payouts SELECT ?1, ?2, (SELECT total(cents) FROM charges) - "
               "(SELECT total(cents) FROM payouts) "
               "WHERE NOT EXISTS (SELECT 1 FROM payouts WHERE term > ?1)",
               {absl::StrCat(term), replica})
        .status();
  }

  // Runs one statement. Returns the first value of its first row.
  absl::StatusOr<std::string> Run(const std::string& sql,
                                  const std::vector<std::string>& values = {}) {
    const std::lock_guard<std::mutex> lock(mutex_);
    sqlite3_stmt* statement = nullptr;
    int code = sqlite3_prepare_v2(database_, sql.c_str(), -1, &statement, nullptr);
    for (int i = 0; const std::string& value : values) {
      sqlite3_bind_text(statement, ++i, value.data(), static_cast<int>(value.size()),
                        SQLITE_STATIC);
    }
    std::string first;
    while (sqlite3_step(statement) == SQLITE_ROW) {
      const void* value = sqlite3_column_blob(statement, 0);
      if (first.empty() && value != nullptr) {
        first.assign(static_cast<const char*>(value), sqlite3_column_bytes(statement, 0));
      }
    }
    if (code == SQLITE_OK) code = sqlite3_finalize(statement);
    if (code != SQLITE_OK) return absl::UnavailableError(sqlite3_errmsg(database_));
    return first;
  }

 private:
  std::mutex mutex_;
  sqlite3* database_ = nullptr;
};

}  // namespace payments

#endif  // TENURE_TESTS_EXAMPLES_PAYMENTS_LEDGER_H_
