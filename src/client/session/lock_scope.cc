#include "client/session/lock_scope.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/session/grant.h"
#include "client/waiting/blocking_caller.h"
#include "tenure/errors.h"

namespace tenure::client_internal {

absl::Status NestedWaitStatus(absl::string_view name) {
  return WithTransientConflict(absl::FailedPreconditionError(
      absl::StrCat("this thread runs a function under the lock ", name,
                   ", and would wait for itself for ever: take each lock only once, or several "
                   "together by AcquireAll")));
}

LockScope::LockScope(const Grant& grant, absl::string_view name, LockMode mode)
    : grant_(grant), name_(name), mode_(mode), outer_(BlockingCaller::ExchangeScope(this)) {}

LockScope::~LockScope() { BlockingCaller::ExchangeScope(outer_); }

bool LockScope::Holds(const Backend& backend, absl::string_view name) const {
  return name == name_ && &backend == &grant_.core()->backend() && !grant_.released() &&
         grant_.Valid();
}

bool LockScope::Blocks(const Backend& backend, absl::string_view name, LockMode wanted) const {
  for (const LockScope* scope = this; scope != nullptr; scope = scope->outer_) {
    // The cluster refuses a semaphore that is used as a lock, with a better message.
    const bool conflicts = scope->mode_ == LockMode::kExclusive ||
                           (scope->mode_ == LockMode::kShared && wanted == LockMode::kExclusive);
    if (conflicts && scope->Holds(backend, name)) return true;
  }
  return false;
}

bool LockScope::Shares(const Backend& backend, absl::string_view name) const {
  return Blocks(backend, name, LockMode::kExclusive) && !Blocks(backend, name, LockMode::kShared);
}

bool LockScope::BlocksPermits(const Backend& backend, const AcquireLock& wanted) const {
  std::uint64_t held = 0, total = wanted.total;
  for (const LockScope* scope = this; scope != nullptr; scope = scope->outer_) {
    if (scope->mode_ != LockMode::kPermits || !scope->Holds(backend, wanted.name)) continue;
    for (const SeatRange& seats : scope->grant_.seats()) held += seats.count;
    total = std::min(total, scope->grant_.total());
  }
  return wanted.permits <= wanted.total && held + wanted.permits > total;
}

absl::Status LockScope::CheckEndlessWait(const Backend& backend, const Operation& request) const {
  if (const auto* const one = std::get_if<AcquireLock>(&request); one && !one->reentrant) {
    if (one->mode == LockMode::kPermits ? BlocksPermits(backend, *one)
                                        : Blocks(backend, one->name, one->mode)) {
      return NestedWaitStatus(one->name);
    }
  } else if (const auto* const all = std::get_if<AcquireAll>(&request)) {
    for (const LockInSet& lock : all->locks) {
      if (Blocks(backend, lock.name, lock.mode)) return NestedWaitStatus(lock.name);
    }
  } else if (const auto* const begin = std::get_if<Begin>(&request)) {
    if (Blocks(backend, begin->lock, LockMode::kExclusive)) return NestedWaitStatus(begin->lock);
  }
  return absl::OkStatus();
}

}  // namespace tenure::client_internal
