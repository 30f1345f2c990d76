// The memory of a million locks, and the steps of their clean-up. bench/instructions counts the
// costs in time.
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/core.h"
#include "tests/support/heap_bytes.h"

namespace tenure::machine {
namespace {

using CostTest = MachineTest;

TEST_F(CostTest, MillionLocksTakeAtMost300BytesEachAndAreFreedInBoundedSteps) {
  constexpr int kSessions = 100;
  constexpr int kLocks = 1'000'000;
  std::vector<Client> clients;
  for (int i = 0; i < kSessions; ++i) clients.push_back(Open(60));
  const std::int64_t before = for_testing::HeapBytes();
  for (int i = 0; i < kLocks; ++i) {
    Client& client = clients[static_cast<std::size_t>(i % kSessions)];
    client.acknowledged_through = client.last;
    // The names have 24 bytes, and arrive in unsorted order.
    char name[32];
    std::snprintf(name, sizeof(name), "tenants/%016x", static_cast<unsigned>(i) * 2654435761u);
    machine.Apply(now, {client.Next(AcquireLock{name, 0, ""})});
  }
  ASSERT_EQ(machine.lock_count(), static_cast<std::uint64_t>(kLocks));
  EXPECT_LE((for_testing::HeapBytes() - before) / kLocks, 300);

  now += 60 * kSecond;
  for (int entries = 0; entries < 50; ++entries) {
    const std::uint64_t held = machine.lock_count();
    machine.Apply(now, {});
    EXPECT_LE(held - machine.lock_count(), 1000u);
  }
  EXPECT_LT(machine.lock_count(), static_cast<std::uint64_t>(kLocks));
}

TEST_F(CostTest, MillionReservationsTakeAtMost800BytesEachAndExpireInBoundedSteps) {
  constexpr int kLocks = 1'000'000;
  Start({.machine_version = kReservationsVersion});
  Client client = Open(60);
  const auto run = [&](Operation operation) {
    client.acknowledged_through = client.last;
    Command command = client.Next(std::move(operation));
    command.machine_version = kReservationsVersion;
    return machine.Apply(now, {command}).replies[0];
  };
  run(SetHistory{{.bytes_max = 0}});
  const std::int64_t before = for_testing::HeapBytes();
  const std::string id(32, 'i');
  for (int i = 0; i < kLocks; ++i) {
    const std::string name = absl::StrCat("seats/", i);
    const Revision token = Token(run(AcquireLock{name}));
    run(ReserveLocks{{name}, token, id, 30 * kSecond});
    run(ReleaseLock{name, token});
  }
  ASSERT_EQ(machine.lock_count(), static_cast<std::uint64_t>(kLocks));
  EXPECT_LE((for_testing::HeapBytes() - before) / kLocks, 800);

  now += 30 * kSecond;
  do {
    const std::uint64_t reserved = machine.lock_count();
    machine.Apply(now, {});
    ASSERT_LE(reserved - machine.lock_count(), 1000u);
  } while (machine.HasBacklog());
  EXPECT_EQ(machine.lock_count(), 0u);
}

}  // namespace
}  // namespace tenure::machine
