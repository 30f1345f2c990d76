// Tests `tenure lock` against a real member process. The subcommand should behave as users of
// flock(1) expect.
#include <signal.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class LockTest : public ProcessTest {
 protected:
  // Runs a shell script under the lock "a".
  Process Start(const std::string& script, std::vector<std::string> flags = {},
                ProcessOptions options = {}) {
    std::vector<std::string> arguments = {"lock", "a"};
    arguments.insert(arguments.end(), flags.begin(), flags.end());
    arguments.insert(arguments.end(), {"--", "sh", "-c", script});
    return Tenure(std::move(arguments), cluster_.endpoints(), std::move(options));
  }
  Result Run(const std::string& script, std::vector<std::string> flags = {}) {
    return Start(script, std::move(flags)).Wait();
  }
  // Starts `tenure lock a -- cat`, and returns that process once it holds the lock. The process
  // releases the lock when the test closes its input. COMMAND is `cat` rather than a shell script,
  // because a shell may miss a signal between two commands.
  Process Hold() {
    Process holder = Tenure({"lock", "a", "--", "cat"}, cluster_.endpoints(),
                            {.input = "ready\n", .input_stays_open = true});
    EXPECT_TRUE(holder.AwaitOut("ready")) << holder.err();
    return holder;
  }
  void ExpectNothingLeft() {
    const nlohmann::json lock = cluster_.Lock("a");
    EXPECT_EQ(lock["held"], false) << lock;
    EXPECT_EQ(lock["waiting"], 0) << lock;
    EXPECT_EQ(cluster_.Status()["sessions"], 0);
  }

  Cluster cluster_{{.members = 1}};
};

TEST_F(LockTest, LockDelayAfterBreakIsShownAndIsEndedByBreakWithDelayFlag) {
  const auto tenure = [this](std::vector<std::string> arguments) {
    return RunTenure(std::move(arguments), cluster_.endpoints());
  };
  Process holder = Tenure({"lock", "a", "--lock-delay=1h", "--", "cat"}, cluster_.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  EXPECT_EQ(tenure({"break", "lock", "a", "--delay"}).status, 75);
  EXPECT_THAT(tenure({"break", "lock", "a"}).out, HasSubstr("held back for another 1h"));
  EXPECT_EQ(holder.Wait().status, 76);
  // An operator who got no answer repeats the break. The delay from the first break must stay.
  const Result again = tenure({"break", "lock", "a"});
  EXPECT_EQ(again.status, 75);
  EXPECT_THAT(again.err, AllOf(HasSubstr("nobody holds a"), HasSubstr("--delay")));
  EXPECT_THAT(tenure({"inspect", "locks"}).out, HasSubstr("held back"));
  const Result tried = tenure({"lock", "a", "--try", "--", "true"});
  EXPECT_EQ(tried.status, 75);
  EXPECT_THAT(tried.err, AllOf(HasSubstr("lock_delay"), Not(HasSubstr("cluster is new"))));
  const nlohmann::json seen = cluster_.Lock("a");
  EXPECT_GT(seen["held_back_seconds"], 3000.0);
  const auto delay = seen["delay_token"].get<std::int64_t>();
  EXPECT_THAT(tenure({"inspect", "lock", "a"}).out,
              AllOf(HasSubstr("HELD BACK"), HasSubstr(absl::StrCat("token ", delay)),
                    HasSubstr("`tenure break lock a --delay`")));
  const std::string earlier = absl::StrCat("--token=", delay - 1);
  EXPECT_EQ(tenure({"break", "lock", "a", "--delay", earlier}).status, 75);
  const std::string token = absl::StrCat("--token=", delay);
  EXPECT_THAT(tenure({"break", "lock", "a", token}).err, HasSubstr("see --delay"));
  const Result ended = tenure({"break", "lock", "a", "--delay", token, "--reason=it is gone"});
  EXPECT_EQ(ended.status, 0) << ended.err;
  EXPECT_EQ(ended.out, "a is no longer held back\n");
  EXPECT_THAT(tenure({"inspect", "lock", "a"}).out,
              AllOf(HasSubstr("DELAY ENDED"), HasSubstr("it is gone")));
  EXPECT_EQ(tenure({"break", "lock", "a", "--delay"}).status, 75);
  EXPECT_EQ(tenure({"lock", "a", "--try", "--", "true"}).status, 0);
}

TEST_F(LockTest, AdvisedBreakRunsAsPrintedWhateverTheNameHas) {
  const std::string name = "--name=-a b'; `false` $(false)\\\n\xff";
  Process holder = Tenure({"lock", name, "--lock-delay=1h", "--", "cat"}, cluster_.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  ASSERT_EQ(RunTenure({"break", "lock", name}, cluster_.endpoints()).status, 0);
  std::string advice = RunTenure({"inspect", "lock", name}, cluster_.endpoints()).out;
  advice = advice.substr(0, advice.find("` ends that")).substr(advice.find("break lock "));
  const Result ended = Process({"/bin/bash", "-c", "\"$0\" " + advice, kProgram},
                               {.environment = {"TENURE_ENDPOINTS=" + cluster_.endpoints()}})
                           .Wait();
  EXPECT_EQ(ended.status, 0) << advice << ended.err;
}

TEST_F(LockTest, TtlAboveMaximumPrintsNoteAndCommandStillRuns) {
  const Result longer = Run("exit 3", {"--ttl=10m"});
  EXPECT_EQ(longer.status, 3);
  EXPECT_THAT(longer.err, AllOf(IsOneLine(), HasSubstr("leases of 1m at most")));
  EXPECT_EQ(Run("exit 3", {"--ttl=1m"}).err, "");
}

TEST_F(LockTest, PassesExitStatusArgumentsAndStreamsThrough) {
  EXPECT_EQ(Run("exit 7").status, 7);
  EXPECT_EQ(Run("kill -TERM $$").status, 128 + SIGTERM);
  EXPECT_EQ(Run("kill -KILL $$").status, 128 + SIGKILL);
  EXPECT_EQ(RunTenure({"lock", "a", "--", "/nowhere/none"}, cluster_.endpoints()).status, 127);
  EXPECT_EQ(RunTenure({"lock", "a", "--", "/etc/passwd"}, cluster_.endpoints()).status, 126);
  // COMMAND gets its arguments and its three standard streams unchanged.
  const Result words = RunTenure(
      {"lock", "[a,b]", "--", "printf", "%s|", "[a,b]", "", "c d", "--wait=1s", "--", "{x}"},
      cluster_.endpoints());
  EXPECT_EQ(words.out, "[a,b]||c d|--wait=1s|--|{x}|");
  const Result copied = Start("cat; echo bad >&2", {}, {.input = "hello\n"}).Wait();
  EXPECT_EQ(copied.out, "hello\n");
  EXPECT_EQ(copied.err, "bad\n");
  ExpectNothingLeft();
}

TEST_F(LockTest, CommandGetsLockNameAndRisingToken) {
  const std::vector<std::string> command = {
      "lock", "jobs/night ly", "--", "sh", "-c", "echo \"$TENURE_NAME|$TENURE_FENCING_TOKEN\""};
  const Result first = RunTenure(command, cluster_.endpoints());
  const Result second = RunTenure(command, cluster_.endpoints());
  ASSERT_THAT(first.out, StartsWith("jobs/night ly|"));
  ASSERT_THAT(second.out, StartsWith("jobs/night ly|"));
  EXPECT_GT(std::atoll(first.out.substr(14).c_str()), 0);
  EXPECT_GT(std::atoll(second.out.substr(14).c_str()), std::atoll(first.out.substr(14).c_str()));
}

TEST_F(LockTest, TryOrShortWaitOnHeldLockExitsWith75AndLongerWaitAcquiresAfterRelease) {
  Process holder = Hold();
  for (const char* flag : {"--try", "--wait=1s"}) {
    const Result refused = Run("echo ran", {flag});
    EXPECT_EQ(refused.status, 75);
    EXPECT_EQ(refused.out, "");
    EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr("held by")));
  }
  Process waiter = Start("echo ran");
  ASSERT_TRUE(Eventually([&] { return cluster_.Lock("a")["waiting"] == 1; }));
  EXPECT_EQ(waiter.out(), "");
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  EXPECT_EQ(waiter.Wait().out, "ran\n");
  ExpectNothingLeft();
}

TEST_F(LockTest, LockExitsWith69WithoutRunningCommandIfNoMemberAnswers) {
  // Three endpoints: a closed port, a listener that never answers, and a paused member.
  const Listener silent;
  cluster_.member(0).Pause();

  std::vector<Process> started;
  for (const std::string& endpoint :
       {absl::StrCat("127.0.0.1:", FreePorts(1)[0]), silent.address(), cluster_.endpoints()}) {
    for (const char* flag : {"--wait=1s", "--try"}) {
      started.push_back(Tenure({"lock", "a", flag, "--", "echo", "ran"}, endpoint));
    }
  }
  for (Process& process : started) {
    const Result result = process.Wait();
    EXPECT_EQ(result.status, 69);
    EXPECT_EQ(result.out, "");
    // Neither flag leaves the default wait of 30 s in force.
    EXPECT_THAT(result.err, AllOf(IsOneLine(), ::testing::ContainsRegex("within [15]s")));
  }
}

TEST_F(LockTest, SigtermAndSigintAreForwardedToCommandAndLockIsReleased) {
  Process handles_signal =
      Start("trap 'exit 9' TERM; echo ready; while :; do read up _ </proc/uptime; done");
  ASSERT_TRUE(handles_signal.AwaitOut("ready"));
  handles_signal.Signal(SIGTERM);
  EXPECT_EQ(handles_signal.Wait().status, 9);
  ExpectNothingLeft();

  Process interrupted = Hold();
  interrupted.Signal(SIGINT);
  EXPECT_EQ(interrupted.Wait().status, 128 + SIGINT);
  ExpectNothingLeft();
}

TEST_F(LockTest, InterruptedWaiterLeavesQueue) {
  Process holder = Hold();
  for (const int signal : {SIGINT, SIGTERM}) {
    Process waiter = Start("echo ran");
    ASSERT_TRUE(Eventually([&] { return cluster_.Lock("a")["waiting"] == 1; }));
    waiter.Signal(signal);
    const Result result = waiter.Wait();
    EXPECT_EQ(result.status, 128 + signal);
    EXPECT_EQ(result.out, "");
    EXPECT_EQ(cluster_.Lock("a")["waiting"], 0);
    EXPECT_EQ(cluster_.Status()["sessions"], 1);
  }
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  ExpectNothingLeft();
}

TEST_F(LockTest, ResizedWindowDoesNotEndTheWaitForTheLock) {
  Process holder = Hold();
  Process waiter = Start("exit 3");
  ASSERT_TRUE(Eventually([&] { return cluster_.Lock("a")["waiting"] == 1; }));
  kill(waiter.pid(), SIGWINCH);
  kill(holder.pid(), SIGTERM);
  EXPECT_EQ(waiter.Wait().status, 3);
}

TEST_F(LockTest, NamesAndReasonsReachTheTerminalAsText) {
  const std::string odd = "e\x1b[31m\u202e";
  Process holder = Tenure({"lock", odd, "--", "cat"}, cluster_.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  for (const Result& result :
       {RunTenure({"lock", odd, "--try", "--", "true"}, cluster_.endpoints()),
        RunTenure({"break", "lock", odd, "--reason=" + odd + "\xff"}, cluster_.endpoints()),
        RunTenure({"inspect", "lock", odd}, cluster_.endpoints()), holder.Wait()}) {
    EXPECT_THAT(result.out + result.err, AllOf(HasSubstr("[31m"), Not(HasSubstr("\x1b")),
                                               Not(HasSubstr("\u202e")), Not(HasSubstr("\xff"))));
  }
}

TEST_F(LockTest, BearerTokenInAPipeIsRefusedAtOnce) {
  ASSERT_EQ(mkfifo(Path("token").c_str(), 0600), 0);
  const Result result = Run("true", {"--bearer-token-file=" + Path("token")});
  EXPECT_EQ(result.status, 64);
  EXPECT_THAT(result.err, HasSubstr("is a pipe"));
}

// COMMAND starts a daemon with setsid, outside its process group. The daemon becomes the watchdog's
// child only after COMMAND has exited.
TEST_F(LockTest, BreakingLockAlsoEndsDaemonThatLeftProcessGroupOfCommand) {
  Process holder =
      Start(absl::StrCat("trap '' TERM; setsid sh -c 'trap \"\" TERM; echo $$ >", Path("daemon"),
                         "; while :; do read up _ </proc/uptime; done' & wait"));
  const int daemon = AwaitNumber("daemon");
  EXPECT_EQ(RunTenure({"break", "lock", "a"}, cluster_.endpoints()).status, 0);
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_FALSE(Alive(daemon));
}

// Imitates sudo: COMMAND runs as root, so the unprivileged `tenure` cannot signal it.
TEST_F(LockTest, HolderOfBrokenLockExitsWith77IfItCannotKillCommandOfAnotherUser) {
  struct statvfs disk = {};
  ASSERT_EQ(statvfs(Path(".").c_str(), &disk), 0);
  if (geteuid() != 0 || (disk.f_flag & ST_NOSUID) != 0) {
    GTEST_SKIP() << "needs root, and a temporary directory that honours the setuid bit";
  }
  chmod(Path(".").c_str(), 0755);
  std::filesystem::copy_file(TENURE_BIN_DIR "/tenure", Path("tenure"));
  std::filesystem::copy_file("/usr/bin/setpriv", Path("sudo"));
  chmod(Path("sudo").c_str(), 04755);
  const Cluster cluster({.members = 1, .data = "", .flags = {"--local-users=65534"}});
  Process holder(
      {"/usr/bin/setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", Path("tenure"),
       "lock", "a", "--endpoints=" + cluster.endpoints(), "--", Path("sudo"), "--reuid=0", "cat"},
      {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  EXPECT_EQ(RunTenure({"break", "lock", "a"}, cluster.endpoints()).status, 0);
  EXPECT_TRUE(Eventually([&] { return absl::StrContains(holder.err(), "may run on"); }));
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 77);
}

TEST_F(LockTest, ProcessThatOutlastsTheSignalKeepsTheLockAndIsNamed) {
  Process holder = Start(absl::StrCat("setsid sh -c 'trap \"\" TERM; echo $$ >", Path("daemon"),
                                      "; exec tail -f /dev/null' & wait"));
  const int daemon = AwaitNumber("daemon");
  holder.Signal(SIGTERM);
  ASSERT_TRUE(holder.AwaitErr(absl::StrCat("processes that it started: ", daemon)));
  EXPECT_EQ(Run("true", {"--try"}).status, 75);
  kill(daemon, SIGKILL);
  EXPECT_EQ(holder.Wait().status, 128 + SIGTERM);
}

// A second signal would cut the job's cleanup short. The inner `tenure` blocks signals, so a copy
// of `sh` with the watchdog's name stands for one that has not passed its signal on yet.
TEST_F(LockTest, SignalIsLeftToANestedTenureForItsOwnCommand) {
  std::filesystem::copy_file("/bin/sh", Path("lease-watchdog"));
  std::ofstream(Path("job")) << "echo $$ >" << Path("pid") << "; exec tail -f /dev/null";
  std::ofstream(Path("inner")) << "trap : TERM; setsid sh " << Path("job") << "; exit 0";
  Process holder =
      Start(absl::StrCat("setsid ", Path("lease-watchdog"), " ", Path("inner"), " & wait"));
  const int job = AwaitNumber("pid");
  holder.Signal(SIGTERM);
  ASSERT_TRUE(holder.AwaitErr("processes that it started"));
  EXPECT_TRUE(Alive(job));
  kill(job, SIGKILL);
  EXPECT_EQ(holder.Wait().status, 128 + SIGTERM);
}

TEST_F(LockTest, UntilIdleFlagHoldsLockUntilBackgroundProcessesExit) {
  const std::string end = Path("end");
  Process holder = Start(
      absl::StrCat("mkfifo ", end, "; cat ", end, " & echo $$ >", Path("command"), "; exit 3"),
      {"--until-idle"});
  const int command = AwaitNumber("command");
  ASSERT_TRUE(Eventually([&] { return !Alive(command); }));
  Process waiter = Start("echo ran");
  ASSERT_TRUE(Eventually([&] { return cluster_.Lock("a")["waiting"] == 1; }));
  std::ofstream(end) << "over";
  EXPECT_EQ(holder.Wait().status, 3);
  EXPECT_EQ(waiter.Wait().out, "ran\n");
}

// The only member is paused for longer than the lease.
TEST_F(LockTest, LeaseLostToPausedClusterEndsCommandAndItsChildWithStatus76) {
  Process holder = Start(absl::StrCat("trap '' TERM; sh -c 'echo $$ >", Path("inner"),
                                      "; trap \"\" TERM; while :; do read up _ </proc/uptime; "
                                      "done' & echo $TENURE_FENCING_TOKEN; wait"),
                         {"--ttl=1s"});
  ASSERT_TRUE(holder.AwaitOut("\n"));
  const int inner = AwaitNumber("inner");
  cluster_.member(0).Pause();
  const Result lost = holder.Wait();
  EXPECT_EQ(lost.status, 76);
  EXPECT_FALSE(Alive(inner));
  EXPECT_THAT(lost.err, HasSubstr("lost a"));
  // Cluster time did not advance while the member was paused. So the old lease still runs in the
  // cluster, and the lock becomes free up to one TTL after the member resumes.
  cluster_.member(0).Resume();
  const Result next = Run("echo $TENURE_FENCING_TOKEN");
  EXPECT_EQ(next.status, 0);
  EXPECT_GT(std::atoll(next.out.c_str()), std::atoll(lost.out.c_str()));
}

// The cluster is paused, so `tenure` ends COMMAND shortly before the lease expires. The cluster
// then answers again, early enough that `tenure` could release the lock normally. It must not:
// COMMAND was interrupted, so the cluster has to see a loss and start the lock delay.
TEST_F(LockTest, LockDelayAppliesAlthoughHolderGaveUpBeforeClusterExpiredItsLease) {
  Process holder = Tenure({"lock", "a", "--lock-delay=1h", "--ttl=6s", "--", "cat"},
                          cluster_.endpoints(), {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  cluster_.member(0).Pause();
  ASSERT_TRUE(Eventually([&] { return absl::StrContains(holder.err(), "ending COMMAND"); }));
  cluster_.member(0).Resume();
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_TRUE(Eventually([&] { return cluster_.Lock("a")["held_back_seconds"] > 3000.0; }))
      << cluster_.Lock("a");
}

TEST_F(LockTest, PrintsNoteOnlyIfGrantedTtlIsShorterThanRequested) {
  const Result shorter = RunTenure({"lock", "a", "--ttl=90s", "--", "true"}, cluster_.endpoints());
  EXPECT_EQ(shorter.status, 0);
  EXPECT_THAT(shorter.err, AllOf(IsOneLine(), HasSubstr("leases of 1m at most")));
  const Result granted = RunTenure({"lock", "a", "--ttl=60s", "--", "true"}, cluster_.endpoints());
  EXPECT_EQ(granted.status, 0);
  EXPECT_EQ(granted.err, "");
}

// T16: `tenure` is killed, or stopped for longer than its lease. COMMAND must end before the next
// holder's COMMAND begins. Both COMMANDs print the time from /proc/uptime, so the test can compare
// them.
TEST_F(LockTest, T16_CommandOfKilledOrPausedHolderEndsBeforeNextHolderStarts) {
  for (const int signal : {SIGKILL, SIGSTOP}) {
    const std::string beats = Path(absl::StrCat("beats.", signal));
    Process holder = Start(
        absl::StrCat("trap '' TERM; while read up _ </proc/uptime; do echo $up; done >", beats),
        {"--ttl=1s"});
    ASSERT_TRUE(Eventually([&] { return !Text(absl::StrCat("beats.", signal)).empty(); }));
    holder.Signal(signal);
    const Result successor = Run("read up _ </proc/uptime; echo $up", {"--ttl=1s"});
    ASSERT_EQ(successor.status, 0) << successor.err;
    holder.Resume();
    EXPECT_EQ(holder.Wait().status, signal == SIGKILL ? 128 + SIGKILL : 76);

    std::istringstream all(Text(absl::StrCat("beats.", signal)));
    double last = 0;
    for (double beat; all >> beat;) last = beat;
    EXPECT_GT(last, 0);
    EXPECT_LE(last, std::strtod(successor.out.c_str(), nullptr));
  }
}

// The socket to the watchdog must not get the descriptor number of a closed standard stream. The
// watchdog would then receive error messages, and could mistake them for the order to start
// COMMAND.
TEST_F(LockTest, CommandDoesNotRunWithoutLockIfStandardStreamsAreClosed) {
  Process holder = Hold();
  for (const char* closed : {"2>&-", "<&- 2>&-", ">&- 2>&-", "<&- >&- 2>&-"}) {
    for (const char* what :
         {"lock a --wait=300ms", "lock a --wait=300ms --ttl=5m", "lock a --try --ttl=5m"}) {
      Process process({"/bin/sh", "-c",
                       absl::StrCat("exec " TENURE_BIN_DIR "/tenure ", what, " -- touch ",
                                    Path("ran"), " ", closed)},
                      {.environment = {absl::StrCat("TENURE_ENDPOINTS=", cluster_.endpoints())}});
      EXPECT_EQ(process.Wait().status, 75) << what << " " << closed;
      EXPECT_FALSE(std::filesystem::exists(Path("ran"))) << what << " " << closed;
    }
  }
  Process waiting({"/bin/sh", "-c", "exec " TENURE_BIN_DIR "/tenure lock a -- true 2>&-"},
                  {.environment = {absl::StrCat("TENURE_ENDPOINTS=", cluster_.endpoints())}});
  ASSERT_TRUE(Eventually([&] { return cluster_.Lock("a")["waiting"] == 1; }));
  EXPECT_EQ(std::filesystem::read_symlink(absl::StrCat("/proc/", waiting.pid(), "/fd/2")),
            "/dev/null")
      << "descriptor 2 was reused for another file";
  waiting.Signal(SIGTERM);
  waiting.Wait();
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  // Once the lock is free, COMMAND runs, and its standard error is still closed.
  Process process(
      {"/bin/sh", "-c",
       absl::StrCat("exec " TENURE_BIN_DIR "/tenure lock a -- sh -c '[ ! -e /proc/self/fd/2 ] && "
                    "touch ",
                    Path("ran"), "' 2>&-")},
      {.environment = {absl::StrCat("TENURE_ENDPOINTS=", cluster_.endpoints())}});
  EXPECT_EQ(process.Wait().status, 0);
  EXPECT_TRUE(std::filesystem::exists(Path("ran")));
}

}  // namespace
}  // namespace tenure::process
