// Random tests in which a few sessions end with hundreds of holds and waits, more than one command
// or one log entry can clean up.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"

namespace tenure::machine {
namespace {

class CrowdTest : public MachineTest, public ::testing::WithParamInterface<int> {
 protected:
  CrowdTest() : random_(static_cast<std::uint32_t>(GetParam())) {}

  std::uint64_t Below(std::uint64_t n) { return random_() % n; }

  // Returns a random request for `name`. "a" and "b" are locks, "c" is a semaphore.
  Operation Draw(const std::string& name) {
    const std::int64_t wait_ns =
        Below(3) == 0 ? static_cast<std::int64_t>(Below(9)) * kSecond : kWaitForever;
    if (name != "c" && Below(6) == 0) {
      Begin begin{"", absl::StrCat("k", Below(3)), "f", kWaitForever, 100 * kSecond, wait_ns};
      if (Below(2) == 0) begin.deadline_ns = static_cast<std::int64_t>(1 + Below(5)) * kSecond;
      begin.lock = name;
      return begin;
    }
    AcquireLock acquire{name, wait_ns, ""};
    acquire.owner = absl::StrCat("o", Below(100));
    acquire.mode = Below(3) == 0 ? LockMode::kExclusive : LockMode::kShared;
    if (name == "c") {
      acquire.mode = LockMode::kPermits;
      acquire.permits = 1 + Below(3);
      acquire.total = 50;
    } else if (acquire.mode == LockMode::kExclusive && Below(5) == 0) {
      acquire.delay_ns = static_cast<std::int64_t>(Below(3)) * kSecond;
    }
    return acquire;
  }

  void ExpectChangesInOrder(const std::string& name) {
    const Reply reply = Execute(watcher_.Next(Observe{ObjectKind::kLock, name, 0}));
    ASSERT_TRUE(Is<Observed>(reply)) << reply.message;
    const std::vector<Change>& changes = std::get<Observed>(reply.result).changes;
    for (std::size_t i = 1; i < changes.size(); ++i) {
      ASSERT_LT(changes[i - 1].revision, changes[i].revision) << name;
    }
  }

  // Once clean-up is finished, a lock may have a waiter only if a holder or a lock delay blocks the
  // first waiter.
  void ExpectFirstWaiterIsBlocked(const std::string& name) {
    const LockDescription lock = GetLockState(name);
    if (lock.waiters.empty() || lock.delay != 0) return;
    const LockWaiter& first = lock.waiters[0];
    const bool alone = lock.holder.session != 0 && lock.shares == 0;
    switch (first.mode) {
      case LockMode::kExclusive:
        EXPECT_NE(lock.holder.session, 0u) << name;
        break;
      case LockMode::kShared:
        EXPECT_TRUE(alone) << name;
        break;
      case LockMode::kPermits:
        EXPECT_GT(lock.permits + first.permits, lock.total) << name;
        break;
    }
  }

  void FinishCleanUp() {
    for (int i = 0; i < 10'000 && machine.HasBacklog(); ++i) Apply({});
    ASSERT_FALSE(machine.HasBacklog());
  }

  std::mt19937 random_;
  Client watcher_;
};

TEST_P(CrowdTest, RandomCleanupOfBusySessionsKeepsChangeOrderServesWaitersAndLeaksNothing) {
  const std::vector<std::string> names = {"a", "b", "c"};
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1 + Below(6);
  genesis.limits.changes_kept = 100'000;
  Start(genesis);
  watcher_ = Open(60);
  for (const std::string& name : names) Execute(watcher_.Next(Observe{ObjectKind::kLock, name, 0}));
  std::vector<Client> clients;
  for (int round = 0; round < 12 && !HasFailure(); ++round) {
    while (clients.size() < 4) clients.push_back(Open(static_cast<double>(3 + Below(40))));
    for (std::uint64_t i = Below(300); i > 0; --i) {
      Client& client = clients[Below(clients.size())];
      Execute(client.Next(Below(8) == 0 ? Operation(CancelWait{1 + Below(client.last + 1)})
                                        : Draw(names[Below(names.size())])));
    }
    if (Below(2) == 0) Advance(static_cast<double>(Below(8)));
    const std::size_t ends = Below(clients.size());
    if (Below(2) == 0) Close(clients[ends]);
    std::erase_if(clients, [this](Client& client) { return !Is<SessionRenewed>(Renew(client)); });
    Renew(watcher_);
    // A new request arrives before the dead sessions are cleaned up.
    if (!clients.empty()) Execute(clients[0].Next(Draw(names[Below(names.size())])));
    for (const std::string& name : names) ExpectChangesInOrder(name);
    if (Below(2) == 0) continue;
    FinishCleanUp();
    for (const std::string& name : names) ExpectFirstWaiterIsBlocked(name);
  }
  Advance(100);
  FinishCleanUp();
  for (int i = 0; i < 3; ++i) {  // lets time pass until the idempotency keys have expired
    Advance(101);
    FinishCleanUp();
  }
  EXPECT_EQ(machine.session_count(), 0u);
  EXPECT_EQ(machine.lock_count(), 0u);
  EXPECT_EQ(machine.key_count(), 0u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, CrowdTest, ::testing::Range(1, 41));

}  // namespace
}  // namespace tenure::machine
