#include "transport/streams/outage_probe.h"

#include <algorithm>
#include <utility>

namespace tenure::net {
namespace {

// In a long outage, the pause between dials grows to this fraction of the outage so far.
constexpr int kOutageToPause = 16;

}  // namespace

OutageProbe::OutageProbe(Loop& loop, Dial dial, std::function<void()> on_recovered)
    : loop_(loop), dial_(std::move(dial)), on_recovered_(std::move(on_recovered)) {}

void OutageProbe::BeginToWait() {
  stage_ = Stage::kWaiting;
  silent_intervals_ = 0;
  if (std::exchange(has_timer_, true)) return;
  timer_ = loop_.At(loop_.Now() + kInterval, [this] { OnTimer(); });
}

void OutageProbe::OnTimer() {
  has_timer_ = stage_ == Stage::kWaiting || stage_ == Stage::kDialing;
  if (!has_timer_) return;
  const Instant now = loop_.Now();
  if (stage_ == Stage::kWaiting && ++silent_intervals_ > kSilentIntervals) {
    stage_ = Stage::kDialing;
    stage_began_ = now;
  }
  absl::Duration pause = kInterval;
  if (stage_ == Stage::kDialing) {
    pause = std::max(pause, now.HolderElapsed(stage_began_) / kOutageToPause);
    DialOnce();
  }
  timer_ = loop_.At(now + pause, [this] { OnTimer(); });
}

void OutageProbe::DialOnce() {
  const std::uint64_t number = ++last_dial_;
  dials_[number] = dial_([this, number](bool answered) {
    if (answered) return OnAnswered();
    if (stage_ == Stage::kConfirming) stage_ = Stage::kExplained;
    dials_.erase(number);
  });
}

// The confirming dial also gives the link's own connection the time to show that it works.
void OutageProbe::OnAnswered() {
  const Instant now = loop_.Now();
  const absl::Duration took = now.HolderElapsed(std::exchange(stage_began_, now));
  DropDials();
  if (stage_ == Stage::kDialing && took >= kInterval) {
    stage_ = Stage::kConfirming;
    unanswered_for_ = took;
    return DialOnce();
  }
  const bool has_recovered = stage_ == Stage::kConfirming && 2 * took <= unanswered_for_;
  stage_ = has_recovered ? Stage::kIdle : Stage::kExplained;
  if (has_recovered) on_recovered_();
}

void OutageProbe::DropDials() {
  has_timer_ = false;
  timer_.Cancel();
  dials_.clear();
}

}  // namespace tenure::net
