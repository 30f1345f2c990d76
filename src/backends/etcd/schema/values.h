// The values that Tenure stores in etcd. key_space.h has their keys, and fields.h their encoding.
// Times from a wall clock are only shown to people. Nothing is decided by them.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_VALUES_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_VALUES_H_

#include <compare>
#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "backends/etcd/schema/api.h"
#include "tenure/reply.h"
#include "tenure/types.h"

namespace tenure::etcd {

// The format of the keys and values. A client refuses a prefix with another one.
inline constexpr std::uint32_t kFormat = 1;

// What etcd knows about the key of a value. It is not part of the encoded value.
struct Stored {
  EtcdRevision created = 0;
  EtcdRevision modified = 0;
  LeaseId lease = 0;
};

struct Meta : Stored {
  std::uint32_t format = 0;  // 0: no session was opened under this prefix yet
  Revision base = 0;         // is added to etcd's revisions, to make tokens and session ids
};

// Identifies a lock, an election, an operation or a shared value.
struct Name {
  ObjectKind kind = ObjectKind::kLock;
  std::string name;        // of an operation: its key
  std::string scope = {};  // for kOperation only

  friend bool operator==(const Name&, const Name&) = default;
  friend bool operator<(const Name& a, const Name& b) {
    return std::tie(a.kind, a.scope, a.name) < std::tie(b.kind, b.scope, b.name);
  }
};

// Identifies the claims of one request.
struct ClaimId {
  std::string instance;  // the hash of the session's InstanceKey
  Sequence sequence = 0;
  // Stands for the request in the keys of its claims. A session uses its slots again, because each
  // read of a range also visits all keys that were deleted there since the last compaction
  // (treeIndex in mvcc/index.go).
  std::uint64_t slot = 0;

  friend bool operator==(const ClaimId&, const ClaimId&) = default;
  // Sorts by what the keys show, so the sequence does not count.
  friend bool operator<(const ClaimId& a, const ClaimId& b) {
    return std::tie(a.slot, a.instance) < std::tie(b.slot, b.instance);
  }
};

// A session's key has this value, after its floor (FloorBytes).
struct SessionInfo {
  std::string label;
  std::int64_t ttl_s = 0;
};

// The priority that HandOver gives its candidate: above that of any Campaign.
inline constexpr std::uint32_t kSuccessorPriority = 256;

// One request's place at one name: as a waiter, as chosen, or as a holder.
struct Claim : Stored {
  ClaimId id;
  SessionId session = 0;
  std::string label;  // of the session
  std::string owner;
  std::string value;
  LockMode mode = LockMode::kExclusive;
  std::uint64_t permits = 0;
  std::uint64_t total = 0;
  std::uint32_t priority = 0;
  std::int64_t delay_ns = 0;
  std::uint32_t part = 0;   // the index of this name in a set
  std::uint32_t parts = 0;  // the number of names in the set
  std::int64_t since_unix_ms = 0;

  // Of a holder:
  Revision fence = 0;  // 0: its own token
  std::vector<SeatRange> seats;
  std::uint64_t more_holds = 0;  // of a reentrant lock, beyond the first
  std::uint64_t proclaims = 0;

  // Of an attempt. With a lock, both holder keys have the same value.
  Name operation;    // its `name` is empty if this is no attempt
  std::string lock;  // empty: none
  std::int64_t attempt_ns = 0;
  std::int64_t ends_unix_ms = 0;  // 0: no deadline
  bool overdue = false;           // another session may take over

  // When it became a waiter, if it was chosen since. 0: when its key was created.
  EtcdRevision queued = 0;
};

// A lock's delay. The grant writes it without a lease. Once the holder is lost, it gets a lease of
// the delay's length.
struct Delay : Stored {
  std::int64_t delay_ns = 0;
  std::int64_t ends_unix_ms = 0;  // once it has a lease
};

// The last break at a name.
struct LastBreak : Stored {
  Revision token = 0;
  SessionId session = 0;
  std::string label;
  std::string by;
  std::int64_t at_unix_ms = 0;
};

// Tells a session that another has ended one of its holds.
struct Notice : Stored {
  Name name;
  Claim hold;
  Revision token = 0;
  std::string by;
  bool broken = false;  // false: an overdue attempt was taken over
};

// What is known about an operation.
struct Record : Stored {
  std::string fingerprint;
  std::uint64_t attempts = 0;
  std::string point;
  bool done = false;
  bool failed = false;
  std::string response;
  std::int64_t retention_s = 0;
  std::int64_t expires_s = 0;  // by the retention clock
  // The last attempt was over when `expires_s` was set. If not, the retention is yet to begin.
  bool settled = false;
  std::string finished_by;
  std::int64_t finished_unix_ms = 0;
};

// A shared value. Its revision is that of its key's last modification.
struct Value : Stored {
  std::string bytes;
  SessionId writer = 0;
  std::string label;  // of the writer's session
};

// The retention clock: it read `time_s` when its lease had `remaining_s` left.
struct ClockState : Stored {
  LeaseId clock_lease = 0;
  std::int64_t time_s = 0;
  std::int64_t remaining_s = 0;
  std::uint64_t term = 0;  // etcd's Raft term at that reading
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_VALUES_H_
