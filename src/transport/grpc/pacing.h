// Decides when a gRPC loop polls, sleeps, reads, writes, or lets a caller's thread run it. Each
// rule saves system calls or thread wake-ups. Each can be switched off to measure its effect
// (docs/performance.md).
#ifndef TENURE_TRANSPORT_GRPC_PACING_H_
#define TENURE_TRANSPORT_GRPC_PACING_H_

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "base/require.h"
#include "tenure/types.h"

namespace tenure::grpc_transport {

class Pacing {
 public:
  struct Rules {
    // The longest busy-polling after a turn that carried operations. Polling keeps the thread awake
    // for an answer that is microseconds away. An idle loop never polls. Zero: no polling.
    absl::Duration poll = absl::Microseconds(300);
    // Let a lone blocking caller run the loop on its own thread, which saves two wake-ups. Between
    // its calls, sockets may be polled up to a millisecond late. That suits a client, but not a
    // member.
    bool lend = false;
    // Delay a stream's next read until its next write. The write then carries the HTTP/2 window
    // update, which saves a packet.
    bool read_late = true;
    // While at most one operation is under way, handle an event before polling for the next event.
    bool work_first = true;
    // Write a frame before the turn ends if it has many elements, so that the receiver starts
    // sooner. Also do so with at most one operation under way, when there is nothing to batch.
    bool write_early = true;
    // A client holds requests back for a moment while many others are unanswered, so that they
    // share a frame. Its backend applies this rule: see ReplicatedOptions::batch.
    bool batch = true;

    // Returns a copy with the rules in `names` switched off. `names` is a comma-separated list of
    // poll, lend, read_late, work_first, write_early and batch.
    Rules Without(absl::string_view names) const;
    // Returns a copy without the rules that the environment variable TENURE_PACING_OFF lists.
    // Only the preset `bench` reads that variable.
    Rules WithoutThoseOff() const;
  };

  // gRPC reads into buffers of at least this size (GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE). A frame that
  // crosses the end of one costs a second read and a window update.
  static constexpr int kReadBufferBytes = 32 << 10;

  // Converts a user's `spin` to Rules::poll. The result is capped, as timers wait while a loop
  // polls.
  static absl::Duration PollFor(absl::Duration spin);

  // Applies `rules`, except for those that TENURE_PACING_OFF switches off (WithoutThoseOff).
  explicit Pacing(const Rules& rules);

  // ---- From the loop's thread only

  // Records that this turn carried operations and not just heartbeats. More are likely to follow
  // soon.
  void MarkActive() { active_ = true; }
  // Adjusts the number of requests that await an answer.
  void AddInFlight(std::int64_t change) {
    in_flight_ += change;
    Require(in_flight_ >= 0, "no more requests are answered than were asked");
  }
  bool HasInFlight() const { return in_flight_ > 0; }

  void EndTurn();
  // Whether to poll for more events before running timers and posted work. With one operation under
  // way no further event is expected, and polling costs a system call.
  bool ShouldPollForMore() const { return !rules_.work_first || in_flight_ > 1; }
  // Whether to poll once more before the loop sleeps.
  bool ShouldBusyPoll() const;
  void BeforeSleep();

  // Whether the loop's own thread should pause, so that the caller it just answered can drive the
  // next call. True if that caller was alone and no answer is pending. Called after each turn.
  bool ShouldPause();
  // Whether requests or waiting threads remain. Then the loop's own thread must resume after Drive.
  bool AwaitsAnswers() const {
    return in_flight_ > 0 || waiters_.load(std::memory_order_relaxed) > 0;
  }

  // When a stream starts its next Read after a frame of `bytes`. Only a pending Read detects a
  // failure, so the delay is short while an answer is expected.
  enum class NextRead : std::uint8_t { kAtOnce, kAfterTurn, kBeforeSleep, kLater };
  NextRead ReadAfter(std::size_t bytes, bool answer_expected) const;

  bool ShouldWriteNow(std::size_t elements) const {
    return rules_.write_early && (elements >= kManyElements || in_flight_ <= 1);
  }

  // ---- From any thread

  // A thread starts or stops waiting for an answer without running the loop.
  void NoteWaiter(bool waits);

 private:
  static constexpr std::size_t kLongFrameBytes = 8192;
  static constexpr std::size_t kManyElements = 256;
  // The polling limit outside a burst. Only back-to-back operations get the full Rules::poll.
  static constexpr std::int64_t kFirstPollNs = 50'000;
  // The longest gap between two active turns of a burst. It exceeds the default Rules::poll, so
  // that a burst is also detected on a machine where slow wake-ups spread operations apart. The
  // longer polling of a burst then avoids those wake-ups.
  static constexpr std::int64_t kBurstGapMaxNs = 1'000'000;
  static constexpr int kBurstTurns = 8;

  // True after kBurstTurns active turns in quick succession, until a gap above kBurstGapMaxNs is
  // seen.
  bool InBurst() const { return burst_turns_ == kBurstTurns; }

  const Rules rules_;
  const std::int64_t poll_ns_;

  std::int64_t in_flight_ = 0;
  bool active_ = false;  // this turn carried operations
  int burst_turns_ =
      0;  // active turns in a row with gaps up to kBurstGapMaxNs; at most kBurstTurns
  Instant last_active_;
  Instant poll_until_;

  std::atomic<int> waiters_{0};        // threads that wait for an answer, without driving
  std::atomic<int> waiters_ended_{0};  // waiters answered since the last ShouldPause()
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_PACING_H_
