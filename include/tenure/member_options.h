// SPDX-License-Identifier: Apache-2.0
// The options of a member.
#ifndef TENURE_MEMBER_OPTIONS_H_
#define TENURE_MEMBER_OPTIONS_H_

#include "tenure/internal/toolchain.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/limits.h"
#include "tenure/log_record.h"
#include "tenure/shared_callback.h"
#include "tenure/toggle.h"
#include "tenure/types.h"

namespace tenure {

class MetricSink;  // metrics.h
namespace client_internal {
class ReplicaBoard;  // src/protocol/replica_board.h
}  // namespace client_internal

// The two implementations of Tenure's protocol, which is gRPC over HTTP/2. Members and clients of
// both kinds work together (docs/operate/clients.md).
enum class TransportKind : std::uint8_t {
  kDefault,
  kGrpc,   // gRPC's library: tenure::grpc
  kHttp2,  // nghttp2 on an epoll loop, which takes less CPU time: tenure::http2
};

// A copy shares the callbacks and the sink for metrics with its original.
struct MemberOptions {
  // This member's name, as in `cluster`.
  std::string id = {};
  // The names and addresses of all members, the same on every member, in any order:
  // "n1=10.0.0.1:7400,n2=10.0.0.2:7400,n3=10.0.0.3:7400". One to seven members. The first start
  // needs all of them.
  std::string cluster = {};
  // The address to bind, if it is not this member's address in `cluster`: "0.0.0.0:7400".
  // If it is empty and the host's own name resolves to a loopback address, as on Debian, the member
  // listens on the name's other address, or else on all IPv4 addresses.
  std::string listen = {};
  // The directory for this member's data (docs/operate/storage.md). Each member needs its own.
  // Empty keeps the data in memory. Used by StartMember only, because Member::Start takes a
  // Storage.
  std::string data = {};
  // Asserts that no process still holds a lock of an earlier cluster. Unless every member sets this
  // option, a new cluster grants nothing for `ttl_max`. Set it at the first start only, or
  // at the first after a restore.
  // Coordinator::InitCluster does the same for a running cluster, and needs no option.
  bool assert_new = false;

  // The highest fencing token that another cluster is known to have granted. This cluster's tokens
  // and terms go on far above it. For a new cluster, set it on every member. For an existing one,
  // one member is enough. It may stay set. 0 relies on the wall clock (docs/operate/recovering.md,
  // Clocks).
  Revision revision_floor = 0;

  // For members with a disk. After a restart, a member asks the other voters what it had reported
  // to them, to detect that its data is outdated. With this option, the member does not vote until
  // every voter that kept its data has answered. So it may wait for a voter that is down. Without
  // this option, it waits for one election_timeout_max (docs/reference/guarantees.md, How older
  // data is found).
  bool strict_restart = false;

  // The leader sends a heartbeat at this interval. A follower that hears no leader starts an
  // election after a random time between the two timeouts. With the defaults, a new leader is
  // elected in about half a second. The interval is at least 100 us. election_timeout_min must be
  // at least two intervals, and below election_timeout_max. That is at most 10 min.
  DurationArg heartbeat_interval = absl::Milliseconds(100);
  DurationArg election_timeout_min = absl::Milliseconds(300);
  DurationArg election_timeout_max = absl::Milliseconds(600);

  // The longest lease that a new cluster grants, and the most that ClusterLimits::ttl_max_ns may
  // be. A new cluster waits this long for earlier holders. So lower that limit before you lower
  // this option (docs/operate/operating.md). From 1 s to 1 day.
  DurationArg ttl_max = absl::Seconds(60);
  // The largest relative error of any member's clock speed: 0.01 is 1 %. From 0 to 0.2. Give every
  // member the same. Sessions inherit a value above the default.
  double clock_drift_max = 0.01;

  // The member takes a snapshot, and drops the log before it, when the log has grown by this many
  // bytes. With a small state it does so earlier: when the log has grown by four times the last
  // snapshot's size, but at least by 8 MiB. With a snapshot of 256 MiB or more, it can wait for a
  // longer log (docs/operate/storage.md, The log).
  std::size_t snapshot_log_bytes = std::size_t{64} << 20;
  // The largest size of the log. Beyond it, new commands fail with kResourceExhausted.
  std::size_t log_bytes_max = std::size_t{512} << 20;
  // The largest number of unanswered commands. Beyond it, new commands wait in their clients. The
  // last tenth is reserved for renewals and for commands that free something. The member admits a
  // 64th of this number at a time, so a small number also means small log entries.
  std::size_t commands_pending_max = 65536;

  // Paths of the files for mutual TLS with your own certificates, in place of `secret_file`
  // (docs/operate/security.md). The files are read again when they change.
  //   tls_cert  This process's certificate, and any intermediate certificates
  //   tls_key   The private key of that certificate
  //   tls_ca    The certificate authorities (CAs) to trust
  // The files can be PEM or DER, and a chain may have the root first. A member keeps its current
  // certificate while the other members would reject the new one, for example because it is not yet
  // valid.
  // Member::Start fails if its Transport lacks a TLS option that is set here.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Rejects members and clients that use plain text. If it is not set, it is on for a member that
  // has a secret or TLS files, or listens or lists a member beyond loopback. Such a member with
  // neither does not start. Turn it off behind a service mesh, or while a cluster moves to TLS.
  Toggle require_tls = {};

  // The path of the file that says what each client may do (docs/operate/security.md, ACL rules).
  // Other requests fail with kPermissionDenied. The file is read again when it changes, and must be
  // the same on every member. Empty: every client may do everything. The rules do not apply to this
  // member's own coordinators. Needs certificates and `require_tls`, unless the transport is
  // in-process.
  std::string permissions = {};

  // Leadership moves to the voter with the highest priority, once that voter has caught up.
  std::uint32_t priority = 0;
  // Lets the leader answer reads under its lease, without asking the followers. This is as safe as
  // the locks themselves, because both rely on `clock_drift_max`. A lock on a follower's host then
  // takes two round trips instead of one (docs/reference/performance.md, Round trips and syncs).
  bool lease_reads = false;

  // For simulations: the seed of all random numbers except the incarnation. 0 picks a random seed.
  std::uint64_t seed = 0;
  // For simulations: the incarnation to use if the storage has none. 0 picks a random one.
  std::uint64_t incarnation = 0;

  // Called on the member's Loop with each line for the log, without a newline. Control characters
  // and invalid UTF-8, as in a lock's name, are escaped. The member prints nothing itself. The Loop
  // may run on a blocking caller's thread (running_member.h). While a slow storage is opened,
  // Member::Start itself calls this with lines of progress.
  //
  // `log`, `audit` and `on_stopped` must not block: until they return, the member sends no
  // heartbeat and answers no request. A write to standard error or to a file can block. So put the
  // line into a bounded queue, and let another thread write it. gRPC writes its own errors to
  // standard error, even on the Loop, unless you call SilenceGrpc (grpc/process.h).
  //
  // With the transport http2, these three callbacks may run on a thread that waits in a blocking
  // call. So do not hold a mutex during Lock() if they lock that mutex.
  SharedCallback<void(absl::string_view line)> log = {};
  // Called on the member's Loop with each line for the audit log, a JSON object without a newline
  // (docs/operate/security.md, Audit log). It must not block.
  SharedCallback<void(absl::string_view line)> audit = {};
  // Called once, on the Loop, if the member stops by itself. RestartHelps (errors.h) tells whether
  // to start it again, and the code says what to do:
  //   kAborted           Start the member again, as a new incarnation. The cluster lost its
  //                      majority before it stored anything, or this member's data was outdated
  //                      and was deleted
  //   kPermissionDenied  The cluster removed this member, or another process has run under its
  //                      name. A restart changes nothing
  //   kDataLoss          The data is damaged. A restart changes nothing, and the message says what
  //                      to do
  //   kAlreadyExists     The data belongs to another cluster: correct `data`
  //   any other          The storage failed, or the program cannot continue. The process should
  //                      exit
  SharedCallback<void(absl::Status why)> on_stopped = {};

  // The path of a file with the CAs for members' certificates. `tls_ca` then applies to clients
  // only. Empty: `tls_ca` applies to both.
  std::string tls_member_ca = {};
  // The path of a file with certificate revocation lists. A revoked certificate is rejected, and
  // its open connections are closed.
  std::string tls_crl = {};

  // The transport that StartMember (tenure.h) creates. By default, a member uses gRPC's library
  // where it is built. Member::Start ignores this option, because it takes a Transport.
  TransportKind transport = TransportKind::kDefault;

  // The limits of a new cluster (docs/operate/operating.md). They count at its first start only,
  // and should be the same on every member. Later, Coordinator::SetLimits changes them.
  ClusterLimits limits = {};

  // A member that the cluster has removed keeps running, and does not call `on_stopped`. It serves
  // nobody until an operator adds it again (docs/operate/operating.md).
  bool wait_if_removed = false;

  // Like `log`, but each line comes with its level and fields (docs/reference/logs.md). Set either
  // or both. Only this one gets the lines of LogRecord::Level::kDebug. It must not block.
  SharedCallback<void(const LogRecord& record)> log_record = {};
  // Receives the member's metrics (docs/operate/metrics.md). Null: the member measures nothing.
  std::shared_ptr<MetricSink> metrics = {};

  // Without data, the member only joins a cluster that exists, and never forms a new one. Set it
  // after the first start. Then members whose volumes are missing wait, and grant nothing.
  bool existing_cluster = false;

  // Gets the address of each new Raft leader that the member learns of, also its own. It runs on
  // the member's Loop, and must not block. StartReplica uses it for Backend::SuggestLeader.
  SharedCallback<void(const std::string& address)> on_new_leader = {};

  // Members without data form a cluster only on an operator's order, `tenure init`. So a second set
  // of copies, or one without its volumes, waits. Joining needs no order
  // (docs/operate/deploying.md). If it is not set, it is on, except in these cases:
  // - Each host in `cluster` is a loopback address or `localhost`.
  // - The members use the in-process transport, or are in the test kit.
  // - `assert_new` is set.
  Toggle form_on_order = {};
  // The cluster's machine version does not rise above this one, so that you can go back to the
  // release that has it. It never lowers the version. 0 means no hold. A hold below 5 is refused,
  // because a lock can get two holders under those versions. Set it on every member.
  std::uint32_t machine_version_hold = 0;

  // The path of a file with the cluster's secret, which gives mutual TLS without certificates
  // (docs/operate/security.md). Each of at most 16 lines has 64 hexadecimal digits, as from
  // `openssl rand -hex 32`. This process signs with the first, and trusts all. The file is read
  // again when it changes. Any process with a secret can act as a member. So Member::Start refuses
  // it beside `permissions` or a `tls_` file, and with a Transport that does not apply it.
  std::string secret_file = {};

  // Without a secret or certificates, a member admits only its own user and root, and these users,
  // by name or number. So does its status page without a certificate. `require_tls = false` admits
  // everybody.
  std::vector<std::string> local_users = {};

  // Set by StartReplica under dns:// (replica.h).
  std::shared_ptr<client_internal::ReplicaBoard> board = nullptr;
};

// Checks `id`, `cluster` and `limits` without starting anything. kInvalidArgument says what to
// correct.
absl::Status ValidateMemberOptions(const MemberOptions& options);

}  // namespace tenure

#endif  // TENURE_MEMBER_OPTIONS_H_
