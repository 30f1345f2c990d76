#include "groups/group_view.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/strings/numbers.h"
#include "groups/shares.h"

namespace tenure::groups_internal {

void GroupUpdate::Add(HolderList page) {
  if (revision == 0) revision = page.revision;
  for (ListedHolder& listed : page.holders) {
    LockHolder& holder = listed.holder;
    if (holder.session == 0) continue;
    changes.push_back({.kind = ChangeKind::kGranted,
                       .token = holder.token,
                       .session = holder.session,
                       .label = std::move(holder.label),
                       .value = std::move(holder.value),
                       .lock = std::move(listed.lock),
                       .permits = holder.permits,
                       .seat = listed.seat,
                       .owner = std::move(holder.owner)});
  }
}

void GroupView::Apply(GroupUpdate update) {
  if (update.whole) {
    sizes_.clear();
    members_.clear();
    owners_.clear();
    owned_.clear();
  }
  for (Change& change : update.changes) Apply(change);
  revision_ = update.revision;
  if (std::exchange(shares_stale_, false)) UpdateShares();
}

// Ignores what does not fit the format, such as a lock that somebody took by hand.
void GroupView::Apply(Change& change) {
  const bool granted = change.kind == ChangeKind::kGranted;
  if (const std::optional<std::uint32_t> number = names_.NumberOf(change.lock)) {
    ApplyToPartition(*number, change);
  } else if (change.lock == names_.members()) {
    shares_stale_ = true;
    if (!granted) {
      members_.erase({change.seat, change.token});
    } else if (change.permits >= 1 && change.permits <= kWeightMax) {
      members_[{change.seat, change.token}] = {change.session,
                                               std::move(change.label),
                                               std::move(change.value),
                                               static_cast<std::uint32_t>(change.permits),
                                               0,
                                               0,
                                               std::move(change.owner)};
      last_join_ = std::max(last_join_, change.token);
    }
  } else if (change.lock == names_.size()) {
    const std::uint32_t before = partitions();
    std::uint32_t size = 0;
    if (!granted) {
      sizes_.erase(change.token);
    } else if (absl::SimpleAtoi(change.value, &size) && size <= kPartitionsMax) {
      sizes_[change.token] = size;
    }
    shares_stale_ |= partitions() != before;
  }
}

void GroupView::ApplyToPartition(std::uint32_t number, Change& change) {
  const bool granted = change.kind == ChangeKind::kGranted;
  if (number >= owners_.size()) owners_.resize(number + std::size_t{1});
  PartitionOwner& owner = owners_[number];
  if (!granted && owner.token != change.token) return;
  if (owner.session != 0 && --owned_[owner.session] == 0) owned_.erase(owner.session);
  owner = {};
  if (!granted || change.session == 0) return;
  owner = {change.session, change.token, std::move(change.label), std::move(change.value)};
  ++owned_[owner.session];
}

void GroupView::UpdateShares() {
  absl::flat_hash_map<absl::string_view, Revision> newest;  // by id
  for (const auto& [place, member] : members_)
    newest[member.id] = std::max(newest[member.id], place.second);
  std::vector<GroupMember*> sharing;
  std::vector<std::uint32_t> weights;
  for (auto& [place, member] : members_) {
    member.share = 0;
    if (!member.id.empty() && newest[member.id] != place.second) continue;
    sharing.push_back(&member);
    weights.push_back(member.weight);
  }
  const std::vector<std::uint32_t> shares = Shares(partitions(), weights);
  for (std::size_t i = 0; i < shares.size(); ++i) sharing[i]->share = shares[i];
}

std::uint32_t GroupView::OwnedBy(SessionId session) const {
  const auto found = owned_.find(session);
  return found == owned_.end() ? 0 : found->second;
}

GroupView::Standing GroupView::StandingOf(SessionId session) const {
  std::uint32_t missing = 0;
  for (const auto& [place, member] : members_) {
    if (member.session == session) return {member.share, missing};
    missing += member.share - std::min(member.share, OwnedBy(member.session));
  }
  return {};
}

GroupDescription GroupView::Describe() const {
  GroupDescription description{names_.group(), revision_, {}, owners_};
  description.owners.resize(partitions());
  for (const auto& [place, member] : members_) {
    description.members.push_back(member);
    description.members.back().owned = OwnedBy(member.session);
  }
  return description;
}

}  // namespace tenure::groups_internal
