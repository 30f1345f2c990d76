#include "client/tracing/call_record.h"

#include <variant>

#include "base/run_or_terminate.h"
#include "client/tracing/call_watch.h"
#include "client/tracing/slow_call_line.h"

namespace tenure::client_internal {
namespace {

Revision TokenIn(const Operation& operation) {
  return std::visit(
      [](const auto& one) -> Revision {
        if constexpr (requires { one.token; }) return one.token;
        return 0;
      },
      operation);
}

}  // namespace

CallRecord::CallRecord(std::weak_ptr<CallWatch> watch, const Operation& operation, Instant began,
                       Place place, bool is_logged)
    : watch_(std::move(watch)),
      kind_(KindOfCall(operation)),
      name_(operation),
      is_logged_(is_logged),
      place_(place),
      since_(began),
      token_(TokenIn(operation)) {}

void CallRecord::BeginSpan(std::shared_ptr<Tracer> tracer) {
  tracer_ = std::move(tracer);
  span_ =
      RunOrTerminate([this] { return tracer_->Begin({.kind = kind_, .name = name_.ForTracer()}); });
}

void CallRecord::MoveTo(Place place) {
  if (const std::shared_ptr<CallWatch> watch = watch_.lock()) {
    const Instant before = std::exchange(since_, watch->Now());
    times_[std::to_underlying(place_)] += since_.HolderElapsed(before);
  }
  place_ = place;
}

void CallRecord::OnQueued(const std::shared_ptr<const Reply>& queued) {
  if (first_queued_ == nullptr) first_queued_ = queued;
  MoveTo(Place::kQueue);
}

void CallRecord::End(const absl::Status& status) noexcept {
  MoveTo(Place::kClient);
  const Blocker blocker = BlockerIn(first_queued_.get());
  const CallEnd end = {.status = status,
                       .token = token_,
                       .in_client = TimeAt(Place::kClient),
                       .on_the_way = TimeAt(Place::kWay),
                       .in_queue = TimeAt(Place::kQueue),
                       .holder = blocker.label};
  if (span_ != nullptr) RunOrTerminate([&] { std::exchange(span_, nullptr)->End(end); });
  const std::shared_ptr<CallWatch> watch = is_logged_ ? watch_.lock() : nullptr;
  if (watch != nullptr && watch->IsSlow(DurationOf(end)) && watch->AdmitLine())
    watch->Log(SlowCallLine({.kind = kind_, .name = name_.ForLog()}, end, blocker));
}

}  // namespace tenure::client_internal
