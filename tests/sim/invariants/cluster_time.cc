// Cluster time never runs ahead. The difference of two stamps in a log is at most the real time
// between their proposals, plus the allowed clock drift. While an entry waits to be committed,
// cluster time advances by at most the longest election timeout that a leader has used.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/invariants/all.h"
#include "tests/sim/scene.h"

namespace tenure::sim {
namespace {

class ClusterTime final : public Invariant {
 public:
  explicit ClusterTime(Scene& scene) : Invariant(scene, "cluster time") {}

  void OnStep(const Actor& actor, const ClusterId& cluster, const raft::Core& core,
              const raft::Output& output) override {
    election_timeout_ns_ = std::max(election_timeout_ns_, core.base_timeout_ns());
    if (!output.write.has_value()) return;
    std::map<std::pair<Index, Term>, Made>& made = made_[cluster];
    std::optional<LogFact::Place> before;
    for (const raft::Entry& entry : output.write->entries) {
      if (!before.has_value()) before = actor.facts->written.PlaceAt(entry.index - 1);
      // Finds the real time that the entry's stamp corresponds to. Usually that is now. But a
      // configuration or a version raise repeats the previous entry's stamp, so it corresponds to
      // that entry's time. A no-op also repeats the stamp, but a new leader counts cluster time
      // from it, so it corresponds to now.
      Made now{scene_.world.now(), scene_.world.now()};
      const bool repeats =
          entry.kind == raft::EntryKind::kConfiguration || entry.kind == raft::EntryKind::kVersion;
      if (repeats && before.has_value()) {
        if (const Made* same = WhenMade(cluster, *before)) now.stamp_time = same->stamp_time;
      }
      const bool fresh = WhenMade(cluster, {entry.index, entry.term}) == nullptr;
      if (fresh) made.emplace(std::pair(entry.index, entry.term), now);
      if (fresh && before.has_value() && before->index + 1 == entry.index)
        Check(actor, cluster, core, *before, entry);
      before = LogFact::Place{entry.index, entry.term, entry.stamp_ns};
    }
  }

 private:
  struct Made {
    absl::Duration at;
    absl::Duration stamp_time;  // the world's time that the entry's stamp corresponds to
  };

  // When the cluster or one of its ancestors created the entry. Null if unknown.
  const Made* WhenMade(ClusterId cluster, const LogFact::Place& place) const {
    for (; !cluster.empty(); cluster = scene_.facts.clusters.at(cluster).from) {
      const auto made = made_.find(cluster);
      if (made != made_.end()) {
        const auto at = made->second.find({place.index, place.term});
        if (at != made->second.end()) return &at->second;
      }
      // Stops at the cluster that created this index. An ancestor may have a different entry with
      // the same index and term.
      if (place.index >= scene_.facts.clusters.at(cluster).began) return nullptr;
    }
    return nullptr;
  }

  void Check(const Actor& actor, const ClusterId& cluster, const raft::Core& core,
             const LogFact::Place& before, const raft::Entry& entry) const {
    const std::int64_t passed = entry.stamp_ns - before.stamp_ns;
    const Made* const since = WhenMade(cluster, before);
    if (passed <= 0 || scene_.plan.wild_clocks || since == nullptr) return;
    const std::int64_t real = WithMaxDrift(scene_.world.now() - since->stamp_time);
    if (passed > real) {
      return Fail(absl::StrCat("entry ", entry.index, " of term ", entry.term, " by ",
                               actor.facts->id.ToString(), " is stamped ", passed,
                               " ns after the one before it, but only ", real,
                               " ns can have passed"));
    }
    const std::vector<CommittedFact>& committed = scene_.facts.clusters[cluster].committed;
    if (committed.empty() || core.role() != raft::Role::kLeader) return;
    const EntryFact& last = committed.back().entry;
    // Skips a deposed leader whose log lacks the last committed entry. It does not know which
    // entries wait to be committed.
    const std::optional<LogFact::Place> own = actor.facts->written.PlaceAt(last.index);
    if (!own.has_value() || own->term != last.term) return;
    const std::optional<LogFact::Place> waits = actor.facts->written.PlaceAt(last.index + 1);
    const Made* const last_made = WhenMade(cluster, {last.index, last.term});
    const Made* const began = waits.has_value() ? WhenMade(cluster, *waits) : nullptr;
    if (last_made == nullptr || began == nullptr) return;
    const std::int64_t ahead =
        entry.stamp_ns - last.stamp_ns - WithMaxDrift(began->at - last_made->stamp_time);
    if (ahead > election_timeout_ns_) {
      Fail(absl::StrCat("entry ", entry.index, " of term ", entry.term, " is stamped ", ahead,
                        " ns later than the first entry that still waits to be committed"));
    }
  }

  // The most that a clock may show for this real time, plus a microsecond for rounding.
  std::int64_t WithMaxDrift(absl::Duration real) const {
    return absl::ToInt64Nanoseconds(real * (1 + scene_.plan.drift_max)) + 1000;
  }

  std::map<ClusterId, std::map<std::pair<Index, Term>, Made>> made_;
  // The longest election timeout that any leader has used so far.
  std::int64_t election_timeout_ns_ = 0;
};

}  // namespace

std::unique_ptr<Invariant> NewClusterTime(Scene& scene) {
  return std::make_unique<ClusterTime>(scene);
}

}  // namespace tenure::sim
