#include "base/pacing_switches.h"

#include <cstdlib>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/require.h"

namespace tenure {
namespace {

constexpr absl::string_view kPacingRules[] = {"write_early", "lend", "read_late", "park_releases",
                                              "park_waking"};

}  // namespace

absl::Status CheckPacingRules(absl::string_view names) {
  for (const absl::string_view name : absl::StrSplit(names, ',', absl::SkipEmpty())) {
    if (absl::c_linear_search(kPacingRules, name)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "'", name, "' is no pacing rule; choose from: ", absl::StrJoin(kPacingRules, " ")));
  }
  return absl::OkStatus();
}

bool PacingRuleIsOn(absl::string_view rule) {
  Require(absl::c_linear_search(kPacingRules, rule), "each switch is in kPacingRules");
#ifdef TENURE_PACING_SWITCHES
  if (const char* const off = std::getenv("TENURE_PACING_OFF")) {
    if (const absl::Status known = CheckPacingRules(off); !known.ok())
      Broken(absl::StrCat("TENURE_PACING_OFF: ", known.message()).c_str());
    return !absl::c_linear_search(absl::StrSplit(off, ','), rule);
  }
#endif
  return true;
}

}  // namespace tenure
