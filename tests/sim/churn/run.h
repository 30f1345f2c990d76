// The fifth scenario of the simulator: replicas with random names come and go under dns://
// (tests/sim/README.md).
#ifndef TENURE_TESTS_SIM_CHURN_RUN_H_
#define TENURE_TESTS_SIM_CHURN_RUN_H_

#include <cstdint>

#include "tests/sim/scenario_outcome.h"

namespace tenure::sim::churn {

ScenarioOutcome Run(std::uint64_t seed);

}  // namespace tenure::sim::churn

#endif  // TENURE_TESTS_SIM_CHURN_RUN_H_
