#include "client/session/grant_list.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "base/require.h"
#include "client/session/grant.h"

namespace tenure::client_internal {

std::vector<absl::string_view> OwnerlessExclusiveNames(const Operation& request) {
  std::vector<absl::string_view> names;
  if (const auto* one = std::get_if<AcquireLock>(&request); one != nullptr && one->owner.empty()) {
    if (one->mode == LockMode::kExclusive) names.emplace_back(one->name);
  } else if (const auto* all = std::get_if<AcquireAll>(&request); all && all->owner.empty()) {
    for (const LockInSet& lock : all->locks) {
      if (lock.mode == LockMode::kExclusive) names.emplace_back(lock.name);
    }
  } else if (const auto* begin = std::get_if<Begin>(&request); begin && !begin->lock.empty()) {
    names.emplace_back(begin->lock);
  }
  return names;
}

Grant*& GrantList::BucketOf(Revision token) {
  // Fibonacci hashing, because tokens rise in equal steps.
  return buckets_[(token * 0x9E3779B97F4A7C15 >> 32) & (buckets_.size() - 1)];
}

void GrantList::Link(Grant* grant) {
  Grant*& first = BucketOf(grant->token());
  grant->previous_ = nullptr;
  grant->next_ = std::exchange(first, grant);
  if (grant->next_ != nullptr) grant->next_->previous_ = grant;
}

void GrantList::Rehash(std::size_t bucket_count) {
  for (Grant* next : std::exchange(buckets_, std::vector<Grant*>(bucket_count))) {
    while (next != nullptr) Link(std::exchange(next, next->next_));
  }
}

bool GrantList::AnyOf(absl::FunctionRef<bool(Grant&)> visit) const {
  for (Grant* const first : buckets_) {
    for (Grant* grant = first; grant != nullptr; grant = grant->next_) {
      if (visit(*grant)) return true;
    }
  }
  return false;
}

void GrantList::ForEach(absl::FunctionRef<void(Grant&)> visit) const {
  AnyOf([visit](Grant& grant) {
    visit(grant);
    return false;
  });
}

void GrantList::Add(Grant* grant) {
  if (++size_ > buckets_.size()) Rehash(4 * buckets_.size());
  if (hints_ != nullptr) ApplyEarlierHints(*grant);
  Link(grant);
  // The grant may have been revoked before its reply arrived, so check the remembered breaks. Only
  // a break with a revision above the grant's token can match.
  for (auto it = breaks_.rbegin(); it != breaks_.rend() && it->revision > grant->token(); ++it) {
    if (Matches(it->lost, *grant)) return MarkBroken(it->lost, *grant);
  }
}

void GrantList::MarkBroken(const LockLostEvent& lost, Grant& grant) {
  grant.CountLoss(Loss::kRevoked);
  grant.MarkBroken(lost.by);
}

void GrantList::Remove(Grant* grant) {
  Grant*& link = grant->previous_ != nullptr ? grant->previous_->next_ : BucketOf(grant->token());
  Require(link == grant, "a grant is removed from its own list");
  link = grant->next_;
  if (grant->next_ != nullptr) grant->next_->previous_ = grant->previous_;
  if (has_shares()) shares_.erase({grant->name(), grant});
  if (--size_ < buckets_.size() / 64) Rehash(buckets_.size() / 4);
}

void GrantList::MarkShared(absl::string_view name, Revision token) {
  for (const Grant* grant = BucketOf(token); grant != nullptr; grant = grant->next_) {
    if (grant->token() == token && grant->name() == name) shares_.emplace(grant->name(), grant);
  }
}

std::vector<Revision> GrantList::SharesAgainst(const Operation& request,
                                               ThreadNumber thread) const {
  std::vector<Revision> tokens;
  for (const absl::string_view name : OwnerlessExclusiveNames(request)) {
    auto share = shares_.lower_bound({name, nullptr});
    for (; share != shares_.end() && share->first == name; ++share) {
      const Grant& grant = *share->second;
      if (!grant.is_broken() && !grant.released() && (thread == 0 || grant.thread() == thread))
        tokens.push_back(grant.token());
    }
  }
  return tokens;
}

bool GrantList::BeginHints() {
  if (hints_ != nullptr) return false;
  hints_ = std::make_unique<Hints>();
  return true;
}

void GrantList::ApplyEarlierHints(Grant& grant) {
  // Reentrant holds of a lock share one token. If another request already wants the lock of one
  // such hold, it wants that of the new hold too.
  const Grant* same = BucketOf(grant.token());
  while (same != nullptr && same->token() != grant.token()) same = same->next_;
  if ((same != nullptr && same->is_contended()) || grant.token() <= hints_->forgotten_through ||
      std::ranges::contains(hints_->early, grant.token())) {
    grant.contended_.store(true, std::memory_order_release);
  }
}

std::vector<std::stop_source> GrantList::OnHint(Revision token) {
  std::vector<std::stop_source> to_fire;
  if (hints_ == nullptr) return to_fire;
  const auto mark = [&to_fire](Grant& grant) {
    if (!grant.contended_.exchange(true, std::memory_order_acq_rel))
      to_fire.push_back(grant.contention_);
  };
  if (token == kEveryGrant) {
    ForEach(mark);
    return to_fire;
  }
  bool is_found = false;
  for (Grant* grant = BucketOf(token); grant != nullptr; grant = grant->next_) {
    if (grant->token() != token) continue;
    is_found = true;
    mark(*grant);
  }
  if (!is_found) {
    Revision& oldest = hints_->early[hints_->early_count++ % hints_->early.size()];
    hints_->forgotten_through = std::max(hints_->forgotten_through, std::exchange(oldest, token));
  }
  return to_fire;
}

bool GrantList::Matches(const LockLostEvent& lost, const Grant& grant) {
  // The locks of a set share a token, so their names must match too. Other grants match by token
  // alone: an attempt's name() is only part of its full key.
  return grant.token() == lost.token &&
         (grant.kind() != GrantKind::kLock || grant.name() == lost.name);
}

std::vector<std::stop_source> GrantList::Break(Revision revision, const LockLostEvent& lost,
                                               const Sequences& sequences) {
  std::vector<std::stop_source> to_fire;
  for (Grant* grant = BucketOf(lost.token); grant != nullptr; grant = grant->next_) {
    if (!Matches(lost, *grant)) continue;
    MarkBroken(lost, *grant);
    if (grant->lost_.has_value()) to_fire.push_back(*grant->lost_);
  }
  breaks_.push_back({revision, lost, sequences.last()});
  while (delayed_grants_ == 0 && breaks_.size() > kBreaksMin &&
         breaks_.front().sent_through <= sequences.through()) {
    breaks_.pop_front();
  }
  return to_fire;
}

void GrantList::CountLosses(Loss loss) const {
  ForEach([loss](const Grant& grant) { grant.CountLoss(loss); });
}

bool GrantList::HoldsAnything() const {
  return AnyOf([](const Grant& grant) { return !grant.released() && !grant.is_idle_; });
}

std::vector<std::stop_source> GrantList::DisownAll(const std::string& how) {
  std::vector<std::stop_source> holders;
  ForEach([&](Grant& grant) {
    if (grant.MarkDisowned(how) && grant.lost_.has_value()) holders.push_back(*grant.lost_);
  });
  return holders;
}

std::vector<std::stop_source> GrantList::LoseAll() {
  all_lost_ = true;
  std::vector<std::stop_source> holders;
  ForEach([&holders](const Grant& grant) {
    if (grant.lost_.has_value() && !grant.released()) holders.push_back(*grant.lost_);
  });
  return holders;
}

}  // namespace tenure::client_internal
