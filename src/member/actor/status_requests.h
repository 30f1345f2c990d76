// The requests for a status that wait for other members. The Reporter makes each answer.
#ifndef TENURE_MEMBER_ACTOR_STATUS_REQUESTS_H_
#define TENURE_MEMBER_ACTOR_STATUS_REQUESTS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "member/host.h"
#include "member/node.h"
#include "member/reports/reporter.h"
#include "tenure/loop.h"

namespace tenure::member {

class StatusRequests final : private Part, private PortSink {
 public:
  StatusRequests(Host* host, Node* node, Loop* loop, Reporter* reporter)
      : Part(host), node_(*node), loop_(*loop), reporter_(*reporter) {}

  // Like Reporter::Status(), but fresher. A leader first waits until a quorum has answered a round
  // of heartbeats, and then briefly for the other voters. A follower first asks the leader whether
  // a member may be stopped, and whether it could grant a lock.
  void Ask(Node::StatusCallback done);
  // Whether an Ask() since the last call needs this leader to send a round of heartbeats, to see
  // which members answer. Clears the flag.
  bool PopWantsRound() { return std::exchange(wants_round_, false); }
  // Runs the callbacks of those Ask() calls that have their answers or have timed out.
  void AnswerDue();
  // When AnswerDue() must run at the latest, to end a wait for slow voters or for the leader.
  Instant due() const;

 private:
  struct PendingStatus {
    Instant since;
    Node::StatusCallback done;
    // The id of the status request sent to the leader. 0: none was sent, because this member leads.
    std::uint64_t question = 0;
    // When this leader saw that a quorum had answered a round from after `since`.
    std::optional<Instant> confirmed = std::nullopt;
  };

  bool IsOver(const PendingStatus& status) const;
  // The voters that count as reachable, but have answered no round from after `since`.
  std::vector<MemberId> VotersUnheardSince(Instant since) const;
  // When a confirmed status stops waiting for such voters.
  Instant GraceEnd(const PendingStatus& status) const;
  ClusterStatus AnswerTo(const PendingStatus& asked) const;
  void Answer(Node::StatusCallback done, ClusterStatus status);
  // Sends a status request to the leader. Returns the request's id.
  std::uint64_t AskTheLeader();
  void OnMessage(ServerMessage message) override;  // receives the answer to AskTheLeader()

  Node& node_;
  Loop& loop_;
  Reporter& reporter_;

  std::deque<PendingStatus> statuses_;
  bool wants_round_ = false;
  PortId leader_port_ = 0;  // the port for AskTheLeader(); 0: not opened yet
  std::uint64_t leader_asked_ = 0;
  std::uint64_t leader_answered_ = 0;
  bool leader_lets_stop_one_ = false;
  std::string leader_not_ready_;
  std::vector<MemberStatus> leader_members_;
  std::vector<Condition> leader_missing_links_;  // of the other members
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_ACTOR_STATUS_REQUESTS_H_
