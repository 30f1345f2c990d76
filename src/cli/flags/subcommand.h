// The base class that declares and checks the flags of one subcommand, the factories of all
// subcommands, and their helpers. ParseArguments in flags.h uses them.
#ifndef CLI_FLAGS_SUBCOMMAND_H_
#define CLI_FLAGS_SUBCOMMAND_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "cli/flags/flags.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace tenure::cli {

// The constructor describes the flags to CLI11, and Finish checks them after parsing. The object
// must outlive the parsing.
class Subcommand {
 public:
  virtual ~Subcommand() = default;

  CLI::App* app() const { return app_; }
  // False if this subcommand is no client of a cluster.
  bool Connects() const;
  // True if the flags ask about the member on this host, and not about the whole cluster.
  virtual bool Probes() const { return false; }
  // The settings of the connection. Flags override the `query` of a tenure:// URI, and that
  // overrides variables.
  absl::StatusOr<ConnectOptions> ClientOptions(absl::string_view query) const;
  // True if this subcommand takes a COMMAND to run after `--`, as lock does.
  virtual bool RunsCommand() const { return false; }
  virtual Invocation Finish(const std::string& endpoints, std::vector<std::string> command) = 0;

 protected:
  Subcommand(CLI::App& program, const std::string& name, const std::string& description);
  // The nested subcommand that was given, such as `lock` in `tenure break lock`. Call it only if
  // there is one.
  CLI::App* Chosen() const;

 private:
  CLI::App* const app_;
};

// Each function adds one subcommand to `program`. The parser stores the value of --endpoints in
// `endpoints`.
std::unique_ptr<Subcommand> MakeServe(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeLock(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeOnce(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeElect(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeWork(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeWatch(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeValue(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeBreak(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeForget(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeStatus(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeInspect(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeHistory(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeMembers(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeQuota(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeLimit(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeInit(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeBackup(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeRestore(CLI::App& program, std::string* endpoints);
std::unique_ptr<Subcommand> MakeBench(CLI::App& program, std::string* endpoints);

// Adds an option with a duration. The help shows its default in a readable form.
CLI::Option* AddDuration(CLI::App* app, const std::string& flag, absl::Duration* value,
                         const std::string& help);
void AddEndpoints(CLI::App* app, std::string* endpoints);
// The transform of every numeric option. Without it, CLI11 reads 010 as octal.
std::string WithoutLeadingZeros(std::string number);

std::string OneLine(absl::string_view text);
// Returns a one-line usage error, "tenure SUBCOMMAND: text", with the exit status kExitUsage.
Ending Usage(absl::string_view subcommand, absl::string_view text);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_SUBCOMMAND_H_
