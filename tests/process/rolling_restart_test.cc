// Tests rolling restarts by a platform that sends SIGTERM without checking --may-stop-one first.
#include <signal.h>

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

class RollingRestartTest : public ProcessTest {};

class RollingRestartOfAllMembersTest : public ProcessTest,
                                       public ::testing::WithParamInterface<bool> {};

TEST_P(RollingRestartOfAllMembersTest, LockStaysHeldWhileEachMemberInTurnGetsSigtermAndRestarts) {
  Cluster cluster({.data = GetParam() ? Path(".") : ""});
  Process holder = Tenure({"lock", "held", "--ttl=30s", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  const nlohmann::json held = cluster.Lock("held")["holder"]["token"];
  for (int step = 0; step < 6; ++step) {
    const int next = 2 - step % 3;
    cluster.member(next).Signal(SIGTERM);
    const Result stopped = cluster.member(next).Wait();
    ASSERT_EQ(stopped.status, 0) << stopped.err;
    cluster.Restart(next);
  }
  cluster.AwaitLeader();
  EXPECT_EQ(cluster.Lock("held")["holder"]["token"], held);
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
}

INSTANTIATE_TEST_SUITE_P(, RollingRestartOfAllMembersTest, ::testing::Bool(),
                         [](const auto& test) { return test.param ? "OnDisk" : "InMemory"; });

// The last member has the only copy of the state, so it waits for another member before it exits.
// The wait is limited, and a second SIGTERM ends it.
TEST_F(RollingRestartTest, LastInMemoryMemberDelaysExitAfterSigtermUntilTimeoutOrSecondSigterm) {
  struct Case {
    std::string limit;
    bool second_signal;
    std::string message;
  };
  for (const auto& [limit, second_signal, message] : std::vector<Case>{
           {"20s", false, "n1 may lose data that only it has: no other member is there"},
           {"1s", false, "n1 may lose data that only it has: the other members did not receive it"},
           {"1h", true, "stops waiting for the other members"}}) {
    Cluster cluster({.members = 2, .flags = {"--leave-timeout=" + limit}});
    cluster.member(1).Signal(SIGTERM);
    EXPECT_EQ(cluster.member(1).Wait().status, 0);
    cluster.member(0).Signal(SIGTERM);
    ASSERT_TRUE(cluster.member(0).AwaitErr("stops: SIGTERM"));
    if (second_signal) cluster.member(0).Signal(SIGTERM);
    const Result stopped = cluster.member(0).Wait();
    EXPECT_EQ(stopped.status, 0);
    EXPECT_THAT(stopped.err, HasSubstr(message));
  }
}

}  // namespace
}  // namespace tenure::process
