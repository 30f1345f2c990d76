// The C functions that break and forget.
#include "c/arguments.h"
#include "c/boundary.h"
#include "c/coordinator.h"

namespace tenure::c {
namespace {

tenure_code Break(ObjectKind kind, tenure_coordinator* coordinator, tenure_slice name,
                  Revision token, tenure_slice reason, int64_t timeout_ms, tenure_error** error) {
  return Run(error, [&] {
    Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view which = arguments.Text(name, "name");
    const absl::string_view why = arguments.Text(reason, "reason");
    if (!arguments.ok()) return arguments.status();
    Coordinator& own = coordinator->coordinator;
    return kind == ObjectKind::kLock
               ? own.BreakLock(which, token, why, DurationOf(timeout_ms))
               : own.BreakLeadership(which, token, why, DurationOf(timeout_ms));
  });
}

}  // namespace
}  // namespace tenure::c

namespace c = tenure::c;

tenure_code tenure_break_lock(tenure_coordinator* coordinator, tenure_slice name, uint64_t token,
                              tenure_slice reason, int64_t timeout_ms, tenure_error** error) {
  return c::Break(tenure::ObjectKind::kLock, coordinator, name, token, reason, timeout_ms, error);
}

tenure_code tenure_break_term(tenure_coordinator* coordinator, tenure_slice election, uint64_t term,
                              tenure_slice reason, int64_t timeout_ms, tenure_error** error) {
  return c::Break(tenure::ObjectKind::kElection, coordinator, election, term, reason, timeout_ms,
                  error);
}

tenure_code tenure_forget(tenure_coordinator* coordinator, tenure_slice scope, tenure_slice key,
                          int64_t timeout_ms, tenure_error** error) {
  return c::Run(error, [&] {
    c::Arguments arguments;
    arguments.Given(coordinator, "coordinator");
    const absl::string_view its_scope = arguments.Text(scope, "scope");
    const absl::string_view its_key = arguments.Text(key, "key");
    if (!arguments.ok()) return arguments.status();
    return coordinator->coordinator.idempotency(its_scope).Forget(its_key,
                                                                  c::DurationOf(timeout_ms));
  });
}
