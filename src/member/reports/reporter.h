// Reports the health of a member and its cluster, in the status and in the log.
#ifndef TENURE_MEMBER_REPORTS_REPORTER_H_
#define TENURE_MEMBER_REPORTS_REPORTER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "member/access/gate.h"
#include "member/member_view.h"
#include "member/membership/members.h"
#include "member/membership/recovery.h"
#include "member/membership/roster.h"
#include "member/membership/versions.h"
#include "member/reports/commit_watch.h"
#include "member/reports/limit_warnings.h"
#include "member/reports/link_check.h"
#include "member/reports/peer_liveness.h"
#include "member/reports/trouble_log.h"
#include "member/upkeep/disks.h"
#include "member/upkeep/state_check.h"
#include "member/volunteers/recruiter.h"

namespace tenure::member {

class Reporter final : private ReadingPart {
 public:
  Reporter(const MemberView* host, Transport* transport, const Members* members,
           const Recovery* recovery, const Versions* versions, const Gate* gate,
           const Roster* roster, const Disks* disks, const StateCheck* state_check,
           const Recruiter* recruiter, std::uint64_t memory_bytes)
      : ReadingPart(host),
        transport_(*transport),
        loop_(transport->loop()),
        members_(*members),
        recovery_(*recovery),
        versions_(*versions),
        gate_(*gate),
        roster_(*roster),
        disks_(*disks),
        state_check_(*state_check),
        recruiter_(*recruiter),
        peer_liveness_(host, transport, members),
        limit_warnings_(host, memory_bytes) {}

  // The status, from what this member knows now, and what the leader has said of the others.
  ClusterStatus Status(absl::Span<const MemberStatus> of_leader = {}) const;
  // `unheard`: voters that do not count, although they are reachable.
  bool MayStopOne(absl::Span<const MemberId> unheard = {}) const;

  // Why this member is in no cluster, was removed, or finds no majority. Empty if none of these is
  // known to be the case.
  std::vector<Condition> WhyNoLeader() const;
  // Why a new or restored cluster delays all grants, while it does.
  std::optional<Condition> HeldBack() const;

  LinkCheck& links() { return links_; }
  const LinkCheck& links() const { return links_; }

  void OnFirstStart() { trouble_log_.OnFirstStart(); }
  void OnLeader(Term term) { trouble_log_.OnLeader(term); }
  // Whether the connection to that member has ended, and there is no new one yet.
  bool IsDisconnected(const std::string& name) const {
    return !transport_.Reaches(name) && !transport_.Trouble(name).ok();
  }
  // Call it in each turn.
  void LogNews();
  // Call it at each heartbeat. A leader's status names a voter that may not campaign for long.
  void NoteUnelectable();
  // See CommitWatch::Update().
  std::int64_t WatchCommits() { return commits_.Update(); }

 private:
  // Whether the last Hello with the name of `id` came from another incarnation than `id`: a
  // restarted member, or a second process started by mistake.
  bool HeardAnother(const MemberId& id) const;
  MemberStatus StatusOf(const raft::Server& server) const;
  std::vector<Condition> Conditions(absl::Span<const MemberStatus> members) const;
  // The parts of Conditions(), in their order.
  std::vector<Condition> OfProcess() const;
  std::vector<Condition> OfElection() const;
  std::optional<Condition> OfMember(const MemberStatus& member) const;
  std::vector<Condition> OfCluster() const;
  std::int64_t DataSinceUnixMs() const;
  std::int64_t HeldBackNs() const;
  // Why a cluster with a leader grants no lock now. Empty if it does. WhyGrantsWait() has only the
  // reasons that last long enough to concern an operator.
  std::string WhyNoGrants() const;
  std::optional<Condition> WhyGrantsWait() const;
  // Sets the conditions and the fields on readiness, from the other fields.
  void Explain(ClusterStatus& status) const;

  const Transport& transport_;
  Loop& loop_;
  const Members& members_;
  const Recovery& recovery_;
  const Versions& versions_;
  const Gate& gate_;
  const Roster& roster_;
  const Disks& disks_;
  const StateCheck& state_check_;
  const Recruiter& recruiter_;
  const PeerLiveness peer_liveness_;
  LinkCheck links_{&host_, &peer_liveness_, loop_.Now()};
  TroubleLog trouble_log_{&host_, &members_, &peer_liveness_};
  LimitWarnings limit_warnings_;
  CommitWatch commits_{&host_};

  // The answer of DataSinceUnixMs(), and the cluster that it is for.
  mutable std::pair<ClusterId, std::int64_t> data_since_;

  std::map<std::string, Instant> unelectable_since_;  // by the name of a voter that answers
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_REPORTS_REPORTER_H_
