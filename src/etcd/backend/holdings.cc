#include "etcd/backend/holdings.h"

#include <optional>
#include <variant>

#include "etcd/rules/holds.h"
#include "etcd/schema/coding.h"

namespace tenure::etcd {

void Holdings::Expect(const Request& request) {
  if (request.claims.empty()) return;
  for (std::size_t i = 0; i < request.names.size(); ++i)
    claims_[request.id.sequence][request.names[i]] =
        i < request.claims.size() ? request.claims[i].part : 0;
}

void Holdings::Settle(Sequence sequence) {
  for (const Name& name : NamesOf(sequence)) {
    if (!Holds(name, sequence)) Erase(name, sequence);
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
    if (put == nullptr) {
      Erase(*name, id->sequence);
      continue;
    }
    const EtcdRevision created =
        Holds(*name, id->sequence) ? held->second.FindHolder(*id)->created : revision;
    Set(*name, ValueOf<Claim>({key, created, revision, 0, put->value, put->lease}));
  }
}

void Holdings::OnRead(const Queue& queue) {
  std::vector<Sequence> gone;
  if (const Queue* const known = Find(queue.name())) {
    for (const auto& [id, hold] : known->holders()) {
      if (queue.FindHolder(id) == nullptr) gone.push_back(id.sequence);
    }
  }
  for (const Sequence sequence : gone) Erase(queue.name(), sequence);
  for (const auto& [id, hold] : queue.holders()) {
    if (id.instance == instance_) Set(queue.name(), hold);
  }
  if (const auto held = holds_.find(queue.name()); held != holds_.end())
    held->second.SetRecord(queue.record());
}

bool Holdings::OnLost(const Notice& notice) {
  const auto claims = claims_.find(notice.hold.id.sequence);
  if (claims == claims_.end() || !claims->second.contains(notice.name)) return false;
  for (const Name& name : NamesOfHold(notice.name, notice.hold))
    Erase(name, notice.hold.id.sequence);
  return true;
}

// A hold whose loss was reported stays lost, even if an older answer arrives afterwards.
void Holdings::Set(const Name& name, const Claim& hold) {
  const auto claims = claims_.find(hold.id.sequence);
  if (claims == claims_.end() || !claims->second.contains(name)) return;
  holds_.try_emplace(name, keys_.Of(name)).first->second.SetHolder(hold);
}

void Holdings::Erase(const Name& name, Sequence sequence) {
  if (const auto claims = claims_.find(sequence); claims != claims_.end()) {
    claims->second.erase(name);
    if (claims->second.empty()) claims_.erase(claims);
  }
  const auto held = holds_.find(name);
  if (held == holds_.end()) return;
  held->second.Erase(held->second.keys().Holder({instance_, sequence}));
  if (held->second.holders().empty()) holds_.erase(held);
}

bool Holdings::Holds(const Name& name, Sequence sequence) const {
  const Queue* const queue = Find(name);
  return queue != nullptr && queue->FindHolder({instance_, sequence}) != nullptr;
}

const Queue* Holdings::Find(const Name& name) const {
  const auto held = holds_.find(name);
  return held == holds_.end() ? nullptr : &held->second;
}

std::vector<Name> Holdings::NamesOf(Sequence sequence) const {
  std::vector<Name> names;
  if (const auto claims = claims_.find(sequence); claims != claims_.end()) {
    for (const auto& [name, part] : claims->second) names.push_back(name);
  }
  return names;
}

std::vector<std::vector<std::string>> Holdings::KeyGroups() const {
  std::vector<std::vector<std::string>> groups;
  for (const auto& [sequence, names] : claims_) {
    const ClaimId id{instance_, sequence};
    for (const auto& [name, part] : names) {
      const NameKeys keys = keys_.Of(name);
      std::vector<std::string>& group = groups.emplace_back();
      group = {keys.Holder(id), keys_.NoticeOf(id, part)};
      if (keys.has_tickets()) group.push_back(keys.Ticket(id));
      if (!Holds(name, sequence)) group.insert(group.end(), {keys.Waiter(id), keys.Chosen(id)});
    }
  }
  return groups;
}

}  // namespace tenure::etcd
