// Finds the holders that somebody waits for. These are reads: they change nothing.
#include <cstddef>
#include <variant>

#include "machine/machine_impl.h"

namespace tenure::machine {
namespace {

// So one request costs little, even for a semaphore with a million holders.
constexpr std::size_t kSharesHintedMax = 64;
// About a millisecond of work.
constexpr std::size_t kClaimsVisitedMax = 16384;

void AddHolders(const Lock* lock, std::vector<Hint>* hints) {
  if (lock == nullptr) return;
  if (lock->held.session != nullptr) hints->push_back({lock->held.session->id, lock->held.token});
  if (lock->shares == nullptr) return;
  std::size_t left = kSharesHintedMax;
  for (const auto& [token, share] : lock->shares->holders) {
    if (left-- == 0) break;
    hints->push_back({share->session->id, token});
  }
}

void AddIfAwaited(const Claim& claim, std::vector<Hint>* hints) {
  if (claim.token != 0 && claim.lock->kind == ObjectKind::kLock && !claim.lock->queue.empty())
    hints->push_back({claim.session->id, claim.token});
}

}  // namespace

void Machine::AddHints(const Operation& blocked, std::vector<Hint>* hints) const {
  const auto find = [this](absl::string_view name) {
    return impl_->locks.table().Find({ObjectKind::kLock, name});
  };
  if (const auto* const one = std::get_if<AcquireLock>(&blocked)) {
    AddHolders(find(one->name), hints);
  } else if (const auto* const begin = std::get_if<Begin>(&blocked)) {
    AddHolders(find(begin->lock), hints);
  } else if (const auto* const all = std::get_if<AcquireAll>(&blocked)) {
    for (const LockInSet& part : all->locks) {
      const Lock* const lock = find(part.name);
      if (lock != nullptr && !lock->Free(part.mode, 0, 0)) AddHolders(lock, hints);
    }
  }
}

void Machine::AddHints(const SessionEvent& event, std::vector<Hint>* hints) const {
  const auto* const granted = std::get_if<LockGrantedEvent>(&event.body);
  const Session* const session = granted == nullptr ? nullptr : impl_->sessions.Find(event.session);
  if (session == nullptr) return;
  for (auto it = session->claims.lower_bound(ClaimOrder::Key{granted->acquire});
       it != session->claims.end() && (*it)->acquire == granted->acquire; ++it) {
    AddIfAwaited(**it, hints);
  }
}

std::vector<Hint> Machine::HintsFor(SessionId session) const {
  const Session* const found = impl_->sessions.Find(session);
  if (found == nullptr || waiter_count(ObjectKind::kLock) == 0) return {};
  if (found->claims.size() > kClaimsVisitedMax) return {{session, kEveryGrant}};
  std::vector<Hint> hints;
  for (const Claim* const claim : found->claims) AddIfAwaited(*claim, &hints);
  return hints;
}

}  // namespace tenure::machine
