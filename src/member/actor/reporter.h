// Reports the health of a member and its cluster, in the status and in the log.
#ifndef TENURE_MEMBER_ACTOR_REPORTER_H_
#define TENURE_MEMBER_ACTOR_REPORTER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "member/access/gate.h"
#include "member/host.h"
#include "member/membership/members.h"
#include "member/membership/recovery.h"
#include "member/membership/roster.h"
#include "member/membership/versions.h"
#include "member/node.h"

namespace tenure::member {

class Reporter final : private Part, private PortSink {
 public:
  Reporter(Host* host, Node* node, Transport* transport, const Members* members,
           const Recovery* recovery, const Versions* versions, const Gate* gate,
           const Roster* roster)
      : Part(host),
        node_(*node),
        transport_(*transport),
        loop_(transport->loop()),
        members_(*members),
        recovery_(*recovery),
        versions_(*versions),
        gate_(*gate),
        roster_(*roster) {}

  // The status, from what this member knows now.
  ClusterStatus Status() const;
  // Like Status(), but first gives the other members time to answer.
  void Ask(Node::StatusCallback done);
  // True once after Ask(), if the leader must start a heartbeat round to see which members answer.
  bool PopWantsRound() { return std::exchange(wants_round_, false); }
  // Answers the calls of Ask() whose wait is over.
  void AnswerDue();

  void OnFirstStart();
  // Logs why this member cannot enter a cluster: after a while, and each time the reason changes.
  void LogTrouble();
  // Logs each member that cannot be reached, once for each outage.
  void LogOutOfReach();
  // Says why this cluster grants nothing yet. Empty if it may grant.
  std::string HeldBack() const;

 private:
  struct PendingStatus {
    Instant since;
    Node::StatusCallback done;
    std::uint64_t question = 0;  // the question sent to the leader; 0: this member led
  };

  bool IsOver(const PendingStatus& status) const;
  bool HeardOfAllSince(Instant since) const;
  // Asks the leader for its status. Returns the question's number.
  std::uint64_t AskTheLeader();
  void OnMessage(ServerMessage message) override;  // the leader's answer

  // Why that member is unreachable. Empty if it is reachable, or may not have started yet.
  std::string OutOfReach(const std::string& name) const;
  // Like OutOfReach(), but empty until the outage has lasted long enough to be logged.
  std::string LongOutOfReach(const std::string& name) const;
  // Whether the last message under that name came from another incarnation: a restarted member, or
  // a second process started by mistake.
  bool HeardAnother(const MemberId& id) const;
  MemberStatus StatusOf(const raft::Server& server) const;
  std::string Advice(const ClusterStatus& status) const;
  std::string AdviceOn(const MemberStatus& member) const;
  std::int64_t HeldBackNs() const;

  Node& node_;
  Transport& transport_;
  Loop& loop_;
  const Members& members_;
  const Recovery& recovery_;
  const Versions& versions_;
  const Gate& gate_;
  const Roster& roster_;

  std::deque<PendingStatus> statuses_;
  bool wants_round_ = false;
  PortId leader_port_ = 0;  // the port for AskTheLeader(); 0: not opened yet
  std::uint64_t leader_asked_ = 0;
  std::uint64_t leader_answered_ = 0;
  bool leader_lets_stop_one_ = false;

  std::string trouble_logged_;
  Instant trouble_due_;
  std::map<std::string, Instant> out_of_reach_;  // since when; infinite future: already logged
  Instant reach_check_at_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_REPORTER_H_
