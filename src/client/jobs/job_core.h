// The state and the thread of a ScheduledJob. The thread shares ownership of the state, because the
// thread may outlive the ScheduledJob. A tick is one due time of the job's schedule.
#ifndef TENURE_CLIENT_JOBS_JOB_CORE_H_
#define TENURE_CLIENT_JOBS_JOB_CORE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/jobs/head_start.h"
#include "client/jobs/tick_counts.h"
#include "client/jobs/tick_keys.h"
#include "client/session/session_group.h"
#include "client/waiting/stop_hook.h"
#include "client/waiting/worker.h"
#include "tenure/scheduled_job.h"

namespace tenure::client_internal {

class JobCore : public std::enable_shared_from_this<JobCore> {
 public:
  JobCore(Coordinator coordinator, absl::string_view name, JobOptions options,
          ScheduledJob::Function function);

  void Start();
  void Stop();

  // Returns an error if the coordinator handle is empty, or in a forked child. In both cases the
  // job has no thread, and in a child the Worker's mutex may stay locked for ever.
  absl::Status Refusal() const { return HandleRefusal(sessions()); }
  const SessionGroup* sessions() const { return SessionsOf(coordinator_).get(); }
  absl::Status status() const { return worker_->status(); }
  JobCounts counts() const { return counts_->counts(); }

 private:
  struct Tick {
    absl::Time due = absl::InfinitePast();
    absl::Time next = absl::InfinitePast();
    bool is_settled = false;  // this replica has nothing more to do for the tick
    bool has_looked_ahead = false;
    bool queues_again = false;  // this replica has just given the tick up after a failed run
    // Set once this replica has seen the tick's stored failure. The key lasts at least until then,
    // unless an operator forgets it.
    std::optional<Instant> failure_kept_until = {};
    std::optional<ClusterId> cluster_of_failure = {};  // the last one that has had that failure
    Instant next_look_at_failure = {};
    bool is_repeated = false;  // an operator has forgotten its failure
  };
  using AttemptPtr = std::shared_ptr<Attempt>;

  Loop& loop() const { return coordinator_.backend()->loop(); }
  absl::Time WallTime() const;
  absl::Status CheckOptions() const;
  // Ends the job for good, and reports `why`.
  void Fail(const absl::Status& why);
  void ShowNextDue(absl::Time due) const;

  // ---- On the job's thread
  void FollowSchedule();
  absl::Status FindTick();
  absl::Status LookAhead();
  void WarnOfOtherSchedule(const std::vector<absl::Time>& keys);
  void SleepWithinTick(absl::Duration duration, const std::stop_token& stop) const;

  // ---- One tick: job_core_tick.cc
  absl::Status RunTick();
  void LetOthersGoFirst() const;
  absl::Duration Lateness() const { return WallTime() - tick_.due; }
  bool IsTooLateToBegin() const { return !tick_.is_repeated && Lateness() > options_.late_limit; }
  absl::Duration RetentionOfTick() const;
  absl::Time TickBefore(absl::Time tick) const;  // absl::InfinitePast() if there is none
  // Notes that the tick has an outcome, which the cluster keeps at least until `kept_until`.
  void OnOutcome(bool has_failed, Instant kept_until);
  // Reopens a failed tick if an operator has forgotten its key.
  absl::Status WatchFailure();
  absl::Status RunAttempt(const AttemptPtr& attempt);
  absl::StatusOr<bool> IsSuperseded();
  void WarnOfKeysAhead(std::vector<absl::Time> keys);
  absl::Status Store(Attempt& attempt, const absl::StatusOr<std::string>& result);
  // Runs the user's function once. Returns nullopt if JobOptions::run_limit has ended the attempt,
  // or if the run has failed after the job was told to stop.
  std::optional<absl::StatusOr<std::string>> Run(const AttemptPtr& attempt, std::uint32_t number);
  // Reports the tick `last` and the ticks before it as skipped, as far back as they lack an
  // outcome.
  void ReportSkipped(absl::Time last);

  const Coordinator coordinator_;
  const std::string name_;
  const JobOptions options_;
  ScheduledJob::Function function_;
  const TickKeys keys_;
  // Callbacks on the Loop hold references to worker_ and counts_, and never to the JobCore.
  const std::shared_ptr<Worker> worker_;
  const std::shared_ptr<TickCounts> counts_;
  StopHook on_shutdown_;

  // ---- For the job's thread alone
  Tick tick_;
  absl::Time started_;
  HeadStart head_start_;
  absl::Time accounted_for_ = absl::InfinitePast();  // the last tick that was done or reported
  // The ticks in the last listing of keys that were more than clock_skew_max ahead of this host's
  // clock. These ticks have been reported to `on_error`.
  std::vector<absl::Time> too_far_ahead_;
  absl::Time last_look_ = absl::InfinitePast();  // the tick of the last LookAhead()
  std::optional<absl::Time> foreign_tick_;       // an earlier key that this schedule does not have
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_JOB_CORE_H_
