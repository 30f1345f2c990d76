#include "transport/http2/thread_priority.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/support/hidden_system_call.h"

namespace tenure::net {
namespace {

void LowerThisThreadInSteps() {
  EXPECT_EQ(PriorityOfThisThread(), -getpriority(PRIO_PROCESS, 0));
  ASSERT_EQ(setpriority(PRIO_PROCESS, 0, 19), 0);
  EXPECT_EQ(PriorityOfThisThread(), -19);
  const sched_param none = {};
  ASSERT_EQ(sched_setscheduler(0, SCHED_IDLE | SCHED_RESET_ON_FORK, &none), 0);
  EXPECT_LT(PriorityOfThisThread(), -19);
}

TEST(ThreadPriority, FollowsTheNiceValueAndThePolicyOfOneThread) {
  const int before = PriorityOfThisThread();
  std::jthread(LowerThisThreadInSteps).join();
  EXPECT_EQ(PriorityOfThisThread(), before);
}

TEST(ThreadPriority, RanksThePoliciesThatNeedAPrivilege) {
  EXPECT_LT(PriorityOf({.policy = SCHED_DEADLINE}), PriorityOf({.policy = SCHED_IDLE}));
  const int real_time = PriorityOf({.policy = SCHED_FIFO, .real_time_priority = 1});
  EXPECT_GT(real_time, PriorityOf({.policy = SCHED_OTHER, .nice = -20}));
  EXPECT_LT(real_time, PriorityOf({.policy = SCHED_RR, .real_time_priority = 2}));
}

TEST(ThreadPriority, IsTheSameWithoutSchedGetattr) {
  std::jthread([] {
    ASSERT_TRUE(HideSystemCall(SYS_sched_getattr));
    LowerThisThreadInSteps();
  }).join();
}

}  // namespace
}  // namespace tenure::net
