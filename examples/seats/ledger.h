// The database and the payment provider of seats.cc. One SQLite file stands for both.
#ifndef TENURE_EXAMPLES_SEATS_LEDGER_H_
#define TENURE_EXAMPLES_SEATS_LEDGER_H_

#include <sqlite3.h>

#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace seats {

// Each call blocks, and throws std::runtime_error if the database fails. Not thread-safe.
class Ledger {
 public:
  explicit Ledger(const std::string& path) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open(path.c_str(), &opened);
    database_.reset(opened);
    Check(code);
    sqlite3_busy_timeout(opened, 10'000);
    Run("CREATE TABLE IF NOT EXISTS sales(seat TEXT PRIMARY KEY, booking TEXT)");
    Run("CREATE TABLE IF NOT EXISTS charges(booking TEXT PRIMARY KEY, customer TEXT)");
    Run("CREATE TABLE IF NOT EXISTS withdrawals(booking TEXT PRIMARY KEY)");
  }

  bool IsSold(std::string_view seat) { return Run("SELECT 1 FROM sales WHERE seat = ?", {seat}); }
  bool HasBought(std::string_view booking) {
    return Run("SELECT 1 FROM sales WHERE booking = ?", {booking});
  }
  // Sells all seats or none. The ledger decides, so it also stops a replica that has lost its
  // locks.
  bool Sell(std::string_view booking, const auto& seats) {
    Run("BEGIN IMMEDIATE");
    bool sells = !Run("SELECT 1 FROM withdrawals WHERE booking = ?", {booking});
    for (const std::string& seat : seats)
      sells &= Run("INSERT OR IGNORE INTO sales VALUES (?, ?) RETURNING 1", {seat, booking});
    Run(sells ? "COMMIT" : "ROLLBACK");
    return sells;
  }
  // Rules a later sale out. False if the booking is sold.
  bool Withdraw(std::string_view booking) {
    return Run(
        "REPLACE INTO withdrawals SELECT ?1 WHERE ?1 NOT IN (SELECT booking FROM sales) RETURNING "
        "1",
        {booking});
  }

  // A provider charges once for each key, which is the booking.
  void Charge(std::string_view booking, std::string_view customer) {
    Run("INSERT OR IGNORE INTO charges VALUES (?, ?)", {booking, customer});
  }
  void Refund(std::string_view booking) { Run("DELETE FROM charges WHERE booking = ?", {booking}); }

 private:
  // Whether the statement gives a row.
  bool Run(const char* sql, std::initializer_list<std::string_view> texts = {}) {
    sqlite3_stmt* prepared = nullptr;
    Check(sqlite3_prepare_v2(database_.get(), sql, -1, &prepared, nullptr));
    const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> owner(prepared,
                                                                           sqlite3_finalize);
    for (int index = 1; const std::string_view text : texts)
      Check(sqlite3_bind_text64(prepared, index++, text.data(), text.size(), nullptr, SQLITE_UTF8));
    int code = sqlite3_step(prepared);
    const bool has_row = code == SQLITE_ROW;
    while (code == SQLITE_ROW) code = sqlite3_step(prepared);  // the last step commits
    if (code != SQLITE_DONE) Check(code);
    return has_row;
  }
  void Check(int code) {
    if (code == SQLITE_OK) return;
    const std::string message = sqlite3_errmsg(database_.get());
    sqlite3_exec(database_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
    throw std::runtime_error(message);
  }

  std::unique_ptr<sqlite3, decltype(&sqlite3_close)> database_{nullptr, sqlite3_close};
};

}  // namespace seats

#endif  // TENURE_EXAMPLES_SEATS_LEDGER_H_
