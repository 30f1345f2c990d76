// AcquireAll: acquires a set of locks atomically.
#include <algorithm>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "fixture.h"
#include "machine/snapshot/snapshot.h"
#include "tests/support/status.h"

namespace tenure::machine {
namespace {

class AcquireAllTest : public MachineTest {
 protected:
  static LockInSet Shared(std::string name) { return {std::move(name), LockMode::kShared}; }
  Reply All(Client& client, std::vector<LockInSet> locks, std::int64_t wait_ns = kWaitForever,
            const std::string& owner = "") {
    return Execute(client.Next(AcquireAll{std::move(locks), wait_ns, "v", owner}));
  }
  Reply Share(Client& client, const std::string& name, std::int64_t wait_ns = kWaitForever) {
    AcquireLock acquire{name, wait_ns, ""};
    acquire.mode = LockMode::kShared;
    return Execute(client.Next(acquire));
  }
  static LockGranted GrantOf(const Reply& reply) {
    EXPECT_TRUE(Is<LockGranted>(reply)) << reply.message;
    return Is<LockGranted>(reply) ? std::get<LockGranted>(reply.result) : LockGranted{};
  }
  static LockQueued Queued(const Reply& reply) {
    EXPECT_TRUE(Is<LockQueued>(reply)) << reply.message;
    return Is<LockQueued>(reply) ? std::get<LockQueued>(reply.result) : LockQueued{};
  }
  // Replaces the machine with a copy restored from its snapshot.
  void Reload() {
    SnapshotDecoder writer;
    const std::unique_ptr<SnapshotEncoder> reader = machine.Freeze();
    std::string chunk;
    while (reader->Next(100, &chunk)) ASSERT_OK(writer.Add(chunk));
    absl::StatusOr<Machine> again = writer.Finish();
    ASSERT_OK(again);
    EXPECT_EQ(again->StateHash(), machine.StateHash());
    machine = *std::move(again);
  }
};

TEST_F(AcquireAllTest, LocksShareOneTokenAndAreReleasedSeparately) {
  Client a = Open(60), b = Open(60);
  const LockGranted all = GrantOf(All(a, {{"x"}, {"y"}, Shared("z")}));
  EXPECT_EQ(all.fences, (std::vector<Revision>{0, 0, all.token}));
  for (const char* name : {"x", "y", "z"}) {
    EXPECT_EQ(GetLockState(name).holder.token, all.token);
    EXPECT_EQ(GetLockState(name).holder.value, "v");
  }
  EXPECT_TRUE(Is<LockHeld>(Acquire(b, "x")));
  EXPECT_TRUE(Is<LockReleased>(Release(a, "x", all.token)));
  EXPECT_TRUE(Is<LockGranted>(Acquire(b, "x")));
  EXPECT_TRUE(Is<LockHeld>(Acquire(b, "y")));
  EXPECT_TRUE(Is<LockHeld>(Acquire(b, "z")));
  EXPECT_TRUE(Is<LockGranted>(Share(b, "z")));
  EXPECT_EQ(Release(a, "x", all.token).code, ReplyCode::kNotHeld);
  EXPECT_TRUE(Is<LockReleased>(Release(a, "y", all.token)));
  EXPECT_TRUE(Is<LockReleased>(Release(a, "z", all.token)));
}

TEST_F(AcquireAllTest, GrantsAllOrNoneAndNamesBlockingLock) {
  Client a = Open(60), b = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  const Reply tried = All(b, {{"x"}, {"y"}}, 0);
  ASSERT_TRUE(Is<LockHeld>(tried));
  EXPECT_EQ(std::get<LockHeld>(tried.result).name, "y");
  EXPECT_EQ(std::get<LockHeld>(tried.result).holder.session, a.session);
  EXPECT_EQ(machine.lock_count(), 1u) << "a try leaves nothing behind";
  EXPECT_EQ(Queued(All(b, {{"x"}, {"y"}})).name, "y");
  EXPECT_EQ(GetLockState("x").holder.session, 0u);
  EXPECT_TRUE(Is<LockHeld>(Acquire(a, "x"))) << "b's wait also blocks the free lock";
  Release(a, "y", token);
  const auto received = EventsFor<LockGrantedEvent>(b);
  ASSERT_EQ(received.size(), 1u) << "one event covers all locks";
  EXPECT_EQ(received[0].name, "x");
  EXPECT_EQ(received[0].acquire, b.last);
  EXPECT_EQ(received[0].fences, (std::vector<Revision>{0, 0}));
  EXPECT_EQ(GetLockState("x").holder.token, received[0].token);
  EXPECT_EQ(GetLockState("y").holder.token, received[0].token);
}

TEST_F(AcquireAllTest, MalformedRequestsAreRefused) {
  Client a = Open(60);
  EXPECT_EQ(All(a, {}).code, ReplyCode::kInvalid);
  EXPECT_EQ(All(a, {{"x"}, {"y"}, {"x"}}).code, ReplyCode::kInvalid);
  EXPECT_EQ(All(a, {{"x"}, {""}}).code, ReplyCode::kInvalid);
  EXPECT_EQ(All(a, {{"x", LockMode::kPermits}}).code, ReplyCode::kInvalid);
  EXPECT_EQ(All(a, {{"x"}}, -1).code, ReplyCode::kInvalid);
  std::vector<LockInSet> many;
  for (std::uint64_t i = 0; i < machine.limits().locks_at_once_max; ++i) {
    many.push_back({std::to_string(i)});
  }
  EXPECT_TRUE(Is<LockGranted>(All(a, many, 0)));
  many.push_back({"one more"});
  EXPECT_EQ(All(a, many, 0).code, ReplyCode::kInvalid);
  AcquireLock permits{"s", 0, ""};
  permits.mode = LockMode::kPermits;
  permits.permits = permits.total = 1;
  Execute(a.Next(permits));
  EXPECT_EQ(All(a, {{"free"}, {"s"}}).code, ReplyCode::kConflict);
  EXPECT_EQ(GetLockState("free").waiting, 0u);
}

TEST_F(AcquireAllTest, L19_UpgradeOfOwnSharedLockIsRefused) {
  Client a = Open(60);
  Share(a, "y");
  EXPECT_EQ(All(a, {{"x"}, {"y"}}).code, ReplyCode::kConflict);
  EXPECT_TRUE(Is<LockQueued>(All(a, {{"x"}, {"y"}}, kWaitForever, "other")));
}

TEST_F(AcquireAllTest, RequestsForSameLocksInOppositeOrderDoNotDeadlock) {
  Client a = Open(60), b = Open(60), c = Open(60);
  const Revision x = Token(Acquire(c, "x")), y = Token(Acquire(c, "y"));
  All(a, {{"x"}, {"y"}});
  All(b, {{"y"}, {"x"}});
  Release(c, "y", y);
  EXPECT_TRUE(last_events.empty());
  Release(c, "x", x);
  const Revision first = Granted(a);
  ASSERT_NE(first, 0u);
  EXPECT_EQ(Granted(b), 0u);
  Release(a, "x", first);
  EXPECT_EQ(Granted(b), 0u);
  Release(a, "y", first);
  EXPECT_NE(Granted(b), 0u);
}

TEST_F(AcquireAllTest, GrantAlsoAdmitsReadersQueuedOnItsSharedLocks) {
  Client a = Open(60), b = Open(60), r = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  All(b, {Shared("x"), {"y"}});
  Share(r, "x");
  EXPECT_EQ(Granted(r), 0u) << "the reader is behind b";
  Release(a, "y", token);
  EXPECT_NE(Granted(b), 0u);
  EXPECT_NE(Granted(r), 0u);
  EXPECT_EQ(GetLockState("x").shares, 2u);
}

TEST_F(AcquireAllTest, L14_TimedOutOrCancelledWaitLeavesQueuesOfAllItsLocksAtOnce) {
  Client a = Open(60), b = Open(60), c = Open(60), d = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  All(b, {{"x"}, {"y"}}, 2 * kSecond);
  All(c, {{"x"}, {"z"}});
  Advance(2);
  EXPECT_EQ(EventsFor<WaitEndedEvent>(b).size(), 1u);
  EXPECT_NE(Granted(c), 0u) << "c is now first in the queue of x";
  All(b, {{"y"}, {"w"}});
  Acquire(d, "w", kWaitForever);
  EXPECT_EQ(Granted(d), 0u);
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(b, b.last)));
  EXPECT_NE(Granted(d), 0u);
  Release(a, "y", token);
  EXPECT_EQ(GetLockState("y").holder.session, 0u) << "a wait that had ended was granted";
}

TEST_F(AcquireAllTest, T14_CancelAfterGrantReportsGrantAndCancelBeforeAcquirePreventsIt) {
  Client a = Open(60), b = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  All(b, {Shared("x"), {"y"}});
  const Sequence wait = b.last;
  Release(a, "y", token);
  const LockGranted met = GrantOf(Cancel(b, wait));
  EXPECT_EQ(met.token, GetLockState("y").holder.token);
  EXPECT_EQ(met.fences, (std::vector<Revision>{met.token, 0}));
  EXPECT_TRUE(Is<WaitCancelled>(Cancel(a, a.last + 2)));
  EXPECT_TRUE(Is<WaitCancelled>(All(a, {{"p"}, {"q"}})));
  EXPECT_EQ(GetLockState("p").holder.session, 0u);
}

TEST_F(AcquireAllTest, L11_DeadWaiterIsNotGrantedAndBlocksNoOtherWaiter) {
  Client a = Open(60), dead = Open(5), c = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  All(dead, {{"x"}, {"y"}});
  Acquire(c, "x", kWaitForever);
  Advance(5);
  EXPECT_NE(Granted(c), 0u);
  Release(a, "y", token);
  EXPECT_EQ(GetLockState("y").holder.session, 0u);
  EXPECT_TRUE(EventsFor<LockGrantedEvent>(dead).empty());
}

TEST_F(AcquireAllTest, BreakFreesOnlyNamedLockAndSessionExpiryFreesTheRest) {
  Client a = Open(5), b = Open(60), c = Open(60), admin = Open(60);
  const Revision token = GrantOf(All(a, {{"x"}, {"y"}, Shared("z")})).token;
  Acquire(b, "x", kWaitForever);
  EXPECT_TRUE(
      Is<LockBroken>(Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", token, "why"}))));
  EXPECT_EQ(EventsFor<LockLostEvent>(a).at(0).name, "x");
  EXPECT_NE(Granted(b), 0u);
  All(c, {{"z"}, {"y"}});
  EXPECT_EQ(GetLockState("y").holder.token, token) << "a still holds its other locks";
  Advance(5);
  EXPECT_NE(Granted(c), 0u);
}

TEST_F(AcquireAllTest, LockLostEventKeepsBreakReasonAfterSnapshotRestore) {
  Client a = Open(60), admin = Open(60);
  const Revision token = GrantOf(All(a, {{"x"}, {"y"}})).token;
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", token, "why"}));
  Reload();
  const std::vector<SessionEvent> again = machine.EventsAfter(a.session, 0);
  ASSERT_EQ(again.size(), 1u);
  EXPECT_EQ(std::get<LockLostEvent>(again[0].body).by, GetLockState("x").broken.by);
  EXPECT_NE(GetLockState("x").broken.by, "");
}

// ---- Delays

TEST_F(AcquireAllTest, LockDelayAppliesToEachExclusiveLockOfExpiredHolder) {
  Client a = Open(5), c = Open(60);
  AcquireAll all{{{"x"}, {"y"}, Shared("z")}, kWaitForever, "v"};
  all.delay_ns = 10 * kSecond;
  GrantOf(Execute(a.Next(all)));
  Advance(5);
  EXPECT_EQ(Queued(Acquire(c, "x", kWaitForever)).held_back_ns, 10 * kSecond);
  EXPECT_EQ(Queued(Acquire(c, "y", kWaitForever)).held_back_ns, 10 * kSecond);
  EXPECT_TRUE(Is<LockGranted>(Acquire(c, "z")));
  Advance(9.9);
  EXPECT_TRUE(EventsFor<LockGrantedEvent>(c).empty());
  Advance(0.1);
  EXPECT_EQ(EventsFor<LockGrantedEvent>(c).size(), 2u);
}

TEST_F(AcquireAllTest, LockDelayOfQueuedRequestSurvivesSnapshotsAndAppliesAfterBreak) {
  Client a = Open(60), b = Open(60), c = Open(60), admin = Open(60);
  const Revision token = Token(Acquire(a, "y"));
  AcquireAll all{{{"x"}, {"y"}}, kWaitForever, "v"};
  all.delay_ns = 10 * kSecond;
  Queued(Execute(b.Next(all)));
  Reload();
  Release(a, "y", token);
  const Revision granted = Granted(b);
  ASSERT_NE(granted, 0u);
  Reload();
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "x", granted, "why"}));
  Release(b, "y", granted);
  EXPECT_TRUE(Is<LockGranted>(Acquire(c, "y"))) << "a release starts no delay";
  EXPECT_EQ(Queued(All(c, {{"z"}, {"x"}})).held_back_ns, 10 * kSecond);
  Advance(10);
  EXPECT_NE(Granted(c), 0u);
}

// One lock is held and another is delayed. The reply's delay must belong to the lock that the reply
// names.
TEST_F(AcquireAllTest, FailedTryReportsLockDelayOnlyOfTheBlockingLockItNames) {
  Client a = Open(60), b = Open(60), admin = Open(60);
  const Revision token = Token(Acquire(a, "x"));
  AcquireAll all{{{"y"}}, 0, "v"};
  all.delay_ns = 10 * kSecond;
  const Reply granted = Execute(b.Next(all));
  ASSERT_TRUE(Is<LockGranted>(granted));
  const Revision lost = std::get<LockGranted>(granted.result).token;
  Execute(admin.Next(BreakLock{ObjectKind::kLock, "", "y", lost, "why"}));
  const Reply tried = All(b, {{"x"}, {"y"}}, 0);
  ASSERT_TRUE(Is<LockHeld>(tried));
  EXPECT_EQ(std::get<LockHeld>(tried.result).name, "x");
  EXPECT_EQ(std::get<LockHeld>(tried.result).held_back_ns, 0);
  Release(a, "x", token);
  const Reply delayed = All(b, {{"x"}, {"y"}}, 0);
  ASSERT_TRUE(Is<LockHeld>(delayed));
  EXPECT_EQ(std::get<LockHeld>(delayed.result).name, "y");
  EXPECT_EQ(std::get<LockHeld>(delayed.result).held_back_ns, 10 * kSecond);
}

TEST_F(AcquireAllTest, LockDelayIsRefusedWithoutExclusiveLockOrOutOfRange) {
  Client a = Open(60);
  AcquireAll all{{Shared("x"), Shared("y")}, 0, "v"};
  all.delay_ns = 1;
  EXPECT_EQ(Execute(a.Next(all)).code, ReplyCode::kInvalid);
  all.locks.push_back({"z"});
  EXPECT_TRUE(Is<LockGranted>(Execute(a.Next(all))));
  for (const std::int64_t delay_ns : {std::int64_t{-1}, 3600 * kSecond + 1}) {
    AcquireAll bad{{{"b"}}, 0, "v"};
    bad.delay_ns = delay_ns;
    EXPECT_EQ(Execute(a.Next(bad)).code, ReplyCode::kInvalid) << delay_ns;
  }
}

TEST_F(AcquireAllTest,
       T15_WaiterOfExpiredSessionIsRemovedOverSeveralEntriesWithSmallCleanupBudget) {
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  Start(genesis);
  Client a = Open(60), dead = Open(5), c = Open(60);
  const Revision token = Token(Acquire(a, "l9"));
  std::vector<LockInSet> many;
  for (int i = 0; i < 10; ++i) many.push_back({"l" + std::to_string(i)});
  All(dead, many);
  std::reverse(many.begin(), many.end());
  All(c, many);
  Advance(5);
  EXPECT_TRUE(machine.HasBacklog());
  Reload();
  Release(a, "l9", token);
  for (int i = 0; i < 100 && machine.HasBacklog(); ++i) Advance(0);
  EXPECT_FALSE(machine.HasBacklog());
  for (const LockInSet& lock : many) EXPECT_EQ(GetLockState(lock.name).holder.session, c.session);
}

// When a lock becomes idle, the table may evict the oldest idle lock. Here that happens while an
// AcquireAll runs, and the evicted lock is one that the AcquireAll asks for.
TEST_F(AcquireAllTest, TryNamesBlockingLockEvenIfAnotherRequestedLockIsEvictedMeanwhile) {
  constexpr int kIdle = 1024;  // the number of idle locks that are kept
  Genesis genesis;
  genesis.limits.cleanup_per_entry = 1;
  Start(genesis);
  Client a = Open(60), dying = Open(10);
  const auto watch = [&](const std::string& name) {
    EXPECT_TRUE(Is<Observed>(Execute(a.Next(Observe{ObjectKind::kLock, name, 0}))));
  };
  for (const char* name : {"1", "2", "3", "dead's"}) Token(Acquire(dying, name));
  watch("dead's");
  watch("oldest");
  for (int i = 1; i < kIdle; ++i) watch("idle" + std::to_string(i));
  Token(Acquire(a, "held"));
  Advance(10);
  const Reply tried = All(a, {{"dead's"}, {"held"}, {"oldest"}}, 0);
  ASSERT_TRUE(Is<LockHeld>(tried));
  EXPECT_EQ(std::get<LockHeld>(tried.result).name, "held");
  while (machine.HasBacklog()) Apply({});
  EXPECT_EQ(machine.lock_count(), 1u);
}

TEST_F(AcquireAllTest, L10_RetryReturnsSameGrant) {
  Client a = Open(60);
  const AcquireAll all{{{"x"}, {"y"}}, 0, "", ""};
  const LockGranted once = GrantOf(Execute(a.Next(all)));
  const LockGranted again = GrantOf(Execute(a.Make(all, a.last)));
  EXPECT_EQ(again.token, once.token);
  EXPECT_EQ(again.fences, once.fences);
}

TEST_F(AcquireAllTest, NewClusterQueuesRequestsUntilItsPauseEnds) {
  Genesis genesis;
  genesis.grants_from_ns = 5 * kSecond;
  Start(genesis);
  Client a = Open(60), b = Open(60);
  EXPECT_EQ(Queued(All(a, {{"x"}, {"y"}})).held_back_ns, 5 * kSecond);
  All(b, {{"y"}, {"x"}});
  Reload();
  Advance(5);
  const Revision token = Granted(a);
  ASSERT_NE(token, 0u);
  Reload();
  Release(a, "x", token);
  Release(a, "y", token);
  EXPECT_NE(Granted(b), 0u);
}

struct Asked {
  std::size_t client;
  Sequence sequence;
  std::vector<LockInSet> locks;
  Revision token = 0;
  bool over = false;
};

// Whether the requests name a common lock. `unless_shared` ignores locks that both want to share.
bool Overlap(const Asked& a, const Asked& b, bool unless_shared = false) {
  for (const LockInSet& one : a.locks) {
    for (const LockInSet& other : b.locks) {
      const bool shared = one.mode == LockMode::kShared && other.mode == one.mode;
      if (one.name == other.name && !(unless_shared && shared)) return true;
    }
  }
  return false;
}
bool Conflict(const Asked& a, const Asked& b) { return Overlap(a, b, /*unless_shared=*/true); }

void NoteGrant(std::vector<Asked>& asked, std::size_t client, Sequence sequence, Revision token) {
  const auto it = std::find_if(asked.begin(), asked.end(), [&](const Asked& one) {
    return one.client == client && one.sequence == sequence;
  });
  ASSERT_NE(it, asked.end());
  ASSERT_EQ(it->token, 0u) << "granted twice";
  ASSERT_FALSE(it->over) << "a wait that had ended was granted";
  for (auto before = asked.begin(); before != it; ++before) {
    if (before->over) continue;
    ASSERT_FALSE(before->token != 0 && Conflict(*before, *it))
        << "two conflicting requests hold a lock";
    ASSERT_FALSE(before->token == 0 && Overlap(*before, *it)) << "an earlier request was overtaken";
  }
  for (auto after = it + 1; after != asked.end(); ++after) {
    ASSERT_FALSE(after->token != 0 && Conflict(*after, *it))
        << "two conflicting requests hold a lock";
  }
  it->token = token;
}

void CheckWaitsHaveReasons(const std::vector<Asked>& asked) {
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const bool kept_out = std::any_of(asked.begin(), asked.end(), [&](const Asked& one) {
      if (&one == &asked[i]) return false;
      if (one.token != 0) return Conflict(one, asked[i]);
      return &one < &asked[i] && Overlap(one, asked[i]);
    });
    ASSERT_TRUE(kept_out || asked[i].token != 0) << "a request waits although nothing blocks it";
  }
}

// Checks on a random workload, with restores from snapshots in between:
// - Conflicting requests never hold a lock at the same time.
// - Each request is granted at most once, with all its locks.
// - Requests with a common lock are granted in arrival order.
TEST_F(AcquireAllTest, RandomWorkloadGrantsAtomicallyAndInArrivalOrder) {
  std::mt19937 random(7);
  const auto below = [&random](std::uint64_t n) { return random() % n; };
  std::vector<Client> clients;
  clients.reserve(6);
  for (int i = 0; i < 6; ++i) clients.push_back(Open(1e6));
  std::vector<Asked> asked;
  std::uint64_t grants = 0, events_seen = 0;
  const auto granted = [&](std::size_t client, Sequence sequence, Revision token) {
    NoteGrant(asked, client, sequence, token);
    ++grants;
  };
  for (int step = 0; step < 5000; ++step) {
    const std::size_t who = below(clients.size());
    Client& client = clients[who];
    client.acknowledged_through = client.last;
    client.events_seen_through = machine.revision();
    const std::uint64_t what = below(10);
    std::vector<std::size_t> open;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      if (!asked[i].over) open.push_back(i);
    }
    if (what < 4 && open.size() < 12) {
      std::vector<LockInSet> locks;
      for (std::uint64_t i = 0; i < 5; ++i) {
        if (below(2) == 0)
          locks.push_back({"l" + std::to_string(i), static_cast<LockMode>(below(2))});
      }
      if (locks.empty()) continue;
      std::shuffle(locks.begin(), locks.end(), random);
      const std::string owner = std::to_string(step);
      asked.push_back({who, client.last + 1, locks});
      const Reply reply = All(client, locks, kWaitForever, owner);
      if (Is<LockGranted>(reply)) granted(who, client.last, GrantOf(reply).token);
    } else if (!open.empty()) {
      Asked& one = asked[open[below(open.size())]];
      Client& owner = clients[one.client];
      one.over = true;
      if (one.token == 0) {
        ASSERT_TRUE(Is<WaitCancelled>(Cancel(owner, one.sequence)));
      } else {
        std::vector<Command> releases;
        for (const LockInSet& lock : one.locks) {
          releases.push_back(owner.Next(ReleaseLock{lock.name, one.token}));
        }
        for (const Reply& reply : Apply(releases)) ASSERT_TRUE(Is<LockReleased>(reply));
      }
    }
    for (const SessionEvent& event : last_events) {
      const auto* grant = std::get_if<LockGrantedEvent>(&event.body);
      if (grant == nullptr) continue;
      ++events_seen;
      const auto at = std::find_if(clients.begin(), clients.end(), [&event](const Client& one) {
        return one.session == event.session;
      });
      granted(static_cast<std::size_t>(at - clients.begin()), grant->acquire, grant->token);
    }
    if (HasFatalFailure()) FAIL() << "step " << step;
    last_events.clear();
    std::erase_if(asked, [](const Asked& one) { return one.over; });
    if (below(20) == 0) Reload();
    ASSERT_NO_FATAL_FAILURE(CheckWaitsHaveReasons(asked)) << "step " << step;
  }
  EXPECT_GT(grants, 500u);
  EXPECT_GT(events_seen, 200u);
}

}  // namespace
}  // namespace tenure::machine
