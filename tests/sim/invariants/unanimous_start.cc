// A member enters a new cluster only after all its first voters have accepted the proposal, and the
// proposer enters first (src/member/bootstrap/formation.h, rule 5). Few runs that break this rule
// end with two clusters, so one_cluster.cc alone would rarely notice.
#include <map>
#include <memory>
#include <set>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tenure/handshake.h"
#include "tests/sim/invariants/all.h"

namespace tenure::sim {
namespace {

class UnanimousStart final : public Invariant {
 public:
  explicit UnanimousStart(Scene& scene) : Invariant(scene, "unanimous start") {}

  void OnSend(const Actor& actor, const Envelope& envelope) override {
    const auto* handshake = std::get_if<Handshake>(&envelope.body);
    if (handshake == nullptr) return;
    if (const auto* accept = std::get_if<BootstrapAccept>(handshake))
      accepted_by_[accept->proposal].insert(actor.facts->id);
  }

  void OnWrite(const Actor& actor, const raft::WriteBatch& batch) override {
    if (!batch.entered.has_value() || batch.entries.empty()) return;
    // A member enters a recovered cluster with a later entry. That batch can have entry 1 too.
    if (batch.entries.back().index != 1) return;
    const raft::Entry& first = batch.entries.front();

    // The proposer sends no acceptance. It accepts by entering.
    std::set<MemberId>& accepted = accepted_by_[*batch.entered];
    accepted.insert(actor.facts->id);
    for (const raft::Server& voter : first.configuration->voters) {
      if (accepted.contains(voter.id)) continue;
      return Fail(absl::StrCat(actor.facts->id.ToString(), " enters cluster ",
                               batch.entered->ToString(), ", which ", voter.id.ToString(),
                               " has not accepted"));
    }
  }

 private:
  std::map<ClusterId, std::set<MemberId>> accepted_by_;
};

}  // namespace

std::unique_ptr<Invariant> NewUnanimousStart(Scene& scene) {
  return std::make_unique<UnanimousStart>(scene);
}

}  // namespace tenure::sim
