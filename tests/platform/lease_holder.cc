// Asks for the lock NAME, and ends when its input does. Its handles are destroyed during exit().
//
//   lease_holder URI NAME
#include <iostream>

#include "tenure/k8s/connect.h"

namespace {

absl::StatusOr<tenure::Coordinator> coordinator;
absl::StatusOr<tenure::LockGuard> guard;

}  // namespace

int main(int count, char** words) {
  if (count == 3) coordinator = tenure::k8s::Open(words[1]);
  if (!coordinator.ok()) return 64;
  guard = coordinator->mutex(words[2]).Lock();
  std::cout << guard.status() << std::endl;
  std::cin.get();
}
