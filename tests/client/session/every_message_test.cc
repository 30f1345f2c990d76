// Injects each network fault into each message of a scenario, one at a time. Every call must report
// its true result, and no lock or wait may remain at the end.
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/fixture.h"
#include "gmock/gmock.h"
#include "tenure/election.h"
#include "tenure/idempotency.h"
#include "tenure/lock_set.h"
#include "tenure/mutex.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

constexpr Fate kFates[] = {Fate::kLoseRequest, Fate::kLoseReply, Fate::kTimeOut, Fate::kHold,
                           Fate::kHoldReply};
// Faults are injected into messages 0 to kMessages - 1. No scenario sends that many.
constexpr std::size_t kMessages = 12;

class FaultAtEachMessageTest : public ClientTest {
 protected:
  using Set = absl::StatusOr<LockSetGuard>;

  // Runs `scenario` once for each pair of a message number and a fault, each time in a new session.
  // `run` is a unique prefix for the scenario's lock names. A held message is delivered after one
  // second.
  void ForEach(const std::function<void(Session&, const std::string& run)>& scenario) {
    int faults_injected = 0;
    for (std::size_t message = 0; message < kMessages; ++message) {
      for (const Fate fate : kFates) {
        const std::string run = absl::StrCat(message, ".", static_cast<int>(fate), "/");
        SCOPED_TRACE(run);
        Session session = Open({.ttl = absl::Seconds(20)});
        std::size_t count = 0;
        net_->fate = [&, message, fate](const Command& command) {
          if (Is<RenewSession>(command) || count++ != message) return Fate::kPass;
          ++faults_injected;
          late_ = node_.loop().At(node_.loop().Now() + absl::Seconds(1), [this] { Deliver(); });
          return fate;
        };
        scenario(session, run);
        Heal();
        world_.RunFor(absl::Seconds(2));
        ASSERT_EQ(net_->held(), 0u);
        // No lock or wait remains, although the session's TTL is far from over.
        const auto sessions = rival_.ListSessions();
        ASSERT_OK(sessions);
        for (const SessionDescription& seen : sessions->sessions) {
          EXPECT_EQ(seen.waits, 0u) << seen.session;
          EXPECT_EQ(seen.locks, 0u) << seen.session;
        }
        if (HasFailure()) return;
      }
    }
    EXPECT_GT(faults_injected, 10) << "too few faults were injected";
  }
  void Deliver() {
    while (net_->held() > 0) net_->Release();
  }
  template <typename T>
  void Await(Captured<T>& captured) {
    ASSERT_TRUE(world_.RunUntil([&] { return captured.ready(); }, absl::Seconds(30)));
  }
  SessionId HolderOf(const std::string& name) {
    const auto seen = rival_.mutex(name).Inspect();
    EXPECT_OK(seen);
    return seen.ok() ? seen->holder.session : 0;
  }

  TimerHandle late_;
};

TEST_F(FaultAtEachMessageTest, FreeLockSetIsAcquiredAndReleased) {
  ForEach([this](Session& session, const std::string& run) {
    const std::vector<LockInSet> wanted = {
        {run + "a"}, {run + "b", LockMode::kShared}, {run + "c"}};
    Captured<Set> got;
    session.AcquireAll(wanted, {.wait = absl::Seconds(10)}, got.Callback());
    Await(got);
    ASSERT_OK(*got);
    EXPECT_EQ((*got)->size(), 3u);
    EXPECT_TRUE((*got)->Valid());
    for (const LockInSet& lock : wanted) EXPECT_EQ(HolderOf(lock.name), session.id());
    Captured<absl::Status> unlocked;
    (*got)->Unlock(absl::Seconds(10), unlocked.Callback());
    Await(unlocked);
    EXPECT_OK(*unlocked);
    for (const LockInSet& lock : wanted) EXPECT_EQ(HolderOf(lock.name), 0u);
  });
}

TEST_F(FaultAtEachMessageTest, ContendedLockSetIsAcquiredAfterWaiting) {
  ForEach([this](Session& session, const std::string& run) {
    Guard first = Lock(rival_, run + "b");
    ASSERT_OK(first);
    Captured<Set> got;
    session.AcquireAll({{run + "a"}, {run + "b"}}, {.wait = absl::Seconds(20)}, got.Callback());
    world_.RunFor(absl::Seconds(3));
    EXPECT_FALSE(got.ready());
    first = LockGuard();
    Await(got);
    ASSERT_OK(*got);
    EXPECT_EQ(HolderOf(run + "a"), session.id());
    EXPECT_EQ(HolderOf(run + "b"), session.id());
    *got = LockSetGuard();  // released in the background
    world_.RunFor(absl::Seconds(8));
  });
}

// The cancel races with the release of the lock that the set waits for.
TEST_F(FaultAtEachMessageTest, CancelledAcquireAllEitherGetsAllLocksOrHoldsNone) {
  int won = 0;
  ForEach([&](Session& session, const std::string& run) {
    Guard first = Lock(rival_, run + "b");
    ASSERT_OK(first);
    std::stop_source stop;
    Captured<Set> got;
    session.AcquireAll({{run + "a"}, {run + "b"}},
                       {.wait = absl::Seconds(20), .cancel = stop.get_token()}, got.Callback());
    world_.RunFor(absl::Milliseconds(900));  // a message held for 1 s is still held at the cancel
    first = LockGuard();
    stop.request_stop();
    Await(got);
    if (got->ok()) {
      ++won;
      EXPECT_TRUE((*got)->Valid());
      EXPECT_EQ(HolderOf(run + "a"), session.id());
      *got = LockSetGuard();
    } else {
      EXPECT_EQ(got->status().code(), absl::StatusCode::kCancelled) << got->status();
    }
    world_.RunFor(absl::Seconds(8));
  });
  EXPECT_GT(won, 0);
}

TEST_F(FaultAtEachMessageTest, ReentrantLockIsHeldUntilTheLastUnlock) {
  ForEach([this](Session& session, const std::string& run) {
    const std::string name = run + "a";
    const LockOptions again = {.wait = absl::Seconds(10), .owner = "o", .reentrant = true};
    Guard outer = Lock(session, name, again);
    ASSERT_OK(outer);
    Guard inner = Lock(session, name, again);
    ASSERT_OK(inner);
    EXPECT_EQ(outer->token(), inner->token());
    Captured<absl::Status> once;
    inner->Unlock(absl::Seconds(10), once.Callback());
    Await(once);
    EXPECT_OK(*once);
    EXPECT_TRUE(outer->Valid());
    EXPECT_EQ(HolderOf(name), session.id()) << "the outer guard still holds the lock";
    Captured<absl::Status> twice;
    outer->Unlock(absl::Seconds(10), twice.Callback());
    Await(twice);
    EXPECT_OK(*twice);
    EXPECT_EQ(HolderOf(name), 0u);
  });
}

TEST_F(FaultAtEachMessageTest, DowngradeAdmitsAReader) {
  ForEach([this](Session& session, const std::string& run) {
    SharedMutex mutex = session.shared_mutex(run + "a");
    Captured<Guard> locked;
    mutex.Lock({.wait = absl::Seconds(10)}, locked.Callback());
    Await(locked);
    ASSERT_OK(*locked);
    Captured<absl::Status> downgraded;
    mutex.Downgrade(**locked, absl::Seconds(10), downgraded.Callback());
    Await(downgraded);
    EXPECT_OK(*downgraded);
    const Guard other_reader =
        rival_.shared_mutex(run + "a").LockShared({.wait = absl::ZeroDuration()});
    EXPECT_OK(other_reader);
    Captured<absl::Status> unlocked;
    (*locked)->Unlock(absl::Seconds(10), unlocked.Callback());
    Await(unlocked);
    EXPECT_OK(*unlocked);
  });
}

TEST_F(FaultAtEachMessageTest, LeaderProclaimsAndHandsOver) {
  ForEach([this](Session& session, const std::string& run) {
    Election election = session.election(run + "e");
    Captured<absl::StatusOr<Leadership>> won;
    election.Campaign({.value = "one", .wait = absl::Seconds(10)}, won.Callback());
    Await(won);
    ASSERT_OK(*won);
    Captured<absl::Status> proclaimed;
    (*won)->Proclaim("two", absl::Seconds(10), proclaimed.Callback());
    Await(proclaimed);
    EXPECT_OK(*proclaimed);
    Captured<absl::StatusOr<Leadership>> next;
    rival_.election(run + "e").Campaign({.value = "next"}, next.Callback());
    const auto seen = rival_.election(run + "e").Describe();
    ASSERT_OK(seen);
    EXPECT_EQ(seen->leader.value, "two");
    ASSERT_EQ(seen->candidates.size(), 1u);
    EXPECT_FALSE(next.ready());
    Captured<absl::Status> handed;
    (*won)->HandOver(seen->candidates[0], absl::Seconds(10), handed.Callback());
    Await(handed);
    EXPECT_OK(*handed);
    EXPECT_FALSE((*won)->Valid());
    ASSERT_TRUE(next.ready());
    ASSERT_OK(*next);
    EXPECT_GT((*next)->term(), (*won)->term());
    *next = Leadership();
  });
}

TEST_F(FaultAtEachMessageTest, AttemptCheckpointsAndCompletesOnce) {
  ForEach([this](Session& session, const std::string& run) {
    IdempotencyStore store = session.idempotency("s");
    Captured<absl::StatusOr<Begun>> begun;
    store.Begin(run, "f", {.wait = absl::Seconds(10)}, begun.Callback());
    Await(begun);
    ASSERT_OK(*begun);
    ASSERT_EQ((*begun)->state, Begun::State::kStarted);
    Attempt& attempt = (*begun)->attempt;
    EXPECT_EQ(attempt.number(), 1u);
    Captured<absl::Status> checked;
    attempt.Checkpoint("half", absl::Seconds(10), checked.Callback());
    Await(checked);
    EXPECT_OK(*checked);
    Captured<absl::Status> done;
    attempt.Complete("whole", absl::Seconds(10), done.Callback());
    Await(done);
    EXPECT_OK(*done);
    const auto stored = rival_.idempotency("s").Get(run);
    ASSERT_OK(stored);
    EXPECT_EQ(stored->state, OperationState::kDone);
    EXPECT_EQ(stored->response, "whole");
    EXPECT_EQ(stored->attempts, 1u);
  });
}

}  // namespace
}  // namespace tenure::client_internal
