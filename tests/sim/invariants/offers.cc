// A follower takes only the offers that its present leader has made to its present process. It
// passes on only the numbered replies of entries that those cover (docs/internals/raft.md, Offers).
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class Offers final : public Invariant {
 public:
  explicit Offers(Scene& scene) : Invariant(scene, "offers") {}

  void OnRecovered(const Actor& actor, const Recovered&) override {
    followers_.erase(actor.facts->id);
  }

  void OnStep(const Actor& actor, const ClusterId& cluster, const raft::Core& core,
              const raft::Output& output) override {
    for (const raft::Outgoing& each : output.messages) Note(actor, cluster, each);
    for (const raft::GatedOutgoing& each : output.after_write) Note(actor, cluster, each.outgoing);
    if (core.role() != raft::Role::kFollower) return;
    const Index beyond = Offered(actor, cluster, core.term()) + 1;
    if (core.CommittedByOffer({.index = beyond, .term = core.term()})) {
      Fail(absl::StrCat(actor.facts->id.ToString(), " takes entry ", beyond,
                        " for offered in term ", core.term(), ", but has no such offer"));
    }
  }

  void OnApplied(const Actor& actor, const AppliedEntry& applied) override {
    if (applied.entry.index > Offered(actor, applied.cluster, applied.entry.term)) return;
    for (const Command& command : applied.commands)
      offered_calls_.emplace(actor.facts->id.name, command.session, command.sequence);
  }

  void OnPassedOn(const std::string& member, SessionId session, Sequence sequence) override {
    const std::string passes =
        absl::StrCat(member, " passes on the reply to ", sequence, " of session ", session);
    if (sequence == 0) return Fail(absl::StrCat(passes, ", which could answer another call"));
    if (!offered_calls_.contains({member, session, sequence}))
      return Fail(absl::StrCat(passes, ", which no offer covers"));
    scene_.marks.Visit("overheard a reply on a shortcut");
  }

 private:
  // What is known of one process.
  struct Follower {
    std::set<std::uint64_t> tickets;
    std::map<std::pair<ClusterId, Term>, Index> offered;
  };

  void Note(const Actor& actor, const ClusterId& cluster, const raft::Outgoing& outgoing) {
    const auto* const answer = std::get_if<raft::AppendResponse>(&outgoing.message);
    if (answer != nullptr && answer->offer_ticket != 0)
      followers_[actor.facts->id].tickets.insert(answer->offer_ticket);
    const auto* const append = std::get_if<raft::AppendRequest>(&outgoing.message);
    if (append == nullptr || append->commit_if_stored == 0) return;
    Follower& follower = followers_[outgoing.to];
    if (!follower.tickets.contains(append->offer_ticket)) return;
    Index& offered = follower.offered[{cluster, append->term}];
    offered = std::max(offered, append->commit_if_stored);
  }

  Index Offered(const Actor& actor, const ClusterId& cluster, Term term) const {
    const auto follower = followers_.find(actor.facts->id);
    if (follower == followers_.end()) return 0;
    const auto found = follower->second.offered.find({cluster, term});
    return found == follower->second.offered.end() ? 0 : found->second;
  }

  std::map<MemberId, Follower> followers_;
  std::set<std::tuple<std::string, SessionId, Sequence>> offered_calls_;
};

}  // namespace

std::unique_ptr<Invariant> NewOffers(Scene& scene) { return std::make_unique<Offers>(scene); }

}  // namespace tenure::sim
