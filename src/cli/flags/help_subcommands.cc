#include "cli/flags/help_subcommands.h"

#include <string>

#include "CLI/CLI.hpp"
#include "cli/flags/exit_status.h"
#include "cli/flags/man_page.h"
#include "cli/flags/subcommand.h"

namespace tenure::cli {
namespace {

struct CompletionScript {
  const char* shell;
  const char* description;
  const char* text;
};

// The build turns each file of src/packaging/completions into a string literal.
constexpr CompletionScript kCompletionScripts[] = {
    {
        "bash",
        "For ~/.bashrc: `source <(tenure completion bash)`",
#include "completions/bash.inc"
    },
    {
        "zsh",
        "For ~/.zshrc, after compinit: `source <(tenure completion zsh)`",
#include "completions/zsh.inc"
    },
    {
        "fish",
        "For ~/.config/fish/config.fish: `tenure completion fish | source`",
#include "completions/fish.inc"
    },
};

constexpr char kKit[] = {
#include "kit.inc"
};

}  // namespace

HelpSubcommands::HelpSubcommands(CLI::App& program)
    : completion_(program.add_subcommand(
          "completion", "Print the script with which a shell completes subcommands and flags")),
      manual_(program.add_subcommand("manual", "Print the man page: `tenure manual | man -l -`")),
      schema_(program.add_subcommand(
          "schema", "Print the SQL for keys and fences in PostgreSQL: `tenure schema | psql`")) {
  completion_->require_subcommand(0, 1);
  for (const CompletionScript& script : kCompletionScripts) {
    completion_->add_subcommand(script.shell, script.description);
  }
  manual_->add_option("--date", date_, "The date in the page's footer, as YYYY-MM-DD")
      ->type_name("DATE");
}

bool HelpSubcommands::Given() const {
  return completion_->parsed() || manual_->parsed() || schema_->parsed();
}

Ending HelpSubcommands::Finish(const HelpTopic& program) const {
  if (schema_->parsed()) return {kExitOk, kKit};
  if (manual_->parsed()) return {kExitOk, ManPage(program, date_)};
  for (const CompletionScript& script : kCompletionScripts) {
    if (completion_->got_subcommand(script.shell)) return {kExitOk, script.text};
  }
  return Usage("completion", "missing subcommand; write bash, zsh or fish");
}

}  // namespace tenure::cli
