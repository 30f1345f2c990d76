// Tests edge cases of shell use: ignored signals, unresponsive clusters and closed pipes.
#include <signal.h>
#include <sys/wait.h>

#include <cerrno>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

class ShellEdgeCasesTest : public ProcessTest {};

// Like flock(1), `tenure lock` respects nohup and a shell's `trap '' INT`.
TEST_F(ShellEdgeCasesTest, LockWaiterSurvivesSighupThatItsParentShellIgnored) {
  Cluster cluster({.members = 1});
  Process holder = Tenure({"lock", "a", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready"));
  Process waiter({"/bin/sh", "-c",
                  "trap '' HUP INT; exec " TENURE_BIN_DIR "/tenure lock a " +
                      WithPatience("--wait") + " --endpoints " + cluster.endpoints() +
                      " -- echo got"});
  ASSERT_TRUE(Eventually([&] { return cluster.Lock("a")["waiting"] == 1; }));
  waiter.Signal(SIGHUP);
  holder.CloseInput();
  const Result result = waiter.Wait();
  EXPECT_EQ(result.status, 0);
  EXPECT_EQ(result.out, "got\n");
}

// ^Z sends SIGTSTP. If `tenure` leads its Unix session, as in a container, no shell could continue
// it. So `tenure` must keep running on SIGTSTP.
TEST_F(ShellEdgeCasesTest, SigtstpDoesNotSuspendLockWaiterThatIsUnixSessionLeader) {
  Cluster cluster({.members = 1});
  Process holder = Tenure({"lock", "a", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready"));
  Process waiter({"/bin/sh", "-c",
                  "exec setsid --wait sh -c 'echo $$; exec " TENURE_BIN_DIR
                  "/tenure lock a --endpoints " +
                      cluster.endpoints() + " -- echo got'"});
  ASSERT_TRUE(Eventually([&] { return cluster.Lock("a")["waiting"] == 1; }));
  kill(std::stoi(waiter.out()), SIGTSTP);
  holder.CloseInput();
  EXPECT_THAT(waiter.Wait().out, ::testing::HasSubstr("got"));
}

// The cluster stops answering while the client is queued for the lock.
TEST_F(ShellEdgeCasesTest, QueuedLockWaiterTimesOutWith75IfClusterStopsAnswering) {
  Cluster cluster({.members = 1});
  Process holder = Tenure({"lock", "a", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready"));
  Process waiter = Tenure({"lock", "a", "--wait", "2s", "--", "true"}, cluster.endpoints());
  ASSERT_TRUE(Eventually([&] { return cluster.Lock("a")["waiting"] == 1; }));
  cluster.member(0).Pause();
  EXPECT_EQ(waiter.Wait().status, 75);
  cluster.member(0).Resume();
}

TEST_F(ShellEdgeCasesTest, OnceSubcommandReturnsExitStatusOfCommandEvenIfOutputPipeIsClosed) {
  Cluster cluster({.members = 1});
  // COMMAND writes only after the reader has closed its end. The reader signals that through a
  // named pipe.
  const std::string closed = Path("closed");
  Process once({"/bin/bash", "-c",
                "mkfifo " + closed + "; " TENURE_BIN_DIR "/tenure once k --endpoints " +
                    cluster.endpoints() + " -- sh -c 'cat " + closed +
                    "; echo hi; exit 3' | { exec <&-; : > " + closed +
                    "; }; exit ${PIPESTATUS[0]}"});
  EXPECT_EQ(once.Wait().status, 3);
}

// Standard output is on a full disk, or was closed before the start. Each subcommand must fail,
// because its output would be incomplete.
TEST_F(ShellEdgeCasesTest, SubcommandsExitWith74IfStandardOutputIsUnwritable) {
  Cluster cluster({.members = 1});
  const auto run = [&](const std::string& words, const std::string& where) {
    return Process({"/bin/sh", "-c", "exec " TENURE_BIN_DIR "/tenure " + words + " " + where},
                   {.environment = {"TENURE_ENDPOINTS=" + cluster.endpoints()}})
        .Wait();
  };
  for (const char* const where : {">/dev/full", ">&-"}) {
    for (const char* const words :
         {"status", "inspect locks", "member list", "watch lock a", "once k -- echo hi"}) {
      const Result result = run(words, where);
      EXPECT_EQ(result.status, 74) << words << where;
      EXPECT_THAT(result.err, ::testing::HasSubstr("cannot write to standard output"));
    }
  }
  EXPECT_EQ(run("once k --fingerprint= -- echo other", "").out, "hi\n")
      << "the unprinted output must be stored";
}

// COMMAND must be reaped before `tenure lock` exits. Otherwise each run would leave a zombie where
// process 1 does not reap orphans, as in many containers.
TEST_F(ShellEdgeCasesTest, LockSubcommandLeavesNoZombieOfCommand) {
  Cluster cluster({.members = 1});
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(RunTenure({"lock", "a", "--", "sh", "-c", "exit 3"}, cluster.endpoints()).status, 3);
  }
  cluster.member(0).Kill();
  // This process inherits whatever `tenure lock` left unreaped. COMMAND, recognised by its exit
  // status 3, must not be among those processes.
  std::vector<std::string> orphans;
  ASSERT_TRUE(Eventually([&] {
    int status = 0;
    pid_t child = 0;
    while ((child = waitpid(-1, &status, WNOHANG)) > 0) {
      if (WIFEXITED(status) && WEXITSTATUS(status) == 3) orphans.push_back(std::to_string(child));
    }
    return child < 0 && errno == ECHILD;
  }));
  EXPECT_THAT(orphans, ::testing::IsEmpty()) << "COMMAND was left as a zombie";
}

}  // namespace
}  // namespace tenure::process
