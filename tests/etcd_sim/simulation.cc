#include "tests/etcd_sim/simulation.h"

#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "backends/etcd/rpc/signal.h"
#include "backends/etcd/rpc/tasks.h"
#include "tests/etcd_sim/go_mutex.h"
#include "tests/etcd_sim/scene.h"
#include "tests/etcd_sim/witness.h"
#include "tests/etcd_sim/worker.h"

namespace tenure::etcd {
namespace {

constexpr int kProcesses = 3;
constexpr int kWorkersEach = 3;
constexpr absl::Duration kStormLength = absl::Seconds(20);
constexpr absl::Duration kLateMax = absl::Seconds(8);

enum class Blow : std::uint8_t {
  kChangeLeader,
  kPauseLeader,
  kCutOffLeader,
  kFillDatabase,
  kBreakWatches,
  kStallWatches,
  kCompact,
  kPauseClient,
  kShutDownClient,
  kKillClient,
  kCount,
};

class Simulation {
 public:
  explicit Simulation(std::uint64_t seed)
      : scene_(seed), claims_per_lease_(seed % 2 == 0 ? 1 : 32) {}

  Simulated Run() {
    Plan();
    for (int i = 0; i < kProcesses; ++i)
      Start(processes_.emplace_back(world_.AddNode(absl::StrCat("p", i))));
    if (world_.Chance(0.5)) go_clients_.Spawn(RunGoClient(world_.AddNode("go").loop()));
    Storm();
    if (!auditor_.violated()) Finish();
    return {world_.trace_hash(), auditor_.history().size()};
  }

 private:
  struct Process {
    explicit Process(for_testing::VirtualNode& own_node) : node(own_node) {}
    for_testing::VirtualNode& node;
    Coordinator coordinator;
    std::unique_ptr<Witness> witness;
    std::unique_ptr<Tasks> tasks;
  };

  template <typename T>
  const T& OneOf(const std::vector<T>& all) {
    return all[world_.RandomBelow(all.size())];
  }
  // A random part of the values of an enum. Each seed leaves some out, so that the rest meet often.
  template <typename Enum>
  std::vector<Enum> SomeOf(double share) {
    std::vector<Enum> some;
    for (int i = 0; i < static_cast<int>(Enum::kCount); ++i) {
      if (world_.Chance(share)) some.push_back(static_cast<Enum>(i));
    }
    return some;
  }
  absl::Duration UpTo(absl::Duration longest) {
    return world_.RandomDuration(absl::ZeroDuration(), longest);
  }

  void Plan() {
    workload_.chores = SomeOf<Chore>(0.4);
    workload_.chores.push_back(static_cast<Chore>(world_.RandomBelow(5)));
    workload_.locks = 1 + world_.RandomBelow(std::size(kLockNames));
    blows_ = SomeOf<Blow>(0.4);
    ttl_ = absl::Seconds(OneOf<int>({3, 10, 30}));
    const double mishaps = OneOf<double>({0.01, 0.05, 0.15, 0.3});
    const double silence = OneOf<double>({0, 0.1, 0.5});
    const double drops = OneOf<double>({0, 0, 0.05, 0.3});
    etcd_.script = [this, mishaps, silence](const Sent& sent) {
      if (!world_.Chance(mishaps)) return Fate();
      Fate fate{static_cast<Fate::Kind>(1 + world_.RandomBelow(Fate::kFullButApplied)),
                UpTo(world_.Chance(0.6) ? absl::Milliseconds(200) : kLateMax),
                world_.Chance(silence)};
      return fate.kind != Fate::kFullButApplied || sent.Puts("") ? fate : Fate();
    };
    etcd_.watches().drops = [this, drops](const std::string& /*client*/, const Event& /*event*/) {
      return world_.Chance(drops);
    };
  }

  // ---- Clients

  static Task<> Work(std::unique_ptr<Worker> worker) { co_await worker->Run(); }

  void Start(Process& process) {
    Loop& loop = process.node.loop();
    const absl::Duration error = absl::Hours(OneOf<int>({0, 0, -24 * 365, 24 * 365}));
    process.coordinator = scene_.Connect(
        process.node,
        {.ttl = ttl_, .wall_clock_error = error, .claims_per_lease = claims_per_lease_});
    process.tasks = std::make_unique<Tasks>();
    for (int i = 0; i < kWorkersEach; ++i) {
      process.tasks->Spawn(
          Work(std::make_unique<Worker>(scene_, workload_, loop, process.coordinator,
                                        absl::StrCat(process.node.name(), ".", i))));
    }
    if (world_.Chance(0.5)) return;
    const Name name = OneOf<Name>({{ObjectKind::kLock, kLocksPrefix},
                                   {ObjectKind::kLock, kLockNames[0]},
                                   {ObjectKind::kLock, kSemaphoreName},
                                   {ObjectKind::kElection, kElectionName}});
    process.witness = std::make_unique<Witness>(auditor_, loop, process.coordinator, name,
                                                /*by_prefix=*/name.name == kLocksPrefix);
    process.tasks->Spawn(process.witness->Run());
  }

  static void Stop(Process& process) {
    process.tasks = nullptr;
    process.witness = nullptr;
    process.coordinator = {};
  }

  Task<> RunGoClient(Loop& loop) {
    const std::vector<Name> names = {{ObjectKind::kLock, kLockNames[0]},
                                     {ObjectKind::kLock, kLockNames[1]},
                                     {ObjectKind::kLock, kSemaphoreName},
                                     {ObjectKind::kElection, kElectionName}};
    while (workload_.running) {
      const Name name = OneOf(names);
      GoMutex mutex(scene_, name.name, /*ttl_s=*/2);
      const bool patient = world_.Chance(0.7);
      do co_await Sleep(loop, UpTo(absl::Milliseconds(100)));
      while (patient && mutex.KeepAlive() && !mutex.Holds());
      co_await Sleep(loop, UpTo(absl::Milliseconds(500)));
      auditor_.Require(
          !mutex.Holds() || scene_.KeysWith(scene_.keys.Of(name).path() + "h/").empty(),
          "a Go client holds ", name.name, " too");
      if (world_.Chance(0.9)) mutex.Unlock();
      co_await Sleep(loop, UpTo(absl::Milliseconds(500)));
    }
  }

  // ---- Faults

  void Storm() {
    while (world_.now() < kStormLength && !auditor_.violated()) {
      world_.RunFor(UpTo(absl::Seconds(3)));
      if (!blows_.empty()) Strike(OneOf(blows_));
    }
    etcd_.script = nullptr;
    etcd_.watches().drops = nullptr;
    workload_.running = false;
    world_.RunFor(kLateMax);
  }

  void Strike(Blow blow) {
    scene_.Trace(absl::StrCat("blow ", static_cast<int>(blow)));
    Process& process = *std::next(processes_.begin(), world_.RandomBelow(kProcesses));
    const absl::Duration length = UpTo(world_.Chance(0.5) ? absl::Seconds(2) : kLateMax);
    switch (blow) {
      case Blow::kChangeLeader:
        return etcd_.ChangeLeader();
      case Blow::kPauseLeader:
        return etcd_.PauseLeader(length);
      case Blow::kCutOffLeader:
        return etcd_.CutOffLeader(length);
      case Blow::kFillDatabase:
        etcd_.SetFull(true);
        return world_.After(length / 4, [this] { etcd_.SetFull(false); });
      case Blow::kBreakWatches:
        return etcd_.watches().Break();
      case Blow::kStallWatches:
        etcd_.watches().SetStalled(true);
        return world_.After(length, [this] { etcd_.watches().SetStalled(false); });
      case Blow::kCompact:
        return etcd_.store().Compact(etcd_.store().revision());
      case Blow::kPauseClient:
        if (process.node.paused()) return;
        world_.Chance(0.5) ? process.node.Pause() : process.node.Suspend();
        return world_.After(length, [&node = process.node] { node.Resume(); });
      case Blow::kShutDownClient:
        if (process.node.paused()) return;
        process.coordinator.Shutdown(length).IgnoreError();
        Stop(process);
        return Start(process);
      default:
        if (process.node.paused()) return;
        process.node.Kill();
        Stop(process);
        process.node.Restart();
        return Start(process);
    }
  }

  // ---- After the faults

  void Finish() {
    const auto ended = [this] { return workload_.busy == 0 && go_clients_.empty(); };
    auditor_.Require(world_.RunUntil(ended, absl::Minutes(3)), "waits do not end; etcd has ",
                     absl::StrJoin(scene_.Claims(), " "));
    // The sessions of living clients stay open, so their ghosts would stay too.
    const auto clean = [this] { return scene_.Claims().empty(); };
    for (int i = 0; i < 60 && !clean(); ++i) world_.RunFor(absl::Seconds(1));
    auditor_.Require(clean(), "ghosts remain: ", absl::StrJoin(scene_.Claims(), " "));
    world_.RunFor(absl::Seconds(5));
    for (Process& process : processes_) {
      if (process.witness != nullptr) process.witness->CheckComplete();
      Stop(process);
    }
    world_.RunFor(ttl_ + absl::Seconds(5));
    for (const std::string& key : scene_.KeysWith("")) {
      auditor_.Require(key == scene_.keys.meta() || key == scene_.keys.clock() ||
                           key.ends_with("!o") || key.ends_with("!b") || key.ends_with("!d") ||
                           key.starts_with(scene_.keys.ExpiriesThrough(0).key),
                       key, " remains after all sessions");
    }
    auditor_.Require(scene_.KeysWith("!o").size() == scene_.KeysWith("/expiry/").size(),
                     "the records and their index differ");
  }

  Workload workload_;
  Scene scene_;
  for_testing::World& world_ = scene_.world;
  FakeEtcd& etcd_ = scene_.etcd;
  Auditor& auditor_ = scene_.auditor;
  const std::size_t claims_per_lease_;
  std::vector<Blow> blows_;
  absl::Duration ttl_;
  std::list<Process> processes_;
  Tasks go_clients_;
};

}  // namespace

Simulated Simulate(std::uint64_t seed) { return Simulation(seed).Run(); }

}  // namespace tenure::etcd
