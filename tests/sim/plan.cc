#include "tests/sim/plan.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "raft/prng.h"
#include "testing/random.h"
#include "tests/sim/byte_disk.h"

namespace tenure::sim {

using testing::DrawChance;
using testing::DrawNs;

namespace {

// kByteDisks is the probability that a seed with disk latency uses ByteDisks. At most kByteDisksMax
// members get one, because a run takes twice as long if all do.
constexpr double kByteDisks = 0.3;
constexpr int kByteDisksMax = 3;

// Decides which members have disks: all of them, none of them, or a random subset.
std::vector<Disk> DrawDisks(raft::Prng& random, int members) {
  const std::uint64_t dice = random.Below(100);
  std::vector<Disk> disks(static_cast<std::size_t>(members),
                          dice < 45 ? Disk::kImage : Disk::kNone);
  for (Disk& disk : disks) {
    if (dice >= 75 && DrawChance(random, 0.5)) disk = Disk::kImage;
  }
  return disks;
}

void DrawDiskFaults(raft::Prng& random, double density, Plan& plan) {
  const int on_disk = plan.CountDisks(Disk::kImage);
  // ByteDisks need a latency, because a power failure cannot interrupt a write that takes no time.
  const bool slow = plan.disk_latency_max > absl::ZeroDuration();
  int bytes = 1 + static_cast<int>(random.Below(kByteDisksMax));
  if (DrawChance(random, kByteDisks) && slow && HaveByteDisks()) {
    for (Disk& disk : plan.disks) {
      if (disk == Disk::kImage && bytes-- > 0) disk = Disk::kBytes;
    }
  }
  for (const Fault fault : {Fault::kDiskSync, Fault::kDiskFull}) {
    plan.enabled[static_cast<int>(fault)] = DrawChance(random, density) && on_disk > 0;
  }
  const double rot = plan.CountDisks(Disk::kBytes) > 0 ? 0.6 : density;
  plan.enabled[static_cast<int>(Fault::kDiskRot)] = DrawChance(random, rot) && on_disk > 0;
  plan.strict_restart =
      plan.On(Fault::kDiskOlder) || (plan.On(Fault::kDiskRot) && plan.CountDisks(Disk::kBytes) > 0);
}

void DrawSlowness(raft::Prng& random, Plan& plan) {
  const auto between = [&random](double min_s, double max_s) {
    return absl::Nanoseconds(DrawNs(random, absl::Seconds(min_s), absl::Seconds(max_s)));
  };
  Slowness& slow = plan.slowness;
  const bool disks = plan.CountDisks(Disk::kNone) < plan.members && DrawChance(random, 0.8);
  if (disks) slow.sync = between(0.5, 2.5);
  if (!disks || DrawChance(random, 0.4)) {
    slow.round_trip = between(0.2, 1.5);
    slow.set_up_trips = 1 + static_cast<int>(random.Below(4));
  }
  slow.restarts_leader = disks && plan.CountDisks(Disk::kNone) == 0 && DrawChance(random, 0.4);
  // Raises the TTLs, so that many sessions have one that must survive the slow phase. Shortens the
  // fault phase to make up for the slow phase's time.
  const absl::Duration ttl =
      std::min(absl::Trunc(1.5 * plan.SafeTtl(), absl::Milliseconds(1)), absl::Seconds(30));
  plan.ttl_max = std::max(plan.ttl_max, ttl);
  plan.ttl_min = plan.ttl_max / 2;
  plan.chaos = std::max(plan.chaos - 2 * plan.ttl_max, absl::Seconds(15));
}

std::string Described(const Slowness& slow) {
  if (!slow.any()) return "";
  return absl::StrCat("; then syncs of ", absl::FormatDuration(slow.sync), ", round trips of ",
                      absl::FormatDuration(slow.round_trip), " and ", slow.set_up_trips,
                      " of them to connect", slow.restarts_leader ? ", the leader restarts" : "");
}

}  // namespace

const char* NameOf(Fault fault) {
  switch (fault) {
    case Fault::kPartition:
      return "partition";
    case Fault::kOneWay:
      return "one-way cut";
    case Fault::kBrokenLink:
      return "broken link";
    case Fault::kClog:
      return "clog";
    case Fault::kCutClient:
      return "client cut off";
    case Fault::kNoise:
      return "noise";
    case Fault::kKill:
      return "kill";
    case Fault::kKillAtWrite:
      return "kill at a write";
    case Fault::kKillAll:
      return "kill all";
    case Fault::kPause:
      return "pause";
    case Fault::kSuspend:
      return "suspend";
    case Fault::kSlow:
      return "slow";
    case Fault::kDiskSlow:
      return "slow disk";
    case Fault::kDiskStall:
      return "stalled disk";
    case Fault::kDiskFail:
      return "failed write";
    case Fault::kDiskOlder:
      return "older disk";
    case Fault::kDiskEmpty:
      return "empty disk";
    case Fault::kPauseClient:
      return "client paused";
    case Fault::kSuspendClient:
      return "client suspended";
    case Fault::kKillClient:
      return "client killed";
    case Fault::kClockDrift:
      return "clock drift";
    case Fault::kClockJump:
      return "clock jump";
    case Fault::kMembers:
      return "members removed and added";
    case Fault::kUpgrade:
      return "upgrade";
    case Fault::kDiskSync:
      return "failed sync";
    case Fault::kDiskFull:
      return "full disk";
    case Fault::kDiskRot:
      return "rot";
    case Fault::kRecovery:
      return "recovery";
    case Fault::kDirectory:
      return "wrong directory";
    case Fault::kMove:
      return "moves";
    case Fault::kHandOver:
      return "hand-over";
    case Fault::kCount:
      break;
  }
  return "?";
}

Plan DrawPlan(std::uint64_t seed) {
  // The world's generator starts from the same seed. The constant gives the plan different random
  // numbers.
  raft::Prng random(seed ^ 0x706c616e706c616eu);
  const auto chance = [&random](double p) { return DrawChance(random, p); };
  const auto between = [&random](absl::Duration min, absl::Duration max) {
    return absl::Nanoseconds(DrawNs(random, min, max));
  };
  const auto pick = [&random](std::initializer_list<int> from) {
    return *(from.begin() + random.Below(from.size()));
  };

  Plan plan;
  plan.seed = seed;
  plan.members = pick({1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 6, 7});
  plan.disks = DrawDisks(random, plan.members);
  const int on_disk = plan.CountDisks(Disk::kImage);
  if (chance(0.4)) {
    plan.heartbeat = between(absl::Milliseconds(40), absl::Milliseconds(150));
    plan.election_min = plan.heartbeat * (2 + static_cast<double>(random.Below(30)) / 10);
    plan.election_max = plan.election_min * (1.2 + static_cast<double>(random.Below(20)) / 10);
  }
  plan.ttl_max = between(absl::Seconds(3), absl::Seconds(12));
  plan.assert_new = chance(0.9);
  if (on_disk > 0 && chance(0.8))
    plan.disk_latency_max = between(absl::Microseconds(100), absl::Milliseconds(8));
  if (chance(0.2)) plan.member_turn_cost = between(absl::Microseconds(10), absl::Milliseconds(2));
  plan.link.latency_max = between(absl::Milliseconds(1), absl::Milliseconds(8));
  plan.wild_clocks = chance(0.15);

  plan.clients = 2 + static_cast<int>(random.Below(4));
  plan.sessions = 1 + static_cast<int>(random.Below(2));
  plan.locks = 1 + static_cast<int>(random.Below(4));
  plan.think_max = between(absl::Milliseconds(40), absl::Milliseconds(1600));

  plan.chaos = between(absl::Seconds(30), absl::Seconds(120));
  plan.fault_gap_max = between(absl::Milliseconds(300), absl::Seconds(4));
  const double density = 0.15 + 0.1 * static_cast<double>(random.Below(6));
  for (int i = 0; i < static_cast<int>(Fault::kMembers); ++i) plan.enabled[i] = chance(density);
  plan.leader_churn = plan.members >= 3 && chance(0.25);
  // Half of the plans take a snapshot every few dozen to every thousand entries.
  if (chance(0.5)) plan.snapshot_log_bytes = std::size_t{4096} << random.Below(7);
  plan.reservations = seed > 40'000;
  plan.varied = chance(0.5) || plan.reservations;
  // The varied workload has more state. Very frequent snapshots would take most of the run's time.
  if (plan.varied) plan.snapshot_log_bytes = std::max(plan.snapshot_log_bytes, std::size_t{16384});
  plan.enabled[static_cast<int>(Fault::kMembers)] = plan.members > 1 && chance(density);
  plan.enabled[static_cast<int>(Fault::kUpgrade)] =
      (plan.members > 1 || on_disk > 0) && chance(density);

  DrawDiskFaults(random, density, plan);
  plan.rough_start = chance(0.4);
  plan.priorities = chance(0.3);
  plan.lease_reads = chance(0.3) && !plan.wild_clocks;
  // The planted bugs are found within lower seeds, and many of them need a lease.
  plan.peer_reports = seed > 10'000 && seed % 4 != 0;
  plan.stale_caches = seed > 10'000 && seed % 3 == 0;
  plan.values = seed > 20'000;
  // Wild clocks are meant to produce a stale holder. That needs a client that is cut off while its
  // clock is wrong, so these faults are enabled too.
  for (const Fault fault : {Fault::kCutClient, Fault::kClockDrift, Fault::kClockJump}) {
    plan.enabled[static_cast<int>(fault)] |= plan.wild_clocks;
  }
  // Sometimes the last member joins later, and the others' lists do not name it. That needs at
  // least three others: two could both lose their data at once, and then form a second cluster.
  const bool one_later = plan.On(Fault::kMembers) && plan.members >= 4 && chance(0.5);
  plan.initial_members = plan.members - (one_later ? 1 : 0);

  plan.enabled[static_cast<int>(Fault::kRecovery)] = plan.members >= 3 && chance(0.3);
  if (chance(plan.values ? 0.8 : 0.5) || plan.On(Fault::kRecovery))
    plan.program = kNewestMachineVersion;
  plan.enabled[static_cast<int>(Fault::kDirectory)] = on_disk > 0 && chance(density);
  plan.enabled[static_cast<int>(Fault::kMove)] = plan.members > 1 && chance(density);
  plan.rolling = (plan.members > 1 || on_disk > 0) && chance(0.2);
  // A split brain needs the newest machine version, because with version 1 both sides may issue the
  // same token.
  plan.split_brain = plan.members > 1 && plan.program >= kNewestMachineVersion && chance(0.15);
  plan.stranger = plan.members >= 3 && chance(0.2);
  if (chance(0.2)) DrawSlowness(random, plan);
  plan.enabled[static_cast<int>(Fault::kHandOver)] = plan.members > 1 && chance(density);
  plan.bursts = chance(0.3);
  if (!plan.slowness.any() && !plan.leader_churn && chance(0.25)) {
    plan.election_divisor_max = 4;
    plan.election_min *= plan.election_divisor_max;
    plan.election_max *= plan.election_divisor_max;
  }
  if (seed > 30'000) {
    plan.clients_with_member = plan.clients - static_cast<int>(random.Below(2));
    // Some followers are nearer than this, or seem so after a while.
    if (chance(0.5)) plan.offer_round_trip_min = between({}, plan.link.latency_max);
  }
  return plan;
}

absl::Duration Plan::SafeTtl() const {
  // The slow phase can have a leader change after a restart, because of priorities, or because a
  // leader with a slow disk hands over to a member without a disk.
  const bool uneven = slowness.sync > absl::ZeroDuration() && CountDisks(Disk::kNone) > 0;
  return slowness.restarts_leader || uneven || priorities
             ? slowness.SafeTtlAcrossElection(election_max, members)
             : slowness.SafeTtl();
}

std::string Plan::Describe() const {
  std::vector<std::string> faults;
  for (int i = 0; i < kFaults; ++i) {
    if (enabled[i]) faults.emplace_back(NameOf(static_cast<Fault>(i)));
  }
  const int with = members - CountDisks(Disk::kNone);
  const int bytes = CountDisks(Disk::kBytes);
  return absl::StrCat(
      members, " members (",
      with == 0         ? "without disks"
      : with == members ? "with disks"
                        : absl::StrCat(with, " of them with disks"),
      bytes > 0 ? absl::StrCat(", ", bytes, " in bytes") : "", ", heartbeat ",
      absl::FormatDuration(heartbeat), ", election ", absl::FormatDuration(election_min), " to ",
      absl::FormatDuration(election_max), election_divisor_max > 1 ? " or less" : "",
      ", greatest TTL ", absl::FormatDuration(ttl_max),
      snapshot_log_bytes < (std::size_t{1} << 20)
          ? absl::StrCat(", snapshots every ", snapshot_log_bytes, " bytes")
          : "",
      program > kMachineVersion ? ", seats" : "", rough_start ? ", a rough start" : "",
      initial_members < members ? ", one added later" : "", wild_clocks ? ", wild clocks" : "",
      priorities ? ", priorities" : "", peer_reports ? ", reports of lost peers" : "",
      stale_caches ? ", stale DNS caches" : "", values ? ", values" : "",
      reservations ? ", reservations" : "", lease_reads ? ", reads by lease" : "", "), ", clients,
      " clients",
      clients_with_member > 0 ? absl::StrCat(" (", clients_with_member, " with a member)") : "",
      " with ", sessions, " sessions on ", locks, " locks", varied ? " and all else, " : ", ",
      absl::FormatDuration(chaos), bursts ? " of bursts" : "",
      " of: ", faults.empty() ? "no faults" : absl::StrJoin(faults, ", "),
      rolling ? "; then a rolling restart" : "",
      split_brain ? "; then recoveries on both sides of a partition" : "",
      stranger ? "; then a stranger at a member's address" : "",
      leader_churn ? "; then restless leaders" : "", Described(slowness));
}

}  // namespace tenure::sim
