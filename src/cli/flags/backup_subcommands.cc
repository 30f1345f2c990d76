// The flags of `tenure backup` and `tenure restore`.
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "cli/flags/serve_options.h"
#include "cli/flags/subcommand.h"

namespace tenure::cli {
namespace {

class Backup final : public Subcommand {
 public:
  Backup(CLI::App& program, std::string* endpoints)
      : Subcommand(program, "backup", "Copy the state of a running cluster into a file") {
    app()
        ->add_option("FILE", flags_.file, "The file to write; - is standard output")
        ->type_name("")
        ->required();
    AddDuration(app(), "--timeout", &flags_.timeout, "How long to wait for each answer");
    AddEndpoints(app(), endpoints);
    app()->footer(
        "The cluster keeps serving. FILE appears, or is replaced, only when the backup is "
        "complete.\n"
        "Exit status: 74 if FILE cannot be written, 75 if the cluster is too busy.");
  }
  Invocation Finish(const std::string& endpoints, std::vector<std::string> /*command*/) override {
    if (flags_.file.empty()) return Usage("backup", "FILE is empty: give a file's name");
    flags_.endpoints = endpoints;
    return flags_;
  }

 private:
  BackupFlags flags_;
};

class Restore final : public Subcommand {
 public:
  explicit Restore(CLI::App& program)
      : Subcommand(program, "restore", "Make one member of a new cluster from a backup") {
    app()
        ->add_option("FILE", flags_.file, "The backup; - is standard input")
        ->type_name("")
        ->required();
    app()->add_flag("--check", flags_.check, "Only check FILE, and write nothing");
    Add("data", "DIR", "The member's data directory, which must be empty");
    Add("id", "NAME", "The member's name, one of those in --cluster. By default the host's name");
    Add("cluster", "LIST",
        "All members of the new cluster: n1=host:port,n2=host:port,n3=host:port");
    Add("revision-floor", "TOKEN", "The highest known token, if the wall clock may be behind");
    Add("config", "FILE", "Take these settings from the file of `tenure serve`");
    app()->footer(
        "Stop all members first. Restore ONE member, and start it. Start the others with their\n"
        "data moved aside.\n"
        "Grants then wait for the longest TTL, or until `tenure init`.\n"
        "The variables of `tenure serve`, such as TENURE_DATA, apply too.\n"
        "Exit status: 65 if FILE is damaged or needs a later release, 74 if reading or writing "
        "fails.");
  }

  Invocation Finish(const std::string& /*endpoints*/,
                    std::vector<std::string> /*command*/) override {
    if (flags_.check) {
      if (values_.empty()) return flags_;
      return Usage("restore", "--check writes nothing: leave out --" + values_.begin()->first);
    }
    const absl::StatusOr<ServeFlags> serve = ResolveServeFlags(std::move(values_));
    if (!serve.ok()) return Usage("restore", serve.status().message());
    const ServeOptions options = OptionsOf(*serve);
    const MemberOptions& member = options.replica.member;
    if (member.data.empty() || serve->development) {
      return Usage(
          "restore",
          "give --data and --cluster as for `tenure serve`, or its --config; or only check "
          "the file with --check");
    }
    flags_.id = member.id;
    flags_.cluster = member.cluster;
    flags_.data = member.data;
    flags_.revision_floor = member.revision_floor;
    return flags_;
  }

 private:
  // Adds the flag of a setting of `tenure serve`.
  void Add(const std::string& name, const char* placeholder, const char* help) {
    const auto keep = [this, name](const std::string& text) {
      values_[name] = {text, "--" + name};
    };
    app()->add_option_function<std::string>("--" + name, keep, help)->type_name(placeholder);
  }

  RestoreFlags flags_;
  config::Values values_;
};

}  // namespace

std::unique_ptr<Subcommand> MakeBackup(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Backup>(program, endpoints);
}
std::unique_ptr<Subcommand> MakeRestore(CLI::App& program, std::string* /*endpoints*/) {
  return std::make_unique<Restore>(program);
}

}  // namespace tenure::cli
