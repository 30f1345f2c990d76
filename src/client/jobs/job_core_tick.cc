// JobCore: what a replica does for one tick.
//
// Invariant: an old tick has no valid run after a newer tick has begun, provided that clocks differ
// by less than `clock_skew_max` (tests/models/ticks.pml). Before each run, the replica holds the
// job's lock through its attempt, lists the keys of later ticks, and then reads its own clock. No
// other tick begins while that attempt is valid. If a newer tick has begun earlier, that tick was
// due by some replica's clock, and the local replica detects it in one of two ways:
// - The newer tick's key is listed. The tick is less than `clock_skew_max` ahead of the local
//   clock, so the key is not ignored.
// - The newer tick's key has expired. Expiry takes more than `clock_skew_max`, so the tick is due
//   by the local clock.
#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/jobs/job_core.h"
#include "client/jobs/run_core.h"
#include "client/keys/attempt_session.h"
#include "client/waiting/user_code.h"
#include "protocol/grace.h"

namespace tenure::client_internal {
namespace {

// How often a replica reads the key of a failed tick.
constexpr absl::Duration kFailureReadInterval = absl::Seconds(10);

// Returns the error for a failed run. The error omits the payloads of `why`, such as the one that
// IsOwnershipLost() tests, so that it can always be stored as the tick's outcome.
absl::Status FailureOfRun(const std::string& key, std::uint32_t number, std::uint32_t runs_max,
                          const absl::Status& why) {
  return {why.code(),
          absl::StrCat("run ", number, " of ", runs_max, " for '", key, "' failed",
                       number < runs_max ? "" : ", and was the last", ": ", why.message())};
}

}  // namespace

// Each replica may ask for the key until the next tick is due by its own clock. A redeployed job
// with a longer period may ask for it within `late_limit`.
absl::Duration JobCore::RetentionOfTick() const {
  const absl::Duration period = std::min(tick_.next - tick_.due, absl::Hours(24 * 366 * 4));
  return period + options_.clock_skew_max + std::max(options_.retention, options_.late_limit);
}

absl::Time JobCore::TickBefore(absl::Time tick) const {
  return options_.schedule.UpTo(tick - absl::Nanoseconds(1)).value_or(absl::InfinitePast());
}

void JobCore::OnOutcome(bool has_failed, Instant kept_until) {
  tick_.is_settled = true;
  accounted_for_ = tick_.due;
  if (!has_failed) return head_start_.OnSuccess();
  tick_.failure_kept_until = kept_until;
  tick_.next_look_at_failure = loop().Now();
}

// Only an operator's `forget` repeats the tick. The key is also gone after it has expired, and in a
// cluster that has replaced the one with the failure. A client never returns to a replaced cluster.
// So one cluster has answered both reads of the key if its id is the same before the first read
// and after the second.
absl::Status JobCore::WatchFailure() {
  if (!tick_.failure_kept_until.has_value() || !loop().Now().Reached(tick_.next_look_at_failure) ||
      worker_->is_ending()) {
    return absl::OkStatus();
  }
  tick_.next_look_at_failure = loop().Now() + kFailureReadInterval;
  const absl::StatusOr<ClusterId> before = keys_.Cluster();
  if (!before.ok()) return before.status();
  const absl::StatusOr<TickKeys::State> state = keys_.StateOf(tick_.due);
  if (!state.ok()) return state.status();
  if (*state == TickKeys::State::kFailed) {
    tick_.cluster_of_failure = *before;
    return absl::OkStatus();
  }
  const absl::StatusOr<ClusterId> after = keys_.Cluster();
  if (!after.ok()) return after.status();
  const bool has_expired = loop().Now().Reached(*std::exchange(tick_.failure_kept_until, {}));
  if (!has_expired && tick_.cluster_of_failure == *after) {
    tick_.is_settled = false;
    tick_.is_repeated = true;
    accounted_for_ = TickBefore(tick_.due);  // so that the repeat can count as skipped
  }
  return absl::OkStatus();
}

void JobCore::LetOthersGoFirst() const {
  const absl::Duration most =
      std::min<absl::Duration>(options_.late_limit, tick_.next - tick_.due) / 2;
  const absl::Duration head_start = head_start_.Length(options_.clock_skew_max, most);
  if (head_start > absl::ZeroDuration() && Lateness() < head_start)
    SleepWithinTick(head_start - Lateness(), worker_->ending());
}

absl::Status JobCore::RunTick() {
  LetOthersGoFirst();
  if (IsTooLateToBegin()) {
    const absl::StatusOr<TickKeys::State> state = keys_.StateOf(tick_.due);
    if (!state.ok()) return state.status();
    if (*state == TickKeys::State::kNotBegun) {
      ReportSkipped(tick_.due);
      // Keep watching the tick for clock_skew_max, because a replica with a slower clock can still
      // begin it, and die.
      tick_.is_settled = Lateness() > options_.late_limit + options_.clock_skew_max;
      return absl::OkStatus();
    }
  }
  const Instant asked_at = loop().Now();
  absl::StatusOr<Begun> begun =
      keys_.Begin(tick_.due, tick_.next - WallTime(), RetentionOfTick(), worker_->ending());
  if (!begun.ok()) return begun.status();
  const bool is_new =
      begun->state == Begun::State::kStarted && begun->attempt.recovery_point().empty();
  if (!is_new && tick_.due < started_) head_start_.OnRunBeforeStart();
  if (begun->state == Begun::State::kDone)
    OnOutcome(!begun->outcome.result.ok(), asked_at + begun->outcome.expires_in);
  // Report the skipped tick now. The run that blocks this tick may hang, and then no later run
  // would report the tick.
  if (begun->state == Begun::State::kInProgress && WallTime() >= tick_.next)
    ReportSkipped(tick_.due);
  if (begun->state != Begun::State::kStarted) return absl::OkStatus();
  const auto attempt = std::make_shared<Attempt>(std::move(begun->attempt));
  const absl::Status ran = RunAttempt(attempt);
  // Abandon here, and wait for the answer. The destructor would do so in the background, but the
  // process may be about to exit.
  if (attempt->Valid()) attempt->Abandon(TickKeys::kTimeout).IgnoreError();
  return ran;
}

absl::Status JobCore::RunAttempt(const AttemptPtr& attempt) {
  const bool has_begun = !attempt->recovery_point().empty();
  std::uint32_t runs = TickKeys::RunsIn(attempt->recovery_point());
  if (runs >= options_.runs_max) {
    const absl::Status failure =
        FailureOfRun(attempt->key(), runs, options_.runs_max,
                     absl::AbortedError("it lost its process, its session or its attempt"));
    worker_->Report(failure);
    return Store(*attempt, failure);
  }
  if (!has_begun) ReportSkipped(TickBefore(tick_.due));
  const EitherStop stop(worker_->ending(), attempt->lost());
  // A run that began with only the grace left would be stopped at once, and still count.
  const auto await_renewal = [&] {
    const EitherStop renewed(stop.token(), SessionOfAttempt(*attempt).renewed());
    if (!renewed.token().stop_requested())
      SleepUnlessStopped(loop(), absl::InfiniteDuration(), renewed.token());
    return !worker_->is_ending() && attempt->Valid();
  };
  // The run_limit can store a failure while this thread hangs, and cannot look at it. The attempt's
  // checkpoint succeeds only if this cluster still has the key.
  if (runs + 1 == options_.runs_max && options_.run_limit != absl::InfiniteDuration()) {
    if (const absl::StatusOr<ClusterId> cluster = keys_.Cluster(); cluster.ok())
      tick_.cluster_of_failure = *cluster;
  }
  while (await_renewal()) {
    const absl::StatusOr<bool> is_superseded = IsSuperseded();
    tick_.is_settled = is_superseded.value_or(false);
    if (tick_.is_settled || (!has_begun && IsTooLateToBegin())) return absl::OkStatus();
    absl::Status may_run = is_superseded.status();
    // The checkpoint counts the run towards runs_max. The call has no timeout, because a checkpoint
    // that timed out could count a run that never starts. The session's lease still limits the
    // wait.
    if (may_run.ok())
      may_run = attempt->Checkpoint(TickKeys::PointOf(runs + 1), absl::InfiniteDuration());
    if (!may_run.ok()) {
      worker_->Report(may_run);
      SleepWithinTick(absl::Seconds(1), stop.token());
      continue;
    }
    ShowNextDue(tick_.next);
    await_renewal();  // the checkpoint may have outlasted an outage
    const std::optional<absl::StatusOr<std::string>> result = Run(attempt, ++runs);
    head_start_.OnOwnRun(/*has_succeeded=*/result.has_value() && result->ok());
    if (!result.has_value()) return absl::OkStatus();
    worker_->Report(result->status());
    if (result->ok() || runs == options_.runs_max) return Store(*attempt, *result);
    SleepWithinTick(options_.retry_delay, stop.token());
    // The cause may lie in this replica, so a replica that waits gets the next run.
    tick_.queues_again = true;
    break;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> JobCore::IsSuperseded() {
  absl::StatusOr<std::vector<absl::Time>> later = keys_.After(tick_.due, TickKeys::kListedMax);
  if (!later.ok()) return later.status();
  const absl::Time now = WallTime();
  const bool has_newer = !later->empty() && later->front() <= now + options_.clock_skew_max;
  WarnOfKeysAhead(*std::move(later));
  return has_newer || now >= tick_.next;
}

void JobCore::WarnOfKeysAhead(std::vector<absl::Time> keys) {
  const absl::Time now = WallTime();
  std::erase_if(keys, [&](absl::Time tick) { return tick <= now + options_.clock_skew_max; });
  for (const absl::Time tick : keys) {
    if (std::ranges::contains(too_far_ahead_, tick)) continue;
    worker_->Report(absl::OutOfRangeError(
        absl::StrCat("ignores the key '", keys_.KeyOf(tick), "', which is ",
                     absl::FormatDuration(absl::Trunc(tick - now, absl::Milliseconds(1))),
                     " ahead of this host's clock: check the clocks of all replicas")));
  }
  too_far_ahead_ = std::move(keys);
}

std::optional<absl::StatusOr<std::string>> JobCore::Run(const AttemptPtr& attempt,
                                                        std::uint32_t number) {
  const std::uint32_t runs_max = options_.runs_max;
  const auto core =
      std::make_shared<RunCore>(coordinator_, attempt, tick_.due, number, options_.run_limit);
  const Instant kept_until = loop().Now() + RetentionOfTick();
  const auto has_stored_failure = std::make_shared<std::atomic<bool>>(false);
  // The callback may hold a plain reference to the RunCore, because the RunCore stays alive while
  // it runs the callback.
  const auto on_limit = [attempt, worker = worker_, counts = counts_, &run = *core, runs_max,
                         has_stored_failure](const absl::Status& why) {
    const absl::Status failure = FailureOfRun(attempt->key(), run.number(), runs_max, why);
    worker->Report(failure);
    if (run.number() < runs_max || !run.counts())
      return attempt->Abandon(TickKeys::kTimeout, [](const absl::Status& /*lease_ends_it*/) {});
    attempt->Fail(failure, absl::InfiniteDuration(),
                  [counts, has_stored_failure](const absl::Status& stored) {
                    *has_stored_failure = stored.ok();
                    if (stored.ok()) counts->Count(TickEnd::kFailed);
                  });
  };
  const auto on_grace = [worker = worker_, key = attempt->key()] {
    worker->Report(GraceStatus(absl::StrCat("the run for '", key, "'")));
  };
  core->Watch(worker_->ending(), on_grace, on_limit);
  const TimerHandle overrun =
      loop().At(loop().Now() + (tick_.next - WallTime()), [worker = worker_, key = attempt->key()] {
        worker->Report(absl::DeadlineExceededError(
            absl::StrCat("the run for '", key, "' still goes on, and delays the next tick. ",
                         "If it can hang, set a run_limit")));
      });
  // A shutdown refuses new work before it has told each job to stop.
  if (!BeginWork(*attempt, WorkRuns::kOnThisThread)) core->OnJobStop();
  absl::StatusOr<std::string> result = absl::CancelledError("it could not start");
  if (core->status().ok() && !core->stop().stop_requested()) {
    JobRun run(*core);
    const absl::Status thrown = RunCatching("the function", [&] { result = function_(run); });
    if (!thrown.ok()) result = thrown;
  }
  if (!core->End()) {
    if (*has_stored_failure) OnOutcome(/*has_failed=*/true, kept_until);
    return std::nullopt;
  }
  if (const absl::Status limit = core->CheckLimit(); !limit.ok()) result = limit;
  if (result.ok()) return result;
  if (!core->counts()) return std::nullopt;
  return FailureOfRun(attempt->key(), number, runs_max, result.status());
}

absl::Status JobCore::Store(Attempt& attempt, const absl::StatusOr<std::string>& result) {
  const Instant kept_until = loop().Now() + RetentionOfTick();
  // After a timeout, the outcome could be stored without being counted. The session's lease limits
  // the wait.
  const absl::Duration timeout =
      worker_->is_ending() ? TickKeys::kTimeout : absl::InfiniteDuration();
  const absl::Status stored = StoreResult(attempt, result, timeout);
  const bool is_too_long = absl::IsInternal(stored);
  if (stored.ok() || is_too_long)
    counts_->Count(stored.ok() && result.ok() ? TickEnd::kCompleted : TickEnd::kFailed);
  if (stored.ok()) {
    OnOutcome(!result.ok(), kept_until);
    if (JobSeries* const series = counts_->series(); series && result.ok())
      series->OnSuccess(WallTime());
    return stored;
  }
  return {stored.code(), absl::StrCat("the result for '", attempt.key(),
                                      "' may not be stored: ", stored.message())};
}

void JobCore::ReportSkipped(absl::Time last) {
  // A new job has skipped nothing before its start.
  const auto is_before_job = [this](absl::Time tick) {
    if (tick >= started_) return false;
    const absl::StatusOr<std::vector<absl::Time>> first = keys_.After(absl::InfinitePast(), 1);
    return !first.ok() || first->empty() || tick < first->front();
  };
  std::uint32_t ticks = 0;
  for (absl::Time tick = last; ticks < TickKeys::kListedMax; ++ticks) {
    if (tick == accounted_for_ || tick == absl::InfinitePast() || worker_->is_ending()) break;
    const TickKeys::State state = keys_.StateOf(tick).value_or(TickKeys::State::kHeld);
    const bool is_left_undone =
        state == TickKeys::State::kNotBegun || state == TickKeys::State::kBegun;
    if (!is_left_undone || is_before_job(tick)) break;
    tick = TickBefore(tick);
  }
  if (ticks == 0) return;
  accounted_for_ = last;
  counts_->Count(TickEnd::kSkipped, ticks);
  worker_->Report(absl::AbortedError(absl::StrCat(
      "skipped '", keys_.KeyOf(last), "'",
      ticks > 1 ? absl::StrCat(" and the ", ticks - 1, " before it") : "",
      ": no run has succeeded in time. Look for an outage, a long or failing run, a wrong clock "
      "or a changed schedule")));
}

}  // namespace tenure::client_internal
