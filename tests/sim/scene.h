// The state that all parts of a run share: the world, plan, facts, invariants and time line.
#ifndef TENURE_TESTS_SIM_SCENE_H_
#define TENURE_TESTS_SIM_SCENE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/session.h"
#include "tenure/testing/world.h"
#include "tests/sim/facts.h"
#include "tests/sim/invariant.h"
#include "tests/sim/marks.h"
#include "tests/sim/plan.h"

namespace tenure {
class LeadBoard;
}

namespace tenure::sim {

// The run's log, with time stamps. It keeps the last 60 lines. With `print`, it also prints each
// line as it is logged.
class TimeLine {
 public:
  TimeLine(const testing::World* world, bool print) : world_(world), print_(print) {}
  void Log(absl::string_view what);
  // Whether all lines are printed, so that details are worth logging.
  bool detailed() const { return print_; }
  const std::deque<std::string>& last() const { return last_; }

 private:
  const testing::World* const world_;
  const bool print_;
  std::deque<std::string> last_;
};

struct Scene {
  Scene(const Plan& p, bool verbose);
  ~Scene();

  testing::World world;
  const Plan plan;
  Facts facts;
  Marks marks;
  TimeLine timeline;
  std::vector<std::unique_ptr<Invariant>> invariants;

  // The run ends at the first violation.
  std::vector<std::string> violations;
  void Violated(absl::string_view invariant, absl::string_view what);
  bool ok() const { return violations.empty(); }

  // The time on all wall clocks. A run begins in 2026-09.
  absl::Time WallClock() const { return absl::FromUnixSeconds(1'790'000'000) + world.now(); }

  template <typename Notify>
  void NotifyInvariants(Notify notify) {
    for (const auto& invariant : invariants) notify(*invariant);
  }

  // The holder's own view of a session, for as long as its process lives.
  std::map<SessionId, Session> sessions;
  // Called when a disaster recovery starts a new cluster from a member's data.
  std::function<void()> on_recovery = [] {};
  // Each member's own view of whether it is the Raft leader, by member name.
  std::map<std::string, std::shared_ptr<LeadBoard>> leads;
  // By the names of two members: until when the first one has an old address of the second.
  std::map<std::pair<std::string, std::string>, absl::Duration> stale_until;
  bool partitioned = false;  // a partition separates some members from the others
  // True during the fault phase. Guarantees that hold only without faults are not checked then.
  bool faulty = true;

  struct Counts {
    std::uint64_t grants = 0;
    std::uint64_t unlocks = 0;
    std::uint64_t reads = 0;
    std::uint64_t losses = 0;
    std::uint64_t faults = 0;
    std::uint64_t restarts = 0;
    std::uint64_t gate_writes = 0;
    std::uint64_t gate_refusals = 0;
  } counts;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_SCENE_H_
