// Short names for the parts of a Txn.
#ifndef TENURE_BACKENDS_ETCD_SCHEMA_TXN_H_
#define TENURE_BACKENDS_ETCD_SCHEMA_TXN_H_

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "backends/etcd/schema/api.h"

namespace tenure::etcd {

// The keys that begin with `prefix`, which has a byte below 0xff.
inline KeyRange Under(const std::string& prefix) {
  std::string end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  ++end.back();
  return {prefix, std::move(end)};
}

// ---- Compares

inline Compare CreatedAt(std::string key, EtcdRevision revision) {
  return {.keys = {std::move(key)}, .create_revision = revision};
}
inline Compare Absent(std::string key) { return CreatedAt(std::move(key), 0); }
inline Compare Exists(std::string key) {
  return {.keys = {std::move(key)}, .result = Compare::Result::kGreater};
}
// With revision 0: the key is absent.
inline Compare ModifiedAt(std::string key, EtcdRevision revision) {
  return {.keys = {std::move(key)}, .target = Compare::Target::kMod, .mod_revision = revision};
}
// These two ignore deletions. With revision 0, they say that the range is empty.
inline Compare NoneModifiedAfter(KeyRange keys, EtcdRevision revision) {
  return {std::move(keys), Compare::Target::kMod, Compare::Result::kLess, 0, revision + 1};
}
inline Compare NoneCreatedAfter(KeyRange keys, EtcdRevision revision) {
  return {std::move(keys), Compare::Target::kCreate, Compare::Result::kLess, revision + 1};
}
inline Compare OnLease(std::string key, LeaseId lease) {
  return {.keys = {std::move(key)}, .target = Compare::Target::kLease, .lease = lease};
}
inline Compare ValueBelow(std::string key, std::string value) {
  return {{std::move(key)}, Compare::Target::kValue, Compare::Result::kLess, 0, 0,
          std::move(value)};
}

// ---- Operations

inline Op Read(KeyRange keys, EtcdRevision revision = 0) {
  return {Range{.keys = std::move(keys), .revision = revision}};
}
// Use only KeyValue::key of the result.
inline Op ReadKeys(KeyRange keys) { return {Range{.keys = std::move(keys), .keys_only = true}}; }
inline Op Write(std::string key, std::string value, LeaseId lease = 0) {
  return {Put{std::move(key), std::move(value), lease}};
}
// Changes the value of a key that exists, and keeps its lease.
inline Op Rewrite(std::string key, std::string value) {
  return {Put{.key = std::move(key), .value = std::move(value), .ignore_lease = true}};
}
inline Op Erase(std::string key) { return {Delete{{std::move(key)}}}; }
// Runs `op` only if `condition` holds, whatever the rest of the Txn does.
inline Op If(Compare condition, Op op) {
  return {Txn{{std::move(condition)}, {std::move(op)}, {}}};
}

inline bool Writes(const Txn& txn) {
  const auto writes = [](const Op& op) { return !std::holds_alternative<Range>(op.request); };
  return std::ranges::any_of(txn.success, writes) || std::ranges::any_of(txn.failure, writes);
}

// The first key that operation number `index` has read, or null.
inline const KeyValue* FirstKey(const TxnResponse& response, std::size_t index) {
  const std::vector<KeyValue>& kvs = response.responses.at(index).range.kvs;
  return kvs.empty() ? nullptr : &kvs.front();
}

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_SCHEMA_TXN_H_
