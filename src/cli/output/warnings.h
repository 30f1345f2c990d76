// Splits a member's message into its warnings, so that each can get a line.
#ifndef CLI_OUTPUT_WARNINGS_H_
#define CLI_OUTPUT_WARNINGS_H_

#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace tenure::cli {

// The parts of ClusterStatus::message. A part in parentheses stays whole.
inline std::vector<std::string> WarningsIn(absl::string_view message) {
  std::vector<std::string> warnings(message.empty() ? 0 : 1);
  for (int depth = 0; !message.empty();) {
    if (depth == 0 && absl::ConsumePrefix(&message, "; ")) {
      warnings.emplace_back();
      continue;
    }
    depth += (message.front() == '(') - (message.front() == ')');
    warnings.back() += message.front();
    message.remove_prefix(1);
  }
  return warnings;
}

}  // namespace tenure::cli

#endif  // CLI_OUTPUT_WARNINGS_H_
