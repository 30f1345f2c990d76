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
    // How long the loop busy-polls at most, instead of sleeping, after a turn that carried
    // operations. Polling keeps the thread awake for an answer that is microseconds away. An idle
    // loop never polls. Zero: no polling.
    absl::Duration poll = absl::Microseconds(300);
    // Let a lone blocking caller run the loop on the caller's thread, which saves two wake-ups.
    // Between that caller's calls, sockets may be polled up to a millisecond late. That suits a
    // client, but not a member.
    bool lend = false;
    // Delay a stream's next read until its next write. The write then carries the HTTP/2 window
    // update, which saves a packet.
    bool read_late = true;
    // While at most one request is unanswered, run the work that follows from a gRPC event before
    // polling for further events.
    bool work_first = true;
    // Write a frame before the loop's turn ends if the frame has many messages, so that the
    // receiver starts sooner. Also do so with at most one unanswered request, when there is nothing
    // to batch.
    bool write_early = true;
    // A client holds requests back for a moment while many others are unanswered, so that they
    // share a frame. The client's backend applies this rule, not Pacing: see
    // ReplicatedOptions::batch.
    bool batch = true;

    // Returns a copy with the rules in `names` switched off. `names` is a comma-separated list of
    // poll, lend, read_late, work_first, write_early and batch.
    Rules Without(absl::string_view names) const;
    // Returns a copy without the rules that the environment variable TENURE_PACING_OFF lists. Only
    // a build with the CMake preset `bench` reads that variable; other builds get an unchanged
    // copy.
    Rules WithoutThoseOff() const;
  };

  // gRPC reads into buffers of at least this size (GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE). They are
  // large because a frame that crosses the end of a buffer costs a second read and a window update.
  static constexpr int kReadBufferBytes = 32 << 10;

  // Converts the user's option `spin` to Rules::poll. Caps it at 10 ms, because timers have to wait
  // while the loop busy-polls.
  static absl::Duration PollFor(absl::Duration spin);

  // Applies `rules`, except for those that TENURE_PACING_OFF switches off (WithoutThoseOff).
  explicit Pacing(const Rules& rules);

  // ---- From the loop's thread only

  // Records that this turn of the loop carried client operations and not just heartbeats. More are
  // likely to follow soon, so the loop busy-polls after such an "active" turn.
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
  // Whether the loop should keep busy-polling instead of going to sleep.
  bool ShouldBusyPoll() const;
  void BeforeSleep();

  // Whether the loop's own thread should pause, so that the caller it just answered can drive the
  // next call. True if that caller was alone and no answer is pending. Called after each turn.
  bool ShouldPause();
  // True while requests are unanswered or threads wait for an answer. In that case the loop's own
  // thread must resume as soon as a caller leaves GrpcLoop::Drive.
  bool AwaitsAnswers() const {
    return in_flight_ > 0 || waiters_.load(std::memory_order_relaxed) > 0;
  }

  // Chooses when a stream starts its next Read after it has received a frame of `bytes`. Only a
  // pending Read detects a broken connection, so the delay is short while an answer is expected.
  enum class NextRead : std::uint8_t { kAtOnce, kAfterTurn, kBeforeSleep, kLater };
  NextRead ReadAfter(std::size_t bytes, bool answer_expected) const;

  bool ShouldWriteNow(std::size_t elements) const {
    return rules_.write_early && (elements >= kManyElements || in_flight_ <= 1);
  }

  // ---- From any thread

  // Records that a blocking caller starts (true) or stops (false) waiting for an answer without
  // driving the loop.
  void NoteWaiter(bool waits);

 private:
  static constexpr std::size_t kLongFrameBytes = 8192;
  static constexpr std::size_t kManyElements = 256;
  // How long the loop busy-polls at most after an isolated operation. Only a burst of back-to-back
  // operations gets the full Rules::poll.
  static constexpr std::int64_t kFirstPollNs = 50'000;
  // The longest gap between two active turns of a burst. It exceeds the default Rules::poll, so
  // that a burst is also detected on a machine where slow wake-ups spread operations apart. The
  // longer polling of a burst then avoids those wake-ups.
  static constexpr std::int64_t kBurstGapMaxNs = 1'000'000;
  static constexpr int kBurstTurns = 8;

  // Whether operations arrive in a burst. A burst begins after kBurstTurns active turns in quick
  // succession, and ends with a gap above kBurstGapMaxNs.
  bool InBurst() const { return burst_turns_ == kBurstTurns; }

  const Rules rules_;
  const std::int64_t poll_ns_;

  std::int64_t in_flight_ = 0;
  bool active_ = false;  // this turn carried operations
  int burst_turns_ =
      0;  // active turns in a row with gaps up to kBurstGapMaxNs; at most kBurstTurns
  Instant last_active_;
  Instant poll_until_;

  std::atomic<int> waiters_{0};        // threads that wait for an answer without driving the loop
  std::atomic<int> waiters_ended_{0};  // waiters answered since the last ShouldPause()
};

}  // namespace tenure::grpc_transport

#endif  // TENURE_TRANSPORT_GRPC_PACING_H_
