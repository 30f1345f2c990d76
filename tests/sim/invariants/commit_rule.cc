// A leader commits by counting copies only for an entry of its own term. It counts only durable
// copies, and needs a quorum of the incarnations in its configuration (Ongaro's dissertation,
// sections 3.6.2 and 10.2.1). A joint configuration needs a quorum of each half, and learners never
// count. If voters are lost, the remaining voters suffice when they all have the entry and they
// intersect every ordinary quorum.
//
// A follower commits an entry first only by an offer (docs/internals/raft.md, Offers).
#include <algorithm>
#include <map>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

bool Has(const LogFact& log, const EntryFact& fact, Index index) {
  const EntryFact* entry = log.At(index);
  return entry != nullptr ? *entry == fact : log.Trimmed(index);
}

class CommitRule final : public Invariant {
 public:
  explicit CommitRule(Scene& scene) : Invariant(scene, "commit rule") {}

  void OnStep(const Actor& actor, const ClusterId& cluster, const raft::Core& core,
              const raft::Output& output) override {
    for (const raft::Outgoing& each : output.messages) CheckOffer(actor, core, each);
    for (const raft::GatedOutgoing& each : output.after_write)
      CheckOffer(actor, core, each.outgoing);
    if (core.role() == raft::Role::kFollower) return CheckFollower(actor, cluster, core);
    if (core.role() != raft::Role::kLeader) return;
    // The leader may apply what it commits here only in later steps.
    const Index index = core.commit_known_index();
    if (!output.committed.empty() && output.committed.back().index > index)
      return Fail(absl::StrCat(actor.facts->id.ToString(), " applies beyond entry ", index));
    // Another commit covered this entry, and was checked then.
    Index& checked = checked_[cluster];
    if (index <= std::max(checked, scene_.facts.clusters[cluster].last_committed())) return;
    checked = index;
    const EntryFact& fact = *actor.facts->written.At(index);
    if (fact.term != core.term()) {
      return Fail(absl::StrCat(actor.facts->id.ToString(), " leads in term ", core.term(),
                               " and commits up to entry ", index, ", of term ", fact.term));
    }
    for (const auto* half : {&core.configuration().voters, &core.configuration().voters_outgoing}) {
      if (half->empty()) continue;
      std::size_t have = 0;
      std::size_t lost = 0;
      std::size_t lost_without = 0;
      for (const raft::Server& voter : *half) {
        const auto it = scene_.facts.incarnations.find(voter.id);
        bool has = false;
        if (it != scene_.facts.incarnations.end()) {
          // An acknowledged copy counts even if the disk was rolled back since. That member does
          // not vote until it has learned of the loss.
          const auto& before = it->second.before_rollback;
          has = Has(it->second.durable, fact, index) ||
                (before.has_value() && Has(*before, fact, index));
        }
        if (has) ++have;
        if (!scene_.facts.Lost(voter.id)) continue;
        ++lost;
        if (!has) ++lost_without;
      }
      const std::size_t quorum = half->size() / 2 + 1;
      if (have >= quorum) continue;
      // Every voter without the entry is lost, and the voters that have it intersect every quorum.
      if (have + lost_without == half->size() && have > half->size() - quorum) {
        scene_.marks.Visit("committed by all that are left");
        continue;
      }
      return Fail(absl::StrCat(actor.facts->id.ToString(), " commits entry ", index, " of term ",
                               fact.term, ", which is durable on ", have, " of ", half->size(),
                               " voters, ", lost, " of them lost"));
    }
  }

 private:
  void CheckOffer(const Actor& actor, const raft::Core& core, const raft::Outgoing& outgoing) {
    const auto* const append = std::get_if<raft::AppendRequest>(&outgoing.message);
    if (append == nullptr || append->commit_if_stored == 0) return;
    const Index index = append->commit_if_stored;
    const IncarnationFacts& leader = *actor.facts;
    const std::string offers =
        absl::StrCat(leader.id.ToString(), " offers entry ", index, " to ", outgoing.to.name);
    const EntryFact* const fact = leader.written.At(index);
    if (leader.kept && (fact == nullptr || !Has(leader.durable, *fact, index)))
      return Fail(absl::StrCat(offers, ", and has not synced it"));
    for (const auto* half : {&core.configuration().voters, &core.configuration().voters_outgoing}) {
      const auto pair = std::ranges::count_if(*half, [&](const raft::Server& voter) {
        return voter.id == leader.id || voter.id == outgoing.to;
      });
      if (!half->empty() && 2 * static_cast<std::size_t>(pair) <= half->size())
        return Fail(absl::StrCat(offers, ", and the two are no majority of ", half->size()));
    }
  }

  void CheckFollower(const Actor& actor, const ClusterId& cluster, const raft::Core& core) {
    const Index index = core.commit_known_index();
    Index& checked = checked_[cluster];
    // A recovered cluster begins with what the member had committed in the old one.
    if (index <=
        std::max({checked, scene_.facts.clusters[cluster].last_committed(), actor.facts->commit}))
      return;
    const IncarnationFacts& follower = *actor.facts;
    const std::string commits =
        absl::StrCat(follower.id.ToString(), " follows, and is the first to commit entry ", index);
    const EntryFact* const fact = follower.written.At(index);
    if (fact == nullptr || !Has(follower.durable, *fact, index))
      return Fail(absl::StrCat(commits, ", which it has not stored"));
    // offers.cc checks that the follower has each offer that it claims.
    if (fact->term != core.term() || !core.CommittedByOffer({.index = index, .term = fact->term}))
      return Fail(absl::StrCat(commits, " of term ", fact->term, ", without such an offer"));
    checked = index;
    scene_.marks.Visit("committed by an offer");
  }

  std::map<ClusterId, Index> checked_;
};

}  // namespace

std::unique_ptr<Invariant> NewCommitRule(Scene& scene) {
  return std::make_unique<CommitRule>(scene);
}

}  // namespace tenure::sim
