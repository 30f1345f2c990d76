// Makes a restore into a data directory atomic. The data is written to a subdirectory, and moved up
// at the end. No member starts on the directory while that subdirectory exists.
#ifndef TENURE_STORAGE_SQLITE_RESTORE_DIRECTORY_H_
#define TENURE_STORAGE_SQLITE_RESTORE_DIRECTORY_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tenure/storage.h"

namespace tenure::sqlite {

// Calls `fill` with an empty storage, whose data then becomes that of the directory `path`. The
// files get the directory's owner. The rest of an interrupted restore is removed first. After an
// error, nothing of this restore is left.
//   kInvalidArgument  `path` is not empty
absl::Status RestoreDirectory(const std::string& path,
                              absl::FunctionRef<absl::Status(Storage&)> fill);

}  // namespace tenure::sqlite

#endif  // TENURE_STORAGE_SQLITE_RESTORE_DIRECTORY_H_
