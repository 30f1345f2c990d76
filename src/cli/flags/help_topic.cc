#include "cli/flags/help_topic.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "CLI/CLI.hpp"
#include "absl/strings/str_split.h"

namespace tenure::cli {
namespace {

HelpOption DescribeHelpOption(const CLI::Option& option) {
  HelpOption help = {.description = option.get_description(),
                     .variable = option.get_envname(),
                     .required = option.get_required(),
                     .repeats = option.get_expected_max() > 1};
  for (const std::string& name : option.get_snames()) help.flags.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) help.flags.push_back("--" + name);
  if (option.get_positional()) help.positional = option.get_name(/*positional=*/true);
  if (option.get_items_expected_max() > 0) {
    // Option::get_type_name appends a colon and the description of each validator.
    const std::string type = option.get_type_name();
    std::tie(help.value, help.range) =
        std::pair<std::string, std::string>(absl::StrSplit(type, absl::MaxSplits(':', 1)));
    if (help.value.empty()) help.value = "VALUE";
    help.default_value = option.get_default_str();
  }
  for (const CLI::Option* other : option.get_excludes()) help.excludes.push_back(other->get_name());
  // CLI11 orders them by their addresses, which differ between runs.
  std::ranges::sort(help.excludes);
  return help;
}

}  // namespace

HelpTopic DescribeHelp(const CLI::App& app, const std::set<const CLI::App*>& running_commands) {
  HelpTopic topic = {.name = app.get_name(),
                     .description = app.get_description(),
                     .footer = app.get_footer(),
                     .inherits_flags = app.get_fallthrough(),
                     .runs_command = running_commands.contains(&app)};
  // With CLI11 2.7, get_options() also returns those that the subcommand inherits.
  std::vector<const CLI::Option*> options = app.get_options();
  if (const CLI::App* const parent = app.get_parent()) {
    for (const CLI::Option* inherited : parent->get_options()) std::erase(options, inherited);
  }
  // CLI11 hides the options and subcommands whose group has no name.
  for (const std::string& group : app.get_groups()) {
    for (const CLI::Option* option : options) {
      if (group.empty() || option->get_group() != group) continue;
      topic.options.push_back(DescribeHelpOption(*option));
    }
  }
  for (const CLI::App* subcommand :
       app.get_subcommands([](const CLI::App* each) { return !each->get_group().empty(); })) {
    topic.subcommands.push_back(DescribeHelp(*subcommand, running_commands));
  }
  return topic;
}

}  // namespace tenure::cli
