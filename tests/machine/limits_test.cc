// Tests the limits that an operator sets: their changes, their refusals, and a full store.
#include <gmock/gmock.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/codec.h"
#include "machine/limit_rules.h"
#include "snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

class SetLimitsTest : public MachineTest {
 protected:
  void SetUp() override { Start({.machine_version = kLimitsVersion}); }

  Reply Set(const ClusterLimits& limits) {
    return Execute({.machine_version = kLimitsVersion, .operation = SetLimits{limits}});
  }
  void MustSet(const ClusterLimits& limits) {
    const Reply reply = Set(limits);
    EXPECT_TRUE(Is<LimitList>(reply)) << reply.message;
  }
  LimitUse Use(const std::string& name) const {
    for (const LimitUse& use : machine.ListLimits()) {
      if (use.name == name) return use;
    }
    ADD_FAILURE() << name << " is not listed";
    return {};
  }
  Reply BeginKey(Client& client, const std::string& key) {
    return Execute(client.Next(Begin{.key = key}));
  }
  Reply Complete(Client& client, const std::string& key, Revision token, std::string response) {
    return Execute(
        client.Next(FinishAttempt{"", key, token, Outcome::kCompleted, std::move(response)}));
  }
  void ReloadFromSnapshot() {
    absl::StatusOr<Machine> restored = Restore(Snapshot(machine));
    ASSERT_OK(restored);
    EXPECT_EQ(restored->StateHash(), machine.StateHash());
    EXPECT_EQ(restored->ListLimits(), machine.ListLimits());
    machine = *std::move(restored);
  }
};

TEST_F(SetLimitsTest, EachLimitRefusesBeyondItsValueNamesItselfAndAdmitsOnceRaised) {
  Client a;
  // `use` succeeds `admitted` times under a limit of `value`, and is then refused.
  struct Case {
    std::uint64_t value;
    int admitted;
    std::function<Reply(const std::string& fresh_name)> use;
  };
  const auto run = [&](Operation operation) { return Execute(a.Next(std::move(operation))); };
  const auto by_another = [&](Operation operation) {
    return Execute(Open().Next(std::move(operation)));
  };
  const auto open = [&](const std::string& label) {
    return Execute({.key = {8, ++keys}, .operation = OpenSession{kSecond, label}});
  };
  const auto store = [&](const std::string& key) {
    const Reply begun = BeginKey(a, key);
    return Is<AttemptStarted>(begun) ? Complete(a, key, Attempt(begun), "12345") : begun;
  };
  const Observe next_change{ObjectKind::kLock, "x", /*after=*/kNoLimit};
  const std::map<absl::string_view, Case> cases = {
      {"key_memory_bytes", {200, 2, store}},
      {"keys", {3, 3, store}},
      {"outcome_bytes", {10, 2, store}},
      {"sessions", {3, 2, open}},
      {"locks", {2, 2, [&](const auto& name) { return Acquire(a, name); }}},
      {"elections", {2, 2, [&](const auto& name) { return run(Campaign{.name = name}); }}},
      {"waiters_per_lock",
       {2, 3,
        [&](const auto&) { return by_another(AcquireLock{.name = "x", .wait_ns = kSecond}); }}},
      {"observers_per_name", {2, 2, [&](const auto&) { return by_another(next_change); }}},
      {"waits_per_session",
       {2, 2,
        [&](const auto& name) {
          by_another(AcquireLock{.name = name});
          return Acquire(a, name, kSecond);
        }}},
      {"locks_per_session", {2, 2, [&](const auto& name) { return Acquire(a, name); }}},
      {"locks_at_once",
       {1, 0, [&](const auto&) { return run(AcquireAll{.locks = {{"x"}, {"y"}}}); }}},
      {"permits",
       {4, 0,
        [&](const auto& name) {
          return run(
              AcquireLock{.name = name, .mode = LockMode::kPermits, .permits = 1, .total = 5});
        }}},
      {"name_bytes", {600, 0, [&](const auto&) { return Acquire(a, std::string(601, 'n')); }}},
      {"value_bytes", {4, 0, [&](const auto& name) { return Acquire(a, name, 0, "12345"); }}},
      {"label_bytes", {300, 0, [&](const auto&) { return open(std::string(301, 'l')); }}},
      {"response_bytes",
       {256, 0,
        [&](const auto& key) {
          return Complete(a, key, Attempt(BeginKey(a, key)), std::string(257, 'r'));
        }}},
  };
  std::vector<absl::string_view> never_refuse;
  for (const LimitRule& rule : LimitRules()) {
    SCOPED_TRACE(rule.name);
    if (rule.name == "values") continue;  // needs a later machine version: see values_test.cc
    if (!cases.contains(rule.name)) {
      never_refuse.push_back(rule.name);
      continue;
    }
    const Case& one = cases.at(rule.name);
    SetUp();
    a = Open();
    ClusterLimits limits;
    limits.*rule.setting = one.value;
    MustSet(limits);
    for (int i = 0; i < one.admitted; ++i) {
      EXPECT_EQ(one.use(absl::StrCat(i)).code, ReplyCode::kOk);
    }
    const Reply refused = one.use("beyond");
    EXPECT_NE(refused.code, ReplyCode::kOk);
    EXPECT_THAT(refused.message, EndsWith(absl::StrCat("`tenure limit ", rule.name, "=N`")));
    limits.*rule.setting = 2 * one.value;
    MustSet(limits);
    EXPECT_EQ(one.use("raised").code, ReplyCode::kOk);
  }
  EXPECT_THAT(never_refuse, ::testing::ElementsAre("changes_kept", "ttl_min_ns", "ttl_max_ns"));
}

TEST_F(SetLimitsTest, NewSessionsGetATtlBetweenTheLimits) {
  MustSet({.ttl_min_ns = 5 * kSecond, .ttl_max_ns = 600 * kSecond});
  const auto granted = [this](std::int64_t ttl_ns) {
    const Reply reply = Execute({.key = {8, ++keys}, .operation = OpenSession{ttl_ns, "l"}});
    return std::get<SessionOpened>(reply.result).ttl_ns;
  };
  EXPECT_EQ(granted(kSecond), 5 * kSecond);
  EXPECT_EQ(granted(900 * kSecond), 600 * kSecond);
  EXPECT_THAT(Set({.ttl_max_ns = 599 * kSecond}).message, HasSubstr("a live session"));
  Advance(601);
  MustSet({.ttl_max_ns = 599 * kSecond});
}

TEST_F(SetLimitsTest, LoweredChangesKeptAppliesFromTheNextChangeAndSurvivesASnapshot) {
  Client a = Open();
  const Revision term = Token(Execute(a.Next(Campaign{.name = "e"})));
  for (int i = 0; i < 9; ++i) Execute(a.Next(Proclaim{"e", term, absl::StrCat(i)}));
  MustSet({.changes_kept = 2});
  ReloadFromSnapshot();
  Execute(a.Next(Proclaim{"e", term, "last"}));
  const Reply reply = machine.Query(GetElection{"e", term});
  EXPECT_EQ(std::get<ElectionDescription>(reply.result).changes.size(), 2u);
}

TEST_F(SetLimitsTest, OneValueThatIsNotAllowedChangesNoLimit) {
  const std::vector<LimitUse> before = machine.ListLimits();
  for (ClusterLimits limits :
       {ClusterLimits{.locks = kNoLimit + 1}, ClusterLimits{.locks_at_once = 257},
        ClusterLimits{.name_bytes = 511}, ClusterLimits{.label_bytes = 255},
        ClusterLimits{.response_bytes = 255}, ClusterLimits{.ttl_min_ns = kSecond - 1},
        ClusterLimits{.ttl_min_ns = 61 * kSecond}}) {
    limits.keys = 7;
    EXPECT_EQ(Set(limits).code, ReplyCode::kInvalid);
    EXPECT_EQ(machine.ListLimits(), before);
  }
}

TEST_F(SetLimitsTest, LoweredLimitsTakeNothingAwayEvenAfterASnapshot) {
  Client a = Open(), b = Open();
  const Revision x = Token(Acquire(a, "x", 0, "a value"));
  Token(Execute(
      a.Next(AcquireLock{.name = "s", .mode = LockMode::kPermits, .permits = 3, .total = 9})));
  Execute(b.Next(AcquireAll{.locks = {{"x"}, {"y"}, {"z"}}, .wait_ns = kWaitForever}));
  for (const char* key : {"k", "l"}) Complete(a, key, Attempt(BeginKey(a, key)), "a response");
  ClusterLimits lowest;
  for (const LimitRule& rule : LimitRules()) lowest.*rule.setting = rule.min;
  lowest.name_bytes = lowest.ttl_max_ns = 0;
  MustSet(lowest);
  ReloadFromSnapshot();

  EXPECT_EQ(Renew(a).code, ReplyCode::kOk);
  EXPECT_EQ(GetLockState("x").holder.value, "a value");
  EXPECT_EQ(GetLockState("s").permits, 3u);
  Release(a, "x", x);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_EQ(GetLockState("z").holder.session, b.session);
  MustSet({.sessions = 3});
  Client c = Open();
  const Reply replay = BeginKey(c, "l");
  ASSERT_TRUE(Is<OperationDone>(replay)) << replay.message;
  EXPECT_EQ(std::get<OperationDone>(replay.result).response, "a response");
}

TEST_F(SetLimitsTest, RefusalGivesUseAndLimitIfTheLimitIsBelowTheUse) {
  Client a = Open(), b = Open(), c = Open(), idle = Open();
  for (const char* name : {"x", "y"}) {
    Token(Acquire(a, name));
    Attempt(BeginKey(b, name));
  }
  for (Client* waiter : {&b, &c}) Acquire(*waiter, "x", kSecond);
  MustSet({.keys = 1, .sessions = 1, .locks = 1, .waiters_per_lock = 1});
  EXPECT_THAT(BeginKey(idle, "z").message, HasSubstr("has 2 keys, and the limit is 1;"));
  EXPECT_THAT(Execute({.key = {8, 1}, .operation = OpenSession{kSecond, "l"}}).message,
              HasSubstr("has 4 sessions, and the limit is 1;"));
  EXPECT_THAT(Acquire(idle, "z").message, HasSubstr("has 2 locks, and the limit is 1;"));
  EXPECT_THAT(Acquire(idle, "x", kSecond).message,
              HasSubstr("2 are waiting for this already, and the limit is 1"));
  MustSet({.locks = 9, .locks_per_session = 1});
  EXPECT_THAT(Acquire(a, "z").message, HasSubstr("waits for 2 locks, and the limit is 1;"));
}

TEST_F(SetLimitsTest, UpgradeLiftsTheOldDefaultsButKeepsChosenLimits) {
  for (const std::uint32_t version : {1u, 2u}) {
    Start({.machine_version = version});
    EXPECT_EQ(Use("keys").limit, 1'000'000u);
    EXPECT_EQ(Use("outcome_bytes").limit, 512u << 20);
    EXPECT_EQ(Use("key_memory_bytes").limit, kNoLimit);
    EXPECT_EQ(Set({.keys = 5}).code, ReplyCode::kVersion);
    machine.RaiseVersion(kLimitsVersion);
    ReloadFromSnapshot();
    EXPECT_EQ(Use("keys").limit, kNoLimit);
    EXPECT_EQ(Use("outcome_bytes").limit, kNoLimit);
    EXPECT_EQ(Use("key_memory_bytes").limit, std::uint64_t{4} << 30);

    Start({.machine_version = version, .limits = {.keys_max = 1}});
    Client a = Open();
    Attempt(BeginKey(a, "k"));
    const std::string text =
        "the cluster has 1 keys, its limit; wait until some expire, or begin 'l' with a shorter "
        "retention";
    EXPECT_EQ(BeginKey(a, "l").message, text);
    machine.RaiseVersion(kLimitsVersion);
    EXPECT_EQ(BeginKey(a, "l").message,
              "the cluster has 1 keys, and the limit is 1; wait until some expire. An operator can "
              "raise the limit: `tenure limit keys=N`");
  }
}

TEST_F(SetLimitsTest, FullStoreRefusesOnlyNewKeys) {
  for (const ClusterLimits& full : {ClusterLimits{.key_memory_bytes = 1}, ClusterLimits{.keys = 1},
                                    ClusterLimits{.outcome_bytes = 1}}) {
    SetUp();
    Client a = Open(), lost = Open();
    Complete(a, "done", Attempt(BeginKey(a, "done")), "paid");
    const Revision running = Attempt(BeginKey(a, "running"));
    Execute(lost.Next(Checkpoint{"", "left", Attempt(BeginKey(lost, "left")), "half"}));
    MustSet(full);
    Close(lost);

    EXPECT_EQ(BeginKey(a, "new").code, ReplyCode::kLimit);
    EXPECT_TRUE(Is<OperationDone>(BeginKey(a, "done")));
    EXPECT_EQ(Execute(a.Next(Checkpoint{"", "running", running, "point"})).code, ReplyCode::kOk);
    EXPECT_TRUE(Is<AttemptFinished>(Complete(a, "running", running, "paid")));
    Client heir = Open();
    EXPECT_TRUE(Is<AttemptFinished>(Complete(heir, "left", Attempt(BeginKey(heir, "left")), "r")));
    EXPECT_NE(Token(Acquire(a, "x")), 0u);
    EXPECT_NE(Token(Execute(a.Next(Campaign{.name = "e"}))), 0u);

    Advance(86'401);
    Client later = Open();
    EXPECT_NE(Attempt(BeginKey(later, "new")), 0u) << "expired keys make room";
  }
}

TEST_F(SetLimitsTest, DefaultsCarry100SmallOperationsASecondForADay) {
  constexpr std::uint64_t kOperations = 100 * 86'400;
  constexpr std::uint64_t kSample = 10;
  Client a = Open(10, std::string(30, 'l'));
  for (std::uint64_t i = 0; i < kSample; ++i) {
    const std::string key = absl::StrCat("123e4567-e89b-12d3-a456-42661417400", i);
    const Reply begun = Execute(a.Next(Begin{.key = key, .fingerprint = std::string(32, 'f')}));
    Complete(a, key, Attempt(begun), std::string(200, 'r'));
  }
  EXPECT_EQ(Use("key_memory_bytes").used, kSample * (128 + 36 + 32 + 200 + 30));
  for (const char* name : {"key_memory_bytes", "keys", "outcome_bytes"}) {
    EXPECT_LT(Use(name).used / kSample * kOperations, Use(name).limit / 10 * 9) << name;
  }
}

TEST_F(SetLimitsTest, LargestDescriptionsAtTheGreatestSizesFitIntoOneMessage) {
  ClusterLimits most;
  for (const LimitRule& rule : LimitRules()) {
    if (rule.max != kNoLimit) most.*rule.setting = rule.max;
  }
  MustSet(most);
  const std::string name(most.name_bytes, 'n'), label(most.label_bytes, 'l');
  const std::string value(most.value_bytes, 'v');
  Client leader = Open(10, label);
  const Revision term = Token(Execute(leader.Next(Campaign{.name = name, .value = value})));
  for (int i = 0; i < 110; ++i) {
    Execute(leader.Next(Proclaim{name, term, std::string(value.size(), i % 2 == 0 ? 'a' : 'b')}));
    Client other = Open(10, label);
    Execute(other.Next(Campaign{.name = name, .value = value}));
    Token(Execute(other.Next(
        AcquireLock{.name = name, .value = value, .mode = LockMode::kShared, .owner = label})));
  }
  for (const Operation& read : {Operation(GetElection{name, term}), Operation(GetLock{name})}) {
    const std::size_t bytes = EncodeReply(machine.Query(read)).size();
    EXPECT_GT(bytes, 100 * value.size());
    EXPECT_LT(bytes, 4u << 20);
  }
}

TEST_F(SetLimitsTest, PageOfKeysWithTheLongestLockNamesStaysNearOneMebibyte) {
  MustSet({.name_bytes = 4096});
  Client a = Open();
  for (int i = 1000; i < 1400; ++i) {
    a.acknowledged_through = a.last;
    const std::string key = absl::StrCat(i);
    Attempt(Execute(a.Next(Begin{.key = key, .lock = key + std::string(4092, 'n')})));
  }
  const Reply page = machine.Query(ListOperations{});
  EXPECT_TRUE(std::get<OperationList>(page.result).more);
  EXPECT_NEAR(static_cast<double>(EncodeReply(page).size()), 1 << 20, 64 << 10);
}

}  // namespace
}  // namespace tenure::machine
