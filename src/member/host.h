// The interface through which a member's parts (Gate, Members, Requests and others) use the Actor
// that owns them. Each part owns its own state.
#ifndef TENURE_MEMBER_HOST_H_
#define TENURE_MEMBER_HOST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "machine/machine.h"
#include "member/bootstrap/bootstrap.h"
#include "member/log_sinks.h"
#include "raft/core.h"
#include "tenure/command.h"
#include "tenure/member_options.h"
#include "tenure/transport.h"
#include "tenure/types.h"

namespace tenure::member {

class Host {
 public:
  virtual Instant Now() const = 0;  // the time of this turn
  virtual const MemberOptions& options() const = 0;
  virtual const MemberId& self() const = 0;
  virtual const std::string& address() const = 0;  // this member's own, from its static list
  virtual const ClusterId& cluster() const = 0;    // empty: in no cluster yet
  // closed(): Stop() was called. failure(): why the member stopped by itself, or OK.
  virtual bool closed() const = 0;
  virtual const absl::Status& failure() const = 0;
  bool failed() const { return !failure().ok(); }
  // The Raft core. Null until the member belongs to a cluster.
  virtual const raft::Core* core() const = 0;
  bool leading() const { return core() != nullptr && core()->role() == raft::Role::kLeader; }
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
  // While the member loads a snapshot or applies a long log: how far it is, as a message for users.
  // Its state machine is empty until the snapshot is loaded.
  virtual std::string Loading() const { return ""; }
  // A listed member at whose address a process answers that is not that member, or whose
  // certificate does not fit: its name, and the transport's error.
  virtual std::optional<std::pair<std::string, absl::Status>> StrangerInList() const { return {}; }
  // Senders that claim to be of this cluster, and that this member does not trust (Roster).
  virtual std::vector<std::string> IgnoredCallers() const { return {}; }
  virtual bool durable() const = 0;  // whether the storage survives a restart
  // Whether the log or the state has a client's command. On a disk, a leader's entry counts as one,
  // because a user of Member::leadership() may have relied on its term.
  virtual bool HoldsCommands() const = 0;
  // The calendar time. Used only for a cluster's first revision and term, the history and the
  // audit log.
  virtual absl::Time WallClock() = 0;

  // `fields` must have an "event" that docs/reference/logs.md lists.
  virtual void Log(LogRecord::Level level, absl::string_view line,
                   std::vector<LogRecord::Field> fields) const = 0;
  // Both request a turn. During a turn, Schedule() does nothing and ScheduleNext() requests the
  // next turn.
  virtual void Schedule() = 0;
  virtual void ScheduleNext() = 0;
  virtual void Send(const MemberId& to, PeerBody body) = 0;
  // Step() passes the event to the Raft core and carries out the output.
  struct StepResult {
    std::optional<raft::Output::Proposed> proposed;
    absl::Status refused;
  };
  virtual StepResult Step(raft::Event event) = 0;
  virtual Bootstrap& bootstrap() = 0;
  virtual const Bootstrap& bootstrap() const = 0;
  virtual void ExecuteBootstrap(Bootstrap::Output output) = 0;
  // The names and addresses of the members that operators are adding.
  virtual std::vector<Peer> ToBeAdded() const = 0;
  // Returns a number for a question to other members, higher than all earlier ones of this process.
  // An answer echoes the number, so stale answers can be recognized.
  virtual std::uint64_t NewQuestion() = 0;
  // Switches this member's cluster id in a disaster recovery. `begins`: the new cluster is made
  // from this member's own data. Otherwise this member joins it.
  virtual void ChangeCluster(const ClusterId& cluster, bool begins) = 0;
  // Starts a leadership transfer to `target`. If `target` is empty, picks the voter that lags
  // least.
  virtual absl::Status BeginTransfer(const MemberId& target) = 0;
  // Both stop the member permanently, and pass the reason to MemberOptions::on_stopped.
  // EraseAndStop() also erases its storage.
  virtual void FailAndStop(absl::Status why) = 0;
  virtual void EraseAndStop(absl::string_view why) = 0;
  virtual ClusterStatus Status() const = 0;

 protected:
  ~Host() = default;
};

// Base class of a member's parts. It provides short names for the common Host calls.
class Part {
 protected:
  explicit Part(Host* host) : host_(*host) {}
  ~Part() = default;

  bool has_core() const { return host_.core() != nullptr; }
  const raft::Core& core() const { return *host_.core(); }
  const machine::Machine& state() const { return host_.state(); }
  Instant Now() const { return host_.Now(); }
  const MemberId& self() const { return host_.self(); }
  const MemberId& leader() const { return host_.leader(); }
  bool leading() const { return host_.leading(); }
  absl::Duration heartbeat() const { return host_.options().heartbeat_interval; }
  void Log(LogRecord::Level level, absl::string_view line,
           std::vector<LogRecord::Field> fields) const {
    host_.Log(level, line, std::move(fields));
  }

  Host& host_;
};

}  // namespace tenure::member

#endif  // TENURE_MEMBER_HOST_H_
