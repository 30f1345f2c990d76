// An operator that runs disaster recoveries (`member recover`) and makes mistakes. It recovers too
// early, twice, on the wrong member, while the others only restart, and on both sides of a
// partition.
#ifndef TENURE_TESTS_SIM_RECOVERIES_H_
#define TENURE_TESTS_SIM_RECOVERIES_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/members.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class Recoveries {
 public:
  Recoveries(Scene& scene, Members& members) : scene_(scene), members_(members) {}
  ~Recoveries() { *alive_ = false; }
  Recoveries(const Recoveries&) = delete;
  Recoveries& operator=(const Recoveries&) = delete;

  // Asks a random member to start a disaster recovery. The request names only members as lost that
  // really have lost their data.
  void RecoverAny();
  // Destroys the data of a majority, and then keeps asking for recoveries until a cluster serves.
  // False if that is not possible now.
  bool LoseMajority();
  // Partitions the members into two sides. Until Join, FollowStatusAdvice runs a recovery on each
  // side that has no leader.
  void SplitBrain();
  bool split_brain() const { return !sides_.empty(); }
  void Join();
  // Runs the disaster recovery that the members' `status` advises, as an operator would. Acts at
  // most twice a second, so it can be called often.
  void FollowStatusAdvice();
  // For a rough start. Only such a cluster does not start over by itself when it loses its
  // majority.
  void RecoverIfADiskHasHadALeader();
  // No recovery is pending.
  bool idle() const { return lost_.empty() && !joining_; }

 private:
  void Act();
  bool AllReplaced(int leader) const;
  void ScheduleAct(absl::Duration longest);
  bool WouldLeapAheadOfTheClock(int member) const;
  void Recover(int member, std::vector<std::string> lost);
  std::vector<std::string> LostMembers() const;
  // The member that any member's `status` advises to recover; -1 if there is none.
  int AdvisedMember() const;
  void WipeAllOutside(const ClusterId& kept);
  int PickMember() {
    return static_cast<int>(scene_.world.RandomBelow(static_cast<std::uint64_t>(members_.size())));
  }

  Scene& scene_;
  Members& members_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  ClusterId lost_;           // the cluster that lost its majority, until another one serves
  std::vector<bool> sides_;  // each member's side during the partition
  bool joining_ = false;     // the partition has ended, and one cluster must be wiped
  absl::Duration next_advice_at_;
  absl::Duration next_start_advice_at_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_RECOVERIES_H_
