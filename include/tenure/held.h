// SPDX-License-Identifier: Apache-2.0
// The result of a blocking call that returns a guard.
#ifndef TENURE_HELD_H_
#define TENURE_HELD_H_

#include "tenure/internal/toolchain.h"

#include <utility>

#include "absl/status/statusor.h"

namespace tenure {

// Only the compiler's error for Held::ok() names this type.
struct KeepTheGuardInAVariableOrCallWithLock;

// An absl::StatusOr<Guard>, whose ok() does not compile for a temporary. A temporary guard has
// released its lock before the next statement begins:
//
//   if (mutex.TryLock().ok()) Work();                     // does not compile
//   if (auto guard = mutex.TryLock(); guard.ok()) Work();  // works under the lock
template <typename Guard>
class [[nodiscard]] Held : public absl::StatusOr<Guard> {
 public:
  using absl::StatusOr<Guard>::StatusOr;
  using absl::StatusOr<Guard>::operator=;
  Held() = default;
  Held(absl::StatusOr<Guard>&& result) : absl::StatusOr<Guard>(std::move(result)) {}

  [[nodiscard]] bool ok() const& { return absl::StatusOr<Guard>::ok(); }
  KeepTheGuardInAVariableOrCallWithLock ok() const&& = delete;  // write: auto guard = m.Lock();
};

}  // namespace tenure

#endif  // TENURE_HELD_H_
