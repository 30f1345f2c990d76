#include "transport/grpc/fork.h"

#include <grpc/grpc.h>
#include <pthread.h>
#include <unistd.h>

namespace tenure::grpc_transport {
namespace {

// Whether gRPC was initialized at the last fork. A child records that in `inherited`.
bool in_use_at_fork = false;
bool inherited = false;

const int kAtForkError = pthread_atfork([] { in_use_at_fork = grpc_is_initialized() != 0; },
                                        nullptr, [] { inherited = inherited || in_use_at_fork; });

// False in the children of a process that called this, even if that process has shut gRPC down.
bool IsFirstProcess() {
  static const pid_t first = getpid();
  return getpid() == first;
}

}  // namespace

bool MayUseGrpc() { return kAtForkError == 0 && IsFirstProcess() && !inherited; }

absl::Status CheckFork() {
  if (MayUseGrpc()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "no member can start in this process: it was forked after its parent had used gRPC. Fork "
      "before gRPC, a coordinator or a member is used, or run a program in the child (exec). "
      "tenure::Open works here");
}

}  // namespace tenure::grpc_transport
