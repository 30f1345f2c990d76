#include "monitoring/health/health.h"

#include <chrono>
#include <cstddef>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/threads/start_thread.h"
#include "protocol/conditions/readiness.h"

namespace tenure::monitoring {
namespace {

constexpr std::size_t kWaitersMax = 1024;

std::string SummaryOf(const absl::StatusOr<Reply>& reply) {
  const auto* const status = reply.ok() ? std::get_if<ClusterStatus>(&reply->result) : nullptr;
  if (status == nullptr) return "";
  if (const std::string why = WhyNotReady(*status); !why.empty()) return "not ready: " + why;
  return absl::StrCat(
      status->leader == status->answered_by ? "leader" : "follows " + status->leader.name,
      " in term ", status->term);
}

}  // namespace

absl::Status Health::Start() {
  absl::StatusOr<std::thread> thread = StartThreadFor("health", "health checks", [this] { Run(); });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

Health::~Health() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void Health::SetMember(Member* member) {
  const std::lock_guard lock(member_mutex_);
  member_ = member;
}

bool Health::WithMember(absl::FunctionRef<void(Member&)> use) {
  const std::lock_guard lock(member_mutex_);
  if (member_ != nullptr) use(*member_);
  return member_ != nullptr;
}

void Health::SetPhase(Phase phase) {
  std::unique_lock lock(mutex_);
  phase_ = phase;
  report_due_ = true;
  summary_.clear();
  status_.reset();
  if (phase == Phase::kStarting) ping_age_intervals_ = 0;
  changed_.notify_one();
  const char* const why = WhyNotRunning();
  if (why == nullptr) return;
  std::vector<Waiter> waiters = std::exchange(waiters_, {});
  lock.unlock();
  for (Waiter& waiter : waiters) std::move(waiter.done)({.reason = why});
}

const char* Health::WhyNotLive() const {
  if (phase_ == Phase::kFailed) return "the member has failed";
  return ping_age_intervals_ > options_.missed_intervals_max ? "the member's event loop is stuck"
                                                             : nullptr;
}

const char* Health::WhyNotRunning() const {
  if (const char* const why = WhyNotLive()) return why;
  if (phase_ == Phase::kStarting) return "the member is starting";
  return phase_ == Phase::kStopping ? "the member is stopping" : nullptr;
}

ProbeAnswer Health::Liveness() const {
  const std::lock_guard lock(mutex_);
  const char* const why = WhyNotLive();
  return {.passes = why == nullptr, .reason = why == nullptr ? "" : why};
}

void Health::AskReadiness(bool for_platform, Done done) {
  std::unique_lock lock(mutex_);
  const char* const why =
      waiters_.size() >= kWaitersMax ? "the member does not answer" : WhyNotRunning();
  if (why != nullptr) {
    lock.unlock();
    return std::move(done)({.reason = why});
  }
  waiters_.push_back({for_platform, std::move(done)});
  if (waiters_.size() > 1) return;
  lock.unlock();
  // If the member is gone meanwhile, SetPhase has answered.
  WithMember([this](Member& member) {
    member.GetStatus([this](ClusterStatus status) {
      const std::lock_guard held(mutex_);
      if (!waiters_.empty()) status_ = std::move(status);
      changed_.notify_one();
    });
  });
}

void Health::AnswerWaiters(const ClusterStatus& status, std::vector<Waiter> waiters) {
  ProbeAnswer answer = {.details = WhyNotReady(status)};
  answer.passes = CanGrant(ReadinessOf(status));
  if (!answer.passes)
    answer.reason = status.leader.empty() ? "no leader is known" : "the cluster grants nothing now";
  std::erase_if(waiters, [&answer](Waiter& waiter) {
    if (waiter.for_platform) return false;
    std::move(waiter.done)(answer);
    return true;
  });
  if (waiters.empty()) return;
  const MemberReadiness readiness =
      ReadinessOf(status, [&] { return options_.is_outside(status); });
  answer.passes = PassesProbe(readiness);
  answer.details = WhyNotFullyReady(status);
  if (readiness == MemberReadiness::kLacksLink)
    answer.reason = "the member has no link with another one yet";
  if (readiness == MemberReadiness::kAwaitsLaterMembers)
    answer.reason = "the member waits for later members";
  if (readiness == MemberReadiness::kOutside)
    answer.reason = "the cluster runs without this member";
  for (Waiter& waiter : waiters) std::move(waiter.done)(answer);
}

// Counts intervals and not time, so that a pause of the whole process does not look like a stuck
// Loop.
void Health::Ping() {
  WithMember([this](Member& member) {
    {
      const std::lock_guard lock(mutex_);
      if (ping_age_intervals_++ != 0) return;
    }
    member.ReadLocally(GetStatus{}, std::nullopt, [this](const absl::StatusOr<Reply>& reply) {
      std::string summary = SummaryOf(reply);
      const std::lock_guard lock(mutex_);
      ping_age_intervals_ = 0;
      summary_ = std::move(summary);
    });
  });
}

void Health::Run() {
  using Clock = std::chrono::steady_clock;
  Clock::time_point next = Clock::now();
  for (bool ending = false; !ending;) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, absl::FromChrono(next - Clock::now()),
                      [this] { return ending_ || report_due_ || status_.has_value(); });
    ending = ending_;
    const bool interval_over = Clock::now() >= next;
    const bool reports = std::exchange(report_due_, false) || interval_over;
    const char* const why = WhyNotRunning();
    const HealthReport report = {phase_, WhyNotLive() == nullptr, why != nullptr ? why : summary_};
    const std::optional<ClusterStatus> status = std::exchange(status_, std::nullopt);
    std::vector<Waiter> waiters;
    if (status.has_value()) waiters.swap(waiters_);
    lock.unlock();

    if (reports && options_.on_report) options_.on_report(report);
    if (interval_over) {
      Ping();
      next = Clock::now() + absl::ToChronoMicroseconds(options_.interval);
    }
    if (status.has_value()) AnswerWaiters(*status, std::move(waiters));
  }
}

}  // namespace tenure::monitoring
