// The field numbers of etcd's messages (api/etcdserverpb/rpc.proto and api/mvccpb/kv.proto in
// etcd), and of the values that Tenure stores there. src/codec/fields.h has the rules for these
// lists.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_FIELDS_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_FIELDS_H_

#include <vector>

#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/values.h"
#include "codec/fields.h"

namespace tenure::codec {

// A field whose number is not its position in the list.
template <typename T>
struct Numbered {
  Numbered(int field_number, T& field) : number(field_number), value(field) {}
  void Write(auto& out, int /*position*/) const { out.Write(number, value); }
  void Clear() { value = {}; }
  void Read(auto& in, int /*position*/) { in.Read(number, value); }
  int number;
  T& value;
};

// Ranges of seats, as one list of numbers: first, count, first, count.
template <typename T>
struct SeatPairs {
  explicit SeatPairs(T& field) : value(field) {}
  void Write(auto& out, int number) const {
    std::vector<std::uint64_t> numbers;
    for (const SeatRange& seats : value) numbers.insert(numbers.end(), {seats.first, seats.count});
    out.Write(number, numbers);
  }
  void Clear() { value.clear(); }
  void Read(auto& in, int number) {
    std::vector<std::uint64_t> numbers;
    in.Read(number, numbers);
    for (std::size_t i = 1; i < numbers.size(); i += 2)
      value.push_back({numbers[i - 1], numbers[i]});
  }
  T& value;
};

}  // namespace tenure::codec

namespace tenure {

// ---- etcd's messages

TENURE_FIELDS(etcd::Header, 0, r.cluster_id, r.member_id, r.revision, r.raft_term);
TENURE_FIELDS(etcd::KeyValue, 0, r.key, r.create_revision, r.mod_revision, r.version, r.value,
              r.lease);
TENURE_FIELDS(etcd::Range, 1, r.keys.key, r.keys.end, r.limit, r.revision, r.ascending,
              r.sort_target, Numbered(8, r.keys_only), Numbered(10, r.min_mod_revision));
TENURE_FIELDS(etcd::Put, 2, r.key, r.value, r.lease, Reserved(), r.ignore_value, r.ignore_lease);
TENURE_FIELDS(etcd::Delete, 3, r.keys.key, r.keys.end);
TENURE_FIELDS(etcd::Compare, 0, r.result, r.target, r.keys.key, Reserved(), r.create_revision,
              r.mod_revision, r.value, r.lease, Numbered(64, r.keys.end));
TENURE_FIELDS(etcd::Txn, 4, r.compare, r.success, r.failure);
TENURE_FIELDS(etcd::Op, 0, r.request);
TENURE_FIELDS(etcd::RangeResponse, 0, Reserved(), r.kvs, r.more);
TENURE_FIELDS(etcd::OpResponse, 0, r.range);
TENURE_FIELDS(etcd::TxnResponse, 0, r.header, r.succeeded, r.responses);
TENURE_FIELDS(etcd::LeaseGrant, 0, r.ttl_s);
TENURE_FIELDS(etcd::LeaseRequest, 0, r.id, r.keys);
TENURE_FIELDS(etcd::LeaseResponse, 0, r.header, r.id, r.ttl_s, r.granted_ttl_s, r.keys);
TENURE_FIELDS(etcd::WatchCreate, 1, r.keys.key, r.keys.end, r.start_revision,
              Numbered(7, r.watch_id));
TENURE_FIELDS(etcd::WatchCancel, 2, r.watch_id);
TENURE_FIELDS(etcd::WatchRequest, 0, r.request);
TENURE_FIELDS(etcd::Event, 0, r.deleted, r.kv);
TENURE_FIELDS(etcd::WatchResponse, 0, Reserved(), r.watch_id, r.created, r.canceled,
              r.compact_revision, r.cancel_reason, Numbered(11, r.events));
TENURE_FIELDS(etcd::Authenticate, 0, r.name, r.password);
TENURE_FIELDS(etcd::AuthenticateResponse, 0, Reserved(), r.token);
TENURE_FIELDS(etcd::EtcdMember, 0, r.id, r.name, Reserved(), r.client_urls, r.is_learner);
TENURE_FIELDS(etcd::MemberListResponse, 0, Reserved(), r.members);
TENURE_FIELDS(etcd::StatusResponse, 0, r.header, r.version, Reserved(), r.leader, r.raft_index,
              Reserved(), r.raft_applied_index, r.errors);

// ---- Tenure's values

TENURE_FIELDS(etcd::Meta, 0, r.format, r.base);
TENURE_FIELDS(etcd::Name, 0, r.kind, r.name, r.scope);
TENURE_FIELDS(etcd::SessionInfo, 0, r.label, r.ttl_s);
TENURE_FIELDS(etcd::Claim, 0, r.id.instance, r.id.sequence, r.session, r.label, r.owner, r.value,
              ClosedEnum(r.mode, LockMode::kPermits), r.permits, r.total, r.priority, r.delay_ns,
              r.part, r.parts, r.since_unix_ms, r.fence, SeatPairs(r.seats), r.more_holds,
              r.proclaims, r.operation, r.lock, r.attempt_ns, r.ends_unix_ms, r.overdue, r.id.slot,
              r.queued);
TENURE_FIELDS(etcd::Delay, 0, r.delay_ns, r.ends_unix_ms);
TENURE_FIELDS(etcd::LastBreak, 0, r.token, r.session, r.label, r.by, r.at_unix_ms);
TENURE_FIELDS(etcd::Notice, 0, r.name, r.hold, r.token, r.by, r.broken);
TENURE_FIELDS(etcd::Record, 0, r.fingerprint, r.attempts, r.point, r.done, r.failed, r.response,
              r.retention_s, r.expires_s, r.settled, r.finished_by, r.finished_unix_ms);
TENURE_FIELDS(etcd::Value, 0, r.bytes, r.writer, r.label);
TENURE_FIELDS(etcd::ClockState, 0, r.clock_lease, r.time_s, r.remaining_s, r.term);

}  // namespace tenure

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_FIELDS_H_
