// Recovers from the loss of a majority. An operator chooses one of the remaining members. That
// member's state begins a new cluster (recovery.cc), if the others agree (recovery_agreement.cc).
// The others follow it (recovery_following.cc). A cluster that is still empty starts over by itself
// (recovery_start_anew.cc).
#ifndef TENURE_MEMBER_MEMBERSHIP_RECOVERY_H_
#define TENURE_MEMBER_MEMBERSHIP_RECOVERY_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "member/bootstrap/findings.h"
#include "member/host.h"
#include "member/life_control.h"
#include "member/membership/changes.h"
#include "member/membership/members.h"
#include "member/replies/responder.h"
#include "protocol/conditions/cause_tracker.h"
#include "protocol/conditions/texts.h"
#include "tenure/command.h"
#include "tenure/raft_types.h"

namespace tenure::member {

class Recovery final : private Part {
 public:
  Recovery(Host* host, LifeControl* life, Members* members, Changes* changes, Responder* responder)
      : Part(host), life_(*life), members_(*members), changes_(*changes), responder_(*responder) {}

  // Call it when the member starts from its disk, whose log may lack the newest members.
  void OnResumed() { resumed_at_ = Now(); }
  // Accepts an operator's request to recover from this member's state, and asks the other members.
  void Admit(const RequestRef& request, ChangeMembers change);
  bool is_under_way() const { return asking_.has_value(); }
  void Advance();
  Instant ask_at() const {
    return asking_.has_value() ? asking_->ask_at : Instant::InfiniteFuture();
  }
  // Abandons this member's own recovery, because it has agreed to a recovery from `name`'s data.
  void YieldTo(const std::string& name);

  // Another cluster has probed this member: see `successor` and `foreign_cluster` in
  // Findings.
  void OnSuccessor(const OtherCluster& successor);
  void OnForeignCluster(const OtherCluster& another);
  // Ends an abstention once the cluster has a leader and no rival. Call it once a heartbeat.
  void MaybeVoteAgain();

  // For a cluster that lost its majority before any client used it. AskWhoHolds() asks the other
  // members whether they hold a client's command. If none does, MaybeStartOver() stops this member
  // with kAborted, so that it restarts without data.
  void AskWhoHolds();
  void MaybeStartOver();

  // Whether too many voters are lost for any quorum.
  bool HasLostMajority() const { return HalfWithoutMajority() != nullptr; }

  // ---- Advice for operators; absent if all is well
  // If too many voters are lost for any quorum.
  std::optional<Condition> MajorityLost() const;
  // The same, but only if the cluster cannot start over by itself.
  std::optional<Condition> WhyNeeded() const;
  // Why this member does not join the cluster that was recovered from its own.
  std::optional<Condition> WhyAbstains() const;
  // Describes a recently noticed conflict with another cluster.
  std::optional<Condition> Conflict(Instant now) const;

 private:
  static constexpr std::size_t kAncestorsMax = 16;

  bool Abstains(const MemberId& id) const;
  // The reason to refuse a request to recover from this member's data. Empty if there is none.
  std::string WhyNotRecover(const ChangeMembers& change) const;
  // The names of the other voters, if the cluster might still commit without the members in `lost`
  // and those known to be lost. Empty if it cannot, so that a recovery is justified.
  std::vector<std::string> MayStillDecide(const std::vector<std::string>& lost) const;
  absl::Status Recover(std::vector<raft::Ancestor> ancestors, bool assert_new);
  // Detect a repeated request to recover. AlreadyRecovered(): this process has recovered, and the
  // new cluster has a leader or only one voter. RecoveredRecently(): it recovered in the last two
  // minutes, so the request may be a retry.
  bool AlreadyRecovered() const;
  bool RecoveredRecently() const;
  void AnswerRecovered(PendingChange change);

  // ---- recovery_agreement.cc
  void EndRecovery(const std::string& why);
  void AskWhoRuns();
  void AskToAgree();
  std::vector<std::string> NotHeardYet() const;
  std::string WhySilent(const std::vector<std::string>& silent) const;
  // Why another member's answer forbids recovering from this member, such as a newer log there.
  // Empty if it does not.
  std::string WhyNotAgreed(const Statement& answer) const;
  // The same for members that this member's log does not name.
  std::string WhyLogIsStale() const;
  // What the others say of members with a newer log that do not answer this member themselves.
  std::vector<HeardLog> ReportedLogs() const;
  // The part of it that forbids a recovery, if there is one.
  std::optional<HeardLog> NewerReportedLog() const;
  std::string AdviceOn(const HeardLog& newer) const;
  bool IsNamedLost(const std::string& name) const;
  std::string AdviceToLookAt(const std::string& name) const;
  Instant CallersHeardAt() const;
  // The other members in the log and in the list, and those that have called.
  std::set<std::string> OtherNames() const {
    return members_.directory().OthersAnd(members_.NamesInLog());
  }
  bool CameFrom(const ClusterId& cluster) const;
  std::vector<raft::Ancestor> NextAncestors() const;
  // The member to recover: the one with the newest log, and among equals the smallest name. So all
  // members name the same one.
  Statement Newest() const;
  std::string RecoverCommand(const Statement& chosen) const;
  conditions::RecoveryAdvice Advice() const;

  // ---- recovery_following.cc
  raft::Ancestor InheritedAncestor(const std::vector<raft::Ancestor>& ancestors) const;
  Condition Abstention() const;
  void ReportConflict(Condition what);

  // ---- recovery_start_anew.cc
  // The voters, or the outgoing voters, of which too many are lost. Null if there are none.
  const std::vector<raft::Server>* HalfWithoutMajority() const;
  bool LostVoterHadDisk() const;
  bool MayStartOver() const;

  LifeControl& life_;
  Members& members_;
  Changes& changes_;
  Responder& responder_;

  struct Asking {
    Asking() {}  // NOLINT(*-use-equals-default): Clang needs it for std::optional
    // Either of the last two can follow the other.
    enum class Stage : std::uint8_t { kWaits, kAsksWhoRuns, kAsksToAgree };
    Stage stage = Stage::kWaits;
    // The operators' pending requests to recover. The first one's options apply to all.
    std::vector<PendingChange> changes;
    // When this member starts to ask the others. In the future while it first waits for a leader.
    Instant since;
    std::uint64_t question = 0;  // the current question's number
    std::uint64_t who_runs = 0;  // the number of the last AskWhoRuns()
    Instant asked_since;         // when that question was first asked
    Instant ask_at;
    // The incarnations asked to agree to the recovery, and where this member's log ended at that
    // time. They count only in kAsksToAgree.
    std::vector<MemberId> all;
    LogEnd end;
  };
  bool IsAt(Asking::Stage stage) const { return asking_.has_value() && asking_->stage == stage; }

  std::optional<Asking> asking_;
  std::optional<Instant> recovered_at_;  // when this member's data last began a new cluster
  // The clusters that this member left in OnSuccessor(). Its log may not list them as ancestors
  // yet.
  std::vector<ClusterId> left_;
  std::optional<Instant> resumed_at_;
  std::optional<Instant> leaderless_at_;  // when this member last abstained without a leader
  std::optional<Condition> conflict_;
  CauseTracker conflict_log_;
  Instant conflict_at_;
  // The number of AskWhoHolds()'s last question. 0: its answers must not be used to start over.
  std::uint64_t who_holds_ = 0;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBERSHIP_RECOVERY_H_
