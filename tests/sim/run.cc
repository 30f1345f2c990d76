#include "tests/sim/run.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "member/lead_board.h"
#include "tests/checker/lock_history.h"
#include "tests/sim/clients.h"
#include "tests/sim/excuses.h"
#include "tests/sim/faults.h"
#include "tests/sim/members.h"
#include "tests/sim/operator.h"
#include "tests/sim/recoveries.h"
#include "tests/sim/rough_start.h"
#include "tests/sim/stranger.h"

namespace tenure::sim {
namespace {

// The virtual time between two checks of a condition that the run waits for.
constexpr absl::Duration kSlice = absl::Milliseconds(20);
// A Loop whose work never ends takes about 80,000 turns in a slice. Such a run would need hours to
// reach any of its limits of virtual time.
constexpr std::uint64_t kSliceEventsMax = 50'000;

class Run {
 public:
  Run(const Plan& plan, bool verbose)
      : scene_(plan, verbose),
        members_(scene_),
        clients_(scene_, members_, history_),
        operator_(scene_, members_),
        recoveries_(scene_, members_),
        rough_start_(scene_, members_),
        faults_(scene_, members_, clients_, operator_, recoveries_, history_) {
    scene_.on_recovery = [this] {
      history_.AllMayEnd(scene_.world.now());
      clients_.ExcuseValues();
    };
  }

  Outcome Execute() {
    scene_.timeline.Log(scene_.plan.Describe());
    if (Begin() && Chaos() && Heal() && Upgrade() && RollingRestart() && SplitBrain() &&
        AwaitProgress() && MeetStranger() && (!scene_.plan.leader_churn || ChurnLeaders()) &&
        SlowPhase() && Quiesce())
      CheckHistory();
    return MakeOutcome();
  }

 private:
  // Lets `time` pass. A busy loop is a violation, and ends that early.
  void Advance(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= kSlice) {
      const std::uint64_t before = scene_.world.events();
      scene_.world.RunFor(std::min(time, kSlice));
      const std::uint64_t events = scene_.world.events() - before;
      if (events <= kSliceEventsMax) continue;
      Fail("busy loop", absl::StrCat(events, " events within ", absl::FormatDuration(kSlice), " (",
                                     Describe(), ")"));
      return;
    }
  }
  // Runs until `done` is true or a violation occurs. Exceeding `limit` is a violation.
  template <typename Done>
  bool Await(Done done, absl::Duration limit, absl::string_view what) {
    const absl::Duration until = scene_.world.now() + limit;
    while (scene_.ok() && !done()) {
      if (scene_.world.now() >= until) {
        scene_.Violated("convergence", absl::StrCat("not within ", absl::FormatDuration(limit),
                                                    ": ", what, " (", Describe(), ")"));
        return false;
      }
      // Restarts stopped members, even after the faults have ended. A write from before the repair
      // may still fail, and members stop if a majority lost its data during the bootstrap.
      faults_.ReviveMembers();
      if (scene_.plan.split_brain || scene_.plan.On(Fault::kRecovery))
        recoveries_.FollowStatusAdvice();
      Advance(kSlice);
    }
    return scene_.ok();
  }
  bool RunFor(absl::Duration time) {
    const absl::Duration end = scene_.world.now() + time;
    return Await([&] { return scene_.world.now() >= end; }, absl::InfiniteDuration(), "");
  }
  std::string Describe() const;
  bool Fail(absl::string_view invariant, absl::string_view what) {
    scene_.Violated(invariant, what);
    return false;
  }

  bool Begin();
  bool Chaos();
  bool Heal();
  bool AwaitAll(absl::Duration more = absl::ZeroDuration());
  bool Upgrade();
  std::optional<bool> AcceptsVersion(std::uint32_t needed, absl::Duration limit);
  bool RollingRestart();
  bool SplitBrain();
  bool AwaitProgress();
  bool MeetStranger();
  bool ChurnLeaders();
  int PauseLeadersUntilEnded(SessionId session, absl::Duration ttl, absl::FunctionRef<void()> ask);
  bool SlowPhase();
  bool AwaitNewcomer();
  bool Quiesce();
  void CheckHistory();
  Outcome MakeOutcome();

  Scene scene_;
  checker::LockHistory history_;
  Members members_;
  Clients clients_;
  Operator operator_;
  Recoveries recoveries_;
  RoughStart rough_start_;
  Faults faults_;
  std::uint64_t checked_calls_ = 0;
  std::uint64_t searches_ = 0;
};

std::string Run::Describe() const {
  std::string text = absl::StrCat("leader ", members_.Leader());
  for (int i = 0; i < members_.size(); ++i) {
    absl::StrAppend(&text, "; ", members_.name(i), " ");
    if (!members_.running(i)) {
      absl::StrAppend(&text, "down");
      continue;
    }
    const ClusterStatus status = members_.Status(i);
    absl::StrAppend(&text, "term ", status.term, " applied ", status.applied, " of ", status.commit,
                    " leader ", status.leader.name, " ", status.message);
  }
  return absl::StrCat(text, "; ", clients_.DescribeProcesses());
}

// The bootstrap. The only faults so far are the links' noise and, if planned, the rough start.
bool Run::Begin() {
  faults_.Prepare();
  if (scene_.plan.rough_start) {
    rough_start_.Begin();
    Advance(RoughStart::kDuration);
    rough_start_.End();
    faults_.ReviveMembers();
  } else {
    members_.StartAll();
  }
  // Message loss can delay the last member's joining for long. So this waits for all members only
  // after a rough start, whose end also turns the loss off.
  const bool all = scene_.plan.rough_start;
  const auto formed = [&] {
    if (all) recoveries_.RecoverIfADiskHasHadALeader();
    return members_.Converged() && (!all || members_.AllIn());
  };
  if (!Await(formed, absl::Seconds(120), "a first leader")) return false;
  members_.set_assert_new(false);
  faults_.SetClocks();
  for (int i = 0; i < clients_.size(); ++i) clients_.Start(i);
  return true;
}

bool Run::Chaos() {
  const absl::Duration end = scene_.world.now() + scene_.plan.chaos;
  absl::Duration next = scene_.world.now();
  while (scene_.ok() && scene_.world.now() < end) {
    if (scene_.world.now() >= next) {
      faults_.Next();
      const bool burst = scene_.plan.bursts && scene_.world.Chance(0.4);
      next = scene_.world.now() +
             scene_.world.RandomDuration(absl::Milliseconds(5),
                                         burst ? 2 * kSlice : scene_.plan.fault_gap_max);
    }
    Advance(std::min(kSlice, end - scene_.world.now()));
  }
  return scene_.ok();
}

// Ends all faults. All members must then agree within a bounded time.
bool Run::Heal() {
  faults_.Heal();
  scene_.faulty = false;
  operator_.Finish();
  return AwaitAll(faults_.MaxClockSetback());
}

bool Run::AwaitAll(absl::Duration more) {
  const absl::Duration recovery = recoveries_.idle() ? absl::ZeroDuration() : absl::Seconds(20);
  return Await(
      [this] {
        return recoveries_.idle() && operator_.Done() && members_.Converged() && members_.AllIn() &&
               scene_.leads[members_.name(members_.Leader())]->Leads() != 0;
      },
      absl::Seconds(20) + 10 * scene_.plan.election_max + recovery + more,
      "all members are in and agree, and one has the lease");
}

// Upgrades one member after another, or leaves the upgrade unfinished. In the end, the active
// version must be the highest that all programs support. The cluster must accept commands of that
// version, and refuse newer ones.
bool Run::Upgrade() {
  if (!scene_.plan.On(Fault::kUpgrade)) return true;
  const absl::Duration limit = absl::Seconds(20) + 10 * scene_.plan.election_max;
  const bool all = scene_.world.Chance(0.7);
  for (int i = 0; i < members_.size(); ++i) {
    if (members_.program(i) < kNewestProgram && all) {
      if (!Await([&] { return members_.MayKill(i); }, limit, "one may be upgraded")) return false;
      scene_.timeline.Log(absl::StrCat(members_.name(i), " is upgraded"));
      members_.SetProgram(i, kNewestProgram);
      members_.Start(i);
      if (!Await([this] { return members_.Converged(); }, limit, "who was upgraded follows"))
        return false;
    }
  }
  // Recomputed each time, because a member that was downgraded too late gets a newer program again.
  const auto oldest_program = [this] {
    std::uint32_t oldest = kNewestProgram;
    for (int i = 0; i < members_.size(); ++i) oldest = std::min(oldest, members_.program(i));
    return oldest;
  };
  scene_.marks.Visit(all ? "upgrade done" : "upgrade given up halfway");
  // The active version can change during this check: a pending raise may commit and stop a
  // downgraded member, which then restarts with a newer program. So the check repeats until the
  // active version and the oldest program stayed the same throughout.
  for (bool judged = false; !judged;) {
    if (!Await([&] { return members_.Active(oldest_program()); }, limit,
               "the version that all members' programs have is active"))
      return false;
    const std::uint32_t least = oldest_program();
    judged = true;
    for (const std::uint32_t needed : {least, least + 1}) {
      const std::optional<bool> taken = AcceptsVersion(needed, limit);
      if (!taken.has_value()) return false;
      judged = judged && members_.Active(least) && oldest_program() == least;
      if (judged && *taken != (needed == least))
        return Fail("versions",
                    absl::StrCat("what needs version ", needed, " is ",
                                 *taken ? "taken" : "refused", " where ", least, " is active"));
    }
  }
  return true;
}

// Whether the cluster accepts a command that needs this machine version.
std::optional<bool> Run::AcceptsVersion(std::uint32_t needed, absl::Duration limit) {
  std::optional<bool> taken;
  bool asking = false;
  const auto answered = [&] {
    if (!asking && !taken.has_value()) {
      asking = true;
      clients_.SendVersionedCommand(0, needed, [&](std::optional<bool> is_taken) {
        asking = false;
        taken = is_taken;
      });
    }
    return taken.has_value();
  };
  Await(answered, limit, "what needs a newer version is answered");
  return taken;
}

// A rolling restart: stops a member gracefully, starts it, and continues with the next. The cluster
// must survive, with or without disks.
bool Run::RollingRestart() {
  if (!scene_.plan.rolling) return true;
  const ClusterId before = scene_.facts.beginnings.rbegin()->second;
  for (int i = members_.size() - 1; i >= 0; --i) {
    bool left = false;
    std::weak_ptr<bool> asking;  // expires with the answer, or with the member's process
    const auto leave = [&] {
      if (left || !asking.expired()) return left;
      auto question = std::make_shared<bool>();
      asking = question;
      const bool keeps = scene_.plan.HasDisk(i);
      ChangeMembers change{.action = keeps ? MemberAction::kPause : MemberAction::kLeave,
                           .name = members_.name(i)};
      members_.Ask(i, std::move(change),
                   [&left, question = std::move(question)](const std::string& why) mutable {
                     question = nullptr;
                     left = why.empty();
                   });
      return false;
    };
    if (!Await(leave, absl::Seconds(20), "a member may stop")) return false;
    scene_.timeline.Log(absl::StrCat(members_.name(i), " is restarted"));
    members_.Start(i);
    Advance(absl::Milliseconds(200));
  }
  scene_.marks.Visit("rolling restart");
  if (!AwaitAll()) return false;
  return scene_.facts.beginnings.rbegin()->second == before ||
         Fail("rolling restart", absl::StrCat("cluster ", before.ToString(), " is gone"));
}

// Operators on both sides of a partition declare the other side lost. Two clusters may serve until
// one of them is wiped.
bool Run::SplitBrain() {
  if (!scene_.plan.split_brain || scene_.facts.Newest()->machine_version < kNewestMachineVersion)
    return true;
  recoveries_.SplitBrain();
  if (!RunFor(scene_.world.RandomDuration(absl::Seconds(5), absl::Seconds(20)))) return false;
  recoveries_.Join();
  return AwaitAll();
}

// Checks that every client can acquire and release a lock again.
bool Run::AwaitProgress() {
  // The time limit allows for dead clients' locks, which become free after one TTL, and for a new
  // cluster, which grants nothing for the maximum TTL.
  clients_.BeginRound();
  return Await([&] { return clients_.AllMadeProgress(); },
               3 * scene_.plan.ttl_max + absl::Seconds(20) + faults_.MaxClockSetback(),
               "every client has taken a lock");
}

// A member, mostly the leader, moves to a new address, and a foreign cluster starts at the old one.
// All clients have been served before, so they know their own cluster's id and must ignore the
// foreign one.
bool Run::MeetStranger() {
  if (!scene_.plan.stranger) return true;
  if (!AwaitAll()) return false;
  const int i = (members_.Leader() + (scene_.world.Chance(0.8) ? 0 : 1)) % members_.size();
  if (!members_.MayKill(i)) return true;
  const std::string address = members_.address(i);
  scene_.timeline.Log(absl::StrCat(members_.name(i), " moves, and a stranger gets ", address));
  scene_.marks.Visit("stranger at a member's address");
  members_.Kill(i);
  members_.Move(i);
  const Stranger stranger(scene_, scene_.world.Chance(0.5) ? members_.name(i) : "x", address);
  members_.Start(i);
  return RunFor(absl::Seconds(3)) && AwaitAll() && AwaitProgress();
}

// Pauses each Raft leader after it has led for a third of `ttl`, until the dead holder's session
// has ended. Reports a violation if that takes too long. Returns the number of pauses.
int Run::PauseLeadersUntilEnded(SessionId session, absl::Duration ttl,
                                absl::FunctionRef<void()> ask) {
  const absl::Duration dead = scene_.world.now();
  // The session must end within its TTL, plus the time without a leader. Each leader change adds
  // one heartbeat and some network and disk latency.
  absl::Duration leaderless = absl::ZeroDuration();
  absl::Duration led_since = dead;
  int paused = 0;
  // With priorities a new leader may hand over at once, so one pause can cause two changes.
  int leaders = 1;
  int last_leader = members_.Leader();
  const absl::Duration base = ttl * ((1 + scene_.plan.drift_max) / (1 - scene_.plan.drift_max));
  const absl::Duration change =
      scene_.plan.heartbeat + 2 * kSlice + 8 * scene_.plan.link.latency_max +
      3 * scene_.plan.disk_latency_max + 20 * scene_.plan.member_turn_cost;
  while (scene_.ok() && !scene_.facts.ended.contains(session)) {
    ask();
    Advance(kSlice);
    const int leader = members_.Leader();
    const absl::Duration now = scene_.world.now();
    // A new leader ends no session while the follower that it needs waits for a snapshot.
    if (leader < 0 || !scene_.facts.incarnations[members_.id(leader)].has_committed_own_term)
      leaderless += kSlice;
    if (leader != last_leader) led_since = now;
    if (leader >= 0 && leader != last_leader) ++leaders;
    last_leader = leader;
    if (leader >= 0 && now - led_since >= ttl / 3) {
      ++paused;
      testing::VirtualNode& machine = members_.machine(leader);
      machine.Pause();
      scene_.world.After(3 * scene_.plan.election_max, [&machine] { machine.Resume(); });
    }
    if (now - dead > base + leaderless + leaders * change) {
      scene_.Violated("bounded take-over",
                      absl::StrCat("a holder with a TTL of ", absl::FormatDuration(ttl),
                                   " is gone for ", absl::FormatDuration(now - dead), " over ",
                                   leaders - 1, " changes of leader, of which nobody led for ",
                                   absl::FormatDuration(leaderless), ", and its session lives"));
    }
  }
  return paused;
}

// A holder dies while the leader keeps changing. A waiter must still get the lock in bounded time.
bool Run::ChurnLeaders() {
  const absl::Duration ttl = scene_.world.RandomDuration(absl::Seconds(2), absl::Seconds(3));
  const int holder = 0;
  const int waiter = 1;
  Revision held = 0;
  Revision taken = 0;
  clients_.Quiesce();  // so that other clients' entries do not advance cluster time
  if (!Await([&] { return clients_.Idle(); }, absl::Seconds(30), "idle")) return false;
  clients_.AcquireAndKeep(holder, "restless", ttl, [&](Revision token) { held = token; });
  if (!Await([&] { return held != 0; }, absl::Seconds(30), "a holder")) return false;
  // The waiter may lose its own session while there is no leader. Then it tries again.
  bool asking = false;
  const auto ask = [&] {
    if (asking || taken != 0) return;
    asking = true;
    clients_.AcquireAndKeep(waiter, "restless", scene_.plan.ttl_max, [&](Revision token) {
      asking = false;
      taken = token;
    });
  };
  ask();
  Advance(ttl);
  SessionId session = 0;
  for (const Hold* hold : clients_.Holds())
    session = hold->client == holder ? hold->session : session;
  if (session == 0) return Fail("bounded take-over", "the holder lost its lock without any fault");
  clients_.Kill(holder);
  const int paused = PauseLeadersUntilEnded(session, ttl, ask);
  if (!Await(
          [&] {
            ask();
            return taken != 0;
          },
          2 * scene_.plan.ttl_max + absl::Seconds(10), "the waiter got the lock"))
    return false;
  if (!scene_.ok()) return false;
  scene_.marks.Visit("take-over under restless leaders", static_cast<std::uint64_t>(paused));
  Advance(4 * scene_.plan.election_max);
  clients_.Start(holder);
  clients_.Resume();
  return true;
}

// The slow phase: all disks are slow, or some clients are far away, without other faults. Holders
// with a long enough TTL must keep their leases, and a new process must get a lock.
bool Run::SlowPhase() {
  const Plan& plan = scene_.plan;
  const Slowness& slow = plan.slowness;
  if (!slow.any()) return true;
  // A holder whose clocks stood still or went back renews too late, and does not know that. So this
  // phase begins only when each lease has been renewed with right clocks, or has ended.
  if (plan.wild_clocks && !RunFor(plan.ttl_max + faults_.MaxClockSetback())) return false;
  if (!AwaitAll()) return false;
  scene_.timeline.Log("the slow time begins");
  const auto set_syncs = [this](absl::Duration min, absl::Duration max) {
    for (int i = 0; i < members_.size(); ++i) {
      if (scene_.plan.HasDisk(i)) members_.machine(i).disk().SetLatency(min, max);
    }
  };
  if (slow.sync > absl::ZeroDuration()) set_syncs(0.7 * slow.sync, slow.sync);
  for (int i = 0; i < clients_.size(); ++i) {
    if (i > 0 && (slow.round_trip == absl::ZeroDuration() || scene_.world.Chance(0.5))) continue;
    clients_.Kill(i);
    clients_.SetDistance(i, slow.round_trip, slow.set_up_trips);
    clients_.Start(i);
  }
  scene_.NotifyInvariants([&](Invariant& each) { each.OnPromise(plan.SafeTtl()); });
  if (!RunFor(scene_.world.RandomDuration(absl::ZeroDuration(), absl::Seconds(5)))) return false;
  if (const int leader = members_.Leader();
      slow.restarts_leader && leader >= 0 && members_.MayKill(leader)) {
    scene_.timeline.Log(absl::StrCat(members_.name(leader), " is restarted"));
    scene_.marks.Visit("election with slow disks");
    members_.Start(leader);
  }
  if (!RunFor(plan.ttl_max) || !AwaitNewcomer()) return false;
  scene_.timeline.Log("the slow time ends");
  scene_.NotifyInvariants([](Invariant& each) { each.OnPromise(absl::InfiniteDuration()); });
  set_syncs(absl::ZeroDuration(), plan.disk_latency_max);
  for (int i = 0; i < clients_.size(); ++i) clients_.SetDistance(i, absl::ZeroDuration(), 1);
  return AwaitAll();
}

// Waits until client 0 gets a lock. It was restarted in the slow phase, so its connect timeout may
// have to grow before it can connect.
bool Run::AwaitNewcomer() {
  struct Asking {
    bool under_way = false;
    bool granted = false;
  };
  const auto asking = std::make_shared<Asking>();
  const auto granted = [&] {
    if (asking->granted || std::exchange(asking->under_way, true)) return asking->granted;
    clients_.AcquireAndKeep(0, "newcomer", scene_.plan.ttl_max,
                            [asking](Revision token) { *asking = {.granted = token != 0}; });
    return false;
  };
  const absl::Duration limit =
      scene_.plan.slowness.SafeTtlAcrossElection(scene_.plan.election_max, members_.size());
  return Await(granted, limit + absl::Seconds(10), "a new process gets a free lock");
}

// All clients release their grants and cancel their waits. Then no lock may be held or awaited, not
// even through a late grant, and all members must agree.
bool Run::Quiesce() {
  clients_.Quiesce();
  if (!Await([&] { return clients_.Idle(); }, 2 * scene_.plan.ttl_max + absl::Seconds(20),
             "all guards and waits are given up")) {
    return false;
  }
  // The locks of killed processes and closing sessions can remain for one TTL. By then the live
  // sessions must have released theirs too.
  bool free = false;
  bool asking = false;
  LockList last;
  const auto empty = [&] {
    if (free || asking) return free;
    asking = true;
    clients_.List(0, [&](absl::StatusOr<LockList> list) {
      asking = false;
      free = list.ok() && list->locks.empty();
      if (list.ok()) last = *std::move(list);
    });
    return false;
  };
  const absl::Duration limit = 2 * scene_.plan.ttl_max + absl::Seconds(15);
  const absl::Duration until = scene_.world.now() + limit;
  while (scene_.ok() && !empty() && scene_.world.now() < until) Advance(kSlice);
  if (scene_.ok() && !free) {
    std::string locks;
    for (const LockDescription& lock : last.locks) {
      absl::StrAppend(&locks, " ", lock.name, " (token ", lock.holder.token, " of session ",
                      lock.holder.session, ", ", lock.waiting, " waiting)");
    }
    scene_.Violated("no ghost", absl::StrCat("nobody wants anything for ",
                                             absl::FormatDuration(limit), ", and still:", locks));
  }
  return scene_.ok() && Await([this] { return members_.Converged(); }, absl::Seconds(10),
                              "all members agree in the end");
}

void Run::CheckHistory() {
  if (excuses::TwoMayServe(scene_.facts)) return;
  const std::string wrong = history_.Check(&checked_calls_, &searches_);
  if (!wrong.empty()) scene_.Violated("linearizability", wrong);
  const std::string wrong_value = clients_.values().Check(&checked_calls_);
  if (!wrong_value.empty()) scene_.Violated("values", wrong_value);
}

Outcome Run::MakeOutcome() {
  Outcome outcome;
  outcome.plan = scene_.plan;
  outcome.violations = scene_.violations;
  outcome.last_lines.assign(scene_.timeline.last().begin(), scene_.timeline.last().end());
  outcome.trace_hash = scene_.world.trace_hash();
  outcome.events = scene_.world.events();
  outcome.simulated = scene_.world.now();
  outcome.leader_changes = scene_.facts.leader_changes;
  for (const auto& [id, cluster] : scene_.facts.clusters) {
    if (!id.empty()) outcome.entries += cluster.last_committed();
  }
  outcome.checked_calls = checked_calls_;
  outcome.searches = searches_;
  outcome.counts = scene_.counts;
  for (int i = 0; i < members_.size(); ++i) {
    if (const std::uint64_t count = members_.shortcut(i)->PopEarlyCount(); count > 0)
      scene_.marks.Visit(kEarlyAnswers, count);
  }
  outcome.marks = scene_.marks;
  return outcome;
}

}  // namespace

Outcome RunSeed(std::uint64_t seed, const RunOptions& options) {
  return RunPlan(DrawPlan(seed), options);
}

Outcome RunPlan(const Plan& plan, const RunOptions& options) {
  return std::make_unique<Run>(plan, options.verbose)->Execute();
}

}  // namespace tenure::sim
