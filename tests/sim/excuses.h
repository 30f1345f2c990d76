// The guarantees that a disaster recovery weakens (docs/operate/recovering.md). The invariants make
// no other exceptions for recoveries.
//
// If the operator named only lost members as lost, one cluster serves at a time. The new cluster
// has the surviving member's data. All sessions end, and entries that this member lacked are lost.
//
// If the operator named running members as lost, two clusters may serve at once. Each keeps all
// guarantees for its own clients. Clients that reach both can rely only on unique tokens.
#ifndef TENURE_TESTS_SIM_EXCUSES_H_
#define TENURE_TESTS_SIM_EXCUSES_H_

#include <algorithm>
#include <cstdint>

#include "machine/core.h"
#include "tenure/raft_types.h"
#include "tenure/types.h"
#include "tests/sim/facts.h"

namespace tenure::sim::excuses {

// Whether a split brain has happened in this run, so that two clusters recovered from the same one
// may serve at once.
inline bool TwoMayServe(const Facts& facts) { return facts.split_brain; }

inline bool MayBothHold(const Facts& facts, SessionId one, SessionId other) {
  if (!facts.split_brain) return false;
  const auto a = facts.opened.find(one);
  const auto b = facts.opened.find(other);
  return a != facts.opened.end() && b != facts.opened.end() && a->second != b->second;
}

// True for the entry that begins a cluster. After a disaster recovery, that entry ends the earlier
// cluster's sessions, although their holders may still be Valid(). That is safe, because the new
// cluster grants nothing until their leases have run out.
inline bool EndsLivingSessions(const raft::Entry& entry) { return entry.BeginsCluster(); }

// True for an entry that a recovered cluster inherited. Clients never see its results, because its
// sessions have ended. A member that does not know the new cluster yet may still apply it.
inline bool IsInherited(const Facts& facts, const ClusterId& cluster, const raft::Entry& entry) {
  if (entry.index < facts.clusters.at(cluster).began) return true;
  if (facts.split_brain) return false;
  const ClusterFacts* const newest = facts.Newest();
  return newest != nullptr && !newest->from.empty() && entry.index < newest->began &&
         newest->committed[entry.index - 1].entry == FactOf(entry);
}

// With machine version 1, a command that is repeated after a recovery gets the earlier cluster's
// answer, although the recovery ended its session.
inline bool GetsPreRecoveryAnswer(const Facts& facts, const ClusterId& cluster,
                                  std::uint32_t machine_version, SessionId session) {
  if (machine_version >= machine::kStrideVersion || session == 0) return false;
  return std::any_of(facts.beginnings.begin(), facts.beginnings.end(), [&](const auto& began) {
    return began.second == cluster && session < began.first;
  });
}

// Whether the recovered cluster `next` lacks the log entry with index `stored`. That entry stored
// an operation's outcome or recovery point.
inline bool IsLost(const ClusterFacts& next, Index stored) { return stored > next.inherited; }

}  // namespace tenure::sim::excuses

#endif  // TENURE_TESTS_SIM_EXCUSES_H_
