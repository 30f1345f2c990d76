// While its own cluster is running, a client sends no command to another cluster.
#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class OwnCluster final : public Invariant {
 public:
  explicit OwnCluster(Scene& scene) : Invariant(scene, "own cluster") {}

  void OnAppliedByStranger(const Command& command) override {
    Fail(absl::StrCat("another cluster applies a command of our client, in session ",
                      command.session));
  }
};

}  // namespace

std::unique_ptr<Invariant> NewOwnCluster(Scene& scene) {
  return std::make_unique<OwnCluster>(scene);
}

}  // namespace tenure::sim
