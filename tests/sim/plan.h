// What a seed decides before anything happens: the cluster, its options, the workload, and which
// kinds of faults there will be. Each seed turns many of them off: what never meets its opposite
// hides no bug behind another.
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

// Kinds of faults. A place for the next: add it here, to DrawPlan, and to Faults.
enum class Fault : std::uint8_t {
  kPartition,    // two sides; or one member from all others
  kOneWay,       // one direction of one link, or all that one member hears
  kBrokenLink,   // both directions of one link: not transitive
  kClog,         // one direction held back, then released in random order
  kCutClient,    // a client from some or all members
  kNoise,        // loss, duplication, reordering, replay of old messages, slow links: anew
  kKill,         // at a random moment; restarted later
  kKillAtWrite,  // when a write was handed to the disk, or just became durable
  kKillAll,      // everybody at once
  kPause,        // a member, up to past every timeout
  kSuspend,      // a member's machine: CLOCK_MONOTONIC_RAW stands still, too
  kSlow,         // turns take long
  kDiskSlow,
  kDiskStall,
  kDiskFail,     // a write fails: the member stops itself, and is started again
  kDiskOlder,    // a member is killed, and started from a copy that its disk's owner made before
  kDiskEmpty,    // a member is killed, and started with nothing on its disk
  kPauseClient,  // past its lease or not
  kSuspendClient,
  kKillClient,
  kClockDrift,  // anew, within the plan's bound or beyond it
  kClockJump,   // CLOCK_BOOTTIME alone; both clocks if the plan's clocks are wild
  kMembers,     // an operator takes a member out, and puts it in again with nothing on its disk
  kUpgrade,     // a member is killed, and started with a program that has newer rules
  kDiskSync,    // a sync fails: the member stops itself, and is started again
  kDiskFull,    // nothing more fits, whoever starts, until there is room again
  kDiskRot,     // some of a disk is damaged, while a process has it open or after it was killed
  kRecovery,    // most members lose what they held; an operator recovers in haste, or without need
  kDirectory,   // a member is started with another cluster's data, another one with its data
  kMove,        // members restart at other addresses
  kCount,
};
inline constexpr int kFaults = static_cast<int>(Fault::kCount);
const char* NameOf(Fault fault);

// The newest machine version that a program has here: the one after today's.
inline constexpr std::uint32_t kNewestProgram = kNewestMachineVersion + 1;

// Where a member keeps what it has.
enum class Disk : std::uint8_t {
  kNone,   // in memory alone
  kImage,  // on a disk that has what was written to it
  kBytes,  // on one that is bytes, written as the storage on disk does it
};

struct Plan {
  std::uint64_t seed = 0;

  // The cluster.
  int members = 3;
  std::vector<Disk> disks;  // of each member
  absl::Duration heartbeat = absl::Milliseconds(100);
  absl::Duration election_min = absl::Milliseconds(300);
  absl::Duration election_max = absl::Milliseconds(600);
  absl::Duration ttl_max = absl::Seconds(10);
  double drift_max = 0.01;      // the bound that members and clients are told
  bool assert_new = true;       // at the first start; never after
  bool strict_restart = false;  // of those with disks: where these go back
  bool rough_start = false;     // members come one by one, some again, before there is a leader
  // Of these only the last is missing at the first start, if anybody is: an operator adds it, and
  // the others' lists never have it.
  int beginners = 3;
  absl::Duration disk_latency_max;
  std::size_t snapshot_log_bytes = std::size_t{64} << 20;  // far more than a run's log
  std::uint32_t program = kMachineVersion;  // the newest machine version that its programs have
  absl::Duration member_turn_cost;
  bool priorities = false;   // each member has one of its own
  bool lease_reads = false;  // never with wild clocks
  testing::LinkOptions link;

  // Clocks keep drift_max at all times, or do not: then holders may overlap, and the gate judges.
  bool wild_clocks = false;

  // The workload.
  int clients = 3;
  int sessions = 1;  // of each client, at once
  int locks = 3;
  bool varied = true;  // all that there is, not only exclusive locks and operations
  absl::Duration ttl_min = absl::Seconds(1);
  absl::Duration think_max = absl::Milliseconds(500);

  // The faults.
  absl::Duration chaos = absl::Seconds(30);
  absl::Duration fault_gap_max = absl::Seconds(2);
  bool enabled[kFaults] = {};
  // After the faults: leaders that never stay, and a holder that died.
  bool restless = false;
  bool rolling = false;   // a platform restarts members one after another, and asks nobody
  bool tears = false;     // operators recover both sides of a partition
  bool stranger = false;  // a member moves, and another cluster gets its address
  Slowness slowness;      // for a while, without any other fault

  bool On(Fault fault) const { return enabled[static_cast<int>(fault)]; }
  bool HasDisk(int member) const { return disks[member] != Disk::kNone; }
  int Having(Disk disk) const {
    return static_cast<int>(std::count(disks.begin(), disks.end(), disk));
  }
  absl::Duration DiskLatencyMax(int member) const {
    return HasDisk(member) ? disk_latency_max : absl::ZeroDuration();
  }
  // The shortest TTL that must outlast the slow time.
  absl::Duration TtlWithRoom() const;
  std::string Describe() const;
};

Plan DrawPlan(std::uint64_t seed);

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_PLAN_H_
