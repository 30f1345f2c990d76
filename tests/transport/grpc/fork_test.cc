// A member cannot start in a forked child whose parent uses gRPC.
#include "transport/grpc/fork.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/status.h"

namespace tenure::net {
namespace {

// The result of CheckFork() in a forked child.
absl::StatusCode InChild() {
  const pid_t child = fork();
  if (child == 0) _exit(CheckFork().raw_code());
  int status = 0;
  waitpid(child, &status, 0);
  return static_cast<absl::StatusCode>(WEXITSTATUS(status));
}

TEST(GrpcForkTest, CheckForkFailsInChildOfAProcessThatUsesGrpc) {
  EXPECT_OK(CheckFork());
  EXPECT_EQ(InChild(), absl::StatusCode::kFailedPrecondition);
  setenv("GRPC_POLL_STRATEGY", "poll", 1);
  EXPECT_EQ(InChild(), absl::StatusCode::kFailedPrecondition);
  unsetenv("GRPC_POLL_STRATEGY");
}

}  // namespace
}  // namespace tenure::net
