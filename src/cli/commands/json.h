// The cluster's answers as JSON. Numbers are numbers, and no field is left out.
#ifndef CLI_COMMANDS_JSON_H_
#define CLI_COMMANDS_JSON_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tenure/command.h"
#include "tenure/observer.h"

namespace tenure::cli {

// Each returns one object on one line.
std::string StatusJson(const ClusterStatus& status);
std::string LocksJson(const std::vector<LockDescription>& locks);
std::string LockJson(const LockDescription& lock);
std::string KeysJson(const std::vector<OperationDescription>& keys);
// Includes the stored outcome. An outcome can be binary, so `response_base64` has the exact bytes.
std::string KeyJson(const OperationDescription& key);
// "absent", "in progress", "claimable", "done" or "failed".
const char* NameOf(OperationState state);
std::string ElectionJson(const ElectionDescription& election);
std::string ElectionsJson(const std::vector<ElectionDescription>& elections);
// A line of `tenure watch`. Two lines if there was a gap before it.
std::string NewsJson(absl::string_view kind, absl::string_view name, const News& news);
std::string QuotasJson(const QuotaList& list);
std::string SessionsJson(const std::vector<SessionDescription>& sessions);
// What `tenure break` took, and from which holder. `label` is empty if it ended a delay. `after` is
// the lock's state since then, or null if that is not known.
std::string TakenJson(absl::string_view name, Revision token, absl::string_view label,
                      const LockDescription* after);
// The line of the audit log that says how many lines are missing before it. Without a newline.
std::string DroppedLinesJson(absl::Time time, absl::string_view member, std::uint64_t lines);

}  // namespace tenure::cli

#endif  // CLI_COMMANDS_JSON_H_
