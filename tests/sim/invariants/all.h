// All invariants. To add one, add a file here, a factory function below, and an entry in all.cc.
#ifndef TENURE_TESTS_SIM_INVARIANTS_ALL_H_
#define TENURE_TESTS_SIM_INVARIANTS_ALL_H_

#include <memory>
#include <vector>

#include "tests/sim/invariant.h"

namespace tenure::sim {

std::vector<std::unique_ptr<Invariant>> AllInvariants(Scene& scene);

std::unique_ptr<Invariant> NewElectionSafety(Scene& scene);
std::unique_ptr<Invariant> NewLogMatching(Scene& scene);
std::unique_ptr<Invariant> NewLeaderCompleteness(Scene& scene);
std::unique_ptr<Invariant> NewStateMachineSafety(Scene& scene);
std::unique_ptr<Invariant> NewCommitRule(Scene& scene);
std::unique_ptr<Invariant> NewOffers(Scene& scene);
std::unique_ptr<Invariant> NewMonotone(Scene& scene);
std::unique_ptr<Invariant> NewDurableBeforeSpoken(Scene& scene);
std::unique_ptr<Invariant> NewQuietAfterStart(Scene& scene);
std::unique_ptr<Invariant> NewCommittedStays(Scene& scene);
std::unique_ptr<Invariant> NewClusterTime(Scene& scene);
std::unique_ptr<Invariant> NewLinearizableReads(Scene& scene);
std::unique_ptr<Invariant> NewHeardResults(Scene& scene);
std::unique_ptr<Invariant> NewHolders(Scene& scene);
std::unique_ptr<Invariant> NewFencing(Scene& scene);
std::unique_ptr<Invariant> NewTruthfulLoss(Scene& scene);
std::unique_ptr<Invariant> NewExactlyOnce(Scene& scene);
std::unique_ptr<Invariant> NewOneOutcome(Scene& scene);
std::unique_ptr<Invariant> NewSnapshots(Scene& scene);
std::unique_ptr<Invariant> NewMembership(Scene& scene);
std::unique_ptr<Invariant> NewNaiveLocks(Scene& scene);
std::unique_ptr<Invariant> NewReservations(Scene& scene);
std::unique_ptr<Invariant> NewOneCluster(Scene& scene);
std::unique_ptr<Invariant> NewOneLead(Scene& scene);
std::unique_ptr<Invariant> NewVersions(Scene& scene);
std::unique_ptr<Invariant> NewKeptLeases(Scene& scene);
std::unique_ptr<Invariant> NewOwnCluster(Scene& scene);
std::unique_ptr<Invariant> NewUnanimousStart(Scene& scene);

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_INVARIANTS_ALL_H_
