// Sessions on real members: overload, lost forwards, the leader's clock drift, and a random search
// for violations of the rules in src/client/session/README.md.
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/session/small_window.h"
#include "tenure/errors.h"
#include "tenure/idempotency.h"
#include "tenure/member.h"

namespace tenure::client_internal {
namespace {

struct ThreeMembers {
  explicit ThreeMembers(std::uint64_t seed, const MemberOptions& like = {}) : world(seed) {
    for (const char* id : {"n0", "n1", "n2"}) {
      members.push_back(*nodes.emplace_back(&world.AddNode(id))
                             ->StartMember({.id = id,
                                            .cluster = "n0=n0:1,n1=n1:1,n2=n2:1",
                                            .assert_new = true,
                                            .clock_drift_max = like.clock_drift_max,
                                            .commands_pending_max = like.commands_pending_max}));
    }
    EXPECT_OK(members[0]->coordinator().mutex("start").Lock());
    leader = members[0]->coordinator().Status()->leader.name.at(1) - '0';
    follower = (leader + 1) % 3;
  }
  static std::string Address(int member) { return absl::StrCat("n", member, ":1"); }
  Coordinator At(int member) { return members[member]->coordinator(); }
  Coordinator Remote() { return *world.AddNode("remote").Open("tenure://n0:1,n1:1,n2:1"); }
  void Cut(const std::string& from, const std::string& to, absl::Duration time) {
    world.network().SetLink(from, to, false);
    world.After(time, [this] { world.network().MendAll(); });
  }

  tenure::testing::World world;
  std::vector<tenure::testing::VirtualNode*> nodes;
  std::vector<std::unique_ptr<Member>> members;
  int leader = 0;
  int follower = 0;
};

TEST(LostForward, WritesAndReadsAreResentBeforeTheNextCommandRuns) {
  ThreeMembers three(1);
  Mutex mutex = three.At(three.follower).mutex("a");
  Guard held = mutex.TryLock();
  three.Cut(three.Address(three.follower), three.Address(three.leader), absl::Milliseconds(20));
  held = LockGuard();
  Captured<absl::StatusOr<LockDescription>> read;
  mutex.Inspect(absl::Minutes(1), read.Callback());
  three.world.RunFor(absl::Milliseconds(30));
  const absl::Duration start = three.world.now();
  EXPECT_OK(mutex.TryLock());
  EXPECT_TRUE(three.world.RunUntil([&] { return read.ready(); }, absl::Minutes(1)));
  EXPECT_LT(three.world.now() - start, absl::Milliseconds(200));
}

TEST(LostForward, RepeatedLossesDoNotLengthenTheWaitForAnAnswer) {
  ThreeMembers three(1);
  Mutex mutex = three.At(three.follower).mutex("a");
  ASSERT_OK(mutex.TryLock());
  for (int i = 0; i < 30; ++i) {
    three.world.RunFor(absl::Milliseconds(130));
    three.Cut(three.Address(three.follower), three.Address(three.leader), absl::Milliseconds(20));
    const absl::Duration start = three.world.now();
    ASSERT_OK(mutex.Lock());
    EXPECT_LT(three.world.now() - start, absl::Milliseconds(1500)) << i;
  }
}

// With a drift of 0.2, a holder believes in two thirds of its TTL.
TEST(InheritedDrift, SessionsAllowForTheLeadersDriftFromTheStartAndAfterRenewals) {
  ThreeMembers three(1, {.clock_drift_max = 0.2});
  for (const Coordinator& coordinator :
       {three.At(three.leader), three.At(three.follower), three.Remote()}) {
    const auto session = coordinator.OpenSession({.ttl = absl::Seconds(3)});
    for (int i = 0; i < 5; ++i) {
      EXPECT_TRUE(session->Valid());
      ASSERT_LE(session->remaining(), absl::Seconds(2));
      three.world.RunFor(absl::Milliseconds(300));
    }
  }
}

using InheritedDriftTest = ClientTest;

TEST_F(InheritedDriftTest, SessionUsesTheLargerOfItsOwnDriftAndItsCoordinators) {
  Coordinator coordinator(machine_, {.session = {.clock_drift_max = 0.2}});
  EXPECT_LE(OpenAt(coordinator, {.ttl = absl::Seconds(3)}).remaining(), absl::Seconds(2));
  EXPECT_LE(OpenAt(coordinator, {.ttl = absl::Seconds(3), .clock_drift_max = 0.5}).remaining(),
            absl::Seconds(1));
}

TEST_F(InheritedDriftTest, RenewalBringsTheDriftOfANewLeader) {
  const Session session = Open({.ttl = absl::Seconds(3)});
  SetFate<RenewSession>(Fate::kScript);
  net_->script = Reply{.result = SessionRenewed{1, 3'000'000'000, 200'000}};
  world_.RunFor(absl::Milliseconds(1100));
  EXPECT_LE(session.remaining(), absl::Seconds(2));
}

// The leader admits a few of their searches at a time, and the others wait in the leader.
TEST(DeadlockSearches, WaitersThatHoldOtherLocksAllQueueAndADeadlockIsStillFound) {
  constexpr int kWaiters = 400;
  ThreeMembers three(1);
  const Coordinator client = three.Remote();
  const Guard hot = client.mutex("hot").Lock({.owner = "holder"});
  std::vector<Guard> rows;
  for (int i = 0; i < kWaiters; ++i)
    rows.push_back(client.mutex(absl::StrCat(i)).Lock({.owner = absl::StrCat(i)}));
  std::stop_source stop;
  for (int i = 0; i < kWaiters; ++i) {
    client.mutex("hot").Lock(
        {.cancel = stop.get_token(), .owner = absl::StrCat(i), .detect_deadlock = true},
        [](const Guard& guard) { EXPECT_TRUE(absl::IsCancelled(guard.status())); });
  }
  const auto waiting = [&] { return three.At(three.leader).mutex("hot").Inspect()->waiting; };
  three.world.RunFor(absl::Milliseconds(2));
  EXPECT_LT(waiting(), kWaiters);
  three.world.RunFor(absl::Seconds(2));
  EXPECT_EQ(waiting(), kWaiters);
  const Guard refused = client.mutex("7").Lock({.owner = "holder", .detect_deadlock = true});
  EXPECT_EQ(DeadlockOf(refused.status()).size(), 2u);
  stop.request_stop();
  three.world.RunFor(absl::Seconds(3));
}

// Each owner holds one lock, and waits for that of the owner before it.
TEST(DeadlockSearches, ChainOfWaitsInOneBurstEntersTheLogInParts) {
  constexpr int kOwners = 1000;
  ThreeMembers three(1);
  Coordinator client = three.Remote();
  std::vector<Guard> rows;
  for (int i = 0; i <= kOwners; ++i)
    rows.push_back(client.mutex(absl::StrCat(i)).Lock({.owner = absl::StrCat(i)}));
  const Index before = three.At(three.leader).Status()->commit;
  for (int i = 1; i <= kOwners; ++i) {
    client.mutex(absl::StrCat(i - 1))
        .Lock({.owner = absl::StrCat(i), .detect_deadlock = true}, [](const Guard&) {});
  }
  three.world.RunFor(absl::Seconds(1));
  EXPECT_GT(three.At(three.leader).Status()->commit - before, 5u);
  EXPECT_EQ(client.mutex(absl::StrCat(kOwners - 1)).Inspect()->waiting, 1u);
  EXPECT_OK(client.Shutdown(absl::Seconds(5)));
}

TEST(DeadlockSearches, OthersSearchesDelayASessionsOwnSearchBrieflyAndNoneOfItsOtherCalls) {
  constexpr int kWaiters = 800;
  ThreeMembers three(1);
  Coordinator busy = three.Remote();
  const Session other = busy.OpenSession().value();
  const Guard hot = busy.mutex("hot").Lock({.owner = "holder"});
  const Guard own = other.mutex("own").Lock({.owner = "a"});
  Guard wanted = other.mutex("wanted").Lock({.owner = "b"});
  std::vector<Guard> rows;
  for (int i = 0; i < kWaiters; ++i)
    rows.push_back(busy.mutex(absl::StrCat(i)).Lock({.owner = absl::StrCat(i)}));
  for (auto* node : three.nodes)
    node->disk().SetLatency(absl::Milliseconds(50), absl::Milliseconds(50));
  for (int i = 0; i < kWaiters; ++i)
    busy.mutex("hot").Lock({.owner = absl::StrCat(i), .detect_deadlock = true},
                           [](const Guard&) {});
  three.world.RunFor(absl::Milliseconds(200));
  other.mutex("wanted").Lock({.owner = "a", .detect_deadlock = true}, [](const Guard&) {});
  for (const Mutex& free : {other.mutex("free"), busy.mutex("free")})
    EXPECT_OK(free.Lock({.wait = absl::Milliseconds(300)}));
  EXPECT_EQ(other.mutex("wanted").Inspect()->waiting, 1u);
  EXPECT_LT(other.mutex("hot").Inspect()->waiting, kWaiters);
  EXPECT_OK(busy.Shutdown(absl::Seconds(5)));
}

// One session makes impatient calls on a few names, beside a rival, short losses and overload.
class CommandSearchTest : public ::testing::TestWithParam<int> {
 protected:
  static constexpr int kNames = 2;
  struct Hold {
    LockGuard guard;
    bool exclusive = true;
  };
  struct Key {
    int forgets = 0;      // how many were called
    bool stored = false;  // a Complete succeeded, and no Forget was called after it
  };

  std::size_t Below(std::size_t bound) { return world_.RandomBelow(bound); }
  absl::Duration UpToMs(int limit) { return absl::Milliseconds(Below(limit + 1)); }

  void Lock(const std::string& name) {
    session_.mutex(name).Lock({.wait = UpToMs(20), .owner = "o", .reentrant = true},
                              [this](Guard guard) {
                                if (guard.ok()) holds_.push_back({*std::move(guard)});
                              });
  }
  void Release() {
    if (holds_.empty()) return;
    std::swap(holds_[Below(holds_.size())], holds_.back());
    Hold& hold = holds_.back();
    if (hold.exclusive && world_.Chance(0.5)) {
      hold.exclusive = false;
      session_.shared_mutex(hold.guard.name())
          .Downgrade(hold.guard, UpToMs(5), [](const absl::Status&) {});
      return;
    }
    if (world_.Chance(0.5)) hold.guard.Unlock(UpToMs(5), [](const absl::Status&) {});
    holds_.pop_back();
  }
  void Read(const std::string& name) {
    rival_.shared_mutex(name).LockShared({.wait = UpToMs(100)}, [this, name](const Guard& reader) {
      for (const Hold& hold : holds_) {
        EXPECT_FALSE(reader.ok() && hold.exclusive && hold.guard.name() == name &&
                     hold.guard.Valid())
            << "a reader beside a writer";
      }
    });
  }
  void Execute(const std::string& name, Key& key) {
    store_.Begin(
        name, "", {.wait = UpToMs(20)}, [this, &key, before = key](absl::StatusOr<Begun> begun) {
          if (!begun.ok() || begun->state != Begun::State::kStarted) return;
          EXPECT_FALSE(before.stored && before.forgets == key.forgets) << "an outcome was lost";
          begun->attempt.Complete("", UpToMs(20),
                                  [&key, forgets = key.forgets](const absl::Status& status) {
                                    key.stored |= status.ok() && forgets == key.forgets;
                                  });
        });
  }
  void Disturb() {
    const std::string leader = three_.Address(three_.leader);
    const std::string own = remote_ ? "remote" : three_.Address(three_.follower);
    if (world_.Chance(0.3)) return three_.Cut(own, leader, UpToMs(30));
    if (world_.Chance(0.1)) return three_.Cut(leader, own, UpToMs(30));
    Flood(world_.Chance(0.8) ? 10 : 200);
  }
  // The reads form a surplus at the leader, which reserved commands pass.
  void Flood(int reads) {
    for (int i = 0; i < reads; ++i)
      rival_.mutex("load").Inspect(absl::Seconds(1), [](const auto&) {});
  }
  // Calls on the names of one round. They end with a pause, in which late commands arrive.
  void RunRound(const std::string& name, Key& key) {
    for (int step = 0; step < 16; ++step) {
      if (world_.Chance(step == 0 ? 0.8 : 0.1)) Disturb();
      if (world_.Chance(step == 0 ? 0.8 : 0.03)) {
        key = {.forgets = key.forgets + 1};
        store_.Forget(name, UpToMs(5), [](const absl::Status&) {});
      }
      if (world_.Chance(0.4)) Lock(absl::StrCat(Below(kNames)));
      if (world_.Chance(0.2)) Read(absl::StrCat(Below(kNames)));
      if (world_.Chance(0.2)) Execute(name, key);
      while (world_.Chance(0.3)) Release();
      world_.RunFor(UpToMs(8));
    }
    world_.RunFor(UpToMs(200));
  }

  std::array<Key, 8> keys_;
  ThreeMembers three_{static_cast<std::uint64_t>(GetParam()),
                      {.commands_pending_max = GetParam() % 2 == 0 ? 10u : 1000u}};
  tenure::testing::World& world_ = three_.world;
  const bool remote_ = world_.Chance(0.3);
  Coordinator rival_ = three_.At(three_.leader);
  Coordinator own_ = remote_ ? three_.Remote() : three_.At(three_.follower);
  Session session_ = OpenWithWindow(world_, own_.backend(), std::array{2, 4, 16, 256}[Below(4)]);
  IdempotencyStore store_ = session_.idempotency("s");
  std::vector<Hold> holds_;
};

TEST_P(CommandSearchTest, NothingIsLostOrHeldForNobodyAndTheSessionGoesOn) {
  world_.network().SetDefaults({.duplication = 0.2 * static_cast<double>(Below(2)),
                                .duplicate_delay = UpToMs(50),
                                .reordering = 0.05 * static_cast<double>(Below(2))});
  // A slow leader's surplus stands, so the leader also pushes commands back.
  three_.nodes[three_.leader]->SetTurnCost(UpToMs(2) / 2);
  for (std::size_t i = 0; i < keys_.size(); ++i) RunRound(absl::StrCat(i), keys_[i]);
  world_.network().SetDefaults({});
  world_.RunFor(absl::Seconds(3));
  for (int i = 0; i < kNames; ++i) Read(absl::StrCat(i));
  world_.RunFor(absl::Seconds(3));
  holds_.clear();

  const absl::Duration wait = absl::Seconds(15);
  ASSERT_OK(session_.mutex("unused").Lock({.wait = wait})) << "the session is jammed";
  for (int i = 0; i < kNames; ++i) {
    EXPECT_OK(rival_.mutex(absl::StrCat(i)).Lock({.wait = wait})) << "a lock is held for nobody";
  }
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    const auto begun = rival_.idempotency("s").Begin(absl::StrCat(i), "", {.wait = wait});
    ASSERT_OK(begun);
    EXPECT_NE(begun->state, Begun::State::kInProgress) << "a key is held for nobody";
    EXPECT_TRUE(!keys_[i].stored || begun->state == Begun::State::kDone) << "an outcome was lost";
  }
}

// The close passes the waits and the Forget, but not the outcomes, even if those are pushed back.
TEST_P(CommandSearchTest, CloseBehindNewWorkLosesNoOutcomeAndLeavesNothingHeld) {
  const Session session = own_.OpenSession().value();
  const IdempotencyStore store = session.idempotency("s");
  std::vector<Attempt> attempts;
  for (int i = 0; i < 3; ++i) attempts.push_back(store.Begin(absl::StrCat(i), "").value().attempt);
  three_.nodes[three_.leader]->SetTurnCost(UpToMs(2) / 2);
  Flood(static_cast<int>(Below(200)));
  for (Attempt& attempt : attempts) {
    session.mutex(absl::StrCat(Below(kNames))).Lock({}, [this](Guard guard) {
      if (guard.ok()) holds_.push_back({*std::move(guard)});
    });
    if (world_.Chance(0.3)) store.Forget("other", UpToMs(5), [](const absl::Status&) {});
    attempt.Complete("paid", UpToMs(5), [](const absl::Status&) {});
    if (world_.Chance(0.3)) world_.RunFor(UpToMs(2));
  }
  ASSERT_OK(session.Close(absl::Seconds(5)));
  world_.RunFor(absl::Seconds(2));
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(rival_.idempotency("s").Get(absl::StrCat(i))->response, "paid") << i;
  for (int i = 0; i < kNames; ++i) EXPECT_OK(rival_.mutex(absl::StrCat(i)).TryLock());
}

// --gtest_random_seed=N tries other seeds.
INSTANTIATE_TEST_SUITE_P(Seeds, CommandSearchTest,
                         ::testing::Range(GTEST_FLAG_GET(random_seed) * 24,
                                          (GTEST_FLAG_GET(random_seed) + 1) * 24));

}  // namespace
}  // namespace tenure::client_internal
