// The second scenario of the simulator: clusters follow each other at the same addresses, by new
// starts, recoveries and restores (tests/sim/README.md).
#ifndef TENURE_TESTS_SIM_SUCCESSION_RUN_H_
#define TENURE_TESTS_SIM_SUCCESSION_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/scenario_outcome.h"

namespace tenure::sim::succession {

inline const std::vector<std::string> kChecks = {"holders",   "tokens",     "leaders", "terms",
                                                 "observers", "new-client", "repair",  "outcomes"};

struct Options {
  bool verbose = false;    // prints the time line, and the members' logs
  std::string check = {};  // one of kChecks, to ignore the others; empty: all
};

ScenarioOutcome Run(std::uint64_t seed, const Options& options = {});

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_RUN_H_
