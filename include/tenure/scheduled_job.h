// SPDX-License-Identifier: Apache-2.0
// A ScheduledJob runs a function at each tick of a schedule, on one replica (docs/use/jobs.md).
//
//   tenure::ScheduledJob report(coordinator, "report", {.schedule = tenure::Every(1h)},
//                               [](tenure::JobRun& run) { return WriteReport(run.due()); });
//
// Each tick has an idempotency key, such as "report@2030-01-01T03:00:00+00:00", in the scope
// "report:ticks". A run holds the key's attempt together with the lock "report:ticks". So a tick
// has at most one outcome, and no two runs of a job are Valid() together.
//
// The function can run again for a tick, because its process can die after a write and before the
// outcome is stored. So let the receiver recognise run.key(), or make a repeat harmless.
#ifndef TENURE_SCHEDULED_JOB_H_
#define TENURE_SCHEDULED_JOB_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tenure/arguments.h"
#include "tenure/coordinator.h"
#include "tenure/schedule.h"
#include "tenure/types.h"

namespace tenure {

namespace client_internal {
class JobCore;  // src/client/jobs/job_core.h
class RunCore;  // src/client/jobs/run_core.h
}  // namespace client_internal

// Give all replicas of a job the same options.
struct JobOptions {
  Schedule schedule = {};
  // How often the function starts for one tick, on all replicas together. Then the tick's failure
  // is stored. A run counts if it fails, throws, passes `run_limit`, or loses its process or its
  // session. It does not count if Stop() or Shutdown fires its stop token. At least 1.
  std::uint32_t runs_max = 3;
  // The pause after a run that has failed or thrown. This replica keeps the tick meanwhile, and
  // then lets a waiting replica go first. If the next tick is due first, the failing tick is
  // skipped. If it is infinite, no replica retries while this one lives. Until it has a success,
  // the replica also leaves each new tick to the others for 5 s. That time doubles with each tick
  // that fails here, until it outweighs `clock_skew_max`. It shrinks with each tick that fails
  // elsewhere, so replicas that have all failed take turns.
  DurationArg retry_delay = absl::Seconds(10);
  // Ends a run that hangs. After this time the run is no longer Valid(), its stop token fires, and
  // its result is ignored. Then another replica may take over. This replica starts no run until the
  // function has returned. Above zero.
  DurationArg run_limit = absl::InfiniteDuration();
  // A tick that has not begun this long after its due time is skipped. That can follow an outage,
  // or a run that outlasts its period. A tick that has begun is taken over until the next is due.
  // Of several missed ticks, only the latest runs. Finite, and above zero.
  DurationArg late_limit = absl::Minutes(15);
  // While the replicas' wall clocks differ and jump back by less than this, no tick has a valid run
  // after a later tick has begun. A key that is further ahead gets a warning, and holds no tick
  // back. So a replica whose clock shows next year does not stop the job. It must be finite.
  DurationArg clock_skew_max = absl::Minutes(1);
  // A tick's key stays until the next tick is due, and at least this much longer, or `late_limit`
  // if that is more. So a wall clock that jumps back by less repeats no tick. Finite, and above
  // zero. The limit of BeginOptions::retention holds for the sum.
  DurationArg retention = absl::Hours(24);
  // Null: absl::Now, or the virtual time in the test kit. It runs on the job's thread, and must not
  // throw. The job notices a jump within 5 s, unless it runs or waits for its turn.
  std::function<absl::Time()> wall_clock = nullptr;
  // Gets each failed run, a run that outlasts its period, skipped ticks, keys that are too far
  // ahead or of another schedule, the errors of your schedule and of the cluster, and the error of
  // status(). It runs on any thread, but only once at a time. It must not block or throw. If it is
  // null, they go to the default log (docs/reference/logs.md).
  std::function<void(const absl::Status&)> on_error = nullptr;
};

// One run of a job's function. It lives until the function returns. Thread-safe. No call uses the
// network.
class JobRun {
 public:
  explicit JobRun(client_internal::RunCore& core) : core_(core) {}
  JobRun(const JobRun&) = delete;
  JobRun& operator=(const JobRun&) = delete;

  // The tick. Use it in place of the clock, because a run can be late.
  absl::Time due() const;
  // The job's name and the tick. It is the same for all runs of a tick.
  const std::string& key() const;
  // A fencing token (fencing.h). It rises with each tick, and with each further run.
  Revision token() const;
  // From 1 to JobOptions::runs_max.
  std::uint32_t number() const;

  // True while certainly no other run of this job is valid.
  bool Valid() const { return status().ok(); }
  // kDeadlineExceeded after JobOptions::run_limit. Otherwise that of Attempt::status.
  absl::Status status() const;
  // Fires when the function should return: the run is no longer valid, the job is being stopped, or
  // only the grace is left of the lease (Session::expiring). In the last two cases, the run is
  // still valid. Its callbacks must not block.
  std::stop_token stop() const;
  // Sleeps for `timeout`, and returns true as soon as stop() has fired.
  bool AwaitStop(DurationArg timeout = absl::InfiniteDuration()) const;

 private:
  client_internal::RunCore& core_;
};

// The ticks that one ScheduledJob has seen end. Its coordinator's metrics count them too.
struct JobCounts {
  std::uint64_t completed = 0;  // this replica has stored their success
  std::uint64_t failed = 0;     // this replica has stored their failure
  // They are over, and have no outcome. Several replicas may count the same tick. After an outage,
  // at most 100 are counted, as far back as keys are left. A changed schedule can count once, for
  // the ticks that it would have had.
  std::uint64_t skipped = 0;
};

// Takes part in a job for as long as it lives. Each replica makes one, with the same name.
//
// Thread-safe. Has one thread, and uses the coordinator's implicit session. A tick costs each
// replica a command and a read. The replica that runs it needs two more of each.
class ScheduledJob {
 public:
  using Function = absl::AnyInvocable<absl::StatusOr<std::string>(JobRun&)>;

  // Returns at once. Do not call it in a callback.
  //
  // `function` takes a JobRun&. It runs on the job's thread, and may block. It returns an
  // absl::Status, or an absl::StatusOr<std::string> of up to 64 KiB that becomes the tick's
  // outcome. OK means that the tick is done, so return an error if you give up because of stop().
  // Each error is retried, whatever its code.
  //
  // `function` may begin before the constructor returns. So declare a ScheduledJob after all
  // members that it uses.
  template <typename Work>
  [[nodiscard]] ScheduledJob(Coordinator coordinator, TextArg name, JobOptions options,
                             Work function) {
    Start(std::move(coordinator), name, std::move(options), FunctionOf(std::move(function)));
  }
  ScheduledJob(const ScheduledJob&) = delete;
  ScheduledJob& operator=(const ScheduledJob&) = delete;
  // Calls Stop().
  ~ScheduledJob();

  // Ends this replica's part for good. Fires JobRun::stop(), and waits for the function to return.
  // Then stores a success, or else leaves the tick to another replica. Waits up to 5 s for each
  // answer of the cluster, and up to a TTL if a run was about to start or has just ended.
  //
  // Inside one of this job's functions, or in another callback, it cannot wait. The run then ends
  // in the background, and a later call from elsewhere waits for it.
  void Stop();

  // OK while the job goes on, also in an outage. Otherwise it has ended:
  //   kCancelled           Stop() was called, the coordinator was shut down, or its member stopped
  //   kInvalidArgument     The name or an option is not allowed, or Schedule::status() is an error
  //   kUnimplemented       The backend has no idempotency keys, as on Kubernetes' Leases
  //   kFailedPrecondition  The coordinator is empty, the job was made in a callback, or this is a
  //                        child of fork()
  //   kResourceExhausted   No thread could be started
  // After other errors, such as kPermissionDenied or one of your schedule, the job tries again
  // every 5 s.
  absl::Status status() const;
  JobCounts counts() const;

 private:
  template <typename Work>
  static Function FunctionOf(Work work) {
    using Result = std::invoke_result_t<Work&, JobRun&>;
    static_assert(std::is_convertible_v<Result, absl::StatusOr<std::string>>,
                  "a job's function must say whether the tick is done: return an absl::Status, or "
                  "an absl::StatusOr<std::string>");
    return [work = std::move(work)](JobRun& run) mutable -> absl::StatusOr<std::string> {
      std::remove_cvref_t<Result> result = work(run);
      if constexpr (std::is_convertible_v<Result, absl::Status>) {
        if (absl::Status(result).ok()) return std::string();
      }
      return result;
    };
  }
  void Start(Coordinator coordinator, TextArg name, JobOptions options, Function function);

  std::shared_ptr<client_internal::JobCore> core_;
};

}  // namespace tenure

#endif  // TENURE_SCHEDULED_JOB_H_
