// Decides when a loop polls, sleeps, reads, writes, or lets a caller's thread run it. Each rule
// saves system calls or thread wake-ups. Its comment gives what the loads of the benchmarks lose
// without it, on two cores (bench/README.md, Compare two versions of Tenure).
#ifndef TENURE_TRANSPORT_STREAMS_PACING_H_
#define TENURE_TRANSPORT_STREAMS_PACING_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "base/require.h"
#include "tenure/types.h"

namespace tenure::net {

// Used on the loop's thread only.
class Pacing {
 public:
  struct Rules {
    // How long the loop busy-polls at most, instead of sleeping, while operations follow each other
    // closely. Zero: no polling. On idle cores, 300 us keep the thread awake for an answer that is
    // microseconds away, and a lone client does up to 60 % more cycles. On busy cores, the loop
    // waits a time slice for each core that it yields, which doubles the median cycle.
    absl::Duration poll = absl::ZeroDuration();
    // Write a frame before the loop's turn ends if the frame has many messages, so that the
    // receiver starts sooner. Also do so with at most one unanswered request, when there is nothing
    // to batch. Without it, 1,024 calls in flight lose 25 to 30 % of their cycles.
    bool write_early = true;
    // EpollLoop only: let a lone blocking caller run the loop on the caller's thread, which saves
    // two wake-ups. Without it, 32 client processes lose 20 % of their cycles.
    bool lend = true;
    // Older versions of gRPC's library only: delay a stream's next read until its next write
    // (RpcStream). Without it, 32 client processes lose 23 % of their cycles on gRPC 1.51.
    bool read_late = true;
  };

  // The rules for the user's option `spin`. Caps the polling at 10 ms, because timers have to wait
  // while the loop busy-polls.
  static Rules RulesFor(absl::Duration spin);

  explicit Pacing(const Rules& rules);
  const Rules& rules() const { return rules_; }

  // Records that this turn of the loop carried client operations and not just heartbeats. Only such
  // "active" turns make the loop busy-poll.
  void MarkActive() { active_ = true; }
  // Adjusts the number of requests that await an answer.
  void AddInFlight(std::int64_t change) {
    in_flight_ += change;
    Require(in_flight_ >= 0, "no more requests are answered than were asked");
  }
  std::int64_t in_flight() const { return in_flight_; }

  // Call after each turn. `now()` reads the clocks, and is called only after an active turn.
  template <typename Clock>
  void EndTurn(Clock now) {
    if (std::exchange(active_, false) && poll_ns_ > 0) EndActiveTurn(now());
  }
  // Whether operations arrive in a burst. A burst begins after kBurstTurns active turns in quick
  // succession. It ends with a gap that polling did not bridge.
  bool InBurst() const { return burst_turns_ == kBurstTurns; }
  // Whether the loop should keep busy-polling instead of going to sleep. Call it only in a burst.
  bool ShouldBusyPoll(Instant now);

  // `first_in_turn`: the stream has had nothing else to send in this turn. Without that condition,
  // a hundred events for one client would take a hundred writes.
  bool ShouldWriteNow(std::size_t elements, bool first_in_turn) const {
    return rules_.write_early && (elements >= kManyElements || (first_in_turn && in_flight_ <= 1));
  }

 private:
  static constexpr std::size_t kManyElements = 256;
  static constexpr int kBurstTurns = 8;

  void EndActiveTurn(Instant now);

  const Rules rules_;
  const std::int64_t poll_ns_;

  std::int64_t in_flight_ = 0;
  bool active_ = false;  // this turn carried operations
  int burst_turns_ = 0;  // active turns in quick succession; at most kBurstTurns
  Instant last_active_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_PACING_H_
