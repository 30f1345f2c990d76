#include "backends/remote/close_order.h"

#include "base/require.h"

namespace tenure::backends {

void CloseOrder::OnOutcomeMoved(SessionId session, Stage from, Stage to) {
  Outcomes& outcomes = outcomes_[session];
  if (from == Stage::kNew) ++outcomes.pending;
  if (from == Stage::kInFlight) --outcomes.in_flight;
  if (to == Stage::kInFlight) ++outcomes.in_flight;
  Require(outcomes.pending > 0 && outcomes.in_flight <= outcomes.pending,
          "each outcome is counted");
  if (to == Stage::kDone && --outcomes.pending == 0) outcomes_.erase(session);
}

void CloseOrder::Hold(const Request& close, Instant now) {
  held_[{close.session, close.id()}] = now.PlusNs(close.deadline.HolderElapsedNs(now) / 2);
}

void CloseOrder::Remove(const Request& close) {
  Require(held_.erase({close.session, close.id()}) == 1, "each held close is listed");
}

bool CloseOrder::IsInHurry(const Request& close, Instant now) const {
  return now.Reached(held_.at({close.session, close.id()}));
}

std::optional<std::uint64_t> CloseOrder::Next(SessionId session, bool is_in_hurry) const {
  const auto oldest = held_.lower_bound({session, 0});
  if (oldest == held_.end() || oldest->first.first != session) return std::nullopt;
  const auto outcomes = outcomes_.find(session);
  const bool may_go = outcomes == outcomes_.end() ||
                      (is_in_hurry && outcomes->second.in_flight == outcomes->second.pending);
  return may_go ? std::optional(oldest->first.second) : std::nullopt;
}

}  // namespace tenure::backends
