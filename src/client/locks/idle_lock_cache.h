// The cache behind KeptLocks. It holds the guards of locks that no caller is using, so that a later
// Lock() can reuse them without a request to the cluster.
#ifndef TENURE_CLIENT_LOCKS_IDLE_LOCK_CACHE_H_
#define TENURE_CLIENT_LOCKS_IDLE_LOCK_CACHE_H_

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "base/threads/adaptive_mutex.h"
#include "base/threads/scoped_lock.h"
#include "client/locks/keep_policy.h"
#include "client/session/grant.h"
#include "client/session/session_group.h"
#include "client/waiting/blocking_caller.h"
#include "client/waiting/stop_hook.h"
#include "tenure/backend.h"
#include "tenure/kept_locks.h"

namespace tenure::client_internal {

// The cache has one entry for each grant that it has chosen to keep between uses. The entry holds
// the grant's guard while the lock is idle, and is empty while a caller has the guard. Put()
// releases a guard whose grant has no entry. So to give a lock up, the cache only drops the entry:
// an idle guard is released at once, and a guard in use when the caller returns it.
//
// Thread-safe. Guards are destroyed outside the mutex, because a release can run callbacks. Do not
// use the cache in a forked child.
class IdleLockCache final : public Keeper, public std::enable_shared_from_this<IdleLockCache> {
 public:
  IdleLockCache(std::shared_ptr<Backend> backend, std::shared_ptr<const SessionGroup> group,
                const KeptLocksOptions& options);

  bool InForkedChild() const { return group_->InForkedChild(); }

  // Hands out the idle guard of `name`, if enough of its lease is left (Grant::HasTimeForReuse).
  // Otherwise returns an empty guard.
  LockGuard Take(absl::string_view name, ThreadNumber thread);
  void Put(LockGuard guard);
  // Records that a caller is about to request `name` from the cluster. Until the answer arrives,
  // the cache keeps no grant of that name. So callers of this KeptLocks never wait for a lock that
  // lies idle in the cache.
  void OnAsked(absl::string_view name);
  // Records the answer to a request for `name`. Creates an entry for the new grant, if the grant is
  // `keepable` and a reuse is likely (KeepPolicy). `guard` is null after an error.
  void OnAnswered(absl::string_view name, const LockGuard* guard, bool keepable);
  void Yield(absl::string_view name) override;
  // Releases all idle locks of the cache, after a lock request that was made at `asked_at` has met
  // a limit of the cluster. Returns true if that request is worth repeating: if this or another
  // call of MakeRoom() has released a lock since `asked_at`.
  bool MakeRoom(Instant asked_at);
  KeptLockCounts counts() const;

  // Returns the CallbackRunner of the guard's session. `guard` must not be empty.
  static CallbackRunner& CallbacksOf(const LockGuard& guard) {
    return guard.grant_->core()->callbacks();
  }

 private:
  struct Entry {
    std::string name;
    const Grant* grant = nullptr;  // only for comparison, because the caller may have destroyed it
    std::weak_ptr<SessionCore> session;
    Revision token = 0;
    Instant ends;
    std::uint64_t reuses = 0;
    LockGuard idle = {};
    StopHook on_contended = {};
  };
  using Entries = std::list<Entry>;
  // Collects dropped entries, and releases their guards in its destructor. Destroy a Dropped only
  // after mutex_ is unlocked.
  struct Dropped {
    ~Dropped();

    IdleLockCache& cache;
    Entries entries = {};
  };

  void Admit(Grant& grant);
  void OnContended(absl::string_view name, const Grant* grant);
  void AskWhetherItWasATry(const Entry& entry);
  void OnTried(absl::string_view name);
  void OnTimer();
  void Drop(Entries::iterator entry, Dropped& dropped, bool wanted = false)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ArmTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::shared_ptr<Backend> backend_;  // keeps the timer's Loop alive
  const std::shared_ptr<const SessionGroup> group_;
  const KeptLocksOptions options_;

  mutable AdaptiveMutex mutex_;
  Entries entries_ ABSL_GUARDED_BY(mutex_);  // the oldest grant first
  absl::flat_hash_map<absl::string_view, Entries::iterator> by_name_ ABSL_GUARDED_BY(mutex_);
  // The dropped entries whose idle guards are about to be released, by name.
  absl::flat_hash_map<absl::string_view, const Entry*> releasing_ ABSL_GUARDED_BY(mutex_);
  // The number of unanswered requests for each name.
  absl::flat_hash_map<std::string, int> asked_ ABSL_GUARDED_BY(mutex_);
  KeepPolicy policy_ ABSL_GUARDED_BY(mutex_);
  KeptLockCounts counts_ ABSL_GUARDED_BY(mutex_);
  std::optional<Instant> made_room_at_ ABSL_GUARDED_BY(mutex_);
  TimerHandle timer_ ABSL_GUARDED_BY(mutex_);
  bool timer_armed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_LOCKS_IDLE_LOCK_CACHE_H_
