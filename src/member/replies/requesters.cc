#include "member/replies/requesters.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace tenure::member {

RequesterRef Requesters::Add(Requester::Kind kind, std::uint64_t id) {
  std::uint32_t slot = 0;
  if (free_.empty()) {
    slot = static_cast<std::uint32_t>(slots_.size());
    slots_.emplace_back();
  } else {
    slot = free_.back();
    free_.pop_back();
  }
  slots_[slot].kind = kind;
  slots_[slot].id = id;
  return {slot, slots_[slot].generation};
}

void Requesters::Free(std::uint32_t slot) {
  const std::uint32_t generation = slots_[slot].generation + 1;
  slots_[slot] = Requester{};
  slots_[slot].generation = generation;
  free_.push_back(slot);
}

RequesterRef Requesters::FindOrAdd(absl::flat_hash_map<std::uint64_t, std::uint32_t>& ids,
                                   std::uint64_t id, Requester::Kind kind) {
  const auto it = ids.find(id);
  if (it != ids.end()) return {it->second, slots_[it->second].generation};
  const RequesterRef ref = Add(kind, id);
  ids.emplace(id, ref.slot);
  return ref;
}

RequesterRef Requesters::AddPort(PortSink* sink) {
  const RequesterRef ref = FindOrAdd(ports_, ++last_port_, Requester::Kind::kPort);
  slots_[ref.slot].sink = sink;
  slots_[ref.slot].origin = last_port_;
  return ref;
}

void Requesters::GiveOrigin(RequesterRef ref) {
  if (slots_[ref.slot].origin != 0) return;
  slots_[ref.slot].origin = ++last_port_;
  ports_.emplace(last_port_, ref.slot);
}

Requester* Requesters::Port(PortId id, RequesterRef* ref) {
  const auto it = ports_.find(id);
  if (it == ports_.end()) return nullptr;
  *ref = {it->second, slots_[it->second].generation};
  return &slots_[it->second];
}

RequesterRef Requesters::Forwarded(const MemberId& peer, std::uint64_t origin) {
  const auto [it, fresh] = forwarded_.try_emplace({peer, origin}, 0);
  if (fresh) {
    it->second = Add(Requester::Kind::kForwarded, origin).slot;
    slots_[it->second].peer = peer;
  }
  return {it->second, slots_[it->second].generation};
}

void Requesters::RemoveConnection(ConnectionId id) {
  const auto it = connections_.find(id);
  if (it == connections_.end()) return;
  ports_.erase(slots_[it->second].origin);
  Free(it->second);
  connections_.erase(it);
}

void Requesters::RemovePort(PortId id) {
  const auto it = ports_.find(id);
  if (it == ports_.end()) return;
  Free(it->second);
  ports_.erase(it);
}

void Requesters::RemoveForwarded(const MemberId& peer, std::uint64_t origin) {
  const auto it = forwarded_.find({peer, origin});
  if (it == forwarded_.end()) return;
  Free(it->second);
  forwarded_.erase(it);
}

void Requesters::RemoveAllForwarded() {
  RemoveForwardedIf([](std::uint32_t) { return true; });
}

void Requesters::RemoveIdleForwarded(const absl::flat_hash_set<std::uint32_t>& kept, Instant now,
                                     absl::Duration idle) {
  RemoveForwardedIf([&](std::uint32_t slot) {
    return !kept.contains(slot) && now.Reached(slots_[slot].asked_at + idle);
  });
}

void Requesters::RemoveForwardedIf(absl::FunctionRef<bool(std::uint32_t)> gone) {
  std::vector<std::uint32_t> slots;
  absl::erase_if(forwarded_, [&](const auto& entry) {
    if (!gone(entry.second)) return false;
    slots.push_back(entry.second);
    return true;
  });
  std::ranges::sort(slots);  // a fixed order keeps simulations repeatable
  for (const std::uint32_t slot : slots) Free(slot);
}

void Requesters::ForEach(absl::FunctionRef<void(RequesterRef, Requester&)> visit) {
  for (std::uint32_t slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].kind != Requester::Kind::kNone)
      visit({slot, slots_[slot].generation}, slots_[slot]);
  }
}

void Listeners::Add(SessionId session, const Listener& listener) {
  Remove(session, listener.ref);
  Few& few = by_session_[session];
  if (few.size() == kFew) few.erase(few.begin());
  few.push_back(listener);
}

absl::flat_hash_set<std::uint32_t> Listeners::LatestSlots() const {
  absl::flat_hash_set<std::uint32_t> slots;
  for (const auto& [session, few] : by_session_) slots.insert(few.back().ref.slot);
  return slots;
}

void Listeners::Remove(SessionId session, RequesterRef requester) {
  const auto it = by_session_.find(session);
  if (it == by_session_.end()) return;
  Few& few = it->second;
  const auto is_its = [requester](const Listener& each) { return each.ref == requester; };
  few.erase(std::remove_if(few.begin(), few.end(), is_its), few.end());
  if (few.empty()) by_session_.erase(it);
}

}  // namespace tenure::member
