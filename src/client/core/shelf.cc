#include "client/core/shelf.h"

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <utility>

#include "base/require.h"

namespace tenure::client_internal {
namespace {

// The shelf does not hear of a guard that its user destroys, so such places stay empty.
constexpr std::size_t kEmptyPlacesMax = 10'000;
constexpr std::size_t kNamesRememberedMin = 1024;
constexpr std::size_t kNamesRememberedMax = 1 << 20;

}  // namespace

Shelf::Shelf(std::shared_ptr<Backend> backend, std::shared_ptr<const SessionGroup> group,
             const KeptLocksOptions& options)
    : backend_(std::move(backend)),
      group_(std::move(group)),
      options_(options),
      policy_(4 * std::clamp(options.locks_max, kNamesRememberedMin, kNamesRememberedMax)) {}

LockGuard Shelf::Take(absl::string_view name) {
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return {};
  Place& place = *found->second;
  const Grant* const idle = place.idle.grant_.get();
  if (idle == nullptr || !idle->HasTimeForReuse()) return {};
  ++place.reuses;
  ++counts_.reused;
  --counts_.idle;
  return std::move(place.idle);
}

void Shelf::OnAsked(absl::string_view name) {
  Dropped dropped{*this};
  const std::lock_guard lock(mutex_);
  ++asked_[name];
  if (const auto found = by_name_.find(name); found != by_name_.end()) Drop(found->second, dropped);
}

void Shelf::OnAnswered(absl::string_view name, const LockGuard* guard, bool keepable) {
  {
    const std::lock_guard lock(mutex_);
    const auto asked = asked_.find(name);
    Require(asked != asked_.end(), "each answer follows its request");
    if (--asked->second == 0) asked_.erase(asked);
    if (guard == nullptr) return;
    ++counts_.granted;
    // After a wait, the earlier holder probably wants the lock again.
    if (!keepable || guard->grant_->waited() || !policy_.ShouldKeep(name, backend_->loop().Now()))
      return;
  }
  Admit(*guard->grant_);
}

void Shelf::Admit(Grant& grant) {
  Places added;
  Dropped dropped{*this};
  Place& place = added.emplace_back(Place{
      .name = grant.name(), .grant = &grant, .session = grant.core(), .token = grant.token()});
  place.on_contended = {grant.contended(),
                        [weak = weak_from_this(), name = place.name, at = &grant] {
                          if (const auto self = weak.lock()) self->OnContended(name, at);
                        }};
  const std::lock_guard lock(mutex_);
  if (grant.is_contended() || asked_.contains(place.name)) return;
  grant.set_keeper(this);
  if (const auto earlier = by_name_.find(place.name); earlier != by_name_.end())
    Drop(earlier->second, dropped);
  place.ends = backend_->loop().Now() + options_.keep;
  by_name_.emplace(place.name, added.begin());
  places_.splice(places_.end(), added);
  if (places_.size() - counts_.idle > kEmptyPlacesMax) Drop(places_.begin(), dropped);
  if (!timer_armed_) ArmTimer();
}

void Shelf::Put(LockGuard guard) {
  const Grant* const grant = guard.held();
  if (grant == nullptr || grant->keeper() != this) return;
  Dropped dropped{*this};
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(grant->name());
  if (found == by_name_.end() || found->second->grant != grant) return;
  found->second->idle.grant_.swap(guard.grant_);
  ++counts_.idle;
  while (counts_.idle > options_.locks_max) Drop(places_.begin(), dropped);
}

void Shelf::Yield(absl::string_view name) {
  Dropped dropped{*this};
  std::unique_lock lock(mutex_);
  if (const auto found = by_name_.find(name); found != by_name_.end())
    return Drop(found->second, dropped, /*wanted=*/true);
  const auto found = releasing_.find(name);
  if (found == releasing_.end()) return;
  // Another thread is about to release it, and may come too late. A release names its token, so
  // the second of two changes nothing.
  const SessionPtr session = found->second->session.lock();
  ReleaseLock release{std::string(name), found->second->token};
  lock.unlock();
  if (session != nullptr) session->Start(NewChange(std::move(release)));
}

bool Shelf::MakeRoom(Instant asked_at) {
  Dropped dropped{*this};
  const std::lock_guard lock(mutex_);
  if (counts_.idle > 0) made_room_at_ = backend_->loop().Now();
  while (!places_.empty()) Drop(places_.begin(), dropped);
  return made_room_at_.has_value() && made_room_at_->Reached(asked_at);
}

KeptLockCounts Shelf::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

void Shelf::OnContended(absl::string_view name, const Grant* grant) {
  Dropped dropped{*this};
  std::unique_lock lock(mutex_);
  const auto found = by_name_.find(name);
  if (found == by_name_.end() || found->second->grant != grant) return;
  Drop(found->second, dropped, /*wanted=*/true);
  lock.unlock();
  AskWhetherItWasATry(dropped.places.front());
}

// A hint does not say whether its cause still waits. The release does not wait for this answer.
void Shelf::AskWhetherItWasATry(const Place& place) {
  backend_->Call({.operation = GetLock{place.name}}, {.timeout = absl::Seconds(1)},
                 [weak = weak_from_this(), name = place.name,
                  token = place.token](const absl::StatusOr<Reply>& answer) {
                   const auto* const lock =
                       answer.ok() ? std::get_if<LockDescription>(&answer->result) : nullptr;
                   if (lock == nullptr || lock->waiting > 0 || lock->holder.token > token) return;
                   if (const auto self = weak.lock()) self->OnTried(name);
                 });
}

void Shelf::OnTried(absl::string_view name) {
  Dropped dropped{*this};
  const std::lock_guard lock(mutex_);
  policy_.OnTried(name, backend_->loop().Now());
  if (const auto found = by_name_.find(name); found != by_name_.end()) Drop(found->second, dropped);
}

// Also drops the places that are almost due, so that their releases share a message.
void Shelf::OnTimer() {
  Dropped dropped{*this};
  const std::lock_guard lock(mutex_);
  const Instant soon = backend_->loop().Now() + options_.keep / 16;
  while (!places_.empty() && soon.Reached(places_.front().ends)) Drop(places_.begin(), dropped);
  ArmTimer();
}

void Shelf::Drop(Places::iterator place, Dropped& dropped, bool wanted) {
  mutex_.RequireHeld();
  policy_.OnEnded(place->name, place->reuses, wanted);
  if (place->idle.grant_ != nullptr) {
    --counts_.idle;
    releasing_.erase(place->name);  // its key belongs to an earlier place
    releasing_.emplace(place->name, &*place);
  }
  by_name_.erase(place->name);
  dropped.places.splice(dropped.places.end(), places_, place);
}

Shelf::Dropped::~Dropped() {
  if (places.empty()) return;
  for (Place& place : places) place.idle = {};
  const std::lock_guard lock(shelf.mutex_);
  for (const Place& place : places) {
    const auto found = shelf.releasing_.find(place.name);
    if (found != shelf.releasing_.end() && found->second == &place) shelf.releasing_.erase(found);
  }
}

void Shelf::ArmTimer() {
  mutex_.RequireHeld();
  timer_armed_ = !places_.empty() && options_.keep != absl::InfiniteDuration();
  if (!timer_armed_) return;
  timer_ = backend_->loop().At(places_.front().ends, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnTimer();
  });
}

}  // namespace tenure::client_internal
