// The messages of etcd's v3 API, with the fields that Tenure uses
// (https://etcd.io/docs/v3.4/dev-guide/api_reference_v3/). fields.h has their numbers.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_API_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_API_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace tenure::etcd {

// A revision as etcd counts it. A Tenure Revision is this plus the base (Meta::base).
using EtcdRevision = std::int64_t;
using LeaseId = std::int64_t;  // 0: none

// The most compares, and the most operations of a branch, in one Txn: the default of etcd's
// --max-txn-ops. A nested Txn has only what its parent leaves (checkTxnRequest in v3rpc/key.go).
inline constexpr std::size_t kTxnOpsMax = 128;

struct Header {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  EtcdRevision revision = 0;
  std::uint64_t raft_term = 0;
};
struct KeyValue {
  std::string key;
  EtcdRevision create_revision = 0;
  EtcdRevision mod_revision = 0;
  std::int64_t version = 0;
  std::string value;
  LeaseId lease = 0;
};
// The keys from `key` up to, but without, `end`. Only `key` if `end` is empty.
struct KeyRange {
  std::string key;
  std::string end = {};
};

// ---- Transactions

struct Range {
  enum class SortTarget : std::uint8_t { kKey = 0, kCreate = 2 };

  KeyRange keys;
  std::int64_t limit = 0;     // 0: none
  EtcdRevision revision = 0;  // 0: the newest
  // etcd documents only KeyValue::key for such a read. For example, 3.7 leaves the lease out
  // (https://github.com/etcd-io/etcd/issues/22209).
  bool keys_only = false;
  EtcdRevision min_mod_revision = 0;
  // Set both. Without an order, etcd applies the limit before it sorts (Range in
  // etcdserver/apply.go).
  bool ascending = false;
  SortTarget sort_target = SortTarget::kKey;
};
struct Put {
  std::string key;
  std::string value;
  LeaseId lease = 0;
  bool ignore_value = false;
  bool ignore_lease = false;
};
struct Delete {
  KeyRange keys;
};
// Holds if it holds for each of the keys. If there is none, all numbers count as 0, and a compare
// of the value fails (applyCompare in etcdserver/apply.go).
struct Compare {
  enum class Result : std::uint8_t { kEqual = 0, kGreater = 1, kLess = 2 };
  enum class Target : std::uint8_t { kCreate = 1, kMod = 2, kValue = 3, kLease = 4 };

  KeyRange keys;
  Target target = Target::kCreate;
  Result result = Result::kEqual;
  // At most the field of `target` is set. They are a oneof, in which an absent number counts as 0.
  EtcdRevision create_revision = 0;
  EtcdRevision mod_revision = 0;
  std::string value = {};
  LeaseId lease = 0;
};
struct Op;
struct Txn {
  std::vector<Compare> compare;
  std::vector<Op> success;
  std::vector<Op> failure;
};
struct Op {
  std::variant<Range, Put, Delete, Txn> request;
};

struct RangeResponse {
  std::vector<KeyValue> kvs;
  bool more = false;
};
struct OpResponse {
  RangeResponse range;  // empty for other operations
};
struct TxnResponse {
  Header header;
  bool succeeded = false;
  std::vector<OpResponse> responses;  // one for each operation of the branch that ran
};

// ---- Leases

struct LeaseGrant {
  std::int64_t ttl_s = 0;
};
// The request of LeaseRevoke, LeaseKeepAlive and LeaseTimeToLive.
struct LeaseRequest {
  LeaseId id = 0;
  bool keys = false;  // for LeaseTimeToLive: list the keys
};
// The response to each request for a lease.
struct LeaseResponse {
  Header header;
  LeaseId id = 0;
  std::int64_t ttl_s = 0;  // 0 from a keep-alive, and -1 from LeaseTimeToLive: no such lease
  std::vector<std::string> keys;
  std::int64_t granted_ttl_s = 0;  // from LeaseTimeToLive
};

// ---- Watches

struct WatchCreate {
  KeyRange keys;
  EtcdRevision start_revision = 0;  // 0: after the member's current revision
  std::int64_t watch_id = 0;
};
struct WatchCancel {
  std::int64_t watch_id = 0;
};
struct WatchRequest {
  std::variant<WatchCreate, WatchCancel> request;
};
struct Event {
  bool deleted = false;
  KeyValue kv;  // of a deleted key: only the key, and the deletion's revision as `mod_revision`
};
struct WatchResponse {
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  EtcdRevision compact_revision = 0;
  std::string cancel_reason;
  std::vector<Event> events;  // whole revisions, in their order
};

// ---- Users and members

struct Authenticate {
  std::string name;
  std::string password;
};
struct AuthenticateResponse {
  std::string token;
};
struct EtcdMember {
  std::uint64_t id = 0;
  std::string name;
  std::vector<std::string> client_urls;
  bool is_learner = false;
};
struct MemberListResponse {
  std::vector<EtcdMember> members;
};
struct StatusResponse {
  Header header;
  std::string version;
  std::uint64_t leader = 0;
  std::uint64_t raft_index = 0;
  std::uint64_t raft_applied_index = 0;
  std::vector<std::string> errors;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_API_H_
