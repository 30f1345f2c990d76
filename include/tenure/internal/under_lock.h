// SPDX-License-Identifier: Apache-2.0
// Part of mutex.h: runs the function of WithLock. Programs do not include it.
#ifndef TENURE_INTERNAL_UNDER_LOCK_H_
#define TENURE_INTERNAL_UNDER_LOCK_H_

#include "tenure/internal/toolchain.h"

#include <optional>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tenure/command.h"
#include "tenure/errors.h"
#include "tenure/held.h"

namespace tenure {

class LockGuard;

namespace client_internal {

// Runs `function`, and then releases the lock, which `guard` holds in `mode`. An error if the lock
// was lost meanwhile. kCancelled, without a run, if a shutdown has begun.
absl::Status RunAndUnlock(LockGuard& guard, LockMode mode, absl::FunctionRef<void()> function);

template <typename T>
struct WithStatus {
  using Type = absl::StatusOr<T>;
};
template <typename T>
struct WithStatus<absl::StatusOr<T>> : WithStatus<T> {};
template <typename Guard>
struct WithStatus<Held<Guard>> {
  using Type = Held<Guard>;
};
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
auto RunUnderLock(absl::StatusOr<Guard> guard, LockMode mode, Function& function) {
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
    return RunAndUnlock(*guard, mode, run);
  } else {
    std::optional<Result> result;
    absl::Status kept = RunAndUnlock(*guard, mode, [&] { result.emplace(run()); });
    if (kept.ok()) return *std::move(result);
    if (!result.has_value() || result->ok()) return Result(std::move(kept));
    // A failure may be a consequence of the loss, so Execute must not store it.
    return Result(WithOwnershipLost(StatusOf(*result)));
  }
}

}  // namespace client_internal
}  // namespace tenure

#endif  // TENURE_INTERNAL_UNDER_LOCK_H_
