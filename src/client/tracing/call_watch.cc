#include "client/tracing/call_watch.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "client/tracing/call_names.h"
#include "client/tracing/slow_call_line.h"

namespace tenure::client_internal {

CallWatch::CallWatch(std::shared_ptr<Backend> backend, std::shared_ptr<const SessionGroup> group,
                     std::shared_ptr<Tracer> tracer, absl::Duration slow_call)
    : backend_(std::move(backend)),
      group_(std::move(group)),
      tracer_(std::move(tracer)),
      slow_call_(std::max(slow_call, absl::ZeroDuration())) {}

void CallWatch::Flush() {
  LogOmitted();
  if (!backend_->loop().OnLoop()) group_->FlushLog();
}

bool CallWatch::logs() const {
  return slow_call_ != absl::InfiniteDuration() && group_->HasLog(backend_->loop());
}

std::shared_ptr<CallRecord> CallWatch::Begin(const Operation& operation, Place place,
                                             bool is_meant_to_last) {
  const bool is_logged =
      logs() && !is_meant_to_last && !std::holds_alternative<Campaign>(operation);
  if (!(is_logged || traces()) || KindOfCall(operation).empty()) return nullptr;
  auto record = std::make_shared<CallRecord>(weak_from_this(), operation, Now(), place, is_logged);
  if (traces()) record->BeginSpan(tracer_);
  return record;
}

std::shared_ptr<CallRecord> CallWatch::Notice(const Operation& operation, Instant began,
                                              Place place) {
  if (std::holds_alternative<Campaign>(operation) || KindOfCall(operation).empty()) return nullptr;
  return std::make_shared<CallRecord>(weak_from_this(), operation, began, place,
                                      /*is_logged=*/true);
}

bool CallWatch::AdmitLine() {
  const ScopedLock lock(mutex_);
  if (const Instant now = Now(); now.Reached(second_ends_)) {
    second_ends_ = now + absl::Seconds(1);
    lines_ = 0;
  }
  if (lines_ < kLinesPerSecond) {
    ++lines_;
    return true;
  }
  if (omitted_++ > 0) return false;
  timer_ = backend_->loop().At(second_ends_, [weak = weak_from_this()] {
    if (const std::shared_ptr<CallWatch> self = weak.lock()) self->LogOmitted();
  });
  return false;
}

void CallWatch::LogOmitted() {
  ScopedLock lock(mutex_);
  const std::uint64_t count = std::exchange(omitted_, 0);
  lock.unlock();
  if (count > 0) Log(OmittedCallsLine(count));
}

}  // namespace tenure::client_internal
