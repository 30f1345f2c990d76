// The smallest user: one lock within one process.
#include "tenure/local.h"

#include "tenure/mutex.h"

int main() {
  absl::StatusOr<tenure::Coordinator> coordinator = tenure::OpenLocal();
  return coordinator.ok() && coordinator->mutex("printer/3").TryLock().status().ok() ? 0 : 1;
}
