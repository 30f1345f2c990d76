// The cluster's history: what is recorded, its times, its bounds, queries and snapshots.
#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/machine/fixture.h"
#include "tests/machine/snapshots.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class HistoryTest : public MachineTest {
 protected:
  static constexpr std::int64_t kStartMs = 1'800'000'000'000;
  using Lines = std::vector<std::string>;

  void SetUp() override {
    Start({.machine_version = kHistoryVersion});
    SetClock(kStartMs);
  }
  void SetClock(std::int64_t unix_ms, const std::string& leader = "") {
    machine.BeginEntry(now);
    machine.SetWallClock({.unix_ns = unix_ms * 1'000'000, .leader = leader, .term = 2});
    machine.EndEntry();
  }
  Reply Set(HistorySettings settings) {
    return Execute(
        {.machine_version = kHistoryVersion, .operation = SetHistory{std::move(settings)}});
  }
  HistoryPage Page(HistoryQuery query) const {
    return std::get<HistoryPage>(machine.Query(ReadHistory{std::move(query)}).result);
  }
  std::vector<HistoryRecord> Records(HistoryQuery query = {}) const {
    std::vector<HistoryRecord> records;
    do {
      const HistoryPage page = Page(query);
      records.insert(records.end(), page.records.begin(), page.records.end());
      query.after = page.next;
    } while (query.after != 0);
    return records;
  }
  // Each record as "event label".
  Lines Story(const std::string& name) const {
    Lines lines;
    for (const HistoryRecord& record : Records({.name = name})) {
      lines.push_back(absl::StrCat(HistoryName(record.event), " ", record.label));
    }
    return lines;
  }
  void Cycle(Client& client, const std::string& name) {
    client.acknowledged_through = client.last;
    Release(client, name, Token(Acquire(client, name)));
  }
};

TEST_F(HistoryTest, ChangeOfSomeSettingsKeepsTheOthersFromVersion4On) {
  const Command change = {.machine_version = 4,
                          .operation = SetHistory{{{"c/"}, 0}, true, {"a/"}, true}};
  EXPECT_EQ(Execute(change).code, ReplyCode::kVersion);
  Start({.machine_version = 4});
  Set({{"a/", "b/"}, 1 << 20});
  Execute(change);
  EXPECT_EQ(Page({}).settings, (HistorySettings{{"b/", "c/"}, 1 << 20}));
}

TEST_F(HistoryTest, Version3RecordsNoLimitAsEarlierReleasesDo) {
  Execute({.machine_version = kHistoryVersion, .operation = SetLimits{{.keys = 5}}});
  EXPECT_EQ(Records().back().reason, "the limit keys is 5, and was 9007199254740991");
}

TEST_F(HistoryTest, ExpiredHolderIsRecordedWithTimeTokenReasonAndSuccessor) {
  Client a = Open(10, "a"), b = Open(60, "b");
  const Revision token = Token(Acquire(a, "printer"));
  Advance(4);
  Acquire(b, "printer", kWaitForever);
  Advance(6);
  const std::vector<HistoryRecord> records = Records({.since_unix_ms = kStartMs + 1});
  const std::string why = "no renewal for 10s: the holder died, hung or was cut off";
  const std::int64_t at = kStartMs + 10'000;
  EXPECT_EQ(records, (std::vector<HistoryRecord>{
                         {2, at, HistorySubject::kSession, HistoryEvent::kExpired, "", a.session,
                          "a", 0, 0, why + "; it held 1 and waited for 0"},
                         {3, at, HistorySubject::kLock, HistoryEvent::kExpired, "printer",
                          a.session, "a", token, 10 * kSecond, why},
                         {4, at, HistorySubject::kLock, HistoryEvent::kGranted, "printer",
                          b.session, "b", Granted(b), 0, "after a wait of 6s"}}));
}

TEST_F(HistoryTest, OnlyTheFirstGrantAfterALossIsRecordedHoweverLateItComes) {
  Client a = Open(1, "a");
  Cycle(a, "x");
  Acquire(a, "x");
  Advance(3600);
  machine = *Restore(Snapshot(machine));
  Client b = Open(10, "b");
  Cycle(b, "x");
  Cycle(b, "x");
  EXPECT_EQ(Story("x"), (Lines{"expired a", "granted b"}));
}

TEST_F(HistoryTest, EachWayToLoseALockHasItsEvent) {
  Client closes = Open(10, "closes"), lapses = Open(10, "lapses"), holder = Open(10, "holder"),
         admin = Open(10, "admin");
  Acquire(closes, "x");
  Close(closes);
  Acquire(lapses, "x");
  Execute(lapses.Unsequenced(CloseSession{.lapsed = true}));
  const Revision token = Token(Execute(holder.Next(AcquireLock{.name = "x", .delay_ns = kSecond})));
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", token, "stuck"}));
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", GetLockState("x").delay, "it is dead"}));
  Execute(admin.Next(AcquireLock{.name = "x", .mode = LockMode::kShared}));
  ASSERT_OK(machine.StartRecovered({}, now));
  SetClock(kStartMs);
  EXPECT_EQ(Story("x"),
            (Lines{"closed closes", "granted lapses", "lapsed lapses", "granted holder",
                   "broken holder", "delay_ended ", "granted admin", "ended_by_recovery admin"}));
  EXPECT_EQ(Records({.name = "x"})[4].reason,
            absl::StrCat("broken by admin (session ", admin.session, "): stuck"));
  // An orderly close is no loss, so the session itself has no record.
  EXPECT_EQ(Records({.contains = "closes"}).size(), 1u);
  EXPECT_EQ(Records({.contains = "lapses"}).size(), 3u);
}

TEST_F(HistoryTest, EachLostPermitHasItsSuccessor) {
  const auto take = [this](double ttl_seconds, const std::string& label) {
    Client client = Open(ttl_seconds, label);
    Execute(client.Next(
        AcquireLock{.name = "s", .mode = LockMode::kPermits, .permits = 1, .total = 3}));
  };
  for (const char* const label : {"a", "b"}) take(1, label);
  Advance(1);
  machine = *Restore(Snapshot(machine));
  for (const char* const label : {"c", "d", "e"}) take(10, label);
  EXPECT_EQ(Story("s"), (Lines{"expired a", "expired b", "granted c", "granted d"}));
}

TEST_F(HistoryTest, BreakNamesTheClientThatTheAdministratorHasProved) {
  Client holder = Open(), admin{.key = {1, 1}};
  admin.session =
      Session(Execute(admin.Unsequenced(OpenSession{kSecond, "anybody", "ops.example"})));
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", Token(Acquire(holder, "x")), ""}));
  EXPECT_EQ(Records({.name = "x"}).at(0).reason,
            absl::StrCat("broken by anybody (session ", admin.session, " of ops.example)"));
}

TEST_F(HistoryTest, EveryChangeOfALeadIsRecorded) {
  Client a = Open(10, "a"), b = Open(10, "b");
  const Revision term = Token(Execute(a.Next(Campaign{"e"})));
  Execute(b.Next(Campaign{"e"}));
  Execute(a.Next(HandOver{"e", term, b.session, b.last}));
  Execute(b.Next(Resign{"e", Granted(b)}));
  EXPECT_EQ(Story("e"), (Lines{"granted a", "handed_over a", "granted b", "released b"}));
}

TEST_F(HistoryTest, TakeOverIsRecordedForTheAttemptAndItsLockAndTheOutcomeNamesWhoStoredIt) {
  Client a = Open(60, "a"), b = Open(60, "b");
  Execute(a.Next(Begin{.scope = "pay", .key = "1", .deadline_ns = kSecond, .lock = "account"}));
  Advance(2);
  const Revision token =
      Attempt(Execute(b.Next(Begin{.scope = "pay", .key = "1", .lock = "account"})));
  Advance(1);
  Execute(b.Next(FinishAttempt{"pay", "1", token}));
  EXPECT_EQ(Story("pay/1"), (Lines{"taken_over a", "granted b"}));
  EXPECT_EQ(Story("account"), Story("pay/1"));
  EXPECT_EQ(Records({.name = "pay/1"})[0].reason,
            absl::StrCat("taken over by b (session ", b.session, ") after its deadline"));
  machine = *Restore(Snapshot(machine));
  const auto key = std::get<OperationDescription>(machine.Query(GetOperation{"pay", "1"}).result);
  EXPECT_EQ(key.finished_by, "b");
  EXPECT_EQ(key.finished_unix_ms, kStartMs + 3000);
}

TEST_F(HistoryTest, OrdinaryGrantsAreRecordedOnlyForTheNamedPrefixes) {
  Client a = Open(10, "a");
  ASSERT_TRUE(Is<HistorySettings>(Set({.prefixes = {"pay/", "b", "b"}})));
  Cycle(a, "a");
  Cycle(a, "b1");
  Execute(a.Next(
      FinishAttempt{"pay", "1", Attempt(Execute(a.Next(Begin{"pay", "1"}))), Outcome::kFailed}));
  EXPECT_EQ(Story("a"), Lines{});
  EXPECT_EQ(Story("b1"), (Lines{"granted a", "released a"}));
  EXPECT_EQ(Records({.name = "pay/1"}).back().reason, "failed");
  EXPECT_EQ(Page({}).settings.prefixes, (Lines{"b", "pay/"}));
  EXPECT_EQ(Page({.name = "b1"}).settings.prefixes, Lines{"b"});
  EXPECT_EQ(Page({.name = "p"}).settings.prefixes, Lines{});
  EXPECT_EQ(Page({.name = "p", .by_prefix = true}).settings.prefixes, Lines{"pay/"});
}

TEST_F(HistoryTest, WrongSettingsAreRefusedAndChangeNothing) {
  for (const HistorySettings& wrong :
       std::vector<HistorySettings>{{.bytes_max = (256 << 10) - 1},
                                    {.bytes_max = (1 << 30) + 1},
                                    {.prefixes = {std::string(513, 'p')}}}) {
    EXPECT_EQ(Set(wrong).code, ReplyCode::kInvalid);
  }
  HistorySettings many;
  for (int i = 0; i < 65; ++i) many.prefixes.push_back(absl::StrCat(i));
  EXPECT_EQ(Set(many).code, ReplyCode::kInvalid);
  EXPECT_EQ(Page({}).settings, HistorySettings{});
}

TEST_F(HistoryTest, OrdinaryGrantsDisplaceNoLossAndWhatIsDroppedIsCounted) {
  Set({.prefixes = {""}, .bytes_max = 256 << 10});
  Client lost = Open(1, "lost"), busy = Open(60, "busy");
  Acquire(lost, "x");
  Advance(1);
  constexpr int kCycles = 5000;
  for (int i = 0; i < kCycles; ++i) {
    now += 1'000'000;
    Cycle(busy, "busy");
  }
  EXPECT_EQ(Story("x"), Lines{"expired lost"});
  const HistoryPage page = Page({});
  const std::vector<HistoryRecord> kept = Records({.name = "busy"});
  const HistoryPage losses = Page({.newest_first = true, .limit = 2, .only_losses = true});
  EXPECT_EQ(losses.records.size(), 2u);
  EXPECT_EQ(losses.records.at(0).name, "x");
  EXPECT_EQ(losses.next, 0u);
  EXPECT_EQ(page.dropped, DroppedHistory{});
  EXPECT_EQ(page.dropped_ordinary.records + kept.size(), 2u * kCycles + 1);
  EXPECT_LE(kept.front().time_unix_ms - page.dropped_ordinary.through_unix_ms, 1);
  EXPECT_LT(Snapshot(machine).size(), 132u << 10);

  Set({.bytes_max = 0});
  Acquire(busy, "y");
  Advance(60);
  EXPECT_EQ(Records().size(), 0u);
  EXPECT_EQ(Page({}).dropped_ordinary.records, 2u * kCycles + 1);
}

TEST_F(HistoryTest, BusyElectionAndLostSessionsThatHeldNothingDisplaceNoLoss) {
  Set({.bytes_max = 256 << 10});
  Client lost = Open(1, "lost"), busy = Open(60, std::string(256, 'b'));
  Acquire(lost, "x");
  Advance(1);
  for (int i = 0; i < 600; ++i) {
    Execute(Open(1, std::string(256, 'l')).Unsequenced(CloseSession{.lapsed = true}));
    Execute(busy.Next(Resign{"e", Token(Execute(busy.Next(Campaign{"e"})))}));
  }
  EXPECT_EQ(Story("x"), Lines{"expired lost"});
  EXPECT_GT(Page({}).dropped_ordinary.records, 0u);
}

TEST_F(HistoryTest, SessionWithVeryManyLocksDisplacesNoEarlierLoss) {
  Set({.bytes_max = 512 << 10});
  Client small = Open(1, "small"), huge = Open(2, "huge");
  Acquire(small, "x");
  for (int i = 0; i < 6000; ++i) {
    huge.acknowledged_through = huge.last;
    Acquire(huge, absl::StrCat("lock/", i));
  }
  Advance(1);
  for (Advance(1); machine.HasBacklog();) Advance(0);
  EXPECT_EQ(Story("x"), Lines{"expired small"});
  EXPECT_GT(Page({}).dropped_ordinary.records, 0u);
}

TEST_F(HistoryTest, RecordsOfANewLeaderWaitForItsClockAndAStallIsRecorded) {
  Client a = Open(1, "a");
  Acquire(a, "x");
  machine.ForgetWallClock();
  Advance(1);
  EXPECT_EQ(Story("x"), Lines{});
  machine = *Restore(Snapshot(machine));
  SetClock(kStartMs + 3'601'000, "n2");
  const std::vector<HistoryRecord> records = Records({.since_unix_ms = kStartMs + 3'601'000});
  ASSERT_EQ(records.size(), 4u);
  EXPECT_EQ(records[1].name, "x");
  EXPECT_TRUE(records[1].reason.ends_with(
      "; the cluster had no working leader for about 1h, until 1s before"))
      << records[1].reason;
  EXPECT_EQ(records[2].reason, "no leader worked for about 1h, or a wall clock jumped");
  EXPECT_EQ(records[3].reason, "n2 leads the cluster in term 2");
}

TEST_F(HistoryTest, StallIsNoReasonForTheLossOfASessionThatBeganAfterIt) {
  Start({.machine_version = kNewestMachineVersion});
  SetClock(kStartMs);
  Client before = Open(1, "before");
  Acquire(before, "x");
  machine.ForgetWallClock();
  SetClock(kStartMs + 22'000, "n2");
  Advance(2);  // the entry that ends the session comes a second late
  Advance(38);
  Client after = Open(1, "after");
  Acquire(after, "y");
  Advance(1);
  EXPECT_TRUE(absl::StrContains(Records({.name = "x"}).at(0).reason, "no working leader"));
  EXPECT_TRUE(Records({.name = "y"}).at(0).reason.ends_with("hung or was cut off"));
}

TEST_F(HistoryTest, IdleClusterHasNoStall) {
  SetClock(kStartMs + 3'600'000);
  EXPECT_EQ(Story(""), Lines{"started "});
}

TEST_F(HistoryTest, OlderMachineVersionRecordsNothingAndItsSnapshotHasNoNewField) {
  Start({.machine_version = 2});
  Client a = Open(1, "a");
  Execute(a.Next(FinishAttempt{"", "k", Attempt(Execute(a.Next(Begin{"", "k"})))}));
  Acquire(a, "x");
  ASSERT_OK(machine.StartRecovered({}, now));
  EXPECT_EQ(machine.Query(ReadHistory{}).code, ReplyCode::kVersion);
  v1::Snapshot snapshot;
  ASSERT_TRUE(snapshot.ParseFromString(Snapshot(machine)));
  for (const v1::SnapshotRecord& record : snapshot.records()) {
    EXPECT_FALSE(record.has_history());
    EXPECT_EQ(record.session().loss(), 0u);
    EXPECT_EQ(record.lock().journal().operation().finished_by(), "");
  }
  machine.RaiseVersion(3);
  SetClock(kStartMs);
  EXPECT_EQ(Records().at(0).reason, "machine version 3 is active");
}

TEST_F(HistoryTest, SnapshotHasTheHistoryOfItsBeginning) {
  Set({.prefixes = {""}, .bytes_max = 256 << 10});
  Client a = Open(10, "a");
  for (int i = 0; i < 2000; ++i) Cycle(a, "x");
  const std::vector<HistoryRecord> before = Records();
  const std::unique_ptr<SnapshotEncoder> encoder = machine.Freeze();
  for (int i = 0; i < 2000; ++i) Cycle(a, "y");
  machine = *Restore(ReadAll(*encoder));
  EXPECT_EQ(Records(), before);
}

// Two rings of many blocks, with a wall clock that also goes back.
TEST_F(HistoryTest, RandomQueriesInPagesFindWhatAScanOfAllRecordsFinds) {
  Set({.prefixes = {"a"}});
  std::mt19937_64 random(1);
  Client client = Open(60, std::string(250, 'l'));
  for (int i = 0; i < 1600; ++i) {
    if (i % 100 == 0) SetClock(kStartMs + i * 10 - static_cast<std::int64_t>(random() % 1500));
    client.acknowledged_through = client.last;
    client.events_seen_through = machine.revision();
    const std::string name = absl::StrCat("a", random() % 20);
    if (random() % 3 != 0) {
      Cycle(client, name);
    } else {
      Execute(client.Next(BreakLock{ObjectKind::kLock, "", name, Token(Acquire(client, name))}));
    }
  }
  const std::vector<HistoryRecord> all = Records();
  for (std::size_t i = 0; i < all.size(); ++i) ASSERT_EQ(all[i].number, i + 1);
  EXPECT_NE(Page({.name = "none"}).next, 0u) << "one read searches only a part";
  for (int round = 0; round < 30; ++round) {
    const auto time = [&] {
      return random() % 2 == 0 ? 0 : kStartMs + static_cast<std::int64_t>(random() % 16'000);
    };
    const HistoryQuery query{.name = random() % 3 == 0 ? "" : "a1",
                             .by_prefix = random() % 2 == 0,
                             .contains = random() % 2 == 0 ? "" : "7",
                             .since_unix_ms = time(),
                             .until_unix_ms = time(),
                             .newest_first = random() % 2 == 0,
                             .limit = 50 + static_cast<std::uint32_t>(random() % 900)};
    std::vector<HistoryRecord> wanted = all;
    std::erase_if(wanted, [&](const HistoryRecord& record) {
      const bool whole = !query.by_prefix && !query.name.empty();
      return (whole ? record.name != query.name : !record.name.starts_with(query.name)) ||
             record.name.find(query.contains) == std::string::npos ||
             record.time_unix_ms < query.since_unix_ms ||
             (query.until_unix_ms != 0 && record.time_unix_ms > query.until_unix_ms);
    });
    if (query.newest_first) std::reverse(wanted.begin(), wanted.end());
    ASSERT_TRUE(Records(query) == wanted) << "round " << round;
  }
}

TEST_F(HistoryTest, ListsKeepToTheirPrefixAndAttemptsAreListedWithoutFinishedKeys) {
  Client a = Open();
  for (const char* const name : {"a", "b", "b/1", "b/2", "c"}) Acquire(a, name);
  const auto locks = [this](const ListLocks& list) {
    Lines names;
    const LockList page = std::get<LockList>(machine.Query(list).result);
    for (const LockDescription& lock : page.locks) names.push_back(lock.name);
    return std::pair(names, page.more);
  };
  EXPECT_EQ(locks({"", 2, "b"}), std::pair(Lines{"b", "b/1"}, true));
  EXPECT_EQ(locks({"b", 2, "b"}), std::pair(Lines{"b/1", "b/2"}, false));
  EXPECT_EQ(locks({"a", 9, "b/"}), std::pair(Lines{"b/1", "b/2"}, false));
  EXPECT_EQ(locks({"bz", 9, "b"}), std::pair(Lines{}, false));

  Execute(a.Next(Begin{"", "1"}));
  Execute(a.Next(FinishAttempt{"s", "2", Attempt(Execute(a.Next(Begin{"s", "2"})))}));
  Execute(a.Next(Begin{"t", "3"}));
  const auto first = std::get<OperationList>(machine.Query(ListAttempts{.limit = 1}).result);
  const auto second = std::get<OperationList>(machine.Query(ListAttempts{"", "1"}).result);
  EXPECT_EQ(first.operations.at(0).key, "1");
  EXPECT_TRUE(first.more);
  ASSERT_EQ(second.operations.size(), 1u);
  EXPECT_EQ(second.operations[0].scope, "t");
}

}  // namespace
}  // namespace tenure::machine
