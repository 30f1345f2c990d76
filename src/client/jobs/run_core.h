// RunCore, the state behind a JobRun. It fires the run's stop token, and enforces
// JobOptions::run_limit.
#ifndef TENURE_CLIENT_JOBS_RUN_CORE_H_
#define TENURE_CLIENT_JOBS_RUN_CORE_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <stop_token>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/waiting/stop_hook.h"
#include "tenure/coordinator.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

// Thread-safe.
class RunCore : public std::enable_shared_from_this<RunCore> {
 public:
  using OnLimit = absl::AnyInvocable<void(const absl::Status& why) &&>;

  RunCore(Coordinator coordinator, std::shared_ptr<Attempt> attempt, absl::Time due,
          std::uint32_t number, absl::Duration limit);

  // Makes the run's stop token fire when the attempt is lost, when only the grace is left of its
  // lease, when `job_stop` fires, or at the run_limit. Call Watch() once, before the user's
  // function. `job_stop` fires when the job is told to stop. `on_grace` runs on the Loop, after the
  // grace has fired the stop token. `on_limit` runs on the Loop at the run_limit, after the run has
  // turned invalid and its stop token has fired.
  void Watch(const std::stop_token& job_stop, absl::AnyInvocable<void()> on_grace,
             OnLimit on_limit);
  // Ends the enforcement of the run_limit. Call End() after the user's function. Returns false if
  // `on_limit` has run. After a result of true, `on_limit` never runs.
  bool End();
  // Whether the run counts towards JobOptions::runs_max. False if the job was told to stop before
  // the run ended.
  bool counts() const { return counts_; }
  // What `job_stop` causes. It may be repeated.
  void OnJobStop();

  const Coordinator& coordinator() const { return coordinator_; }
  const Attempt& attempt() const { return *attempt_; }
  absl::Time due() const { return due_; }
  std::uint32_t number() const { return number_; }
  absl::Status CheckLimit() const;
  absl::Status status() const;
  std::stop_token stop() const { return stop_.get_token(); }

 private:
  const Coordinator coordinator_;  // keeps the timer's Loop alive
  const std::shared_ptr<Attempt> attempt_;
  const absl::Time due_;
  const std::uint32_t number_;
  const absl::Duration limit_;
  const Instant ends_at_;
  std::mutex ending_;  // held until `on_limit` has returned
  std::atomic<bool> has_ended_ = false;
  std::atomic<bool> counts_ = true;
  std::stop_source stop_;
  TimerHandle timer_;
  StopHook on_lost_;
  StopHook on_expiring_;
  StopHook on_job_stop_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_JOBS_RUN_CORE_H_
