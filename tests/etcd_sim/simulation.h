// One seeded run: clients work through a time of faults, and must then finish and leave nothing.
#ifndef TENURE_TESTS_ETCD_SIM_SIMULATION_H_
#define TENURE_TESTS_ETCD_SIM_SIMULATION_H_

#include <cstddef>
#include <cstdint>

namespace tenure::etcd {

struct Simulated {
  std::uint64_t trace_hash = 0;
  std::size_t changes = 0;  // grants, and ends of holds
};

// A violation fails the running test.
Simulated Simulate(std::uint64_t seed);

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_SIMULATION_H_
