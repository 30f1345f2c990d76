#include "storage/sqlite/inspect_directory.h"

#include <memory>
#include <utility>

#include "storage/log_image.h"
#include "storage/sqlite/database.h"
#include "storage/sqlite/directory.h"

namespace tenure::sqlite {

absl::StatusOr<Recovered> InspectDirectory(const std::string& path) {
  absl::StatusOr<std::unique_ptr<Directory>> directory = LockDirectory(path);
  if (!directory.ok()) return directory.status();
  LogImage image;
  const absl::StatusOr<std::unique_ptr<Database>> database =
      Database::Open(*std::move(directory), &image);
  if (!database.ok()) return database.status();
  return image.Open(image.Held().self);
}

}  // namespace tenure::sqlite
