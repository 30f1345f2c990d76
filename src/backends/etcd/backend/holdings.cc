#include "backends/etcd/backend/holdings.h"

#include <optional>
#include <variant>

#include "backends/etcd/rules/holds.h"
#include "backends/etcd/schema/coding.h"
#include "base/require.h"

namespace tenure::etcd {

std::uint64_t Holdings::NewSlot(std::size_t claims) {
  Shard shard = 0;  // the first one that is empty, or has room
  for (const auto& [used, load] : loads_) {
    if (used != shard || load + claims <= claims_per_shard_) break;
    ++shard;
  }
  const auto free = free_slots_.lower_bound(shard << kSlotBits);
  if (free != free_slots_.end() && *free >> kSlotBits == shard)
    return free_slots_.extract(free).value();
  return (shard << kSlotBits) + ++last_slot_;
}

void Holdings::Expect(Request& request) {
  Claims& claims = claims_[request.id.sequence];
  if (claims.slot == 0) {
    claims.slot = NewSlot(request.names.size());
    claims.retirements = retirements_;
  }
  Require(claims.slot != 0 && !free_slots_.contains(claims.slot), "a slot in use is not free");
  request.id.slot = claims.slot;
  for (Claim& claim : request.claims) claim.id = request.id;
  for (std::size_t i = 0; i < request.names.size(); ++i) {
    const std::uint32_t part = i < request.claims.size() ? request.claims[i].part : 0;
    loads_[ShardOf(request.id)] += claims.parts.emplace(request.names[i], part).second;
  }
}

void Holdings::Settle(Sequence sequence) {
  for (const Name& name : NamesOf(sequence)) {
    if (!Holds(name, sequence)) Erase(name, sequence, /*lost=*/false);
  }
}

void Holdings::OnWritten(const Txn& txn, EtcdRevision revision) {
  for (const Op& op : txn.success) {
    const auto* const put = std::get_if<Put>(&op.request);
    const std::string& key = put != nullptr ? put->key : std::get<Delete>(op.request).keys.key;
    const std::optional<Name> name = keys_.NameOf(key);
    if (!name.has_value()) continue;
    const NameKeys keys = keys_.Of(*name);
    const auto held = holds_.find(*name);
    if (put != nullptr && key == keys.record() && held != holds_.end())
      held->second.Set({.key = key, .mod_revision = revision, .value = put->value});
    const std::optional<ClaimId> id = ClaimIdOf(key);
    if (!id.has_value() || id->instance != instance_ || key != keys.Holder(*id)) continue;
    const bool known = held != holds_.end() && held->second.holders().contains(*id);
    const Claim* const earlier = known ? &held->second.holders().at(*id) : nullptr;
    if (put != nullptr) {
      Set(*name, ValueOf<Claim>({key, known ? earlier->created : revision, revision, 0, put->value,
                                 put->lease}));
    } else if (known) {
      Erase(*name, earlier->id.sequence, /*lost=*/false);
    }
  }
}

void Holdings::OnRead(const Queue& queue) {
  std::vector<Sequence> gone;
  if (const Queue* const known = Find(queue.name())) {
    for (const auto& [id, hold] : known->holders()) {
      if (queue.FindHolder(hold.id) == nullptr) gone.push_back(hold.id.sequence);
    }
  }
  for (const Sequence sequence : gone) Erase(queue.name(), sequence, /*lost=*/true);
  for (const auto& [id, hold] : queue.holders()) {
    if (id.instance == instance_) Set(queue.name(), hold);
  }
  if (const auto held = holds_.find(queue.name()); held != holds_.end())
    held->second.SetRecord(queue.record());
}

bool Holdings::OnLost(const Notice& notice) {
  const auto claims = claims_.find(notice.hold.id.sequence);
  if (claims == claims_.end() || !claims->second.parts.contains(notice.name)) return false;
  for (const Name& name : NamesOfHold(notice.name, notice.hold))
    Erase(name, notice.hold.id.sequence, /*lost=*/true);
  return true;
}

// A hold whose loss was reported stays lost, even if an older answer arrives afterwards.
void Holdings::Set(const Name& name, const Claim& hold) {
  const auto claims = claims_.find(hold.id.sequence);
  if (claims == claims_.end() || !claims->second.parts.contains(name)) return;
  holds_.try_emplace(name, keys_.Of(name)).first->second.SetHolder(hold);
}

void Holdings::Erase(const Name& name, Sequence sequence, bool lost) {
  const auto place = claims_.find(sequence);
  if (place == claims_.end()) return;
  if (const auto held = holds_.find(name); held != holds_.end()) {
    held->second.Erase(held->second.keys().Holder(IdOf(sequence)));
    if (held->second.holders().empty()) holds_.erase(held);
  }
  Claims& claims = place->second;
  claims.lost |= lost;
  const Shard shard = ShardOf(IdOf(sequence));
  if (claims.parts.erase(name) != 0 && --loads_.at(shard) == 0) loads_.erase(shard);
  if (!claims.parts.empty()) return;
  if (!claims.lost && claims.retirements == retirements_) free_slots_.insert(claims.slot);
  claims_.erase(place);
}

ClaimId Holdings::IdOf(Sequence sequence) const {
  const auto claims = claims_.find(sequence);
  return {instance_, sequence, claims == claims_.end() ? 0 : claims->second.slot};
}

bool Holdings::Holds(const Name& name, Sequence sequence) const {
  const Queue* const queue = Find(name);
  return queue != nullptr && queue->FindHolder(IdOf(sequence)) != nullptr;
}

const Queue* Holdings::Find(const Name& name) const {
  const auto held = holds_.find(name);
  return held == holds_.end() ? nullptr : &held->second;
}

std::vector<Name> Holdings::NamesOf(Sequence sequence) const {
  std::vector<Name> names;
  if (const auto claims = claims_.find(sequence); claims != claims_.end()) {
    for (const auto& [name, part] : claims->second.parts) names.push_back(name);
  }
  return names;
}

std::vector<Holdings::KeyGroup> Holdings::KeyGroups() const {
  std::vector<KeyGroup> groups;
  for (const auto& [sequence, claims] : claims_) {
    const ClaimId id{instance_, sequence, claims.slot};
    for (const auto& [name, part] : claims.parts) {
      const NameKeys keys = keys_.Of(name);
      std::vector<std::string>& group = groups.emplace_back(KeyGroup{ShardOf(id), {}}).keys;
      group = {keys.Holder(id), keys_.NoticeOf(id, part)};
      if (keys.has_tickets()) group.push_back(keys.Ticket(id));
      if (!Holds(name, sequence)) group.insert(group.end(), {keys.Waiter(id), keys.Chosen(id)});
    }
  }
  return groups;
}

}  // namespace tenure::etcd
