// SPDX-License-Identifier: Apache-2.0
// The kit for PostgreSQL on libpqxx 6.4 to 8, which you link yourself (docs/use/postgres.md).
#ifndef TENURE_POSTGRES_PQXX_H_
#define TENURE_POSTGRES_PQXX_H_

#include "tenure/internal/toolchain.h"

#include <optional>
#include <pqxx/pqxx>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "tenure/postgres/driver.h"

namespace tenure::postgres {

// A Driver whose transactions have this isolation level. It is cheap, so make one for each request.
//
// An operation writes through transaction(), and does not commit. If it throws an error of the
// server or the connection, RunOnce and Execute return the status that driver.h lists. Other
// exceptions pass. With version 6, each operation leaves inhibit_reactivation off.
//
// If the operation catches an exception of libpqxx, it must return at once, or have used a
// pqxx::subtransaction. Version 6 ends the transaction after a failed exec(), and a later
// exec_params() then commits by itself.
template <pqxx::isolation_level kLevel>
class BasicPqxxDriver final : public Driver {
 public:
  using Transaction = pqxx::transaction<kLevel>;

  // The connection must have no open transaction. RunOnce and Execute begin their own.
  explicit BasicPqxxDriver(pqxx::connection& connection) : connection_(connection) {}
  // Works in your transaction, for example for Fence. RunOnce, Execute and a handler with keys()
  // end it, so do not commit it after those.
  explicit BasicPqxxDriver(Transaction& open) : connection_(open.conn()), transaction_(&open) {}

  // The running operation's transaction. Throws pqxx::usage_error if there is none.
  Transaction& transaction() {
    if (transaction_ == nullptr)
      throw pqxx::usage_error("call transaction() inside the operation, or inside the handler");
    return *transaction_;
  }

 private:
  Cell Run(const char* sql, const std::vector<std::string>& parameters) override {
    return Catching([&]() -> Cell {
      if (transaction_ == nullptr) {
        // Version 6 connects again at BEGIN, but not for a statement with parameters.
        if (!connection_.is_open()) Transaction(connection_).abort();
        pqxx::nontransaction alone(connection_);
        return FirstCell(Send(alone, sql, parameters));
      }
      // The key must not commit without the writes. libpqxx sends a statement with parameters even
      // if its transaction has ended, and version 6 connects again by itself. A savepoint fails
      // outside a transaction (https://www.postgresql.org/docs/current/sql-savepoint.html).
      // Not by exec(): if that fails, version 6 ends the transaction, and later writes commit.
      Send(*transaction_, "SAVEPOINT tenure_kit", {});
      Send(*transaction_, "RELEASE tenure_kit", {});
      return FirstCell(Send(*transaction_, sql, parameters));
    });
  }

  bool InTransaction() override { return transaction_ != nullptr; }

  absl::Status Begin() override {
    return Catching([this] {
      transaction_ = &own_.emplace(connection_);
      return absl::OkStatus();
    });
  }

  absl::Status Commit() override {
    return End([](Transaction& open) { open.commit(); });
  }

  void RollBack() override {
    if (!InTransaction()) return;
    // A stream's destructor leaves its error for the next statement, which throws it and is not
    // sent. That statement must not be the ROLLBACK (libpqxx's src/transaction_base.cxx).
    Catching([this] {
      transaction_->exec("");
      return absl::OkStatus();
    }).IgnoreError();
    End([](Transaction& open) { open.abort(); }).IgnoreError();
  }

  absl::StatusOr<std::string> RunOperation(Operation operation) override {
#if PQXX_VERSION_MAJOR < 7
    // After a lost connection, version 6 would connect again, and commit each further write.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    connection_.inhibit_reactivation(true);
    const absl::Cleanup allow = [this] { connection_.inhibit_reactivation(false); };
#pragma GCC diagnostic pop
#endif
    return Catching(operation);
  }

  absl::Status End(void (*end)(Transaction&)) {
    const absl::Cleanup destroy = [this] { own_.reset(); };
    return Catching([&] {
      end(*std::exchange(transaction_, nullptr));
      return absl::OkStatus();
    });
  }

  static pqxx::result Send(pqxx::transaction_base& in, const char* sql,
                           const std::vector<std::string>& parameters) {
#if PQXX_VERSION_MAJOR < 7
    return in.exec_params(sql, pqxx::prepare::make_dynamic_params(parameters));
#else
    pqxx::params values;
    for (const std::string& each : parameters) values.append(each);
#if PQXX_VERSION_MAJOR == 7 && PQXX_VERSION_MINOR < 10
    return in.exec_params(sql, values);
#else
    return in.exec(sql, values);
#endif
#endif
  }

  static std::optional<std::string> FirstCell(const pqxx::result& rows) {
    if (rows.empty() || rows.columns() == 0 || rows[0][0].is_null()) return std::nullopt;
    return rows[0][0].c_str();
  }

  static absl::Status Misused(absl::string_view message) {
    return absl::FailedPreconditionError(
        absl::StrCat("writes may have committed without their key. Use only the driver's "
                     "transaction(), do not commit it, and stop after a failed statement: ",
                     message));
  }

  // Some of libpqxx's exceptions lack their SQLSTATE (its src/result.cxx).
  template <typename Code>
  static std::invoke_result_t<Code> Catching(Code code) {
    try {
      return code();
    } catch (const pqxx::in_doubt_error& error) {
      return InDoubt(error.what());
    } catch (const pqxx::insufficient_privilege& error) {
      return ErrorOf("42501", error.what());
    } catch (const pqxx::sql_error& error) {
      // Version 8 gives a std::string_view, which an older Abseil does not take.
      const absl::string_view sqlstate(error.sqlstate().data(), error.sqlstate().size());
      if (sqlstate == "25P01") return Misused(error.what());  // no transaction is open
      return ErrorOf(sqlstate, error.what());
    } catch (const pqxx::usage_error& error) {
      return Misused(error.what());
    } catch (const pqxx::argument_error&) {  // in version 8, these four are failures too
      throw;
    } catch (const pqxx::conversion_error&) {
      throw;
    } catch (const pqxx::internal_error&) {
      throw;
    } catch (const pqxx::range_error&) {
      throw;
    } catch (const pqxx::failure& error) {  // a lost connection, or a conflict in version 6
      return ErrorOf("", error.what());
    }
  }

  decltype(std::declval<Transaction&>().conn()) connection_;  // version 6 gives a base class
  std::optional<Transaction> own_;
  Transaction* transaction_ = nullptr;  // own_, or the caller's
};

// Its transaction() is a pqxx::work.
using PqxxDriver = BasicPqxxDriver<pqxx::isolation_level::read_committed>;

}  // namespace tenure::postgres

#endif  // TENURE_POSTGRES_PQXX_H_
