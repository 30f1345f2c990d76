// The operator, who replaces clusters, skips steps of the manual, and in the end follows it.
#ifndef TENURE_TESTS_SIM_SUCCESSION_OPERATOR_H_
#define TENURE_TESTS_SIM_SUCCESSION_OPERATOR_H_

#include <string>
#include <vector>

#include "tests/sim/succession/site.h"
#include "tests/support/scratch_directory.h"

namespace tenure::sim::succession {

class Operator {
 public:
  Operator(Scene& scene, Judge& judge, Site& site)
      : scene_(scene), judge_(judge), site_(site), node_(scene.world.AddNode("operator")) {}
  ~Operator() { node_.Kill(); }

  void Backup();
  void Remove(const std::string& name);
  // The three steps to a successor. A `sloppy` operator skips steps of the manual.
  void StartAnew(bool sloppy);
  void Restore(bool sloppy);
  void Recover(bool sloppy);

  // Two mistakes with disks, after which the operator obeys the members' messages. Each ends with
  // one cluster, and demands its outcomes. Both need a whole cluster with disks, or do nothing.
  void MissMounts();
  void RecoverLaggard();

  // Demands that a new client gets a lock, if any cluster serves.
  void CheckNewClient();
  // Follows the manual, and demands that one cluster of all members then serves.
  void Repair();

 private:
  // Each command is a new process.
  Coordinator& Connect(const std::string& endpoints);
  void Note(const std::string& command, const absl::Status& result);
  absl::Status TakeLock(const std::string& endpoints, absl::Duration wait);
  bool AnyLeaderGrants();

  // Stops the members and empties their directories. Returns those that have no data now.
  std::vector<Server*> Clear(bool sloppy);
  // Sometimes waits until no lease is left. True if it did, so that `--new` is true.
  bool OutwaitHolders();
  void StartAll(bool sloppy, bool assert_new);
  void Init();

  bool Whole();
  bool WholeWithDisks();
  // Runs the operation of that key unless it has an outcome, and returns the outcome.
  absl::StatusOr<std::string> Pay(const std::string& key, const std::string& receipt);
  // Stores an outcome under a new key, and returns the key. Empty if that has failed.
  std::string StoreOutcome();
  void DemandOutcome(const std::string& key);
  void ObeyLastWords();
  void RepairOnce();

  Scene& scene_;
  Judge& judge_;
  Site& site_;
  testing::VirtualNode& node_;
  Coordinator coordinator_;
  const testing::ScratchDirectory directory_;
  std::vector<std::string> backups_;
  int locks_ = 0;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_OPERATOR_H_
