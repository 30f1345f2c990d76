// The interface of the invariants. Each invariant is one file in invariants/. It is called for each
// step of a Raft core, each message, each write, each applied entry, and each answer to a client.
#ifndef TENURE_TESTS_SIM_INVARIANT_H_
#define TENURE_TESTS_SIM_INVARIANT_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "machine/machine.h"
#include "raft/core.h"
#include "tenure/command.h"
#include "tenure/mutex.h"
#include "tenure/raft_types.h"
#include "tenure/storage.h"
#include "tenure/transport.h"
#include "tests/sim/facts.h"

namespace tenure::sim {

struct Scene;

// The member that causes an event.
struct Actor {
  IncarnationFacts* facts = nullptr;  // the member's facts, as they were before the event
  Instant now;                        // the time on the member's own clocks
};

// A client's guard of a plain exclusive lock. Share describes all other grants.
struct Hold {
  std::uint64_t id = 0;
  int client = 0;
  std::string lock;
  Revision token = 0;
  SessionId session = 0;
  LockGuard guard;  // empty after the release
};

// Names of the objects other than plain exclusive locks. Simulated administrators break only the
// lock and the election named kBreakable.
inline constexpr char kSharedPrefix[] = "shared-";
inline constexpr int kSharedCount = 4;
// Shared locks whose calls and answers are all recorded for the linearizability check.
inline constexpr char kJournaledPrefix[] = "shared-journaled-";
inline constexpr int kJournaledCount = 2;
// The shared lock that some attempts at idempotent operations also take, exclusively.
inline constexpr char kSharedWithAttempts[] = "shared-3";
// The locks that clients reserve.
inline constexpr char kSeatPrefix[] = "shared-seat-";
inline constexpr int kSeatCount = 3;
inline constexpr char kSemaphore[] = "permits";
inline constexpr std::uint64_t kPermits = 4;  // the highest total
inline constexpr char kBreakable[] = "breakable";

// A grant other than that of a plain Mutex: a SharedMutex in either mode, permits, a leadership, or
// the lock of an attempt.
struct Share {
  std::string name;  // an election's name has a prefix, to keep it apart from lock names
  Revision token = 0;
  Revision fence = 0;
  bool shared = false;
  std::uint64_t permits = 0;  // 0: not a semaphore
  std::uint64_t total = 0;    // that its holder has named
  // An administrator may break the grant, and the holder may learn of that late.
  bool breakable = false;
  std::uint64_t id = 0;  // equal for all locks of one set
  int client = 0;
  SessionId session = 0;
  std::function<bool()> valid = nullptr;
};

class Invariant {
 public:
  Invariant(Scene& scene, absl::string_view name) : scene_(scene), name_(name) {}
  virtual ~Invariant() = default;
  Invariant(const Invariant&) = delete;
  Invariant& operator=(const Invariant&) = delete;

  // A process starts with the data from its storage. `actor.facts` still describe the incarnation's
  // previous process, if there was one.
  virtual void OnRecovered(const Actor&, const Recovered&) {}
  virtual void OnStep(const Actor&, const ClusterId&, const raft::Core&, const raft::Output&) {}
  // A batch is handed to the disk.
  virtual void OnWrite(const Actor&, const raft::WriteBatch&) {}
  virtual void OnSend(const Actor&, const Envelope&) {}
  // A log entry that a member has applied, and its results. `first` is true if no other member has
  // applied this entry before.
  struct AppliedEntry {
    const ClusterId& cluster;
    const raft::Entry& entry;
    absl::Span<const Command> commands;
    const machine::Applied& applied;
    const machine::Machine& machine;
    bool first;
  };
  virtual void OnApplied(const Actor&, const AppliedEntry&) {}

  // A member has put the reply to a command on its shortcut.
  virtual void OnPassedOn(const std::string& /*member*/, SessionId, Sequence) {}
  // A client that has a member got the state machine's reply to a command, or an event.
  virtual void OnReply(SessionId, Sequence) {}
  virtual void OnEvent(const SessionEvent&) {}
  // A client got a new guard. `holds` has all guards that are not released yet.
  virtual void OnGranted(const Hold&, absl::Span<const Hold* const> /*holds*/) {}
  // A client got a new Share. `shares` has all current ones.
  virtual void OnShared(const Share&, absl::Span<const Share* const> /*shares*/) {}
  // A holder with a valid guard writes to the resource that the lock protects.
  virtual void OnGuardedWrite(const Hold&) {}
  // An attempt at an operation began at recovery point `point`. The client called Begin at `asked`.
  virtual void OnAttempt(const std::string& /*key*/, Revision /*token*/,
                         const std::string& /*point*/, absl::Duration /*asked*/) {}
  // The cluster acknowledged a Checkpoint of the attempt.
  virtual void OnCheckpoint(const std::string& /*key*/, Revision /*token*/,
                            const std::string& /*point*/) {}
  // A client learned that the attempt with `token` stored the operation's outcome: from the answer
  // to its Complete or Fail, or to a Begin. It made that call at `asked`.
  virtual void OnOutcome(const std::string& /*key*/, Revision /*token*/, absl::Duration /*asked*/) {
  }
  // A client learns that its session has ended, `left` before the client's own deadline.
  virtual void OnLost(SessionId, absl::Duration /*left*/) {}
  // A client's session has expired, for whatever reason.
  virtual void OnExpired(SessionId, absl::Duration /*ttl*/) {}
  // From now on, the expiry of a session with at least `safe_ttl` is a violation. An infinite
  // `safe_ttl` turns that check off.
  virtual void OnPromise(absl::Duration /*safe_ttl*/) {}
  // A foreign cluster (see Stranger) applied a command.
  virtual void OnAppliedByStranger(const Command&) {}
  // A machine at `revision` answered a read. `committed` was the highest committed revision when
  // the client sent the read.
  virtual void OnRead(Revision /*committed*/, Revision /*revision*/) {}

 protected:
  void Fail(absl::string_view what) const;

  Scene& scene_;

 private:
  const std::string name_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_INVARIANT_H_
