// Injects the faults of the plan, and repairs them.
#ifndef TENURE_TESTS_SIM_FAULTS_H_
#define TENURE_TESTS_SIM_FAULTS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/checker/lock_history.h"
#include "tests/sim/clients.h"
#include "tests/sim/members.h"
#include "tests/sim/operator.h"
#include "tests/sim/recoveries.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class Faults {
 public:
  Faults(Scene& scene, Members& members, Clients& clients, Operator& operator_of,
         Recoveries& recoveries, checker::LockHistory& history);

  // Sets the links' options and noise. Call it before the members start.
  void Prepare();
  // Gives every clock its own rate. Call it once there is a first leader: a stopped clock could
  // block the bootstrap for ever.
  void SetClocks();
  // Injects one fault of an enabled kind. Most faults end by themselves after a while.
  void Next();
  // Ends all faults: restores links and clock rates, and starts every process.
  void Heal();
  // Restarts the members that are down or have stopped themselves.
  void ReviveMembers();
  // The largest amount by which jumps have set any machine's CLOCK_BOOTTIME back from its furthest
  // advance. A member's promise not to vote and a client's timers may last that much longer.
  absl::Duration MaxClockSetback() const;

 private:
  void Inject(Fault fault);
  bool TryNetwork(Fault fault);
  bool TryMember(Fault fault, int i);
  bool TryDisk(Fault fault, int i);
  void Move(int i);
  bool RollBackLater(int i);
  bool Damage(int i);
  bool MixUpDirectories(int i);
  bool ChangeProgram(int i);
  bool HandOver(int target);
  bool TryClient(Fault fault, int i);
  void Partition();
  bool KillOne(Fault fault, int i);  // kills member `i` at once, or at one of its next writes
  bool KillAll();
  // Kills all members. First cuts off the client with the number `unaware`, so that it keeps
  // trusting its lease. -1: no client.
  bool KillAll(int unaware);
  void ChangeClock(testing::VirtualNode& machine, Fault suspension);
  void JumpClock(testing::VirtualNode& machine);
  void Noise();
  // A random member, often the leader.
  int PickMember();
  int PickClient();
  absl::Duration UpTo(absl::Duration longest);
  // Runs `mend` after `delay`, unless Heal has repaired everything before.
  void Later(absl::Duration delay, absl::AnyInvocable<void()> mend);

  Scene& scene_;
  Members& members_;
  Clients& clients_;
  Operator& operator_;
  Recoveries& recoveries_;
  checker::LockHistory& history_;
  std::vector<Fault> enabled_;
  std::uint64_t era_ = 0;  // incremented by Heal
  bool begun_ = false;     // the cluster has elected its first leader
  bool wiped_ = false;
  struct Jumped {
    absl::Duration by;    // the sum of all jumps of the machine's CLOCK_BOOTTIME
    absl::Duration most;  // the highest value of `by` so far
  };
  // Never iterated, because the order of pointers differs between runs.
  std::map<const testing::VirtualNode*, Jumped> jumped_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_FAULTS_H_
