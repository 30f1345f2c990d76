// Uses Tenure's public handles at random, and checks their answers against the auditor.
#ifndef TENURE_TESTS_ETCD_SIM_WORKER_H_
#define TENURE_TESTS_ETCD_SIM_WORKER_H_

#include <cstdint>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "backends/etcd/rpc/task.h"
#include "tenure/coordinator.h"
#include "tests/etcd_sim/scene.h"

namespace tenure::etcd {

// The names of the simulation. All locks and the semaphore begin with kLocksPrefix.
inline constexpr char kLocksPrefix[] = "l";
inline constexpr const char* kLockNames[] = {"la", "lb", "la/b"};
inline constexpr char kSemaphoreName[] = "ls";
inline constexpr char kElectionName[] = "e";

enum class Chore : std::uint8_t { kLock, kPermits, kSet, kLead, kAttempt, kAwait, kBreak, kCount };

// What all workers of a run share.
struct Workload {
  std::vector<Chore> chores;  // to draw from
  std::uint64_t locks = 1;    // how many of kLockNames are in use
  bool running = true;        // false: workers end after their present chore
  int busy = 0;               // the workers that have not ended
};

// Holds at most one grant at a time, so workers cannot deadlock.
class Worker {
 public:
  Worker(Scene& scene, Workload& workload, Loop& loop, Coordinator coordinator, std::string owner);
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  ~Worker() { --workload_.busy; }

  Task<> Run();

 private:
  Task<> Do(Chore chore);
  Task<> Lock();
  Task<> Reenter(SharedMutex mutex, LockOptions options, Revision token);
  Task<> TakePermits();
  Task<> LockSet();
  Task<> Lead();
  Task<> HandOver(Election election, Leadership& leadership);
  Task<> BeginAttempt();
  Task<> CarryOut(Attempt& attempt, absl::Duration retention);
  Task<> AwaitOutcome();
  Task<> Break();
  Task<> Unlock(LockGuard& guard);
  Task<> Linger();

  // Checks that a guard shows what etcd stored, after `since`.
  Auditor::Belief Examine(const LockGuard& guard, bool exclusive, Revision since);
  // Fails the test for an error that no fault explains.
  bool Succeeded(const absl::Status& status);
  bool Chance(double probability) { return scene_.world.Chance(probability); }
  absl::Duration SomeWait();
  absl::Duration SomeTimeout();
  std::stop_token SomeCancel();
  std::string SomeLock() { return kLockNames[scene_.world.RandomBelow(workload_.locks)]; }
  std::string SomeKey();

  Scene& scene_;
  Auditor& auditor_;
  Workload& workload_;
  Loop& loop_;
  Coordinator coordinator_;
  const std::string owner_;
  TimerHandle cancel_;
};

}  // namespace tenure::etcd

#endif  // TENURE_TESTS_ETCD_SIM_WORKER_H_
