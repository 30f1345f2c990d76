// The JSON that the status page reads. It differs from the program's `--json` in two ways:
// - It has only the fields that the page shows, so no stored outcome, no fingerprint, and no bytes
//   of a shared value.
// - Its strings keep every byte, so the page can ask for any name that it was given. Escaped() in
//   base/escape.h describes the notation.
#ifndef TENURE_MONITORING_PAGE_PAGE_JSON_H_
#define TENURE_MONITORING_PAGE_PAGE_JSON_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "monitoring/page/group_reads.h"
#include "tenure/reply.h"

namespace tenure::monitoring::page {

// `result` must answer one of the page's reads.
std::string ResultJson(const ReplyResult& result);
std::string ErrorJson(absl::string_view message);

// Selects the members and the partitions that GroupJson lists.
struct GroupRows {
  std::uint64_t members_from = 0;  // a position among the members
  std::uint64_t from = 0;          // the number of a partition
  bool only_unowned = false;
  std::uint32_t limit = 0;
};
// Both take O(partitions + members). A count is null if the state lacks what it needs.
std::string GroupJson(const GroupState& state, const GroupRows& rows);
std::string GroupsJson(const GroupStates& states);

}  // namespace tenure::monitoring::page

#endif  // TENURE_MONITORING_PAGE_PAGE_JSON_H_
