#include "client/jobs/run_core.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/jobs/tick_keys.h"
#include "client/keys/attempt_session.h"
#include "client/waiting/worker.h"

namespace tenure::client_internal {

RunCore::RunCore(Coordinator coordinator, std::shared_ptr<Attempt> attempt, absl::Time due,
                 std::uint32_t number, absl::Duration limit)
    : coordinator_(std::move(coordinator)),
      attempt_(std::move(attempt)),
      due_(due),
      number_(number),
      limit_(limit),
      ends_at_(coordinator_.backend()->loop().Now() + limit) {}

void RunCore::Watch(const std::stop_token& job_stop, absl::AnyInvocable<void()> on_grace,
                    OnLimit on_limit) {
  const std::weak_ptr<RunCore> weak = weak_from_this();
  on_lost_ = {attempt_->lost(), [weak] {
                if (const auto self = weak.lock()) Worker::FireStop(self->stop_);
              }};
  on_expiring_ = {SessionOfAttempt(*attempt_).expiring(),
                  [weak, on_grace = std::move(on_grace)]() mutable {
                    const auto self = weak.lock();
                    if (self == nullptr || self->stop_.stop_requested() || self->has_ended_) return;
                    Worker::FireStop(self->stop_);
                    on_grace();
                  }};
  on_job_stop_ = {job_stop, [weak] {
                    if (const auto self = weak.lock()) self->OnJobStop();
                  }};
  if (limit_ == absl::InfiniteDuration()) return;
  auto at_limit = [weak, on_limit = std::move(on_limit)]() mutable {
    const auto self = weak.lock();
    if (self == nullptr) return;
    const std::lock_guard lock(self->ending_);
    if (self->has_ended_.exchange(true)) return;
    Worker::FireStop(self->stop_);
    std::move(on_limit)(self->CheckLimit());
  };
  timer_ = coordinator_.backend()->loop().At(ends_at_, std::move(at_limit));
}

bool RunCore::End() {
  const std::lock_guard lock(ending_);
  return !has_ended_.exchange(true);
}

absl::Status RunCore::CheckLimit() const {
  if (!coordinator_.backend()->loop().Now().Reached(ends_at_)) return absl::OkStatus();
  return absl::DeadlineExceededError(
      absl::StrCat("the run has passed its run_limit of ", absl::FormatDuration(limit_)));
}

absl::Status RunCore::status() const {
  const absl::Status limit = CheckLimit();
  return limit.ok() ? attempt_->status() : limit;
}

// Stops the run when the job is told to stop. A run that is interrupted in this way does not count
// towards runs_max. The checkpoint that lowers the stored count is sent at once, because a Shutdown
// or a SIGKILL may not wait for the user's function.
void RunCore::OnJobStop() {
  if (!has_ended_) {
    counts_ = false;
    attempt_->Checkpoint(TickKeys::PointOf(number_ - 1), TickKeys::kTimeout,
                         [](const absl::Status& /*at_worst_it_counts*/) {});
  }
  Worker::FireStop(stop_);
}

}  // namespace tenure::client_internal
