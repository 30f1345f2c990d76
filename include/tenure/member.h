// A member of a cluster, in this process.
#ifndef TENURE_MEMBER_H_
#define TENURE_MEMBER_H_

#include <chrono>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/command.h"
#include "tenure/coordinator.h"
#include "tenure/member_options.h"
#include "tenure/storage.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure {

class LeadBoard;  // src/member/lead_board.h

// Tells whether this process leads the cluster's members. It is Raft's own leadership, for services
// that need one leader among their members and nothing else. It needs no session and no round trip.
// Cheap to copy, thread-safe. It outlives the Member, and is then always false.
//
// IsLeader() compares the leader's lease with this machine's clocks. So no two members are leaders
// at the same time, as long as clock speeds keep to MemberOptions::clock_drift_max. The clocks of a
// paused virtual machine do not (docs/guarantees.md). A write that leaves while IsLeader() is true
// may arrive later. So send term() with each read and write, and let the receiver refuse lower ones
// (fencing.h). Terms cannot be compared with the tokens of locks.
class GroupLeadership {
 public:
  GroupLeadership() = default;  // leads nothing
  GroupLeadership(std::shared_ptr<LeadBoard> board, std::shared_ptr<void> keeps)
      : keeps_(std::move(keeps)), board_(std::move(board)) {}

  // Costs two clock readings. False at the beginning of a term, until the leader has its lease, and
  // from the moment at which it starts to hand leadership over.
  bool IsLeader() const { return term() != 0; }
  // Raft's term while this member leads, otherwise 0. It is higher than that of every earlier
  // leader.
  Term term() const;
  // Fires on the member's Loop when the present lead has ended for good, so its callbacks must not
  // block. Has fired already if this member does not lead. While the followers are silent,
  // IsLeader() can be false for a time although the lead has not ended.
  std::stop_token lost() const;

 private:
  std::shared_ptr<void> keeps_;  // keeps the clock that the board reads
  std::shared_ptr<LeadBoard> board_;
};

// A member runs on its transport's Loop. Thread-safe.
//
// A child of fork() has no member: all calls fail there with kFailedPrecondition, nothing leads,
// and Stop and the destructor do nothing. The child also keeps neither the member's port nor its
// data directory in use.
class Member {
 public:
  // Starts the member and returns without waiting for the others. kInvalidArgument: wrong options,
  // or `tls_*` or `require_tls` that the transport does not apply.
  // kUnavailable: the address cannot be bound. Other errors come from the storage.
  static absl::StatusOr<std::unique_ptr<Member>> Start(MemberOptions options,
                                                       std::unique_ptr<Transport> transport,
                                                       std::unique_ptr<Storage> storage);
  // Stops the member, without waiting for the network. Like Stop, it waits for a callback that is
  // running. exit() may destroy the member from a callback.
  virtual ~Member() = default;

  // A coordinator that uses this member. Commands run in this process if the member leads, and go
  // through it to the leader otherwise. The coordinator is useless once the member has stopped: see
  // Stop.
  virtual Coordinator coordinator(CoordinatorOptions options = {}) = 0;

  // Whether this member leads.
  virtual GroupLeadership leadership() = 0;

  virtual MemberId id() const = 0;
  // The address that was bound.
  virtual std::string address() const = 0;
  // What this member knows. `done` runs on its Loop, and must not block or throw.
  virtual void GetStatus(absl::AnyInvocable<void(ClusterStatus) &&> done) = 0;
  // Hands leadership over, if this member leads. Call it before Stop, so that clients barely
  // notice. Waits for one minimum election timeout at most. kUnavailable: no member could take
  // over. Not from the Loop.
  virtual absl::Status HandOver() = 0;
  // Prepares the end of this process: call it before Stop. So members can be restarted one after
  // another without an interruption. A member with a disk waits until the others can serve without
  // it, for 30 heartbeat intervals at most, and hands leadership over. A member in memory waits
  // until the others hold everything that it does, and gives up its vote. kUnavailable: `limit` is
  // over, and stopping may lose what this member holds. Not from the Loop.
  virtual absl::Status Leave(absl::Duration /*limit*/) { return HandOver(); }
  template <typename Count, typename Period>
  absl::Status Leave(std::chrono::duration<Count, Period> limit) {
    return Leave(absl::Duration(DurationArg(limit)));
  }
  // Ends this member and all use of it in good order. This is what a service calls on SIGTERM:
  //
  //   member->Shutdown(absl::Seconds(10), [&] { server->Shutdown(); });
  //
  // Does what Coordinator::Shutdown does for all of its coordinators, also for those that `finish`
  // takes or drops, then Leave and Stop. So handlers that wait for a lock do not delay `finish`,
  // and nobody waits for the locks and leads of this process. Returns at most `limit` after
  // `finish` has returned. A member with a disk may take as long as HandOver beyond that. Not OK:
  // others may have to wait until leases end, or what Leave says. The member has stopped
  // in any case, so a second call cannot do better. Not from the Loop.
  virtual absl::Status Shutdown(DurationArg limit, absl::FunctionRef<void()> finish) {
    finish();
    absl::Status left = Leave(limit);
    Stop();
    return left;
  }
  absl::Status Shutdown(DurationArg limit) {
    return Shutdown(limit, [] {});
  }
  // Stops the member. Waits and calls under way end at once with kCancelled, or with kUnknown if
  // they may have taken effect. New calls fail with kCancelled. The sessions of its coordinators
  // end with their leases. Can be called again. Not from the Loop.
  virtual void Stop() = 0;
};

}  // namespace tenure

#endif  // TENURE_MEMBER_H_
