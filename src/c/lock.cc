// The C functions of locks.
#include <string>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/waiter.h"

namespace tenure::c {
namespace {

tenure_lock_options LockDefaults() { return {.wait_ms = TENURE_FOREVER}; }

// The arguments of tenure_lock and of tenure_lock_start.
struct LockArguments : Arguments {
  LockArguments(tenure_coordinator* from, tenure_slice lock, const tenure_lock_options* asked)
      : coordinator(from), name(Text(lock, "name")), given(Options(asked, LockDefaults())) {
    Given(coordinator, "coordinator");
  }

  // Without `done`, it blocks.
  auto Lock(auto... done) {
    const Coordinator& from = coordinator->coordinator;
    return given.shared ? from.shared_mutex(name).LockShared(std::move(options), std::move(done)...)
                        : from.mutex(name).Lock(std::move(options), std::move(done)...);
  }

  tenure_coordinator* const coordinator;
  const absl::string_view name;
  const tenure_lock_options given;
  LockOptions options{.wait = Wait(given.wait_ms),
                      .value = std::string(Text(given.value, "value")),
                      .cancel = tenure_signal::TokenOf(given.cancel),
                      .lock_delay = DurationOf(given.lock_delay_ms),
                      .owner = std::string(Text(given.owner, "owner")),
                      .hold_limit = HoldLimitOf(given.hold_limit_ms)};
};

}  // namespace
}  // namespace tenure::c

namespace c = tenure::c;

void tenure_lock_options_init(tenure_lock_options* options, size_t size) {
  c::InitOptions(options, size, c::LockDefaults());
}

tenure_code tenure_lock(tenure_coordinator* coordinator, tenure_slice name,
                        const tenure_lock_options* options, tenure_guard** guard,
                        tenure_error** error) {
  return c::Run(error, [&] {
    c::LockArguments arguments(coordinator, name, options);
    arguments.Output(guard, "guard");
    if (!arguments.ok()) return arguments.status();
    absl::StatusOr<tenure::LockGuard> locked = arguments.Lock();
    if (locked.ok()) *guard = new tenure_guard(std::move(*locked));
    return locked.status();
  });
}

tenure_code tenure_lock_start(tenure_coordinator* coordinator, tenure_slice name,
                              const tenure_lock_options* options, tenure_call** call,
                              tenure_error** error) {
  return c::Run(error, [&] {
    c::LockArguments arguments(coordinator, name, options);
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    const auto begin = [&](std::stop_token cancel, c::Done done) {
      arguments.options.cancel = std::move(cancel);
      arguments.Lock([done = std::move(done)](absl::StatusOr<tenure::LockGuard> locked) mutable {
        if (!locked.ok()) return std::move(done)(locked.status());
        c::Result result;
        result.guard.reset(new tenure_guard(*std::move(locked)));
        std::move(done)(std::move(result));
      });
    };
    const auto start = [&] {
      return tenure_call::Start(call, coordinator->coordinator, arguments.options.cancel, begin);
    };
    if (arguments.given.block_ms <= 0) return start();
    return c::Waiter(coordinator->coordinator)
        .BlockFor(c::DurationOf(arguments.given.block_ms), [&] {
          start().IgnoreError();
          return &(*call)->done();
        });
  });
}

tenure_code tenure_unlock(tenure_guard* guard, int64_t timeout_ms, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    const absl::Status refusal = arguments.ok() ? guard->CheckNotReleased() : arguments.status();
    return refusal.ok() ? guard->lock.Unlock(c::DurationOf(timeout_ms)) : refusal;
  });
}

tenure_code tenure_unlock_start(tenure_guard* guard, int64_t timeout_ms, tenure_call** call,
                                tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    arguments.Output(call, "call");
    if (!arguments.ok()) return arguments.status();
    if (absl::Status released = guard->CheckNotReleased(); !released.ok()) return released;
    return tenure_call::Start(call, [&](std::stop_token /*cancel*/, c::Done done) {
      guard->lock.Unlock(c::DurationOf(timeout_ms), c::WithoutResult(std::move(done)));
    });
  });
}
