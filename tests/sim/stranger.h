// A foreign cluster of one member. It listens at the address that a member under test has moved
// away from.
#ifndef TENURE_TESTS_SIM_STRANGER_H_
#define TENURE_TESTS_SIM_STRANGER_H_

#include <memory>
#include <string>

#include "member/node.h"
#include "tenure/storage.h"
#include "tenure/testing/world.h"
#include "tenure/transport.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

// Runs until this object is destroyed. It has no clients of its own, and reports each command that
// it applies to the invariants.
class Stranger final : public member::NodeObserver {
 public:
  Stranger(Scene& scene, const std::string& name, const std::string& address);
  ~Stranger() override;

  void OnStep(const ClusterId&, const raft::Core&, const raft::Output&) override {}
  void OnApplied(const ClusterId& cluster, const raft::Entry& entry,
                 absl::Span<const Command> commands, const machine::Applied& applied,
                 const machine::Machine& machine) override;

 private:
  Scene& scene_;
  testing::VirtualNode& machine_;
  const std::unique_ptr<Transport> transport_;
  const std::unique_ptr<Storage> storage_;
  std::unique_ptr<member::Node> node_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_STRANGER_H_
