// What --help says about the program and each of its subcommands, as plain data. The man page and
// the completions are made from it.
#ifndef CLI_FLAGS_HELP_TOPIC_H_
#define CLI_FLAGS_HELP_TOPIC_H_

#include <set>
#include <string>
#include <vector>

namespace CLI {
class App;
}  // namespace CLI

namespace tenure::cli {

// A flag, a positional argument, or an argument that can be given in both ways.
struct HelpOption {
  std::vector<std::string> flags;  // "-h", "--help"
  std::string positional;          // "NAME"; empty for a flag
  std::string description;
  std::string value;  // "FILE"; empty if the flag takes no value
  std::string range;  // what CLI11 says of the valid values: "INT in [1 - 255]"
  std::string default_value;
  std::string variable;               // the environment variable, if there is one
  std::vector<std::string> excludes;  // the flags that cannot be given with this one
  bool required = false;
  bool repeats = false;
};

// The program or one subcommand.
struct HelpTopic {
  std::string name;
  std::string description;
  std::string footer;
  std::vector<HelpOption> options;
  std::vector<HelpTopic> subcommands;
  bool inherits_flags = false;  // it also accepts the flags of its parent
  bool runs_command = false;    // it takes a COMMAND after `--`
};

// Describes `app` and all its subcommands, without what --help hides. `running_commands` has the
// subcommands that take a COMMAND.
HelpTopic DescribeHelp(const CLI::App& app, const std::set<const CLI::App*>& running_commands);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_HELP_TOPIC_H_
