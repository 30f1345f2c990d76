// Takes a lock wherever TENURE_CLUSTER says.
#include "tenure/replica.h"

#if defined(TENURE_RAFT_TYPES_H_) || defined(TENURE_HANDSHAKE_H_)
#error "replica.h must not bring in the messages between members"
#endif

#include <cstdio>

int main() {
  absl::StatusOr<tenure::Replica> replica = tenure::StartReplica();
  absl::Status status = replica.status();
  if (status.ok())
    status = replica->coordinator().mutex("printer/3").Lock({.wait = absl::Seconds(60)}).status();
  std::puts(status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
