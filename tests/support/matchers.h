// Matchers for the program's output.
#ifndef TENURE_TESTS_SUPPORT_MATCHERS_H_
#define TENURE_TESTS_SUPPORT_MATCHERS_H_

#include "gmock/gmock.h"

namespace tenure::process {

// Matches exactly one line, so a stack trace or a library's log output fails the match.
MATCHER(IsOneLine, "") { return arg.size() > 1 && arg.find('\n') == arg.size() - 1; }

}  // namespace tenure::process

#endif  // TENURE_TESTS_SUPPORT_MATCHERS_H_
