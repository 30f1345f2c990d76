// Tests quotas on clients and on name prefixes. A full quota refuses only commands that would
// increase usage; renewals and releases still succeed.
#include "machine/quotas.h"

#include <gmock/gmock.h>

#include <cstdint>
#include <limits>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/core.h"
#include "machine/snapshot/snapshot.h"
#include "snapshots.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

using ::testing::HasSubstr;

class QuotasTest : public MachineTest {
 protected:
  void SetUp() override {
    Genesis genesis;
    genesis.machine_version = kQuotasVersion;
    Start(genesis);
    admin_ = Open(60, "admin");
  }
  Reply Set(const Quota& quota) {
    Command command = admin_.Next(SetQuota{quota});
    command.machine_version = kQuotasVersion;
    return Execute(command);
  }
  Reply OpenAs(const std::string& name, Client* client) {
    *client = {.key = {9, ++keys}};
    Command command = client->Unsequenced(OpenSession{10 * kSecond, "host:1", name});
    command.machine_version = kQuotasVersion;
    Reply reply = Execute(command);
    if (Is<SessionOpened>(reply)) client->session = std::get<SessionOpened>(reply.result).session;
    return reply;
  }
  std::vector<QuotaUse> List() const {
    return std::get<QuotaList>(machine.Query(ListQuotas{}).result).quotas;
  }

  Client admin_;
};

// Members compare their state hashes, so the hash must cover the quotas.
TEST_F(QuotasTest, DifferentQuotaGivesDifferentStateHash) {
  const auto hash = [this](const Quota& quota) {
    keys = 0;
    QuotasTest::SetUp();
    EXPECT_EQ(Set(quota).code, ReplyCode::kOk);
    return machine.StateHash();
  };
  const std::uint64_t base = hash({.whose = "a", .locks = 1});
  EXPECT_EQ(hash({.whose = "a", .locks = 1}), base);
  EXPECT_NE(hash({.whose = "b", .locks = 1}), base);
  EXPECT_NE(hash({.whose = "a", .locks = 2}), base);
  EXPECT_NE(hash({.of_names = true, .whose = "a", .locks = 1}), base);
}

TEST_F(QuotasTest, X4_ClientUsesItsOwnQuotaOrElseTheDefault) {
  ASSERT_EQ(Set({.whose = "*", .sessions = 1}).code, ReplyCode::kOk);
  ASSERT_EQ(Set({.whose = "ops", .sessions = 2}).code, ReplyCode::kOk);
  Client orders;
  Client other;
  ASSERT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
  const Reply refused = OpenAs("orders", &other);
  EXPECT_EQ(refused.code, ReplyCode::kLimit);
  EXPECT_EQ(refused.message,
            "the quota of the client orders is 1 sessions, and 1 are in use; close some, or let an "
            "operator raise it (`tenure quota`)");
  EXPECT_EQ(OpenAs("billing", &other).code, ReplyCode::kOk);
  EXPECT_EQ(OpenAs("ops", &other).code, ReplyCode::kOk);
  EXPECT_EQ(OpenAs("ops", &other).code, ReplyCode::kOk);
  EXPECT_EQ(OpenAs("ops", &other).code, ReplyCode::kLimit);
  // No client quota applies to an unauthenticated client.
  EXPECT_EQ(OpenAs("", &other).code, ReplyCode::kOk);
  EXPECT_EQ(OpenAs("", &other).code, ReplyCode::kOk);

  Close(orders);
  EXPECT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
  Advance(20);  // the sessions expire
  EXPECT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
}

TEST_F(QuotasTest, X4_LocksBeyondClientQuotaOrPrefixQuotaAreRefused) {
  Client orders;
  ASSERT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
  const Revision first = Token(Acquire(orders, "a/1"));
  ASSERT_EQ(Set({.whose = "orders", .locks = 3}).code, ReplyCode::kOk);
  ASSERT_EQ(Set({.of_names = true, .whose = "a/", .locks = 2}).code, ReplyCode::kOk);
  EXPECT_EQ(Acquire(orders, "a/2").code, ReplyCode::kOk);
  const Reply full = Acquire(orders, "a/3");
  EXPECT_EQ(full.code, ReplyCode::kLimit);
  EXPECT_THAT(full.message, HasSubstr("the names that begin with 'a/' is 2 locks"));
  EXPECT_EQ(Acquire(admin_, "a/3").code, ReplyCode::kLimit);
  const Reply all = Execute(orders.Next(AcquireAll{.locks = {{"b/1"}, {"b/2"}}}));
  EXPECT_EQ(all.code, ReplyCode::kLimit);
  EXPECT_THAT(all.message, HasSubstr("the client orders is 3 locks"));
  // A key in the scope "a" counts under the prefix "a/". A Begin that takes a key and a lock counts
  // as two locks.
  EXPECT_EQ(Execute(admin_.Next(Begin{.scope = "a", .key = "1"})).code, ReplyCode::kLimit);
  EXPECT_EQ(Execute(orders.Next(Begin{.scope = "b", .key = "1", .lock = "b/1"})).code,
            ReplyCode::kLimit);
  // The refused commands created no locks.
  EXPECT_EQ(machine.lock_count(), 2u);

  // Renewals and releases succeed even above the quota.
  ASSERT_EQ(Set({.whose = "orders", .locks = 1}).code, ReplyCode::kOk);
  EXPECT_EQ(Renew(orders).code, ReplyCode::kOk);
  EXPECT_EQ(Release(orders, "a/1", first).code, ReplyCode::kOk);
  EXPECT_EQ(Acquire(admin_, "a/3").code, ReplyCode::kOk);
  EXPECT_EQ(List()[0].used.locks, 1u);
  EXPECT_EQ(List()[1].used.locks, 2u);
}

TEST_F(QuotasTest, X4_FullBytesQuotaRefusesOnlyNewKeys) {
  ASSERT_EQ(Set({.of_names = true, .whose = "pay/", .bytes = 4}).code, ReplyCode::kOk);
  const auto begin = [&](const std::string& key) {
    return Execute(admin_.Next(Begin{.scope = "pay", .key = key}));
  };
  const Revision first = Attempt(begin("1"));
  const Revision second = Attempt(begin("2"));
  const auto finish = [&](const std::string& key, Revision token) {
    return Execute(admin_.Next(FinishAttempt{"pay", key, token, Outcome::kCompleted, "done"})).code;
  };
  EXPECT_EQ(finish("1", first), ReplyCode::kOk);
  EXPECT_EQ(finish("2", second), ReplyCode::kOk);
  EXPECT_EQ(List()[0].used.bytes, 8u);
  EXPECT_THAT(begin("3").message, HasSubstr("is 4 bytes of outcomes"));
  EXPECT_TRUE(Is<OperationDone>(begin("1")));
  EXPECT_EQ(Execute(admin_.Next(Forget{"pay", "1"})).code, ReplyCode::kOk);
  EXPECT_EQ(Execute(admin_.Next(Forget{"pay", "2"})).code, ReplyCode::kOk);
  EXPECT_TRUE(Is<AttemptStarted>(begin("3")));
}

TEST_F(QuotasTest, X4_StoredOutcomesCountAgainstClientQuotaAfterItsSessionEnds) {
  Client orders;
  ASSERT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
  const auto store = [&](const std::string& key) {
    const Revision token = Attempt(Execute(orders.Next(Begin{.key = key})));
    return Execute(orders.Next(FinishAttempt{"", key, token, Outcome::kCompleted, "done"})).code;
  };
  ASSERT_EQ(store("before"), ReplyCode::kOk);
  ASSERT_EQ(Set({.whose = "*", .bytes = 8}).code, ReplyCode::kOk);
  ASSERT_EQ(store("after"), ReplyCode::kOk);
  Close(orders);
  EXPECT_EQ(List()[0].used.bytes, 8u);
  ASSERT_EQ(OpenAs("orders", &orders).code, ReplyCode::kOk);
  EXPECT_THAT(Execute(orders.Next(Begin{.key = "more"})).message,
              HasSubstr("the client orders is 8 bytes"));
  Client billing;
  ASSERT_EQ(OpenAs("billing", &billing).code, ReplyCode::kOk);
  EXPECT_TRUE(Is<AttemptStarted>(Execute(billing.Next(Begin{.key = "other"}))));
  ASSERT_EQ(Execute(admin_.Next(Forget{"", "before"})).code, ReplyCode::kOk);
  EXPECT_EQ(store("more"), ReplyCode::kOk);
}

TEST_F(QuotasTest, KeysWithEmptyOutcomesCountAgainstBytesQuotaFromMachineVersion3) {
  machine.RaiseVersion(kWholeRecordsVersion);
  Set({.of_names = true, .whose = "pay/", .bytes = 1000});
  int stored = 0;
  for (; stored < 10; ++stored) {
    const std::string key = absl::StrCat("k", stored);
    const Reply begun =
        Execute(admin_.Next(Begin{.scope = "pay", .key = key, .fingerprint = "print"}));
    if (begun.code == ReplyCode::kLimit) break;
    Execute(admin_.Next(FinishAttempt{"pay", key, Attempt(begun)}));
  }
  EXPECT_EQ(stored, 8);
  EXPECT_EQ(List()[0].used.bytes, 8u * (128 + 3 + 2 + 5));
  Advance(2 * 86'400);
  EXPECT_EQ(List()[0].used.bytes, 0u);
}

TEST_F(QuotasTest, BytesUsageIsRecountedOnVersionUpgradeAndSnapshotRestore) {
  Set({.whose = "*", .bytes = 1000});
  Client orders;
  OpenAs("orders", &orders);
  const Revision token = Attempt(Execute(orders.Next(Begin{.key = "k", .fingerprint = "print"})));
  Execute(orders.Next(FinishAttempt{"", "k", token, Outcome::kCompleted, "done"}));
  const auto expect_bytes = [this](std::uint64_t bytes) {
    EXPECT_EQ(List()[0].used.bytes, bytes);
    machine = *Restore(Snapshot(machine));
    EXPECT_EQ(List()[0].used.bytes, bytes);
  };
  expect_bytes(4);
  machine.RaiseVersion(kWholeRecordsVersion);
  expect_bytes(128 + 1 + 5 + 4);
  Execute(admin_.Next(Forget{"", "k"}));
  expect_bytes(0);
}

TEST_F(QuotasTest, QuotaIgnoresCaseOfClientDnsNameFromMachineVersion3) {
  Set({.whose = "Orders.Example", .sessions = 2});
  Client client;
  for (const char* name : {"ORDERS.example", "orders.example", "orders.example"}) {
    ASSERT_EQ(OpenAs(name, &client).code, ReplyCode::kOk);
  }
  machine.RaiseVersion(kCanonicalNamesVersion);
  EXPECT_EQ(List().at(0).used.sessions, 3u);
  EXPECT_EQ(OpenAs("orders.EXAMPLE", &client).code, ReplyCode::kLimit);
  Set({.whose = "ORDERS.EXAMPLE."});
  EXPECT_TRUE(List().empty());
}

TEST_F(QuotasTest, UpgradeMergesQuotasOfEquivalentDnsNamesKeepingTheCanonicalOne) {
  Set({.whose = "A.x", .locks = 1});
  Set({.whose = "a.x", .locks = 2});
  Set({.whose = "a.x.", .locks = 3});
  machine.RaiseVersion(kCanonicalNamesVersion);
  EXPECT_EQ(machine.quotas(), std::vector<Quota>({{.whose = "a.x", .locks = 2}}));
}

TEST_F(QuotasTest, QuotasAreSetReplacedAndRemoved) {
  EXPECT_EQ(Set({.whose = ""}).code, ReplyCode::kInvalid);
  EXPECT_EQ(Set({.of_names = true, .whose = "a", .sessions = 1}).code, ReplyCode::kInvalid);
  for (std::size_t i = 0; i < kQuotasMax; ++i) {
    EXPECT_EQ(Set({.whose = absl::StrCat("c", i), .locks = 1}).code, ReplyCode::kOk);
  }
  EXPECT_EQ(Set({.whose = "one more", .locks = 1}).code, ReplyCode::kLimit);
  EXPECT_EQ(Set({.whose = "c7", .locks = 2}).code, ReplyCode::kOk);
  EXPECT_EQ(List().size(), kQuotasMax);
  for (std::size_t i = 0; i < kQuotasMax; ++i) Set({.whose = absl::StrCat("c", i)});
  EXPECT_TRUE(List().empty());
}

TEST_F(QuotasTest, MachineVersion1RefusesSetQuota) {
  Start();
  admin_ = Open();
  EXPECT_EQ(Set({.whose = "*", .locks = 1}).code, ReplyCode::kVersion);
}

// The running machine updates its quota usage with each change. A machine restored from a snapshot
// recounts the usage from scratch. The two must agree.
TEST_F(QuotasTest, IncrementalUsageMatchesRecountFromSnapshot) {
  constexpr std::uint64_t kMany = std::numeric_limits<std::int64_t>::max();
  const auto prepare = [](int i, Entry& entry) {
    for (Command& command : entry.commands) {
      auto* const open = std::get_if<OpenSession>(&command.operation);
      if (open == nullptr) continue;
      open->client = absl::StrCat("c", command.key.low % 3);
      command.machine_version = kQuotasVersion;
    }
    if (i != 0) return;
    Client admin{.key = {5, 5}};
    entry.commands = {admin.Unsequenced(OpenSession{kSecond, "admin"})};
    admin.session = kRevisionStride;  // the admin's session id is the machine's first revision
    for (const Quota& quota :
         {Quota{.whose = "c0", .sessions = 2, .locks = 5}, Quota{.whose = "*", .locks = kMany},
          Quota{.of_names = true, .whose = "", .locks = kMany, .bytes = kMany},
          Quota{.of_names = true, .whose = "op", .locks = 4, .bytes = 20},
          Quota{.of_names = true, .whose = "sh", .locks = 6}}) {
      entry.commands.push_back(admin.Next(SetQuota{quota}));
      entry.commands.back().machine_version = kQuotasVersion;
    }
  };
  for (int seed = 1; seed <= 8; ++seed) {
    Genesis genesis = TightGenesis(seed % 2 == 0 ? 1 : 1000);
    genesis.machine_version = kQuotasVersion;
    std::vector<Applied> applied;
    std::vector<std::uint64_t> hashes;
    const std::vector<Entry> log = RandomLog(seed, genesis, 800, &applied, &hashes, prepare);
    Machine original;
    ASSERT_OK(original.Start(genesis, 0));
    std::uint64_t most = 0;
    for (std::size_t i = 0; i < log.size(); ++i) {
      original.Apply(log[i].stamp, log[i].commands);
      if (seed > 4 && i == 305) original.RaiseVersion(kWholeRecordsVersion);
      if (i % 10 != 0) continue;
      SnapshotDecoder decoder;
      std::string chunk;
      const auto frozen = original.Freeze();
      while (frozen->Next(100'000, &chunk)) ASSERT_OK(decoder.Add(chunk));
      const auto copy = decoder.Finish();
      ASSERT_OK(copy);
      const auto use = std::get<QuotaList>(original.Query(ListQuotas{}).result).quotas;
      const auto again = std::get<QuotaList>(copy->Query(ListQuotas{}).result).quotas;
      ASSERT_EQ(use.size(), 5u);
      for (std::size_t q = 0; q < use.size(); ++q) {
        ASSERT_EQ(use[q].quota, again[q].quota);
        ASSERT_EQ(use[q].used, again[q].used) << "seed " << seed << ", entry " << i << ", " << q;
        most = std::max(most, use[q].used.locks);
      }
    }
    EXPECT_GT(most, 6u);
  }
}

TEST_F(QuotasTest, LookupOfClientQuotaIgnoresPrefixQuotasAndUnnamedClients) {
  EXPECT_EQ(QuotaOf({Quota{.of_names = true, .whose = "a", .locks = 1}}, "a"), nullptr);
  EXPECT_EQ(QuotaOf({Quota{.whose = "*", .locks = 1}}, ""), nullptr);
}

TEST_F(QuotasTest, DefaultQuotaShowsHighestUsageOfAnyClient) {
  Set({.whose = "*", .sessions = 5});
  Client client;
  for (const char* name : {"a", "b", "b", "c"}) OpenAs(name, &client);
  EXPECT_EQ(List().at(0).used.sessions, 2u);
}

// A prefix's bytes are counted once. They must stay with that prefix when the list changes.
TEST_F(QuotasTest, BytesOfAPrefixStayRightWhenOtherQuotasComeAndGoAndAfterARestore) {
  machine.RaiseVersion(kNewestMachineVersion);
  Client client;
  OpenAs("pay/eu", &client);
  // The bytes of the quotas of prefixes, in their order.
  const auto bytes = [this] {
    std::vector<std::uint64_t> used;
    for (const QuotaUse& use : List()) {
      if (use.quota.of_names) used.push_back(use.used.bytes);
    }
    return used;
  };
  const auto limit = [this](const std::string& prefix, std::uint64_t most = 1 << 20) {
    EXPECT_EQ(Set({.of_names = true, .whose = prefix, .bytes = most}).code, ReplyCode::kOk);
  };
  Set({.whose = "pay/eu", .bytes = 1 << 20});  // a client with the name of a prefix
  limit("pay/us");
  for (const std::string key : {"us1", "eu1", "eu2", "eu3"}) {
    const Revision token = Attempt(Execute(client.Next(Begin{.scope = "pay", .key = key})));
    if (key != "eu3") Execute(client.Next(FinishAttempt{"pay", key, token, Outcome::kCompleted}));
  }
  const std::uint64_t one = bytes().at(0);
  ASSERT_GT(one, 0u);
  limit("pay/eu");
  EXPECT_THAT(bytes(), ::testing::ElementsAre(3 * one, one));
  limit("pay/");
  EXPECT_THAT(bytes(), ::testing::ElementsAre(4 * one, 3 * one, one));
  limit("pay/", 0);
  EXPECT_THAT(bytes(), ::testing::ElementsAre(3 * one, one));
  machine = Restore(Snapshot(machine)).value();
  EXPECT_THAT(bytes(), ::testing::ElementsAre(3 * one, one));
  EXPECT_EQ(List().at(0).used.bytes, 4 * one);
}

// The sums of ranges split and vanish as keys come and go, in random order and in ascending order.
TEST_F(QuotasTest, NewQuotaCountsManyKeysRightWhereverItsPrefixEnds) {
  machine.RaiseVersion(kNewestMachineVersion);
  const std::string outcome(16'000, 'o');
  const std::vector<std::string> scopes = {"", "a", "a/1", "ab"};
  std::set<std::pair<std::string, std::string>> stored;
  std::mt19937 random(1);  // NOLINT(cert-msc*,bugprone-random-generator-seed): repeatable
  const auto toggle = [&](const std::string& scope, const std::string& key) {
    admin_ = Open(60, "admin");
    if (stored.erase({scope, key}) != 0) {
      ASSERT_EQ(Execute(admin_.Next(Forget{scope, key})).code, ReplyCode::kOk);
    } else {
      stored.emplace(scope, key);
      const Revision token = Attempt(Execute(admin_.Next(Begin{.scope = scope, .key = key})));
      Execute(admin_.Next(FinishAttempt{scope, key, token, Outcome::kCompleted, outcome}));
    }
  };
  const auto check = [&] {
    for (const std::string prefix :
         {"", "a", "a/", "a/1", "a/1/", "a/1/2", "a/12", "a/9", "ab/1", "1", "1/", "z", "ab/z1"}) {
      std::uint64_t bytes = 0;
      for (const auto& [scope, key] : stored) {
        if (NameOfKey(scope, key).starts_with(prefix))
          bytes += kRecordBytes + scope.size() + key.size() + outcome.size();
      }
      Set({.of_names = true, .whose = prefix, .bytes = 1 << 30});
      EXPECT_EQ(List().at(0).used.bytes, bytes) << prefix;
      Set({.of_names = true, .whose = prefix});
    }
  };
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 400; ++i) {
      const std::string& scope = scopes[random() % scopes.size()];
      const std::string slash = random() % 2 == 0 ? "1/" : "";
      toggle(scope, slash + std::to_string(random() % 200));
    }
    for (int i = 100; i < 250; ++i) toggle("ab", "z" + std::to_string(i));
    check();
    machine = Restore(Snapshot(machine)).value();
    check();
  }
}

}  // namespace
}  // namespace tenure::machine
