// What a member tells the others beyond its weight. The text is a format: members of different
// releases read it (src/groups/README.md).
#ifndef TENURE_GROUPS_MEMBER_NOTE_H_
#define TENURE_GROUPS_MEMBER_NOTE_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "tenure/work_group.h"

namespace tenure::groups_internal {

struct MemberNote {
  std::uint32_t limit = kPartitionsMax;  // it takes no more partitions
  std::uint32_t wish = kPartitionsMax;   // it takes more only if no other member can
  bool steady = false;                   // it has been a member for its tie_delay
  bool failed = false;                   // it has given a partition up, so it loses each tie
  // For so many seconds, at most half of its share has failed. Shares do not depend on it.
  std::uint32_t sound_s = 0;

  std::string ToString() const {
    return absl::StrCat("limit=", limit, " wish=", wish, " steady=", steady ? 1 : 0,
                        " failed=", failed ? 1 : 0, " sound=", sound_s);
  }
  // Ignores the words that it does not understand.
  static MemberNote Parse(absl::string_view text) {
    MemberNote note;
    for (const absl::string_view word : absl::StrSplit(text, ' ')) {
      const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(word, '=');
      std::uint32_t number = 0;
      if (!absl::SimpleAtoi(parts.second, &number)) continue;
      if (parts.first == "limit") note.limit = std::min(number, kPartitionsMax);
      if (parts.first == "wish") note.wish = std::min(number, kPartitionsMax);
      if (parts.first == "steady") note.steady = number != 0;
      if (parts.first == "failed") note.failed = number != 0;
      if (parts.first == "sound") note.sound_s = number;
    }
    return note;
  }

  friend bool operator==(const MemberNote&, const MemberNote&) = default;
};

struct OtherMember {
  std::uint32_t weight = 1;
  std::uint32_t share = 0;
  MemberNote note;
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_MEMBER_NOTE_H_
