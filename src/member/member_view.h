// What a part may read of the member that owns it. Reports and metrics get only this, so they
// cannot change the member. host.h has the rest.
#ifndef TENURE_MEMBER_MEMBER_VIEW_H_
#define TENURE_MEMBER_MEMBER_VIEW_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "machine/machine.h"
#include "member/bootstrap/formation.h"
#include "member/bootstrap/peer_table.h"
#include "member/life_cycle.h"
#include "member/log_sinks.h"
#include "raft/core.h"
#include "tenure/command.h"
#include "tenure/member_options.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

class MemberView {
 public:
  virtual Instant Now() const = 0;  // the time of this turn
  virtual const MemberOptions& options() const = 0;
  // Whether the member is that of a replica under dns://, whose list has only itself.
  bool volunteers() const { return options().board != nullptr; }
  virtual const MemberId& self() const = 0;
  virtual const std::string& address() const = 0;  // this member's own, from its static list
  virtual const LifeCycle& life() const = 0;
  const ClusterId& cluster() const { return life().cluster(); }  // empty: in no cluster yet
  bool closed() const { return life().phase() == Phase::kClosed; }
  const absl::Status& failure() const { return life().failure(); }
  bool failed() const { return !failure().ok(); }
  // The Raft core. Null until the member belongs to a cluster.
  virtual const raft::Core* core() const = 0;
  bool leading() const { return core() != nullptr && core()->role() == raft::Role::kLeader; }
  LogEnd log_end() const {
    if (core() == nullptr) return {};
    return {core()->TermAt(core()->last_index()), core()->last_index()};
  }
  // The state machine, and the last entry that it has applied.
  virtual const machine::Machine& state() const = 0;
  virtual Index applied() const = 0;
  // Whether this member's cluster was restored, and its log lacks the entry that begins it. A
  // member that still loads its state knows that by the index of the restore's snapshot.
  bool RestoredAndWaiting() const {
    if (core() == nullptr) return false;
    const bool restored =
        state().version() == 0 ? core()->snapshot().index == 1 : state().awaits_start();
    return restored && !core()->HoldsBeginning();
  }
  // The running cluster time on a leader. On other members, the last applied entry's stamp.
  virtual std::int64_t ClusterTimeNs() const = 0;
  virtual const MemberId& leader() const = 0;  // empty: none is known
  virtual std::string LeaderAddress() const = 0;
  // Why this member does not answer as a leader, as a message for users.
  virtual std::string NotLeaderMessage() const = 0;
  // While the member loads a snapshot or applies a long log: how far it is.
  // Its state machine is empty until the snapshot is loaded.
  virtual std::optional<Condition> Loading() const { return std::nullopt; }
  // A listed member at whose address a process answers that is not that member, or whose
  // certificate does not fit: its name, and the transport's error.
  virtual std::optional<std::pair<std::string, absl::Status>> WrongPeerInList() const { return {}; }
  // Senders that claim to be of this cluster, and that this member does not trust (Roster).
  virtual std::vector<std::string> IgnoredCallers() const { return {}; }
  virtual bool durable() const = 0;  // whether the storage survives a restart
  // Whether the log or the state has a client's command. On a disk, a leader's entry counts as one,
  // because a user of Member::leadership() may have relied on its term.
  virtual bool HoldsCommands() const = 0;
  // The calendar time. Used only for a cluster's first revision and term, the history and the
  // audit log.
  virtual absl::Time WallClock() const = 0;
  virtual const PeerTable& peers() const = 0;
  // Null unless the member is free.
  virtual const Formation* formation() const { return nullptr; }
  // Why a free member is in no cluster, given the reasons of its formation().
  virtual std::vector<Condition> WhyFree(std::vector<Condition> of_formation) const {
    return of_formation;
  }
  // The names and addresses of the members that operators or the policy are adding.
  virtual std::vector<Peer> ToBeAdded() const = 0;
  // Those of the volunteers that this leader has not reached yet.
  virtual std::vector<Peer> ToBeGreeted() const { return {}; }
  virtual ClusterStatus Status() const = 0;

  // `fields` must have an "event" that docs/reference/logs.md lists.
  virtual void Log(LogRecord::Level level, absl::string_view line,
                   std::vector<LogRecord::Field> fields) const = 0;

 protected:
  ~MemberView() = default;
};

// Base class of a member's parts. It provides short names for the common calls.
template <typename Owner>
class PartOf {
 protected:
  explicit PartOf(Owner* host) : host_(*host) {}
  ~PartOf() = default;

  bool has_core() const { return host_.core() != nullptr; }
  const raft::Core& core() const { return *host_.core(); }
  const machine::Machine& state() const { return host_.state(); }
  const PeerTable& peers() const { return host_.peers(); }
  Instant Now() const { return host_.Now(); }
  const MemberId& self() const { return host_.self(); }
  const MemberId& leader() const { return host_.leader(); }
  bool leading() const { return host_.leading(); }
  absl::Duration heartbeat() const { return host_.options().heartbeat_interval; }
  void Log(LogRecord::Level level, absl::string_view line,
           std::vector<LogRecord::Field> fields) const {
    host_.Log(level, line, std::move(fields));
  }

  Owner& host_;
};

using ReadingPart = PartOf<const MemberView>;

}  // namespace tenure::member

#endif  // TENURE_MEMBER_MEMBER_VIEW_H_
