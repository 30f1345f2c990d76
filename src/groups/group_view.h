// One process's copy of the state of a group: its members, and the owner of each partition.
#ifndef TENURE_GROUPS_GROUP_VIEW_H_
#define TENURE_GROUPS_GROUP_VIEW_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "groups/group_names.h"
#include "groups/member_note.h"
#include "tenure/reply.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

// The changes that bring a GroupView up to `revision`.
struct GroupUpdate {
  bool whole = false;  // `changes` are the grants of all current holders, and replace the view
  std::vector<Change> changes = {};
  Revision revision = 0;

  // Appends the holders of one page as grants.
  void Add(HolderList page);
};

// Not thread-safe. A change costs O(log members).
class GroupView {
 public:
  // `partitions` counts while the updates do not say how many there are.
  explicit GroupView(GroupNames names, std::uint32_t partitions = 0)
      : names_(std::move(names)), default_partitions_(partitions) {}

  void Apply(GroupUpdate update);

  // The token of the latest join that this view has seen.
  Revision last_join() const { return last_join_; }
  bool has_owners() const { return !owned_.empty(); }
  bool IsFree(std::uint32_t partition) const {
    return partition >= owners_.size() || owners_[partition].session == 0;
  }
  // How many partitions are free or belong to `session`, apart from `except`. Takes O(members +
  // except).
  std::uint32_t AvailableTo(SessionId session, const std::set<std::uint32_t>& except) const;
  // Where a member stands. `missing_before` counts the partitions that earlier members still lack.
  struct Standing {
    std::uint32_t share = 0;
    std::uint32_t missing_before = 0;
    bool superseded = false;  // a newer member has the same id
    MemberNote note = {};
  };
  // The share is 0 if `session` is no member. Takes O(members).
  Standing StandingOf(SessionId session) const;
  // All other members but the superseded ones. Takes O(members).
  std::vector<OtherMember> OthersOf(SessionId session) const;
  GroupDescription Describe() const;

 private:
  struct Entry {
    GroupMember member;  // without `owned`
    std::uint32_t tie_rank = 0;
    bool superseded = false;
    // The latest one that this view has seen. It stays, because the end of a session can release
    // the note a moment before the membership.
    std::optional<MemberNote> note = {};
  };

  void Apply(Change& change);
  void ApplyToPartition(std::uint32_t number, Change& change);
  void UpdateShares();
  static std::string WhyUnowned(const GroupDescription& group);
  std::uint32_t partitions() const {
    return sizes_.empty() ? default_partitions_ : sizes_.rbegin()->second;
  }
  std::uint32_t OwnedBy(SessionId session) const;

  GroupNames names_;
  std::uint32_t default_partitions_;
  Revision revision_ = 0;
  Revision last_join_ = 0;
  std::map<Revision, std::uint32_t> sizes_;  // the number of partitions, by the token that says so
  // By seat and token. A new member gets the lowest free seat, and so the rank of a member that has
  // just left.
  std::map<std::pair<std::uint64_t, Revision>, Entry> members_;
  std::map<Revision, std::pair<SessionId, MemberNote>> notes_;  // by token
  bool shares_stale_ = false;
  std::vector<PartitionOwner> owners_;  // grows to the highest partition that has had an owner
  absl::flat_hash_map<SessionId, std::uint32_t> owned_;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_GROUP_VIEW_H_
