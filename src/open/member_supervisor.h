// A member that starts again when it stops with kAborted, or because its disk is full.
#ifndef TENURE_OPEN_MEMBER_SUPERVISOR_H_
#define TENURE_OPEN_MEMBER_SUPERVISOR_H_

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/threads/steady_condition.h"
#include "open/replica_monitor.h"
#include "tenure/member.h"
#include "tenure/member_options.h"
#include "tenure/network_options.h"
#include "tenure/transport.h"

namespace tenure {

// A thread of its own stops and starts the member, because a member's callback may do neither.
// Thread-safe.
class MemberSupervisor {
 public:
  // The member's name, or "" if it has none yet. It may block for long, and outlive the supervisor.
  using FindName = std::function<std::string()>;
  // How long a platform may take to publish the name of a new host.
  static constexpr absl::Duration kNameDelayMax = absl::Minutes(1);

  // With `find_name`, the member starts in the background, as soon as that gives it a name.
  // `options.on_stopped` runs on the keeping thread. `monitor` may be null.
  MemberSupervisor(MemberOptions options, TransportOptions transport, FindName find_name,
                   std::shared_ptr<client_internal::ReplicaMonitor> monitor);
  ~MemberSupervisor();

  // Call it once. Returns the cluster that the member has on its disk, if any. The errors are those
  // of StartMember.
  absl::StatusOr<ClusterView> Start();

  bool has_name() const { return state_->has_name; }
  // Empty until `find_name` has found one.
  std::string name() const;
  // The result gives the member's id at that time, or std::nullopt while it has no name. The id is
  // empty while the member does not run. It never blocks, and may outlive this object.
  std::function<std::optional<MemberId>()> IdSource() const;
  // The result gives a coordinator of the member that runs at that time, or why none runs. It never
  // blocks, and may outlive this object.
  std::function<absl::StatusOr<Coordinator>()> CoordinatorSource() const;
  // Member::Leave, and then Stop. A later call waits for that, and returns OK.
  absl::Status LeaveAndStop(absl::Duration limit);

 private:
  // The keeping thread and the member's callbacks share this state, because a callback may destroy
  // the MemberSupervisor. TakeMember() breaks the cycle.
  struct State : std::enable_shared_from_this<State> {
    absl::Status StartMember();
    void Keep();
    // False if `closing` is set first.
    bool AwaitName();
    // Tries until the disk has room, or `closing` is set. Returns the last error.
    absl::Status StartWhenThereIsRoom(absl::Status why);
    // Returns the earlier member. Needs the mutex.
    std::unique_ptr<Member> ReplaceMember(std::unique_ptr<Member> next);
    void ReportStop(const absl::Status& why);

    // Only the keeping thread changes these, and only while no member runs.
    MemberOptions options;
    TransportOptions transport;
    FindName find_name;
    // The member's callbacks keep this State, so the monitor outlives its work on the Loop.
    std::shared_ptr<client_internal::ReplicaMonitor> monitor;

    std::mutex mutex;
    SteadyCondition changed;
    std::unique_ptr<Member> member;       // null between two starts, and after the last
    std::optional<absl::Status> stopped;  // why `member` has stopped by itself
    absl::Status failure;                 // why there is none, once `on_stopped` was told
    // Of `member`, from its first use. It is kept, because its end blocks or takes a thread. So
    // destroy it without the mutex.
    Coordinator coordinator;
    std::string name;
    std::atomic<bool> has_name = false;  // for a forked child, which must not lock
    bool finds_name = false;             // the keeping thread is in that function
    bool closing = false;
  };

  void EndKeeper();
  // Null if no member runs.
  std::unique_ptr<Member> TakeMember();

  const std::shared_ptr<State> state_ = std::make_shared<State>();
  std::mutex leaving_;
  std::thread keeper_;  // guarded by `state_->mutex`
};

}  // namespace tenure

#endif  // TENURE_OPEN_MEMBER_SUPERVISOR_H_
