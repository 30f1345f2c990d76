// The session and the work behind an Attempt, for the recipes that are built on attempts.
#ifndef TENURE_CLIENT_KEYS_ATTEMPT_SESSION_H_
#define TENURE_CLIENT_KEYS_ATTEMPT_SESSION_H_

#include "client/session/session_core.h"
#include "tenure/idempotency.h"

namespace tenure::client_internal {

// `attempt` must not be empty. Defined in idempotency.cc.
const SessionCore& SessionOfAttempt(const Attempt& attempt);

// Gives a started attempt a RunningWork, until the attempt is finished or dropped. Call it once.
// False if the function must not run, because a shutdown has begun.
bool BeginWork(const Attempt& attempt, WorkRuns runs);
void BindWorkToThisThread(const Attempt& attempt);

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_KEYS_ATTEMPT_SESSION_H_
