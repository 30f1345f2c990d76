#include "client/session/busy_locks.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>

namespace tenure::client_internal {
namespace {

constexpr std::size_t kLinesMax = 256;
// A line ends the shedding that began it. It lasts while its timeouts would load the cluster.
constexpr absl::Duration kLineLasts = absl::Seconds(1);
constexpr int kTimeoutsToLast = 20;
// A timeout takes one place from the line. So there is one for four grants, and the lock never
// idles.
constexpr double kPlacesPerGrant = 0.25;

}  // namespace

// A call without a deadline sends no cancel, nor does a try. The cluster must see a call that it
// may answer at once for its owner's sake.
std::optional<BusyLocks::Key> BusyLocks::KeyOf(const Call& call) {
  if (!call.may_be_shed() || call.is_try()) return std::nullopt;
  const Operation& wait = call.operation();
  if (const auto* lock = std::get_if<AcquireLock>(&wait);
      lock != nullptr && !lock->reentrant && !lock->detect_deadlock) {
    return Key(wait.index(), lock->name);
  }
  const auto* begin = std::get_if<Begin>(&wait);
  if (begin == nullptr || begin->lock.empty()) return std::nullopt;
  return Key(wait.index(), begin->lock);
}

void BusyLocks::OnTimeout(const Call& wait, bool is_overloaded, Instant now) {
  const std::optional<Key> key = KeyOf(wait);
  if (!key.has_value()) return;
  if (!lines_.contains(*key)) {
    if (!is_overloaded) return;
    for (auto it = lines_.begin(); it != lines_.end();)
      it = HasEnded(it->second, now) ? lines_.erase(it) : std::next(it);
    if (lines_.size() == kLinesMax) return;
  }
  Line& line = lines_[*key];
  line.queued = wait.queued_;
  if (!is_overloaded && ++line.timeouts < kTimeoutsToLast) return;
  line.timeouts = 0;
  line.ends_at = now + kLineLasts;
}

bool BusyLocks::Park(const CallPtr& call, Instant now) {
  const std::optional<Key> key = call->is_admitted_ ? std::nullopt : KeyOf(*call);
  const auto found = key.has_value() ? lines_.find(*key) : lines_.end();
  if (found == lines_.end()) return false;
  Line& line = found->second;
  if (HasEnded(line, now)) {
    lines_.erase(found);
    return false;
  }
  if (line.parked.empty() && static_cast<double>(line.admitted.size()) < line.admitted_max) {
    call->is_admitted_ = true;
    line.admitted.push_back(call);
    return false;
  }
  call->queued_ = line.queued;
  line.parked.push_back(call);
  ++parked_count_;
  return true;
}

void BusyLocks::Advance(const Call& ended, absl::Duration time_needed, Instant now, Visit admit) {
  const std::optional<Key> key = KeyOf(ended);
  const auto found = key.has_value() ? lines_.find(*key) : lines_.end();
  if (found == lines_.end()) return;
  Line& line = found->second;
  const auto let_in = [&line, admit](const CallPtr& call) {
    if (call->caller_notified_) return;
    call->queued_ = nullptr;
    call->is_admitted_ = true;
    line.admitted.push_back(call);
    admit(call);
  };
  if (now.Reached(line.ends_at)) {
    std::ranges::for_each(line.passed, let_in);
    std::ranges::for_each(line.parked, let_in);
    parked_count_ -= line.passed.size() + line.parked.size();
    lines_.erase(found);
    return;
  }
  DropAnswered(line);
  while (static_cast<double>(line.admitted.size()) < line.admitted_max) {
    const CallPtr next = PopParked(line, time_needed, now);
    if (next == nullptr) return;
    let_in(next);
  }
}

bool BusyLocks::HasEnded(Line& line, Instant now) {
  DropAnswered(line);
  return line.parked.empty() && line.passed.empty() && now.Reached(line.ends_at);
}

// Calls mostly end in order. One that ends early keeps its place until those before it have ended.
void BusyLocks::DropAnswered(Line& line) {
  for (; !line.admitted.empty() && line.admitted.front()->caller_notified_;
       line.admitted.pop_front()) {
    const double change = line.admitted.front()->gave_up_ ? -1 : kPlacesPerGrant;
    line.admitted_max = std::max(1.0, line.admitted_max + change);
  }
  for (std::deque<CallPtr>* calls : {&line.passed, &line.parked}) {
    for (; !calls->empty() && calls->front()->caller_notified_; calls->pop_front()) --parked_count_;
  }
}

// The oldest call would time out just after it was sent. So one with half of its wait left goes
// first. A call without time for a round trip stays parked, and its timeout advances the line.
CallPtr BusyLocks::PopParked(Line& line, absl::Duration time_needed, Instant now) {
  while (line.parked.size() > 1 &&
         line.parked.front()->TimeLeft(now) < line.parked.front()->timeout() / 2) {
    line.passed.push_back(std::move(line.parked.front()));
    line.parked.pop_front();
  }
  if (line.parked.empty() && line.passed.empty()) return nullptr;
  const bool is_passed = line.parked.empty();
  CallPtr next = is_passed ? line.passed.back() : line.parked.front();
  if (!next->caller_notified_ && next->TimeLeft(now) < std::min(time_needed, next->timeout() / 8))
    return nullptr;
  is_passed ? line.passed.pop_back() : line.parked.pop_front();
  --parked_count_;
  return next;
}

void BusyLocks::ForEach(Visit visit) const {
  for (const auto& [key, line] : lines_) {
    std::ranges::for_each(line.passed, visit);
    std::ranges::for_each(line.parked, visit);
  }
}

}  // namespace tenure::client_internal
