// Tenure: locks, leader election and idempotent operations for the copies of a service, without a
// server beside them.
//
// Start here. A Coordinator comes from one of three places:
//
//   tenure::Open("memory:")                 everything in this process: for tests and tools
//   tenure::Open("tenure://h1:7400,...")    a cluster: `tenure serve`, or services with members
//   tenure::StartMember({...})              this process is a member: (*member)->coordinator()
//
// It gives locks (mutex.h, semaphore.h), elections (election.h) and operations that take effect
// once (idempotency.h). They belong to sessions (session.h). The receivers of writes should check
// fencing tokens (fencing.h). Errors are absl::Status of three kinds (errors.h). Nothing here
// throws, prints or installs a signal handler. The library registers handlers for fork(), and turns
// off OpenSSL's clean-up at exit(), so that destructors of static objects can still make calls.
//
// Two headers are not included: awaitable.h for coroutines, and lockable.h for std::scoped_lock,
// which throws.
#ifndef TENURE_TENURE_H_
#define TENURE_TENURE_H_

#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/election.h"
#include "tenure/errors.h"
#include "tenure/fencing.h"
#include "tenure/idempotency.h"
#include "tenure/local.h"
#include "tenure/lock_set.h"
#include "tenure/member.h"
#include "tenure/mutex.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"

namespace tenure {

// Opens a coordinator by URI, as above.
// "tenure://h1:7400,h2:7400?tls_cert=FILE&tls_key=FILE&tls_ca=FILE" speaks TLS (docs/security.md).
// Returns at once, without waiting for a cluster. Starts one thread. kInvalidArgument if the URI is
// malformed, kUnimplemented if the part that it needs was not built, kResourceExhausted at a
// limit on threads. Link tenure::all.
absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options = {});

// Starts a member that uses gRPC. It keeps its state in memory, or on disk if MemberOptions::data
// is set (for the errors see sqlite/storage.h). Starts one thread, and one more with a disk.
// kUnimplemented if the part that it needs was not built, kResourceExhausted at a limit on threads.
// grpc/start_member.h also takes the options of transport and storage. Link tenure::all.
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options);

}  // namespace tenure

#endif  // TENURE_TENURE_H_
