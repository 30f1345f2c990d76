// Finds out what keeps a request from its locks, for the message of its error.
#include <algorithm>
#include <cstdint>
#include <utility>

#include "machine/locks/locks.h"

namespace tenure::machine {

// Follows the queues from one lock of a request to the lock that holds them all up.
class Locks::HindranceSearch {
 public:
  HindranceSearch(const Locks& locks, const Session& asker) : locks_(locks), asker_(asker) {}

  // `queued` is null for a new request.
  void Add(const Lock* lock, const Demand& asked, const Wait* queued) {
    if (lock == nullptr || lock->kind != ObjectKind::kLock || locks_.CanGrant(lock, asked, queued))
      return;
    Hindrance next = Follow(*lock, asked, queued);
    // The reply to a new request has fields of its own for these.
    if (queued == nullptr && !next.is_indirect &&
        (next.kind == Kind::kHeld || next.kind == Kind::kDelayed))
      return;
    if (RankOf(next) > RankOf(found_)) found_ = std::move(next);
  }
  Hindrance Take() { return std::move(found_); }

 private:
  using Kind = Hindrance::Kind;

  // A reservation is the best answer, because it lasts longest. The asker expects a holder.
  static int RankOf(const Hindrance& hindrance) {
    if (hindrance.kind == Kind::kReserved || hindrance.kind == Kind::kOwnReservation) return 3;
    if (hindrance.is_indirect) return 2;
    return hindrance.kind == Kind::kNone ? 0 : 1;
  }

  Hindrance Follow(const Lock& start, const Demand& asked, const Wait* wait) {
    const Lock* lock = &start;
    // Whether another client has named `lock`. The asker may have no rule for it.
    bool is_hidden = false;
    for (Demand demand = asked; !IsBlockedByItself(*lock, demand); demand = DemandOf(*wait)) {
      const Wait* const first = lock->first();
      wait = first == nullptr || first == wait ? nullptr : BlockedPartOf(*first);
      if (wait == nullptr) return {};
      if (wait->lock != lock) is_hidden = wait->session->client != asker_.client;
      lock = wait->lock;
    }
    const bool is_indirect = lock != &start;
    Hindrance found =
        Describe(*lock, wait == nullptr ? asked : DemandOf(*wait), asked, is_indirect);
    if (is_indirect && is_hidden && found.kind != Kind::kOwnReservation)
      found.lock = found.label = "";
    return found;
  }

  static bool IsBlockedByItself(const Lock& lock, const Demand& demand) {
    return lock.IsReservedAgainst(demand.reservation) || lock.delay() != 0 ||
           !lock.Free(demand.mode, demand.permits, demand.total);
  }

  // Null if there is none, or the search has taken too long.
  const Wait* BlockedPartOf(const Wait& wait) {
    if (wait.set == nullptr) return locks_.CanGrant(wait) ? nullptr : &wait;
    for (const Wait* const part : *wait.set) {
      if (steps_ == 0) return nullptr;
      --steps_;
      if (part != nullptr && !locks_.CanGrant(*part)) return part;
    }
    return nullptr;
  }

  // `lock` blocks `demand`, which is `asked` itself or a request ahead of it.
  Hindrance Describe(const Lock& lock, const Demand& demand, const Demand& asked,
                     bool is_indirect) const {
    if (lock.IsReservedAgainst(demand.reservation)) {
      ReservationRecord record = locks_.reads_.DescribeReservation(*lock.reservation());
      const Kind kind =
          lock.IsReservedFor(asked.reservation) ? Kind::kOwnReservation : Kind::kReserved;
      return {kind, lock.name, is_indirect, std::move(record.label), record.left_ns};
    }
    if (lock.shares != nullptr && lock.shares->held_permits != nullptr) {
      const HeldPermits& held = *lock.shares->held_permits;
      const std::uint64_t lowest = std::min(demand.total, held.lowest_total());
      if (lowest < std::max(asked.total, held.highest_total()))
        return {.kind = Kind::kLowerTotal, .lock = lock.name, .total = lowest};
    }
    if (lock.delay() != 0)
      return {Kind::kDelayed, lock.name, is_indirect, "", locks_.reads_.HeldBackNs(&lock)};
    return {Kind::kHeld, lock.name, is_indirect, locks_.reads_.DescribeHolder(lock).label};
  }

  const Locks& locks_;
  const Session& asker_;
  std::uint64_t steps_ = kStepsPerCommand;
  Hindrance found_;
};

Hindrance Locks::HindranceOf(const Session& asker, absl::Span<const WantedLock> locks,
                             absl::string_view reservation, bool overtakes) const {
  if (core_->version < kReservationsVersion) return {};
  HindranceSearch search(*this, asker);
  for (const WantedLock& each : locks)
    search.Add(each.lock, {each.mode, each.permits, each.total, reservation, overtakes}, nullptr);
  return search.Take();
}

Hindrance Locks::HindranceOf(const Wait& queued) const {
  if (core_->version < kReservationsVersion || queued.observes) return {};
  HindranceSearch search(*this, *queued.session);
  if (queued.set == nullptr) {
    search.Add(queued.lock, DemandOf(queued), &queued);
    return search.Take();
  }
  for (const Wait* const part : *queued.set) {
    if (part != nullptr) search.Add(part->lock, DemandOf(*part), part);
  }
  return search.Take();
}

}  // namespace tenure::machine
