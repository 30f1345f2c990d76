// The table of sessions, with their leases and unacknowledged events.
#ifndef TENURE_MACHINE_SESSIONS_H_
#define TENURE_MACHINE_SESSIONS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "machine/core.h"
#include "machine/sequence_window.h"
#include "machine/timers.h"
#include "tenure/command.h"

namespace tenure::machine {

struct Lock;
struct Session;

// One command's claim on one lock. The claim is a wait while `token` is 0, and a hold once it has a
// token.
struct Claim : LockRequest {
  std::uint32_t part = 0;  // the lock's index in an AcquireAll
  Session* session = nullptr;
  Lock* lock = nullptr;
  Sequence acquire = 0;  // the command's sequence number
  Revision token = 0;
  std::int64_t granted_ns = 0;
};
// Orders claims by the command's sequence, then by part.
struct ClaimOrder {
  using is_transparent = void;
  struct Key {
    Sequence acquire;
    std::uint32_t part = 0;
  };
  static Key Of(const Claim* claim) { return {claim->acquire, claim->part}; }
  static Key Of(Key key) { return key; }
  template <typename A, typename B>
  bool operator()(const A& one, const B& other) const {
    const Key a = Of(one), b = Of(other);
    return a.acquire != b.acquire ? a.acquire < b.acquire : a.part < b.part;
  }
};

// For the history: why a session was lost, where its SessionEnd does not say so.
enum class SessionLoss : std::uint8_t { kNone = 0, kLapsed = 1, kRecovery = 2 };

// A session without its claims and events. Snapshots copy this part. An ended session is *dead*.
// Once clean-up has removed its claims and events, it is also *buried*. A buried session is kept
// for a while, because its replies may answer a late retry.
struct SessionState {
  SessionId id = 0;
  InstanceKey key;
  std::int64_t ttl_ns = 0;
  std::int64_t due_ns = 0;
  std::int64_t timer_ns = 0;  // when the timer fires; before due_ns after a renewal
  std::string label;
  std::string client;  // the client whose quota the session uses; empty: none
  bool dead = false;
  bool buried = false;
  SessionEnd end = SessionEnd::kExpired;  // if dead: the reason
  SessionLoss loss = SessionLoss::kNone;
  Revision ended = 0;  // if dead: the revision at which it ended
  std::uint32_t epoch = 0;

  SequenceWindow window;
};

// An event that its session has not acknowledged yet.
struct KeptEvent {
  SessionEvent event;
  std::uint32_t epoch = 0;
};

struct Session : SessionState {
  absl::btree_map<Revision, KeptEvent> events;
  absl::btree_set<Claim*, ClaimOrder> claims;
  // How many of `claims` each named owner has. Never iterated.
  absl::flat_hash_map<std::string, std::uint64_t> claims_by_owner;
  std::uint64_t waits = 0;          // how many of `claims` are waits
  std::uint64_t changes_bytes = 0;  // the sum of ChangeBytes() over `events`
};

// The size of a ChangedEvent's name, label and value; 0 for other events.
std::uint64_t ChangeBytes(const SessionEvent& event);

class Sessions {
 public:
  explicit Sessions(Core* core) : core_(core) {}

  // Also finds dead and buried sessions. Null if there is none.
  Session* Find(SessionId id) const;
  std::uint64_t live_count() const { return by_key_.size(); }
  // The sessions that count towards Limits::sessions_max: also ended ones, until their clean-up.
  std::uint64_t counted() const { return live_count() + dead_.size(); }
  // The longest TTL of a live session; 0: there is none. Linear in the number of sessions.
  std::int64_t LongestTtlNs() const;

  void Open(const Command& command, const OpenSession& open, Reply& reply);
  // Restarts the session's lease. `session` must be alive, and the caller must have called
  // Core::Touch() on it.
  void Renew(Session& session, const RenewSession& renew, Reply& reply);
  void AcknowledgeEvents(Session& session, Revision through);
  // Adds the event to the current log entry's output, and keeps it until the client acknowledges
  // it. The event's revision must be new.
  void Notify(Session& session, SessionEvent event);

  // Marks the session dead, in O(log n). Clean-up removes its claims and events later.
  void End(Session& session, SessionEnd reason, SessionLoss loss = SessionLoss::kNone);
  // Ends all sessions whose lease has expired, in (due, id) order.
  void EndDue();
  // When the next session timer is due; kWaitForever: no live session is left.
  std::int64_t next_due_ns() const { return timers_.next_due_ns(); }
  // Ends all sessions, in id order. For disaster recovery.
  void EndAll();
  // Drops every session's kept replies, so that late retries cannot get them. For disaster
  // recovery.
  void ForgetReplies();
  // Deletes all sessions, which must be buried. For a restore.
  void EraseAll();
  // The session that ended first among those not yet buried. Null if there is none.
  Session* FirstDead() const { return dead_.empty() ? nullptr : dead_.begin()->second; }
  // Marks FirstDead() as fully cleaned up; it must have no claims or events left. Deletes the
  // oldest buried sessions if too many are kept.
  void BuryFirstDead();

  std::vector<SessionEvent> EventsAfter(SessionId id, Revision after) const;
  void List(const ListSessions& list, Reply& reply) const;

  // The first session with an id above `after`, alive or not. Null if there is none.
  Session* NextAfter(SessionId after) const;
  // These restore sessions and events from a snapshot, in any order. They return null or false for
  // a duplicate. Call FinishRestore() last.
  Session* Restore(SessionState state);
  bool RestoreEvent(Session& session, SessionEvent event);
  bool FinishRestore();

 private:
  void SetTimer(Session& session);

  Core* core_;
  absl::btree_map<SessionId, std::unique_ptr<Session>> by_id_;
  mutable Session* last_found_ = nullptr;  // Find()'s cache: a session's commands come in bursts
  absl::flat_hash_map<InstanceKey, Session*> by_key_;  // live sessions; never iterated
  // One expiry timer for each live session. A renewal changes only the session's due_ns, not its
  // timer. If a timer therefore fires early, EndDue() sets it again.
  Timers<Session*> timers_;
  std::map<Revision, Session*> dead_;    // ended but not cleaned up, by the revision of their end
  std::map<Revision, Session*> buried_;  // ended and cleaned up, ordered like `dead_`
  std::size_t buried_replies_ = 0;
};

}  // namespace tenure::machine

#endif  // TENURE_MACHINE_SESSIONS_H_
