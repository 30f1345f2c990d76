#include "client/session/keepers.h"

#include <utility>
#include <variant>

#include "base/threads/scoped_lock.h"

namespace tenure::client_internal {

void Keepers::Add(std::weak_ptr<Keeper> keeper) {
  const ScopedLock lock(mutex_);
  std::erase_if(keepers_, [](const std::weak_ptr<Keeper>& each) { return each.expired(); });
  keepers_.push_back(std::move(keeper));
  used_ = true;
}

void Keepers::YieldLocksOf(const Operation& request) {
  if (const auto* const one = std::get_if<AcquireLock>(&request)) {
    Yield(one->name);
  } else if (const auto* const begin = std::get_if<Begin>(&request)) {
    if (!begin->lock.empty()) Yield(begin->lock);
  } else if (const auto* const all = std::get_if<AcquireAll>(&request)) {
    for (const LockInSet& lock : all->locks) Yield(lock.name);
  }
}

// Calls the keepers from a copy of the list, without the mutex, because a release can run
// callbacks.
void Keepers::Yield(absl::string_view name) {
  ScopedLock lock(mutex_);
  const std::vector<std::weak_ptr<Keeper>> keepers = keepers_;
  lock.unlock();
  for (const std::weak_ptr<Keeper>& each : keepers) {
    if (const std::shared_ptr<Keeper> keeper = each.lock()) keeper->Yield(name);
  }
}

}  // namespace tenure::client_internal
