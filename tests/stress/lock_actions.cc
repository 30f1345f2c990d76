// Actions of mutex.h, kept_locks.h, semaphore.h, lock_set.h and lockable.h.
#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "tenure/lockable.h"
#include "tests/stress/action.h"
#include "tests/stress/ask.h"

namespace tenure::stress {
namespace {

using Guard = absl::StatusOr<LockGuard>;

constexpr int kLocks = 4;
constexpr std::uint64_t kPermits = 4;
constexpr Codes kUnlockCodes = kHolderCodes | kEmptyCode | Codes{Code::kNotFound};

Mutex AnyMutex(Actor& actor) {
  const std::string name = actor.Name("lock", kLocks);
  return actor.From([&](const auto& from) { return from.mutex(name); });
}
SharedMutex AnySharedMutex(Actor& actor) {
  const std::string name = actor.Name("lock", kLocks);
  return actor.From([&](const auto& from) { return from.shared_mutex(name); });
}
Semaphore AnySemaphore(Actor& actor) {
  const std::string name = actor.Name("semaphore", 2);
  return actor.From([&](const auto& from) { return from.semaphore(name, kPermits); });
}

LockOptions AnyLockOptions(Actor& actor, bool exclusive) {
  const auto [wait, cancel] = actor.Wait();
  LockOptions options{.wait = wait, .cancel = cancel};
  options.owner = actor.OneOf({"", "a", "b", "again"});
  options.reentrant = exclusive && options.owner == "again";
  options.detect_deadlock =
      !options.owner.empty() && actor.OneIn(2) && actor.round().stage.target.is_native();
  if (exclusive && actor.client().delays && actor.OneIn(3))
    options.lock_delay = absl::Milliseconds(5);
  return options;
}

// Keeps the guard for a while, where other actions find it.
Then<Guard> KeepGuard(Claim claim, std::uint64_t permits = 1) {
  return [claim = std::move(claim), permits](Actor& actor, Guard& guard) mutable {
    if (!guard.ok()) return;
    claim.seats = guard->seats();
    std::uint64_t seats = 0;
    for (const SeatRange& range : claim.seats) {
      seats += range.count;
      actor.Expect(range.first + range.count <= kPermits, "a seat is beyond the total");
    }
    actor.Expect(seats == permits, "a guard has not one seat for each permit");
    if (actor.OneIn(4)) actor.OnLost(guard->contended(), [] { return false; });
    auto held = actor.Hold(*std::move(guard), claim.name);
    actor.Follow(held, claim);
    actor.Shelve(actor.round().guards, std::move(held));
  };
}

template <typename Handle>
void LockExclusively(Actor& actor, Handle mutex) {
  const LockOptions options = AnyLockOptions(actor, /*exclusive=*/true);
  Ask(
      actor, kLockCodes, [&](auto... done) { return mutex.Lock(options, std::move(done)...); },
      KeepGuard({.name = mutex.name(), .reentrant = options.reentrant}),
      [&] { return co::Lock(mutex, options); });
}

template <typename Handle>
void TryExclusively(Actor& actor, Handle mutex) {
  Ask(
      actor, kLockCodes, [&](auto... done) { return mutex.TryLock(std::move(done)...); },
      KeepGuard({.name = mutex.name()}));
}

// Uses a lock up to `uses` times in a row, so that most of them find it kept.
void LockAndKeep(Actor& actor, const KeptLocks& locks, const std::string& name, int uses) {
  const auto [wait, cancel] = actor.Wait();
  const LockOptions options{.wait = wait, .cancel = cancel};
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return locks.Lock(name, options, std::move(done)...); },
      [locks, name, uses](Actor& after, Guard& guard) {
        if (!guard.ok()) return;
        Holders& holders = after.round().holders;
        holders.Granted({.name = name,
                         .token = guard->token(),
                         .valid = [&] { return guard->Valid(); },
                         .reentrant = true});
        holders.Use(name, guard->token(), [&] { after.Interfere(); });
        if (!after.OneIn(8)) locks.Keep(*std::move(guard));
        if (uses > 1) LockAndKeep(after, locks, name, uses - 1);
      },
      [&] { return co::Lock(locks, name, options); });
}

void LockShared(Actor& actor) {
  SharedMutex mutex = AnySharedMutex(actor);
  const LockOptions options = AnyLockOptions(actor, /*exclusive=*/false);
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return mutex.LockShared(options, std::move(done)...); },
      KeepGuard({.name = mutex.name(), .shared = true}));
}

void TryLockShared(Actor& actor) {
  SharedMutex mutex = AnySharedMutex(actor);
  Ask(
      actor, kLockCodes, [&](auto... done) { return mutex.TryLockShared(std::move(done)...); },
      KeepGuard({.name = mutex.name(), .shared = true}));
}

void Downgrade(Actor& actor) {
  const auto held = actor.Pick(actor.round().guards);
  if (held == nullptr || held->name.find("lock") == std::string::npos) return;
  SharedMutex mutex = actor.From([&](const auto& from) { return from.shared_mutex(held->name); });
  const absl::Duration timeout = actor.Timeout();
  actor.round().holders.Share(held->token);
  Ask(actor, kHolderCodes | Codes{Code::kNotFound, Code::kFailedPrecondition},
      [&](auto... done) { return mutex.Downgrade(held->handle, timeout, std::move(done)...); });
}

void Acquire(Actor& actor) {
  Semaphore semaphore = AnySemaphore(actor);
  const auto [wait, cancel] = actor.Wait();
  const AcquireOptions options{.permits = 1 + actor.Below(3), .wait = wait, .cancel = cancel};
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return semaphore.Acquire(options, std::move(done)...); },
      KeepGuard({.name = semaphore.name()}, options.permits));
}

void TryAcquire(Actor& actor) {
  Semaphore semaphore = AnySemaphore(actor);
  const std::uint64_t permits = actor.Below(kPermits + 2);
  Ask(
      actor, kLockCodes,
      [&](auto... done) { return semaphore.TryAcquire(permits, std::move(done)...); },
      KeepGuard({.name = semaphore.name()}, permits));
}

template <typename Handle>
void Unlock(Actor& actor, Shelf<Held<Handle>>& shelf) {
  const auto held = actor.Pick(shelf);
  if (held == nullptr) return;
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kUnlockCodes,
      [&](auto... done) { return held->handle.Unlock(timeout, std::move(done)...); });
  actor.Expect(!held->handle.Valid() && !held->handle.status().ok(), "Valid() after Unlock");
}

void AcquireAll(Actor& actor) {
  std::vector<LockInSet> locks;
  const bool quiet = actor.OneIn(3);
  for (int i = 0; i < 2; ++i) {
    locks.push_back({quiet ? actor.QuietName("lock") : actor.Name("lock", kLocks),
                     actor.OneOf({LockMode::kExclusive, LockMode::kShared})});
  }
  const auto [wait, cancel] = actor.Wait();
  const AcquireAllOptions options{.wait = wait, .cancel = cancel};
  Ask(
      actor, kLockCodes,
      [&](auto... done) {
        return actor.From(
            [&](const auto& from) { return from.AcquireAll(locks, options, std::move(done)...); });
      },
      [locks](Actor& after, absl::StatusOr<LockSetGuard>& set) {
        if (!set.ok()) return;
        auto held = after.Hold(*std::move(set), locks[0].name);
        for (const LockInSet& lock : locks) {
          after.Follow(held, {.name = lock.name, .shared = lock.mode == LockMode::kShared});
        }
        after.Shelve(after.round().sets, std::move(held));
      });
}

void UseStdLockable(Actor& actor) {
  const Mutex mutex = AnyMutex(actor);
  actor.BlockOnly();
  const auto [wait, cancel] = actor.Wait();
  StdLockable lockable(mutex, {.wait = wait, .cancel = cancel});
  Calls::Call call(actor.round().stage.calls, actor.name(), actor.Detail(), kLockCodes);
  try {
    const auto lock =
        actor.OneIn(2) ? std::unique_lock(lockable) : std::unique_lock(lockable, std::try_to_lock);
    if (!lock.owns_lock()) return call.Answer(absl::AbortedError("try_lock is false"));
    actor.round().holders.Granted(
        {mutex.name(), lockable.token(), [&] { return lockable.Valid(); }});
    call.Answer(absl::OkStatus());
  } catch (const LockError& error) {
    call.Answer(error.status());
  }
}

// Destroys a coroutine while it waits for a lock. If the lock is granted anyway, the client must
// release it. The end of the round checks that.
void DestroyWaitingCoroutine(Actor& actor) {
  enum State { kWaits, kResumed, kBeingDestroyed, kDestroyed };
  const auto state = std::make_shared<std::atomic<State>>(kWaits);
  const LockOptions options{.wait = absl::Milliseconds(30)};
  const auto span = std::make_shared<Calls::Span>(actor.round().stage.calls, actor.name());
  Actor later = actor.ForCallback();
  // The executor uses `state` to keep the resumption and the destruction apart. awaitable.h forbids
  // destroying a coroutine while another thread may resume it.
  co::Awaitable<Guard>::Executor executor = [state, span,
                                             later](absl::AnyInvocable<void() &&> work) mutable {
    const auto shared = std::make_shared<absl::AnyInvocable<void() &&>>(std::move(work));
    later.Later([state, span, shared] {
      State was = kWaits;
      if (state->compare_exchange_strong(was, kResumed) || was == kDestroyed) std::move (*shared)();
    });
  };

  const Coroutine coroutine =
      AwaitThen<Guard>(co::Lock(AnyMutex(actor), options).Via(std::move(executor)),
                       [state, span, after = actor.ForCallback()](const Guard& /*guard*/) {
                         after.Expect(*state == kResumed, "a destroyed coroutine was resumed");
                       });
  actor.Later([state, coroutine, after = actor.ForCallback()] {
    State was = kWaits;
    if (!state->compare_exchange_strong(was, kBeingDestroyed)) return;
    coroutine.frame.destroy();
    *state = kDestroyed;
    after.Succeeded();
  });
}

template <typename Handle>
void Inspect(Actor& actor, Handle handle) {
  const absl::Duration timeout = actor.Timeout();
  Ask(actor, kRequestCodes,
      [&](auto... done) { return handle.Inspect(timeout, std::move(done)...); });
}

void BreakLock(Actor& actor) {
  const auto held = actor.Pick(actor.round().guards);
  if (held == nullptr) return;
  Coordinator coordinator = actor.client().coordinator;
  const absl::Duration timeout = actor.Timeout();
  actor.round().holders.Excuse(held->token);
  Ask(actor, kRequestCodes | Codes{Code::kNotFound}, [&](auto... done) {
    return coordinator.BreakLock(held->name, held->token, "stress", timeout, std::move(done)...);
  });
}

}  // namespace

std::vector<Action> LockActions() {
  return {
      {"Mutex::Lock", 12, [](Actor& actor) { LockExclusively(actor, AnyMutex(actor)); }},
      {"Mutex::TryLock", 4, [](Actor& actor) { TryExclusively(actor, AnyMutex(actor)); }},
      {"Mutex::Inspect", 1, [](Actor& actor) { Inspect(actor, AnyMutex(actor)); }},
      {"KeptLocks::Lock", 4,
       [](Actor& actor) {
         LockAndKeep(actor, actor.client().kept, actor.Name("lock", kLocks), 3);
       }},
      {"SharedMutex::Lock", 3, [](Actor& actor) { LockExclusively(actor, AnySharedMutex(actor)); }},
      {"SharedMutex::TryLock", 4,
       [](Actor& actor) { TryExclusively(actor, AnySharedMutex(actor)); }},
      {"SharedMutex::LockShared", 6, LockShared},
      {"SharedMutex::TryLockShared", 4, TryLockShared},
      {"SharedMutex::Downgrade", 4, Downgrade},
      {"SharedMutex::Inspect", 1, [](Actor& actor) { Inspect(actor, AnySharedMutex(actor)); }},
      {"Semaphore::Acquire", 6, Acquire},
      {"Semaphore::TryAcquire", 4, TryAcquire},
      {"Semaphore::Inspect", 1, [](Actor& actor) { Inspect(actor, AnySemaphore(actor)); }},
      {"LockGuard::Unlock", 8, [](Actor& actor) { Unlock(actor, actor.round().guards); }},
      {"AcquireAll", 8, AcquireAll},
      {"LockSetGuard::Unlock", 6, [](Actor& actor) { Unlock(actor, actor.round().sets); }},
      {"StdLockable", 3, UseStdLockable, /*blocks=*/true},
      {"a coroutine destroyed in its wait", 2, DestroyWaitingCoroutine},
      {"Coordinator::BreakLock", 3, BreakLock},
  };
}

}  // namespace tenure::stress
