// SPDX-License-Identifier: Apache-2.0
// The result of a contract suite, which checks your own implementation of one of Tenure's
// interfaces against the rules in that interface's header. It needs no test framework.
#ifndef TENURE_TESTING_CONTRACT_H_
#define TENURE_TESTING_CONTRACT_H_

#include "tenure/internal/toolchain.h"

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "tenure/testing/namespace.h"

namespace tenure::for_testing {

struct RuleResult {
  std::string rule;  // the rule's label in the interface's header
  // OK: the check found no fault. kUnimplemented: the rule was not checked, and the message says
  // why. Any other error: the rule is broken, and the message says how.
  absl::Status status;
};

// OK if no rule is broken. Otherwise kFailedPrecondition, with one line for each broken rule. A
// rule that was not checked does not count as broken.
inline absl::Status Summary(absl::Span<const RuleResult> results) {
  std::string broken;
  for (const RuleResult& result : results) {
    if (result.status.ok() || absl::IsUnimplemented(result.status)) continue;
    absl::StrAppend(&broken, "\n  ", result.rule, ": ", result.status.message());
  }
  if (broken.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("broken rules:", broken));
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_CONTRACT_H_
