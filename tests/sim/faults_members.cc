// The faults of members and their disks.
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/faults.h"

namespace tenure::sim {

using testing::VirtualNode;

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
    clients_.ExcuseValues();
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
// the copy, or if this member has counted writes that it may not have reported. The other members
// might then be unable to detect the lost data.
bool Faults::RollBackLater(int i) {
  const auto may = [this, i] {
    return scene_.plan.HasDisk(i) && !members_.rollback_pending() && members_.AllVotersUp(i);
  };
  if (!may()) return false;
  members_.CopyDisk(i);
  Later(UpTo(absl::Seconds(4)), [this, i, may, ended = members_.ended()] {
    if (!may() || members_.ended() != ended || !members_.OthersKnowWritesSinceCopy(i)) return;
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

}  // namespace tenure::sim
