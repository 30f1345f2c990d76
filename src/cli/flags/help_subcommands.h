// `tenure completion`, `tenure manual` and `tenure schema`, which print files.
#ifndef CLI_FLAGS_HELP_SUBCOMMANDS_H_
#define CLI_FLAGS_HELP_SUBCOMMANDS_H_

#include <string>

#include "cli/flags/flags.h"
#include "cli/flags/help_topic.h"

namespace tenure::cli {

// They reach no cluster, so they lack the flags that every Subcommand has. The object must outlive
// the parsing.
class HelpSubcommands {
 public:
  explicit HelpSubcommands(CLI::App& program);

  // True if the parsed arguments name one of these subcommands.
  bool Given() const;
  // Returns what the given subcommand prints.
  Ending Finish(const HelpTopic& program) const;

 private:
  CLI::App* const completion_;
  CLI::App* const manual_;
  CLI::App* const schema_;
  std::string date_;
};

}  // namespace tenure::cli

#endif  // CLI_FLAGS_HELP_SUBCOMMANDS_H_
