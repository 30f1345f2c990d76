// The rules for commands that change or end a hold. `facts.queues` has the queue of the command's
// name.
#ifndef TENURE_BACKENDS_ETCD_RULES_HOLDS_H_
#define TENURE_BACKENDS_ETCD_RULES_HOLDS_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"
#include "backends/etcd/rules/decision.h"
#include "backends/etcd/rules/queue.h"
#include "backends/etcd/schema/values.h"
#include "tenure/command.h"

namespace tenure::etcd {

// The name that `operation` is about, if Decide has a rule for it.
std::optional<Name> NameOfChange(const Operation& operation);
// Decides ReleaseLock, Downgrade, Proclaim, Resign, HandOver, Checkpoint, Extend, FinishAttempt,
// Forget, BreakLock and WriteValue.
Decision Decide(const Operation& operation, const Facts& facts);

// Marks the caller's attempt with `token` as overdue, if it still runs.
Decision MarkOverdue(Revision token, const Facts& facts);

// ---- Steps that any session takes on behalf of others. Each is empty if there is nothing to do.

// Starts the delay of a lock whose holder is lost.
std::optional<Decision> StartDelay(const Queue& queue, const Facts& facts);
// Ends an overdue attempt, and tells its session that it was `how`, such as "taken over".
std::optional<Decision> EndOverdueAttempt(const Queue& queue, const Facts& facts,
                                          absl::string_view how);

// Sets the deadline of an attempt.
void SetDeadline(Claim& attempt, std::int64_t deadline_ns, const Scales& scales);
// The names that `hold` holds: `name`, and the other one of an attempt with a lock.
std::vector<Name> NamesOfHold(const Name& name, const Claim& hold);

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_HOLDS_H_
