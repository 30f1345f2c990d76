// What a session may have in etcd: to move it to another lease, and to guess the facts.
#ifndef TENURE_BACKENDS_ETCD_BACKEND_HOLDINGS_H_
#define TENURE_BACKENDS_ETCD_BACKEND_HOLDINGS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backends/etcd/rules/queue.h"
#include "backends/etcd/rules/request.h"
#include "backends/etcd/schema/api.h"
#include "backends/etcd/schema/key_space.h"

namespace tenure::etcd {

// Numbers a session's leases (further_leases.h). 0 is the lease of the session's key.
using Shard = std::uint64_t;

// A slot always belongs to the same shard, so a late write cannot put a key on another one.
inline constexpr int kSlotBits = 40;
inline Shard ShardOf(const ClaimId& id) { return id.slot >> kSlotBits; }

class Holdings {
 public:
  Holdings(const KeySpace& keys, std::string instance, std::size_t claims_per_shard)
      : keys_(keys), instance_(std::move(instance)), claims_per_shard_(claims_per_shard) {}

  // Gives the request its slot. Call it before the request's first write.
  void Expect(Request& request);
  // Keeps the slots that are in use now from being used again, because a write may arrive late.
  void RetireSlots() { ++retirements_; }
  // The request can write nothing any more. What it holds stays.
  void Settle(Sequence sequence);
  // Learns from a Txn of this session that has succeeded.
  void OnWritten(const Txn& txn, EtcdRevision revision);
  // Learns from a fresh read.
  void OnRead(const Queue& queue);
  // False if the loss is known already.
  bool OnLost(const Notice& notice);

  // The session's holds at `name`, with the record of an attempt. Null if it has none.
  const Queue* Find(const Name& name) const;
  const std::map<Name, Queue>& holds() const { return holds_; }
  // The request's id, which has no slot unless NamesOf has a name.
  ClaimId IdOf(Sequence sequence) const;
  // The names at which the request may have keys.
  std::vector<Name> NamesOf(Sequence sequence) const;
  struct KeyGroup {
    Shard shard = 0;
    std::vector<std::string> keys;
  };
  // All keys that may be on one of the session's leases, except the session's own and receipts.
  // Those of one group must move in one Txn, because a break turns a holder key into a notice.
  std::vector<KeyGroup> KeyGroups() const;
  // The number of shards that have a claim.
  std::size_t shards_in_use() const { return loads_.size(); }

 private:
  struct Claims {
    std::uint64_t slot = 0;
    std::uint64_t retirements = 0;  // `retirements_` when it got the slot
    bool lost = false;              // another session has ended a hold, so the slot is retired too
    std::map<Name, std::uint32_t> parts = {};  // with Claim::part
  };

  std::uint64_t NewSlot(std::size_t claims);
  void Set(const Name& name, const Claim& hold);
  void Erase(const Name& name, Sequence sequence, bool lost);
  bool Holds(const Name& name, Sequence sequence) const;

  const KeySpace& keys_;
  const std::string instance_;
  const std::size_t claims_per_shard_;
  std::map<Sequence, Claims> claims_;
  std::map<Shard, std::size_t> loads_;  // the number of `parts` in each shard that has any
  std::map<Name, Queue> holds_;
  std::set<std::uint64_t> free_slots_;
  std::uint64_t last_slot_ = 0;
  std::uint64_t retirements_ = 0;
};

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_BACKEND_HOLDINGS_H_
