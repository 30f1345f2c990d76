// SPDX-License-Identifier: Apache-2.0
// The type of an option that is on, off, or left to a default that depends on other options.
#ifndef TENURE_TOGGLE_H_
#define TENURE_TOGGLE_H_

#include "tenure/internal/toolchain.h"

#include <optional>

namespace tenure {

// Assign true or false to set it, and {} to unset it. It neither converts to bool nor compares with
// one, because "not set" does not mean "off".
class Toggle {
 public:
  constexpr Toggle() = default;
  constexpr Toggle(bool on) : on_(on) {}

  constexpr bool is_set() const { return on_.has_value(); }
  constexpr bool value_or(bool if_not_set) const { return on_.value_or(if_not_set); }

  bool operator==(const Toggle&) const = default;
  bool operator==(bool) const = delete;

 private:
  std::optional<bool> on_;
};

}  // namespace tenure

#endif  // TENURE_TOGGLE_H_
