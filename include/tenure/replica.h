// SPDX-License-Identifier: Apache-2.0
// One replica of a service, where all replicas have the same program and the same configuration
// (docs/use/replicas.md). Includes tenure.h. Link tenure::all, or tenure::replica to do without
// gRPC and etcd.
//
//   absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
//   if (!replica.ok()) return replica.status();
//   tenure::Coordinator coordinator = replica->coordinator();
#ifndef TENURE_REPLICA_H_
#define TENURE_REPLICA_H_

#include "tenure/internal/toolchain.h"

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/member_options.h"
#include "tenure/network_options.h"
#include "tenure/tenure.h"

namespace tenure {

namespace client_internal {
class MonitorStarter;  // src/open/replica_monitor.h
}  // namespace client_internal

struct ReplicaOptions {
  // `member.id` (TENURE_ID) is this replica's name. By default that is the host's name, without its
  // domain unless the list has the whole name. Under dns://, a digest of the address is appended.
  //
  // `member.cluster` (TENURE_CLUSTER) has no default, and is one of these:
  //   "dns://peers:7400"        A name that resolves to all replicas. Some of them vote, and others
  //                             take over when those stop (docs/use/random_names.md)
  //   "a=host:7400,b=..."       The members. A replica with one of these names runs that member
  //   "tenure://host:7400,..."  A cluster that runs elsewhere, as for Open (tenure.h)
  //   "etcd://host:2379,..."    An etcd, as for etcd::Open (etcd/connect.h)
  //   "k8s://namespace/app-"    Kubernetes' Leases, as for k8s::Open (k8s/connect.h)
  //   "memory:"                 No cluster: this process alone, for development
  //
  // The secret and the TLS options apply to every replica, and so do `log` and `log_record`. These
  // two may run on any thread, but on one at a time. Without them, warnings and errors go to
  // standard error (docs/reference/logs.md).
  //
  // `metrics` also serves the client, unless that has a sink of its own. The other options apply to
  // members only. `wait_if_removed` is always on. `on_stopped` runs on a thread of the replica,
  // after the member has stopped. It is not called for kAborted, because the replica then starts
  // its member again. After a full disk (IsDiskFull) it is called, and the replica starts its
  // member again when there is room. So it can run more than once.
  MemberOptions member = {};
  // For a member's transport.
  TransportOptions transport = {};
  // For the coordinator and its connection. Empty TLS options and kDefault stand for those of
  // `member`.
  ConnectOptions client = {};
  // Whether environment variables, such as TENURE_CLUSTER, override the options above
  // (docs/reference/configuration.md). No other thread may change the environment during
  // StartReplica.
  bool read_environment = true;
  // For hosts with random names. If `member.id` is empty, the replica takes the listed name whose
  // address is this host's. StartReplica then blocks on DNS. With several such names, it fails with
  // kInvalidArgument. With none, the replica keeps the host's name, and runs that member as soon as
  // DNS leads here (docs/use/replicas.md, Random host names).
  bool id_from_address = false;
  // A file on a local file system, which only this replica and its restarts use
  // (TENURE_SESSION_FILE). The replica records its sessions there. After a crash, the next process
  // ends them, so that others need not wait for their TTL. It needs fencing (docs/use/sessions.md).
  // StartReplica waits up to 2 s for the end of the process that has the file. If the file cannot
  // be used, the replica warns and goes on without it. Costs one thread. Only a cluster of Tenure's
  // members uses it. Tenure creates the file, and accepts no symbolic link.
  //
  // Others still wait for the lease in these cases:
  // - The host has rebooted, or the file was deleted or copied. Its lock then proves nothing.
  // - The old and the new process overlap, as in a graceful reload.
  // - The process calls exec. Call Shutdown first.
  // - The session has ever asked for a `lock_delay`, which an early close would skip. The replica
  //   erases such a session from the file, and Lock fails with kUnavailable if it cannot. Take
  //   those locks in a session of their own.
  //
  // If any member is in memory, the replica first waits until the cluster could survive another
  // crash. Otherwise a bad job could crash one leader after another, and destroy the quorum. With
  // one or two members, it never could. With disks, a replica that runs a member waits in the same
  // way after its second crash within a minute.
  std::string session_file = {};
  // Set by EnableHttpServer (monitoring/http_server.h).
  std::shared_ptr<const client_internal::MonitorStarter> monitor = nullptr;

  // Under dns:// only. How many voters the leader keeps: 3 or 5. Give every replica the same.
  int voters = 3;
  // Under dns:// only. The leader spreads the voters over zones. Empty: each host is a zone. At
  // most 128 bytes.
  std::string zone = {};
  // Under dns:// only. The host:port at which other replicas reach this one, and which it binds
  // unless `member.listen` is set. Empty: the source address of the default route, with the port of
  // the name. The replica then binds all addresses.
  std::string address = {};
};

struct Readiness {
  // A lock could be granted now: see Coordinator::CheckReady.
  bool can_grant = false;
  // The answer for a platform's readiness probe. It differs from `can_grant` in two cases:
  // - True while this replica's member waits for members that the platform starts only after this
  //   one is ready (ClusterStatus::waits_for_start).
  // - False while this replica's member belongs to the cluster, but is catching up, has failed, or
  //   has no link with a running voter yet. So a rolling update does not go on too early.
  // Under dns://, it differs only until its first pass. It is then false while the leader could not
  // make this replica a voter, and for up to a minute while a new voter copies the state.
  bool passes_probe = false;
  // What is missing, and what helps. Empty if all is well.
  std::string reason;
};

class Replica;
namespace client_internal {
// For the C library: the replica's member does not leave when it is destroyed.
void StopAtOnce(Replica& replica);
}  // namespace client_internal

// One replica of a service, with its coordinator and perhaps a member.
//
// Every replica is a client of the listed members. A replica whose name is in the list also runs
// that member. So calls and permissions work alike in all replicas, and a replica keeps its locks
// if its own member fails or is removed.
//
// Move-only. All other calls are thread-safe. readiness() and Shutdown block, so they fail in a
// callback. In a child of fork(), these two and CheckReadiness fail, and the destructor does
// nothing.
class Replica {
 public:
  class Impl;  // src/open/replica.cc

  Replica();  // creates an empty object, whose calls fail with kFailedPrecondition
  explicit Replica(std::unique_ptr<Impl> impl);
  Replica(Replica&&) noexcept;
  Replica& operator=(Replica&&) noexcept;
  // Stops the member. A member in memory first tries to leave for up to 5 s (Member::Leave), except
  // in a callback of its coordinator or a log sink. The coordinator stays a client with its locks.
  ~Replica();

  std::string name() const;
  // Whether name() is in the list of members, or `id_from_address` has found a name since the
  // start. Always true under dns://, where each replica may become a voter.
  bool is_member() const;
  // Always the same coordinator.
  Coordinator coordinator() const;

  // Asks the cluster's leader, and this replica's member. Takes about `timeout` if no leader
  // answers, and at most twice that. Both answers are false from the beginning of Shutdown.
  // In a callback and in a child of fork(), both are false too, and Tenure logs a warning.
  Readiness readiness(DurationArg timeout = absl::Seconds(1)) const;
  // The form of readiness() that does not block. `done` runs once, as a callback of coordinator()
  // does, and must not block or throw. You may shut the replica down or destroy it meanwhile. Both
  // answers are then false.
  void CheckReadiness(DurationArg timeout, absl::AnyInvocable<void(Readiness) &&> done) const;

  // Stops this replica gracefully. From its beginning, each Lock and Execute fails with kCancelled.
  // So on SIGTERM, first drain your requests:
  //
  //   server->Shutdown(deadline);
  //   replica->Shutdown(absl::Seconds(10), [&] { background_job.join(); });
  //
  // First does what Coordinator::Shutdown does, so other replicas get this one's locks as soon as
  // its work has ended. Then the member leaves (Member::Leave) and stops. Returns at most `limit`
  // after `finish` has returned, plus one election timeout to hand leadership over, plus 250 ms for
  // standard error. It also waits for a member that is just opening its data directory.
  //
  // An error means that work still runs, that others may have to wait until leases end, or that
  // this stop takes data or the majority away from the cluster. The replica has stopped in any
  // case.
  //
  // Under dns://, a voter asks for a successor at once, and stops when that one has the state. It
  // waits for `limit` if no replica stays, and then returns kUnavailable. Keep `limit` below the
  // platform's grace.
  //
  // If all listed members stop together, the result does not say whether the data survives:
  // - In memory it can be OK, because no member is left that could wait. All keys are lost, and the
  //   log warns of that.
  // - With disks, some get kUnavailable, because they take the majority away. All stored data
  //   stays. Those members first wait for the operations that other processes were running, so that
  //   their outcomes can be stored (Member::Leave). That wait has a limit, and an operation that
  //   outlasts it cannot store its outcome.
  absl::Status Shutdown(
      DurationArg limit = absl::Seconds(20), absl::FunctionRef<void()> finish = [] {});

 private:
  friend void client_internal::StopAtOnce(Replica& replica);

  std::unique_ptr<Impl> impl_;
};

// Starts a replica, and returns without waiting for other replicas. Starts the threads of Open. A
// member adds those of StartMember, and one more.
//   kInvalidArgument  No cluster is set, or an option or environment variable is wrong. Or the
//                     replica's name is not listed, but `member.data` has the data of a member
//                     that does not know of a removal
// Other errors are those of Open and StartMember (tenure.h).
absl::StatusOr<Replica> StartReplica(ReplicaOptions options = {});

}  // namespace tenure

#endif  // TENURE_REPLICA_H_
