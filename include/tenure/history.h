// SPDX-License-Identifier: Apache-2.0
// The cluster's history: who lost what, when and why, and who got it next
// (docs/operate/metrics.md). Coordinator::ReadHistory reads it. These are plain values, as
// thread-safe as a std::string.
#ifndef TENURE_HISTORY_H_
#define TENURE_HISTORY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tenure/types.h"

namespace tenure {

// What a record is about. A later release may add values to this enum and to the next.
enum class HistorySubject : std::uint8_t {
  kLock = 0,  // also a shared lock, or permits of a semaphore
  kElection = 1,
  kOperation = 2,  // an attempt at an idempotent operation
  kSession = 3,
  kCluster = 4,
};

enum class HistoryEvent : std::uint8_t {
  // Recorded after a loss or kClosed, and for each new leader of an election. All grants and
  // releases are recorded in work groups, and under HistorySettings::prefixes.
  kGranted = 0,
  kReleased = 1,    // released, resigned or finished by its holder
  kHandedOver = 2,  // resigned in favour of a candidate
  kClosed = 3,      // the holder closed its session while it still held this

  // ---- Losses
  kExpired = 4,          // the cluster got no renewal for the session's TTL
  kLapsed = 5,           // the holder gave its session up, or its restart ended the session
  kBroken = 6,           // by an administrator
  kTakenOver = 7,        // the attempt had passed its deadline
  kEndedByRecovery = 8,  // a recovery or a restore ends all sessions

  kDelayEnded = 9,  // an administrator ended a lock delay

  // ---- Changes of the cluster
  kStarted = 10,    // began without data
  kRecovered = 11,  // recovered, or restored from a backup
  kLeaderElected = 12,
  // Sessions were open, but no leader worked for 2 s or more, or the leader could commit nothing
  // for 5 s. A wall clock that jumps ahead looks the same.
  kStalled = 13,
  kMembersChanged = 14,  // a member joined, left, moved, or returned without its data
  kSettingChanged = 15,  // a limit, a quota, the history's settings, the machine version, or init

  // ---- Reservations. An expiry has no record.
  kReserved = 16,           // the holder has set or ended one; an ordinary record
  kReservationBroken = 17,  // by an administrator
};

// The names that `tenure history` prints, such as "lock" and "taken_over". "unknown" for a value of
// a later release.
const char* HistoryName(HistorySubject subject);
const char* HistoryName(HistoryEvent event);
// True if a holder did not give up its lock, leadership, attempt or session by its own choice.
inline bool IsLoss(HistoryEvent event) {
  return event >= HistoryEvent::kExpired && event <= HistoryEvent::kEndedByRecovery;
}

struct HistoryRecord {
  std::uint64_t number = 0;  // rises by one with each record, in the order in which things happened
  // By the wall clock of the member that led then. It can fall from one record to the next, if
  // that clock was set back or the members' clocks differ.
  std::int64_t time_unix_ms = 0;
  HistorySubject subject = HistorySubject::kLock;
  HistoryEvent event = HistoryEvent::kGranted;
  // Of the lock or election, or "scope/key" of the operation. Empty for a session or the cluster.
  std::string name = {};
  SessionId session = 0;     // the holder's session; 0: none
  std::string label = {};    // the label of `session`, by default "host:pid"
  Revision token = 0;        // of the grant that began or ended; 0: none
  std::int64_t held_ns = 0;  // if the grant ended here: its length, in cluster time
  std::string reason = {};   // a sentence for people; its wording may change

  friend bool operator==(const HistoryRecord&, const HistoryRecord&) = default;
};

struct HistorySettings {
  // Every grant and release is recorded for names that begin with one of these. The empty prefix
  // covers all names, and "billing/" also covers the operations of the scope "billing". At most 64
  // prefixes.
  std::vector<std::string> prefixes = {};
  // The memory for the history in each member, from 256 KiB to 1 GiB. Half of it is for *ordinary*
  // records, so they never displace a loss: grants and releases that involve no loss, and lost
  // sessions that held nothing. 0 erases the history and records nothing. A record has about 100
  // bytes.
  //
  // If a session loses more than 1,000 locks, the rest count as ordinary records. If more than
  // 16,384 lost locks still have no next holder, the history can miss the next grant of the oldest.
  std::uint64_t bytes_max = 16 << 20;

  friend bool operator==(const HistorySettings&, const HistorySettings&) = default;
};

// Changes some settings of the history, and leaves the others as they are.
struct HistoryChange {
  std::vector<std::string> record = {};          // prefixes to add
  std::vector<std::string> stop_recording = {};  // prefixes to remove, before those are added
  std::optional<std::uint64_t> bytes_max = {};
};

// Selects records. A record must meet all conditions.
struct HistoryQuery {
  // A client needs the role `observe` for this name. Empty: all records, also those without a name.
  // The names of a work group begin with "groups/NAME:".
  std::string name = {};
  bool by_prefix = false;     // `name` is the beginning of the names, and not a whole name
  std::string contains = {};  // the record's name or label contains this text
  std::int64_t since_unix_ms = 0;
  std::int64_t until_unix_ms = 0;  // inclusive; 0: no limit
  bool newest_first = false;
  // Only records that follow the one with this number, in the chosen order. 0: from the first.
  std::uint64_t after = 0;
  std::uint32_t limit = 1000;  // the most records in one page, from 1 to 1,000
  // Only records for which IsLoss() is true, without ordinary ones (see HistorySettings). Quick.
  bool only_losses = false;
};

// The oldest records, which the history has dropped to stay within its size.
struct DroppedHistory {
  std::uint64_t records = 0;
  std::int64_t through_unix_ms = 0;  // the latest time of those records

  friend bool operator==(const DroppedHistory&, const DroppedHistory&) = default;
};

struct HistoryPage {
  std::vector<HistoryRecord> records;
  // HistoryQuery::after for the next page. 0: this was the last page. A member searches only about
  // 512 KiB for one page, so a page can be empty although more follow.
  std::uint64_t next = 0;
  DroppedHistory dropped;           // losses, the grants after them, and changes of the cluster
  DroppedHistory dropped_ordinary;  // ordinary records: see HistorySettings
  HistorySettings settings;         // with only those prefixes that concern the query's name
};

}  // namespace tenure

#endif  // TENURE_HISTORY_H_
