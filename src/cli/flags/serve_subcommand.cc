// The flags of `tenure serve`: one for each of its settings, and --config and --show-config.
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/str_join.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/serve_options.h"
#include "cli/flags/subcommand.h"
#include "config/setting.h"

namespace tenure::cli {
namespace {

// CLI11 only collects the texts. It does not read the environment, because it cannot tell where a
// value came from, and takes an empty variable for none.
class Serve final : public Subcommand {
 public:
  Serve(CLI::App& program, std::string* /*endpoints*/)
      : Subcommand(program, "serve",
                   "Run a member. Without --cluster: one for development, on 127.0.0.1:7400") {
    std::string no_path;
    Add({"config", config::PathField(no_path),
         "Read settings from this file, which has lines such as `ttl-max = 30s`"});
    app()->add_flag("--show-config", show_config_,
                    "Check the settings, print each with its source, and start nothing");
    ServeOptions defaults;
    for (const config::Setting& setting : ServeSettings(defaults)) Add(setting);
    app()->footer(
        "A flag such as --ttl-max is also the variable TENURE_TTL_MAX, and the key ttl-max in the\n"
        "file. A flag overrides a variable, and a variable overrides the file. --new=false turns\n"
        "--new off.");
  }

  Invocation Finish(const std::string& /*endpoints*/,
                    std::vector<std::string> /*command*/) override {
    config::Values values;
    for (const Flag& flag : flags_) {
      if (flag.option->count() == 0) continue;
      values[flag.name] = {flag.Text(), "--" + flag.name};
    }
    absl::StatusOr<ServeFlags> flags = ResolveServeFlags(std::move(values));
    if (absl::IsUnavailable(flags.status()))
      return Ending{kExitUnavailable, Usage("serve", flags.status().message()).text};
    if (!flags.ok()) return Usage("serve", flags.status().message());
    flags->show_config = show_config_;
    return *std::move(flags);
  }

 private:
  using Kind = config::Field::Kind;

  struct Flag {
    std::string Text() const {
      if (kind == Kind::kSwitch) return on ? "true" : "false";
      return kind == Kind::kList ? absl::StrJoin(lists, ",") : text;
    }

    std::string name;
    Kind kind = Kind::kValue;
    CLI::Option* option = nullptr;
    // CLI11 fills one of these.
    bool on = false;
    std::vector<std::string> lists;
    std::string text;
  };

  void Add(const config::Setting& setting) {
    Flag& flag = flags_.emplace_back(Flag{.name = setting.name, .kind = setting.field.kind});
    const std::string name = "--" + setting.name;
    if (flag.kind == Kind::kSwitch) {
      flag.option = app()->add_flag(name, flag.on, setting.help);
    } else {
      flag.option = flag.kind == Kind::kList
                        ? app()->add_option(name, flag.lists, setting.help)->allow_extra_args(false)
                        : app()->add_option(name, flag.text, setting.help);
      flag.option->type_name(setting.field.placeholder)->default_str(setting.field.print());
    }
    if (!setting.group.empty()) flag.option->group(setting.group);
  }

  std::deque<Flag> flags_;  // CLI11 points into its elements
  bool show_config_ = false;
};

}  // namespace

std::unique_ptr<Subcommand> MakeServe(CLI::App& program, std::string* endpoints) {
  return std::make_unique<Serve>(program, endpoints);
}

}  // namespace tenure::cli
