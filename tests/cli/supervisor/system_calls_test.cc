#include "cli/supervisor/system_calls.h"

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <cerrno>
#include <cstddef>
#include <iterator>

#include "gtest/gtest.h"

namespace tenure::cli {
namespace {

// Makes close_range fail in this process, as in an older kernel (seccomp(2)).
bool HideCloseRange() {
  sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_close_range, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program = {std::size(rules), rules};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

TEST(SystemCallsDeathTest, CloseFromWithoutCloseRangeDoesNotDependOnTheLimitOnOpenFiles) {
  const auto close_some = [] {
    const rlimit limit = {200, 200};
    for (const int fd : {99, 100, 900}) dup2(STDERR_FILENO, fd);
    if (!HideCloseRange() || setrlimit(RLIMIT_NOFILE, &limit) != 0) return 2;
    CloseFrom(100);
    return fcntl(99, F_GETFD) >= 0 && fcntl(100, F_GETFD) < 0 && fcntl(900, F_GETFD) < 0 ? 0 : 1;
  };
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(_exit(close_some()), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace tenure::cli
