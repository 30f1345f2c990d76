#include "absl/status/status.h"
#include "tests/manual/database.h"

namespace tenure::manual {

absl::StatusOr<std::unique_ptr<Database>> NewPostgres() {
  return absl::NotFoundError("built without libpq-dev: `tests/setup.sh ci` installs PostgreSQL");
}

}  // namespace tenure::manual
