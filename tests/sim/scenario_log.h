// Writes the time line of one seed, and keeps its first violation.
#ifndef TENURE_TESTS_SIM_SCENARIO_LOG_H_
#define TENURE_TESTS_SIM_SCENARIO_LOG_H_

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tenure/testing/world.h"
#include "tests/sim/scenario_outcome.h"

namespace tenure::sim {

class ScenarioLog {
 public:
  explicit ScenarioLog(const for_testing::World* world) : world_(*world) {}

  bool failed() const { return !outcome_.violation.empty(); }

  void Note(const auto&... parts) {
    if (failed()) return;
    outcome_.time_line.push_back(absl::StrCat(absl::FormatDuration(world_.now()), ": ", parts...));
  }
  // Counts a rare path. Visit also notes it.
  void Count(const char* path) { outcome_.marks.Visit(path); }
  void Visit(const char* path) {
    Note(path);
    Count(path);
  }
  // Returns `holds`.
  bool Expect(bool holds, const auto&... otherwise) {
    if (holds || failed()) return holds;
    Note(otherwise...);
    outcome_.violation = outcome_.time_line.back();
    return false;
  }

  ScenarioOutcome Outcome() const {
    ScenarioOutcome outcome = outcome_;
    outcome.trace_hash = world_.trace_hash();
    return outcome;
  }

 private:
  const for_testing::World& world_;
  ScenarioOutcome outcome_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_SCENARIO_LOG_H_
