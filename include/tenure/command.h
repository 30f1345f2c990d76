// The commands, replies and events of the state machine, as plain structs. Handles (src/client)
// make commands, backends carry them, and the state machine (src/machine) answers them. Their
// encoded form is the schema in src/proto.
//
// All durations and moments here are nanoseconds of *cluster time* (docs/architecture.md, Time),
// which is no machine's clock.
#ifndef TENURE_COMMAND_H_
#define TENURE_COMMAND_H_

#include <cstdint>
#include <limits>
#include <string>
#include <variant>
#include <vector>

#include "tenure/reply.h"
#include "tenure/types.h"

namespace tenure {

// The version of the machine's rules that a command needs by default. A leader refuses a command
// that needs a newer version than the one in force.
inline constexpr std::uint32_t kMachineVersion = 1;
// The newest version that this program has. Version 2 gives each permit of a semaphore a seat
// (docs/fencing.md, Semaphores). Version 3 counts whole records for quotas of bytes, and ends waits
// whose rule is gone (docs/changing.md, Machine versions).
inline constexpr std::uint32_t kNewestMachineVersion = 3;

// ---- Commands

// Opens a session. A retry has the same instance key and gets the same session.
struct OpenSession {
  std::int64_t ttl_ns = 0;  // wanted; the reply has what was granted, within the cluster's limits
  std::string label;        // for people: "host:pid"
  // Whose quota the session uses. The leader says it, whatever the sender does. Empty: nobody's.
  std::string client = {};
};
// Renews the lease. Each attempt is a command of its own and is never answered from an earlier one.
// The answer repeats the attempt's number.
struct RenewSession {
  std::uint64_t attempt = 0;
};
// Ends the session. Everything that it holds becomes free in the same entry.
struct CloseSession {};

// Takes a lock or permits of a semaphore, or waits for them. The answer comes at once: LockGranted,
// LockQueued or LockHeld. A wait ends with exactly one event, LockGrantedEvent or WaitEndedEvent,
// unless a CancelWait or the session's end comes first. Waiters are served in the order in which
// they came, in all modes. So a stream of readers cannot starve a writer.
//
// Refused with kConflict:
// - a semaphore with another total, while anybody holds or waits for permits;
// - permits of a lock, or a lock on the name of a semaphore;
// - the exclusive lock for a session and owner that shares it, because it would wait for itself.
//
// `reentrant`: a session and owner that hold the lock exclusively can take it again. The answer is
// LockGranted with the same token and the count in `holds`. The first value and delay stay. Each
// ReleaseLock of the token takes one hold back, and the last one frees the lock. A break or the
// session's end frees all at once. Refused with kInvalid without an owner, and for permits. Refused
// with kConflict if the owner asks to share what it holds exclusively (see Downgrade), or to share
// again behind a waiter that waits for its first share.
//
// `detect_deadlock`: a wait that would complete a cycle of owners is refused with kDeadlock and the
// cycle. Each owner in it waits for a lock that the next one holds, or for which the next one waits
// earlier. An owner is one line of work that continues when it has everything it waits for. A
// semaphore counts only if nobody outside the cycle could free enough permits. The search runs only
// when a wait with this option begins. It misses cycles of more than kCycleMax owners, and those
// that take thousands of steps to find. Refused with kInvalid without an owner.
struct AcquireLock {
  std::string name;
  std::int64_t wait_ns = 0;  // 0: try; kWaitForever: no deadline
  std::string value;         // text for people who inspect the lock
  LockMode mode = LockMode::kExclusive;
  std::uint64_t permits = 0;  // of kPermits only: from 1 to `total`
  std::uint64_t total = 0;
  // How long nobody gets the lock after its holder's session expired or the lock was broken. So the
  // lost holder's last writes can finish. For kExclusive only.
  std::int64_t delay_ns = 0;
  std::string owner;  // tells users of one session apart; may be empty
  bool reentrant = false;
  bool detect_deadlock = false;
};
// What the machine remembers of a request, whichever command it came with. Each wait and each hold
// contains it whole.
struct LockRequest {
  LockRequest() = default;
  explicit LockRequest(const AcquireLock& asked, std::uint32_t priority_asked = 0)
      : value(asked.value),
        owner(asked.owner),
        delay_ns(asked.delay_ns),
        permits(asked.permits),
        mode(asked.mode),
        priority(static_cast<std::uint8_t>(priority_asked)) {}

  std::string value;
  std::string owner;
  std::int64_t delay_ns = 0;
  std::uint64_t permits = 0;
  LockMode mode = LockMode::kExclusive;
  std::uint8_t priority = 0;  // of a Campaign
};
// Takes several locks, all or none. The request enters all their queues at one revision. It is
// granted when it is at the head of each queue and all the locks are free for it. Until then no
// later request passes it in any of them. So requests for the same locks, in any order, cannot
// deadlock. Answered, waited for and cancelled like an AcquireLock. `name` in LockQueued and
// LockHeld is the first lock that is not free.
//
// The token of all the locks is the revision of the grant. Each lock is released, broken or
// downgraded by itself.
//
// Refused with kInvalid: no name, more than Limits::locks_at_once_max, a name twice, or permits.
// Refused with kConflict like an AcquireLock of any of the names.
struct LockInSet {
  std::string name;
  LockMode mode = LockMode::kExclusive;  // or kShared
};
struct AcquireAll {
  std::vector<LockInSet> locks;
  std::int64_t wait_ns = 0;  // 0: try; kWaitForever: no deadline
  std::string value;         // as in AcquireLock, for each lock; so are the rest
  std::string owner;
  bool detect_deadlock = false;
  std::int64_t delay_ns = 0;  // for each exclusive lock; kInvalid if there is none
};
// Turns an exclusive lock into a shared one with the same token: LockGranted, also if it is shared
// already. The waiting readers up to the next writer get it too. kConflict while the owner holds it
// more than once.
struct Downgrade {
  std::string name;
  Revision token = 0;
};
// Ends the wait of this session's AcquireLock, AcquireAll, Campaign, Observe, Begin or
// AwaitOperation with that sequence. The answer is WaitCancelled, or LockGranted or AttemptStarted
// if the grant came first. If the other command has not arrived yet, it will be cancelled when it
// does.
struct CancelWait {
  Sequence acquire = 0;
  // A member sets this for a wait that its rules no longer allow. The command then takes no
  // sequence, and the session gets a WaitEndedEvent. If there is no such wait, nothing happens.
  bool denied = false;
};
// Gives one grant back, or one hold of a reentrant one. It names the grant, so a repeat cannot free
// a later one.
struct ReleaseLock {
  std::string name;
  Revision token = 0;
};

// ---- Elections. They work like locks, but have names of their own. A term is a token.

inline constexpr std::uint32_t kPriorityMax = 255;

// Leads the election, or becomes a candidate. Answered, waited for and cancelled like an
// AcquireLock, with the term as the token. The candidate with the greatest priority is elected
// first, then the one that came first. A priority never deposes a leader.
struct Campaign {
  std::string name;
  std::int64_t wait_ns = kWaitForever;
  std::string value;  // what observers see of the leader, such as its address
  std::uint32_t priority = 0;
};
// Changes the leader's value: Proclaimed, or kNotHeld if the session does not lead with that term.
struct Proclaim {
  std::string name;
  Revision term = 0;
  std::string value;
};
// Ends the term: LockReleased. It names the term, so a late command cannot end a later term.
struct Resign {
  std::string name;
  Revision term = 0;
};
// Ends the term in favour of one candidate, whatever its place in the queue: LockReleased. The
// candidate leads in the same entry. kAbsent if the candidate is gone; then nothing changes.
struct HandOver {
  std::string name;
  Revision term = 0;
  SessionId candidate = 0;
  Sequence campaign = 0;  // the candidate's own; see ElectionDescription
};

// ---- Watching

// Asks for the changes of a lock or an election after the revision `after`. The answer is Observed
// if there are any, or if `after` is 0. Otherwise it is Observing, and exactly one ChangedEvent
// follows, unless a CancelWait or the session's end comes first. To miss nothing, an observer sets
// `after` to the last revision that it got. The last Limits::changes_kept changes are kept; those
// of locks only from when the lock was first observed.
struct Observe {
  ObjectKind kind = ObjectKind::kElection;
  std::string name;
  Revision after = 0;
};

// ---- Idempotent operations. Scope and key name one.

// Begins an attempt at the operation. The answer is one of these:
//   AttemptStarted     The attempt belongs to this session
//   AttemptInProgress  Another session attempts the operation
//   OperationDone      The stored outcome
//   kMismatch          The key was begun with another fingerprint
//
// An attempt ends when it finishes or its session ends. After its deadline another session may take
// it over; until one does, its token can still finish it. With `wait_ns` and AttemptInProgress,
// exactly one event follows, unless a CancelWait or the session's end comes first:
//   AttemptStartedEvent  The session takes over, in the order of the Begins
//   OperationEndedEvent  There is an outcome, which another Begin will return
//   WaitEndedEvent       The wait is over
//
// With `lock`, the session takes the attempt and that lock, exclusively, as one. They share one
// token, and everything that ends one ends the other in the same entry. So no session finishes an
// attempt after it lost the lock. The command waits in the lock's queue, not in the key's. The
// record is examined when the command arrives, and again when the lock is free for it. If there is
// an outcome, another fingerprint or an attempt without that lock by then, the event is
// OperationEndedEvent, and the next waiter gets the lock. Refused with kConflict while the key is
// attempted without that lock.
struct Begin {
  std::string scope;  // may be empty; without NUL
  std::string key;
  std::string fingerprint;                         // of the parameters; compared byte by byte
  std::int64_t deadline_ns = kWaitForever;         // of the attempt, from its start; never 0
  std::int64_t retention_ns = 86'400'000'000'000;  // of the outcome, or of the recovery point that
                                                   // is left when an attempt ends without one
  std::int64_t wait_ns = 0;
  std::string lock;   // empty: none
  std::string value;  // of the lock, as in AcquireLock
};
// Stores how far the attempt has come, for the session that may take over, and restarts its
// deadline: AttemptExtended. kNotHeld if the token is not that of the current attempt. The same
// holds for the commands below.
struct Checkpoint {
  std::string scope;
  std::string key;
  Revision token = 0;
  std::string point;
};
// Sets the attempt's deadline to `deadline_ns` from now: AttemptExtended.
struct Extend {
  std::string scope;
  std::string key;
  Revision token = 0;
  std::int64_t deadline_ns = kWaitForever;
};
enum class Outcome : std::uint8_t {
  kCompleted = 0,  // stored, and the answer to every later Begin
  kFailed = 1,     // stored as a failure that no retry changes
  kAbandoned = 2,  // not stored; the next Begin is a new attempt
};
// Ends the attempt: AttemptFinished.
struct FinishAttempt {
  std::string scope;
  std::string key;
  Revision token = 0;
  Outcome outcome = Outcome::kCompleted;
  std::string response;  // of the first two outcomes
};
// Waits for an outcome and never starts the operation. The answer is OperationDone, kAbsent if
// nobody has begun it, or AttemptInProgress. Then exactly one event follows, OperationEndedEvent or
// WaitEndedEvent, unless a CancelWait or the session's end comes first.
struct AwaitOperation {
  std::string scope;
  std::string key;
  std::int64_t wait_ns = kWaitForever;
};
// Deletes an outcome, or what an attempt without outcome left: OperationForgotten, also if there
// was nothing. kConflict while an attempt is in progress or anybody waits.
struct Forget {
  std::string scope;
  std::string key;
};

// ---- For administrators

// Takes a lock, permits, a term or an attempt from the session that has it with that token:
// LockBroken, or kAbsent if none has. The loser gets a LockLostEvent. Observe and the reads show
// the break, with the label of the session that broke it and the reason. With
// LockDescription::delay as the token, it ends that delay.
struct BreakLock {
  ObjectKind kind = ObjectKind::kLock;
  std::string scope;  // of operations only
  std::string name;
  Revision token = 0;
  std::string reason;
};

// Sets a quota, or removes it if it has no limit: QuotaList. Clients keep what they have. kLimit if
// there are too many.
struct SetQuota {
  Quota quota;
};

// Reads. They are never in the log. The machine answers them after ReadIndex.
struct GetLock {
  std::string name;
};
struct ListLocks {
  std::string after;  // names greater than this, in byte order; empty: from the first
  std::uint32_t limit = 1000;
};
struct GetElection {
  std::string name;
  Revision after = 0;  // changes later than this
};
struct ListElections {
  std::string after;
  std::uint32_t limit = 1000;
};
struct GetOperation {
  std::string scope;
  std::string key;
};
struct ListOperations {
  std::string scope;
  std::string after;  // keys greater than this, in byte order
  std::uint32_t limit = 1000;
};
struct ListSessions {
  SessionId after = 0;
  std::uint32_t limit = 1000;
};
struct ListQuotas {};
// Answered by the member that receives it, also without a leader.
struct GetStatus {};
// Changes the members. The leader answers with its status when the change is done. Safe to repeat.
// Consensus handles these commands, so they are not in the log of the state machine.
enum class MemberAction : std::uint8_t {
  kAdd = 0,       // `name` at `address`, started with a list that has it, becomes a voter
  kRemove = 1,    // `name` is no member any more, and is told so
  kPromote = 2,   // the learner `name` becomes a voter, once it has caught up
  kTransfer = 3,  // leadership goes to `name`, or, if that is empty, to the voter that lags least
  // For the receiving member itself, after a majority lost its data: `name` begins a new cluster
  // with the data that it has (docs/recovering.md, A majority is lost).
  kRecover = 4,
  // For the sending member itself, which is about to stop and forget its state. It becomes a
  // learner once the others hold everything that it does. So no majority needs it.
  kLeave = 5,
  // For the sending member itself, which is about to stop and keeps its state on disk. Answered
  // once the others can elect a leader without it.
  kPause = 6,
};
struct ChangeMembers {
  MemberAction action = MemberAction::kAdd;
  std::string name;
  std::string address;            // of kAdd
  std::string replaced;           // of kAdd: a member to remove in the same change; of kTransfer:
                                  // the leader that hands over. Any other one has done so
  std::vector<std::string> lost;  // of kRecover: voters that never come back with their data
  bool assert_new = false;        // of kRecover: nobody holds a lock any more
};

// One of the above. It is a class of its own, like ReplyResult and EventBody, so that the code to
// copy, move and destroy it is compiled only once.
class Operation
    : public std::variant<OpenSession, RenewSession, CloseSession, AcquireLock, CancelWait,
                          ReleaseLock, Campaign, Proclaim, Resign, HandOver, Observe, Begin,
                          Checkpoint, Extend, FinishAttempt, AwaitOperation, Forget, Downgrade,
                          BreakLock, GetLock, ListLocks, GetElection, ListElections, GetOperation,
                          ListOperations, ListSessions, GetStatus, ChangeMembers, AcquireAll,
                          SetQuota, ListQuotas> {
 public:
  using variant::variant;
  Operation();
  Operation(const Operation&);
  Operation(Operation&&) noexcept;
  Operation& operator=(const Operation&);
  Operation& operator=(Operation&&) noexcept;
  ~Operation();
};

struct Command {
  std::uint32_t machine_version = kMachineVersion;
  SessionId session = 0;  // 0 for OpenSession and reads
  InstanceKey key;        // the opener's; a command with another is refused
  // Numbers the commands that must take effect once: all writes except those that open, renew and
  // close sessions. 0 for all others.
  Sequence sequence = 0;
  // The replies that the client has received: all up to `acknowledged_through`, and those in
  // `acknowledged`, which are above it. The machine forgets them, and never executes their
  // sequences again.
  Sequence acknowledged_through = 0;
  std::vector<Sequence> acknowledged;
  Revision events_seen_through = 0;  // events of this session that the client has
  Operation operation;
};

// True for commands that change the machine and go through the log.
inline bool IsWrite(const Operation& operation) {
  return !std::holds_alternative<GetLock>(operation) &&
         !std::holds_alternative<ListLocks>(operation) &&
         !std::holds_alternative<GetElection>(operation) &&
         !std::holds_alternative<ListElections>(operation) &&
         !std::holds_alternative<GetOperation>(operation) &&
         !std::holds_alternative<ListOperations>(operation) &&
         !std::holds_alternative<ListSessions>(operation) &&
         !std::holds_alternative<ListQuotas>(operation) &&
         !std::holds_alternative<GetStatus>(operation) &&
         !std::holds_alternative<ChangeMembers>(operation);
}
// The machine version that a command needs at least.
inline std::uint32_t VersionFor(const Operation& operation) {
  if (const auto* const cancel = std::get_if<CancelWait>(&operation); cancel && cancel->denied)
    return 3;
  const auto* const open = std::get_if<OpenSession>(&operation);
  const bool quotas =
      std::holds_alternative<SetQuota>(operation) || (open != nullptr && !open->client.empty());
  return quotas ? 2 : kMachineVersion;
}
// True for commands that the receiving member carries out itself, whether it leads or not.
inline bool IsForMember(const Operation& operation) {
  const auto* change = std::get_if<ChangeMembers>(&operation);
  return change != nullptr && change->action == MemberAction::kRecover;
}
// True for commands that keep or free something. They have a reserved share of every queue.
inline bool IsReserved(const Operation& operation) {
  return std::holds_alternative<RenewSession>(operation) ||
         std::holds_alternative<ReleaseLock>(operation) ||
         std::holds_alternative<Downgrade>(operation) ||
         std::holds_alternative<BreakLock>(operation) ||
         std::holds_alternative<Resign>(operation) || std::holds_alternative<HandOver>(operation) ||
         std::holds_alternative<Checkpoint>(operation) ||
         std::holds_alternative<Extend>(operation) ||
         std::holds_alternative<FinishAttempt>(operation) ||
         std::holds_alternative<CloseSession>(operation) ||
         std::holds_alternative<CancelWait>(operation);
}

}  // namespace tenure

#endif  // TENURE_COMMAND_H_
