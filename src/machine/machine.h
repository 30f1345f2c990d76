// The deterministic state machine that holds everything Tenure coordinates. It applies entries of
// commands in log order and yields replies and events. Its only clock is the stamp that each entry
// carries. Equal logs give equal states (see StateHash).
#ifndef TENURE_MACHINE_MACHINE_H_
#define TENURE_MACHINE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "machine/history/history_log.h"
#include "machine/limit_rules.h"
#include "machine/meter.h"
#include "tenure/command.h"
#include "tenure/types.h"

namespace tenure::machine {

// The machine's initial state: the payload of the first log entry.
struct Genesis {
  std::uint32_t machine_version = kMachineVersion;
  Revision first_revision = 0;      // the first revision issued is above this value
  std::int64_t grants_from_ns = 0;  // cluster time before which nothing is granted (0: at once)
  Limits limits;
};

// kInvalidArgument, with the reason, if a machine cannot start from this genesis.
absl::Status CheckGenesis(const Genesis& genesis);

// The payload of a log entry that gives the leader's wall clock at the entry's stamp.
struct WallClockReading {
  std::uint32_t machine_version = kHistoryVersion;
  std::int64_t unix_ns = 0;
  std::string leader = {};  // the leader's name, in its first reading only
  Term term = 0;
  std::int64_t stalled_ns = 0;  // the leader has just committed nothing for this long
};

// The first machine version that has KeyRoom.
inline constexpr std::uint32_t kKeyRoomVersion = 4;
// The payload of a log entry that says how many keys fit on the disks of a majority. The machine
// refuses new keys while Machine::key_bytes_due() is that high.
struct KeyRoom {
  std::uint32_t machine_version = kKeyRoomVersion;
  std::uint64_t bytes = 0;  // 0: the disks set no bound; 1: no key fits
};

// From this machine version on, Machine::StateHash() is equal in all releases. It starts anew with
// this version, and leaves out the texts of refusals.
inline constexpr std::uint32_t kComparableHashVersion = 5;

// From this machine version on, the revisions of a Raft term begin at that term times
// kRevisionsPerTerm, or above. So a leap of the term also raises the tokens.
inline constexpr std::uint32_t kTermRevisionVersion = 5;
inline constexpr Revision kRevisionsPerTerm = 4096;

// The result of applying one entry.
struct Applied {
  std::vector<Reply> replies;        // one for each command, in order
  std::vector<SessionEvent> events;  // in order of their revisions
};

// Tells a session that somebody wants one of its locks. A hint is not part of the state: it has no
// revision, and nobody stores or acknowledges it.
struct Hint {
  SessionId session = 0;
  Revision token = 0;  // of the grant, or kEveryGrant
};

// Whether the reply says that its command has queued, or has tried in vain. A full queue and a
// use of another kind refuse a command, which a release may remedy too.
inline bool IsBlocked(const Reply& reply) {
  return reply.code == ReplyCode::kLimit || reply.code == ReplyCode::kConflict ||
         std::holds_alternative<LockQueued>(reply.result) ||
         std::holds_alternative<LockHeld>(reply.result) ||
         std::holds_alternative<AttemptInProgress>(reply.result);
}

class SnapshotEncoder;
struct OwnedRequest;  // locks/deadlocks.h

// Not thread-safe. Apply costs O(commands + sessions due + clean-up allowed), whatever the state's
// size. Only a SetQuota that adds or removes a quota counts all sessions, holds and waits
// again, and so does RaiseVersion() while there are quotas.
class Machine {
 public:
  Machine();
  ~Machine();
  Machine(Machine&&) noexcept;
  Machine& operator=(Machine&&) noexcept;

  // Applies entry 1. Returns an error if the genesis is malformed; the member must then stop.
  absl::Status Start(const Genesis& genesis, std::int64_t stamp_ns);

  // Disaster recovery: starts a new cluster from this state, after the earlier cluster lost its
  // majority, and with it perhaps writes that it had acknowledged. Every session ends in this
  // entry, as after an outage longer than its lease. State that needs no session stays, such as the
  // outcomes of operations. Revisions continue from `genesis.first_revision`, or if that is too
  // low, from far above the last one. If `genesis.grants_from_ns` is above 0, grants pause for that
  // long from now. The pause is longer if this machine's maximum TTL exceeds that of `genesis`. The
  // rest of `genesis` is ignored. `remainder_offset` is the surviving member's number in the
  // earlier cluster. It selects the remainder of the new cluster's revisions: see kStrideVersion.
  absl::StatusOr<Applied> StartRecovered(const Genesis& genesis, std::int64_t stamp_ns,
                                         std::uint64_t remainder_offset = 0);

  // Turns the state of a backup into the state that a restore stores. Removes all sessions, and
  // continues the revisions from `first_revision`. The machine then grants nothing until
  // StartRecovered(). The history gets `reason`, and the time `unix_ns`. The cost grows with the
  // sessions, holds and waits. kDataLoss: the machine was never started.
  absl::Status PrepareRestored(Revision first_revision, std::int64_t unix_ns, std::string reason);
  // True from PrepareRestored() until StartRecovered().
  bool awaits_start() const;

  // Raises the active machine version, so that commands that need `version` are accepted from now
  // on. Does nothing if the active version is already that high.
  void RaiseVersion(std::uint32_t version);

  // Call it for a term's first entry, and after RaiseVersion(): see kTermRevisionVersion.
  void BeginTerm(Term term);

  // Does nothing before kKeyRoomVersion.
  void SetKeyRoom(const KeyRoom& room);
  std::uint64_t key_room_bytes() const;  // of the last KeyRoom
  // The memory of all keys, and the greatest outcome for each key that is attempted or waited for.
  std::uint64_t key_bytes_due() const;
  bool LacksRoomForKeys() const;
  // About the size of a snapshot: of its keys, and of the rest.
  std::uint64_t key_bytes() const;
  std::uint64_t bytes_besides_keys() const;

  // Applies one entry. First sets the time to `stamp_ns`, which must not decrease, and ends every
  // expired session. Then runs other timers by (due, id), hand-overs and clean-up, within one
  // shared budget. Then removes expired keys (see kExpiryLastVersion), and runs the commands. Call
  // it for no-op entries too, because they advance time.
  Applied Apply(std::int64_t stamp_ns, absl::Span<const Command> commands);
  // Apply() in steps, so that no list of commands or replies is needed. Call only Run(), AddHints()
  // and the functions for the history between BeginEntry() and EndEntry(), which returns the
  // entry's events.
  void BeginEntry(std::int64_t stamp_ns);
  Reply Run(const Command& command);
  std::vector<SessionEvent> EndEntry();

  // The history (HistoryLog). Its records get their times from the last SetWallClock(). Call
  // ForgetWallClock() at a new leader's first entry, so that they wait for that leader's clock.
  void SetWallClock(const WallClockReading& reading);
  void ForgetWallClock();
  // Records a change of the cluster that the machine does not see, such as a new member.
  void RecordEvent(HistoryEvent event, std::string reason);
  // The records of the last entry that had any, for the member's log.
  bool HasHistoryNews() const;
  HistoryNews PopHistoryNews();
  // `meter` may be null, and must live while it is set. It is not part of the state.
  void SetMeter(Meter* meter);

  // Answers a read (see IsWrite()) from the current state, except GetStatus. Durations in the reply
  // are relative to `now_ns` or the last stamp, whichever is later.
  Reply Query(const Operation& operation, std::int64_t now_ns = 0) const;

  // The session's unacknowledged events later than `after`. For an ended or unknown session,
  // returns one SessionEndedEvent with revision max(after + 1, revision()).
  std::vector<SessionEvent> EventsAfter(SessionId session, Revision after) const;
  // Adds the holders that stand in the way of an operation whose reply IsBlocked(). Of a shared
  // lock or a semaphore, these are the 64 oldest.
  void AddHints(const Operation& blocked, std::vector<Hint>* hints) const;
  // Adds the grant that `event` announces, if others still wait for its lock.
  void AddHints(const SessionEvent& event, std::vector<Hint>* hints) const;
  // The session's grants that others wait for now. Visits each of its holds and waits, or gives
  // kEveryGrant if it has more than 16,384.
  std::vector<Hint> HintsFor(SessionId session) const;
  // These four let the leader estimate a request's search for a deadlock. The last costs as much
  // as the search, and the others are O(1) for each lock.
  bool WouldRun(
      const OwnedRequest& request) const;  // not after its answer, cancel or session's end
  bool OwnerHasClaims(const OwnedRequest& request) const;  // it holds or waits for a lock
  bool WouldWait(const OwnedRequest& request) const;
  std::size_t SearchSteps(const OwnedRequest& request) const;
  // Whether the session exists and was opened with a different instance key than `key`.
  bool HasAnotherKey(SessionId session, const InstanceKey& key) const;
  // Identifies the client that opened a live or recently ended session. `client` points into the
  // machine, and is valid until the next log entry is applied.
  struct Opener {
    InstanceKey key;
    absl::string_view client;  // empty: the client is not authenticated
  };
  std::optional<Opener> OpenerOf(SessionId session) const;
  // One page of the names that a session waits for or watches, ordered by the commands' sequence
  // numbers. A command that waits for several names appears once for each name.
  struct WaitPage {
    struct Name {
      Sequence sequence = 0;
      std::string name;  // the name that permission rules and quotas match
      bool observes = false;
      bool reads_outcome = false;  // it observes an idempotency key
    };
    std::vector<Name> waits;
    std::optional<Sequence> more_after;  // the next page's `after`; absent on the last page
  };
  // Lists the session's waits with a sequence above `after`. Each hold or wait visited takes one
  // from the work budget `steps`. The page ends when the budget is used up.
  WaitPage WaitsOf(SessionId session, Sequence after, std::uint64_t& steps) const;
  // How many holds and waits the session has. Absent unless it is alive and was opened with `key`.
  std::optional<std::uint64_t> ClaimsOf(SessionId session, const InstanceKey& key) const;

  std::int64_t now_ns() const;  // cluster time: the timestamp of the last entry
  Revision revision() const;
  std::uint64_t session_count() const;
  std::uint64_t lock_count() const;                   // held, waited for, watched or delayed
  std::uint64_t election_count() const;               // led or campaigned for
  std::uint64_t key_count() const;                    // idempotency keys, in any state
  std::uint64_t waiter_count(ObjectKind kind) const;  // in all queues of that kind
  // The keys that are attempted, waited for or were broken. Each needs about 1 KB more.
  std::uint64_t unpacked_key_count() const;
  std::int64_t grants_from_ns() const;
  std::int64_t recovered_unix_ms() const;  // both as in ClusterStatus
  std::int64_t restored_unix_ms() const;
  const Limits& limits() const;
  // The limits that an operator can set, with their use. Empty until the machine is started.
  std::vector<LimitUse> ListLimits() const;
  const std::vector<Quota>& quotas() const;
  std::uint32_t version() const;  // the active machine version; 0: not started

  // The earliest cluster time at which an empty log entry would have an effect; kWaitForever:
  // never. Such an entry ends a session, wait or lock delay, makes an attempt overdue, removes an
  // expired key, continues clean-up, or lets a new cluster grant. The result may be too early,
  // because a renewal does not move the session's timer.
  std::int64_t NextDeadline() const;
  bool HasDeadline() const { return NextDeadline() != kWaitForever; }

  // True while hand-overs or clean-up are left for the next log entry. The leader should then
  // append that entry without waiting for its heartbeat, because a waiter may already be entitled
  // to its grant.
  bool HasBacklog() const;

  // A hash of the whole state, equal on members that applied the same log. O(1), because it is a
  // running hash over stamps, replies, events and timers.
  std::uint64_t StateHash() const;

  // Starts a copy-on-write snapshot of the current state. It copies one pointer for each 32 KiB of
  // history, and nothing else that grows. The machine keeps running.
  // Returns null while an earlier encoder is neither finished nor destroyed.
  std::unique_ptr<SnapshotEncoder> Freeze();
  // Like Freeze(), but leaves out the sessions' secret keys, kept replies and events. So the
  // snapshot is good only for PrepareRestored().
  std::unique_ptr<SnapshotEncoder> FreezeForBackup();

  // Frees the memory of up to `keys` finished keys, because the destructor would need seconds for
  // millions. Returns true when none is left. Afterwards, call only this and the destructor.
  bool Dismantle(std::size_t keys);

  class Impl;  // used only within src/machine

 private:
  friend class SnapshotDecoder;
  std::unique_ptr<Impl> impl_;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_MACHINE_H_
