// Runs one seed, from the bootstrap to the final checks.
#ifndef TENURE_TESTS_SIM_RUN_H_
#define TENURE_TESTS_SIM_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/marks.h"
#include "tests/sim/plan.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

// The mark for each reply or event that a client got from its own member before the leader's.
inline constexpr char kEarlyAnswers[] = "answers by the shortcut";

struct Outcome {
  Plan plan;
  std::vector<std::string> violations;  // empty: the run passed
  std::vector<std::string> last_lines;  // the last lines of the run's log (TimeLine)
  std::uint64_t trace_hash = 0;
  std::uint64_t events = 0;
  absl::Duration simulated;
  std::uint64_t leader_changes = 0;
  std::uint64_t entries = 0;
  std::uint64_t checked_calls = 0;  // the calls that the linearizability checker has checked
  std::uint64_t searches = 0;       // lock histories for which that checker needed its full search
  Scene::Counts counts;
  Marks marks;
};

struct RunOptions {
  bool verbose = false;  // print the time line during the run
};

// Deterministic: equal seeds give equal outcomes.
Outcome RunSeed(std::uint64_t seed, const RunOptions& options = {});
Outcome RunPlan(const Plan& plan, const RunOptions& options = {});

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_RUN_H_
