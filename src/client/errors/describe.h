// Builds the statuses that callers get, and their messages.
#ifndef TENURE_CLIENT_ERRORS_DESCRIBE_H_
#define TENURE_CLIENT_ERRORS_DESCRIBE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/command.h"

namespace tenure::client_internal {

// The suffix of error messages about a session that has ended.
inline constexpr absl::string_view kNeedsNewSession =
    "; further calls need a new session: a coordinator replaces its implicit session by itself";

// The name or key in `operation`, such as "invoices/42". For a set of locks, the first three names.
std::string NameOf(const Operation& operation);

// The status for a reply whose code is not kOk.
absl::Status RefusalStatus(const Reply& reply);
// The status for a reply to `operation` whose code is not kOk. The message also names the lock or
// attempt, if the session has ended or the attempt is no longer current.
absl::Status RefusalStatus(const Operation& operation, const Reply& reply);
// The status for a command that had no effect, because its session had ended. `why` says how the
// session ended.
absl::Status NotDoneStatus(const Operation& operation, const absl::Status& why);
// The status for a command whose session or connection ended before the answer arrived.
absl::Status UncertainStatus(const Operation& operation, const absl::Status& why);
// The status for a caller that timed out while its command continues in the background. `trouble`
// is why the cluster does not answer, or OK if that is unknown.
absl::Status TimedOutStatus(const Operation& operation, absl::Duration timeout,
                            const absl::Status& trouble);
// The status for a read or write of a value that has timed out unsent, and so has had no effect.
absl::Status UnsentStatus(const Operation& operation, absl::Duration timeout, bool is_behind_write,
                          const absl::Status& trouble);

// The status for a request that would wait for ever, because the calling thread holds the same lock
// in shared mode.
absl::Status OwnShareStatus(const Operation& request);

// The status for a refused non-waiting request (TryLock, for example), such as "invoices/42 is held
// by host-3 (session 7340041, token 1841) for 12.4 s; 3 waiters ahead of you". `is_election` is
// true if `name` names an election.
absl::Status HeldStatus(absl::string_view name, bool is_election, const LockHeld& held);
// Like HeldStatus, for a wait that timed out. Describes the lock as it was when the wait began.
absl::Status WaitTimedOutStatus(absl::string_view name, bool is_election, absl::Duration wait,
                                const LockQueued& queued);
// The status for a request, such as AcquireLock, that got no reply at all within `wait`. `last` is
// the backend's last error, or OK.
absl::Status NoAnswerStatus(absl::string_view name, absl::Duration wait, const absl::Status& last);
// The status for a request that timed out because of overload. The status has a RetryAfter hint.
// Its message names no call, so that hundreds of thousands of calls a second can share one object.
absl::Status OverloadStatus();
// The status for a read beyond SessionGroup::kReadsMax. It is one object too.
absl::Status TooManyReadsStatus();
// True if `status` is kUnavailable with a RetryAfter hint, as OverloadStatus() is.
bool IsOverload(const absl::Status& status);

// Describes why no new attempt at an idempotency key can start, such as "it is being run by host-3
// (session 7340041, token 1841) for 12.4 s; 3 waiters ahead of you".
std::string DescribeAttempt(const AttemptInProgress& progress);
// Empty if there is none, or it is of a later release.
std::string DescribeHindrance(const Hindrance& hindrance);

// The status of a revoked grant, such as "invoices/42 was broken by root@ops (session 7340041): it
// is stuck". `what` is put before `name`. `by` is the text after "was", as stored in BreakRecord.
absl::Status BrokenStatus(absl::string_view what, absl::string_view name, absl::string_view by);

// The status of calls after Coordinator::Shutdown.
absl::Status ShutDownStatus();
absl::Status ForkedStatus();
absl::Status EmptyStatus();

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_ERRORS_DESCRIBE_H_
