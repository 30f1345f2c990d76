// SPDX-License-Identifier: Apache-2.0
// Part of mutex.h: runs the function of WithLock. Programs do not include it.
#ifndef TENURE_INTERNAL_UNDER_LOCK_H_
#define TENURE_INTERNAL_UNDER_LOCK_H_

#include "tenure/internal/toolchain.h"

#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tenure/errors.h"

namespace tenure {

class LockGuard;

namespace client_internal {

// Releases the lock after its function has run. An error if the lock was lost meanwhile.
absl::Status UnlockAfterFunction(LockGuard& guard);

template <typename T>
struct WithStatus {
  using Type = absl::StatusOr<T>;
};
template <typename T>
struct WithStatus<absl::StatusOr<T>> : WithStatus<T> {};
template <>
struct WithStatus<absl::Status> {
  using Type = absl::Status;
};
template <>
struct WithStatus<void> : WithStatus<absl::Status> {};

inline absl::Status StatusOf(const absl::Status& result) { return result; }
template <typename T>
absl::Status StatusOf(const absl::StatusOr<T>& result) {
  return result.status();
}

template <typename Guard, typename Function>
auto RunUnderLock(absl::StatusOr<Guard> guard, Function& function) {
  const auto run = [&] {
    if constexpr (std::is_invocable_v<Function&, const Guard&>) {
      return function(std::as_const(*guard));
    } else {
      return function();
    }
  };
  using Result = typename WithStatus<decltype(run())>::Type;
  if (!guard.ok()) return Result(guard.status());
  if constexpr (std::is_void_v<decltype(run())>) {
    run();
    return UnlockAfterFunction(*guard);
  } else {
    Result result = run();
    absl::Status kept = UnlockAfterFunction(*guard);
    if (kept.ok()) return result;
    // A failure may be a consequence of the loss, so Execute must not store it.
    return Result(result.ok() ? std::move(kept) : WithOwnershipLost(StatusOf(result)));
  }
}

}  // namespace client_internal
}  // namespace tenure

#endif  // TENURE_INTERNAL_UNDER_LOCK_H_
