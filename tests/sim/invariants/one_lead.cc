// No two members report at the same time that they are the Raft leader, even if processes are
// paused, as long as clocks stay within their drift bound. GroupLeadership promises this
// (include/tenure/member.h).
#include <string>

#include "absl/strings/str_cat.h"
#include "member/lead_board.h"
#include "raft/core.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class OneLead final : public Invariant {
 public:
  explicit OneLead(Scene& scene) : Invariant(scene, "one lead") {}

  void OnStep(const Actor& actor, const ClusterId&, const raft::Core& core,
              const raft::Output&) override {
    if (scene_.plan.wild_clocks || excuses::TwoMayServe(scene_.facts)) return;
    if (core.role() != raft::Role::kLeader || core.commit_index() < core.term_start_index()) return;
    const std::string& name = actor.facts->id.name;
    for (const auto& [other, lead] : scene_.leads) {
      const Term term = other == name ? 0 : lead->Leads();
      if (term == 0 || (term > core.term() && !core.HasLease(actor.now))) continue;
      Fail(absl::StrCat(name, " serves in term ", core.term(), ", and ", other,
                        " still says that it leads in term ", term));
    }
  }
};

}  // namespace

std::unique_ptr<Invariant> NewOneLead(Scene& scene) { return std::make_unique<OneLead>(scene); }

}  // namespace tenure::sim
