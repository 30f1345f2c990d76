#include "tenure/scheduled_job.h"

#include "client/jobs/job_core.h"
#include "client/jobs/run_core.h"
#include "client/session/session_group.h"

namespace tenure {

absl::Time JobRun::due() const { return core_.due(); }
const std::string& JobRun::key() const { return core_.attempt().key(); }
Revision JobRun::token() const { return core_.attempt().token(); }
std::uint32_t JobRun::number() const { return core_.number(); }
absl::Status JobRun::status() const { return core_.status(); }
std::stop_token JobRun::stop() const { return core_.stop(); }

bool JobRun::AwaitStop(DurationArg timeout) const {
  const Coordinator& coordinator = core_.coordinator();
  client_internal::SleepOrWarn(*client_internal::SessionsOf(coordinator),
                               coordinator.backend()->loop(), timeout, stop());
  return stop().stop_requested();
}

void ScheduledJob::Start(Coordinator coordinator, TextArg name, JobOptions options,
                         Function function) {
  core_ = std::make_shared<client_internal::JobCore>(std::move(coordinator), name,
                                                     std::move(options), std::move(function));
  core_->Start();
}

ScheduledJob::~ScheduledJob() {
  if (core_->Refusal().ok()) Stop();
}

// Uses a copy of core_, because one of the user's functions may destroy the ScheduledJob during the
// call.
void ScheduledJob::Stop() {
  if (!LogIfUnusable(core_->sessions(), "a job's stop")) std::shared_ptr(core_)->Stop();
}

absl::Status ScheduledJob::status() const {
  const absl::Status refusal = core_->Refusal();
  return refusal.ok() ? core_->status() : refusal;
}

JobCounts ScheduledJob::counts() const { return core_->counts(); }

}  // namespace tenure
