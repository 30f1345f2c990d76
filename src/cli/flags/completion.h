// Completes a command line for a shell. The scripts in src/packaging/completions hold no flags.
// They run `tenure __complete WORD...` at each Tab, so they always agree with the program.
#ifndef CLI_FLAGS_COMPLETION_H_
#define CLI_FLAGS_COMPLETION_H_

#include <string>
#include <vector>

#include "cli/flags/help_topic.h"

namespace tenure::cli {

// `words` are the arguments up to the cursor. The last one is being typed, and may be empty. The
// first line of the result says what the shell should offer:
//
//   words         the following lines, each with a word, a tab and a description
//   files         paths, after the `--flag=` that the last word may begin with
//   directories   the same paths, but only those of directories
//   command       whatever suits the command line after the first `--`
std::string CompleteWords(const HelpTopic& program, const std::vector<std::string>& words);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_COMPLETION_H_
