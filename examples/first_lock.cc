// A first program: it takes a lock wherever TENURE_CLUSTER says.
#include <iostream>

#include "tenure/replica.h"

absl::Status PrintPage() {
  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();  // reads TENURE_CLUSTER
  if (!replica.ok()) return replica.status();
  absl::StatusOr<tenure::LockGuard> guard = replica->coordinator().mutex("printer").Lock();
  if (!guard.ok()) return guard.status();
  std::cout << replica->name() << " prints with token " << guard->token() << std::endl;
  return replica->Shutdown();  // releases the lock, and leaves the cluster
}

int main() {
  const absl::Status status = PrintPage();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
