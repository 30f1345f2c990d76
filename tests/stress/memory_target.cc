// The target `memory:`.
#include <memory>
#include <string>

#include "tenure/tenure.h"
#include "tests/stress/actor.h"
#include "tests/stress/target.h"

namespace tenure::stress {
namespace {

class MemoryTarget final : public Target {
 public:
  Client Connect(Actor& actor, const std::string& label, absl::Duration ttl) override {
    const CoordinatorOptions options{.session = {.ttl = ttl, .label = label}};
    // The inspector keeps the shared backend alive. A client's own backend ends with its last
    // handle.
    if (actor.OneIn(4)) {
      return {.coordinator = Open("memory:", options).value(),
              .label = label,
              .own_names = "own/" + label};
    }
    return {.coordinator = Coordinator(inspector_.backend(), options), .label = label};
  }
  Coordinator inspector() override { return inspector_; }

 private:
  const Coordinator inspector_ = Open("memory:").value();
};

}  // namespace

std::unique_ptr<Target> NewMemoryTarget() { return std::make_unique<MemoryTarget>(); }

}  // namespace tenure::stress
