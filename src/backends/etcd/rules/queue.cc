#include "backends/etcd/rules/queue.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "backends/etcd/schema/coding.h"

namespace tenure::etcd {
namespace {

const Claim* Find(const std::map<ClaimId, Claim>& claims, const ClaimId& id) {
  const auto place = claims.find(id);
  return place == claims.end() || place->second.id != id ? nullptr : &place->second;
}

}  // namespace

void Queue::Set(const KeyValue& kv) {
  absl::string_view rest = kv.key;
  if (!absl::ConsumePrefix(&rest, keys_.path())) {
    foreign_created_ = std::max(foreign_created_, kv.create_revision);
    if (!keys_.IsForeign(kv.key)) return;
    Claim& foreigner = foreigners_[kv.create_revision];
    foreigner.created = kv.create_revision;
    foreigner.label = absl::StrCat("etcd lease ", kv.key.substr(keys_.folder().size()));
    foreigner.value = kv.value;
    return;
  }
  const std::optional<ClaimId> id = ClaimIdOf(rest);
  const auto claim = [&] {
    Claim parsed = ValueOf<Claim>(kv);
    parsed.id = {id->instance, parsed.id.sequence, id->slot};
    return parsed;
  };
  if (rest == "b") {
    last_break_ = ValueOf<LastBreak>(kv);
  } else if (rest == "d") {
    delay_ = ValueOf<Delay>(kv);
  } else if (rest == "o") {
    record_ = ValueOf<Record>(kv);
  } else if (rest == "v") {
    value_ = ValueOf<Value>(kv);
  } else if (id.has_value() && absl::StartsWith(rest, "h/")) {
    holders_[*id] = claim();
  } else if (id.has_value() && absl::StartsWith(rest, "c/")) {
    chosen_[*id] = claim();
  } else if (id.has_value() && absl::StartsWith(rest, "w/")) {
    EraseWaiter(*id);
    Claim waiter = claim();
    const Rank rank{-std::int64_t{waiter.priority},
                    waiter.queued != 0 ? waiter.queued : waiter.created, *id};
    ranks_.emplace(*id, rank);
    waiters_.emplace(rank, std::move(waiter));
  } else {
    stray_modified_ = std::max(stray_modified_, kv.mod_revision);
  }
}

void Queue::SetAll(const std::vector<KeyValue>& kvs) {
  for (const KeyValue& kv : kvs) Set(kv);
}

void Queue::Erase(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, keys_.path())) return;
  if (key == "b") last_break_.reset();
  if (key == "d") delay_.reset();
  if (key == "o") record_.reset();
  if (key == "v") value_.reset();
  const std::optional<ClaimId> id = ClaimIdOf(key);
  if (!id.has_value()) return;
  if (absl::StartsWith(key, "h/")) holders_.erase(*id);
  if (absl::StartsWith(key, "c/")) chosen_.erase(*id);
  if (absl::StartsWith(key, "w/")) EraseWaiter(*id);
}

void Queue::EraseWaiter(const ClaimId& id) {
  if (const auto rank = ranks_.extract(id)) waiters_.erase(rank.mapped());
}

const Claim* Queue::FindHolder(const ClaimId& id) const { return Find(holders_, id); }
const Claim* Queue::FindChosen(const ClaimId& id) const { return Find(chosen_, id); }

const Claim* Queue::FindWaiter(const ClaimId& id) const {
  const auto rank = ranks_.find(id);
  const Claim* const waiter = rank == ranks_.end() ? nullptr : &waiters_.at(rank->second);
  return waiter != nullptr && waiter->id == id ? waiter : nullptr;
}

const Claim* Queue::HolderCreatedAt(EtcdRevision revision) const {
  for (const auto& [id, holder] : holders_) {
    if (holder.created == revision) return &holder;
  }
  return nullptr;
}

const Claim* Queue::ForeignHolder() const {
  if (!holders_.empty() || foreigners_.empty()) return nullptr;
  const Claim& oldest = foreigners_.begin()->second;
  // A chosen request's ticket is as old as its key.
  const bool waits = std::ranges::any_of(
      chosen_, [&](const auto& entry) { return entry.second.created < oldest.created; });
  return waits ? nullptr : &oldest;
}

std::vector<const Claim*> Queue::AllHolders() const {
  if (const Claim* const foreigner = ForeignHolder()) return {foreigner};
  std::vector<const Claim*> all;
  for (const auto& [id, holder] : holders_) all.push_back(&holder);
  std::ranges::sort(all, {}, &Claim::created);
  return all;
}

std::uint64_t Queue::Waiting() const {
  return waiters_.size() + chosen_.size() + foreigners_.size() -
         (ForeignHolder() == nullptr ? 0 : 1);
}

const Claim* Queue::AnyClaim() const {
  if (!holders_.empty()) return &holders_.begin()->second;
  if (!chosen_.empty()) return &chosen_.begin()->second;
  return waiters_.empty() ? nullptr : &waiters_.begin()->second;
}

EtcdRevision Queue::HeldModified() const {
  EtcdRevision last = std::max(stray_modified_, delay_.has_value() ? delay_->modified : 0);
  for (const auto* claims : {&holders_, &chosen_}) {
    for (const auto& [id, claim] : *claims) last = std::max(last, claim.modified);
  }
  return last;
}

}  // namespace tenure::etcd
