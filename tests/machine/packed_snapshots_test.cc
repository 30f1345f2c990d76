// Snapshots of a state machine with packed keys, and the memory that they share with it.
#include <gmock/gmock.h>

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "allocations.h"
#include "keys_fixture.h"
#include "snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class PackedSnapshotTest : public ManyKeysTest {
 protected:
  static constexpr int kKeys = 2000;

  // Replays, packs, unpacks, forgets or creates one of `count` keys, or lets some expire.
  void ChangeAKey(std::mt19937& random, int count) {
    const std::string key = Numbered(static_cast<int>(random() % count));
    const OperationDescription seen = Describe(key);
    const auto what = random() % 8;
    if (seen.holder.session != 0) {
      Finish(key, seen.holder.token, static_cast<Outcome>(what % 3));
    } else if (what == 0) {
      Advance(0.05);
    } else if (what == 1) {
      Send(worker_, Forget{"pay", key});
    } else if (what == 2) {
      Send(worker_, AwaitOperation{"pay", key, kSecond / 10});
    } else {
      Begin begin = Ask(key);
      begin.retention_ns = static_cast<std::int64_t>(1 + random() % 200) * kSecond / 10;
      Send(worker_, begin);
    }
  }
  static Machine RestoreInPlaceOf(const Machine& replaced, const std::string& bytes) {
    SnapshotDecoder decoder(kNewestMachineVersion, &replaced);
    EXPECT_OK(decoder.Add(bytes));
    return decoder.Finish().value();
  }
};

TEST_F(PackedSnapshotTest, SnapshotInSmallChunksHasTheStateAtFreezeWhileKeysChange) {
  constexpr int kNames = 300;
  std::mt19937 random(1);
  for (int i = 0; i < 3 * kNames; ++i) ChangeAKey(random, kNames);
  for (int round = 0; round < 8; ++round) {
    Renew(worker_);
    ASSERT_GT(machine.unpacked_key_count(), 10u);
    ASSERT_GT(machine.key_count() - machine.unpacked_key_count(), 64u);
    const std::vector<std::string> expected = SortedRecords(Snapshot(machine));
    const std::unique_ptr<SnapshotEncoder> encoder = machine.Freeze();
    std::string bytes, chunk;
    SharedChunk shared;
    const bool shares = round % 2 == 1;
    while (shares ? encoder->NextShared(100, &chunk, &shared) : encoder->Next(100, &chunk)) {
      for (int i = 0; i <= round / 2; ++i) ChangeAKey(random, kNames);
      ASSERT_TRUE(!shares || shared.Bytes() == chunk);
      bytes += chunk;
    }
    ASSERT_EQ(SortedRecords(bytes), expected) << "round " << round;
    ASSERT_OK(Restore(bytes));
  }
}

TEST_F(PackedSnapshotTest, SharedChunksAreSmallAndKeepTheirBytesWhenTheMachineChangesOrEnds) {
  CompleteMany(kKeys);
  Attempt(Send(worker_, Ask("running")));
  const std::string whole = Snapshot(machine);
  std::vector<SharedChunk> chunks;
  const std::int64_t before = LiveBytes();
  {
    const std::unique_ptr<SnapshotEncoder> encoder = machine.Freeze();
    std::string chunk;
    for (SharedChunk shared; encoder->NextShared(20'000, &chunk, &shared);) {
      EXPECT_EQ(shared.size(), chunk.size());
      EXPECT_EQ(shared.Bytes(), chunk);
      chunks.push_back(std::move(shared));
    }
  }
  EXPECT_LT((LiveBytes() - before) / kKeys, 24);
  EXPECT_GT(chunks.size(), 3u);
  const auto joined = [&chunks] {
    std::string bytes;
    for (const SharedChunk& chunk : chunks) bytes += chunk.Bytes();
    return bytes;
  };
  for (int i = 0; i < kKeys; i += 10) {
    Send(worker_, Forget{"pay", Numbered(i)});
    Complete(Ask(Numbered(i)), Outcome::kFailed);
  }
  EXPECT_TRUE(joined() == whole);
  machine = Machine();
  EXPECT_TRUE(joined() == whole);
}

TEST_F(PackedSnapshotTest, NewMachineSharesTheKeysThatAreEqualInTheReplacedOne) {
  CompleteMany(kKeys);
  const std::string bytes = Snapshot(machine);
  Send(worker_, Forget{"pay", Numbered(1)});
  Send(worker_, Forget{"pay", Numbered(2)});
  Complete(Ask(Numbered(2)), Outcome::kFailed);
  const std::int64_t before = LiveBytes();
  Machine next = RestoreInPlaceOf(machine, bytes);
  EXPECT_LT((LiveBytes() - before) / kKeys, 40) << "only the two indexes are new";
  machine = Machine();
  EXPECT_TRUE(Snapshot(next) == bytes);
}

// A snapshot marks the keys that it has visited, and a shared key has the other machine's marks.
TEST_F(PackedSnapshotTest, SnapshotsOfANewMachineIncludeTheKeysThatItShares) {
  for (int meanwhile = 0; meanwhile < 3; ++meanwhile) {
    SetUp();
    CompleteMany(5);
    const std::string bytes = Snapshot(machine);
    SnapshotDecoder decoder(kNewestMachineVersion, &machine);
    ASSERT_OK(decoder.Add(bytes));
    for (int i = 0; i < meanwhile; ++i) Snapshot(machine);
    machine = decoder.Finish().value();
    for (int i = 0; i < 4; ++i) EXPECT_TRUE(Snapshot(machine) == bytes) << meanwhile << " " << i;
  }
}

TEST_F(PackedSnapshotTest, DismantleFreesKeysInStepsAndAbortsARunningSnapshot) {
  CompleteMany(kKeys);
  const std::unique_ptr<SnapshotEncoder> encoder = machine.Freeze();
  std::string chunk;
  ASSERT_TRUE(encoder->Next(100, &chunk));
  for (int step = 1; step <= 4; ++step) {
    const std::int64_t before = LiveBytes();
    EXPECT_EQ(machine.Dismantle(kKeys / 4), step == 4);
    EXPECT_GT(before - LiveBytes(), 64 * kKeys / 4);
  }
  EXPECT_FALSE(encoder->Next(100, &chunk));
  EXPECT_EQ(encoder->status().code(), absl::StatusCode::kAborted);
}

TEST_F(PackedSnapshotTest, AbandonedDecoderGivesUpItsKeysInStepsAndRefusesFurtherChunks) {
  CompleteMany(100);
  const std::string bytes = Snapshot(machine);
  SnapshotDecoder decoder;
  ASSERT_OK(decoder.Add(bytes.substr(0, bytes.size() / 2)));
  Machine half = decoder.Abandon();
  EXPECT_FALSE(half.Dismantle(30));
  EXPECT_TRUE(half.Dismantle(30));
  EXPECT_FALSE(decoder.Add(bytes.substr(bytes.size() / 2)).ok());
}

TEST_F(PackedSnapshotTest, SnapshotWithAKeyTwiceIsRefusedWhetherPackedOrNot) {
  const auto parsed = [this] {
    v1::Snapshot snapshot;
    EXPECT_TRUE(snapshot.ParseFromString(Snapshot(machine)));
    snapshot.mutable_records()->RemoveLast();  // the trailer
    return snapshot;
  };
  const Revision token = Attempt(Send(worker_, Ask("k")));
  const v1::Snapshot unpacked = parsed();
  Finish("k", token);
  const v1::Snapshot packed = parsed();
  for (const v1::Snapshot* first : {&unpacked, &packed}) {
    ASSERT_OK(Restore(WithTrailer(*first)));
    for (const v1::Snapshot* second : {&unpacked, &packed}) {
      v1::Snapshot both = *first;
      *both.add_records() = *second->records().rbegin();
      ASSERT_TRUE(both.records().rbegin()->has_lock());
      const absl::Status status = Restore(WithTrailer(both)).status();
      EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
      EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr("appears twice"));
    }
  }
}

}  // namespace
}  // namespace tenure::machine
