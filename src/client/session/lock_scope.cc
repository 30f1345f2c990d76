#include "client/session/lock_scope.h"

#include <algorithm>
#include <cstdint>
#include <variant>

#include "absl/strings/str_cat.h"
#include "client/session/grant.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

bool ScopeHolds(const ScopedGrant& scope, const Backend& backend, absl::string_view name) {
  return name == scope.name && &backend == &scope.grant.core()->backend() &&
         !scope.grant.released() && scope.grant.Valid();
}

bool ScopesBlock(const LockScope::List& scopes, const Backend& backend, absl::string_view name,
                 LockMode wanted) {
  bool blocks = false;
  scopes.ForEach([&](const ScopedGrant& scope) {
    // The cluster refuses a semaphore that is used as a lock, with a better message.
    const bool conflicts = scope.mode == LockMode::kExclusive ||
                           (scope.mode == LockMode::kShared && wanted == LockMode::kExclusive);
    if (conflicts && ScopeHolds(scope, backend, name)) blocks = true;
  });
  return blocks;
}

bool ScopesBlockPermits(const LockScope::List& scopes, const Backend& backend,
                        const AcquireLock& wanted) {
  std::uint64_t held = 0, total = wanted.total;
  scopes.ForEach([&](const ScopedGrant& scope) {
    if (scope.mode != LockMode::kPermits || !ScopeHolds(scope, backend, wanted.name)) return;
    for (const SeatRange& seats : scope.grant.seats()) held += seats.count;
    total = std::min(total, scope.grant.total());
  });
  return wanted.permits <= wanted.total && held + wanted.permits > total;
}

}  // namespace

absl::Status NestedWaitStatus(absl::string_view name) {
  return WithTransientConflict(absl::FailedPreconditionError(
      absl::StrCat("this thread runs a function under the lock ", name,
                   ", and would wait for itself for ever: take each lock only once, or several "
                   "together by AcquireAll. On a fiber, use the callback form of the call")));
}

bool SharesLock(const LockScope::List& scopes, const Backend& backend, absl::string_view name) {
  return ScopesBlock(scopes, backend, name, LockMode::kExclusive) &&
         !ScopesBlock(scopes, backend, name, LockMode::kShared);
}

absl::Status CheckEndlessWait(const LockScope::List& scopes, const Backend& backend,
                              const Operation& request) {
  if (const auto* const one = std::get_if<AcquireLock>(&request); one && !one->reentrant) {
    if (one->mode == LockMode::kPermits ? ScopesBlockPermits(scopes, backend, *one)
                                        : ScopesBlock(scopes, backend, one->name, one->mode)) {
      return NestedWaitStatus(one->name);
    }
  } else if (const auto* const all = std::get_if<AcquireAll>(&request)) {
    for (const LockInSet& lock : all->locks) {
      if (ScopesBlock(scopes, backend, lock.name, lock.mode)) return NestedWaitStatus(lock.name);
    }
  } else if (const auto* const begin = std::get_if<Begin>(&request)) {
    if (ScopesBlock(scopes, backend, begin->lock, LockMode::kExclusive))
      return NestedWaitStatus(begin->lock);
  }
  return absl::OkStatus();
}

}  // namespace tenure::client_internal
