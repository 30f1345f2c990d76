// A real SQL database that belongs to one test.
#ifndef TENURE_TESTS_MANUAL_DATABASE_H_
#define TENURE_TESTS_MANUAL_DATABASE_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tenure::manual {

// The values of a statement's parameters, by name: {":id", "alice"}. Unused ones are ignored.
using Values = std::map<std::string, std::string>;

struct Answer {
  int changed = 0;                     // rows that were inserted or updated
  std::vector<std::string> rows = {};  // the first column of each returned row
};

class Connection {
 public:
  virtual ~Connection() = default;
  // Runs one statement. Blocks while another transaction holds a lock that the statement needs. An
  // error fails the test.
  virtual Answer Run(const std::string& statement, const Values& values) = 0;
};

class Database {
 public:
  virtual ~Database() = default;
  virtual std::unique_ptr<Connection> Connect() = 0;
  // True if a statement is waiting for a lock that another connection's transaction holds.
  virtual bool HasBlockedStatement() = 0;
};

// NewSqlite and NewPostgres each return an empty database, or kNotFound if that system is not
// installed.
absl::StatusOr<std::unique_ptr<Database>> NewSqlite();
// The first call starts a server, which ends with this process.
absl::StatusOr<std::unique_ptr<Database>> NewPostgres();
// For libpq, after NewPostgres has succeeded.
std::string PostgresAddress();

}  // namespace tenure::manual

#endif  // TENURE_TESTS_MANUAL_DATABASE_H_
