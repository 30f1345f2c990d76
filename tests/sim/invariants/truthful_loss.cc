// If a client reports its session lost before its own deadline, the session has really ended: an
// applied entry ended it, or another cluster has begun since.
#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class TruthfulLoss final : public Invariant {
 public:
  explicit TruthfulLoss(Scene& scene) : Invariant(scene, "truthful loss") {}

  void OnLost(SessionId session, absl::Duration left) override {
    ++scene_.counts.losses;
    // `left` is unreliable if clocks may exceed their drift bound, because they may have jumped
    // since the client recorded its deadline.
    if (left <= absl::ZeroDuration() || scene_.plan.wild_clocks) return;
    scene_.marks.Visit("loss told before the deadline");
    if (scene_.facts.ended.contains(session) || excuses::TwoMayServe(scene_.facts)) return;
    if (session < scene_.facts.beginnings.rbegin()->first) {
      return scene_.marks.Visit("session lost with its cluster");
    }
    Fail(absl::StrCat("session ", session, " is told that it ended, ", absl::FormatDuration(left),
                      " before its own deadline, and no entry ended it"));
  }
};

}  // namespace

std::unique_ptr<Invariant> NewTruthfulLoss(Scene& scene) {
  return std::make_unique<TruthfulLoss>(scene);
}

}  // namespace tenure::sim
