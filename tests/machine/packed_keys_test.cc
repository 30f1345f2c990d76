// An idempotency key that nobody uses is packed. That saves memory, and changes no result.
#include <gmock/gmock.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "allocations.h"
#include "keys_fixture.h"
#include "machine/keys/packed_key.h"
#include "machine/quotas.h"
#include "snapshots.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

class PackedKeysTest : public ManyKeysTest {
 protected:
  void ExpectOnePackedKey() {
    EXPECT_EQ(machine.key_count(), 1u);
    EXPECT_EQ(machine.unpacked_key_count(), 0u);
  }
};

TEST_F(PackedKeysTest, KeyIsPackedWhenItsAttemptEndsWithAnyOutcome) {
  for (const bool with_lock : {false, true}) {
    for (const Outcome outcome : {Outcome::kCompleted, Outcome::kFailed, Outcome::kAbandoned}) {
      SetUp();
      Begin begin = Ask("k");
      if (with_lock) begin.lock = "account";
      const Revision token = Attempt(Send(worker_, begin));
      EXPECT_EQ(machine.unpacked_key_count(), 1u);
      Finish("k", token, outcome);
      ExpectOnePackedKey();
    }
  }
}

TEST_F(PackedKeysTest, KeyIsPackedWhenTheSessionOfItsAttemptEnds) {
  for (const bool with_lock : {false, true}) {
    for (const bool closes : {false, true}) {
      SetUp();
      Begin begin = Ask("k");
      if (with_lock) begin.lock = "account";
      Attempt(Send(worker_, begin));
      closes ? static_cast<void>(Close(worker_)) : Advance(61);
      ExpectOnePackedKey();
    }
  }
}

TEST_F(PackedKeysTest, KeyIsPackedWhenItsLastObserverLeaves) {
  const std::map<std::string, std::function<void(Client&)>> ways = {
      {"cancels", [this](Client& observer) { Cancel(observer, observer.last); }},
      {"closes", [this](Client& observer) { Close(observer); }},
      {"times out", [this](Client&) { Advance(5); }},
      {"gets the outcome", [this](Client&) { Complete(Ask("k")); }},
  };
  for (const auto& [way, leave] : ways) {
    SCOPED_TRACE(way);
    SetUp();
    Client observer = Open();
    Complete(Ask("k"), Outcome::kAbandoned);
    Send(observer, AwaitOperation{"pay", "k", 5 * kSecond});
    EXPECT_EQ(machine.unpacked_key_count(), 1u);
    leave(observer);
    ExpectOnePackedKey();
  }
}

TEST_F(PackedKeysTest, KeyIsPackedWhenTheSessionOfItsLastObserverExpires) {
  Client observer = Open(10);
  Complete(Ask("k"), Outcome::kAbandoned);
  Send(observer, AwaitOperation{"pay", "k", kWaitForever});
  Advance(9);
  EXPECT_EQ(machine.unpacked_key_count(), 1u);
  Advance(2);
  ExpectOnePackedKey();
}

// Notifications that do not fit into one entry stay in a queue, which points to the key.
TEST_F(PackedKeysTest, KeyIsPackedWhenTheLastOfManyWaitersIsNotifiedOrHasLeft) {
  for (const bool leave : {false, true}) {
    StartAt(kNewestMachineVersion, /*cleanup_per_entry=*/1);
    Client crowd = Open(60);
    const Revision token = Attempt(Send(worker_, Ask("k")));
    for (int i = 0; i < 300; ++i) Execute(crowd.Next(Ask("k", kWaitForever)));
    Finish("k", token);
    ASSERT_TRUE(machine.HasBacklog());
    EXPECT_EQ(machine.unpacked_key_count(), 1u);
    if (leave) Close(crowd);
    for (int i = 0; i < 1000 && machine.HasBacklog(); ++i) Advance(0);
    EXPECT_FALSE(machine.HasBacklog());
    ExpectOnePackedKey();
  }
}

TEST_F(PackedKeysTest, KeyIsPackedAgainAfterACommandThatOnlyLooksAtIt) {
  Complete(Ask("k"));
  Begin other = Ask("k"), locked = Ask("k");
  other.fingerprint = "43 EUR";
  locked.lock = "account";
  EXPECT_EQ(Send(worker_, other).code, ReplyCode::kMismatch);
  ExpectOnePackedKey();
  for (const Operation& replay :
       std::vector<Operation>{Ask("k"), locked, AwaitOperation{"pay", "k"}}) {
    EXPECT_TRUE(Is<OperationDone>(Send(worker_, replay)));
    ExpectOnePackedKey();
  }
}

TEST_F(PackedKeysTest, BrokenKeyKeepsTheRecordOfItsBreak) {
  const Revision token = Attempt(Send(worker_, Ask("k")));
  Send(worker_, BreakLock{ObjectKind::kOperation, "pay", "k", token, "stuck"});
  const BreakRecord broken = Describe("k").broken;
  ASSERT_NE(broken, BreakRecord());
  Complete(Ask("k"));
  EXPECT_EQ(Describe("k").broken, broken);
}

// A restored machine packs every key that it can.
TEST(PackedKeysInRandomLogsTest, NoKeyStaysUnpackedLongerThanInARestoredMachine) {
  for (int seed = 0; seed < 3; ++seed) {
    Genesis genesis = TightGenesis(seed == 1 ? 1000 : 1);
    genesis.machine_version = 1 + static_cast<std::uint32_t>(seed);
    if (seed % 2 == 0) genesis.grants_from_ns = 2'000 * kMillisecond;
    std::vector<Applied> applied;
    std::vector<std::uint64_t> hashes;
    Machine machine;
    ASSERT_OK(machine.Start(genesis, 0));
    int with_packed = 0, with_unpacked = 0;
    for (const Entry& entry : RandomLog(seed, genesis, 400, &applied, &hashes)) {
      machine.Apply(entry.stamp, entry.commands);
      const std::uint64_t unpacked = machine.unpacked_key_count();
      with_packed += unpacked < machine.key_count();
      if (unpacked == 0) continue;
      ++with_unpacked;
      ASSERT_EQ(unpacked, Restore(Snapshot(machine)).value().unpacked_key_count())
          << "seed " << seed << " at " << entry.stamp;
    }
    EXPECT_GT(with_packed, 0) << seed;
    EXPECT_GT(with_unpacked, 0) << seed;
  }
}

// ---- Contents

auto FieldsOfKey(const Lock& key) {
  const KeyRecord& r = *key.key();
  return std::tuple(key.name, key.epoch, key.history->dropped_through, r.fingerprint, r.point,
                    r.response, r.client, r.done, r.failed, r.retention_ns, r.attempt_ns,
                    r.expires_ns, r.expiry, r.attempts);
}

// One Lock serves all reads, so a key with default values must overwrite those of the last key.
TEST(PackedKeyTest, EveryFieldSurvivesPackingAndReplacesThatOfTheLastKey) {
  const std::unique_ptr<Lock> full = PackedKey::NewLock(), plain = PackedKey::NewLock();
  full->name = std::string("scope\0key", 9);
  full->epoch = 7;
  full->history->dropped_through = 8;
  *full->key() = {.fingerprint = std::string("f\0f", 3),
                  .point = "point",
                  .response = std::string(70'000, 'r'),
                  .client = "orders",
                  .done = true,
                  .failed = true,
                  .retention_ns = 9,
                  .attempt_ns = 10,
                  .expires_ns = 11,
                  .expiry = ~Revision{0},
                  .attempts = 13};
  *plain->key() = {.attempt_ns = kWaitForever, .expires_ns = 1, .attempts = 1};
  const std::unique_ptr<Lock> read = PackedKey::NewLock();
  for (const Lock* key : {full.get(), plain.get(), full.get()}) {
    PackedKey(*key).UnpackInto(*read);
    EXPECT_EQ(FieldsOfKey(*read), FieldsOfKey(*key));
  }
}

TEST_F(PackedKeysTest, NextAttemptGetsTheRecoveryPointAndTheCountOfAPackedKey) {
  const Revision token = Attempt(Send(worker_, Ask("k")));
  Send(worker_, Checkpoint{"pay", "k", token, "charged"});
  Finish("k", token, Outcome::kAbandoned);
  ExpectOnePackedKey();
  const auto started = std::get<AttemptStarted>(Send(worker_, Ask("k")).result);
  EXPECT_EQ(started.point, "charged");
  EXPECT_EQ(started.attempts, 2u);
}

TEST_F(PackedKeysTest, ListMergesPackedAndUnpackedKeysInOrderWithAnyPageSize) {
  std::vector<std::string> all;
  for (const char state : std::string("uppuupupppu")) {
    all.push_back(Numbered(static_cast<int>(all.size())));
    const Revision token = Attempt(Send(worker_, Ask(all.back())));
    if (state == 'p') Finish(all.back(), token);
  }
  for (const char* scope : {"pa", "paz"}) {
    const Revision token = Attempt(Send(worker_, Begin{.scope = scope, .key = "packed"}));
    Send(worker_, FinishAttempt{scope, "packed", token});
    Attempt(Send(worker_, Begin{.scope = scope, .key = "unpacked"}));
  }
  for (std::uint32_t limit = 1; limit <= all.size() + 1; ++limit) {
    std::vector<std::string> listed;
    for (bool more = true; more && listed.size() <= all.size();) {
      const auto page = std::get<OperationList>(
          machine.Query(ListOperations{"pay", listed.empty() ? "" : listed.back(), limit}).result);
      ASSERT_EQ(page.operations.size(), std::min<std::size_t>(limit, all.size() - listed.size()));
      for (const OperationDescription& key : page.operations) {
        EXPECT_EQ(key.state, Describe(key.key).state);
        listed.push_back(key.key);
      }
      more = page.more;
      EXPECT_EQ(more, listed.size() < all.size());
    }
    EXPECT_EQ(listed, all) << limit;
  }
}

// ---- Memory and quotas

TEST_F(PackedKeysTest, FinishedKeyNeedsNoMoreMemoryThanItIsChargedFor) {
  constexpr int kKeys = 3000;
  const std::int64_t before = LiveBytes();
  CompleteMany(kKeys);
  const auto own = static_cast<std::int64_t>(
      absl::StrCat("pay", Numbered(0), Ask("").fingerprint, "receipt").size());
  EXPECT_THAT((LiveBytes() - before) / kKeys - own,
              ::testing::AllOf(::testing::Gt(0), ::testing::Lt(kRecordBytes)));
}

TEST_F(PackedKeysTest, NewQuotaCountsTheSameBytesAsAVisitOfEveryKey) {
  struct Stored {
    std::string name, client;
    std::uint64_t outcome_bytes, other_bytes;
  };
  for (const std::uint32_t version : {2u, 3u}) {
    StartAt(version);
    std::vector<Stored> stored;
    for (const std::string name : {"orders", "billing"}) {
      Client client{.key = {9, ++keys}};
      Command open = client.Unsequenced(OpenSession{10 * kSecond, "host:1", name});
      open.machine_version = version;
      client.session = Session(Execute(open));
      for (const std::string scope : {"", "pay", "pay/eu", "payroll"}) {
        for (const std::string stem : {"eu", "eu/1", "pay/eu", "us"}) {
          const std::string key = name == "orders" ? stem : stem + "b";
          const std::string outcome(stored.size() + 1, 'x');
          const Revision token = Attempt(Send(client, Begin{scope, key, "f"}));
          if (stored.size() % 3 == 0) {
            Send(client, Checkpoint{scope, key, token, outcome});
          } else {
            Send(client, FinishAttempt{scope, key, token, Outcome::kCompleted, outcome});
          }
          stored.push_back({scope.empty() ? key : absl::StrCat(scope, "/", key), name,
                            outcome.size(), scope.size() + key.size() + 1 + kRecordBytes});
        }
      }
    }
    const auto set = [&](bool of_names, const char* whose) {
      Command command = worker_.Next(SetQuota{{of_names, whose, 0, 0, 1 << 20}});
      command.machine_version = version;
      EXPECT_EQ(Execute(command).code, ReplyCode::kOk) << whose;
    };
    for (const char* prefix : {"p", "pay", "pay/", "pay/e", "pay/eu", "pay/eu/", "pay/eu/us", "eu"})
      set(true, prefix);
    for (const char* client : {"orders", "billing"}) set(false, client);
    const Machine restored = Restore(Snapshot(machine)).value();
    for (const Machine* one : {&std::as_const(machine), &restored}) {
      const auto list = std::get<QuotaList>(one->Query(ListQuotas{}).result);
      ASSERT_EQ(list.quotas.size(), 10u);
      for (const auto& [quota, used] : list.quotas) {
        std::uint64_t bytes = 0;
        for (const Stored& key : stored) {
          if (quota.of_names ? absl::StartsWith(key.name, quota.whose) : key.client == quota.whose)
            bytes += key.outcome_bytes + (version == 2 ? 0 : key.other_bytes);
        }
        EXPECT_GT(bytes, 0u);
        EXPECT_EQ(used.bytes, bytes) << quota.whose << " in version " << version;
      }
    }
  }
}

}  // namespace
}  // namespace tenure::machine
