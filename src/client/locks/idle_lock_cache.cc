#include "client/locks/idle_lock_cache.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/require.h"
#include "base/threads/scoped_lock.h"

namespace tenure::client_internal {
namespace {

// The limit for entries without a guard. The cache is not told if a caller destroys a guard, so the
// entry of that guard stays empty.
constexpr std::size_t kEmptyEntriesMax = 10'000;
constexpr std::size_t kNamesRememberedMin = 1024;
constexpr std::size_t kNamesRememberedMax = 1 << 20;

}  // namespace

IdleLockCache::IdleLockCache(std::shared_ptr<Backend> backend,
                             std::shared_ptr<const SessionGroup> group,
                             const KeptLocksOptions& options)
    : backend_(std::move(backend)),
      group_(std::move(group)),
      options_(options),
      policy_(4 * std::clamp(options.locks_max, kNamesRememberedMin, kNamesRememberedMax)) {}

LockGuard IdleLockCache::Take(absl::string_view name, ThreadNumber thread) {
  const ScopedLock lock(mutex_);
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return {};
  Entry& entry = *found->second;
  const Grant* const idle = entry.idle.grant_.get();
  if (idle == nullptr || !idle->HasTimeForReuse()) return {};
  ++entry.reuses;
  ++counts_.reused;
  --counts_.idle;
  entry.idle.grant_->set_is_idle(false);
  entry.idle.grant_->set_thread(thread);
  return std::move(entry.idle);
}

void IdleLockCache::OnAsked(absl::string_view name) {
  Dropped dropped{*this};
  const ScopedLock lock(mutex_);
  ++asked_[name];
  if (const auto found = by_name_.find(name); found != by_name_.end()) Drop(found->second, dropped);
}

void IdleLockCache::OnAnswered(absl::string_view name, const LockGuard* guard, bool keepable) {
  {
    const ScopedLock lock(mutex_);
    const auto asked = asked_.find(name);
    Require(asked != asked_.end(), "each answer follows its request");
    if (--asked->second == 0) asked_.erase(asked);
    if (guard == nullptr) return;
    ++counts_.granted;
    // A lock that the caller had to wait for is not kept, because the previous holder probably
    // wants the lock again.
    if (!keepable || guard->grant_->waited() || !policy_.ShouldKeep(name, backend_->loop().Now()))
      return;
  }
  Admit(*guard->grant_);
}

void IdleLockCache::Admit(Grant& grant) {
  Entries added;
  Dropped dropped{*this};
  Entry& entry = added.emplace_back(Entry{
      .name = grant.name(), .grant = &grant, .session = grant.core(), .token = grant.token()});
  entry.on_contended = {grant.contended(),
                        [weak = weak_from_this(), name = entry.name, at = &grant] {
                          if (const auto self = weak.lock()) self->OnContended(name, at);
                        }};
  const ScopedLock lock(mutex_);
  if (grant.is_contended() || asked_.contains(entry.name)) return;
  grant.set_keeper(this);
  if (const auto earlier = by_name_.find(entry.name); earlier != by_name_.end())
    Drop(earlier->second, dropped);
  entry.ends = backend_->loop().Now() + options_.keep;
  by_name_.emplace(entry.name, added.begin());
  entries_.splice(entries_.end(), added);
  if (entries_.size() - counts_.idle > kEmptyEntriesMax) Drop(entries_.begin(), dropped);
  if (!timer_armed_) ArmTimer();
}

void IdleLockCache::Put(LockGuard guard) {
  const Grant* const grant = guard.held();
  if (grant == nullptr || grant->keeper() != this) return;
  Dropped dropped{*this};
  const ScopedLock lock(mutex_);
  const auto found = by_name_.find(grant->name());
  if (found == by_name_.end() || found->second->grant != grant) return;
  guard.grant_->set_is_idle(true);
  guard.grant_->set_thread(0);
  found->second->idle.grant_.swap(guard.grant_);
  ++counts_.idle;
  while (counts_.idle > options_.locks_max) Drop(entries_.begin(), dropped);
}

void IdleLockCache::Yield(absl::string_view name) {
  Dropped dropped{*this};
  ScopedLock lock(mutex_);
  if (const auto found = by_name_.find(name); found != by_name_.end())
    return Drop(found->second, dropped, /*wanted=*/true);
  const auto found = releasing_.find(name);
  if (found == releasing_.end()) return;
  // Another thread is about to release the lock, but that release may be sent after the caller's
  // request. So this thread sends a release too. Both releases name the fencing token, so the
  // second has no effect.
  const SessionPtr session = found->second->session.lock();
  ReleaseLock release{std::string(name), found->second->token};
  lock.unlock();
  if (session != nullptr) session->Start(NewChange(std::move(release)));
}

bool IdleLockCache::MakeRoom(Instant asked_at) {
  Dropped dropped{*this};
  const ScopedLock lock(mutex_);
  if (counts_.idle > 0) made_room_at_ = backend_->loop().Now();
  while (!entries_.empty()) Drop(entries_.begin(), dropped);
  return made_room_at_.has_value() && made_room_at_->Reached(asked_at);
}

KeptLockCounts IdleLockCache::counts() const {
  const ScopedLock lock(mutex_);
  return counts_;
}

void IdleLockCache::OnContended(absl::string_view name, const Grant* grant) {
  Dropped dropped{*this};
  ScopedLock lock(mutex_);
  const auto found = by_name_.find(name);
  if (found == by_name_.end() || found->second->grant != grant) return;
  Drop(found->second, dropped, /*wanted=*/true);
  lock.unlock();
  AskWhetherItWasATry(dropped.entries.front());
}

// Asks the cluster whether a contention hint (LockGuard::contended) was caused by a non-waiting
// request, such as TryLock. The hint does not say so. The lock is released without waiting for the
// answer.
void IdleLockCache::AskWhetherItWasATry(const Entry& entry) {
  backend_->Call({.operation = GetLock{entry.name}}, {.timeout = absl::Seconds(1)},
                 [weak = weak_from_this(), name = entry.name,
                  token = entry.token](const absl::StatusOr<Reply>& answer) {
                   const auto* const lock =
                       answer.ok() ? std::get_if<LockDescription>(&answer->result) : nullptr;
                   if (lock == nullptr || lock->waiting > 0 || lock->holder.token > token) return;
                   if (const auto self = weak.lock()) self->OnTried(name);
                 });
}

void IdleLockCache::OnTried(absl::string_view name) {
  Dropped dropped{*this};
  const ScopedLock lock(mutex_);
  policy_.OnTried(name, backend_->loop().Now());
  if (const auto found = by_name_.find(name); found != by_name_.end()) Drop(found->second, dropped);
}

// Drops the entries that have been kept for KeptLocksOptions::keep. Also drops the entries that are
// almost due, so that the releases share one message.
void IdleLockCache::OnTimer() {
  Dropped dropped{*this};
  const ScopedLock lock(mutex_);
  const Instant soon = backend_->loop().Now() + options_.keep / 16;
  while (!entries_.empty() && soon.Reached(entries_.front().ends)) Drop(entries_.begin(), dropped);
  ArmTimer();
}

void IdleLockCache::Drop(Entries::iterator entry, Dropped& dropped, bool wanted) {
  mutex_.RequireHeld();
  policy_.OnEnded(entry->name, entry->reuses, wanted);
  if (entry->idle.grant_ != nullptr) {
    --counts_.idle;
    // Erase first: an existing key of releasing_ is a view of an earlier entry's name, and that
    // entry may be destroyed before this entry.
    releasing_.erase(entry->name);
    releasing_.emplace(entry->name, &*entry);
  }
  by_name_.erase(entry->name);
  dropped.entries.splice(dropped.entries.end(), entries_, entry);
}

IdleLockCache::Dropped::~Dropped() {
  if (entries.empty()) return;
  for (Entry& entry : entries) entry.idle = {};
  const ScopedLock lock(cache.mutex_);
  for (const Entry& entry : entries) {
    const auto found = cache.releasing_.find(entry.name);
    if (found != cache.releasing_.end() && found->second == &entry) cache.releasing_.erase(found);
  }
}

void IdleLockCache::ArmTimer() {
  mutex_.RequireHeld();
  timer_armed_ = !entries_.empty() && options_.keep != absl::InfiniteDuration();
  if (!timer_armed_) return;
  timer_ = backend_->loop().At(entries_.front().ends, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

}  // namespace tenure::client_internal
