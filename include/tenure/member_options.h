// The options of a member.
#ifndef TENURE_MEMBER_OPTIONS_H_
#define TENURE_MEMBER_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/types.h"

namespace tenure {

struct MemberOptions {
  // This member's name, as in `cluster`.
  std::string id = {};
  // The names and addresses of all members, the same on every member, in any order:
  // "n1=10.0.0.1:7400,n2=10.0.0.2:7400,n3=10.0.0.3:7400". One to seven members. The first start
  // needs all of them.
  std::string cluster = {};
  // The address to bind, if it is not this member's address in `cluster`: "0.0.0.0:7400".
  std::string listen = {};
  // The directory for this member's data (docs/storage.md). Each member needs its own. Empty keeps
  // the data in memory. Used by StartMember only, because Member::Start takes a Storage.
  std::string data = {};
  // Asserts that no process still holds a lock of an earlier cluster. Unless every member has it, a
  // new cluster grants nothing for the maximum TTL.
  bool assert_new = false;

  // The highest token that anybody remembers. Set it, on every member, only if all data of an
  // earlier cluster is lost and the wall clock may have gone back. The tokens of the new cluster
  // start far above it. 0 trusts the wall clock.
  Revision revision_floor = 0;

  // For members with a disk. After a start from its data, the member does not vote until every
  // other voter that kept its data has said what this member had reported. So the member finds out
  // that its data is too old before it does harm, but it may wait for a voter that is down. Without
  // this option it waits for one maximum election timeout. docs/storage.md has the remaining risks.
  bool strict_restart = false;

  // A follower misses the leader after a random time between the minimum and the maximum. With the
  // defaults, a new leader is there in about half a second.
  absl::Duration heartbeat_interval = absl::Milliseconds(100);
  absl::Duration election_timeout_min = absl::Milliseconds(300);
  absl::Duration election_timeout_max = absl::Milliseconds(600);

  // The longest lease that the cluster grants. Fixed at the cluster's first start.
  absl::Duration ttl_max = absl::Seconds(60);
  // The largest error of every member's clock speed.
  double clock_drift_max = 0.01;

  // The member takes a snapshot, and drops the log before it, when the log has grown by this much
  // since the last snapshot. It does so earlier if the state is small: at four times the size of
  // the last snapshot, but not below 8 MiB.
  std::size_t snapshot_log_bytes = std::size_t{64} << 20;
  // The longest log. Beyond it new commands fail with kResourceExhausted.
  std::size_t log_bytes_max = std::size_t{512} << 20;
  // The most commands without an answer. Beyond it new commands fail with kResourceExhausted. The
  // last tenth is for renewals and for commands that free something.
  std::size_t commands_pending_max = 65536;

  // Files for mutual TLS (docs/security.md): this process's certificate and those between it and
  // its authority, its key, and the trusted authorities. They are read again when they change. All
  // empty: plain text. Member::Start takes a Transport, and refuses TLS settings that it lacks.
  std::string tls_cert = {};
  std::string tls_key = {};
  std::string tls_ca = {};
  // Refuses members and clients that speak plain text.
  bool require_tls = false;

  // The file that says which clients may do what (docs/permissions.md, Rules). Everything else
  // is refused with kPermissionDenied. It is read again when it changes, and has to be the same on
  // every member. Empty: every client may do everything. This process itself always may.
  // Needs `require_tls`, unless the transport is within this process.
  std::string permissions = {};

  // Leadership goes to the voter with the greatest priority that has caught up.
  std::uint32_t priority = 0;
  // Lets the leader answer reads by its lease, without asking the followers. This is as safe as the
  // locks themselves, because both rely on `clock_drift_max`.
  bool lease_reads = false;

  // The seed of all random numbers except the incarnation. 0 draws one. For simulation.
  std::uint64_t seed = 0;
  // The incarnation, if the storage holds none. 0 draws one. For simulation.
  std::uint64_t incarnation = 0;

  // Called on the member's Loop with each line for the log, without a newline. The member prints
  // nothing itself.
  //
  // `log`, `audit` and `on_stopped` must not block: the member sends no heartbeat and answers
  // nobody until they return. A write to standard error or to a file can block. So put the line
  // into a bounded queue, and let another thread write it. gRPC writes its own errors to standard
  // error, also on the Loop, unless you call SilenceGrpc (grpc/process.h).
  absl::AnyInvocable<void(absl::string_view line)> log = {};
  // Called on the member's Loop with each line for the audit log, a JSON object without a newline
  // (docs/permissions.md, Audit log). It must not block.
  absl::AnyInvocable<void(absl::string_view line)> audit = {};
  // Called once, on the Loop, if the member stops by itself. RestartHelps (errors.h) tells whether
  // to start it again, and the code says what to do:
  //   kAborted           Start the member again, as a new incarnation. The cluster lost its
  //                      majority before it held anything, or this member's data was too old and
  //                      was deleted
  //   kPermissionDenied  The cluster removed this member, or another process has its name. A
  //                      restart changes nothing
  //   kDataLoss          The data is damaged. A restart changes nothing, and the message says what
  //                      to do
  //   kAlreadyExists     The data belongs to another cluster: give the member its own
  //   any other          The storage failed, or the program cannot continue. The process should
  //                      exit
  absl::AnyInvocable<void(absl::Status why)> on_stopped = {};

  // A file with the authorities of members' certificates. Then `tls_ca` counts for clients only.
  // Empty: `tls_ca` counts for both.
  std::string tls_member_ca = {};
  // A file with revocation lists. A certificate in one of them is refused, and its connections end.
  std::string tls_crl = {};
};

// Checks `id` and `cluster` without starting anything. kInvalidArgument says what to correct.
absl::Status ValidateMemberOptions(const MemberOptions& options);

}  // namespace tenure

#endif  // TENURE_MEMBER_OPTIONS_H_
