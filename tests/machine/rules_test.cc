// The behaviour of a given machine version must never change, because members with different
// programs apply the same log. These tests compare the results of fixed logs with recorded hashes.
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "fixture.h"
#include "gtest/gtest.h"
#include "machine/codec.h"
#include "machine/snapshot/snapshot.h"
#include "machine/state_hash.h"
#include "snapshots.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

// Hashes of everything that a log produces.
struct Traces {
  std::uint64_t state = 0;      // StateHash() after each entry
  std::uint64_t replies = 0;    // replies and events
  std::uint64_t snapshots = 0;  // the records of snapshots, in any order
  std::uint64_t reads = 0;      // the replies to reads

  friend bool operator==(const Traces&, const Traces&) = default;
  friend void PrintTo(const Traces& outcome, std::ostream* out) {
    *out << std::hex << "{0x" << outcome.state << ", 0x" << outcome.replies << ", 0x"
         << outcome.snapshots << ", 0x" << outcome.reads << "}" << std::dec;
  }
};

// A genesis whose limits are low enough for a log to reach. The limits depend on the seed.
Genesis GenesisOf(int seed) {
  constexpr std::uint64_t kBudgets[] = {1, 3, 8, 1000};
  Genesis genesis = TightGenesis(kBudgets[seed % 4]);
  genesis.machine_version = seed % 2 == 0 ? 1 : 2;
  if (seed % 3 == 0) genesis.grants_from_ns = 2'000 * kMillisecond;
  Limits& limits = genesis.limits;
  if (seed % 5 == 1) {
    limits.locks_max = 4;
    limits.waiters_per_lock_max = 3;
    limits.elections_max = 1;
    limits.keys_max = 2;
  } else if (seed % 5 == 2) {
    limits.waits_per_session_max = 6;
    limits.locks_per_session_max = 7;
    limits.locks_at_once_max = 2;
    limits.changes_kept = 2;
    limits.observers_per_name_max = 2;
  } else if (seed % 5 == 3) {
    limits.key_bytes_max = 12;
    limits.sessions_max = 5;
    limits.permits_max = 4;
    limits.window = 100;
  }
  return genesis;
}

void AddReads(const Machine& machine, Revision after, StateHash& reads) {
  const auto add = [&](const Operation& read) { reads.AddBytes(EncodeReply(machine.Query(read))); };
  for (const char* name : {"lock0", "lock1", "lock2", "lock3", "sh0", "sh1", "sh2"}) {
    add(GetLock{name});
  }
  for (const char* name : {"vote0", "vote1"}) add(GetElection{name, after});
  for (const char* key : {"op0", "op1", "op2"}) add(GetOperation{"", key});
  add(ListLocks{"", 3});
  add(ListElections{"", 1});
  add(ListOperations{"", "", 2});
  add(ListSessions{0, 3});
  reads.Add(machine.lock_count());
  reads.Add(machine.election_count());
  reads.Add(machine.key_count());
  reads.Add(machine.HasBacklog());
}

Traces OutcomeOf(int seed) {
  std::vector<Applied> applied;
  std::vector<std::uint64_t> hashes;
  const Genesis genesis = GenesisOf(seed);
  const std::vector<Entry> log = RandomLog(seed, genesis, 1500, &applied, &hashes);
  Machine machine;
  EXPECT_OK(machine.Start(genesis, 0));
  StateHash state, replies, snapshots, reads;
  for (std::size_t i = 0; i < log.size(); ++i) {
    machine.Apply(log[i].stamp, log[i].commands);
    state.Add(machine.StateHash());
    for (const Reply& reply : applied[i].replies) replies.AddBytes(EncodeReply(reply));
    for (const SessionEvent& event : applied[i].events) replies.AddBytes(EncodeEvent(event));
    if (i % 3 == 0) AddReads(machine, i, reads);
    if (i % 7 != 0) continue;
    for (const std::string& record : SortedRecords(Snapshot(machine))) snapshots.AddBytes(record);
  }
  return {state.value(), replies.value(), snapshots.value(), reads.value()};
}

// If a code change alters these hashes, it needs a new machine version; do not just update them.
// Only the hash of reads, the last in each row, may change without one.
TEST(RulesTest, RandomLogsMatchRecordedHashes) {
  const std::map<int, Traces> expected = {
      {0, {0x66d3a00b353f4f3d, 0x68a0af8cd519b06c, 0x20306fbba1ce6f9c, 0x722dbcc6ff5e38d7}},
      {1, {0x65e2a3a9998f08c7, 0x3e874a67ff0ac227, 0xeafa3f640e4d3d99, 0xcd58977d1490fe0}},
      {2, {0xf62f18dad250b45, 0xa188d8d0ce1c8b0d, 0xb4ece41b3ba61435, 0xbd58d08d348a0994}},
      {3, {0x3701c5d87bc44262, 0x69ae36f7aaf17cd4, 0x6f680bc5c2ab10b8, 0x92f3a326cc5adc9c}},
      {4, {0x5a19c07497c47339, 0x7a9dd8b1ee044704, 0x61adb40245a72edc, 0xbf8dec7ae9022efe}},
      {5, {0x925017a41f711254, 0x8709d46934bafa6c, 0x462fcebf73c36bb8, 0x1148309c59ace86c}},
      {6, {0x9fffbafbd3915977, 0x779678299d1e62bf, 0x7f27673e63eac296, 0x67a8e77c05c137a2}},
      {7, {0xfaafe12226d90aa, 0x786b721653700523, 0xc0adfbe7ade22f88, 0x97d369e77df82824}},
      {8, {0xe3e6fdd629e458e, 0x46fc665d10e08f55, 0x69acc073f84a1c1a, 0x86fdec62be1aad34}},
      {9, {0xf3a0fefd45f183e0, 0x164cf700f3258352, 0x641de4015ac2a7ce, 0xc1eb6fe209de13a7}},
      {10, {0x8c1e85793c80254a, 0xf5056bc06083a9e5, 0x7c055facfadd4ba7, 0x801a5a125834e9e5}},
      {11, {0xbea4c2c2f3a064f5, 0x305b4f09165b9205, 0xca86a94319c1978, 0x3366a77f9963b27}},
  };
  for (const auto& [seed, outcome] : expected) EXPECT_EQ(OutcomeOf(seed), outcome) << seed;
}

// Members of different releases compare these hashes. A change would raise a false alarm.
TEST(RulesTest, ComparedHashesMatchRecordedOnes) {
  StateHash all;
  for (int seed = 0; seed < 4; ++seed) {
    Genesis genesis = GenesisOf(seed);
    genesis.machine_version = kComparableHashVersion;
    std::vector<Applied> applied;
    std::vector<std::uint64_t> hashes;
    RandomLog(seed, genesis, 500, &applied, &hashes);
    all.Add(hashes.back());
  }
  EXPECT_EQ(all.value(), 0x2b36cb91e38a885bu);
}

TEST(RulesTest, Version5StartsTheHashAnewAndLeavesTextsOut) {
  Machine machines[2];
  // The two refusals differ only in their texts, as those of two releases can.
  const auto agree_after_refusals = [&machines] {
    for (const SessionId i : {0, 1})
      machines[i].Apply(1, {{.session = 7 + i, .operation = RenewSession{}}});
    return machines[0].StateHash() == machines[1].StateHash();
  };
  for (Machine& machine : machines) ASSERT_OK(machine.Start({.machine_version = 4}, 0));
  EXPECT_FALSE(agree_after_refusals());
  for (Machine& machine : machines) machine.RaiseVersion(5);
  EXPECT_TRUE(agree_after_refusals());
}

TEST(RulesTest, Version5ShowsAtOnceThatAnotherLockIsHeld) {
  const auto hash_with = [](const std::string& lock) {
    Machine machine;
    EXPECT_OK(machine.Start({.machine_version = 4}, 0));
    Command command{.key = {1, 2}, .operation = OpenSession{1}};
    command.session =
        std::get<SessionOpened>(machine.Apply(1, {command}).replies[0].result).session;
    command.sequence = 1;
    command.operation = AcquireLock{lock};
    EXPECT_EQ(machine.Apply(2, {command}).replies[0].code, ReplyCode::kOk);
    machine.RaiseVersion(5);
    return machine.StateHash();
  };
  EXPECT_NE(hash_with("a"), hash_with("b"));
  EXPECT_EQ(hash_with("a"), 0x51fc753bd0218380u)
      << "members of different releases compare this value";
}

// Covers what the random logs lack: disaster recovery, raising the version, and quotas.
TEST(RulesTest, DisasterRecoveryVersionRaiseAndQuotaMatchRecordedHashes) {
  Machine machine;
  ASSERT_OK(machine.Start({.machine_version = 1}, 0));
  const Genesis next{.grants_from_ns = kMillisecond};
  ASSERT_OK(machine.StartRecovered(next, 1, /*remainder_offset=*/2));
  EXPECT_EQ(machine.StateHash(), 0x1950ddcc94c711d1u);

  machine.RaiseVersion(2);
  Command command{
      .machine_version = 2, .key = {1, 2}, .operation = OpenSession{1, "label", "client"}};
  command.session = std::get<SessionOpened>(machine.Apply(2, {command}).replies[0].result).session;
  command.sequence = 1;
  command.operation = SetQuota{{false, "client", 3, 4, 5, 6}};
  ASSERT_EQ(machine.Apply(3, {command}).replies[0].code, ReplyCode::kOk);
  ASSERT_OK(machine.StartRecovered(next, 4, /*remainder_offset=*/3));
  EXPECT_EQ(machine.StateHash(), 0xf2336278f7b49a8u);
}

TEST(RulesTest, ClusterTimeStartsAtTimestampOfFirstEntry) {
  Machine machine;
  ASSERT_OK(machine.Start({}, 5));
  EXPECT_EQ(machine.now_ns(), 5);
}

TEST(RulesTest, RaisingMachineVersionToCurrentVersionChangesNothing) {
  Machine machine;
  ASSERT_OK(machine.Start({}, 0));
  const std::uint64_t before = machine.StateHash();
  machine.RaiseVersion(machine.version());
  EXPECT_EQ(machine.StateHash(), before);
}

class RareCommandsTest : public MachineTest {};

// Covers what the random logs lack: re-entering a lock, and a Downgrade or Begin on a lock with a
// delay.
TEST_F(RareCommandsTest, ReentryDowngradeAndDelayMatchRecordedHashes) {
  Client a = Open();
  AcquireLock acquire{.name = "x", .delay_ns = kSecond, .owner = "me", .reentrant = true};
  const Revision token = Token(Execute(a.Next(acquire)));
  EXPECT_EQ(Token(Execute(a.Next(acquire))), token);
  Release(a, "x", token);
  Token(Execute(a.Next(Downgrade{"x", token})));
  acquire.name = "y";
  const Revision broken = Token(Execute(a.Next(acquire)));
  Execute(a.Next(BreakLock{.name = "y", .token = broken}));
  EXPECT_TRUE(Is<AttemptInProgress>(Execute(a.Next(Begin{.key = "k", .lock = "y"}))));
  StateHash snapshots;
  snapshots.AddBytes(Snapshot(machine));
  EXPECT_EQ(machine.StateHash(), 0x30e36941e112b6cdu);
  EXPECT_EQ(snapshots.value(), 0x9ebf99c06364e2f8u);
}

}  // namespace
}  // namespace tenure::machine
