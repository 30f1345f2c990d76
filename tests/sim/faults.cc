#include "tests/sim/faults.h"

#include <algorithm>
#include <utility>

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
