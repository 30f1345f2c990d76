// The man page tenure(1), which `tenure manual` prints.
#ifndef CLI_FLAGS_MAN_PAGE_H_
#define CLI_FLAGS_MAN_PAGE_H_

#include <string>

#include "absl/strings/string_view.h"
#include "cli/flags/help_topic.h"

namespace tenure::cli {

// Returns the page in the language of man(7). `date` goes into its footer, and may be empty.
std::string ManPage(const HelpTopic& program, absl::string_view date);

}  // namespace tenure::cli

#endif  // CLI_FLAGS_MAN_PAGE_H_
