// Reads work groups from a member's own state, for the status page.
//
// A group takes several reads. Each is a task of its own on the member's Loop, and handles at most
// 1,000 holders. So a result can mix states that are a moment apart.
#ifndef TENURE_MONITORING_PAGE_GROUP_READS_H_
#define TENURE_MONITORING_PAGE_GROUP_READS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "groups/group_view.h"
#include "tenure/member.h"
#include "tenure/transport.h"

namespace tenure::monitoring::page {

struct GroupState {
  groups_internal::GroupView view;  // without the values of the partitions
  bool has_members = false;         // `view` has all members
  bool has_owners = false;          // `view` also has all owners
  std::uint32_t partitions = 0;
  std::uint32_t reads = 0;
};

struct GroupStates {
  std::vector<GroupState> groups;
  std::string next;  // `after` for the next page; empty: there is none
};

// In both functions, `done` runs once: inside the call, or on the member's Loop.
void ReadGroup(Member& member, ClientIdentity who, const std::string& name,
               absl::AnyInvocable<void(absl::StatusOr<GroupState>) &&> done);

// Reads the groups whose locks begin with "groups/" and `prefix`, and follow the lock `after`.
// The view of a large group has only its members. To bound the work, a page can end before `limit`
// groups.
void ReadGroups(Member& member, ClientIdentity who, const std::string& prefix, std::string after,
                std::uint32_t limit, absl::AnyInvocable<void(absl::StatusOr<GroupStates>) &&> done);

}  // namespace tenure::monitoring::page

#endif  // TENURE_MONITORING_PAGE_GROUP_READS_H_
