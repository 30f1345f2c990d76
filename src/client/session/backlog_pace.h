// Foresees how long a new call would wait in a session's backlog. A call that is refused at its
// start costs a fraction of one that first waits, and the client's own core may be what is
// overloaded.
#ifndef TENURE_CLIENT_SESSION_BACKLOG_PACE_H_
#define TENURE_CLIENT_SESSION_BACKLOG_PACE_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "tenure/types.h"

namespace tenure::client_internal {

// Reads no clock. Not thread-safe.
class BacklogPace {
 public:
  // What a call remembers when it joins the backlog.
  struct Mark {
    Instant joined_at = Instant::InfiniteFuture();
    std::uint32_t sent_before = 0;
  };

  Mark OnJoined(Instant now) const { return {now, sent_}; }
  void OnSent(const Mark& mark, Instant now) {
    ++sent_;
    if (mark.joined_at == Instant::InfiniteFuture()) return;
    ns_per_call_ = now.HolderElapsedNs(mark.joined_at) / (sent_ - mark.sent_before);
  }

  absl::Duration WaitBehind(std::size_t calls) const {
    return absl::Nanoseconds(ns_per_call_) * static_cast<std::int64_t>(calls);
  }

 private:
  std::uint32_t sent_ = 0;  // wraps around
  std::int64_t ns_per_call_ = 0;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_SESSION_BACKLOG_PACE_H_
