// Matchers for statuses, and for the program's output.
#ifndef TENURE_TESTS_SUPPORT_MATCHERS_H_
#define TENURE_TESTS_SUPPORT_MATCHERS_H_

#include "absl/strings/match.h"
#include "gmock/gmock.h"
#include "tests/support/status.h"

namespace tenure::for_testing {

// Matches a Status or StatusOr with this code, whose message contains `text`.
MATCHER_P2(FailsWith, code, text, "") {
  const absl::Status status = StatusIn(arg);
  *result_listener << status;
  return status.code() == code && absl::StrContains(status.message(), text);
}

}  // namespace tenure::for_testing

namespace tenure::process {

// Matches exactly one line, so a stack trace or a library's log output fails the match.
MATCHER(IsOneLine, "") { return arg.size() > 1 && arg.find('\n') == arg.size() - 1; }

}  // namespace tenure::process

#endif  // TENURE_TESTS_SUPPORT_MATCHERS_H_
