// SPDX-License-Identifier: Apache-2.0
// Tenure: locks, leader election and idempotent operations for the replicas of a service, without a
// separate server.
//
// Start here. One of three calls gives you a Coordinator:
//
//   tenure::StartReplica()      a replica, set up by its environment: include replica.h
//   tenure::Open(uri)           "memory:", "tenure://...", "etcd://..." or "k8s://..."
//   tenure::StartMember({...})  this process is a member: (*member)->coordinator()
//
// docs/start/choosing.md compares the backends.
//
// A Coordinator provides locks (mutex.h, semaphore.h), elections (election.h) and operations that
// take effect once (idempotency.h). They all belong to sessions (session.h). The receivers of
// writes should check fencing tokens (fencing.h). Errors are absl::Status values of three kinds
// (errors.h). Include elector.h to let one replica lead, scheduled_job.h for periodic work,
// and work_group.h to share partitions among the replicas. admin.h has the calls for operators.
//
// Replicas, electors, jobs and work groups write warnings to standard error, unless you give them a
// sink (docs/reference/logs.md).
//
// The library does not throw or install signal handlers. It has some effects on the whole process,
// such as handlers for fork() (docs/use/callbacks.md, What the library changes in your process).
//
// Include the adapters separately: awaitable.h for coroutines, request.h for RPC handlers, and
// lockable.h for std::scoped_lock. Only lockable.h throws.
#ifndef TENURE_TENURE_H_
#define TENURE_TENURE_H_

#include "tenure/internal/toolchain.h"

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
#include "tenure/mutex.h"
#include "tenure/running_member.h"
#include "tenure/semaphore.h"
#include "tenure/session.h"
#include "tenure/shared_value.h"
#include "tenure/tracer.h"

namespace tenure {

// Opens a coordinator by URI, as above. Returns at once, without waiting for a cluster. Starts one
// thread. A client on gRPC's library also starts gRPC's threads (docs/use/callbacks.md). Link
// tenure::all, or tenure::replica to do without gRPC and etcd.
//
// "tenure://h1:7400,h2:7400?secret_file=FILE" uses TLS (docs/operate/security.md). The URI also
// takes tls_cert, tls_key, tls_ca, tls_crl, require_tls, bearer_token_file,
// cluster_id, and transport=grpc or transport=http2 (ConnectOptions in network_options.h). A
// setting without a value is an error. etcd/connect.h describes etcd's URI.
//   kInvalidArgument     The URI is malformed, or names a file that cannot be used
//   kUnimplemented       This build lacks the library that the URI needs
//   kResourceExhausted   The process is at its limit of threads or of open files
//   kFailedPrecondition  gRPC's library is needed in a child of fork() whose parent has used it
absl::StatusOr<Coordinator> Open(TextArg uri, CoordinatorOptions options = {});

// Starts a member on the transport that MemberOptions::transport names. The member keeps its state
// in memory, or on disk if MemberOptions::data is set. start_member.h adds options for the
// transport and the storage. Link tenure::all or tenure::replica.
//
// Starts two threads: one for the member and one that accepts connections. A disk adds one thread,
// and TLS adds one. gRPC's library, which is the default in tenure::all, also starts threads of its
// own.
//
// Errors are those of Member::Start and of sqlite/storage.h, and:
//   kInvalidArgument     The member listens beyond loopback, with neither secret nor certificates
//   kUnimplemented       This build lacks the transport, or lacks SQLite although `data` is set
//   kResourceExhausted   The process is at its limit of threads or of open files
//   kFailedPrecondition  gRPC's library is needed in a child of fork() whose parent has used it
absl::StatusOr<std::unique_ptr<Member>> StartMember(MemberOptions options);

}  // namespace tenure

#endif  // TENURE_TENURE_H_
