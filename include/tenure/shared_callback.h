// SPDX-License-Identifier: Apache-2.0
// The type of the callbacks in MemberOptions.
#ifndef TENURE_SHARED_CALLBACK_H_
#define TENURE_SHARED_CALLBACK_H_

#include "tenure/internal/toolchain.h"

#include <concepts>
#include <cstddef>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"

namespace tenure {

template <typename Signature>
class SharedCallback;

// Takes any callable that absl::AnyInvocable takes, also a move-only one. But it can be copied, and
// all copies call the same callable. It adds no lock: if two threads call copies at once, the
// callable must allow that. A call of an empty callback does nothing.
template <typename... Arguments>
class SharedCallback<void(Arguments...)> {
  using Target = absl::AnyInvocable<void(Arguments...)>;

 public:
  SharedCallback() = default;
  SharedCallback(std::nullptr_t) {}
  template <typename Callable>
    requires(!std::same_as<std::remove_cvref_t<Callable>, SharedCallback> &&
             std::convertible_to<Callable, Target>)
  // NOLINTNEXTLINE(bugprone-forwarding-reference-overload): the constraint excludes copies
  SharedCallback(Callable&& callable) {
    auto target = std::make_shared<Target>(std::forward<Callable>(callable));
    if (*target != nullptr) target_ = std::move(target);
  }

  explicit operator bool() const { return target_ != nullptr; }
  bool operator==(std::nullptr_t) const { return target_ == nullptr; }
  void operator()(Arguments... arguments) const {
    if (target_ != nullptr) (*target_)(std::forward<Arguments>(arguments)...);
  }

 private:
  std::shared_ptr<Target> target_;
};

}  // namespace tenure

#endif  // TENURE_SHARED_CALLBACK_H_
