// Lets a benchmark switch off each rule that only saves system calls or wake-ups, to measure its
// gain (bench/README.md, Compare two versions of Tenure).
#ifndef TENURE_BASE_PACING_SWITCHES_H_
#define TENURE_BASE_PACING_SWITCHES_H_

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace tenure {

// kInvalidArgument unless each of `names`, which commas separate, is such a rule.
absl::Status CheckPacingRules(absl::string_view names);

// True, except in a build with the CMake preset `bench` if the environment variable
// TENURE_PACING_OFF lists `rule`. There, an unknown name in that list aborts the process.
bool PacingRuleIsOn(absl::string_view rule);

}  // namespace tenure

#endif  // TENURE_BASE_PACING_SWITCHES_H_
