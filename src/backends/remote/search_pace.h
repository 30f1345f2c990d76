// How often a client dials and pings members while it looks for a leader.
#ifndef TENURE_BACKENDS_REMOTE_SEARCH_PACE_H_
#define TENURE_BACKENDS_REMOTE_SEARCH_PACE_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "backends/remote/alarm.h"
#include "base/backoff.h"
#include "tenure/types.h"

namespace tenure::backends {

// A successor needs only a few round trips, so the pauses of a search begin as short as this.
inline constexpr absl::Duration kSearchPauseMin = absl::Milliseconds(2);

// A search is eager for two seconds, which covers an election. After that the client earns one dial
// a second, because each costs a member a handshake. Pings are cheap, and stay frequent.
class SearchPace {
 public:
  // With `dials_are_free`, a search stays eager.
  SearchPace(bool dials_are_free, std::uint64_t seed);

  // True from the first dial or setback until Reset().
  bool begun() const { return eager_until_.has_value(); }
  // True while the client must leave all members alone, after OnClientLimit().
  bool HoldsOff(Alarm& alarm) const { return !alarm.IsDue(hold_off_until_); }
  // An urgent dial need not be earned.
  bool MayDial(Alarm& alarm, bool is_urgent) const;
  bool MayPing(Alarm& alarm) const { return alarm.IsDue(ping_at_); }

  // The dial gets `head_start` to answer before the next one begins.
  void OnDial(Instant now, absl::Duration head_start);
  void OnPing(Instant now) { ping_at_ = now + ping_pauses_.Next(); }
  // A connection has failed, or has led to no leader.
  void OnSetback(Instant now);
  // A member had no room for this client.
  void OnClientLimit(Instant now) { hold_off_until_ = now + client_limit_pauses_.Next(); }
  // Lets the search be eager for another two seconds.
  void StayEager(Instant now);
  // The search has succeeded.
  void Reset();

 private:
  const bool dials_are_free_;
  std::optional<Instant> eager_until_;

  Backoff dial_pauses_;
  Instant dial_at_;
  Instant last_dial_;
  absl::Duration saved_;  // the time that earned dials and was not spent, as of last_dial_

  Backoff ping_pauses_;
  Instant ping_at_;

  Backoff client_limit_pauses_;
  Instant hold_off_until_;
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_SEARCH_PACE_H_
