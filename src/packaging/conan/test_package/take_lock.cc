// Takes a lock. Open() refers to every transport of the package, so this also tests the linking.
#include <iostream>

#include "tenure/tenure.h"

int main() {
  absl::StatusOr<tenure::Coordinator> coordinator = tenure::Open("memory:");
  if (!coordinator.ok()) {
    std::cerr << coordinator.status() << "\n";
    return 1;
  }
  const absl::StatusOr<tenure::LockGuard> guard = coordinator->mutex("printer/3").TryLock();
  if (!guard.ok()) {
    std::cerr << guard.status() << "\n";
    return 1;
  }
  std::cout << "printer/3 is locked\n";
  return guard->Valid() ? 0 : 1;
}
