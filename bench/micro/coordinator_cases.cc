#include <benchmark/benchmark.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/compare/loopback.h"
#include "bench/instructions/pure_cases.h"
#include "bench/load/client.h"
#include "bench/micro/cases.h"
#include "tenure/kept_locks.h"
#include "tenure/tenure.h"

namespace tenure::bench {
namespace {

// Where the calls are made.
struct Site {
  const char* name;
  int members = 0;  // 0: `memory:`
  TransportKind transport = TransportKind::kDefault;
  bool in_leader = false;
};
constexpr Site kSites[] = {{"memory"},
                           {"grpc_leader", 3, TransportKind::kGrpc, true},
                           {"grpc_follower", 3, TransportKind::kGrpc, false},
                           {"http2_leader", 3, TransportKind::kHttp2, true},
                           {"http2_follower", 3, TransportKind::kHttp2, false}};

// A site's coordinator, with its members in this process. They keep their state in memory, and talk
// over loopback.
class Deployment {
 public:
  explicit Deployment(const Site& site) {
    if (site.members == 0) {
      absl::StatusOr<Coordinator> local = Open("memory:");
      Require(local.status());
      coordinator_ = *std::move(local);
    } else {
      StartMembers(site);
      coordinator_ = members_[site.in_leader ? 0 : 1]->coordinator();
    }
    Require(coordinator_.mutex("first").Lock().status());  // opens the session
  }

  const Coordinator& coordinator() const { return coordinator_; }

  void RequireSameLeader() const {
    if (!members_.empty() && members_[0]->leadership().term() != term_)
      Require(absl::AbortedError("n1 did not lead during the whole measurement"));
  }

 private:
  void StartMembers(const Site& site) {
    const std::string cluster = FreeCluster();
    for (int i = 1; i <= site.members; ++i) {
      absl::StatusOr<std::unique_ptr<Member>> member = StartMember({.id = absl::StrCat("n", i),
                                                                    .cluster = cluster,
                                                                    .assert_new = true,
                                                                    .priority = i == 1 ? 1u : 0u,
                                                                    .transport = site.transport});
      Require(member.status());
      members_.push_back(*std::move(member));
    }
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while ((term_ = members_[0]->leadership().term()) == 0) {
      if (std::chrono::steady_clock::now() > deadline)
        Require(absl::DeadlineExceededError("n1 did not become the leader"));
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  }

  std::vector<std::unique_ptr<Member>> members_;
  Term term_ = 0;
  Coordinator coordinator_;
};

// Google Benchmark calls a case several times, on all its threads. They share one deployment. Only
// the latest site has one, so that idle members do not take CPU time from others.
const Deployment& DeploymentOf(const Site& site) {
  static std::mutex mutex;
  static const Site* deployed = nullptr;
  static auto& deployment = *new std::unique_ptr<Deployment>();
  const std::lock_guard lock(mutex);
  if (std::exchange(deployed, &site) != &site) {
    deployment.reset();
    deployment = std::make_unique<Deployment>(site);
  }
  return *deployment;
}

void CycleLock(benchmark::State& state, const Mutex& mutex) {
  while (state.KeepRunning()) {
    absl::StatusOr<LockGuard> guard = mutex.Lock();
    Require(guard.status());
    Require(guard->Unlock());
  }
}

void OwnLock(benchmark::State& state, const Coordinator& coordinator) {
  CycleLock(state, coordinator.mutex(absl::StrCat("own/", state.thread_index())));
}

void SharedLock(benchmark::State& state, const Coordinator& coordinator) {
  CycleLock(state, coordinator.mutex("shared"));
}

void KeptLock(benchmark::State& state, const Coordinator& coordinator) {
  const KeptLocks locks(coordinator);
  const std::string name = absl::StrCat("kept/", state.thread_index());
  while (state.KeepRunning()) {
    absl::StatusOr<LockGuard> guard = locks.Lock(name);
    Require(guard.status());
    locks.Keep(*std::move(guard));
  }
}

// All threads are candidates of one election. Each resigns as soon as it leads.
void Elect(benchmark::State& state, const Coordinator& coordinator) {
  Election election = coordinator.election("scheduler");
  while (state.KeepRunning()) {
    absl::StatusOr<Leadership> leadership = election.Campaign({.value = "host-7:9000"});
    Require(leadership.status());
    Require(leadership->Resign());
  }
}

// Returns whether the operation ran. If not, the store returned an earlier outcome.
bool ExecuteKey(IdempotencyStore& store, const std::string& key, absl::Duration retention) {
  bool ran = false;
  const auto operation = [&ran](Attempt&) -> absl::StatusOr<std::string> {
    ran = true;
    return kOutcome;
  };
  Require(store.Execute(key, "request", operation, {.retention = retention}).status());
  return ran;
}

std::string NewKeyPrefix() {
  static std::atomic<int> count = 0;
  return absl::StrCat(++count, "-");
}

// The short retention keeps the table below its limit of a million keys, and makes their expiry a
// part of the cost.
void ExecuteNew(benchmark::State& state, const Coordinator& coordinator) {
  IdempotencyStore store = coordinator.idempotency("orders");
  const std::string prefix = NewKeyPrefix();
  for (std::int64_t i = 0; state.KeepRunning(); ++i) {
    if (!ExecuteKey(store, absl::StrCat(prefix, i), absl::Milliseconds(100)))
      Require(absl::InternalError("a new key had an outcome"));
  }
}

void ExecuteAgain(benchmark::State& state, const Coordinator& coordinator) {
  IdempotencyStore store = coordinator.idempotency("orders");
  const std::string key = NewKeyPrefix();
  ExecuteKey(store, key, absl::Hours(24));
  while (state.KeepRunning()) {
    if (ExecuteKey(store, key, absl::Hours(24)))
      Require(absl::InternalError("an operation ran twice"));
  }
}

void RegisterAt(const Site& site, const char* name,
                void (*work)(benchmark::State&, const Coordinator&),
                const std::vector<int>& thread_counts) {
  const auto run = [&site, work](benchmark::State& state) {
    const Deployment& deployment = DeploymentOf(site);
    work(state, deployment.coordinator());
    deployment.RequireSameLeader();
    state.SetItemsProcessed(state.iterations());
  };
  auto* const registered =
      benchmark::RegisterBenchmark(absl::StrCat(name, "/", site.name).c_str(), run);
  // The members' threads do much of the work, so the calling thread's CPU time would mislead.
  registered->UseRealTime()->MeasureProcessCPUTime()->Unit(benchmark::kMicrosecond);
  for (const int threads : thread_counts) registered->Threads(threads);
}

}  // namespace

void RegisterCoordinatorCases() {
  for (const Site& site : kSites) {
    RegisterAt(site, "OwnLock", OwnLock, {1, 8, 64});
    RegisterAt(site, "SharedLock", SharedLock, {8, 64});
    RegisterAt(site, "KeptLock", KeptLock, {1});
    RegisterAt(site, "Elect", Elect, {1, 8});
    RegisterAt(site, "ExecuteNew", ExecuteNew, {1, 64});
    RegisterAt(site, "ExecuteAgain", ExecuteAgain, {1});
  }
}

}  // namespace tenure::bench
