#include <fcntl.h>
#include <grp.h>
#include <libpq-fe.h>
#include <pwd.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gtest/gtest.h"
#include "tests/manual/database.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/watch.h"

namespace tenure::manual {
namespace {

// A PostgreSQL server in a temporary directory. It listens on a Unix socket there, and on no TCP
// port.
class PostgresServer {
 public:
  PostgresServer() : status_(Start()) {}
  ~PostgresServer() {
    if (server_ <= 0) return;
    // SIGQUIT is PostgreSQL's "Immediate Shutdown": the server ends its child processes and waits
    // for them.
    kill(server_, SIGQUIT);
    waitpid(server_, nullptr, 0);
  }

  const absl::Status& status() const { return status_; }
  std::string address() const {
    return absl::StrCat("host='", directory_.path(), "' user=tenure dbname=postgres");
  }

 private:
  // Returns the directory of the server's programs. Searches Debian's location first, then other
  // common ones.
  static std::string FindPrograms() {
    std::vector<std::string> places;
    std::error_code missing;
    for (const auto& version :
         std::filesystem::directory_iterator("/usr/lib/postgresql", missing)) {
      places.push_back(version.path() / "bin");
    }
    places.insert(places.end(), {"/usr/bin", "/usr/local/pgsql/bin"});
    for (const std::string& place : places) {
      if (access((place + "/initdb").c_str(), X_OK) == 0) return place;
    }
    return "";
  }

  // Variables such as PGHOSTADDR and PGSERVICE would make libpq connect to another server
  // (https://www.postgresql.org/docs/15/libpq-envars.html).
  static void UnsetPgVariables() {
    std::vector<std::string> names;
    for (char** variable = environ; *variable != nullptr; ++variable) {
      const std::string text = *variable;
      if (absl::StartsWith(text, "PG")) names.push_back(text.substr(0, text.find('=')));
    }
    for (const std::string& name : names) unsetenv(name.c_str());
  }

  absl::Status Start() {
    const std::string programs = FindPrograms();
    if (programs.empty()) {
      return absl::NotFoundError("no PostgreSQL server: `tests/setup.sh ci` installs it");
    }
    UnsetPgVariables();
    if (geteuid() == 0) {  // the server refuses to run as root
      user_ = getpwnam("nobody");
      if (user_ == nullptr || chown(directory_.path().c_str(), user_->pw_uid, user_->pw_gid) != 0) {
        return Failure("cannot give the directory to the user nobody");
      }
    }
    int status = -1;
    waitpid(Spawn({programs + "/initdb", "--pgdata=data", "--username=tenure", "--auth=trust",
                   "--no-locale", "--no-sync"}),
            &status, 0);
    if (status != 0) return Failure("initdb failed");
    server_ = Spawn({programs + "/postgres", "-D", "data", "-k", directory_.path(),
                     "--listen_addresses=", "--fsync=off", WithPatience("--statement_timeout")});
    const auto answers = [this] { return PQping(address().c_str()) == PQPING_OK; };
    const bool settled = process::Eventually([&] { return answers() || !process::Alive(server_); });
    return settled && answers() ? absl::OkStatus() : Failure("the server does not answer");
  }

  pid_t Spawn(std::vector<std::string> command) const {
    std::vector<char*> words;
    for (std::string& word : command) words.push_back(word.data());
    words.push_back(nullptr);
    const pid_t child = fork();
    if (child != 0) return child;
    if (user_ != nullptr &&
        (setgroups(0, nullptr) != 0 || setgid(user_->pw_gid) != 0 || setuid(user_->pw_uid) != 0)) {
      _exit(126);
    }
    // Makes the child quit if the test process dies. This must come after setuid, which clears the
    // parent-death signal.
    prctl(PR_SET_PDEATHSIG, SIGQUIT);
    if (chdir(directory_.path().c_str()) != 0) _exit(126);
    const int log = open("log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    dup2(log, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    execv(words[0], words.data());
    _exit(127);
  }

  absl::Status Failure(const char* what) const {
    std::ostringstream log;
    log << std::ifstream(directory_ / "log").rdbuf();
    return absl::InternalError(absl::StrCat(what, " in ", directory_.path(), "\n", log.str()));
  }

  const testing::ScratchDirectory directory_;
  const passwd* user_ = nullptr;  // the user that runs the server; null: this process's user
  pid_t server_ = 0;
  const absl::Status status_;
};

class PostgresConnection final : public Connection {
 public:
  explicit PostgresConnection(const std::string& address)
      : connection_(PQconnectdb(address.c_str())) {
    EXPECT_EQ(PQstatus(connection_), CONNECTION_OK) << PQerrorMessage(connection_);
    PQsetNoticeProcessor(connection_, [](void*, const char*) {}, nullptr);
  }
  ~PostgresConnection() override { PQfinish(connection_); }

  Answer Run(const std::string& statement, const Values& values) override {
    // Replaces named parameters such as :id by $1, $2 and so on, because libpq supports only
    // numbered ones.
    std::string numbered = statement;
    std::vector<const char*> parameters;
    for (const auto& [name, value] : values) {
      const std::string number = absl::StrCat("$", parameters.size() + 1);
      if (absl::StrReplaceAll({{name, number}}, &numbered) > 0) parameters.push_back(value.c_str());
    }
    PGresult* const result =
        PQexecParams(connection_, numbered.c_str(), static_cast<int>(parameters.size()), nullptr,
                     parameters.data(), nullptr, nullptr, 0);
    const ExecStatusType status = PQresultStatus(result);
    EXPECT_TRUE(status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK)
        << PQerrorMessage(connection_) << " in " << statement;
    Answer answer;
    if (result == nullptr) return answer;
    if (!absl::StartsWith(PQcmdStatus(result), "SELECT")) {
      answer.changed = std::atoi(PQcmdTuples(result));
    }
    for (int row = 0; row < PQntuples(result); ++row) {
      answer.rows.emplace_back(PQgetvalue(result, row, 0));
    }
    PQclear(result);
    return answer;
  }

 private:
  PGconn* const connection_;
};

class Postgres final : public Database {
 public:
  explicit Postgres(std::string address) : address_(std::move(address)) {
    PostgresConnection connection(address_);
    connection.Run("DROP SCHEMA public CASCADE", {});
    connection.Run("CREATE SCHEMA public", {});
  }

  std::unique_ptr<Connection> Connect() override {
    return std::make_unique<PostgresConnection>(address_);
  }
  bool HasBlockedStatement() override {
    return !Connect()->Run("SELECT pid FROM pg_locks WHERE NOT granted", {}).rows.empty();
  }

 private:
  const std::string address_;
};

const PostgresServer& TheServer() {
  static const PostgresServer server;
  return server;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Database>> NewPostgres() {
  const PostgresServer& server = TheServer();
  if (!server.status().ok()) return server.status();
  return std::make_unique<Postgres>(server.address());
}

std::string PostgresAddress() { return TheServer().address(); }

}  // namespace tenure::manual
