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
// Two schedules that both tick for this long are no deployment any more.
constexpr absl::Duration kDeploymentMax = absl::Hours(1);

std::unique_ptr<JobSeries> OpenJobSeries(const Coordinator& coordinator, absl::string_view name) {
  if (!HandleRefusal(SessionsOf(coordinator).get()).ok()) return nullptr;
  const std::shared_ptr<ClientMetrics>& metrics = CoreOf(coordinator)->metrics();
  return metrics == nullptr ? nullptr : metrics->jobs().Open(name);
}

}  // namespace

JobCore::JobCore(Coordinator coordinator, absl::string_view name, JobOptions options,
                 ScheduledJob::Function function)
    : coordinator_(std::move(coordinator)),
      name_(name),
      options_(std::move(options)),
      function_(std::move(function)),
      keys_(coordinator_, name),
      worker_(std::make_shared<Worker>(options_.on_error ? options_.on_error
                                                         : ErrorLogOf(coordinator_, "job", name))),
      counts_(std::make_shared<TickCounts>(OpenJobSeries(coordinator_, name))) {}

absl::Time JobCore::WallTime() const {
  if (options_.wall_clock) return options_.wall_clock();
  // wall-clock: a job's schedule names calendar dates and times
  return HasThread(loop()) ? absl::Now() : static_cast<ThreadlessLoop&>(loop()).WallTime();
}

absl::Status JobCore::CheckOptions() const {
  const absl::Duration zero = absl::ZeroDuration();
  if (name_.empty()) return absl::InvalidArgumentError("a job needs a name");
  if (options_.runs_max == 0)
    return absl::InvalidArgumentError("a job's runs_max must be at least 1");
  if (std::min({options_.run_limit, options_.late_limit, options_.retention}) <
      absl::Nanoseconds(1))
    return absl::InvalidArgumentError(
        "a job's run_limit, late_limit and retention must be above zero");
  if (std::min(options_.retry_delay, options_.clock_skew_max) < zero)
    return absl::InvalidArgumentError(
        "a job's retry_delay and clock_skew_max must not be negative");
  if (std::max({options_.late_limit, options_.retention, options_.clock_skew_max}) ==
      absl::InfiniteDuration()) {
    return absl::InvalidArgumentError(
        "a job's late_limit, retention and clock_skew_max must be finite, so that its keys expire");
  }
  return options_.schedule.status();
}

void JobCore::Fail(const absl::Status& why) {
  if (!worker_->End(why)) return;
  if (JobSeries* const series = counts_->series()) series->OnEndedByError();
  if (options_.on_error) return worker_->Report(why);
  if (const auto log = ErrorLogOf(coordinator_, "job", name_, LogRecord::Level::kError))
    log({why.code(), absl::StrCat("has ended for good: ", why.message())});
}

void JobCore::ShowNextDue(absl::Time due) const {
  if (JobSeries* const series = counts_->series()) series->OnNextDue(due);
}

void JobCore::Start() {
  absl::Status status = Refusal();
  if (status.ok()) status = MayBlock(loop());
  if (IsMisplacedCall(status) && !worker_->has_recipient())
    sessions()->WarnOfMisplacedCall("a job's start", status.message());
  if (status.ok()) status = CheckOptions();
  if (!status.ok()) return Fail(status);
  started_ = WallTime();
  ShowNextDue(started_);
  on_shutdown_ = {sessions()->ending(), [weak = weak_from_this()] {
                    const auto self = weak.lock();
                    if (self == nullptr) return;
                    self->worker_->End(absl::CancelledError("the job's coordinator was shut down"));
                    if (JobSeries* const series = self->counts_->series()) series->CloseGauges();
                  }};
  status = worker_->StartThread(loop(), [self = shared_from_this()] { self->FollowSchedule(); });
  if (!status.ok()) Fail(status);
}

void JobCore::Stop() {
  worker_->Stop(absl::CancelledError("this job was stopped"), [] {});
  if (JobSeries* const series = counts_->series()) series->CloseGauges();
}

void JobCore::FollowSchedule() {
  // Check now that the backend supports idempotency keys, because the first tick may be far away. A
  // backend without that support answers without a network call.
  const absl::Status has_keys = keys_.After(absl::InfinitePast(), 1, kJobShortPause).status();
  if (absl::IsUnimplemented(has_keys)) return Fail(has_keys);
  while (!worker_->is_ending()) {
    // A user's function may be wrong only for a while, as around a change of the clocks.
    if (const absl::Status found = FindTick(); !found.ok()) {
      worker_->Report(found);
      SleepUnlessStopped(loop(), kJobLongPause, worker_->ending());
      continue;
    }
    absl::Status status = WatchFailure();
    if (status.ok() && !tick_.is_settled) {
      status = RunTick();
      if (status.ok()) status = WatchFailure();
    }
    if (tick_.is_settled) ShowNextDue(tick_.next);
    if (status.ok() && tick_.is_settled) status = LookAhead();
    if (absl::IsCancelled(status) || absl::IsInvalidArgument(status)) return Fail(status);
    worker_->Report(status);
    if (std::exchange(tick_.queues_again, false)) continue;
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
    tick_ = {};  // the schedule may have changed for good, so its next answer counts
    return absl::InvalidArgumentError(
        "the schedule has forgotten a tick: its function must use its argument, and not the clock");
  }
  head_start_.OnNewTick();
  tick_ = {.due = *due, .next = *next, .is_settled = *due == absl::InfinitePast()};
  return absl::OkStatus();
}

// Lists the keys since the last look, shortly before the next tick. That shows a replica with a
// fast clock or another schedule. Such a replica runs its ticks alone, so nothing else would show
// it.
absl::Status JobCore::LookAhead() {
  const bool is_near = tick_.next - WallTime() <= options_.clock_skew_max + 2 * kJobLongPause;
  if (!is_near || worker_->is_ending() || std::exchange(tick_.has_looked_ahead, true))
    return absl::OkStatus();
  const absl::Time from =
      last_look_ == absl::InfinitePast() ? TickBefore(tick_.due) : std::min(last_look_, tick_.due);
  last_look_ = tick_.due;
  absl::StatusOr<std::vector<absl::Time>> keys = keys_.After(from, TickKeys::kListedMax);
  if (!keys.ok()) return keys.status();
  WarnOfOtherSchedule(*keys);
  WarnOfKeysAhead(*std::move(keys));
  return absl::OkStatus();
}

// A deployment ends the other schedule's ticks soon after their first one, or soon after this
// replica's start. So it takes two such ticks to show that the schedules differ for good.
void JobCore::WarnOfOtherSchedule(const std::vector<absl::Time>& keys) {
  const absl::Time now = WallTime();
  for (const absl::Time key : keys) {
    if (key > now) break;
    if (options_.schedule.After(key - absl::Nanoseconds(1)).value_or(key) == key) continue;
    const TickKeys::State state = keys_.StateOf(key).value_or(TickKeys::State::kNotBegun);
    if (state == TickKeys::State::kNotBegun) continue;
    if (!foreign_tick_.has_value() || key - *foreign_tick_ > RetentionOfTick()) foreign_tick_ = key;
    if (key - std::max(*foreign_tick_, started_) < kDeploymentMax) continue;
    worker_->Report(absl::FailedPreconditionError(absl::StrCat(
        "another replica has run '", keys_.KeyOf(*foreign_tick_), "' and '", keys_.KeyOf(key),
        "', which this replica's schedule lacks, so the ticks of both run: give all replicas the "
        "same schedule, and the same time zone data (tzdata)")));
    foreign_tick_ = key;
  }
}

void JobCore::SleepWithinTick(absl::Duration duration, const std::stop_token& stop) const {
  // Rounded up, so that a wall clock that is coarse or stands still causes no busy loop.
  const absl::Duration until_next = absl::Ceil(tick_.next - WallTime(), absl::Milliseconds(1));
  SleepUnlessStopped(loop(), std::min(duration, until_next), stop);
}

}  // namespace tenure::client_internal
