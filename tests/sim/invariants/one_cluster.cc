// At most one cluster of the listed members is live at a time: once a new cluster has begun, the
// earlier cluster commits nothing.
#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class OneCluster final : public Invariant {
 public:
  explicit OneCluster(Scene& scene) : Invariant(scene, "one cluster") {}

  void OnApplied(const Actor& actor, const AppliedEntry& applied) override {
    if (!applied.first || excuses::TwoMayServe(scene_.facts)) return;
    const ClusterId& newest = scene_.facts.beginnings.rbegin()->second;
    if (applied.cluster == newest) return;
    Fail(absl::StrCat(actor.facts->id.ToString(), " applies entry ", applied.entry.index,
                      " first, in cluster ", applied.cluster.ToString(), ", after cluster ",
                      newest.ToString(), " has begun"));
  }
};

}  // namespace

std::unique_ptr<Invariant> NewOneCluster(Scene& scene) {
  return std::make_unique<OneCluster>(scene);
}

}  // namespace tenure::sim
