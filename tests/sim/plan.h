// The plan that a seed determines before the run: the cluster, its options, the workload, and the
// kinds of faults. Each seed disables many kinds, so that one fault cannot hide the bugs that
// another would expose.
#ifndef TENURE_TESTS_SIM_PLAN_H_
#define TENURE_TESTS_SIM_PLAN_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/testing/network.h"
#include "tests/sim/slowness.h"

namespace tenure::sim {

// Kinds of faults. To add one, change this list, DrawPlan and Faults.
enum class Fault : std::uint8_t {
  kPartition,    // splits the members into two sides, or isolates one member
  kOneWay,       // cuts one direction of one link, or of all links of one member
  kBrokenLink,   // cuts both directions of one link; other members still reach both ends
  kClog,         // holds back one direction's messages, then delivers them in random order
  kCutClient,    // cuts a client off from one or all members
  kNoise,        // new rates of loss, duplication, reordering, late replays and latency
  kKill,         // kills a member at a random moment, and restarts it later
  kKillAtWrite,  // kills a member when it hands a write to the disk, or that write is durable
  kKillAll,      // kills all members at once
  kPause,        // pauses a member, sometimes for longer than every timeout
  kSuspend,      // suspends a member's machine, which also stops CLOCK_MONOTONIC_RAW
  kSlow,         // each turn of a member's loop takes up to 60 ms
  kDiskSlow,
  kDiskStall,
  kDiskFail,     // a write fails: the member stops itself, and is started again
  kDiskOlder,    // a member is killed, and started from an older copy of its disk
  kDiskEmpty,    // a member is killed, and started with nothing on its disk
  kPauseClient,  // pauses a client, sometimes for longer than its lease
  kSuspendClient,
  kKillClient,
  kClockDrift,  // new clock rates, within the plan's bound or beyond it
  kClockJump,   // CLOCK_BOOTTIME jumps; with Plan::wild_clocks both clocks may jump
  kMembers,     // an operator removes a member, and adds it again with an empty disk
  kUpgrade,     // a member is killed, and started with another machine version
  kDiskSync,    // a sync fails: the member stops itself, and is started again
  kDiskFull,    // all writes fail, also after a restart, until there is space again
  kDiskRot,     // a disk is damaged, while its member runs or after it was killed
  kRecovery,    // a majority loses its data, or an operator runs `recover` needlessly
  kDirectory,   // a member is started on the data of another cluster or another member
  kMove,        // members restart at other addresses
  kHandOver,    // the leader hands over, and a fault strikes one of the two meanwhile
  kCount,
};
inline constexpr int kFaults = static_cast<int>(Fault::kCount);
const char* NameOf(Fault fault);

// The newest machine version that a simulated program can support. It is one above the real newest,
// so that upgrades can be tested.
inline constexpr std::uint32_t kNewestProgram = kNewestMachineVersion + 1;

// Where a member stores its data.
enum class Disk : std::uint8_t {
  kNone,   // only in memory
  kImage,  // on a disk that stores whole writes
  kBytes,  // on a ByteDisk, with the real SQLite storage
};

struct Plan {
  std::uint64_t seed = 0;

  // The cluster.
  int members = 3;
  std::vector<Disk> disks;  // of each member
  absl::Duration heartbeat = absl::Milliseconds(100);
  absl::Duration election_min = absl::Milliseconds(300);
  absl::Duration election_max = absl::Milliseconds(600);
  // Each start of a member divides both timeouts by a random number up to this.
  int election_divisor_max = 1;
  absl::Duration ttl_max = absl::Seconds(10);
  double drift_max = 0.01;  // clock_drift_max of members and clients
  bool assert_new = true;   // MemberOptions::assert_new at the first start; false at later starts
  bool strict_restart = false;  // for members with disks, if disks may be rolled back
  bool rough_start = false;     // members start and restart at random times during the bootstrap
  // How many members form the cluster: all, or all but the last. An operator adds that one later,
  // and the others' lists never name it.
  int initial_members = 3;
  absl::Duration disk_latency_max;
  // The default is far above the size of a run's log, so that no snapshot is taken.
  std::size_t snapshot_log_bytes = std::size_t{64} << 20;
  // The newest machine version that the members support at their first start.
  std::uint32_t program = kMachineVersion;
  absl::Duration member_turn_cost;
  bool priorities = false;  // members have priorities for leadership
  // Transports report peers as down, also wrongly, and members want their lease only after a while.
  bool peer_reports = false;
  // Each start gives a member a new address behind its name, which the others learn late.
  bool stale_caches = false;
  bool values = false;        // clients also read and write shared values
  bool reservations = false;  // clients also reserve locks, and name different totals
  bool lease_reads = false;   // MemberOptions::lease_reads; never set together with `wild_clocks`
  testing::LinkOptions link;

  // Clocks may exceed drift_max. Then holders may overlap, and the fencing gate must refuse the
  // stale one.
  bool wild_clocks = false;

  // The workload.
  int clients = 3;
  int sessions = 1;  // how many sessions each client has open at once
  int locks = 3;
  bool varied = true;  // clients use all features, not only exclusive locks and operations
  // So many clients also get answers from a member, as if they ran in its process.
  int clients_with_member = 0;
  absl::Duration offer_round_trip_min;  // see NodeEnvironment
  absl::Duration ttl_min = absl::Seconds(1);
  absl::Duration think_max = absl::Milliseconds(500);

  // The faults.
  absl::Duration chaos = absl::Seconds(30);
  absl::Duration fault_gap_max = absl::Seconds(2);
  bool bursts = false;  // a fault often follows another within milliseconds
  bool enabled[kFaults] = {};
  // If true, a phase after the faults kills a lock's holder while the Raft leader keeps changing.
  bool leader_churn = false;
  bool rolling = false;      // a rolling restart of all members
  bool split_brain = false;  // operators recover both sides of a partition
  bool stranger = false;     // a member moves, and another cluster gets its address
  // Describes the slow phase, which has slow disks or clients but no other faults.
  Slowness slowness;

  bool On(Fault fault) const { return enabled[static_cast<int>(fault)]; }
  bool HasDisk(int member) const { return disks[member] != Disk::kNone; }
  int CountDisks(Disk disk) const {
    return static_cast<int>(std::count(disks.begin(), disks.end(), disk));
  }
  absl::Duration DiskLatencyMax(int member) const {
    return HasDisk(member) ? disk_latency_max : absl::ZeroDuration();
  }
  // Sessions with at least this TTL must not expire in the slow phase.
  absl::Duration SafeTtl() const;
  std::string Describe() const;
};

Plan DrawPlan(std::uint64_t seed);

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_PLAN_H_
