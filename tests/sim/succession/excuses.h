// The exceptions of docs/reference/guarantees.md that this scenario can meet. It makes no others.
//
// An excuse follows from what the operator or the network did, and covers one pair of clusters.
// The members only say which cluster they are in, and when that cluster first has a leader.
// Nothing is excused within one cluster, or for an observer.
#ifndef TENURE_TESTS_SIM_SUCCESSION_EXCUSES_H_
#define TENURE_TESTS_SIM_SUCCESSION_EXCUSES_H_

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::sim::succession {

class Excuses {
 public:
  // Only one cluster is left, and all members are in it.
  void NextRound() {
    ++round_;
    hidden_.clear();
    named_lost_.clear();
  }

  // "`tenure init` or `--new` was used while an earlier holder was alive."
  // This excuses two holders, but no token, term or leadership().
  void InitBesideHolder() { hasty_rounds_.insert(round_); }

  // "All members started without their volumes, and then with them."
  // This excuses two holders of these clusters, and lower tokens and terms of `old`.
  void VolumesReturn(const ClusterId& bare, const ClusterId& old) {
    if (bare != old) returns_.emplace(bare, old);
  }

  // "A recovery left two clusters." "A recovery believes `--lost`."
  // `--lost` named a member of `cluster` that had its data, and could not answer.
  void NamedLost(const ClusterId& cluster) { named_lost_.insert(cluster); }

  // "A restored cluster cannot see every old one. It misses old voters that are cut off, paused,
  // stopped with their data, or without a leader for that time."
  // A restored cluster asks for 3 s, and an election may take half of that. So the old cluster
  // counts as hidden once no leader of it has been in sight for 1.5 s, if a member with its data is
  // cut off, paused or stopped. That ends when its data is gone, or after 3 s without such a
  // member. With all its members in sight, it counts only while it has had no leader for 3 s.
  struct Data {
    ClusterId cluster;
    bool out_of_sight = false;
    bool leads = false;
  };
  void Look(absl::Duration now, const std::vector<Data>& members) {
    for (const Data& member : members) {
      if (member.leads && !member.out_of_sight) led_in_sight_[member.cluster] = now;
    }
    leaderless_.clear();
    for (const Data& member : members) {
      if (now >= led_in_sight_[member.cluster] + absl::Seconds(3))
        leaderless_.insert(member.cluster);
      if (!member.out_of_sight || now < led_in_sight_[member.cluster] + absl::Seconds(1.5))
        continue;
      hidden_.insert(member.cluster);
      last_hidden_ = now;
    }
    std::erase_if(hidden_, [&](const ClusterId& cluster) {
      return now > last_hidden_ + absl::Seconds(3) ||
             std::none_of(members.begin(), members.end(),
                          [&](const Data& member) { return member.cluster == cluster; });
    });
  }
  void Restored(const ClusterId& cluster) { restored_.insert(cluster); }

  void Leads(const ClusterId& cluster) {
    if (!began_.emplace(cluster, round_).second) return;
    const bool restored = restored_.contains(cluster);
    std::set<ClusterId> missed = restored ? hidden_ : named_lost_;
    if (restored) missed.insert(leaderless_.begin(), leaderless_.end());
    for (const ClusterId& old : missed) {
      if (old == cluster || !began_.contains(old)) continue;
      if (restored) abandoned_.emplace(old, cluster);
      pairs_[std::minmax(old, cluster)] =
          restored ? "restore beside a hidden cluster" : "wrong --lost";
    }
  }

  // The excuse for two clusters that serve side by side. Null if there is none.
  const char* ForClusters(const ClusterId& a, const ClusterId& b) const {
    const auto pair = pairs_.find(std::minmax(a, b));
    return pair == pairs_.end() ? nullptr : pair->second;
  }
  // The excuse for a token or term of `later` that is not above one that `earlier` gave before.
  const char* ForOrder(const ClusterId& earlier, const ClusterId& later) const {
    if (returns_.contains({earlier, later})) return "volumes return";
    // "The old cluster has the lower tokens and terms."
    return abandoned_.contains({earlier, later}) ? nullptr : ForClusters(earlier, later);
  }
  const char* ForHolders(const ClusterId& earlier, const ClusterId& later) const {
    if (const char* excuse = ForClusters(earlier, later)) return excuse;
    if (earlier == later) return nullptr;
    if (returns_.contains({earlier, later}) || returns_.contains({later, earlier}))
      return "volumes return";
    return hasty_rounds_.contains(std::max(began_.at(earlier), began_.at(later)))
               ? "init beside a holder"
               : nullptr;
  }

 private:
  int round_ = 0;
  std::set<int> hasty_rounds_;
  std::set<std::pair<ClusterId, ClusterId>> returns_;    // the cluster in between, and the old one
  std::set<std::pair<ClusterId, ClusterId>> abandoned_;  // a hidden cluster, and the restored one
  std::set<ClusterId> hidden_, leaderless_, named_lost_, restored_;
  std::map<ClusterId, absl::Duration> led_in_sight_;
  absl::Duration last_hidden_;
  std::map<ClusterId, int> began_;  // the round of each cluster's first leader
  std::map<std::pair<ClusterId, ClusterId>, const char*> pairs_;
};

}  // namespace tenure::sim::succession

#endif  // TENURE_TESTS_SIM_SUCCESSION_EXCUSES_H_
