#include "groups/group_run.h"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/threads/require_thread.h"
#include "tenure/errors.h"

namespace tenure::groups_internal {
namespace {

// A group with fewer partitions may still have this many runs of work that ignore their stop token.
constexpr std::size_t kAbandonedMin = 64;

absl::Status CheckOptions(const WorkOptions& options) {
  if (options.partitions < 1 || options.partitions > kPartitionsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a group has 1 to ", kPartitionsMax, " partitions, not ", options.partitions));
  }
  if (options.weight < 1 || options.weight > kWeightMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a member's weight is from 1 to ", kWeightMax, ", not ", options.weight));
  }
  if (std::min({options.drain_timeout, options.join_delay, options.restart_delay,
                options.tie_delay}) < absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        "drain_timeout, join_delay, restart_delay and tie_delay must not be negative");
  }
  if (options.hold_limit <= absl::ZeroDuration())
    return absl::InvalidArgumentError(
        "a hold_limit must be above zero: leave it unset for no limit");
  if (options.join_delay > absl::Hours(1))
    return absl::InvalidArgumentError("join_delay is an hour at most");
  return absl::OkStatus();
}

}  // namespace

void GroupRun::Start(const Coordinator& coordinator, GroupNames names, WorkOptions options,
                     EndsAfter ends_after, WatchWaits watch_waits, WorkFunction work, Done done) {
  absl::Status status = names.Check();
  status.Update(CheckOptions(options));
  if (!status.ok()) return std::move(done)(std::move(status));
  const std::shared_ptr<GroupRun> run(
      new GroupRun(coordinator, std::move(names), std::move(options), ends_after,
                   std::move(watch_waits), std::move(work), std::move(done)));
  run->loop().Post([run] {
    run->keep_alive_ = run->loop().At(Instant::InfiniteFuture(), [run] {});
    if (run->options_.cancel.stop_requested()) return run->End(absl::OkStatus());
    run->on_cancel_.emplace(run->options_.cancel,
                            run->OnLoop([self = run.get()] { self->End(absl::OkStatus()); }));
    run->Join();
  });
}

GroupRun::GroupRun(const Coordinator& coordinator, GroupNames names, WorkOptions options,
                   EndsAfter ends_after, WatchWaits watch_waits, WorkFunction work, Done done)
    : LoopObject(coordinator.backend()),
      coordinator_(coordinator),
      names_(std::move(names)),
      options_(std::move(options)),
      ends_after_(ends_after),
      watch_waits_(std::move(watch_waits)),
      work_(std::move(work)),
      done_(std::move(done)),
      backoff_(absl::Milliseconds(20), absl::Seconds(1), loop().Now().boottime_ns()) {}

void GroupRun::Join() {
  Require(membership_ == nullptr, "a run has one Membership at a time");
  Require(!result_.has_value(), "a run that has ended does not join again");
  membership_ = std::make_shared<Membership>(coordinator_, names_, options_,
                                             static_cast<Membership::Host&>(*this));
  membership_->Join();
}

void GroupRun::End(absl::Status result) {
  RequireOnLoop(loop());
  if (result_.has_value()) return;
  result_ = std::move(result);
  pause_timer_.Cancel();
  membership_ == nullptr ? FinishIfLeft() : membership_->Leave(*result_, /*transient=*/false);
}

// Posts the rest, because a caller further up the stack may still use this object.
void GroupRun::FinishIfLeft() {
  if (!result_.has_value() || membership_ != nullptr) return;
  const auto is_awaited = [this](const std::shared_ptr<Membership>& earlier) {
    return ends_after_ == EndsAfter::kAllWork || !earlier->HasOnlyOverdueWork();
  };
  if (std::ranges::any_of(leaving_, is_awaited)) return;
  loop().Post([self = shared_from_this()] {
    if (self->leaving_.empty()) self->keep_alive_.Cancel();
    if (self->done_ == nullptr) return;
    self->work_ = nullptr;
    self->options_.on_error = nullptr;
    std::exchange(self->done_, nullptr)(*self->result_);
  });
}

void GroupRun::Work(Partition partition) {
  RequireOnLoop(loop());
  Require(!result_.has_value(), "a run that has ended starts no work");
  if (options_.cancel.stop_requested()) return;
  backoff_.Reset();
  try {
    work_(std::move(partition));
  } catch (const std::exception& thrown) {
    End(absl::UnknownError(
        absl::StrCat("the partition's function threw an exception: ", thrown.what())));
  } catch (...) {
    End(absl::UnknownError("the partition's function threw an exception"));
  }
}

std::function<void()> GroupRun::WatchWork(std::uint32_t number) {
  if (options_.hold_limit == absl::InfiniteDuration()) return [] {};
  return OnLoop([this, number] {
    if (hung_.erase(number) > 0) OnDrained();
  });
}

void GroupRun::OnAbandoned(std::uint32_t number, std::weak_ptr<Ownership> ownership) {
  if (options_.hold_limit != absl::InfiniteDuration()) return void(hung_.insert(number));
  abandoned_.push_back(std::move(ownership));
  const std::size_t most = std::max<std::size_t>(kAbandonedMin, options_.partitions);
  if (abandoned_.size() > most)
    std::erase_if(abandoned_, [](const auto& each) { return each.expired(); });
  if (abandoned_.size() <= most) return;
  End(absl::ResourceExhaustedError(absl::StrCat(
      abandoned_.size(), " runs of the work for '", names_.group(),
      "' go on after their partitions were lost: end the work when the partition's stop fires")));
}

bool GroupRun::IsDraining(std::uint32_t number) const {
  return std::ranges::any_of(leaving_,
                             [number](const auto& earlier) { return earlier->Has(number); });
}

void GroupRun::OnDrained() {
  if (membership_ != nullptr) membership_->Reconsider();
  FinishIfLeft();
}

void GroupRun::OnLeft(const Membership& left) {
  const std::size_t erased =
      std::erase_if(leaving_, [&left](const auto& earlier) { return earlier.get() == &left; });
  Require(erased == 1, "OnLeft follows OnLeaving once");
  FinishIfLeft();
}

// The next Membership does not wait for this one's work, so one run that hangs delays no other
// partition.
void GroupRun::OnLeaving(const absl::Status& why, bool transient) {
  Require(membership_ != nullptr, "only the present Membership begins to leave");
  leaving_.push_back(std::exchange(membership_, nullptr));
  if (!transient && !result_.has_value()) result_ = why;
  if (result_.has_value()) return;
  if (options_.on_error) options_.on_error(why);
  const absl::Duration pause = std::clamp(RetryAfter(why), backoff_.Next(), absl::Minutes(1));
  pause_timer_ = After(pause, [this] { Join(); });
}

}  // namespace tenure::groups_internal
