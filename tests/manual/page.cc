#include "tests/manual/page.h"

#include <fstream>
#include <sstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "tenure/local.h"
#include "tests/manual/block.h"
#include "tests/support/missing.h"
#include "tests/support/status.h"

namespace tenure::manual {

std::string TextOf(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(TENURE_SOURCE_DIR "/" + path).rdbuf();
  return text.str();
}

std::vector<std::string> SqlOf(const std::string& name) {
  std::vector<std::string> statements = absl::StrSplit(Block(name), ';', absl::SkipWhitespace());
  for (std::string& statement : statements) absl::StripAsciiWhitespace(&statement);
  return statements;
}

void SqlTest::SetUp() {
  absl::StatusOr<std::unique_ptr<Database>> database =
      GetParam() == std::string("SQLite") ? NewSqlite() : NewPostgres();
  if (absl::IsNotFound(database.status())) SKIP_OUTSIDE_CI(database.status().message());
  ASSERT_OK(database);
  database_ = *std::move(database);
  coordinator_ = *OpenLocal();
  Execute({"CREATE TABLE accounts (id TEXT PRIMARY KEY, balance BIGINT NOT NULL)",
           "INSERT INTO accounts VALUES ('alice', 100)"});
  Execute(SqlOf("fencing_add_column"));
}

Answer SqlTest::Execute(const std::vector<std::string>& statements, const Values& values) {
  const std::unique_ptr<Connection> connection = database_->Connect();
  Answer result;
  for (const std::string& statement : statements) {
    Answer answer = connection->Run(statement, values);
    if (result.rows.empty() || !answer.rows.empty()) result = std::move(answer);
  }
  return result;
}

std::string SqlTest::Balance(const std::string& id) {
  const Answer answer = Execute({"SELECT balance FROM accounts WHERE id = :id"}, {{":id", id}});
  return answer.rows.empty() ? "none" : answer.rows[0];
}

}  // namespace tenure::manual
