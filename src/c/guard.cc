#include "c/guard.h"

#include "c/arguments.h"
#include "c/boundary.h"
#include "client/session/grant.h"
#include "tenure/errors.h"

namespace c = tenure::c;

absl::Status tenure_guard::CheckNotReleased() const {
  if (grant_.index() != 0 || lock.token() != 0) return absl::OkStatus();
  return tenure::WithOwnershipLost(absl::FailedPreconditionError("the lock is released already"));
}

absl::Status tenure_guard::status() const {
  if (absl::Status released = CheckNotReleased(); !released.ok()) return released;
  return std::visit([](const auto* grant) { return grant->status(); }, grant_);
}

absl::Duration tenure_guard::remaining() const {
  return std::visit([](const auto* grant) { return grant->remaining(); }, grant_);
}

std::optional<tenure::Hold> tenure_guard::hold() const {
  const auto hold_of = [](const auto* grant) -> std::optional<tenure::Hold> {
    if constexpr (requires { grant->hold(); }) return grant->hold();
    return std::nullopt;
  };
  return std::visit(hold_of, grant_);
}

absl::Status tenure_guard::Extend(absl::Duration at_least) const {
  if (absl::Status released = CheckNotReleased(); !released.ok()) return released;
  const auto extend = [&](const auto* grant) {
    if constexpr (requires { grant->Extend(); }) return grant->Extend(at_least);
    return grant->status();
  };
  return std::visit(extend, grant_);
}

const tenure_signal& tenure_guard::lost() const {
  const auto token_of = [](const auto* grant) { return grant->lost(); };
  std::call_once(has_lost_, [&] { lost_.emplace(std::visit(token_of, grant_)); });
  return *lost_;
}

const tenure_signal& tenure_guard::stop() const {
  const auto token_of = [](const auto* grant) {
    if constexpr (requires { grant->stop(); }) return grant->stop();
    return grant->lost();
  };
  std::call_once(has_stop_, [&] { stop_.emplace(std::visit(token_of, grant_)); });
  return *stop_;
}

namespace tenure::c {
namespace {

const tenure_signal* SignalOf(const tenure_guard* guard,
                              const tenure_signal& (tenure_guard::*which)() const) {
  const tenure_signal* signal = nullptr;
  Run(nullptr, [&] {
    if (guard != nullptr) signal = &(guard->*which)();
    return absl::OkStatus();
  });
  return signal;
}

}  // namespace
}  // namespace tenure::c

uint64_t tenure_guard_token(const tenure_guard* guard) {
  return guard == nullptr ? 0 : guard->token;
}
uint64_t tenure_guard_fence(const tenure_guard* guard) {
  return guard == nullptr ? 0 : guard->fence;
}

tenure_code tenure_guard_check(const tenure_guard* guard, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    return arguments.ok() ? guard->status() : arguments.status();
  });
}

bool tenure_guard_holds_lock(const tenure_guard* guard) {
  if (guard == nullptr || guard->lock.token() == 0) return false;
  const auto& grant = tenure::client_internal::Grant::Of(guard->lock);
  return !grant.core()->InForkedChild() && grant.IsHeld();
}

int64_t tenure_guard_remaining_ms(const tenure_guard* guard) {
  return guard == nullptr ? 0 : c::MillisecondsOf(guard->remaining());
}

tenure_code tenure_guard_extend(const tenure_guard* guard, int64_t at_least_ms,
                                tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    return arguments.ok() ? guard->Extend(c::DurationOf(at_least_ms)) : arguments.status();
  });
}

const tenure_signal* tenure_guard_lost(const tenure_guard* guard) {
  return c::SignalOf(guard, &tenure_guard::lost);
}
const tenure_signal* tenure_guard_stop(const tenure_guard* guard) {
  return c::SignalOf(guard, &tenure_guard::stop);
}

bool tenure_guard_await_stop(const tenure_guard* guard, int64_t timeout_ms) {
  const auto over = [guard] { return tenure_guard_check(guard, nullptr) != TENURE_OK; };
  return over() || tenure_signal_wait(tenure_guard_stop(guard), timeout_ms) || over();
}

void tenure_guard_free(tenure_guard* guard) { delete guard; }
