// A client's bookings: it reserves seats, confirms and cancels, or competes for them.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/others.h"

namespace tenure::sim {

void Others::UseSeats(Session& session, Coordinator& coordinator) {
  if (Chance(0.05)) {
    if (scene_.faulty) BreakReservation(coordinator);
  } else if (waits_.size() < 4 && !quiescent_) {
    AcquireSeats(session);
  }
}

// All clients use the same two ids. Each has its usual seats, so that confirmations succeed.
void Others::AcquireSeats(Session& session) {
  const std::uint64_t id = ++last_id_;
  const std::uint64_t booking = Below(3);
  AcquireAllOptions options = {.wait = RandomWait(), .cancel = RegisterWait(id)};
  if (booking < 2) {
    options.reservation = absl::StrCat("booking-", booking);
    options.must_be_reserved = Chance(0.5);
  }
  const std::uint64_t seats = booking < 2 && Chance(0.8) ? 2 + 4 * booking : 1 + Below(7);
  std::vector<LockInSet> locks;
  for (int i = 0; i < kSeatCount; ++i) {
    if ((seats >> i & 1) != 0) locks.push_back({absl::StrCat(kSeatPrefix, i)});
  }
  const auto keep = [this, id, session = session.id()](absl::StatusOr<LockSetGuard> set) {
    waits_.erase(id);
    cancels_.erase(id);
    if (!set.ok()) return;
    std::vector<Share> shares;
    shares.reserve(set->size());
    for (std::size_t i = 0; i < set->size(); ++i)
      shares.push_back({.name = (*set)[i].name(), .token = set->token()});
    Kept& kept = Keep(id, session, std::move(shares));
    kept.set = *std::move(set);
    kept.may_reserve = true;
    Rearm(id);
  };
  session.AcquireAll(std::move(locks), std::move(options), IfAlive(keep));
}

// A time of zero cancels the booking.
void Others::Reserve(std::uint64_t id) {
  Kept& kept = kept_.at(id);
  kept.under_way = true;
  kept.may_reserve = Chance(0.3);
  const absl::Duration lasts =
      Chance(0.2) ? absl::ZeroDuration() : Random(absl::Milliseconds(10), absl::Seconds(2));
  kept.set.Reserve(lasts, RandomTimeout(), TrackCall([this, id](const absl::Status&) {
                     const auto still = kept_.find(id);
                     if (still == kept_.end()) return;
                     still->second.under_way = false;
                     Rearm(id);
                   }));
}

void Others::BreakReservation(Coordinator& coordinator) {
  const auto end_it = [this, coordinator](const absl::StatusOr<LockDescription>& seen) {
    if (!seen.ok() || seen->reserved.revision == 0) return;
    coordinator.BreakLock(seen->name, seen->reserved.revision, "sim", absl::Seconds(2),
                          TrackCall([](const absl::Status&) {}));
  };
  coordinator.mutex(absl::StrCat(kSeatPrefix, Below(kSeatCount)))
      .Inspect(absl::Seconds(2), IfAlive(end_it));
}

}  // namespace tenure::sim
