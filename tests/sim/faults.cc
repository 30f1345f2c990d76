#include "tests/sim/faults.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace tenure::sim {

using testing::Clock;
using testing::LinkOptions;
using testing::VirtualNode;

Faults::Faults(Scene& scene, Members& members, Clients& clients, Operator& operator_of,
               Recoveries& recoveries, checker::LockHistory& history)
    : scene_(scene),
      members_(members),
      clients_(clients),
      operator_(operator_of),
      recoveries_(recoveries),
      history_(history) {
  for (int i = 0; i < kFaults; ++i) {
    const auto fault = static_cast<Fault>(i);
    if (scene.plan.On(fault)) enabled_.push_back(fault);
  }
}

void Faults::Prepare() {
  scene_.world.network().set_stream_timeout(absl::Seconds(1));
  scene_.world.network().SetDefaults(scene_.plan.link);
  if (scene_.plan.On(Fault::kNoise)) Noise();
}
void Faults::SetClocks() {
  begun_ = true;
  for (int i = 0; i < members_.size(); ++i) ChangeClock(members_.machine(i), Fault::kSuspend);
  for (int i = 0; i < clients_.size(); ++i) ChangeClock(clients_.machine(i), Fault::kSuspendClient);
}

int Faults::PickMember() {
  const int leader = members_.Leader();
  if (leader >= 0 && scene_.world.Chance(0.4)) return leader;
  return static_cast<int>(scene_.world.RandomBelow(static_cast<std::uint64_t>(members_.size())));
}
int Faults::PickClient() {
  return static_cast<int>(scene_.world.RandomBelow(static_cast<std::uint64_t>(clients_.size())));
}
// A random duration: mostly short, sometimes up to `longest`.
absl::Duration Faults::UpTo(absl::Duration longest) {
  const absl::Duration shorter = scene_.world.Chance(0.6) ? longest / 8 : longest;
  return scene_.world.RandomDuration(absl::Milliseconds(10), shorter);
}
void Faults::Later(absl::Duration delay, absl::AnyInvocable<void()> mend) {
  scene_.world.After(delay, [this, era = era_, mend = std::move(mend)]() mutable {
    if (era == era_) mend();
  });
}

void Faults::Next() {
  if (enabled_.empty()) return;
  Inject(enabled_[scene_.world.RandomBelow(enabled_.size())]);
}

void Faults::Inject(Fault fault) {
  const bool done = TryNetwork(fault) || TryMember(fault, PickMember()) ||
                    TryDisk(fault, PickMember()) || TryClient(fault, PickClient());
  if (!done) return;  // the fault is not possible now
  ++scene_.counts.faults;
  scene_.marks.Visit(absl::StrCat("fault: ", NameOf(fault)));
}

// ---- The network

void Faults::Noise() {
  LinkOptions link = scene_.plan.link;
  const auto sometimes = [&](double p, double most) {
    return scene_.world.Chance(p)
               ? most * static_cast<double>(1 + scene_.world.RandomBelow(100)) / 100
               : 0;
  };
  link.loss = sometimes(0.5, 0.2);
  link.duplication = sometimes(0.5, 0.2);
  link.duplicate_delay = scene_.world.Chance(0.3) ? absl::Seconds(6) : absl::Milliseconds(50);
  link.reordering = sometimes(0.5, 0.3);
  if (scene_.world.Chance(0.3))
    link.latency_max = scene_.world.RandomDuration(absl::Milliseconds(5), absl::Milliseconds(120));
  scene_.world.network().SetDefaults(link);
}

void Faults::Partition() {
  std::vector<bool> side(static_cast<std::size_t>(members_.size()));
  if (scene_.world.Chance(0.5)) {
    side[static_cast<std::size_t>(PickMember())] = true;
  } else {
    for (std::size_t i = 0; i < side.size(); ++i) side[i] = scene_.world.Chance(0.5);
  }
  std::string text;
  for (int i = 0; i < members_.size(); ++i) {
    if (side[static_cast<std::size_t>(i)]) absl::StrAppend(&text, " ", members_.name(i));
    for (int j = 0; j < i; ++j) {
      if (side[static_cast<std::size_t>(i)] != side[static_cast<std::size_t>(j)])
        scene_.world.network().SetLinks(members_.address(i), members_.address(j), false);
    }
  }
  scene_.timeline.Log(absl::StrCat("partition: on one side", text));
  scene_.partitioned = true;
  Later(UpTo(absl::Seconds(8)), [this] {
    scene_.partitioned = false;
    scene_.timeline.Log("all links are whole");
    scene_.world.network().MendAll();
  });
}

bool Faults::TryNetwork(Fault fault) {
  testing::VirtualNetwork& network = scene_.world.network();
  const int a = PickMember();
  int b = static_cast<int>(scene_.world.RandomBelow(static_cast<std::uint64_t>(members_.size())));
  if (fault == Fault::kNoise) {
    Noise();
    return true;
  }
  if (fault == Fault::kCutClient) {
    const int client = PickClient();
    const bool all = scene_.world.Chance(0.5);
    scene_.timeline.Log(absl::StrCat(clients_.name(client), " is cut off from ",
                                     all ? "everybody" : members_.name(a)));
    for (int i = 0; i < members_.size(); ++i) {
      if (!all && i != a) continue;
      network.SetLinks(clients_.name(client), members_.address(i), false);
    }
    Later(UpTo(absl::Seconds(8)), [this, client] {
      scene_.timeline.Log(absl::StrCat(clients_.name(client), " is there again"));
      for (int i = 0; i < members_.size(); ++i)
        scene_.world.network().SetLinks(clients_.name(client), members_.address(i), true);
    });
    return true;
  }
  if (fault != Fault::kPartition && fault != Fault::kOneWay && fault != Fault::kBrokenLink &&
      fault != Fault::kClog) {
    return false;
  }
  if (members_.size() == 1) return false;
  if (a == b) b = (a + 1) % members_.size();
  const std::string from = members_.address(a);
  const std::string to = members_.address(b);
  switch (fault) {
    case Fault::kPartition:
      Partition();
      break;
    case Fault::kOneWay:
      if (scene_.world.Chance(0.5)) {
        scene_.timeline.Log(absl::StrCat(from, " to ", to, " is cut"));
        network.SetLink(from, to, false);
        Later(UpTo(absl::Seconds(8)),
              [this, from, to] { scene_.world.network().SetLink(from, to, true); });
      } else {
        const bool deaf = scene_.world.Chance(0.5);
        scene_.timeline.Log(absl::StrCat(from, deaf ? " is deaf" : " is dumb"));
        for (int i = 0; i < members_.size(); ++i) {
          if (i != a)
            network.SetLink(deaf ? members_.address(i) : from, deaf ? from : members_.address(i),
                            false);
        }
        Later(UpTo(absl::Seconds(8)), [this] { scene_.world.network().MendAll(); });
      }
      break;
    case Fault::kBrokenLink:
      scene_.timeline.Log(absl::StrCat(from, " and ", to, " do not hear each other"));
      network.SetLinks(from, to, false);
      Later(UpTo(absl::Seconds(10)),
            [this, from, to] { scene_.world.network().SetLinks(from, to, true); });
      break;
    default:
      scene_.timeline.Log(absl::StrCat(from, " to ", to, " is clogged"));
      network.SetClogged(from, to, true);
      Later(UpTo(absl::Seconds(4)),
            [this, from, to] { scene_.world.network().SetClogged(from, to, false); });
  }
  return true;
}

// ---- Members and their disks

void Faults::Move(int i) {
  members_.Move(i);
  scene_.timeline.Log(absl::StrCat(members_.name(i), " moves to ", members_.address(i)));
}

void Faults::ReviveMembers() {
  for (int i = 0; i < members_.size(); ++i) {
    const std::uint32_t newer = members_.needed_program(i);
    // After the faults, the operator replaces a damaged disk without waiting for a restart.
    const bool replace = !scene_.faulty && members_.bytes_rotten(i) && members_.MayKill(i);
    // A member on another cluster's data stops itself only when a leader tells it to. Without a
    // leader, the operator finds the mistake in the output of `status`.
    const bool wrong_data = !scene_.faulty && members_.FindsForeignData(i);
    const bool healthy = members_.running(i) && members_.stopped(i).ok() && !replace &&
                         !wrong_data && !members_.outdated(i);
    if (members_.out(i) || (healthy && (newer == 0 || members_.rotten(i)))) continue;
    if (newer != 0) {
      scene_.marks.Visit("too old a program replaced");
      members_.SetProgram(i, newer);
    }
    if (wrong_data || absl::IsAlreadyExists(members_.stopped(i))) {
      scene_.marks.Visit(wrong_data ? "foreign data without a leader" : "foreign data noticed");
      members_.Kill(i);
      members_.Empty(i);
    }
    if (begun_ && scene_.faulty && scene_.plan.On(Fault::kMove) && scene_.world.Chance(0.2))
      Move(i);
    scene_.timeline.Log(absl::StrCat(members_.name(i), " starts again"));
    scene_.marks.Visit(scene_.plan.HasDisk(i) ? "restart with its memory"
                                              : "restart as another incarnation");
    members_.Start(i);
    ++scene_.counts.restarts;
  }
}

// Kills all members at once. If a majority has no disks, that destroys the cluster. The operator
// then wipes the remaining disks, and a new cluster begins after the old one has ended.
bool Faults::KillAll() {
  if (members_.rollback_pending()) return false;
  const bool wipes = !members_.MayKillAll();
  if (wipes && (wiped_ || scene_.world.Chance(0.5))) return false;
  const int client = PickClient();
  if (wipes && clients_.running(client) && scene_.world.Chance(0.5)) {
    // Lets a client take a lock with the longest TTL just before the kill. Its lease may then still
    // be valid when the new cluster has formed.
    clients_.AcquireAndKeep(client, "lock-0", scene_.plan.ttl_max,
                            [this, era = era_, client](Revision token) {
                              if (token == 0) return;
                              scene_.world.After(absl::ZeroDuration(), [this, era, client] {
                                if (era != era_ || !KillAll(client)) clients_.ReleaseKept(client);
                              });
                            });
    return true;
  }
  return KillAll(scene_.world.Chance(0.5) ? client : -1);
}
bool Faults::KillAll(int unaware) {
  const bool wipes = !members_.MayKillAll();
  if (members_.rollback_pending() || (wipes && wiped_)) return false;
  if (unaware >= 0) {
    for (int i = 0; i < members_.size(); ++i)
      scene_.world.network().SetLinks(clients_.name(unaware), members_.address(i), false);
    Later(scene_.plan.ttl_max, [this] { scene_.world.network().MendAll(); });
  }
  std::vector<int> foreign;
  for (int i = 0; i < members_.size(); ++i) {
    if (scene_.plan.On(Fault::kDirectory) && !members_.MayRunAlone(i)) foreign.push_back(i);
  }
  for (int i = 0; i < members_.size(); ++i) members_.Kill(i);
  scene_.timeline.Log("everybody is killed");
  scene_.marks.Visit(wipes ? "cluster wiped" : "all killed at once");
  if (wipes) {
    wiped_ = true;
    for (const int i : foreign) members_.KeepForeignData(i);
    for (int i = 0; i < members_.size(); ++i) members_.Empty(i);
    members_.set_assert_new(false);
    history_.AllMayEnd(scene_.world.now());
    operator_.PutIn();  // the new cluster consists of all listed members
  }
  Later(UpTo(absl::Seconds(3)), [this] { ReviveMembers(); });
  return true;
}

// Upgrades or downgrades a member, as an operator would. Sometimes the cluster has already
// activated the newer machine version, so that the downgrade comes too late.
bool Faults::ChangeProgram(int i) {
  const auto program =
      kMachineVersion +
      static_cast<std::uint32_t>(scene_.world.RandomBelow(kNewestProgram - kMachineVersion + 1));
  const std::uint32_t before = members_.program(i);
  if (program == before || !members_.MayKill(i)) return false;
  scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed, and starts with machine version ",
                                   program, " instead of ", before));
  if (program < before) {
    const bool late = program < scene_.facts.Newest()->machine_version;
    scene_.marks.Visit(late ? "upgrade taken back too late" : "upgrade taken back");
  }
  members_.SetProgram(i, program);
  members_.Kill(i);
  Later(UpTo(absl::Seconds(3)), [this] { ReviveMembers(); });
  return true;
}

bool Faults::HandOver(int target) {
  const int leader = members_.Leader();
  if (leader < 0) return false;
  if (target == leader) target = (leader + 1) % members_.size();
  scene_.timeline.Log(absl::StrCat(members_.name(target), " is asked to lead"));
  members_.Ask(leader, {.action = MemberAction::kTransfer, .name = members_.name(target)},
               [](const std::string&) {});
  const int victim = scene_.world.Chance(0.7) ? target : leader;
  Later(scene_.world.RandomDuration(absl::ZeroDuration(), 3 * scene_.plan.link.latency_max),
        [this, victim] {
          constexpr Fault kStrikes[] = {Fault::kKill, Fault::kPause, Fault::kDiskStall};
          const Fault strike = kStrikes[scene_.world.RandomBelow(std::size(kStrikes))];
          if (!TryMember(strike, victim)) TryDisk(strike, victim);
        });
  return true;
}

bool Faults::KillOne(Fault fault, int i) {
  if (!members_.running(i) || !members_.MayKill(i)) return false;
  if (fault == Fault::kKill) {
    scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed"));
    members_.machine(i).disk().KeepAtNextCrash(scene_.world.RandomBelow(4));
    members_.Kill(i);
  } else {
    members_.KillAtWrite(i, 6);
  }
  Later(UpTo(absl::Seconds(6)), [this] { ReviveMembers(); });
  return true;
}

bool Faults::TryMember(Fault fault, int i) {
  VirtualNode& machine = members_.machine(i);
  switch (fault) {
    case Fault::kKill:
    case Fault::kKillAtWrite:
      return KillOne(fault, i);
    case Fault::kKillAll:
      return KillAll();
    case Fault::kMove:
      if (!members_.running(i) || !members_.MayKill(i)) return false;
      members_.Kill(i);
      Move(i);
      Later(UpTo(absl::Seconds(3)), [this] { ReviveMembers(); });
      return true;
    case Fault::kRecovery:
      if (scene_.world.Chance(0.3)) return recoveries_.LoseMajority();
      recoveries_.RecoverAny();
      return true;
    case Fault::kPause:
    case Fault::kSuspend: {
      if (!members_.running(i) || machine.paused()) return false;
      const absl::Duration how_long = UpTo(absl::Seconds(12));
      scene_.timeline.Log(absl::StrCat(members_.name(i),
                                       fault == Fault::kPause ? " is paused" : " is suspended",
                                       " for ", absl::FormatDuration(how_long)));
      if (fault == Fault::kPause) {
        machine.Pause();
      } else {
        machine.Suspend();
      }
      Later(how_long, [&machine] { machine.Resume(); });
      return true;
    }
    case Fault::kMembers:
      return operator_.Replace(i, UpTo(absl::Seconds(10)));
    case Fault::kUpgrade:
      return ChangeProgram(i);
    case Fault::kHandOver:
      return HandOver(i);
    case Fault::kSlow:
      machine.SetTurnCost(
          scene_.world.RandomDuration(absl::Milliseconds(1), absl::Milliseconds(60)));
      Later(UpTo(absl::Seconds(6)),
            [this, &machine] { machine.SetTurnCost(scene_.plan.member_turn_cost); });
      return true;
    case Fault::kClockDrift:
    case Fault::kClockJump: {
      const bool holder = scene_.world.Chance(0.5);
      const int client = holder ? PickClient() : -1;
      VirtualNode& whose = holder ? clients_.machine(client) : machine;
      if (whose.paused()) return false;
      if (holder) clients_.RecordDeadlines(client);
      const Fault suspension = holder ? Fault::kSuspendClient : Fault::kSuspend;
      if (fault == Fault::kClockDrift) {
        ChangeClock(whose, suspension);
      } else if (scene_.plan.On(suspension) && !scene_.plan.wild_clocks) {
        return false;  // a jump and a suspend would make both clocks wrong (see ChangeClock)
      } else {
        JumpClock(whose);
      }
      return true;
    }
    default:
      return false;
  }
}

bool Faults::TryDisk(Fault fault, int i) {
  testing::VirtualDisk& disk = members_.machine(i).disk();
  switch (fault) {
    case Fault::kDiskSlow:
      disk.SetLatency(absl::Milliseconds(1),
                      scene_.world.RandomDuration(absl::Milliseconds(5), absl::Milliseconds(200)));
      Later(UpTo(absl::Seconds(6)), [this, i, &disk] {
        disk.SetLatency(absl::ZeroDuration(), scene_.plan.DiskLatencyMax(i));
      });
      return true;
    case Fault::kDiskStall:
      scene_.timeline.Log(absl::StrCat("the disk of ", members_.name(i), " stalls"));
      disk.Stall();
      Later(UpTo(absl::Seconds(6)), [&disk] { disk.Resume(); });
      return true;
    case Fault::kDiskFail:
      if (!members_.running(i) || !members_.MayKill(i)) return false;
      scene_.timeline.Log(absl::StrCat("the next write of ", members_.name(i), " fails"));
      members_.FailNextWrite(i, absl::DataLossError("the disk is broken"));
      Later(UpTo(absl::Seconds(6)), [this] { ReviveMembers(); });
      return true;
    case Fault::kDiskSync:
      if (!scene_.plan.HasDisk(i) || !members_.running(i) || !members_.MayKill(i)) return false;
      scene_.timeline.Log(absl::StrCat("the next sync of ", members_.name(i), " fails"));
      members_.FailNextSync(i);
      Later(UpTo(absl::Seconds(6)), [this] { ReviveMembers(); });
      return true;
    case Fault::kDiskFull:
      if (!scene_.plan.HasDisk(i) || !members_.running(i) || !members_.MayKill(i)) return false;
      scene_.timeline.Log(absl::StrCat("the disk of ", members_.name(i), " is full"));
      members_.SetFull(i, true);
      Later(UpTo(absl::Seconds(6)), [this, i] {
        scene_.timeline.Log(absl::StrCat("the disk of ", members_.name(i), " has room again"));
        members_.SetFull(i, false);
        ReviveMembers();
      });
      return true;
    case Fault::kDiskRot:
      return Damage(i);
    case Fault::kDiskOlder:
      return RollBackLater(i);
    case Fault::kDirectory:
      return MixUpDirectories(i);
    case Fault::kDiskEmpty:
      if (!scene_.plan.HasDisk(i) || members_.rollback_pending() || !members_.AllVotersUp(i))
        return false;
      scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed and loses its disk"));
      members_.Kill(i);
      members_.Empty(i);
      Later(UpTo(absl::Seconds(6)), [this] { ReviveMembers(); });
      return true;
    default:
      return false;
  }
}

// Copies the disk now and rolls it back later. Skips the rollback if any process has ended since
// the copy, or if this member has led. The other members might then be unable to detect the lost
// data.
bool Faults::RollBackLater(int i) {
  const auto may = [this, i] {
    return scene_.plan.HasDisk(i) && !members_.rollback_pending() && members_.AllVotersUp(i);
  };
  if (!may()) return false;
  members_.CopyDisk(i);
  Later(UpTo(absl::Seconds(4)), [this, i, may, ended = members_.ended()] {
    if (!may() || members_.ended() != ended || !members_.FollowedSinceCopy(i)) return;
    scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed and starts from an older disk"));
    scene_.marks.Visit("started from an older disk");
    members_.RollBackDisk(i);
    Later(UpTo(absl::Seconds(8)), [this] { ReviveMembers(); });
  });
  return true;
}

// The operator starts the member on another cluster's data, if there is any. Otherwise the operator
// starts another member on this member's data. Later the operator corrects the mistake.
bool Faults::MixUpDirectories(int i) {
  if (!scene_.plan.HasDisk(i) || members_.rollback_pending() || !members_.AllVotersUp(i))
    return false;
  if (members_.StartOnForeignData(i)) {
    scene_.timeline.Log(absl::StrCat(members_.name(i), " starts on another cluster's data"));
    scene_.marks.Visit("started on foreign data");
  } else {
    scene_.timeline.Log(
        absl::StrCat("another member is started on the data of ", members_.name(i)));
    members_.Kill(i);
    members_.StartAfterAnother(i);
  }
  Later(UpTo(absl::Seconds(8)), [this] { ReviveMembers(); });
  return true;
}

// Damages a disk. Prefers a ByteDisk, on which any byte can be damaged. On other disks, only the
// snapshot of a running member is damaged.
bool Faults::Damage(int i) {
  const bool bytes = scene_.plan.CountDisks(Disk::kBytes) > 0;
  while (bytes && scene_.plan.disks[i] != Disk::kBytes) i = (i + 1) % members_.size();
  if (!scene_.plan.HasDisk(i) || !operator_.idle()) return false;
  if (bytes && scene_.world.Chance(0.5)) {
    if (!members_.MayDamage(i)) return false;
    members_.Damage(i);
  } else if (!members_.Rot(i)) {
    return false;
  }
  Later(UpTo(absl::Seconds(8)), [this, i] {
    if (members_.rotten(i) && members_.MayKill(i)) {
      scene_.timeline.Log(absl::StrCat(members_.name(i), " is killed, with its rotten disk"));
      members_.Kill(i);
    }
    ReviveMembers();
  });
  return true;
}

// ---- Clients

bool Faults::TryClient(Fault fault, int i) {
  VirtualNode& machine = clients_.machine(i);
  if (!clients_.running(i)) return false;
  switch (fault) {
    case Fault::kPauseClient:
    case Fault::kSuspendClient: {
      if (machine.paused()) return false;
      const absl::Duration how_long = UpTo(scene_.plan.ttl_max * 1.5);
      scene_.timeline.Log(
          absl::StrCat(clients_.name(i), " is paused for ", absl::FormatDuration(how_long)));
      if (fault == Fault::kPauseClient) {
        machine.Pause();
      } else {
        machine.Suspend();
      }
      Later(how_long, [&machine] { machine.Resume(); });
      return true;
    }
    case Fault::kKillClient:
      scene_.timeline.Log(absl::StrCat(clients_.name(i), " is killed"));
      clients_.Kill(i);
      Later(UpTo(absl::Seconds(5)), [this, i] {
        if (!clients_.running(i)) clients_.Start(i);
      });
      return true;
    default:
      return false;
  }
}

// ---- Clocks

// Gives both clocks of `machine` new random rates. Unless the plan has `wild_clocks`,
// CLOCK_MONOTONIC_RAW stays within the drift bound. CLOCK_BOOTTIME sometimes exceeds it, as if a
// time daemon slewed it (chrony's highest rate is 8.3 %). That is safe while one clock is right.
// But a suspend stops CLOCK_MONOTONIC_RAW, so both would be wrong. Therefore there is no slewing if
// the plan has the fault `suspension`, which suspends this kind of machine.
void Faults::ChangeClock(VirtualNode& machine, Fault suspension) {
  const Plan& plan = scene_.plan;
  // Often picks the largest allowed drift, which exposes a missing safety margin.
  const auto within = [this](double bound) {
    if (scene_.world.Chance(0.5)) return scene_.world.Chance(0.5) ? bound : -bound;
    return bound * (static_cast<double>(scene_.world.RandomBelow(2001)) / 1000 - 1);
  };
  double raw = within(plan.drift_max * 0.99);
  const bool slew = !plan.On(suspension) && scene_.world.Chance(0.2);
  double boot = within(slew ? 0.083 : plan.drift_max * 0.99);
  if (plan.wild_clocks && scene_.world.Chance(0.5)) {
    raw = scene_.world.Chance(0.2) ? -1 : within(0.5);
    boot = scene_.world.Chance(0.2) ? -1 : within(0.5);
    if (raw == -1 || boot == -1) scene_.marks.Visit("clock stands still");
  }
  machine.SetClockDrift(Clock::kMonotonicRaw, raw);
  machine.SetClockDrift(Clock::kBoottime, boot);
}

void Faults::JumpClock(VirtualNode& machine) {
  absl::Duration by = scene_.world.RandomDuration(absl::Milliseconds(1), absl::Seconds(10));
  if (scene_.world.Chance(0.5)) by = -by;
  machine.JumpClock(Clock::kBoottime, by);
  Jumped& jumped = jumped_[&machine];
  jumped.by += by;
  jumped.most = std::max(jumped.most, jumped.by);
  if (scene_.plan.wild_clocks) machine.JumpClock(Clock::kMonotonicRaw, by);
}

absl::Duration Faults::MaxClockSetback() const {
  absl::Duration most;
  const auto look_at = [&](const VirtualNode& machine) {
    const auto it = jumped_.find(&machine);
    if (it != jumped_.end()) most = std::max(most, it->second.most - it->second.by);
  };
  for (int i = 0; i < members_.size(); ++i) look_at(members_.machine(i));
  for (int i = 0; i < clients_.size(); ++i) look_at(clients_.machine(i));
  return most;
}

// ---- Healing

void Faults::Heal() {
  ++era_;
  scene_.timeline.Log("all faults end");
  scene_.partitioned = false;
  scene_.world.network().MendAll();
  LinkOptions link = scene_.plan.link;
  link.loss = link.duplication = link.reordering = 0;
  scene_.world.network().SetDefaults(link);
  const auto heal = [](VirtualNode& machine) {
    machine.Resume();
    machine.SetClockDrift(Clock::kBoottime, 0);
    machine.SetClockDrift(Clock::kMonotonicRaw, 0);
  };
  for (int i = 0; i < members_.size(); ++i) {
    VirtualNode& machine = members_.machine(i);
    heal(machine);
    machine.SetTurnCost(scene_.plan.member_turn_cost);
    machine.disk().SetLatency(absl::ZeroDuration(), scene_.plan.DiskLatencyMax(i));
    machine.disk().Resume();
    members_.CancelKillAtWrite(i);
    members_.SetFull(i, false);
    members_.FailNextWrite(i, absl::OkStatus());
  }
  for (int i = 0; i < clients_.size(); ++i) {
    heal(clients_.machine(i));
    if (!clients_.running(i)) clients_.Start(i);
  }
  ReviveMembers();
}

}  // namespace tenure::sim
