// Tests that a snapshot can be taken at any time and encoded while the machine runs, that it
// restores an equal machine, and that the decoder refuses damaged snapshots.
#include "machine/snapshot/snapshot.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "allocations.h"
#include "fixture.h"
#include "machine/codec.h"
#include "snapshots.h"
#include "tenure/v1/snapshot.pb.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

void ExpectSame(const Applied& a, const Applied& b) {
  ASSERT_EQ(a.replies.size(), b.replies.size());
  for (std::size_t i = 0; i < a.replies.size(); ++i) {
    ASSERT_EQ(EncodeReply(a.replies[i]), EncodeReply(b.replies[i]));
  }
  ASSERT_EQ(a.events.size(), b.events.size());
  for (std::size_t i = 0; i < a.events.size(); ++i) {
    ASSERT_EQ(EncodeEvent(a.events[i]), EncodeEvent(b.events[i]));
  }
}

constexpr int kEntries = 1000;
constexpr int kRestoredEntries = testing::kSanitized ? 200 : kEntries;

// The seeds from 100 use the newest machine version, so their logs also observe prefixes.
Genesis LogGenesis(int seed) {
  Genesis genesis = TightGenesis(seed % 2 == 0 ? 1 : 3);
  if (seed >= 100) genesis.machine_version = kNewestMachineVersion;
  if (seed % 3 == 0) genesis.grants_from_ns = 2'000 * kMillisecond;
  return genesis;
}

class RandomSnapshotTest : public ::testing::TestWithParam<int> {};

// Takes a snapshot after every entry of a random log. The machine keeps running while the snapshot
// is encoded in chunks of random sizes. The restored machine must equal a reference machine, and
// give the same results for the next entries. The next snapshot is taken of the restored machine.
TEST_P(RandomSnapshotTest, RestoredMachineEqualsOriginalAfterEveryEntry) {
  const Genesis genesis = LogGenesis(GetParam());
  std::vector<Applied> applied;
  std::vector<std::uint64_t> hashes;
  const std::vector<Entry> log =
      RandomLog(GetParam(), genesis, kRestoredEntries, &applied, &hashes);
  std::mt19937 random(static_cast<std::uint32_t>(GetParam()));
  Machine original, machine;
  ASSERT_OK(original.Start(genesis, 0));
  ASSERT_OK(machine.Start(genesis, 0));
  int interleaved = 0;
  for (std::size_t i = 0; i + 1 < log.size(); ++i) {
    original.Apply(log[i].stamp, log[i].commands);
    machine.Apply(log[i].stamp, log[i].commands);
    const std::string expected = Snapshot(original);
    // Sometimes uses one chunk. Otherwise uses small chunks, with entries applied in between.
    const std::size_t most =
        random() % 8 == 0 ? 1'000'000 : 1 + expected.size() / (1 + random() % 20);
    std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
    std::size_t ahead = i + 1;
    std::string bytes, chunk;
    while (reader->Next(1 + random() % most, &chunk)) {
      bytes += chunk;
      for (std::uint32_t n = random() % 3; n > 0 && ahead < log.size(); --n, ++ahead) {
        machine.Apply(log[ahead].stamp, log[ahead].commands);
        ASSERT_EQ(machine.StateHash(), hashes[ahead]) << "the snapshot changed the machine";
        ++interleaved;
      }
    }
    reader = nullptr;
    absl::StatusOr<Machine> restored = Restore(bytes, 1 + random() % 3000);
    ASSERT_OK(restored) << restored.status() << " entry " << i;
    ASSERT_EQ(restored->StateHash(), hashes[i]);
    ASSERT_EQ(restored->key_bytes_due(), original.key_bytes_due()) << "entry " << i;
    ASSERT_TRUE(Snapshot(*restored) == expected) << "entry " << i;
    const std::size_t last = i % 100 == 0 ? log.size() : std::min(log.size(), i + 5);
    for (std::size_t k = i + 1; k < last; ++k) {
      ExpectSame(restored->Apply(log[k].stamp, log[k].commands), applied[k]);
      ASSERT_EQ(restored->StateHash(), hashes[k]) << "entry " << k << " after a snapshot at " << i;
      ASSERT_FALSE(HasFatalFailure());
    }
    machine = *Restore(bytes);
  }
  EXPECT_GT(interleaved, kRestoredEntries);
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomSnapshotTest, ::testing::Values(1, 100));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, RandomSnapshotTest, ::testing::Values(2, 3, 4, 5, 6, 101, 102));

TEST(SnapshotCoverageTest, RandomLogsCoverAllResultAndEventTypes) {
  std::set<std::size_t> results, event_types;
  bool shared = false, seated = false;
  // Uses many seeds, so that the logs cover everything with any compiler.
  for (int seed = 1; seed < 25; ++seed) {
    std::vector<Applied> applied;
    std::vector<std::uint64_t> hashes;
    RandomLog(seed, LogGenesis(seed), kEntries, &applied, &hashes);
    for (const Applied& one : applied) {
      for (const Reply& reply : one.replies) {
        results.insert(reply.result.index());
        const auto* granted = std::get_if<LockGranted>(&reply.result);
        shared |= granted != nullptr && granted->fence != 0;
        seated |= granted != nullptr && granted->seat != 0;
      }
      for (const SessionEvent& event : one.events) event_types.insert(event.body.index());
    }
  }
  EXPECT_TRUE(shared);
  EXPECT_TRUE(seated);
  EXPECT_EQ(event_types.size(), std::variant_size_v<EventBody::variant>);
  // Every result type up to LockBroken must have occurred. That range includes no results of reads,
  // which never enter the log.
  Reply broken;
  broken.result = LockBroken{};
  for (std::size_t kind = 0; kind <= broken.result.index(); ++kind) {
    EXPECT_EQ(results.count(kind), 1u) << "no result of kind " << kind;
  }
}

class SnapshotTest : public MachineTest {
 protected:
  // Creates live and ended sessions, events, waits with and without deadlines, and kept replies.
  void Fill() {
    Client holder = Open(10, "holder"), waiter = Open(20, "waiter"), doomed = Open(5, "doomed");
    Acquire(holder, "a", 0, "value");
    Acquire(waiter, "a", kWaitForever, "w");
    Acquire(waiter, "a", 3 * kSecond);
    Acquire(doomed, "b");
    Acquire(waiter, "b", kWaitForever);
    Acquire(holder, "b", 0);
    Client closed = Open(10);
    Acquire(closed, "c");
    Close(closed);
    Advance(6);
  }
  void AcquireMany(int count) {
    Client client = Open(60);
    for (int i = 0; i < count; ++i) {
      client.acknowledged_through = client.last;
      machine.Apply(now, {client.Next(AcquireLock{"lock" + std::to_string(i), 0, "v"})});
    }
  }
};

TEST_F(SnapshotTest, UnstartedMachineIsRestoredAsUnstarted) {
  machine = Machine();
  absl::StatusOr<Machine> restored = Restore(Snapshot(machine));
  ASSERT_OK(restored);
  EXPECT_OK(restored->Start({}, 0));
}

TEST_F(SnapshotTest, SecondSnapshotIsRefusedUntilFirstIsFinishedOrDropped) {
  Fill();
  std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
  EXPECT_EQ(machine.Freeze(), nullptr);
  std::string chunk;
  ASSERT_TRUE(reader->Next(10, &chunk));
  Advance(1);
  reader = nullptr;
  Advance(20);
  const std::string whole = Snapshot(machine);
  ASSERT_OK(Restore(whole));
  EXPECT_EQ(Restore(whole)->StateHash(), machine.StateHash());
  // A finished encoder does not block the next snapshot.
  reader = machine.Freeze();
  EXPECT_EQ(ReadAll(*reader), whole);
  EXPECT_FALSE(reader->Next(10, &chunk));
  EXPECT_NE(machine.Freeze(), nullptr);
}

TEST_F(SnapshotTest, EncoderReportsAbortedAfterMachineIsDestroyed) {
  Fill();
  std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
  std::string chunk;
  ASSERT_TRUE(reader->Next(10, &chunk));
  Machine moved = std::move(machine);
  EXPECT_TRUE(reader->Next(10, &chunk)) << "the encoder survives a move of its machine";
  moved = Machine();
  EXPECT_FALSE(reader->Next(10, &chunk));
  EXPECT_TRUE(chunk.empty());
  EXPECT_EQ(reader->status().code(), absl::StatusCode::kAborted);
}

TEST_F(SnapshotTest, TruncatedSnapshotIsRefused) {
  Fill();
  const std::string whole = Snapshot(machine);
  ASSERT_OK(Restore(whole, 1));
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const absl::Status status = Restore(whole.substr(0, size)).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss) << size << ": " << status;
  }
  EXPECT_EQ(Restore(whole + "x").status().code(), absl::StatusCode::kDataLoss);
  EXPECT_FALSE(Restore(whole + whole).ok());
}

TEST_F(SnapshotTest, FlippedBitInAnyByteIsDetected) {
  Fill();
  const std::string whole = Snapshot(machine);
  for (std::size_t i = 0; i < whole.size(); ++i) {
    std::string bytes = whole;
    bytes[i] = static_cast<char>(bytes[i] ^ (1 << i % 8));
    const absl::StatusOr<Machine> restored = Restore(bytes);
    EXPECT_FALSE(restored.ok()) << "byte " << i;
  }
}

// The test duplicates, removes or edits records, and then computes a valid trailer. So the decoder
// must find the damage by its consistency checks, not by the trailer's hash.
TEST_F(SnapshotTest, InconsistentRecordsAreRefused) {
  Fill();
  v1::Snapshot whole;
  ASSERT_TRUE(whole.ParseFromString(Snapshot(machine)));
  whole.mutable_records()->RemoveLast();
  const auto restore = [](const v1::Snapshot& records) {
    return Restore(WithTrailer(records)).status();
  };
  ASSERT_OK(restore(whole));
  int refused = 0;
  for (int i = 0; i < whole.records_size(); ++i) {
    v1::Snapshot twice = whole;
    *twice.add_records() = whole.records(i);
    EXPECT_EQ(restore(twice).code(), absl::StatusCode::kDataLoss) << "record " << i << " twice";
    v1::Snapshot without = whole;
    without.mutable_records()->DeleteSubrange(i, 1);
    refused += !restore(without).ok();
  }
  EXPECT_GT(refused, 4) << "records that others refer to must be present";
  v1::Snapshot newer = whole;
  newer.mutable_records(0)->mutable_header()->set_machine_version(kNewestMachineVersion + 1);
  EXPECT_EQ(restore(newer).code(), absl::StatusCode::kUnimplemented);
  v1::Snapshot unusable = whole;
  v1::Limits& limits = *unusable.mutable_records(0)->mutable_header()->mutable_limits();
  limits.set_ttl_min_ns(limits.ttl_max_ns() + 1);
  EXPECT_EQ(restore(unusable).code(), absl::StatusCode::kDataLoss);
  v1::Snapshot unknown = whole;
  unknown.mutable_records(1)
      ->GetReflection()
      ->MutableUnknownFields(unknown.mutable_records(1))
      ->AddVarint(99, 1);
  EXPECT_EQ(restore(unknown).code(), absl::StatusCode::kUnimplemented);
}

TEST_F(SnapshotTest, RaisedMachineVersionChangesHashAndOnlyNewerDecoderRestoresIt) {
  Client client = Open();
  Command acquire = client.Next(AcquireLock{"a", 0, ""});
  acquire.machine_version = kNewestMachineVersion + 1;
  EXPECT_EQ(Execute(acquire).code, ReplyCode::kVersion);
  const std::uint64_t before = machine.StateHash();
  machine.RaiseVersion(kNewestMachineVersion + 1);
  const std::uint64_t raised = machine.StateHash();
  EXPECT_NE(raised, before);
  machine.RaiseVersion(kMachineVersion);
  EXPECT_EQ(machine.version(), kNewestMachineVersion + 1) << "the version never decreases";
  EXPECT_EQ(machine.StateHash(), raised);
  EXPECT_EQ(Execute(acquire).code, ReplyCode::kOk);
  const std::string bytes = Snapshot(machine);
  EXPECT_EQ(Restore(bytes).status().code(), absl::StatusCode::kUnimplemented);
  SnapshotDecoder newer(kNewestMachineVersion + 1);
  ASSERT_OK(newer.Add(bytes));
  const absl::StatusOr<Machine> restored = newer.Finish();
  ASSERT_OK(restored);
  EXPECT_EQ(restored->version(), kNewestMachineVersion + 1);
  EXPECT_EQ(restored->StateHash(), machine.StateHash());
}

TEST_F(SnapshotTest, CommandsExecutedAfterSnapshotBeganAreNotInSnapshot) {
  Client a = Open(60), b = Open(60);
  AcquireLock again{"x", 0, ""};
  again.owner = "me";
  again.reentrant = true;
  const Revision held = Token(Execute(a.Next(again)));
  const Revision term = Token(Execute(a.Next(Campaign{"e", 0})));
  Begin begin{"", "k", "f", kWaitForever, 10 * kSecond, 0};
  const Revision attempt = Attempt(Execute(a.Next(begin)));
  begin.retention_ns = 20 * kSecond;
  begin.wait_ns = kWaitForever;
  const auto execute_during_snapshot = [this](Client& client, const Operation& operation) {
    const std::string before = Snapshot(machine);
    const auto encoder = machine.Freeze();
    const Reply reply = Execute(client.Next(operation));
    EXPECT_EQ(reply.code, ReplyCode::kOk) << reply.message;
    absl::StatusOr<Machine> restored = Restore(ReadAll(*encoder));
    ASSERT_OK(restored);
    EXPECT_TRUE(Snapshot(*restored) == before) << "operation " << operation.index();
  };
  execute_during_snapshot(a, again);
  execute_during_snapshot(a, ReleaseLock{"x", held});
  execute_during_snapshot(b, begin);
  execute_during_snapshot(a, Checkpoint{"", "k", attempt, "point"});
  execute_during_snapshot(a, Extend{"", "k", attempt, kSecond});
  execute_during_snapshot(a, Proclaim{"e", term, "new"});
  execute_during_snapshot(b, Observe{ObjectKind::kLock, "x", 0});
  execute_during_snapshot(a, Downgrade{"x", held});
  execute_during_snapshot(b, AcquireLock{"x", kWaitForever, ""});
  execute_during_snapshot(a, ReleaseLock{"x", held});
  execute_during_snapshot(a, FinishAttempt{"", "k", attempt, Outcome::kCompleted, "response"});
  execute_during_snapshot(a, Resign{"e", term});
}

TEST_F(SnapshotTest, X2_HugeLengthFieldAllocatesLittleMemory) {
  for (const std::string& head :
       {std::string("\x0a\xff\xff\xff\x1f", 5), std::string("\x0a\xff\xff\xff\xff\x0f", 6),
        std::string("\x0a\xff\xff\xff\xff\xff\xff\x7f", 8)}) {
    SnapshotDecoder writer;
    const std::uint64_t before = AllocatedBytes();
    absl::Status status = writer.Add(head);
    for (int i = 0; i < 100 && status.ok(); ++i) status = writer.Add("some more bytes");
    EXPECT_LT(AllocatedBytes() - before, 50'000u);
    EXPECT_FALSE(writer.Finish().ok());
  }
}

TEST_F(SnapshotTest, RandomlyMutatedSnapshotIsRefusedWithoutCrash) {
  Fill();
  const std::string whole = Snapshot(machine);
  std::mt19937 random(7);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = whole;
    for (std::uint32_t n = 1 + random() % 3; n > 0; --n) {
      const std::size_t at = random() % bytes.size();
      if (random() % 2 == 0) {
        bytes[at] = static_cast<char>(random());
      } else {
        bytes.erase(at, random() % 8);
      }
    }
    EXPECT_EQ(Restore(bytes).ok(), bytes == whole);
  }
}

// Counts allocations as a measure of work, because copying or encoding an object allocates.
// Costs are measured only without sanitizers.
TEST_F(SnapshotTest, StartingSnapshotAndEncodingChunkCostTheSameForAnyStateSize_NoSanitizer) {
  struct Cost {
    std::uint64_t freeze, next, apply;
  };
  const auto measure = [this](int locks) {
    Start();
    AcquireMany(locks);
    Client other = Open(60);
    // Warms up, so that one-time allocations are not counted.
    Snapshot(machine);
    Cost cost{};
    std::uint64_t before = Allocations();
    const std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
    cost.freeze = Allocations() - before;
    std::string chunk;
    for (int i = 0; i < 50; ++i) {
      other.acknowledged_through = other.last;
      const Command command = other.Next(AcquireLock{"lock" + std::to_string(i), 0, ""});
      before = Allocations();
      machine.Apply(now, {command});
      cost.apply = std::max<std::uint64_t>(cost.apply, Allocations() - before);
      before = Allocations();
      EXPECT_TRUE(reader->Next(64, &chunk));
      cost.next = std::max<std::uint64_t>(cost.next, Allocations() - before);
    }
    return cost;
  };
  const Cost small = measure(200), large = measure(100'000);
  EXPECT_EQ(large.freeze, small.freeze);
  EXPECT_LE(large.next, small.next + 4);
  EXPECT_LE(large.apply, small.apply + 4);
  EXPECT_LT(large.freeze, 100u);
  RecordProperty("allocations_to_freeze", static_cast<int>(large.freeze));
}

TEST_F(SnapshotTest, DestroyingEarlierEncoderDoesNotEndSnapshotInProgress) {
  for (const bool finished : {true, false}) {
    auto frozen = std::make_unique<Machine>();
    auto earlier = frozen->Freeze();
    if (finished) {
      ReadAll(*earlier);
    } else {
      frozen = nullptr;  // the next machine may get the same address
      frozen = std::make_unique<Machine>();
    }
    const auto present = frozen->Freeze();
    ASSERT_NE(present, nullptr);
    earlier = nullptr;
    EXPECT_EQ(frozen->Freeze(), nullptr) << finished;
  }
}

TEST_F(SnapshotTest, SecondFinishOfDecoderFails) {
  SnapshotDecoder decoder;
  ASSERT_OK(decoder.Add(Snapshot(machine)));
  EXPECT_OK(decoder.Finish());
  EXPECT_EQ(decoder.Finish().status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(SnapshotTest, OutcomeRestoredFromSnapshotExpiresOnTime) {
  Client a = Open(60);
  const Revision token = Attempt(Execute(a.Next(Begin{.key = "k", .retention_ns = 2 * kSecond})));
  Execute(a.Next(FinishAttempt{"", "k", token}));
  machine = Restore(Snapshot(machine)).value();
  Advance(1);
  EXPECT_EQ(machine.key_count(), 1u);
  Advance(1);
  EXPECT_EQ(machine.key_count(), 0u);
}

TEST_F(SnapshotTest, DeletingLockDuringEncodingDoesNotDropWaitsOfNextLockFromSnapshot) {
  Client a = Open(), b = Open();
  for (int i = 0; i < 2; ++i) Acquire(a, "y", kWaitForever);
  for (int i = 0; i < 2; ++i) Acquire(b, "x", kWaitForever);
  const std::string before = Snapshot(machine);
  for (std::size_t cut = 1; cut < before.size(); cut += 5) {
    machine = Restore(before).value();
    const auto encoder = machine.Freeze();
    std::string first;
    encoder->Next(cut, &first);
    Close(b);
    machine = Restore(first + ReadAll(*encoder)).value();
    ASSERT_TRUE(Snapshot(machine) == before) << cut;
  }
}

// ApplyFrozen() applies a log entry while a snapshot is being encoded, and checks that the snapshot
// still has the state from before the entry. The test's parameter is the percentage of the snapshot
// that is encoded before the entry.
class FrozenTest : public MachineTest, public ::testing::WithParamInterface<std::size_t> {
 protected:
  std::vector<Reply> ApplyFrozen(const std::vector<Command>& commands) {
    const std::string before = Snapshot(machine);
    const auto encoder = machine.Freeze();
    std::string first;
    encoder->Next(1 + before.size() * GetParam() / 100, &first);
    std::vector<Reply> replies = Apply(commands);
    absl::StatusOr<Machine> restored = Restore(first + ReadAll(*encoder));
    ++entries_;
    EXPECT_OK(restored) << "entry " << entries_ << ": " << restored.status();
    if (restored.ok()) {
      EXPECT_TRUE(Snapshot(*restored) == before) << "entry " << entries_;
    }
    return replies;
  }
  Reply ExecuteFrozen(const Command& command) {
    Reply reply = ApplyFrozen({command}).at(0);
    EXPECT_EQ(reply.code, ReplyCode::kOk) << reply.message;
    return reply;
  }
  Observe NextChange() const { return {ObjectKind::kLock, "x", machine.revision()}; }

  int entries_ = 0;
};

TEST_P(FrozenTest, ChangesToIdempotencyKeyDuringEncodingAreNotInSnapshot) {
  Client a = Open(60), b = Open(60);
  Begin begin{"", "k", "f", kSecond, 2 * kSecond, kWaitForever, "x"};
  Revision token = Attempt(ExecuteFrozen(a.Next(begin)));
  begin.retention_ns += kSecond;
  ExecuteFrozen(b.Next(begin));
  ExecuteFrozen(b.Next(CancelWait{b.last}));
  now += kSecond;
  ApplyFrozen({});
  ExecuteFrozen(a.Next(FinishAttempt{"", "k", token, Outcome::kAbandoned}));
  begin.retention_ns += kSecond;
  token = Attempt(ExecuteFrozen(a.Next(begin)));
  ExecuteFrozen(a.Next(FinishAttempt{"", "k", token}));
  ExecuteFrozen(a.Next(Forget{"", "k"}));
  token = Attempt(ExecuteFrozen(a.Next(begin)));
  ExecuteFrozen(a.Next(FinishAttempt{"", "k", token}));
  now += begin.retention_ns;
  ApplyFrozen({});
  EXPECT_EQ(machine.key_count(), 0u);
}

TEST_P(FrozenTest, ChangesToObservedLockDuringEncodingAreNotInSnapshot) {
  Client a = Open(60), b = Open(60);
  for (const AcquireLock& acquire : {AcquireLock{"x"}, AcquireLock{"x", 0, "", LockMode::kShared},
                                     AcquireLock{"x", 0, "", LockMode::kPermits, 1, 2}}) {
    for (const bool watched : {true, false}) {
      if (watched) ExecuteFrozen(b.Next(NextChange()));
      const Revision token = Token(ExecuteFrozen(a.Next(acquire)));
      ExecuteFrozen(a.Next(ReleaseLock{"x", token}));
    }
  }
  b.events_seen_through = machine.revision();
  ExecuteFrozen(b.Next(NextChange()));
  ExecuteFrozen(b.Next(CancelWait{b.last}));
  for (int i = 0; i < 40; ++i) Execute(b.Next(NextChange()));
  ExecuteFrozen(a.Next(AcquireLock{"x"}));
  ASSERT_TRUE(machine.HasBacklog());
  ApplyFrozen({});
}

TEST_P(FrozenTest, SessionsAndWaitsCreatedDuringEncodingAreNotInSnapshot) {
  Start({.grants_from_ns = kSecond});
  Client a = Open(60), b{.key = {1, 1}};
  b.session = Session(ExecuteFrozen(b.Unsequenced(OpenSession{60 * kSecond})));
  ExecuteFrozen(b.Next(NextChange()));
  ExecuteFrozen(a.Next(AcquireLock{"x", kWaitForever}));
  now += kSecond;
  ApplyFrozen({});
  ExecuteFrozen(b.Next(AcquireAll{{{"x"}, {"y"}}, kWaitForever}));
  ExecuteFrozen(b.Next(CancelWait{b.last}));
}

INSTANTIATE_TEST_SUITE_P(Percent, FrozenTest, ::testing::Values(0u, 50u, 90u));

}  // namespace
}  // namespace tenure::machine
