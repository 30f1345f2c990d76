#include "client/session/grant_list.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/require.h"
#include "client/session/grant.h"

namespace tenure::client_internal {

void GrantList::Add(Grant* grant) {
  grant->next_ = first_;
  if (first_ != nullptr) first_->previous_ = grant;
  first_ = grant;
  if (hints_ != nullptr) Index(*grant);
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
  Require(grant->previous_ != nullptr || first_ == grant, "a grant is removed from its own list");
  (grant->previous_ != nullptr ? grant->previous_->next_ : first_) = grant->next_;
  if (grant->next_ != nullptr) grant->next_->previous_ = grant->previous_;
  if (hints_ != nullptr) hints_->by_token.erase({grant->token(), grant});
}

bool GrantList::BeginHints() {
  if (hints_ != nullptr) return false;
  hints_ = std::make_unique<Hints>();
  for (Grant* grant = first_; grant != nullptr; grant = grant->next_) Index(*grant);
  return true;
}

void GrantList::Index(Grant& grant) {
  // Reentrant holds share a token, and so its hint.
  const auto same = hints_->by_token.lower_bound({grant.token(), nullptr});
  if ((same != hints_->by_token.end() && same->first == grant.token() &&
       same->second->is_contended()) ||
      grant.token() <= hints_->forgotten_through ||
      std::count(hints_->early.begin(), hints_->early.end(), grant.token()) > 0) {
    grant.contended_.store(true, std::memory_order_release);
  }
  hints_->by_token.emplace(grant.token(), &grant);
}

std::vector<std::stop_source> GrantList::OnHint(Revision token) {
  std::vector<std::stop_source> to_fire;
  if (hints_ == nullptr) return to_fire;
  const auto first = hints_->by_token.lower_bound({token == kEveryGrant ? 0 : token, nullptr});
  auto it = first;
  for (; it != hints_->by_token.end() && it->first <= token; ++it) {
    if (!it->second->contended_.exchange(true, std::memory_order_acq_rel))
      to_fire.push_back(it->second->contention_);
  }
  if (it == first && token != kEveryGrant) {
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
  for (Grant* grant = first_; grant != nullptr; grant = grant->next_) {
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
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) grant->CountLoss(loss);
}

bool GrantList::HoldsAnything() const {
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) {
    if (!grant->released() && !grant->is_idle_) return true;
  }
  return false;
}

void GrantList::ForEach(absl::FunctionRef<void(const Grant&)> visit) const {
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) visit(*grant);
}

std::vector<std::stop_source> GrantList::LoseAll() {
  all_lost_ = true;
  std::vector<std::stop_source> holders;
  for (const Grant* grant = first_; grant != nullptr; grant = grant->next_) {
    if (grant->lost_.has_value() && !grant->released()) holders.push_back(*grant->lost_);
  }
  return holders;
}

}  // namespace tenure::client_internal
