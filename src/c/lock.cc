// The C functions of locks.
#include <memory>
#include <string>
#include <utility>

#include "c/arguments.h"
#include "c/boundary.h"
#include "c/call.h"
#include "c/coordinator.h"
#include "c/guard.h"
#include "c/waiter.h"
#include "client/errors/describe.h"
#include "client/session/running_work.h"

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

  // The thread whose block of code the lock covers, or 0.
  client_internal::ThreadNumber scope_thread() const {
    return given.scoped ? client_internal::ThisThreadNumber() : 0;
  }

  tenure_coordinator* const coordinator;
  const absl::string_view name;
  const tenure_lock_options given;
  LockOptions options{.wait = Wait(given.wait_ms),
                      .value = std::string(Text(given.value, "value")),
                      .cancel = tenure_signal::TokenOf(given.cancel),
                      .lock_delay = DurationOf(given.lock_delay_ms),
                      .owner = std::string(Text(given.owner, "owner")),
                      .hold_limit = HoldLimitOf(given.hold_limit_ms),
                      .reservation = std::string(Text(given.reservation, "reservation")),
                      .must_be_reserved = given.must_be_reserved};
};

absl::StatusOr<Result> ResultOfLock(absl::StatusOr<LockGuard> locked,
                                    client_internal::ThreadNumber scope_thread) {
  if (!locked.ok()) return locked.status();
  Result result;
  result.guard.reset(new tenure_guard(*std::move(locked)));
  if (scope_thread == 0) return result;
  result.guard->work = std::make_shared<client_internal::RunningWork>(
      client_internal::Grant::Of(result.guard->lock), scope_thread);
  if (!result.guard->work->may_begin()) return client_internal::ShutDownStatus();
  return result;
}

absl::Status CheckMayReserve(const tenure_guard& guard) {
  if (absl::Status released = guard.CheckNotReleased(); !released.ok()) return released;
  return guard.lock.token() != 0 ? absl::OkStatus()
                                 : absl::InvalidArgumentError("only a lock can be reserved");
}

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
    absl::StatusOr<c::Result> locked = c::ResultOfLock(arguments.Lock(), arguments.scope_thread());
    if (locked.ok()) *guard = locked->guard.release();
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
    const auto begin = [&, thread = arguments.scope_thread()](std::stop_token cancel,
                                                              c::Done done) {
      arguments.options.cancel = std::move(cancel);
      arguments.Lock(
          [thread, done = std::move(done)](absl::StatusOr<tenure::LockGuard> locked) mutable {
            std::move(done)(c::ResultOfLock(std::move(locked), thread));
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
    absl::Status refusal = arguments.ok() ? guard->CheckNotReleased() : arguments.status();
    if (!refusal.ok()) return refusal;
    absl::Status released = guard->lock.Unlock(c::DurationOf(timeout_ms));
    // Unlock refuses to block in a callback, and the lock is then still held.
    if (guard->work != nullptr && guard->lock.token() == 0) guard->work->End();
    return released;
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
      if (guard->work != nullptr) guard->work->Unbind();
      guard->lock.Unlock(c::DurationOf(timeout_ms),
                         [work = guard->work,
                          done = c::WithoutResult(std::move(done))](absl::Status released) mutable {
                           if (work != nullptr) work->End();
                           std::move(done)(std::move(released));
                         });
    });
  });
}

tenure_code tenure_guard_reserve(tenure_guard* guard, int64_t lasts_ms, int64_t timeout_ms,
                                 tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    absl::Status refusal = arguments.ok() ? c::CheckMayReserve(*guard) : arguments.status();
    if (!refusal.ok()) return refusal;
    return guard->lock.Reserve(c::DurationOf(lasts_ms), c::DurationOf(timeout_ms));
  });
}

tenure_code tenure_guard_reserve_start(tenure_guard* guard, int64_t lasts_ms, int64_t timeout_ms,
                                       tenure_call** call, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(guard, "guard");
    arguments.Output(call, "call");
    absl::Status refusal = arguments.ok() ? c::CheckMayReserve(*guard) : arguments.status();
    if (!refusal.ok()) return refusal;
    return tenure_call::Start(call, [&](std::stop_token /*cancel*/, c::Done done) {
      guard->lock.Reserve(c::DurationOf(lasts_ms), c::DurationOf(timeout_ms),
                          c::WithoutResult(std::move(done)));
    });
  });
}
