// Uses three replicas from several threads, for sanitizer.sh.
//
//   threads DIRECTORY none|counter|status|callback      the last word plants a race
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "tenure/elector.h"
#include "tenure/kept_locks.h"
#include "tenure/replica.h"
#include "tenure/work_group.h"

namespace {

template <typename T>
T Checked(absl::StatusOr<T> result) {
  if (result.ok()) return *std::move(result);
  std::cerr << result.status() << "\n";
  std::abort();
}

void Work(const tenure::Coordinator& coordinator, const tenure::KeptLocks& kept, int& counter) {
  for (int i = 0; i < 30; ++i) {
    kept.Keep(Checked(kept.Lock("accounts/with-a-long-name")));
    const auto pay = [](tenure::Attempt&) -> absl::StatusOr<std::string> {
      return absl::NotFoundError("there is no such card");
    };
    coordinator.idempotency("pay").Execute(std::to_string(i), "", pay).IgnoreError();
    const tenure::LockGuard guard = Checked(coordinator.mutex("counter").Lock());
    coordinator.mutex("counter").TryLock().IgnoreError();
    ++counter;
  }
}

// Two threads write without an order: a relaxed flag gives none.
void Race(const tenure::Coordinator& coordinator, const std::string& kind) {
  int counter = 0;
  absl::Status status;
  std::atomic<int> step = 0;
  const auto write = [&](int turn) {
    while (step.load(std::memory_order_relaxed) < turn) std::this_thread::yield();
    kind == "status" ? void(status = absl::UnknownError("written")) : void(++counter);
    step.fetch_add(1, std::memory_order_relaxed);
  };
  const std::jthread other([&] {
    if (kind != "callback") return write(0);
    coordinator.mutex("race").Lock({}, [&](const auto&) { write(0); });
  });
  write(1);
}

}  // namespace

int main(int /*argc*/, char** argv) {
  const std::string directory = argv[1], race = argv[2];
  std::vector<tenure::Replica> replicas;
  for (const char* const id : {"a", "b", "c"})
    replicas.push_back(Checked(tenure::StartReplica(
        {.member = {.id = id, .data = directory + "/" + id, .assert_new = true}})));
  const tenure::Coordinator coordinator = replicas[0].coordinator();
  if (race != "none") Race(coordinator, race);
  int counter = 0;
  {
    const tenure::KeptLocks kept(coordinator);
    const tenure::Elector elector(coordinator, "job", {.on_leader = [](const auto&) {}});
    const std::jthread group([&](const std::stop_token& stop) {
      tenure::WorkGroup(coordinator, "orders")
          .Run({.partitions = 4, .cancel = stop},
               [](const tenure::Partition& partition) {
                 partition.Fail(absl::ResourceExhaustedError("this is logged"));
               })
          .IgnoreError();
    });
    const auto work = [&] { Work(coordinator, kept, counter); };
    const std::jthread one(work), two(work);
  }
  for (tenure::Replica& replica : replicas) replica.Shutdown(absl::Seconds(2)).IgnoreError();
  return counter == 60 ? 0 : 1;
}
