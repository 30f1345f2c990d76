#include "groups/membership.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tenure/errors.h"

namespace tenure::groups_internal {
namespace {

constexpr absl::Duration kCallTimeout = absl::Seconds(5);
constexpr absl::Duration kBackoff = absl::Seconds(1);
// After a refusal, the view gets this long to show who was faster.
constexpr absl::Duration kRestAfterRefusal = absl::Milliseconds(250);
constexpr int kJoinDelaysMax = 10;
// The most requests for partitions in flight. A larger burst could outlast their timeout.
constexpr std::uint32_t kAskedMax = 1024;

}  // namespace

Membership::Membership(const Coordinator& coordinator, const GroupNames& names,
                       const WorkOptions& options, Host& host)
    : LoopObject(coordinator.backend()),
      coordinator_(coordinator),
      names_(names),
      options_(options),
      host_(host),
      view_(names) {}

// ---- Joining

void Membership::Join() {
  SessionOptions options = options_.session;
  options.cancel = waits_.get_token();
  coordinator_.OpenSession(std::move(options), OnLoop([this](absl::StatusOr<Session> session) {
                             OnOpened(std::move(session));
                           }));
}

void Membership::OnOpened(absl::StatusOr<Session> session) {
  if (leaving_) return;
  if (!session.ok()) return Fail(session.status());
  session_ = *std::move(session);
  session_.semaphore(names_.size(), kSizeBase + options_.partitions)
      .Acquire({.value = absl::StrCat(options_.partitions), .cancel = waits_.get_token()},
               OnLoop([this](absl::StatusOr<LockGuard> guard) { OnSizeAgreed(std::move(guard)); }));
}

void Membership::OnSizeAgreed(absl::StatusOr<LockGuard> guard) {
  if (absl::IsFailedPrecondition(guard.status()) && session_.Valid())
    return ExplainConflict(guard.status());
  if (!Keep(std::move(guard))) return;
  session_.semaphore(names_.members(), kWeightsTotal)
      .Acquire({.permits = options_.weight, .value = options_.value, .cancel = waits_.get_token()},
               OnLoop([this](absl::StatusOr<LockGuard> joined) { OnJoined(std::move(joined)); }));
}

void Membership::ExplainConflict(const absl::Status& conflict) {
  session_.mutex(names_.size())
      .Inspect(kCallTimeout, OnLoop([this, conflict](const absl::StatusOr<LockDescription>& size) {
                 if (!size.ok()) return Fail(size.status());
                 // The others may have left meanwhile.
                 const bool gone =
                     size->holder.session == 0 || size->total == kSizeBase + options_.partitions;
                 if (gone || size->total <= kSizeBase) return Leave(conflict, /*transient=*/gone);
                 Fail(absl::FailedPreconditionError(
                     absl::StrCat("the group '", names_.group(), "' has ", size->total - kSizeBase,
                                  " partitions, as ", size->holder.label,
                                  " says, but this member asks for ", options_.partitions,
                                  ": give the same number, or first stop all members and wait "
                                  "until their leases have ended")));
               }));
}

void Membership::OnJoined(absl::StatusOr<LockGuard> guard) {
  if (!Keep(std::move(guard))) return;
  feed_ = std::make_shared<GroupFeed>(coordinator_, names_.prefix(),
                                      session_.ObservePrefix(names_.prefix()));
  Follow();
}

bool Membership::Keep(absl::StatusOr<LockGuard> guard) {
  if (!guard.ok()) Fail(guard.status());
  if (leaving_) return false;
  on_guard_lost_.push_back(
      std::make_unique<StopCallback>(guard->lost(), OnLoop([this, index = guards_.size()] {
                                       if (!leaving_)
                                         Leave(guards_[index].status(), /*transient=*/true);
                                     })));
  guards_.push_back(*std::move(guard));
  return true;
}

void Membership::Fail(const absl::Status& why) { Leave(why, IsTransient(why)); }

bool Membership::IsTransient(const absl::Status& why) const {
  const bool session_lost =
      session_.id() != 0 && !session_.Valid() && absl::IsFailedPrecondition(why);
  return session_lost || KindOf(why) != ErrorKind::kRefused;
}

// ---- Following the group

void Membership::Follow() {
  feed_->Next(absl::InfiniteDuration(), waits_.get_token(),
              OnLoop([this](absl::StatusOr<GroupUpdate> update) { OnUpdate(std::move(update)); }));
}

void Membership::OnUpdate(absl::StatusOr<GroupUpdate> update) {
  if (leaving_) return;
  if (!update.ok()) {
    if (KindOf(update.status()) == ErrorKind::kRefused) return Fail(update.status());
    if (options_.on_retry) options_.on_retry(update.status());
    follow_timer_ = After(kBackoff, [this] { Follow(); });
    return;
  }
  const Revision last_join = view_.last_join();
  view_.Apply(*std::move(update));
  if (view_.last_join() != last_join) AwaitFurtherJoins();
  Rebalance();
  if (!leaving_) Follow();
}

void Membership::AwaitFurtherJoins() {
  const Instant now = loop().Now();
  if (!first_join_.has_value()) first_join_ = now;
  const absl::Duration waited = absl::Nanoseconds(now.HolderElapsedNs(*first_join_));
  join_timer_ =
      After(std::min(options_.join_delay, kJoinDelaysMax * options_.join_delay - waited), [this] {
        first_join_.reset();
        settled_ = true;
        Rebalance();
      });
}

void Membership::RebalanceSoon() {
  if (std::exchange(rebalance_posted_, true)) return;
  OnLoop([this] {
    rebalance_posted_ = false;
    Rebalance();
  })();
}

void Membership::Rebalance() {
  if (leaving_ || !settled_) return;
  const GroupView::Standing standing = view_.StandingOf(session_.id());
  share_ = standing.share;
  // The newest partitions go first. So those of a member that restarts return to it, and the others
  // stay.
  while (working_.size() > share_ && !first_join_.has_value()) Stop(working_.rbegin()->second);

  const auto lacks = [this] { return working_.size() + asked_ < share_ && asked_ < kAskedMax; };
  if (backing_off_ || !lacks()) return;
  std::vector<std::uint32_t> free;
  for (std::uint32_t number = 0; number < options_.partitions; ++number) {
    if (view_.IsFree(number)) free.push_back(number);
  }
  // Each member begins at another place in the list, so that two rarely ask for the same partition.
  for (std::size_t i = 0; i < free.size() && lacks(); ++i) {
    const std::uint32_t number = free[(standing.missing_before + i) % free.size()];
    if (slots_.try_emplace(number).second) Ask(number);
  }
}

// ---- One partition

void Membership::Ask(std::uint32_t number) {
  ++asked_;
  session_.mutex(names_.partition(number))
      .Lock({.wait = absl::ZeroDuration(), .value = options_.value},
            OnLoop([this, number](absl::StatusOr<LockGuard> guard) {
              OnAnswer(number, std::move(guard));
            }));
}

void Membership::OnAnswer(std::uint32_t number, absl::StatusOr<LockGuard> guard) {
  --asked_;
  if (leaving_) return;
  RebalanceSoon();
  if (absl::IsAborted(guard.status())) return Rest(number, kRestAfterRefusal);
  if (guard.ok() && guard->Valid() && working_.size() < share_)
    return Start(number, *std::move(guard));
  Forget(number);
  if (guard.ok())
    return;  // the share has shrunk meanwhile, and the guard's destructor releases the lock
  if (KindOf(guard.status()) == ErrorKind::kRefused) return Fail(guard.status());
  if (std::exchange(backing_off_, true)) return;
  if (options_.on_retry) options_.on_retry(guard.status());
  backoff_timer_ = After(kBackoff, [this] {
    backing_off_ = false;
    Rebalance();
  });
}

void Membership::Start(std::uint32_t number, LockGuard guard) {
  Slot& slot = slots_.at(number);
  const Revision token = slot.token = guard.token();
  slot.ownership =
      std::make_shared<Ownership>(number, session_, std::move(guard),
                                  OnLoop([this, number, token] { OnWorkEnded(number, token); }));
  slot.on_lost.emplace(slot.ownership->lock_lost(),
                       OnLoop([this, number, token] { OnLost(number, token); }));
  working_.emplace(token, number);
  host_.Work(Partition(slot.ownership));
}

void Membership::Stop(std::uint32_t number) {
  Slot& slot = slots_.at(number);
  if (working_.erase(slot.token) == 0) return;
  slot.timer = After(options_.drain_timeout, [this, number] { OnOverdue(number); });
  slot.ownership->Stop();
}

// The slot stays until the work has ended or is overdue. Until then, this member starts no second
// run of the partition's work.
void Membership::OnLost(std::uint32_t number, Revision token) {
  Slot* const slot = Find(number, token);
  if (slot == nullptr) return;
  slot->ownership->Lose(absl::OkStatus());
  Stop(number);
  RebalanceSoon();
}

void Membership::OnWorkEnded(std::uint32_t number, Revision token) {
  Slot* const slot = Find(number, token);
  if (slot == nullptr) return;
  slot->ownership->Release();
  const bool by_itself = working_.erase(token) != 0;
  Forget(number);
  if (by_itself) Rest(number, options_.restart_delay);
}

void Membership::OnOverdue(std::uint32_t number) {
  const std::shared_ptr<Ownership> ownership = slots_.at(number).ownership;
  ownership->Lose(absl::AbortedError(absl::StrCat("partition ", number, " of '", names_.group(),
                                                  "' was released, because its work went on for ",
                                                  absl::FormatDuration(options_.drain_timeout),
                                                  " after it was told to stop")));
  Forget(number);
  host_.OnOverdue(ownership);
}

void Membership::Rest(std::uint32_t number, absl::Duration delay) {
  slots_[number].timer = After(delay, [this, number] { Forget(number); });
}

void Membership::Forget(std::uint32_t number) {
  slots_.erase(number);
  leaving_ ? CloseIfDrained() : RebalanceSoon();
}

Membership::Slot* Membership::Find(std::uint32_t number, Revision token) {
  const auto found = slots_.find(number);
  return found == slots_.end() || found->second.token != token ? nullptr : &found->second;
}

// ---- Leaving

void Membership::Leave(absl::Status why, bool transient) {
  if (std::exchange(leaving_, true)) return;
  why_left_ = std::move(why);
  transient_ = transient;
  waits_.request_stop();
  follow_timer_.Cancel();
  // The membership ends first. So the others take each partition as soon as its work has ended.
  if (guards_.size() > 1) guards_.pop_back();
  std::erase_if(slots_, [](const auto& slot) { return slot.second.ownership == nullptr; });
  // A session that is closed fires no lost(), so its partitions are told here.
  for (auto& [number, slot] : slots_) {
    if (!session_.Valid()) slot.ownership->Lose(absl::OkStatus());
    Stop(number);
  }
  CloseIfDrained();
}

void Membership::CloseIfDrained() {
  if (!slots_.empty() || std::exchange(closing_, true)) return;
  guards_.clear();
  // Whatever the result, the session ends at the latest with its lease.
  session_.Close(kCallTimeout, OnLoop([this](const absl::Status& /*closed*/) {
                   host_.OnLeft(why_left_, transient_);
                 }));
}

}  // namespace tenure::groups_internal
