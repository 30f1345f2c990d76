// SPDX-License-Identifier: Apache-2.0
// The three kinds of error. A program can tell them apart by the status code alone.
//
//   refused     Nothing happened, and the same call will fail until something changes:
//               kInvalidArgument, kNotFound, kAlreadyExists, kPermissionDenied,
//               kFailedPrecondition, kAborted, kCancelled, kUnimplemented. kAborted includes a
//               lock that another session holds, and a deadlock (DeadlockOf)
//   retry-safe  Nothing happened, so try again: kUnavailable (no member answers, there is no
//               leader, or overload, see RetryAfter), kResourceExhausted (the log is full, or a
//               quota or a limit such as the number of locks is reached, until some are freed)
//   uncertain   The call may have taken effect: kDeadlineExceeded (sent, but not answered in
//               time), kUnknown (sent, but the session or the connection ended before an
//               answer), kDataLoss, kInternal
//
// A change of members has several steps, so an error of any kind can leave it begun. Such a call is
// safe to repeat (admin.h).
#ifndef TENURE_ERRORS_H_
#define TENURE_ERRORS_H_

#include "tenure/internal/toolchain.h"

#include <vector>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure {

enum class ErrorKind { kNone, kRefused, kRetrySafe, kUncertain };

// The kind of `status`, by its code as above; kNone for an OK status.
ErrorKind KindOf(const absl::Status& status);

// How long an overloaded cluster asks the caller to wait before a retry, or how long a lock stays
// reserved. Zero if `status` has no such hint.
absl::Duration RetryAfter(const absl::Status& status);
// Returns `status` with the delay `after` attached, for RetryAfter to read. A delay of zero or less
// attaches no hint.
absl::Status WithRetryAfter(absl::Status status, absl::Duration after);

// The type URL of an empty payload, which makes IsOwnershipLost true.
inline constexpr char kOwnershipLostUrl[] = "tenure/ownership-lost";
// Whether `status` says that its caller has lost a session, lock, lead, partition or attempt, or
// that a gate has refused its token. Another owner may succeed, so such a failure is not stored as
// an operation's outcome (IsLastingFailure). A status that you rebuild from its code and its
// message lacks the mark.
inline bool IsOwnershipLost(const absl::Status& status) {
  return status.GetPayload(kOwnershipLostUrl).has_value();
}
// `status`, marked so that IsOwnershipLost returns true. Use it when your own storage refuses a
// token. An OK status stays unmarked.
inline absl::Status WithOwnershipLost(absl::Status status) {
  status.SetPayload(kOwnershipLostUrl, absl::Cord());
  return status;
}

// The type URL of an empty payload, which makes IsMisplacedCall true.
inline constexpr char kMisplacedCallUrl[] = "tenure/misplaced-call";
// Whether a call was refused because of where it was made, such as a blocking call in a callback,
// or a call on the parent's handle in a child of fork(). It may succeed elsewhere, so such a
// failure is never stored as an operation's outcome.
inline bool IsMisplacedCall(const absl::Status& status) {
  return status.GetPayload(kMisplacedCallUrl).has_value();
}
// `status`, marked so that IsMisplacedCall returns true. Use it when you rebuild such a status from
// its code and its message. An OK status stays unmarked.
inline absl::Status WithMisplacedCall(absl::Status status) {
  status.SetPayload(kMisplacedCallUrl, absl::Cord());
  return status;
}

// The type URL of an empty payload, which makes IsTransientConflict true.
inline constexpr char kTransientConflictUrl[] = "tenure/transient-conflict";
// Whether a request was refused because of how its name is held just now. For example, a semaphore
// is in use with another total, or the caller itself shares the lock. The code is
// kFailedPrecondition. A later request may succeed, so IsLastingFailure is false.
inline bool IsTransientConflict(const absl::Status& status) {
  return status.GetPayload(kTransientConflictUrl).has_value();
}
// `status`, marked so that IsTransientConflict returns true. An OK status stays unmarked.
inline absl::Status WithTransientConflict(absl::Status status) {
  status.SetPayload(kTransientConflictUrl, absl::Cord());
  return status;
}

// Whether a plain restart can help a member that stopped with `status`. If false, the status's
// message says what to do first.
bool RestartHelps(const absl::Status& status);
// `status`, marked so that RestartHelps returns false.
absl::Status WithoutRestart(absl::Status status);

// Whether a member stopped with `status` because its disk was full. A Replica then starts its
// member again when there is room.
bool IsDiskFull(const absl::Status& status);
// `status`, marked so that IsDiskFull returns true.
absl::Status WithDiskFull(absl::Status status);

// The deadlock that caused a wait to be refused (LockOptions::detect_deadlock). The first owner is
// the caller. Each owner is blocked by the next one, and the last owner by the first. Empty if
// `status` is any other error.
std::vector<WaitingOwner> DeadlockOf(const absl::Status& status);
// Returns `status` with the deadlock's `cycle` attached, for DeadlockOf to read.
absl::Status WithDeadlock(absl::Status status, const std::vector<WaitingOwner>& cycle);

}  // namespace tenure

#endif  // TENURE_ERRORS_H_
