#include "transport/grpc/fork.h"

#include <grpc/grpc.h>
#include <pthread.h>
#include <unistd.h>

#include "tenure/errors.h"

namespace tenure::net {
namespace {

// `in_use_at_fork`: gRPC was initialized at this process's last fork. `inherited`: gRPC was
// initialized at a fork that created this process or one of its ancestors.
bool in_use_at_fork = false;
bool inherited = false;

const int kAtForkError = pthread_atfork([] { in_use_at_fork = grpc_is_initialized() != 0; },
                                        nullptr, [] { inherited = inherited || in_use_at_fork; });

// True in the first process that calls this function, and false in processes forked from it later.
// Unlike `inherited`, this also detects a parent that used gRPC and shut it down before the fork.
bool IsFirstProcess() {
  static const pid_t first = getpid();
  return getpid() == first;
}

}  // namespace

bool MayUseGrpc() { return kAtForkError == 0 && IsFirstProcess() && !inherited; }

absl::Status CheckFork() {
  if (MayUseGrpc()) return absl::OkStatus();
  return WithMisplacedCall(absl::FailedPreconditionError(
      "gRPC's library cannot run in this process: it was forked after its parent had used gRPC. "
      "Fork before gRPC or a member is used, run a program in the child (exec), or choose "
      "TransportKind::kHttp2"));
}

}  // namespace tenure::net
