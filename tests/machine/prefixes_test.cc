// Observers of all locks under a prefix: the changes that they get, and the gaps that they learn
// of.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "machine/codec.h"
#include "prefixes_fixture.h"
#include "snapshots.h"
#include "tests/support/status.h"
#include "workload.h"

namespace tenure::machine {
namespace {

class PrefixesTest : public PrefixFixture {
 protected:
  // A change's kind, lock and token.
  using Briefs = std::vector<std::tuple<ChangeKind, std::string, Revision>>;

  void SetUp() override {
    PrefixFixture::SetUp();
    watcher_ = Open(60, "watcher");
  }
  // Makes the machine record the changes under `prefix`. Returns the revision to continue from.
  Revision Watch(const std::string& prefix) {
    const Reply reply = Send(watcher_, Under(prefix, 0));
    EXPECT_TRUE(Is<Observed>(reply)) << reply.message;
    return reply.revision;
  }
  // The changes after a revision. Empty if there is none yet.
  Observed Since(const std::string& prefix, Revision after) {
    const Reply reply = Send(watcher_, Under(prefix, after));
    if (Is<Observed>(reply)) return std::get<Observed>(reply.result);
    EXPECT_TRUE(Is<Observing>(reply)) << reply.message;
    Send(watcher_, CancelWait{watcher_.last});
    return {};
  }
  static Briefs Brief(const Observed& observed) {
    Briefs briefs;
    for (const Change& change : observed.changes)
      briefs.emplace_back(change.kind, change.lock, change.token);
    return briefs;
  }
  void Cycle(Client& client, const std::string& name, const std::string& value = "") {
    Send(client, ReleaseLock{name, Token(Send(client, AcquireLock{name, 0, value}))});
  }
  // Observes as many other prefixes as the machine keeps without an observer.
  void FillIdleList() {
    for (int i = 0; i < 1024; ++i) Watch(absl::StrCat("other/", i));
  }

  Client watcher_;
};

TEST_F(PrefixesTest, GrantReleaseBreakAndLossAreReportedInOrder) {
  Client a = Open(5, "a"), b = Open(60, "b");
  const Revision earlier = Token(Acquire(a, "p/earlier"));
  const Revision start = Watch("p/");
  Advance(1);
  const Revision first = Token(Acquire(a, "p/1", 0, "value"));
  Acquire(b, "p/1", kWaitForever);
  Release(a, "p/1", first);
  const Revision second = Granted(b);
  Send(a, BreakLock{ObjectKind::kLock, "", "p/1", second, "stuck"});
  Advance(5);
  const Observed observed = Since("p/", start);
  EXPECT_FALSE(observed.gap);
  ASSERT_EQ(Brief(observed), (Briefs{{ChangeKind::kGranted, "p/1", first},
                                     {ChangeKind::kReleased, "p/1", first},
                                     {ChangeKind::kGranted, "p/1", second},
                                     {ChangeKind::kBroken, "p/1", second},
                                     {ChangeKind::kLost, "p/earlier", earlier}}));
  EXPECT_EQ(
      observed.changes[0],
      (Change{first, ChangeKind::kGranted, first, a.session, "a", "value", kSecond, {}, "p/1"}));
  EXPECT_THAT(observed.changes[3].value, ::testing::HasSubstr("stuck"));
  EXPECT_EQ(Since("p/", observed.changes[2].revision).changes.size(), 2u);
}

TEST_F(PrefixesTest, PermitsAreReportedWithTheirNumberAndLowestSeat) {
  Client a = Open(), b = Open();
  const Revision start = Watch("p/");
  const Revision two = Token(Send(a, Permits("p/s", 2)));
  Token(Send(b, Permits("p/s", 3)));
  Release(a, "p/s", two);
  Token(Send(a, Permits("p/s", 4)));  // gets the seats 0, 1, 5 and 6
  Close(b);
  std::vector<std::pair<std::uint64_t, std::uint64_t>> seen;
  for (const Change& change : Since("p/", start).changes) {
    seen.emplace_back(change.permits, change.seat);
    EXPECT_TRUE(change.shared_by.empty());
  }
  EXPECT_EQ(seen, (decltype(seen){{2, 0}, {3, 2}, {2, 0}, {4, 0}, {3, 2}}));
}

TEST_F(PrefixesTest, AttemptIsReportedOnlyByItsLockAndElectionsNotAtAll) {
  Client a = Open();
  const Revision start = Watch("p/");
  Send(a, Resign{"p/e", Token(Send(a, Campaign{"p/e"}))});
  const Revision token = Attempt(Send(a, Begin{.scope = "p/", .key = "k", .lock = "p/x"}));
  Send(a, FinishAttempt{"p/", "k", token});
  EXPECT_EQ(Brief(Since("p/", start)),
            (Briefs{{ChangeKind::kGranted, "p/x", token}, {ChangeKind::kReleased, "p/x", token}}));
}

TEST_F(PrefixesTest, PrefixAndLockOfTheSameNameHaveTheirOwnHistories) {
  Client a = Open();
  Send(watcher_, Observe{ObjectKind::kLock, "p", 0});
  const Revision start = Watch("p");
  Acquire(a, "p");
  Acquire(a, "p1");
  EXPECT_EQ(LocksOf(Since("p", start).changes), (Names{"p", "p1"}));
  const Reply own = Send(watcher_, Observe{ObjectKind::kLock, "p", start});
  EXPECT_EQ(LocksOf(std::get<Observed>(own.result).changes), Names{""});
}

TEST_F(PrefixesTest, WaitEndsWithTheFirstChangeUnderItsPrefix) {
  Client a = Open();
  ASSERT_TRUE(Is<Observing>(Send(watcher_, Under("p/", Watch("p/")))));
  Acquire(a, "p");
  EXPECT_TRUE(EventsFor<ChangedEvent>(watcher_).empty());
  const Revision token = Token(Acquire(a, "p/1"));
  const std::vector<ChangedEvent> changed = EventsFor<ChangedEvent>(watcher_);
  ASSERT_EQ(changed.size(), 1u);
  EXPECT_EQ(changed[0].observe, watcher_.last);
  EXPECT_EQ(changed[0].change.lock, "p/1");
  EXPECT_EQ(changed[0].change.token, token);
  EXPECT_FALSE(changed[0].gap);
}

// An observer continues after the revision of its event, and so would miss the other grants.
TEST_F(PrefixesTest, EventOmitsGrantsThatShareARevisionAndTheNextObserveHasThemAll) {
  for (const bool queued : {false, true}) {
    SCOPED_TRACE(queued);
    SetUp();
    Client a = Open(), b = Open();
    const Revision blocker = queued ? Token(Acquire(b, "q")) : 0;
    const Revision start = Watch("p/");
    ASSERT_TRUE(Is<Observing>(Send(watcher_, Under("p/", start))));
    const Reply reply =
        Send(a, AcquireAll{{{"p/1"}, {"q"}, {"p/2", LockMode::kShared}}, kWaitForever});
    if (queued) Release(b, "q", blocker);
    const Revision token = queued ? Granted(a) : Token(reply);
    const std::vector<ChangedEvent> changed = EventsFor<ChangedEvent>(watcher_);
    ASSERT_EQ(changed.size(), 1u);
    EXPECT_EQ(changed[0].change.revision, 0u);
    EXPECT_EQ(Brief(Since("p/", start)),
              (Briefs{{ChangeKind::kGranted, "p/1", token}, {ChangeKind::kGranted, "p/2", token}}));
  }
}

// Three letters give many nested prefixes, and many siblings that sort between them.
TEST_F(PrefixesTest, EachPrefixGetsTheChangesThatANaiveSearchFinds) {
  for (std::uint32_t seed = 1; seed <= 20; ++seed) {
    SetUp();
    std::mt19937 random(seed);
    const auto draw = [&random](std::uint32_t longest) {
      std::string name(1 + random() % longest, ' ');
      for (char& letter : name) letter = "ab\xff"[random() % 3];
      return name;
    };
    Client a = Open();
    std::map<std::string, std::pair<Revision, Names>> expected;
    for (int step = 0; step < 150; ++step) {
      if (random() % 20 < 1 + seed % 8) {
        const std::string prefix = draw(4);
        expected.try_emplace(prefix, Watch(prefix), Names{});
        continue;
      }
      const std::string name = draw(5);
      Cycle(a, name);
      for (auto& [prefix, seen] : expected) {
        if (name.starts_with(prefix)) seen.second.insert(seen.second.end(), 2, name);
      }
    }
    for (const auto& [prefix, seen] : expected)
      ASSERT_EQ(LocksOf(Since(prefix, seen.first).changes), seen.second) << "seed " << seed;
  }
}

TEST_F(PrefixesTest, HistoryKeeps32KibibytesAndThenReportsAGap) {
  Client a = Open(60, "a");
  const Revision start = Watch("p/");
  // Each grant counts 1 KiB: 64 bytes, the name, the label and the value.
  const std::string value(1024 - 64 - 5 - 1, 'v');
  std::vector<Revision> tokens;
  const auto grant = [&](int i) {
    tokens.push_back(Token(Send(a, AcquireLock{absl::StrCat("p/", 100 + i), 0, value})));
  };
  for (int i = 0; i < 32; ++i) grant(i);
  EXPECT_FALSE(Since("p/", start).gap);
  // The bytes are not in the snapshot. The restored machine must count them again.
  machine = *Restore(Snapshot(machine));
  grant(32);
  const Observed behind = Since("p/", start);
  EXPECT_TRUE(behind.gap);
  EXPECT_TRUE(behind.changes.empty());
  const Observed kept = Since("p/", tokens[0]);
  EXPECT_FALSE(kept.gap);
  ASSERT_EQ(kept.changes.size(), 32u);
  EXPECT_EQ(kept.changes[0].token, tokens[1]);
  EXPECT_TRUE(std::get<Observed>(Send(watcher_, Under("p/", 0)).result).changes.empty());
}

TEST_F(PrefixesTest, AbandonedPrefixIsDroppedWhenItsHistoryOverflows) {
  Client a = Open();
  Watch("p/");
  for (int i = 0; i < 10; ++i) Cycle(a, "p/1", std::string(4096, 'v'));
  const Revision late = machine.revision();
  Cycle(a, "p/1");
  EXPECT_TRUE(Since("p/", late).gap);
}

TEST_F(PrefixesTest, RecoveryIsAGapForAnObserverThatWasAheadOfTheLog) {
  const Revision ahead = Watch("p/") + 800;
  ASSERT_OK(machine.StartRecovered({}, machine.now_ns(), 1));
  watcher_ = Open();
  EXPECT_TRUE(Since("p/", ahead).gap);
}

TEST_F(PrefixesTest, ListOfAttemptsEndsBeforeThePrefixes) {
  ASSERT_TRUE(Is<Observing>(Send(watcher_, Under("p/", Watch("p/")))));
  EXPECT_TRUE(std::get<OperationList>(machine.Query(ListAttempts{}).result).operations.empty());
}

TEST_F(PrefixesTest, PartlyDroppedRevisionIsAGap) {
  Client a = Open();
  const Revision start = Watch("p/");
  ASSERT_TRUE(Is<Observing>(Send(watcher_, Under("p/", start))));
  AcquireAll all{{}, 0, std::string(4096, 'v')};
  for (int i = 0; i < 40; ++i) all.locks.push_back({absl::StrCat("p/", i)});
  const Revision token = Token(Send(a, all));
  const Observed observed = Since("p/", token - 1);
  EXPECT_LT(observed.changes.size(), 40u);
  EXPECT_TRUE(observed.gap);
}

TEST_F(PrefixesTest, ChangesBeforeTheFirstObserveAreAGap) {
  Client a = Open();
  const Revision before = machine.revision();
  Cycle(a, "p/1");
  EXPECT_TRUE(Since("p/", before).gap);
}

TEST_F(PrefixesTest, EvictedPrefixReportsAGapAndAnAwaitedOneIsNotEvicted) {
  Client a = Open(), waiter = Open();
  const Revision start = Watch("p/");
  ASSERT_TRUE(Is<Observing>(Send(waiter, Under("p/x/", Watch("p/x/")))));
  FillIdleList();
  Cycle(a, "p/x/1");
  const Observed evicted = Since("p/", start);
  EXPECT_TRUE(evicted.gap);
  EXPECT_TRUE(evicted.changes.empty());
  const Observed kept = Since("p/x/", start);
  EXPECT_FALSE(kept.gap);
  EXPECT_EQ(kept.changes.size(), 2u);

  const Revision again = machine.revision();
  Cycle(a, "p/2");
  EXPECT_EQ(LocksOf(Since("p/", again).changes), (Names{"p/2", "p/2"}));
}

TEST_F(PrefixesTest, OnlyLocksWithANonEmptyPrefixAreObserved) {
  for (const ObjectKind kind : {ObjectKind::kElection, ObjectKind::kOperation})
    EXPECT_EQ(Send(watcher_, Observe{kind, "p/", 0, true}).code, ReplyCode::kInvalid);
  EXPECT_EQ(Send(watcher_, Under("", 0)).code, ReplyCode::kInvalid);
  EXPECT_EQ(Send(watcher_, Under(std::string(513, 'p'), 0)).code, ReplyCode::kInvalid);
}

TEST_F(PrefixesTest, AwaitedPrefixesAreLimitedAndTakeNoRoomFromLocks) {
  StartWith({.locks_max = 2});
  watcher_ = Open();
  for (const char* const prefix : {"a/", "b/"})
    ASSERT_TRUE(Is<Observing>(Send(watcher_, Under(prefix, machine.revision()))));
  const Reply refused = Send(watcher_, Under("c/", machine.revision()));
  EXPECT_EQ(refused.code, ReplyCode::kLimit);
  EXPECT_THAT(refused.message, ::testing::HasSubstr("observed prefixes"));
  Client a = Open();
  Token(Acquire(a, "x"));
  Close(watcher_);
  EXPECT_TRUE(Is<Observing>(Send(a, Under("c/", machine.revision()))));
}

TEST_F(PrefixesTest, OlderVersionsRefuseToObserveAndNoCommandCanDeclareOne) {
  for (const std::uint32_t version : {1U, 2U}) {
    Start({.machine_version = version});
    watcher_ = Open();
    EXPECT_EQ(Send(watcher_, Under("p/", 0)).code, ReplyCode::kVersion);
    for (const Operation& operation : {Operation(Under("p/", 0)), Operation(ListHolders{{"p"}})}) {
      const auto decode = [&](std::uint32_t declared) {
        const Command command{.machine_version = declared, .operation = operation};
        return DecodeCommand(EncodeCommand(command), version).status().code();
      };
      EXPECT_EQ(decode(3), absl::StatusCode::kUnimplemented);
      EXPECT_EQ(decode(version), absl::StatusCode::kInvalidArgument);
    }
    machine.RaiseVersion(3);
    EXPECT_TRUE(Is<Observed>(Send(watcher_, Under("p/", 0))));
  }
}

// The commands during the snapshot change an awaited prefix, and evict an idle one.
TEST_F(PrefixesTest, SnapshotOfARunningMachineGivesTheSameLaterAnswers) {
  Client a = Open(), waiter = Open();
  const Revision start = Watch("p/");
  Watch("p/x/");
  Token(Send(a, Permits("p/x/s", 2)));
  ASSERT_TRUE(Is<Observing>(Send(waiter, Under("p/x/", machine.revision()))));
  const std::uint64_t hash = machine.StateHash();
  const std::string expected = Snapshot(machine);

  std::vector<Command> later = {a.Next(Permits("p/x/s", 1)), a.Next(Under("p/", start))};
  for (int i = 0; i < 1024; ++i) later.push_back(a.Next(Under(absl::StrCat("other/", i), 0)));
  later.push_back(a.Next(AcquireLock{"p/x/1", 0, ""}));
  later.push_back(a.Next(Under("p/", start)));
  const auto run = [&](Machine& on) {
    const Applied applied = on.Apply(now, later);
    Names answers;
    for (const Reply& reply : applied.replies) answers.push_back(EncodeReply(reply));
    for (const SessionEvent& event : applied.events) answers.push_back(EncodeEvent(event));
    EXPECT_EQ(applied.events.size(), 1u);
    EXPECT_TRUE(std::get<Observed>(applied.replies.back().result).gap);
    return answers;
  };
  const std::unique_ptr<SnapshotEncoder> encoder = machine.Freeze();
  const Names answers = run(machine);
  const std::string bytes = ReadAll(*encoder);
  EXPECT_TRUE(SortedRecords(bytes) == SortedRecords(expected));
  absl::StatusOr<Machine> restored = Restore(bytes);
  ASSERT_OK(restored);
  EXPECT_EQ(restored->StateHash(), hash);
  EXPECT_TRUE(run(*restored) == answers);
  EXPECT_EQ(restored->StateHash(), machine.StateHash());
}

TEST_F(PrefixesTest, SnapshotWithAHeldOrRequestedPrefixIsRefused) {
  ASSERT_TRUE(Is<Observing>(Send(watcher_, Under("p/", machine.revision()))));
  v1::Snapshot whole;
  ASSERT_TRUE(whole.ParseFromString(Snapshot(machine)));
  whole.mutable_records()->RemoveLast();
  const auto refusal = [&](const auto& edit) {
    v1::Snapshot edited = whole;
    for (v1::SnapshotRecord& record : *edited.mutable_records()) edit(record);
    return std::string(Restore(WithTrailer(edited)).status().message());
  };
  const auto share = [](v1::SnapshotRecord& record) {
    if (record.has_lock()) record.mutable_lock()->mutable_shares()->set_total(1);
  };
  const auto request = [](v1::SnapshotRecord& record) {
    if (record.has_wait()) record.mutable_wait()->set_observes(false);
  };
  EXPECT_EQ(refusal([](v1::SnapshotRecord& /*record*/) {}), "");
  EXPECT_THAT(refusal(share), ::testing::HasSubstr("a prefix or a value is held"));
  EXPECT_THAT(refusal(request), ::testing::HasSubstr("a prefix or a value is waited for"));
}

// What a client relies on: the changes are sorted, and applying them gives the current holders.
TEST_F(PrefixesTest, ChangesOfRandomLogsAddUpToTheListedHolders) {
  const Names prefixes = {"sh", "lock"};
  std::size_t compared = 0;
  for (int seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    Genesis genesis = TightGenesis(seed % 2 == 0 ? 1 : 1000);
    genesis.machine_version = kNewestMachineVersion;
    Start(genesis);
    Client first = Open();
    Entry opening{0, {Command{.key = first.key, .operation = OpenSession{10 * kSecond}}}};
    for (const std::string& prefix : prefixes)
      opening.commands.push_back(first.Next(Under(prefix, 0)));
    std::vector<Applied> applied;
    std::vector<std::uint64_t> hashes;
    const std::vector<Entry> log =
        RandomLog(seed, genesis, 800, &applied, &hashes, [&](int i, Entry& entry) {
          if (i == 0) entry = opening;
        });

    Machine running;
    ASSERT_OK(running.Start(genesis, 0));
    for (std::size_t i = 0; i < log.size(); ++i) {
      running.Apply(log[i].stamp, log[i].commands);
      if (i % 50 != 49) continue;
      // The checks use a copy, because their commands would change the tokens of the log.
      machine = *Restore(Snapshot(running));
      now = log[i].stamp;
      watcher_ = Open();
      while (machine.HasBacklog()) Apply({});
      for (const std::string& prefix : prefixes) {
        const Observed observed = Since(prefix, first.session);
        if (observed.gap) continue;  // the later entries overflow a busy prefix
        using Hold = std::tuple<SessionId, std::uint64_t, std::uint64_t>;
        std::map<std::pair<std::string, Revision>, Hold> summed, listed;
        Revision last = 0;
        for (const Change& change : observed.changes) {
          ASSERT_GE(change.revision, last);
          last = change.revision;
          const std::pair key(change.lock, change.token);
          const Hold hold(change.session, change.permits, change.seat);
          if (change.kind == ChangeKind::kGranted) {
            ASSERT_TRUE(summed.emplace(key, hold).second);
          } else {
            ASSERT_EQ(summed[key], hold);
            summed.erase(key);
          }
        }
        for (const ListedHolder& each : AllPages({.name = prefix, .by_prefix = true, .limit = 2}))
          listed[{each.lock, each.holder.token}] = {each.holder.session, each.holder.permits,
                                                    each.seat};
        ASSERT_EQ(summed, listed) << "entry " << i;
        compared += listed.size();
      }
    }
  }
  EXPECT_GT(compared, 200u);
}

}  // namespace
}  // namespace tenure::machine
