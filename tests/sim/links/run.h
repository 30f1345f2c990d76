// The fourth scenario of the simulator: single links and members are sick, and clients must find
// their way to the leader (tests/sim/README.md).
#ifndef TENURE_TESTS_SIM_LINKS_RUN_H_
#define TENURE_TESTS_SIM_LINKS_RUN_H_

#include <cstdint>

#include "tests/sim/scenario_outcome.h"

namespace tenure::sim::links {

ScenarioOutcome Run(std::uint64_t seed);

}  // namespace tenure::sim::links

#endif  // TENURE_TESTS_SIM_LINKS_RUN_H_
