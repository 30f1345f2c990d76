// Foresees how long a new call would wait in a session's backlog. A call that is refused at its
// start costs a fraction of one that first waits, and the client's own core may be what is
// overloaded.
#ifndef TENURE_CLIENT_SESSION_BACKLOG_PACE_H_
#define TENURE_CLIENT_SESSION_BACKLOG_PACE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Reads no clock. Not thread-safe.
class BacklogPace {
 public:
  // What a call remembers when it joins the backlog.
  std::uint32_t mark() const { return sent_; }

  void OnSent() { ++sent_; }
  // The call with that mark has reached the front of the backlog after `waited`.
  void OnFront(std::uint32_t mark, absl::Duration waited) {
    ns_per_call_ = absl::ToInt64Nanoseconds(waited) / std::max<std::uint32_t>(sent_ - mark, 1);
  }
  void OnRefused(Instant now) { foresees_until_ = now + absl::Seconds(1); }

  // Zero unless calls are being refused already. So a wrong forecast cannot hurt a mere burst.
  absl::Duration WaitBehind(std::size_t calls, Instant now) const {
    if (now.Reached(foresees_until_)) return absl::ZeroDuration();
    return absl::Nanoseconds(ns_per_call_) * static_cast<std::int64_t>(calls);
  }

 private:
  std::uint32_t sent_ = 0;  // wraps around
  std::int64_t ns_per_call_ = 0;
  Instant foresees_until_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_BACKLOG_PACE_H_
