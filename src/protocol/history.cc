#include "tenure/history.h"

#include <cstddef>
#include <iterator>
#include <utility>

namespace tenure {

const char* HistoryName(HistorySubject subject) {
  constexpr const char* kNames[] = {"lock", "election", "operation", "session", "cluster"};
  static_assert(std::size(kNames) == std::to_underlying(HistorySubject::kCluster) + 1);
  const auto index = static_cast<std::size_t>(subject);
  return index < std::size(kNames) ? kNames[index] : "unknown";
}

const char* HistoryName(HistoryEvent event) {
  constexpr const char* kNames[] = {"granted",         "released",   "handed_over",
                                    "closed",          "expired",    "lapsed",
                                    "broken",          "taken_over", "ended_by_recovery",
                                    "delay_ended",     "started",    "recovered",
                                    "leader_elected",  "stalled",    "members_changed",
                                    "setting_changed", "reserved",   "reservation_broken"};
  static_assert(std::size(kNames) == std::to_underlying(HistoryEvent::kReservationBroken) + 1);
  const auto index = static_cast<std::size_t>(event);
  return index < std::size(kNames) ? kNames[index] : "unknown";
}

}  // namespace tenure
