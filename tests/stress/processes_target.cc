// The target with three processes of `tenure serve`. They have disks, so any number may die.
#include <signal.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/stress/actor.h"
#include "tests/stress/target.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/watch.h"

namespace tenure::stress {
namespace {

class ProcessesTarget final : public Target {
 public:
  explicit ProcessesTarget(const std::string& program)
      : cluster_({.data = directory_.path(), .programs = std::vector(3, program)}),
        uri_("tenure://" + cluster_.endpoints()),
        inspector_(Open(uri_).value()) {}

  Client Connect(Actor& /*actor*/, const std::string& label, absl::Duration ttl) override {
    return {.coordinator = Open(uri_, {.session = {.ttl = ttl, .label = label}}).value(),
            .label = label};
  }
  Coordinator inspector() override { return inspector_; }

  std::vector<Action> actions() override { return ClusterActions(); }
  std::vector<Action> disturbances() override {
    const auto then_serve = [this](void (ProcessesTarget::*disturb)(Actor&)) {
      return [this, disturb](Actor& actor) {
        ExpectRunning(actor);
        (this->*disturb)(actor);
        actor.Expect(process::Eventually([this] { return inspector_.ListLocks().ok(); }),
                     "the cluster does not serve again");
        ExpectRunning(actor);
        actor.Expect(!::testing::UnitTest::GetInstance()->Failed(), "a process did not obey");
      };
    };
    return {
        {"members killed", 1, then_serve(&ProcessesTarget::Kill)},
        {"members paused", 1, then_serve(&ProcessesTarget::Pause)},
        {"a member terminated", 1, then_serve(&ProcessesTarget::Terminate)},
        {"Coordinator::TransferLeadership", 1, then_serve(&ProcessesTarget::Transfer)},
    };
  }

 private:
  std::vector<int> OneOrAll(Actor& actor) const {
    if (actor.OneIn(4)) return cluster_.AllBut(-1);
    return {static_cast<int>(actor.Below(cluster_.size()))};
  }

  void Kill(Actor& actor) {
    const std::vector<int> victims = OneOrAll(actor);
    for (const int i : victims) cluster_.member(i).Kill();
    for (const int i : victims) cluster_.Restart(i);
    actor.Succeeded();
  }

  void Pause(Actor& actor) {
    const std::vector<int> victims = OneOrAll(actor);
    for (const int i : victims) cluster_.member(i).Pause();
    // sleep: keeps the members paused for a random time of up to 1.5 s
    std::this_thread::sleep_for(std::chrono::milliseconds(actor.Below(1500)));
    for (const int i : victims) cluster_.member(i).Resume();
    actor.Succeeded();
  }

  void Terminate(Actor& actor) {
    const int i = static_cast<int>(actor.Below(cluster_.size()));
    cluster_.member(i).Signal(SIGTERM);
    if (const process::Result end = cluster_.member(i).Wait(); end.status != 0) {
      actor.round().stage.verdict.Violated("a member fails on SIGTERM", end.err);
    }
    cluster_.Restart(i);
    actor.Succeeded();
  }

  void Transfer(Actor& actor) {
    if (inspector_.TransferLeadership("", absl::Seconds(5)).ok()) actor.Succeeded();
  }

  // Reports a violation if a member's process has died, as it does after a failed assertion or a
  // sanitizer report.
  void ExpectRunning(Actor& actor) {
    for (const int i : cluster_.AllBut(-1)) {
      if (cluster_.member(i).running()) continue;
      actor.round().stage.verdict.Violated("a member died", cluster_.member(i).err());
    }
  }

  const for_testing::ScratchDirectory directory_;
  process::Cluster cluster_;
  const std::string uri_;
  Coordinator inspector_;
};

}  // namespace

std::unique_ptr<Target> NewProcessesTarget(const std::string& program) {
  return std::make_unique<ProcessesTarget>(program.empty() ? process::kProgram : program);
}

}  // namespace tenure::stress
