// JobCore: starting and stopping a job, and the loop that follows its schedule.
#include "client/jobs/job_core.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/threadless_loop.h"
#include "client/core/coordinator_core.h"
#include "client/core/error_log.h"
#include "client/waiting/blocking.h"
#include "tenure/errors.h"

namespace tenure::client_internal {
namespace {

constexpr absl::Duration kJobShortPause = absl::Seconds(1);
constexpr absl::Duration kJobLongPause = absl::Seconds(5);

}  // namespace

JobCore::JobCore(Coordinator coordinator, absl::string_view name, JobOptions options,
                 ScheduledJob::Function function)
    : coordinator_(std::move(coordinator)),
      has_name_(!name.empty()),
      options_(std::move(options)),
      function_(std::move(function)),
      keys_(coordinator_, name),
      worker_(std::make_shared<Worker>(options_.on_error ? options_.on_error
                                                         : ErrorLogOf(coordinator_, "job", name))),
      counts_(std::make_shared<TickCounts>(
          CoreOf(coordinator_) == nullptr ? nullptr : CoreOf(coordinator_)->metrics())) {}

absl::Time JobCore::WallTime() const {
  if (options_.wall_clock) return options_.wall_clock();
  // wall-clock: a job's schedule names calendar dates and times
  return HasThread(loop()) ? absl::Now() : static_cast<ThreadlessLoop&>(loop()).WallTime();
}

absl::Status JobCore::CheckOptions() const {
  const absl::Duration zero = absl::ZeroDuration();
  if (!has_name_) return absl::InvalidArgumentError("a job needs a name");
  if (options_.runs_max == 0)
    return absl::InvalidArgumentError("a job's runs_max must be at least 1");
  if (std::min(options_.run_limit, options_.late_limit) < absl::Nanoseconds(1))
    return absl::InvalidArgumentError("a job's run_limit and late_limit must be above zero");
  // `retention` alone must keep a tick's key for longer than late_limit, because a redeployed job
  // with a longer period may still try to run that tick.
  if (options_.late_limit >= options_.retention) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a job's retention must be above its late_limit of ",
        absl::FormatDuration(options_.late_limit), ", so that a late tick is not repeated"));
  }
  if (std::min(options_.retry_delay, options_.clock_skew_max) < zero)
    return absl::InvalidArgumentError(
        "a job's retry_delay and clock_skew_max must not be negative");
  if (std::max(options_.retention, options_.clock_skew_max) == absl::InfiniteDuration())
    return absl::InvalidArgumentError(
        "a job's retention and clock_skew_max must be finite, so that its keys expire");
  return absl::OkStatus();
}

void JobCore::Start() {
  absl::Status status = Refusal();
  if (status.ok()) status = MayBlock(loop());
  if (IsMisplacedCall(status) && !worker_->has_recipient())
    sessions()->WarnOfMisplacedCall("a job's start", status.message());
  if (status.ok()) status = CheckOptions();
  if (status.ok()) status = options_.schedule.After(started_ = WallTime()).status();
  if (!status.ok()) return worker_->Fail(status);
  on_shutdown_ = {
      sessions()->ending(), [weak = weak_from_this()] {
        if (const auto self = weak.lock())
          self->worker_->End(absl::CancelledError("the job's coordinator was shut down"));
      }};
  status = worker_->StartThread(loop(), [self = shared_from_this()] { self->FollowSchedule(); });
  if (!status.ok()) worker_->Fail(status);
}

void JobCore::Stop() {
  worker_->Stop(absl::CancelledError("this job was stopped"), [] {});
}

void JobCore::FollowSchedule() {
  // Check now that the backend supports idempotency keys, because the first tick may be far away. A
  // backend without that support answers without a network call.
  const absl::Status has_keys = keys_.After(absl::InfinitePast(), 1, kJobShortPause).status();
  if (absl::IsUnimplemented(has_keys)) return worker_->Fail(has_keys);
  while (!worker_->is_ending()) {
    absl::Status status = FindTick();
    if (status.ok() && !tick_.is_settled) status = RunTick();
    if (status.ok() && tick_.is_settled) status = LookAhead();
    if (absl::IsCancelled(status) || absl::IsInvalidArgument(status)) return worker_->Fail(status);
    worker_->Report(status);
    const bool is_urgent = !tick_.is_settled && (status.ok() || MayRetry(status));
    SleepWithinTick(is_urgent ? kJobShortPause : kJobLongPause, worker_->ending());
  }
}

// Sets tick_ to the latest tick that is due. The clock may have jumped back, so that can be an
// earlier tick than before.
absl::Status JobCore::FindTick() {
  const absl::Time now = WallTime();
  if (tick_.due <= now && now < tick_.next) return absl::OkStatus();
  const absl::StatusOr<absl::Time> due = options_.schedule.UpTo(now);
  if (!due.ok()) return due.status();
  const absl::StatusOr<absl::Time> next = options_.schedule.After(now);
  if (!next.ok()) return next.status();
  if (tick_.next <= now && *due < tick_.next) {
    return absl::InvalidArgumentError(
        "the schedule has forgotten a tick: its function must use its argument, and not the clock");
  }
  tick_ = {.due = *due, .next = *next, .is_settled = *due == absl::InfinitePast()};
  return absl::OkStatus();
}

// Lists the keys of later ticks shortly before the next tick, to detect a replica with a fast
// clock. Such a replica runs each tick first, so the local replica would otherwise never list the
// keys.
absl::Status JobCore::LookAhead() {
  const bool is_near = tick_.next - WallTime() <= options_.clock_skew_max + 2 * kJobLongPause;
  if (!is_near || worker_->is_ending() || std::exchange(tick_.has_looked_ahead, true))
    return absl::OkStatus();
  return IsSuperseded().status();
}

void JobCore::SleepWithinTick(absl::Duration duration, const std::stop_token& stop) const {
  // Rounded up, so that a wall clock that is coarse or stands still causes no busy loop.
  const absl::Duration until_next = absl::Ceil(tick_.next - WallTime(), absl::Milliseconds(1));
  SleepUnlessStopped(loop(), std::min(duration, until_next), stop);
}

}  // namespace tenure::client_internal
