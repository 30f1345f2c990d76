// Reads a data directory without running its member.
#ifndef TENURE_STORAGE_SQLITE_INSPECT_DIRECTORY_H_
#define TENURE_STORAGE_SQLITE_INSPECT_DIRECTORY_H_

#include <string>

#include "absl/status/statusor.h"
#include "tenure/storage.h"

namespace tenure::sqlite {

// What Storage::Open would return to the member that owns the directory, with the same cost and
// errors. It changes no data.
absl::StatusOr<Recovered> InspectDirectory(const std::string& path);

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_INSPECT_DIRECTORY_H_
