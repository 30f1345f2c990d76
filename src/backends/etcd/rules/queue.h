// The keys of one name, decoded.
#ifndef TENURE_BACKENDS_ETCD_RULES_QUEUE_H_
#define TENURE_BACKENDS_ETCD_RULES_QUEUE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/key_space.h"
#include "backends/etcd/schema/values.h"

namespace tenure::etcd {

class Queue {
 public:
  // Sorts waiters: the highest priority first, and among equals the oldest.
  using Rank = std::tuple<std::int64_t, EtcdRevision, ClaimId>;

  explicit Queue(NameKeys keys) : keys_(std::move(keys)) {}

  // Adds or replaces a key of keys().all() or keys().foreign().
  void Set(const KeyValue& kv);
  void SetAll(const std::vector<KeyValue>& kvs);
  void SetHolder(const Claim& hold) { holders_[hold.id] = hold; }
  void SetRecord(const std::optional<Record>& record) { record_ = record; }
  // Removes a key of keys().all().
  void Erase(absl::string_view key);

  const NameKeys& keys() const { return keys_; }
  const Name& name() const { return keys_.name(); }

  const std::map<ClaimId, Claim>& holders() const { return holders_; }
  // Requests whose turn has come, but that may stand behind another etcd client.
  const std::map<ClaimId, Claim>& chosen() const { return chosen_; }
  const std::map<Rank, Claim>& waiters() const { return waiters_; }
  // The requests of other etcd clients, by their age. Only `label` and `value` are set.
  const std::map<EtcdRevision, Claim>& foreigners() const { return foreigners_; }
  const std::optional<Delay>& delay() const { return delay_; }
  const std::optional<LastBreak>& last_break() const { return last_break_; }
  const std::optional<Record>& record() const { return record_; }
  const std::optional<Value>& value() const { return value_; }

  // Each of these returns null if there is none. An earlier request in the same slot does not
  // count.
  const Claim* FindHolder(const ClaimId& id) const;
  const Claim* FindChosen(const ClaimId& id) const;
  const Claim* FindWaiter(const ClaimId& id) const;
  const Claim* HolderCreatedAt(EtcdRevision revision) const;

  // Who holds, oldest first. That can be another etcd client.
  std::vector<const Claim*> AllHolders() const;
  // How many wait, including the chosen and other etcd clients.
  std::uint64_t Waiting() const;
  // A claim of Tenure's, or null if there is none. It shows what the name is in use as.
  const Claim* AnyClaim() const;
  // True if the holder is lost and its delay has not ended.
  bool IsDelayed() const { return delay_.has_value() && holders_.empty(); }

  // The last modification of a key in keys().held(), or 0.
  EtcdRevision HeldModified() const;
  // The newest creation of a key in keys().foreign(), or 0.
  EtcdRevision foreign_created() const { return foreign_created_; }

 private:
  void EraseWaiter(const ClaimId& id);
  const Claim* ForeignHolder() const;

  NameKeys keys_;
  std::map<ClaimId, Claim> holders_;
  std::map<ClaimId, Claim> chosen_;
  std::map<Rank, Claim> waiters_;
  std::map<ClaimId, Rank> ranks_;
  std::map<EtcdRevision, Claim> foreigners_;
  std::optional<Delay> delay_;
  std::optional<LastBreak> last_break_;
  std::optional<Record> record_;
  std::optional<Value> value_;
  EtcdRevision foreign_created_ = 0;
  EtcdRevision stray_modified_ = 0;  // of keys that Tenure did not write
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RULES_QUEUE_H_
