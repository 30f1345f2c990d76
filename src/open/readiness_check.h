// One call of Replica::readiness or Replica::CheckReadiness.
#ifndef TENURE_OPEN_READINESS_CHECK_H_
#define TENURE_OPEN_READINESS_CHECK_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "protocol/replica_board.h"
#include "tenure/coordinator.h"
#include "tenure/loop.h"
#include "tenure/replica.h"

namespace tenure {

// Asks the replica's member and the cluster, one question at a time. Both forms take the same
// steps. The pending callback owns this object.
class ReadinessCheck : public std::enable_shared_from_this<ReadinessCheck> {
 public:
  using Done = absl::AnyInvocable<void(Readiness) &&>;

  // The replica owns this. So a pending check keeps no session of a destroyed replica open.
  struct Client {
    Coordinator coordinator;
    std::atomic<bool> stopping = false;
    mutable std::atomic<bool> has_passed = false;  // some check has passed the probe
  };

  struct Subject {
    std::weak_ptr<const Client> client;
    std::string name;
    std::string role;
    std::function<absl::StatusOr<Coordinator>()> member = {};  // null if the replica is none
    bool awaits_name = false;  // DNS may soon make the replica a member
    // Null unless under dns://, where its member's state is no reason to fail.
    std::shared_ptr<const client_internal::ReplicaBoard> board = nullptr;
    bool is_new = false;  // it has started within the last minute
  };

  // Blocks.
  static Readiness Run(Subject subject, absl::Duration timeout);
  static void Start(Subject subject, absl::Duration timeout, Done done);

  ReadinessCheck(Subject subject, absl::Duration timeout, bool blocks, Done done);

 private:
  using View = absl::StatusOr<ClusterStatus>;
  using Step = void (ReadinessCheck::*)();

  // The steps, in their order.
  void Begin();
  void AskLeader();
  void OnVerdict(const absl::Status& grants);
  void JudgeVolunteer(const absl::Status& grants);
  void JudgeNewVolunteer();
  void JudgeWithoutName();
  void JudgeMember();
  void JudgeUnreadyMember();
  void Return(Readiness readiness);

  // These set `own_` and `of_others_`, and then take the step `next`.
  void AskMember(absl::Duration limit, Step next);
  void AskOthers(Step next);
  void ContinueOnLoop(Step next);

  // Empty once the replica stops. Each question then fails at once.
  Coordinator cluster() const;
  absl::Duration time_left() const;
  // Empty if the member is ready, or the replica has none.
  std::string WhyMemberIsNotReady() const;

  const Subject subject_;
  const absl::Duration timeout_;
  const bool blocks_;
  const Instant start_ = ReadMonotonicClocks();
  Done done_;
  View own_;
  View of_others_;
};

}  // namespace tenure

#endif  // TENURE_OPEN_READINESS_CHECK_H_
