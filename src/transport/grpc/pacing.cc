#include "transport/grpc/pacing.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_split.h"
#include "tenure/loop.h"

namespace tenure::grpc_transport {

Pacing::Rules Pacing::Rules::WithoutThoseOff() const {
#ifdef TENURE_PACING_SWITCHES
  if (const char* const off = std::getenv("TENURE_PACING_OFF")) return Without(off);
#endif
  return *this;
}

Pacing::Rules Pacing::Rules::Without(absl::string_view names) const {
  Rules rest = *this;
  for (const absl::string_view name : absl::StrSplit(names, ',')) {
    if (name == "poll") rest.poll = absl::ZeroDuration();
    if (name == "lend") rest.lend = false;
    if (name == "read_late") rest.read_late = false;
    if (name == "work_first") rest.work_first = false;
    if (name == "write_early") rest.write_early = false;
    if (name == "batch") rest.batch = false;
  }
  return rest;
}

absl::Duration Pacing::PollFor(absl::Duration spin) {
  return std::min(spin, absl::Milliseconds(10));
}

Pacing::Pacing(const Rules& rules)
    : rules_(rules.WithoutThoseOff()), poll_ns_(absl::ToInt64Nanoseconds(rules_.poll)) {}

void Pacing::EndTurn() {
  // Sets until when the loop busy-polls. A turn without operations extends that time only while
  // requests await an answer.
  const bool active = std::exchange(active_, false);
  if (poll_ns_ <= 0 || (!active && in_flight_ <= 0)) return;
  const Instant now = ReadMonotonicClocks();
  if (active) {
    const bool close = now.LeaderElapsedNs(last_active_) <= kBurstGapMaxNs;
    burst_turns_ = close ? std::min(burst_turns_ + 1, kBurstTurns) : 0;
    last_active_ = now;
  }
  poll_until_ = now.PlusNs(InBurst() ? poll_ns_ : std::min(poll_ns_, kFirstPollNs));
}

bool Pacing::ShouldBusyPoll() const {
  return poll_ns_ > 0 && !ReadMonotonicClocks().Reached(poll_until_);
}

void Pacing::BeforeSleep() {
  if (InBurst() && ReadMonotonicClocks().LeaderElapsedNs(last_active_) > kBurstGapMaxNs)
    burst_turns_ = 0;
}

bool Pacing::ShouldPause() {
  if (!rules_.lend || waiters_ended_.load(std::memory_order_relaxed) == 0) return false;
  const int ended = waiters_ended_.exchange(0, std::memory_order_relaxed);
  return ended == 1 && !AwaitsAnswers();
}

void Pacing::NoteWaiter(bool waits) {
  if (waits) {
    waiters_.fetch_add(1, std::memory_order_relaxed);
  } else {
    const int before = waiters_.fetch_sub(1, std::memory_order_relaxed);
    Require(before > 0, "only a thread that waits is answered");
    waiters_ended_.fetch_add(1, std::memory_order_relaxed);
  }
}

Pacing::NextRead Pacing::ReadAfter(std::size_t bytes, bool answer_expected) const {
  if (!rules_.read_late) return NextRead::kAtOnce;
  // More data is likely to follow a long frame. So reading soon is worth a separate HTTP/2 window
  // update.
  if (bytes >= kLongFrameBytes) return NextRead::kAfterTurn;
  return answer_expected || !InBurst() ? NextRead::kBeforeSleep : NextRead::kLater;
}

}  // namespace tenure::grpc_transport
