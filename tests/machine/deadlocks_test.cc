// Tests deadlock detection: a wait that asks for detection and closes a cycle of owners is refused.
// Other waits are queued.
#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "fixture.h"
#include "machine/snapshot/snapshot.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class DeadlocksTest : public MachineTest {
 protected:
  static AcquireLock Wanted(const std::string& name, const std::string& owner,
                            LockMode mode = LockMode::kExclusive) {
    AcquireLock acquire{name, kWaitForever, ""};
    acquire.mode = mode;
    acquire.owner = owner;
    acquire.detect_deadlock = !owner.empty();
    return acquire;
  }
  Reply Lock(Client& client, const std::string& owner, const std::string& name,
             LockMode mode = LockMode::kExclusive) {
    return Execute(client.Next(Wanted(name, owner, mode)));
  }
  Reply AcquirePermits(Client& client, const std::string& owner, std::uint64_t permits,
                       std::uint64_t total) {
    AcquireLock acquire = Wanted("s", owner, LockMode::kPermits);
    acquire.permits = permits;
    acquire.total = total;
    return Execute(client.Next(acquire));
  }
  Reply All(Client& client, const std::string& owner, std::vector<LockInSet> locks) {
    return Execute(
        client.Next(AcquireAll{std::move(locks), kWaitForever, "", owner, !owner.empty()}));
  }
  static std::vector<WaitingOwner> Cycle(const Reply& reply) {
    EXPECT_EQ(reply.code, ReplyCode::kDeadlock) << reply.result.index();
    const auto* deadlock = std::get_if<Deadlock>(&reply.result);
    return deadlock == nullptr ? std::vector<WaitingOwner>() : deadlock->cycle;
  }
  static std::string Shown(const Reply& reply) {
    std::string shown;
    for (const WaitingOwner& waiting : Cycle(reply)) {
      absl::StrAppend(&shown, waiting.owner, ":", waiting.lock, " ");
    }
    return shown;
  }
};

TEST_F(DeadlocksTest, OppositeLockOrderIsRefusedAsDeadlock) {
  Client a = Open(60), b = Open(60);
  Token(Lock(a, "a", "x"));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "y")));
  const Reply refused = Lock(b, "b", "x");
  EXPECT_EQ(Cycle(refused),
            (std::vector<WaitingOwner>{{b.session, "b", "x"}, {a.session, "a", "y"}}));
  EXPECT_NE(refused.message.find("'b' of session"), std::string::npos) << refused.message;
  EXPECT_EQ(GetLockState("x").waiting, 0u) << "the refused wait is not queued";
  EXPECT_EQ(Cycle(Execute(b.Make(Wanted("x", "b"), b.last))), Cycle(refused))
      << "a retry reports the same cycle";
  // The refused owner resolves the conflict by releasing its lock.
  Release(b, "y", GetLockState("y").holder.token);
  EXPECT_NE(Granted(a), 0u);
}

TEST_F(DeadlocksTest, OwnerWaitingForItsOwnLockIsRefused) {
  Client a = Open(60);
  Token(Lock(a, "a", "x"));
  EXPECT_EQ(Shown(Lock(a, "a", "x")), "a:x ");
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "another", "x")));
  AcquireLock again = Wanted("x", "a");
  again.reentrant = true;
  EXPECT_TRUE(Is<LockGranted>(Execute(a.Next(again))));
}

TEST_F(DeadlocksTest, OnlyWaitThatAsksForDetectionAndClosesCycleIsRefused) {
  Client a = Open(60), b = Open(60), c = Open(60), d = Open(60);
  Token(Lock(a, "a", "x"));
  Token(Lock(b, "b", "y"));
  Token(Lock(c, "c", "z"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "y")));
  AcquireLock blind = Wanted("x", "b");
  blind.detect_deadlock = false;
  EXPECT_TRUE(Is<LockQueued>(Execute(b.Next(blind))));
  EXPECT_TRUE(Is<LockQueued>(Lock(c, "c", "x"))) << "c waits for a cycle, but is not in it";
  EXPECT_TRUE(Is<LockQueued>(Lock(d, "d", "z")));
  EXPECT_EQ(Lock(a, "", "y").code, ReplyCode::kOk) << "an unnamed owner is never in a cycle";
  AcquireLock nameless = Wanted("y", "");
  nameless.detect_deadlock = true;
  EXPECT_EQ(Execute(a.Next(nameless)).code, ReplyCode::kInvalid);
  EXPECT_EQ(Execute(a.Next(AcquireAll{{{"y"}}, kWaitForever, "", "", true})).code,
            ReplyCode::kInvalid);
  AcquireLock tried = Wanted("x", "b");
  tried.wait_ns = 0;
  EXPECT_TRUE(Is<LockHeld>(Execute(b.Next(tried)))) << "a try does not wait";
}

TEST_F(DeadlocksTest, SameOwnerNameInAnotherSessionIsAnotherOwner) {
  Client a = Open(60), b = Open(60);
  Token(Lock(a, "me", "x"));
  Token(Lock(b, "me", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "me", "y")));
  EXPECT_EQ(Cycle(Lock(b, "me", "x")).size(), 2u);
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "other", "x")));
}

TEST_F(DeadlocksTest, CycleThroughEarlierWaiterIsFound) {
  Client a = Open(60), b = Open(60), c = Open(60), unnamed = Open(60);
  Token(Lock(c, "c", "x"));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "x")));
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "b", "x")));
  // b is behind a in the queue of x. If a also waited for y, a would keep x until b releases y,
  // while b keeps y until it gets x.
  EXPECT_EQ(Shown(Lock(a, "a", "y")), "a:y b:x ");
  // The cycle may also pass through an unnamed writer, behind which a reader waits.
  Start();
  a = Open(60), b = Open(60), unnamed = Open(60);
  Token(Lock(a, "a", "x", LockMode::kShared));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(unnamed, "", "x")));
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "b", "x", LockMode::kShared)));
  EXPECT_EQ(Shown(Lock(a, "a", "y")), "a:y b:x ");
  // The cycle is also found if a dead session's wait is still queued between a and b.
  Genesis slow;
  slow.limits.cleanup_per_entry = 1;
  Start(slow);
  a = Open(60), b = Open(60), c = Open(60);
  Client dead = Open(60);
  Token(Lock(c, "c", "x"));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "x")));
  for (int i = 0; i < 5; ++i) Token(Lock(dead, "d", absl::StrCat("d", i)));
  EXPECT_TRUE(Is<LockQueued>(Lock(dead, "d", "x")));
  Close(dead);
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "b", "x")));
  EXPECT_EQ(Shown(Lock(a, "a", "y")), "a:y b:x ");
}

TEST_F(DeadlocksTest, ReadersOfSameLockAreNotReportedAsDeadlock) {
  Client a = Open(60), b = Open(60), c = Open(60);
  Token(Lock(a, "a", "x", LockMode::kShared));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockGranted>(Lock(b, "b", "x", LockMode::kShared)));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "y")));
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "another", "x"))) << "an owner without holds closes no cycle";
  EXPECT_EQ(Lock(b, "b", "x").code, ReplyCode::kConflict) << "an upgrade is always refused";
  // Two readers wait for z behind its holder. Neither reader blocks the other.
  Token(Lock(c, "c", "z"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a2", "z", LockMode::kShared)));
  Token(Lock(b, "b2", "w"));
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "b2", "z", LockMode::kShared)));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a2", "w")));
}

TEST_F(DeadlocksTest, CycleThroughReaderThatBlocksWriterIsFound) {
  Client a = Open(60), b = Open(60), c = Open(60);
  Token(Lock(a, "a", "x", LockMode::kShared));
  Token(Lock(c, "", "x", LockMode::kShared));
  Token(Lock(b, "b", "y"));
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "y")));
  EXPECT_EQ(Shown(Lock(b, "b", "x")), "b:x a:y ");
}

TEST_F(DeadlocksTest, SemaphoreClosesCycleOnlyIfTooFewPermitsRemain) {
  for (const bool enough : {true, false}) {
    Start();
    Client a = Open(60), b = Open(60), outside = Open(60);
    Token(AcquirePermits(a, "a", 1, 3));
    Token(AcquirePermits(outside, enough ? "" : "a2", 1, 3));
    Token(Lock(b, "b", "y"));
    EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "y")));
    if (!enough) {
      // The owner a2 holds one permit, and also waits for b's lock y.
      EXPECT_TRUE(Is<LockQueued>(Lock(outside, "a2", "y")));
    }
    EXPECT_EQ(Cycle(AcquirePermits(b, "b", 3, 3)).size(), 2u) << "b needs a's permit";
    const Reply two = AcquirePermits(b, "b", 2, 3);
    if (enough) {
      EXPECT_TRUE(Is<LockQueued>(two)) << "the unnamed owner may release its permit";
    } else {
      EXPECT_EQ(Shown(two).substr(0, 4), "b:s ");
    }
  }
}

TEST_F(DeadlocksTest, CycleThroughAnyQueueOfAcquireAllIsFound) {
  Client a = Open(60), b = Open(60), c = Open(60);
  Token(Lock(a, "a", "x"));
  EXPECT_TRUE(Is<LockQueued>(All(b, "b", {{"x"}, {"y"}})));
  // y is free, but b is first in its queue, and b waits for a's lock x.
  EXPECT_EQ(Shown(Lock(a, "a", "y")), "a:y b:x ");
  EXPECT_EQ(Shown(All(a, "a", {{"z"}, {"y"}})), "a:y b:x ");
  EXPECT_TRUE(Is<LockGranted>(Lock(a, "a", "z")));
  // A reader also queues behind an AcquireAll that wants to share the same lock.
  EXPECT_TRUE(Is<LockQueued>(All(c, "c", {{"z"}, {"w", LockMode::kShared}})));
  EXPECT_EQ(Shown(Lock(a, "a", "w", LockMode::kShared)), "a:w c:z ");
}

TEST_F(DeadlocksTest, DeadSessionsAndCancelledWaitsFormNoCycle) {
  Client a = Open(60), b = Open(5), c = Open(60);
  Token(Lock(a, "a", "x"));
  Token(Lock(b, "b", "y"));
  Token(Lock(c, "c", "z"));
  EXPECT_TRUE(Is<LockQueued>(Lock(b, "b", "x")));
  Close(b);
  EXPECT_TRUE(Is<LockGranted>(Lock(a, "a", "y")));
  // A cancelled wait is no longer part of any cycle.
  EXPECT_TRUE(Is<LockQueued>(Lock(c, "c", "x")));
  Cancel(c, c.last);
  EXPECT_TRUE(Is<LockQueued>(Lock(a, "a", "z")));
}

TEST_F(DeadlocksTest, CycleOfMaximumDetectableLengthIsRefusedButLongerCycleGoesUndetected) {
  for (const std::size_t owners : {kCycleMax, kCycleMax + 1}) {
    Start();
    std::vector<Client> clients;
    for (std::size_t i = 0; i < owners; ++i) {
      clients.push_back(Open(60));
      Token(Lock(clients[i], absl::StrCat("o", i), absl::StrCat("l", i)));
    }
    for (std::size_t i = 0; i + 1 < owners; ++i) {
      EXPECT_TRUE(Is<LockQueued>(Lock(clients[i], absl::StrCat("o", i), absl::StrCat("l", i + 1))));
    }
    const Reply last = Lock(clients[owners - 1], absl::StrCat("o", owners - 1), "l0");
    if (owners == kCycleMax) {
      EXPECT_EQ(Cycle(last).size(), kCycleMax);
    } else {
      EXPECT_TRUE(Is<LockQueued>(last)) << "the cycle is too long to be found";
    }
  }
}

// Ten thousand owners wait for x, more than the search can visit. A cycle through the holder is
// still found.
TEST_F(DeadlocksTest, CycleThroughHolderIsFoundDespiteLongQueue) {
  Client holder = Open(60);
  Token(Lock(holder, "h", "x"));
  std::vector<Client> crowd;
  for (int i = 0; i < 100; ++i) crowd.push_back(Open(60));
  AcquireLock shared = Wanted("x", "", LockMode::kShared);
  for (int i = 0; i < 10'000; ++i) {
    shared.owner = absl::StrCat("o", i);
    EXPECT_TRUE(Is<LockQueued>(Execute(crowd[i % 100].Next(shared))));
  }
  Client last = Open(60);
  EXPECT_TRUE(Is<LockQueued>(Lock(last, "l", "x")));
  Token(Lock(last, "l", "y"));
  EXPECT_EQ(Shown(Lock(holder, "h", "y")), "h:y l:x ") << "the search visits the holder first";
}

TEST_F(DeadlocksTest, CycleIsFoundAfterRestoringSnapshot) {
  Client a = Open(60), b = Open(60);
  Token(Lock(a, "a", "x"));
  EXPECT_TRUE(Is<LockQueued>(All(b, "b", {{"x"}, {"y"}})));
  std::string bytes, chunk;
  {
    const std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
    while (reader->Next(1'000, &chunk)) bytes += chunk;
  }
  SnapshotDecoder writer;
  ASSERT_OK(writer.Add(bytes));
  absl::StatusOr<Machine> restored = writer.Finish();
  ASSERT_OK(restored);
  machine = *std::move(restored);
  EXPECT_EQ(Shown(Lock(a, "a", "y")), "a:y b:x ");
}

// ---- Comparison with a brute-force check

// Random owners acquire and release random locks. The machine checks each new wait for a deadlock.
// To verify that verdict, the test replays the commands in a second machine with detection off.
// There, every owner that does not wait releases its locks. If waits remain, the new wait closed a
// cycle, because there was none before.
class Game {
 public:
  struct Step {
    std::size_t client;
    Operation operation;
  };

  explicit Game(std::size_t clients) {
    EXPECT_OK(machine_.Start(Genesis{}, 0));
    for (std::size_t i = 0; i < clients; ++i) {
      Client client;
      client.key = {7, i + 1};
      const Reply opened = Execute(client.Unsequenced(OpenSession{3'600 * kSecond, ""}));
      client.session = std::get<SessionOpened>(opened.result).session;
      clients_.push_back(client);
    }
  }

  // The holds and waits of one owner.
  struct Owner {
    std::set<std::pair<std::string, Revision>> holds;
    std::set<Sequence> waits;
  };
  using OwnerKey = std::pair<std::size_t, std::string>;

  Reply Ask(std::size_t client, const Operation& operation) {
    Reply reply = Execute(clients_[client].Next(operation));
    if (std::holds_alternative<LockQueued>(reply.result)) {
      const Sequence sequence = clients_[client].last;
      asked_[{client, sequence}] = operation;
      owners_[{client, OwnerOf(operation)}].waits.insert(sequence);
    }
    if (const auto* granted = std::get_if<LockGranted>(&reply.result)) {
      Hold(client, operation, granted->token);
    }
    return reply;
  }
  void Release(std::size_t client, const std::string& owner, const std::string& name,
               Revision token) {
    owners_[{client, owner}].holds.erase({name, token});
    EXPECT_EQ(Execute(clients_[client].Next(ReleaseLock{name, token})).code, ReplyCode::kOk);
  }
  // Releases the locks of unnamed owners and of owners without waits, and repeats that while new
  // grants follow. True if no wait is left.
  bool AllWaitsEnd() {
    for (bool more = true; more;) {
      more = false;
      for (const auto& [key, owner] : std::map<OwnerKey, Owner>(owners_)) {
        if (!key.second.empty() && !owners_[key].waits.empty()) continue;
        for (const auto& [name, token] : std::set(owners_[key].holds)) {
          Release(key.first, key.second, name, token);
          more = true;
        }
      }
    }
    return std::all_of(owners_.begin(), owners_.end(),
                       [](const auto& owner) { return owner.second.waits.empty(); });
  }
  const std::map<OwnerKey, Owner>& owners() const { return owners_; }

 private:
  static std::string OwnerOf(const Operation& operation) {
    if (const auto* all = std::get_if<AcquireAll>(&operation)) return all->owner;
    return std::get<AcquireLock>(operation).owner;
  }
  void Hold(std::size_t client, const Operation& operation, Revision token) {
    auto& holds = owners_[{client, OwnerOf(operation)}].holds;
    if (const auto* all = std::get_if<AcquireAll>(&operation)) {
      for (const LockInSet& lock : all->locks) holds.insert({lock.name, token});
    } else {
      holds.insert({std::get<AcquireLock>(operation).name, token});
    }
  }
  Reply Execute(const Command& command) {
    const Applied applied = machine_.Apply(0, {command});
    for (const SessionEvent& event : applied.events) {
      const auto* granted = std::get_if<LockGrantedEvent>(&event.body);
      if (granted == nullptr) continue;
      for (std::size_t i = 0; i < clients_.size(); ++i) {
        if (clients_[i].session != event.session) continue;
        const auto asked = asked_.find({i, granted->acquire});
        owners_[{i, OwnerOf(asked->second)}].waits.erase(granted->acquire);
        Hold(i, asked->second, granted->token);
      }
    }
    return applied.replies[0];
  }

  Machine machine_;
  std::vector<Client> clients_;
  std::map<OwnerKey, Owner> owners_;
  std::map<std::pair<std::size_t, Sequence>, Operation> asked_;
};

void SetDetection(Operation& operation, bool on) {
  if (auto* all = std::get_if<AcquireAll>(&operation)) {
    all->detect_deadlock = on && !all->owner.empty();
  } else {
    auto& acquire = std::get<AcquireLock>(operation);
    acquire.detect_deadlock = on && !acquire.owner.empty();
  }
}

// A random request. `what` is 0 for an AcquireAll, 1 for permits, 2 or 3 for a share, and higher
// for an exclusive lock.
Operation AnyAcquire(std::uint32_t what, const std::string& owner,
                     absl::FunctionRef<std::uint32_t(std::uint32_t)> below) {
  if (what == 0) {
    AcquireAll all{{}, kWaitForever, "", owner};
    for (int i = 0; i < 4; ++i) {
      if (below(2) == 0) continue;
      all.locks.push_back(
          {absl::StrCat("l", i), below(2) == 0 ? LockMode::kShared : LockMode::kExclusive});
    }
    return all;
  }
  AcquireLock acquire{what == 1 ? "s" : absl::StrCat("l", below(4)), kWaitForever, ""};
  acquire.owner = owner;
  if (what == 1) {
    acquire.mode = LockMode::kPermits;
    acquire.total = 3;
    acquire.permits = 1 + below(3);
  } else if (what == 2 || what == 3) {
    acquire.mode = LockMode::kShared;
  }
  return acquire;
}

TEST(RandomDeadlockTest, RefusesExactlyTheWaitsThatWouldNeverEnd) {
  constexpr std::size_t kClients = 4;
  std::uint64_t refused = 0, queued = 0, by_permits = 0, by_sets = 0;
  constexpr std::uint32_t kGames = testing::kSanitized ? 40 : 400;
  for (std::uint32_t seed = 1; seed <= kGames; ++seed) {
    std::mt19937 random(seed);
    const auto below = [&](std::uint32_t n) -> std::uint32_t { return random() % n; };
    Game game(kClients);
    // The steps that the machine accepted, with deadlock detection turned off. A second Game
    // replays them to reach the same state.
    std::vector<std::function<void(Game&)>> steps;
    const auto replay = [&](Game& copy) {
      for (const auto& step : steps) step(copy);
    };
    for (int turn = 0; turn < 30; ++turn) {
      const std::size_t client = below(kClients);
      const std::string owner = below(8) == 0 ? "" : absl::StrCat("o", below(2));
      const auto known = game.owners().find({client, owner});
      const bool waits = known != game.owners().end() && !known->second.waits.empty();
      // The test makes an unnamed owner release its locks before it asks for more, because the
      // machine does not detect cycles of unnamed owners.
      const bool holds = known != game.owners().end() && !known->second.holds.empty();
      if (holds && (owner.empty() || (!waits && below(4) == 0))) {
        steps.emplace_back([client, owner, hold = *known->second.holds.begin()](Game& any) {
          any.Release(client, owner, hold.first, hold.second);
        });
        steps.back()(game);
        continue;
      }
      const std::uint32_t what = below(8);
      Operation operation = AnyAcquire(what, owner, below);
      if (const auto* all = std::get_if<AcquireAll>(&operation); all && all->locks.empty())
        continue;
      SetDetection(operation, true);
      const Reply reply = game.Ask(client, operation);
      SetDetection(operation, false);
      if (reply.code == ReplyCode::kDeadlock) {
        ++refused;
        by_permits += what == 1;
        by_sets += what == 0;
        Game copy(kClients);
        replay(copy);
        copy.Ask(client, operation);
        ASSERT_FALSE(copy.AllWaitsEnd()) << "seed " << seed << ": " << reply.message;
        // Only the copy got this wait. It is not added to `steps`, because the original refused it.
        const auto& cycle = std::get<Deadlock>(reply.result).cycle;
        ASSERT_FALSE(cycle.empty());
        ASSERT_EQ(cycle[0].owner, owner);
      } else if (reply.code == ReplyCode::kOk) {
        steps.emplace_back([client, operation](Game& copy) { copy.Ask(client, operation); });
        if (owner.empty() || !std::holds_alternative<LockQueued>(reply.result)) continue;
        ++queued;
        Game copy(kClients);
        replay(copy);
        ASSERT_TRUE(copy.AllWaitsEnd()) << "seed " << seed << ", turn " << turn;
      } else {
        ASSERT_EQ(reply.code, ReplyCode::kConflict) << reply.message;
      }
    }
  }
  // Checks that the games covered each case often enough.
  EXPECT_GT(refused, kGames);
  EXPECT_GT(queued, kGames);
  EXPECT_GT(by_permits, kGames / 20);
  EXPECT_GT(by_sets, kGames / 20);
}

TEST_F(DeadlocksTest, ShorterOfTwoCyclesIsReported) {
  Client c = Open();
  Token(Lock(c, "a", "x", LockMode::kShared));
  Token(Lock(c, "b", "x", LockMode::kShared));
  Token(Lock(c, "me", "y"));
  Token(Lock(c, "b", "z"));
  Lock(c, "a", "z");
  Lock(c, "b", "y");
  EXPECT_EQ(Shown(Lock(c, "me", "x")), "me:x b:y ");
}

// The deadlock search must give up after the same number of steps in every release, because all
// members must reach the same verdict.
class DeadlockBoundsTest : public DeadlocksTest {
 protected:
  // Each holder of the semaphore has one permit. `chain` holders each wait for a lock of the
  // previous holder. `idle` holders do not wait. The holder "last" waits for a lock of the owner
  // "me". Returns the reply when "me" then asks for all but `spare` permits.
  Reply AskBehindAChain(std::uint64_t chain, std::uint64_t idle, std::uint64_t spare) {
    Start();
    Client c = Open();
    const std::uint64_t total = chain + idle + 1;
    Token(Lock(c, "0", "0"));
    for (std::uint64_t i = 1; i <= chain; ++i) {
      const std::string owner = absl::StrCat(i);
      Token(AcquirePermits(c, owner, 1, total));
      Token(Lock(c, owner, owner));
      Execute(c.Next(
          AcquireLock{.name = absl::StrCat(i - 1), .wait_ns = kWaitForever, .owner = owner}));
    }
    for (std::uint64_t i = 0; i < idle; ++i) Token(AcquirePermits(c, "idle", 1, total));
    Token(AcquirePermits(c, "last", 1, total));
    Token(Lock(c, "me", "x"));
    Lock(c, "last", "x");
    return AcquirePermits(c, "me", total - spare, total);
  }
};

TEST_F(DeadlockBoundsTest, WaitIsQueuedIfChainOfWaitersWillFreeEnoughPermits) {
  for (const std::uint64_t chain : {1u, 2u, 300u}) {
    EXPECT_TRUE(Is<LockQueued>(AskBehindAChain(chain, 0, 1))) << chain;
  }
}

TEST_F(DeadlockBoundsTest, CycleIsMissedIfFindingStuckWaitsTakesOver65536Steps) {
  // Finding the stuck waits takes (chain + 1) * (2 * chain + idle + 4) steps: exactly 65,536 in the
  // first call, and more in the second.
  EXPECT_EQ(Shown(AskBehindAChain(127, 254, 0)), "me:s last:x ");
  EXPECT_TRUE(Is<LockQueued>(AskBehindAChain(127, 255, 0)));
}

TEST_F(DeadlockBoundsTest, CycleIsMissedIfBuildingWaitGraphTakesOver8192Steps) {
  Client crowd = Open(), c = Open();
  // The search takes one step for each share, and two for the other owner's wait.
  Revision share = 0;
  for (int i = 0; i < 8190; ++i) share = Token(Lock(crowd, "", "x", LockMode::kShared));
  Token(Lock(c, "reader", "x", LockMode::kShared));
  Token(Lock(c, "writer", "y"));
  const auto found = [&](const AcquireLock& first, const AcquireLock& second) {
    Execute(c.Next(first));
    const ReplyCode code = Execute(c.Next(second)).code;
    for (const Sequence wait : {c.last, c.last - 1}) Cancel(c, wait);
    return code == ReplyCode::kDeadlock;
  };
  const AcquireLock reader = Wanted("y", "reader"), writer = Wanted("x", "writer");
  EXPECT_FALSE(found(reader, writer));
  EXPECT_FALSE(found(writer, reader));
  Release(crowd, "x", share);
  EXPECT_TRUE(found(reader, writer));
  EXPECT_TRUE(found(writer, reader));
}

TEST_F(DeadlockBoundsTest, CycleIsFoundEvenIfStepLimitLeavesOtherWaitsUnexplored) {
  Client c = Open();
  Token(Lock(c, "other", "x"));
  // These AcquireAll waits make the search for stuck waits use more than half of its steps.
  for (int set = 0; set < 200; ++set) {
    AcquireAll all{.wait_ns = kWaitForever, .owner = "idle"};
    for (int i = 0; i < 63; ++i) all.locks.push_back({absl::StrCat(set, "/", i)});
    Token(Execute(c.Next(all)));
    all.owner = "other";
    all.locks.push_back({absl::StrCat(set)});
    Token(Lock(c, "me", absl::StrCat(set)));
    Execute(c.Next(all));
  }
  // The semaphore's queue uses up the steps for building the wait-for graph.
  Token(AcquirePermits(c, "me", 1, 1));
  const AcquireLock permit{"s", kWaitForever, "", LockMode::kPermits, 1, 1, 0, "other"};
  for (int i = 0; i < 150; ++i) Execute(c.Next(permit));
  EXPECT_EQ(Shown(Lock(c, "me", "x")), "me:x other:0 ");
}

}  // namespace
}  // namespace tenure::machine
