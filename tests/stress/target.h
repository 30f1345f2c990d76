// What the coordinators of a run talk to.
#ifndef TENURE_TESTS_STRESS_TARGET_H_
#define TENURE_TESTS_STRESS_TARGET_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tenure/coordinator.h"
#include "tests/stress/action.h"
#include "tests/stress/calls.h"

namespace tenure::stress {

// A coordinator, and perhaps a session of it that takes the place of the implicit one.
struct Client {
  Coordinator coordinator;
  Session session = {};
  // The label of all sessions of the coordinator.
  std::string label = {};
  // Empty, unless it has a backend that no other client shares. Its names then begin with this.
  std::string own_names = {};
  // Whether it may ask for a lock_delay. Shutdown lets such sessions expire if they are lost.
  bool delays = false;
};

// No target ever loses its state, because two holders would be no fault then.
class Target {
 public:
  virtual ~Target() = default;

  // A new coordinator whose label contains `label`. Thread-safe, but not for callbacks.
  virtual Client Connect(Actor& actor, const std::string& label, absl::Duration ttl) = 0;
  // For the checks. No action closes it or shuts it down.
  virtual Coordinator inspector() = 0;
  // Actions that only this target has.
  virtual std::vector<Action> actions() { return {}; }
  // Each round runs each of these once, on the main thread. Each one repairs what it did.
  virtual std::vector<Action> disturbances() { return {}; }
  // Codes that every call may return here.
  virtual Codes codes() const { return {}; }
};

std::unique_ptr<Target> NewMemoryTarget();
// Three members in this process.
std::unique_ptr<Target> NewMembersTarget(Verdict& verdict, bool on_disk);
// Three processes of `program`, with disks. Empty: this build's program.
std::unique_ptr<Target> NewProcessesTarget(const std::string& program);

}  // namespace tenure::stress

#endif  // TENURE_TESTS_STRESS_TARGET_H_
