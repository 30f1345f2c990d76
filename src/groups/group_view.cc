#include "groups/group_view.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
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
    notes_.clear();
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
      members_[{change.seat, change.token}] = {
          .member = {.session = change.session,
                     .label = std::move(change.label),
                     .value = std::move(change.value),
                     .weight = static_cast<std::uint32_t>(change.permits),
                     .id = std::move(change.owner)},
          .tie_rank = PartitionOf(absl::StrCat(names_.prefix(), change.seat), UINT32_MAX)};
      last_join_ = std::max(last_join_, change.token);
    }
  } else if (change.lock == names_.notes()) {
    shares_stale_ = true;
    notes_.erase(change.token);
    if (granted) notes_[change.token] = {change.session, MemberNote::Parse(change.value)};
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

// All members must compute the same shares, or each could leave a partition to another. So while
// any member lacks a note, no note counts, and ties go to the lowest seat.
void GroupView::UpdateShares() {
  absl::flat_hash_map<SessionId, MemberNote> latest;
  for (const auto& [token, note] : notes_) latest[note.first] = note.second;
  absl::flat_hash_map<absl::string_view, Revision> newest;  // by id
  bool by_notes = true;
  for (auto& [place, entry] : members_) {
    newest[entry.member.id] = std::max(newest[entry.member.id], place.second);
    if (const auto note = latest.find(entry.member.session); note != latest.end())
      entry.note = note->second;
    by_notes &= entry.note.has_value();
  }
  // Ties go to the steady members by their ranks, and then to the others in the order of their
  // joins. Members that have failed come last.
  std::vector<std::pair<std::tuple<bool, bool, std::uint64_t>, Entry*>> sharing;
  for (auto& [place, entry] : members_) {
    const MemberNote note = by_notes ? entry.note.value_or(MemberNote()) : MemberNote();
    entry.member.share = 0;
    entry.member.partitions_max = note.limit;
    entry.member.failing = note.wish < kPartitionsMax;
    entry.superseded = !entry.member.id.empty() && newest[entry.member.id] != place.second;
    if (entry.superseded) continue;
    sharing.push_back(
        {{note.failed, !note.steady, note.steady ? entry.tie_rank : place.second}, &entry});
  }
  if (by_notes) {
    std::ranges::stable_sort(sharing,
                             [](const auto& a, const auto& b) { return a.first < b.first; });
  }
  std::vector<std::uint32_t> weights;
  std::vector<MemberNote> notes;
  for (const auto& [order, entry] : sharing) {
    weights.push_back(entry->member.weight);
    if (by_notes) notes.push_back(entry->note.value_or(MemberNote()));
  }
  const std::vector<std::uint32_t> shares = Shares(partitions(), weights, notes);
  for (std::size_t i = 0; i < shares.size(); ++i) sharing[i].second->member.share = shares[i];
}

std::uint32_t GroupView::OwnedBy(SessionId session) const {
  const auto found = owned_.find(session);
  return found == owned_.end() ? 0 : found->second;
}

GroupView::Standing GroupView::StandingOf(SessionId session) const {
  std::uint32_t missing = 0;
  for (const auto& [place, entry] : members_) {
    const GroupMember& member = entry.member;
    if (member.session == session)
      return {member.share, missing, entry.superseded, entry.note.value_or(MemberNote())};
    missing += member.share - std::min(member.share, OwnedBy(member.session));
  }
  return {};
}

std::vector<OtherMember> GroupView::OthersOf(SessionId session) const {
  std::vector<OtherMember> others;
  for (const auto& [place, entry] : members_) {
    if (entry.member.session != session && !entry.superseded)
      others.push_back(
          {entry.member.weight, entry.member.share, entry.note.value_or(MemberNote())});
  }
  return others;
}

std::uint32_t GroupView::AvailableTo(SessionId session,
                                     const std::set<std::uint32_t>& except) const {
  std::uint32_t taken = 0;
  for (const auto& [owner, count] : owned_) {
    if (owner != session) taken += count;
  }
  for (const std::uint32_t number : except) {
    if (IsFree(number) || owners_[number].session == session) ++taken;
  }
  return partitions() - std::min(taken, partitions());
}

GroupDescription GroupView::Describe() const {
  GroupDescription description{names_.group(), revision_, {}, owners_};
  description.owners.resize(partitions());
  for (const auto& [place, entry] : members_) {
    description.members.push_back(entry.member);
    description.members.back().owned = OwnedBy(entry.member.session);
    // Without a healthy peer, a failing member has no wish. A standby's `failed` can be old.
    const MemberNote note = entry.note.value_or(MemberNote());
    description.members.back().failing |=
        note.failed && (entry.member.share > 0 || note.limit == 0);
  }
  description.why_unowned = WhyUnowned(description);
  return description;
}

std::string GroupView::WhyUnowned(const GroupDescription& group) {
  if (!std::ranges::contains(group.owners, PartitionOwner())) return "";
  if (group.members.empty()) return "the group has no member";
  std::size_t shared_out = 0;
  for (const GroupMember& member : group.members) shared_out += member.share;
  if (shared_out < group.owners.size()) {
    return absl::StrCat("the members take at most ", shared_out, " of the ", group.owners.size(),
                        " partitions, because each has a limit or no room for more: add a member, "
                        "or raise a limit");
  }
  const auto lacking = std::ranges::find_if(
      group.members, [](const GroupMember& each) { return each.owned < each.share; });
  if (lacking == group.members.end()) return "they are moving";
  return absl::StrCat(
      lacking->label, " owns ", lacking->owned, " of its share of ", lacking->share,
      ": it is about to take the rest, or it is dead and its lease has not ended, or "
      "the cluster refuses it");
}

}  // namespace tenure::groups_internal
