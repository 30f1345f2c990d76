#include "groups/group_names.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

absl::string_view GroupNames::GroupOf(absl::string_view lock) {
  if (!absl::ConsumePrefix(&lock, kGroupPrefix) || !absl::StrContains(lock, ':')) return "";
  return lock.substr(0, lock.find(':'));
}

absl::Status GroupNames::Check() const {
  if (group_.empty()) return absl::InvalidArgumentError("a group's name must not be empty");
  if (!absl::StrContains(group_, ':')) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("a group's name must not contain a colon, but '",
                                                 group_, "' does: use a slash instead"));
}

std::optional<std::uint32_t> GroupNames::NumberOf(absl::string_view lock) const {
  std::uint32_t number = 0;
  if (!absl::ConsumePrefix(&lock, prefix_) || !absl::SimpleAtoi(lock, &number)) return std::nullopt;
  // "07" and "+7" are other locks than "7".
  if (number >= kPartitionsMax || lock != absl::AlphaNum(number).Piece()) return std::nullopt;
  return number;
}

}  // namespace tenure::groups_internal
