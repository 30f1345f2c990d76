// Finds out that the network is back, while a link's own connection is still silent.
//
// TCP doubles its pause after each lost retransmission (RFC 6298, section 5.5). So after an outage
// of 2 s, a connection can stay silent for another 1.4 s, although a new one would work at once.
//
// A silent link may also be slow, and then a new connection would only lose its progress. So the
// probe demands that dials have gone unanswered, and that a later dial is at least twice as quick.
// On a slow link, all dials take about the same time.
#ifndef TENURE_TRANSPORT_STREAMS_OUTAGE_PROBE_H_
#define TENURE_TRANSPORT_STREAMS_OUTAGE_PROBE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "absl/time/time.h"
#include "tenure/loop.h"

namespace tenure::net {

// Used on its loop only.
class OutageProbe {
 public:
  // Begins a connection to the peer, which the result's destructor closes. Later it calls `done`
  // once, with whether the peer has answered. `done` may destroy the result.
  using Dial = std::function<std::shared_ptr<void>(std::function<void(bool answered)> done)>;

  // The least time between two dials, and so about the delay of a recovery.
  static constexpr absl::Duration kInterval = absl::Milliseconds(200);
  // Dials begin after this many intervals of silence. TCP gets over a shorter outage as quickly.
  static constexpr int kSilentIntervals = 3;

  // `on_recovered` should replace the link's connection.
  OutageProbe(Loop& loop, Dial dial, std::function<void()> on_recovered);

  // The link has sent a message that the peer should answer. Reads no clock on a busy link.
  void OnAsked() {
    if (stage_ == Stage::kIdle) BeginToWait();
  }
  // The peer has sent something, or the connection has ended for another reason than silence.
  void Reset() {
    if (stage_ > Stage::kWaiting) DropDials();
    stage_ = Stage::kIdle;
  }

 private:
  enum class Stage : std::uint8_t {
    kIdle,
    kWaiting,     // for an answer on the link
    kDialing,     // at intervals, until a dial is answered
    kConfirming,  // one more dial shows how quick the network is now
    kExplained,   // the network is not the cause, or is slow
  };

  void BeginToWait();
  void OnTimer();
  void DialOnce();
  void OnAnswered();
  void DropDials();

  Loop& loop_;
  const Dial dial_;
  const std::function<void()> on_recovered_;
  Stage stage_ = Stage::kIdle;
  int silent_intervals_ = 0;
  bool has_timer_ = false;
  TimerHandle timer_;
  Instant stage_began_;
  absl::Duration unanswered_for_;  // how long the stage kDialing has lasted
  std::uint64_t last_dial_ = 0;
  std::map<std::uint64_t, std::shared_ptr<void>> dials_;
};

}  // namespace tenure::net

#endif  // TENURE_TRANSPORT_STREAMS_OUTAGE_PROBE_H_
