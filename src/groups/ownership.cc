// Ownership, and the Partition that shows it to users.
#include "groups/ownership.h"

#include <memory>

#include "absl/time/time.h"

namespace tenure {

void groups_internal::Ownership::Release() {
  // The client repeats the release until the lease ends, whatever this call's result.
  guard_.Unlock(absl::ZeroDuration(), [](const absl::Status& /*result*/) {});
}

void groups_internal::Ownership::Invalidate(absl::Status why) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    // If the lock is already lost, that is the reason.
    why_lost_.Update(guard_.status());
    why_lost_.Update(std::move(why));
  }
  is_invalidated_ = true;
  TellLoss();
}

Partition::Partition() noexcept = default;
Partition::Partition(std::shared_ptr<groups_internal::Ownership> ownership)
    : ownership_(std::move(ownership)) {}
Partition::Partition(Partition&&) noexcept = default;

Partition& Partition::operator=(Partition&& other) noexcept {
  const Partition former(std::exchange(ownership_, std::exchange(other.ownership_, nullptr)));
  return *this;
}

Partition::~Partition() {
  if (ownership_ == nullptr) return;
  // The member may keep the partition idle, and work that has ended does not hang.
  ownership_->guard_.Extend(absl::InfiniteDuration()).IgnoreError();
  ownership_->on_work_ended_();
}

std::uint32_t Partition::number() const { return ownership_ == nullptr ? 0 : ownership_->number_; }
Revision Partition::token() const { return ownership_ == nullptr ? 0 : ownership_->token_; }
Hold Partition::hold() const { return ownership_ == nullptr ? Hold() : ownership_->guard_.hold(); }
bool Partition::Valid() const {
  return ownership_ != nullptr && !ownership_->is_invalidated_ && ownership_->guard_.Valid();
}
absl::Duration Partition::remaining() const {
  return Valid() ? ownership_->guard_.remaining() : absl::ZeroDuration();
}
absl::Status Partition::Extend(DurationArg at_least) const {
  if (ownership_ != nullptr) ownership_->guard_.Extend(at_least).IgnoreError();
  return status();
}
Session Partition::session() const {
  return ownership_ == nullptr ? Session() : ownership_->session_;
}

std::stop_token Partition::stop() const {
  if (ownership_ != nullptr) return ownership_->stop_.get_token();
  std::stop_source stopped;  // so that a loop over an empty Partition ends
  stopped.request_stop();
  return stopped.get_token();
}

std::stop_token Partition::lost() const {
  return ownership_ == nullptr ? std::stop_token() : ownership_->lost_.get_token();
}

}  // namespace tenure
