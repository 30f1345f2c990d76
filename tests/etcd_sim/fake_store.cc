#include "tests/etcd_sim/fake_store.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

namespace tenure::etcd {
namespace {

absl::Status Malformed(const std::string& why) {
  return absl::InvalidArgumentError("etcdserver: " + why);
}

// As checkTxnRequest in etcd's v3rpc/key.go.
absl::Status CheckShape(const Txn& txn, std::size_t ops_max) {
  const std::size_t ops = std::max({txn.compare.size(), txn.success.size(), txn.failure.size()});
  if (ops > ops_max) return Malformed("too many operations in txn request");
  for (const std::vector<Op>* branch : {&txn.success, &txn.failure}) {
    for (const Op& op : *branch) {
      if (const auto* const put = std::get_if<Put>(&op.request)) {
        if (put->ignore_value && !put->value.empty()) return Malformed("value is provided");
        if (put->ignore_lease && put->lease != 0) return Malformed("lease is provided");
      } else if (const auto* const nested = std::get_if<Txn>(&op.request)) {
        if (absl::Status shape = CheckShape(*nested, ops_max - ops); !shape.ok()) return shape;
      }
    }
  }
  return absl::OkStatus();
}

struct Touched {
  std::set<std::string> puts;
  std::vector<KeyRange> deletes;

  // False if the key is put or deleted already.
  bool AddPut(const std::string& key) {
    return std::none_of(deletes.begin(), deletes.end(),
                        [&key](const KeyRange& range) { return Contains(range, key); }) &&
           puts.insert(key).second;
  }
};

// False if `ops` may write a key twice, as checkIntervals in etcd's v3rpc/key.go.
bool WritesOnce(const std::vector<Op>& ops, Touched& touched) {
  for (const Op& op : ops) {
    if (const auto* const erase = std::get_if<Delete>(&op.request))
      touched.deletes.push_back(erase->keys);
  }
  for (const Op& op : ops) {
    const auto* const nested = std::get_if<Txn>(&op.request);
    if (nested == nullptr) continue;
    Touched either, other;
    if (!WritesOnce(nested->success, either) || !WritesOnce(nested->failure, other)) return false;
    either.puts.merge(other.puts);
    for (const std::string& key : either.puts) {
      if (!touched.AddPut(key)) return false;
    }
    for (const Touched* branch : {&either, &other})
      touched.deletes.insert(touched.deletes.end(), branch->deletes.begin(), branch->deletes.end());
  }
  return std::all_of(ops.begin(), ops.end(), [&touched](const Op& op) {
    const auto* const put = std::get_if<Put>(&op.request);
    return put == nullptr || touched.AddPut(put->key);
  });
}

template <typename T>
bool Relates(const T& stored, Compare::Result result, const T& given) {
  if (result == Compare::Result::kEqual) return stored == given;
  return result == Compare::Result::kLess ? stored < given : given < stored;
}

bool HoldsFor(const Compare& compare, const KeyValue& kv) {
  switch (compare.target) {
    case Compare::Target::kCreate:
      return Relates(kv.create_revision, compare.result, compare.create_revision);
    case Compare::Target::kMod:
      return Relates(kv.mod_revision, compare.result, compare.mod_revision);
    case Compare::Target::kValue:
      return Relates(kv.value, compare.result, compare.value);
    case Compare::Target::kLease:
      return Relates(kv.lease, compare.result, compare.lease);
  }
  return false;
}

}  // namespace

bool Contains(const KeyRange& range, const std::string& key) {
  return range.end.empty() ? key == range.key
                           : key.compare(range.key) >= 0 && key.compare(range.end) < 0;
}

absl::StatusOr<TxnResponse> FakeStore::Run(const Txn& txn) {
  if (absl::Status shape = CheckShape(txn, kTxnOpsMax); !shape.ok()) return shape;
  if (Touched success, failure;
      !WritesOnce(txn.success, success) || !WritesOnce(txn.failure, failure))
    return Malformed("duplicate key given in txn request");
  std::vector<const Op*> chosen;
  TxnResponse response{.succeeded = Choose(txn, chosen)};
  // etcd checks all puts before any range.
  for (const bool puts : {true, false}) {
    for (const Op* op : chosen) {
      if (std::holds_alternative<Put>(op->request) != puts) continue;
      if (absl::Status valid = CheckAgainstState(*op); !valid.ok()) return valid;
    }
  }
  const std::vector<Op>& branch = response.succeeded ? txn.success : txn.failure;
  for (const Op* op : chosen) {
    const std::size_t next = response.responses.size();
    const bool outermost = next < branch.size() && op == &branch[next];
    if (outermost) response.responses.emplace_back();
    if (const auto* const range = std::get_if<Range>(&op->request); range && outermost)
      response.responses.back().range = Get(*range);
    if (const auto* const put = std::get_if<Put>(&op->request)) Set(*put);
    if (const auto* const erase = std::get_if<Delete>(&op->request)) {
      for (const KeyValue& kv : Find(erase->keys)) Remove(kv.key);
    }
  }
  Publish(/*by_lease=*/false);
  response.header.revision = revision_;
  return response;
}

bool FakeStore::Revoke(LeaseId lease) {
  if (leases_.erase(lease) == 0) return false;
  std::vector<std::string> attached;
  for (const auto& [key, kv] : keys_) {
    if (kv.lease == lease) attached.push_back(key);
  }
  for (const std::string& key : attached) Remove(key);
  Publish(/*by_lease=*/true);
  return true;
}

void FakeStore::Compact(EtcdRevision revision) { compacted_ = std::max(compacted_, revision); }

std::vector<KeyValue> FakeStore::Find(const KeyRange& range) const {
  std::vector<KeyValue> found;
  for (auto it = keys_.lower_bound(range.key); it != keys_.end() && Contains(range, it->first);
       ++it)
    found.push_back(it->second);
  return found;
}

bool FakeStore::Holds(const Compare& compare) const {
  const std::vector<KeyValue> found = Find(compare.keys);
  if (found.empty()) return compare.target != Compare::Target::kValue && HoldsFor(compare, {});
  return std::all_of(found.begin(), found.end(),
                     [&compare](const KeyValue& kv) { return HoldsFor(compare, kv); });
}

bool FakeStore::Choose(const Txn& txn, std::vector<const Op*>& chosen) const {
  const bool holds = std::all_of(txn.compare.begin(), txn.compare.end(),
                                 [this](const Compare& compare) { return Holds(compare); });
  for (const Op& op : holds ? txn.success : txn.failure) {
    chosen.push_back(&op);
    if (const auto* const nested = std::get_if<Txn>(&op.request)) Choose(*nested, chosen);
  }
  return holds;
}

absl::Status FakeStore::CheckAgainstState(const Op& op) const {
  if (const auto* const put = std::get_if<Put>(&op.request)) {
    if ((put->ignore_value || put->ignore_lease) && !keys_.contains(put->key))
      return Malformed("key not found");
    if (put->lease != 0 && !leases_.contains(put->lease))
      return absl::NotFoundError("etcdserver: requested lease not found");
  }
  const auto* const range = std::get_if<Range>(&op.request);
  if (range == nullptr || range->revision == 0) return absl::OkStatus();
  if (range->revision > revision_)
    return absl::OutOfRangeError("etcdserver: mvcc: required revision is a future revision");
  if (range->revision < compacted_)
    return absl::OutOfRangeError("etcdserver: mvcc: required revision has been compacted");
  return absl::OkStatus();
}

RangeResponse FakeStore::Get(const Range& range) const {
  RangeResponse response;
  if (range.revision == 0) {
    response.kvs = Find(range.keys);
  } else {
    for (auto it = history_.lower_bound(range.keys.key);
         it != history_.end() && Contains(range.keys, it->first); ++it) {
      const Event* last = nullptr;
      for (const Event& event : it->second) {
        if (event.kv.mod_revision <= range.revision) last = &event;
      }
      if (last != nullptr && !last->deleted) response.kvs.push_back(last->kv);
    }
  }
  std::erase_if(response.kvs,
                [&range](const KeyValue& kv) { return kv.mod_revision < range.min_mod_revision; });
  if (range.sort_target == Range::SortTarget::kCreate) {
    std::stable_sort(
        response.kvs.begin(), response.kvs.end(),
        [](const KeyValue& a, const KeyValue& b) { return a.create_revision < b.create_revision; });
  }
  response.more = range.limit > 0 && std::ssize(response.kvs) > range.limit;
  if (response.more) response.kvs.resize(static_cast<std::size_t>(range.limit));
  for (KeyValue& kv : response.kvs) {
    if (range.keys_only) kv = {.key = kv.key};  // etcd promises no other field
  }
  return response;
}

void FakeStore::Set(const Put& put) {
  KeyValue& kv = keys_[put.key];
  if (kv.version++ == 0) kv.create_revision = revision_ + 1;
  kv.key = put.key;
  kv.mod_revision = revision_ + 1;
  if (!put.ignore_value) kv.value = put.value;
  if (!put.ignore_lease) kv.lease = put.lease;
  changes_.push_back({false, kv});
}

void FakeStore::Remove(const std::string& key) {
  changes_.push_back({true, {.key = key, .mod_revision = revision_ + 1}});
  keys_.erase(key);
}

void FakeStore::Publish(bool by_lease) {
  if (changes_.empty()) return;
  ++revision_;
  for (const Event& event : changes_) history_[event.kv.key].push_back(event);
  const Committed& committed = log_[revision_] = {revision_, std::exchange(changes_, {}), by_lease};
  if (on_commit != nullptr) on_commit(committed);
}

}  // namespace tenure::etcd
