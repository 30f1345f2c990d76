// Formats the cluster's answers as JSON. Numbers are not quoted, and empty fields are included.
#ifndef TENURE_CLI_OUTPUT_JSON_H_
#define TENURE_CLI_OUTPUT_JSON_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/observer.h"
#include "tenure/work_group.h"

namespace tenure::cli {

// Each function whose name ends in Json returns one JSON object on one line. Only NewsJson may
// return two lines.
std::string StatusJson(const ClusterStatus& status);
std::string LocksJson(const std::vector<LockDescription>& locks);
std::string LockJson(const LockDescription& lock);
std::string KeysJson(const std::vector<OperationDescription>& keys);
// Describes one idempotency key, with its stored outcome. An outcome can be binary, so the field
// `response_base64` has the exact bytes.
std::string KeyJson(const OperationDescription& key);
// "absent", "in progress", "claimable", "done" or "failed".
const char* NameOf(OperationState state);
// The name of the event in `tenure watch`, such as "granted".
const char* NameOf(ChangeKind kind);
std::string ElectionJson(const ElectionDescription& election);
std::string ElectionsJson(const std::vector<ElectionDescription>& elections);
std::string HoldersJson(const std::vector<ListedHolder>& holders);
std::string GroupsJson(const std::vector<GroupDescription>& groups);
// `owners` has one element for each partition; null if the partition has no owner.
std::string GroupJson(const GroupDescription& group);
std::string RouteJson(absl::string_view key, std::uint32_t partition, const PartitionOwner& owner);
// Returns a line of `tenure watch`. If changes were missed, a "gap" line comes first.
std::string NewsJson(absl::string_view kind, absl::string_view name, const News& news);
// The same for a shared value.
std::string ValueNewsJson(absl::string_view name, const News& news);
// A value can be binary, so the field `value_base64` has the exact bytes.
std::string ValueJson(const StoredValue& value);
std::string ValuesJson(const std::vector<StoredValue>& values);
std::string QuotasJson(const QuotaList& list);
std::string LimitsJson(const LimitList& list);
// `time` is each record's time in UTC, as RFC 3339.
std::string RecordsJson(const std::vector<HistoryRecord>& records);
// The fields of `page` besides its records, without braces around them.
std::string HistoryJsonFields(const HistoryPage& page);
std::string HistorySettingsJson(const HistorySettings& settings);
std::string SessionsJson(const std::vector<SessionDescription>& sessions);
// Describes the grant that `tenure break` revoked. `label` names its holder, and is empty if the
// command ended a delay. `after` is the lock's state after the break, or null if that is unknown.
std::string BreakJson(absl::string_view name, Revision token, absl::string_view label,
                      const LockDescription* after);
// Returns the audit log line that says how many lines were dropped before it. Has no newline.
std::string DroppedLinesJson(absl::Time time, absl::string_view member, std::uint64_t lines);

}  // namespace tenure::cli

#endif  // TENURE_CLI_OUTPUT_JSON_H_
