// Keeps a replica from becoming a client while its directory has a member's data. As a client it
// would be ready, so a rolling deployment would go on, and take the quorum away.
#ifndef TENURE_OPEN_UNUSED_DATA_H_
#define TENURE_OPEN_UNUSED_DATA_H_

#include <string>

#include "absl/status/statusor.h"
#include "tenure/storage.h"

namespace tenure {

// Whether a member has ever run on the directory `data`, which may be empty. Cheap.
bool HasDatabase(const std::string& data);

// Whether a configuration in `stored` names its member, and a later one of the same cluster does
// not. A joint configuration counts by its new voters, because a leader sends a removed member no
// entry after that one.
bool RecordsRemoval(const Recovered& stored);

// The name of the member whose data is in the directory `data`. Empty if there is no such data, or
// if it records the member's removal. Reads all data, and has the errors of Storage::Open.
absl::StatusOr<std::string> NeededMemberIn(const std::string& data);

}  // namespace tenure

#endif  // TENURE_OPEN_UNUSED_DATA_H_
