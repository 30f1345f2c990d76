// SPDX-License-Identifier: Apache-2.0
// A member of a cluster, in this process, as StartMember (tenure.h) returns it. To call
// Member::Start with a transport and a storage, include member.h.
#ifndef TENURE_RUNNING_MEMBER_H_
#define TENURE_RUNNING_MEMBER_H_

#include "tenure/internal/toolchain.h"

#include <chrono>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/client_identity.h"
#include "tenure/command.h"
#include "tenure/coordinator.h"
#include "tenure/member_options.h"
#include "tenure/types.h"

namespace tenure {

class LeadBoard;  // src/member/lead_board.h
class Storage;    // storage.h
class Transport;  // transport.h

// Tells whether this member is the cluster's Raft leader. Use it if your service needs just one
// leader among its members. It needs no session and no round trip. Cheap to copy, thread-safe. It
// may outlive the Member; IsLeader() is then always false.
//
// IsLeader() compares the leader's lease with this machine's clocks. So no two members lead at the
// same time, provided that clock speeds stay within MemberOptions::clock_drift_max. The clocks of a
// paused virtual machine can stop, which breaks that assumption (docs/reference/guarantees.md).
//
// A write that is sent while IsLeader() is true may arrive later. So send term() with each read and
// write, and let the receiver reject lower terms (fencing.h). Do not compare terms with the tokens
// of locks.
class GroupLeadership {
 public:
  GroupLeadership() = default;  // creates an empty object, whose IsLeader() is always false
  GroupLeadership(std::shared_ptr<LeadBoard> board, std::shared_ptr<void> keeps)
      : keeps_(std::move(keeps)), board_(std::move(board)) {}

  // Whether this member leads now. Costs two clock readings. False at the beginning of a term,
  // until the leader has its lease, and from the moment at which it starts to hand leadership over.
  // Also false while a restored cluster waits.
  bool IsLeader() const { return term() != 0; }
  // The Raft term while this member leads, otherwise 0. It is higher than the term of every earlier
  // leader, also of an earlier cluster (docs/reference/guarantees.md, Fencing). It is below 2^53.
  Term term() const;
  // Fires when the current leadership has ended permanently. Has already fired if this member does
  // not lead. Its callbacks run on the member's Loop, so they must not block. While the followers
  // are silent or the voters change, IsLeader() can be false although lost() has not fired.
  std::stop_token lost() const;

 private:
  std::shared_ptr<void> keeps_;  // keeps alive the clock that `board_` reads
  std::shared_ptr<LeadBoard> board_;
};

// One member of a cluster, which runs in this process.
//
// A member runs on its transport's Loop. With the http2 transport, a thread that blocks in a call
// of a member's coordinator may run that Loop, and so all of the member's callbacks. Thread-safe.
//
// A child of fork() cannot use its parent's member. In the child, all calls fail with
// kFailedPrecondition, IsLeader() is false, and Stop and the destructor do nothing. The child does
// not keep the port or the data directory of a built-in transport or storage in use.
class Member {
 public:
  // Starts the member, and returns without waiting for the other members.
  //   kInvalidArgument  An option is wrong, or the transport lacks a TLS option that is set
  //   kUnavailable      The address cannot be bound
  // Other errors come from Storage::Open.
  static absl::StatusOr<std::unique_ptr<Member>> Start(MemberOptions options,
                                                       std::unique_ptr<Transport> transport,
                                                       std::unique_ptr<Storage> storage);
  // Stops the member, without waiting for the network. Like Stop, it waits for a running callback.
  // A callback may call exit(), even if that destroys the member.
  virtual ~Member() = default;

  // A coordinator that uses this member. If the member leads, commands run in this process.
  // Otherwise the member forwards them to the leader. After Stop, the coordinator's calls fail. The
  // coordinator does not inherit MemberOptions::metrics.
  virtual Coordinator coordinator(CoordinatorOptions options = {}) = 0;

  // Returns a handle that tells whether this member is the Raft leader. The first call makes the
  // member ask for a lease, which takes a round trip. If it then dies as the leader, the others
  // wait for that lease before they elect (docs/internals/raft.md, Fast failover).
  virtual GroupLeadership leadership() = 0;

  virtual MemberId id() const = 0;
  // The address on which this member listens.
  virtual std::string address() const = 0;
  // This member's view of the cluster. `done` runs on the member's Loop, and must not block or
  // throw.
  virtual void GetStatus(absl::AnyInvocable<void(ClusterStatus) &&> done) = 0;
  // Answers a read (command.h), such as ListLocks, GetStatus or ReadHistory, from this member's own
  // state. So it works without a leader, but the answer can be out of date. If `who` is set, the
  // member's rules (MemberOptions::permissions) must allow that client the read. `done` runs on the
  // member's Loop, and must not block or throw. After an answer, it may start another read.
  //   kPermissionDenied  No rule allows it
  //   kInvalidArgument   `read` is not a read of the state
  //   kUnavailable       The member has stopped, or has no state yet
  // NOLINTNEXTLINE(performance-unnecessary-value-param): an implementation keeps the arguments
  virtual void ReadLocally(Operation /*read*/, std::optional<ClientIdentity> /*who*/,
                           absl::AnyInvocable<void(absl::StatusOr<Reply>) &&> done) {
    std::move(done)(absl::UnimplementedError("this member cannot read its own state"));
  }
  // Hands leadership over, if this member leads. Call it before Stop, so that clients barely
  // notice. Blocks for at most election_timeout_min. kUnavailable: no member could take over. Do
  // not call it on the Loop.
  virtual absl::Status HandOver() = 0;
  // Prepares the cluster for this member's stop, so that a rolling restart interrupts nothing. Call
  // it before Stop, and not on the Loop. From then on, GetStatus and gRPC's health service report
  // that the member is not ready.
  // - A member with a disk waits until the others can serve without it, for at most 30 heartbeat
  //   intervals. Then it hands leadership over, even with a `limit` of zero.
  //   If its stop ends the quorum, it first waits for the attempts at idempotency keys that other
  //   processes were running when Leave was called, because they could not store their outcomes
  //   afterwards. That wait ends when half of `limit` has passed, or after 10 s if that is sooner.
  // - A member in memory waits until the others have all its data. Then it gives up its vote.
  // kUnavailable: stopping now may lose data that only this member has, or takes the majority away
  // from a cluster of three or more. The message says which.
  virtual absl::Status Leave(absl::Duration /*limit*/) { return HandOver(); }
  template <typename Count, typename Period>
  absl::Status Leave(std::chrono::duration<Count, Period> limit) {
    return Leave(absl::Duration(DurationArg(limit)));
  }
  // Shuts this member and its coordinators down gracefully. From its beginning, each Lock and
  // Execute fails with kCancelled. So on SIGTERM, first drain your requests:
  //
  //   server->Shutdown(deadline);
  //   member->Shutdown(absl::Seconds(10), [&] { background_job.join(); });
  //
  // First does what Coordinator::Shutdown does, for all coordinators of this member. That includes
  // coordinators that `finish` creates or destroys. Then calls Leave and Stop. So threads that
  // wait for a lock do not delay `finish`, and other processes get this process's locks at once.
  // A stopped member renews no session. So if work goes on past half of `limit`, its grants pass on
  // when their leases end.
  //
  // Returns at most `limit` after `finish` has returned. A member with a disk may add the time of
  // HandOver. An error means that other processes may have to wait until leases end, or that Leave
  // failed. The member has stopped in any case, so a second call does not help. Do not call it on
  // the Loop.
  virtual absl::Status Shutdown(DurationArg limit, absl::FunctionRef<void()> finish) {
    finish();
    absl::Status left = Leave(limit);
    Stop();
    return left;
  }
  absl::Status Shutdown(DurationArg limit) {
    return Shutdown(limit, [] {});
  }
  // Stops the member. Pending waits and calls end at once with kCancelled, or with kUnknown if they
  // may have taken effect. New calls fail with kCancelled. The sessions of the member's
  // coordinators are not closed, so their locks stay held until the leases end. Safe to call again.
  // Do not call it on the Loop.
  virtual void Stop() = 0;
};

}  // namespace tenure

#endif  // TENURE_RUNNING_MEMBER_H_
