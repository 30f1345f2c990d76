// A test fixture that acquires the lock "x" in each mode.
#ifndef TENURE_TESTS_MACHINE_SHARES_FIXTURE_H_
#define TENURE_TESTS_MACHINE_SHARES_FIXTURE_H_

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "fixture.h"
#include "gmock/gmock.h"

namespace tenure::machine {

class SharesTest : public MachineTest {
 protected:
  static AcquireLock Make(LockMode mode, std::int64_t wait_ns, std::uint64_t permits = 0,
                          std::uint64_t total = 0) {
    AcquireLock acquire{"x", wait_ns, ""};
    acquire.mode = mode;
    acquire.permits = permits;
    acquire.total = total;
    return acquire;
  }
  Reply Share(Client& client, std::int64_t wait_ns = kWaitForever, const std::string& owner = "") {
    AcquireLock acquire = Make(LockMode::kShared, wait_ns);
    acquire.owner = owner;
    return Execute(client.Next(acquire));
  }
  Reply Lock(Client& client, std::int64_t wait_ns = kWaitForever, const std::string& owner = "") {
    AcquireLock acquire = Make(LockMode::kExclusive, wait_ns);
    acquire.owner = owner;
    return Execute(client.Next(acquire));
  }
  Reply AcquirePermits(Client& client, std::uint64_t permits, std::uint64_t total,
                       std::int64_t wait_ns = kWaitForever) {
    return Execute(client.Next(Make(LockMode::kPermits, wait_ns, permits, total)));
  }
  Reply Delayed(Client& client, std::int64_t delay_ns, std::int64_t wait_ns = kWaitForever) {
    AcquireLock acquire = Make(LockMode::kExclusive, wait_ns);
    acquire.delay_ns = delay_ns;
    return Execute(client.Next(acquire));
  }
  Reply Break(Client& client, Revision token, ObjectKind kind = ObjectKind::kLock) {
    return Execute(client.Next(BreakLock{kind, "", "x", token, "stuck"}));
  }
  static LockGranted GrantOf(const Reply& reply) {
    EXPECT_TRUE(Is<LockGranted>(reply)) << reply.message;
    return Is<LockGranted>(reply) ? std::get<LockGranted>(reply.result) : LockGranted{};
  }
};

}  // namespace tenure::machine

#endif  // TENURE_TESTS_MACHINE_SHARES_FIXTURE_H_
