// A read sees everything that any leader committed before the request. No leader serves a read
// before it has committed an entry of its own term (Ongaro's dissertation, section 6.4).
// tests/checker checks whole histories as well.
#include <map>

#include "absl/strings/str_cat.h"
#include "tests/sim/excuses.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class LinearizableReads final : public Invariant {
 public:
  explicit LinearizableReads(Scene& scene) : Invariant(scene, "linearizable reads") {}

  void OnStep(const Actor& actor, const ClusterId&, const raft::Core& core,
              const raft::Output& output) override {
    LeaderTerm& leader_term = leader_terms_[actor.facts->id];
    // Remembers the term and its first index while the member leads. The step that confirms a read
    // may also commit the leader's removal, so that it no longer leads here.
    if (core.role() == raft::Role::kLeader) leader_term = {core.term(), core.term_start_index()};
    for (const raft::ReadReady& ready : output.reads_ready) {
      if (leader_term.term == core.term() && leader_term.start != 0 &&
          ready.index >= leader_term.start && core.commit_index() >= leader_term.start) {
        continue;
      }
      Fail(absl::StrCat(actor.facts->id.ToString(), " serves a read at index ", ready.index,
                        " in term ", core.term(), ", whose first entry has index ",
                        leader_term.term == core.term() ? leader_term.start : 0, " and where ",
                        core.commit_index(), " is committed"));
    }
  }
  void OnRead(Revision committed, Revision revision) override {
    if (revision < committed && !excuses::TwoMayServe(scene_.facts))
      Fail(absl::StrCat("a read was answered at revision ", revision, " although ", committed,
                        " had been committed before it was asked for"));
  }

 private:
  struct LeaderTerm {
    Term term = 0;
    Index start = 0;
  };
  std::map<MemberId, LeaderTerm> leader_terms_;
};

}  // namespace

std::unique_ptr<Invariant> NewLinearizableReads(Scene& scene) {
  return std::make_unique<LinearizableReads>(scene);
}

}  // namespace tenure::sim
