// Tests how COMMAND is run and ended. Each test forks a process that plays the role of `tenure`, so
// that the test can kill or stop it.
#include "cli/supervisor/runner.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/commands/seats.h"
#include "cli/flags/exit_status.h"
#include "cli/supervisor/watchdog.h"
#include "cli/supervisor/watchdog_process.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/loop.h"
#include "tests/cli/supervisor/runner_fixture.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::cli {
namespace {

using process::Alive;
using process::Eventually;
using ::testing::HasSubstr;

constexpr absl::Duration kTtl = absl::Seconds(2);

class RunnerTest : public RunnerFixture {
 protected:
  // Starts a process that runs `script` under a lease of length `lease`. If `renewed` is true, the
  // lease never runs out.
  pid_t Start(const std::string& script, absl::Duration lease = absl::Hours(1), bool renewed = true,
              bool until_idle = false) {
    const Instant deadline = ReadMonotonicClocks() + lease;
    return Start(script, {.ttl = kTtl,
                          .grace = absl::Minutes(30),  // the TTL must shorten it
                          .remaining =
                              [=] {
                                if (renewed) return lease;
                                const Instant now = ReadMonotonicClocks();
                                return -now.HolderElapsed(deadline);
                              },
                          .until_idle = until_idle});
  }
  pid_t Start(const std::string& script, const RunOptions& options) {
    const pid_t pid = fork();
    if (pid != 0) return pid;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    _exit(Run(script, options));
  }
  pid_t StartUntilIdle(const std::string& script) {
    return Start(script, absl::Hours(1), /*renewed=*/true, /*until_idle=*/true);
  }
};

TEST_F(RunnerTest, ReturnsExitStatusOfCommandOr128PlusItsSignal) {
  EXPECT_EQ(Wait(Start("exit 0")), 0);
  EXPECT_EQ(Wait(Start("exit 7")), 7);
  EXPECT_EQ(Wait(Start("kill -KILL $$")), 128 + SIGKILL);
}

TEST_F(RunnerTest, CommandGetsEnvironmentVariables) {
  EXPECT_EQ(Wait(Start("printf %s \"$TENURE_NAME\" >out")), 0);
  EXPECT_EQ(Text("out"), "a b");
}

// A semaphore has up to 1,000,000 seats, so the list in TENURE_SEATS can exceed the kernel's limit
// for one environment variable.
TEST_F(RunnerTest, SemaphoreSeatsVariableReachesCommandWholeOrEmptyIfTooLong) {
  for (const auto& [pieces, bytes] : {std::pair(3, 5), {10'000, 54'444}, {500'000, 0}}) {
    std::vector<SeatRange> seats;
    for (int i = 0; i < pieces; ++i) seats.push_back({static_cast<std::uint64_t>(2 * i), 1});
    const pid_t pid = fork();
    if (pid == 0)
      _exit(Run("printf ${#TENURE_SEATS} >out", {.environment = {SeatsVariable(seats)}}));
    EXPECT_EQ(Wait(pid), 0) << pieces;
    EXPECT_EQ(Text("out"), absl::StrCat(bytes)) << pieces;
  }
}

TEST_F(RunnerTest, MissingCommandExitsWith127AndNonExecutableCommandWith126) {
  EXPECT_EQ(Wait(Start("exec ./none 2>/dev/null")), 127);
  for (const auto& [program, expected] : std::vector<std::pair<std::string, int>>{
           {"/nowhere/none", 127}, {"/etc/passwd", 126}, {"", 127}}) {
    const pid_t pid = fork();
    if (pid == 0) {
      std::unique_ptr<Watchdog> watchdog = *Watchdog::Fork({program});
      Signals signals = CommandSignals();
      _exit(RunCommand(*watchdog, signals,
                       {.environment = {"A=B"}, .remaining = [] { return absl::Hours(1); }})
                .exit_status);
    }
    EXPECT_EQ(Wait(pid), expected) << program;
  }
}

TEST_F(RunnerTest, SignalsAreForwardedToWholeProcessGroupOfCommand) {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2}) {
    std::filesystem::remove(Path("pid"));
    const pid_t pid = Start("sh -c 'echo $$ >pid; exec tail -f /dev/null'; exit 3");
    const pid_t inner = Pid("pid");
    kill(pid, signal);
    EXPECT_EQ(Wait(pid), 128 + signal);
    EXPECT_TRUE(Eventually([&] { return !Alive(inner); })) << signal;
  }
}

TEST_F(RunnerTest, CommandThatTrapsForwardedSigtermDecidesExitStatus) {
  const pid_t pid = Start("trap 'exit 9' TERM; echo $$ >pid; while :; do :; done");
  Pid("pid");
  kill(pid, SIGTERM);
  EXPECT_EQ(Wait(pid), 9);
}

// COMMAND and its child both survive SIGTERM. COMMAND notes it in the file `out`.
constexpr char kStubbornPair[] =
    "trap 'echo term >>out' TERM; "
    "sh -c 'trap \"\" TERM; echo $$ >pid; exec tail -f /dev/null' & while :; do wait; done";

// The lease's clock moves only when the test writes a file. It stops short of the lease's end.
TEST_F(RunnerTest, ExpiringLeaseSendsSigtermThenKillsProcessGroupThatIgnoresIt) {
  const auto remaining = [this] {
    if (std::filesystem::exists(Path("nearly_over"))) return absl::Milliseconds(100);
    return std::filesystem::exists(Path("in_grace")) ? absl::Minutes(30) : absl::Hours(2);
  };
  const pid_t pid = Start(kStubbornPair,
                          {.ttl = absl::Hours(4), .grace = absl::Hours(1), .remaining = remaining});
  const pid_t inner = Pid("pid");
  std::ofstream(Path("in_grace")).put('\n');
  EXPECT_EQ(Line("out"), "term\n");
  EXPECT_TRUE(Alive(inner));
  std::ofstream(Path("nearly_over")).put('\n');
  ASSERT_TRUE(Eventually([&] { return !Alive(inner); }));
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_EQ(Text("out"), "term\n");
}

TEST_F(RunnerTest, WatchdogKillsProcessGroupAtItsMarginBeforeTheDeadline) {
  const std::unique_ptr<Watchdog> watchdog =
      *Watchdog::Fork({"sh", "-c", "cd " + directory_.path() + "; " + kStubbornPair});
  const Instant now = ReadMonotonicClocks();
  ASSERT_OK(watchdog->Start({"A=B"}, /*window=*/absl::Hours(3), /*margin=*/absl::Hours(2),
                            now + absl::Hours(4)));
  const pid_t inner = Pid("pid");
  ASSERT_OK(watchdog->Feed(now + absl::Hours(2) + absl::Seconds(1)));
  EXPECT_TRUE(Eventually([&] { return !Alive(inner); }));
}

TEST_F(RunnerTest, LostLeaseEndsDescendantThatLeftTheProcessGroup) {
  const pid_t pid = Start("setsid sh -c 'echo $$ >pid; exec tail -f /dev/null' & wait",
                          absl::Seconds(3), /*renewed=*/false);
  const pid_t inner = Pid("pid");
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_FALSE(Alive(inner));
}

TEST_F(RunnerTest, LostLeaseIsReportedEvenIfCommandExitsWithZeroOnSigterm) {
  EXPECT_EQ(Wait(Start("trap 'exit 0' TERM; while :; do :; done", absl::Seconds(1), false)),
            kExitLost);
}

// T16: if `tenure` is killed, COMMAND must not keep running alongside the next holder.
TEST_F(RunnerTest, T16_WatchdogEndsCommandSoonAfterTenureProcessIsKilled) {
  const pid_t pid = Start("trap '' TERM; sh -c 'echo $$ >pid; exec tail -f /dev/null'");
  const pid_t inner = Pid("pid");
  const pid_t watchdog = Pid("watchdog");
  kill(pid, SIGKILL);
  EXPECT_EQ(Wait(pid), 1000 + SIGKILL);
  // The watchdog kills COMMAND a quarter of the TTL after `tenure` died. The lease would last an
  // hour, and the whole grace half an hour.
  EXPECT_TRUE(Eventually([&] { return !Alive(inner) && !Alive(watchdog); }));
}

// T16: `tenure` is paused by SIGSTOP, so the watchdog gets no new deadlines. It ends COMMAND by the
// last deadline that it received.
TEST_F(RunnerTest, T16_WatchdogEndsCommandAtLeaseDeadlineWhileTenureIsPaused) {
  const pid_t pid =
      Start("trap '' TERM; sh -c 'echo $$ >pid; exec tail -f /dev/null'", absl::Seconds(3));
  const pid_t inner = Pid("pid");
  kill(pid, SIGSTOP);
  EXPECT_TRUE(Eventually([&] { return !Alive(inner); }));
  kill(pid, SIGCONT);
  EXPECT_EQ(Wait(pid), kExitLost);
}

TEST_F(RunnerTest, KillingWatchdogEndsCommandAndItsDescendants) {
  const pid_t pid = Start("setsid sh -c 'echo $$ >pid; exec tail -f /dev/null'; wait");
  const pid_t inner = Pid("pid");
  kill(Pid("watchdog"), SIGKILL);
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_FALSE(Alive(inner));
}

// With `tenure` and the watchdog both dead, the kernel still ends COMMAND (PR_SET_PDEATHSIG).
// Descendants of COMMAND would survive.
TEST_F(RunnerTest, T16_KernelEndsCommandIfTenureAndWatchdogAreBothKilled) {
  const pid_t pid = Start("echo $$ >pid; exec tail -f /dev/null");
  const pid_t command = Pid("pid");
  const pid_t watchdog = Pid("watchdog");
  kill(watchdog, SIGSTOP);
  kill(pid, SIGKILL);
  EXPECT_EQ(Wait(pid), 1000 + SIGKILL);
  kill(watchdog, SIGKILL);
  EXPECT_TRUE(Eventually([&] { return !Alive(command); }));
}

TEST_F(RunnerTest, WatchdogProcessIsNamedLeaseWatchdog) {
  const pid_t pid = Start("exec tail -f /dev/null");
  const pid_t watchdog = Pid("watchdog");
  for (const char* const file : {"comm", "cmdline"}) {
    std::ostringstream text;
    text << std::ifstream(absl::StrCat("/proc/", watchdog, "/", file)).rdbuf();
    // Removes the trailing newline and zero bytes.
    std::string name = text.str();
    std::erase_if(name, [](char byte) { return byte == '\0' || byte == '\n'; });
    EXPECT_EQ(name, "lease-watchdog") << file;
  }
  kill(pid, SIGKILL);
  Wait(pid);
}

TEST_F(RunnerTest, TenureKillsCommandOnLostLeaseIfWatchdogIsPaused) {
  const pid_t pid =
      Start("trap '' TERM; echo $$ >pid; while :; do :; done", absl::Seconds(3), false);
  const pid_t inner = Pid("pid");
  kill(Pid("watchdog"), SIGSTOP);
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_FALSE(Alive(inner));
}

TEST_F(RunnerTest, TenureKillsDescendantOutsideGroupBeforeItGivesUpOnAPausedWatchdog) {
  const pid_t pid =
      Start("setsid sh -c 'echo $$ >pid; exec tail -f /dev/null' & wait", absl::Seconds(3), false);
  const pid_t daemon = Pid("pid");
  const pid_t watchdog = Pid("watchdog");
  kill(watchdog, SIGSTOP);
  EXPECT_TRUE(Eventually([&] { return !Alive(daemon); }));
  EXPECT_TRUE(Alive(watchdog));
  kill(watchdog, SIGCONT);
  EXPECT_EQ(Wait(pid), kExitLost);
}

TEST_F(RunnerTest, PausedWatchdogIsContinuedWhileTheLeaseLasts) {
  const pid_t pid = Start("echo $$ >pid; until [ -e go ]; do :; done; exit 3");
  Pid("pid");
  kill(Pid("watchdog"), SIGSTOP);
  std::ofstream(Path("go")).put('\n');
  EXPECT_EQ(Wait(pid), 3);
}

TEST_F(RunnerTest, CommandLearnsThatTheWindowWasResized) {
  const pid_t pid = Start("trap 'exit 9' WINCH; echo $$ >pid; while :; do :; done");
  Pid("pid");
  kill(pid, SIGWINCH);
  EXPECT_EQ(Wait(pid), 9);
}

TEST_F(RunnerTest, LostLeaseEndsCommandThatIsPausedBySigstop) {
  const pid_t pid = Start("echo $$ >pid; kill -STOP $$; exit 0", absl::Seconds(2), false);
  Pid("pid");
  EXPECT_EQ(Wait(pid), kExitLost);
}

// The reader of a pipe must see end of file when COMMAND exits, even if the watchdog lives a little
// longer. So the watchdog closes the caller's descriptors, and only COMMAND keeps them.
TEST_F(RunnerTest, InheritedFileDescriptorsStayOpenInCommandButNotInWatchdog) {
  int pipe_ends[2];
  ASSERT_EQ(pipe(pipe_ends), 0);
  const int callers = open("/dev/null", O_RDONLY);
  const pid_t pid =
      Start("ls /proc/self/fd >fds; exec 1>&- 2>&-; exec tail -f /dev/null >/dev/null " +
            absl::StrCat(pipe_ends[1], ">&-"));
  const pid_t watchdog = Pid("watchdog");
  EXPECT_TRUE(Eventually([&] { return Text("fds").size() > 5; }));
  std::string of_watchdog;
  for (const auto& entry :
       std::filesystem::directory_iterator(absl::StrCat("/proc/", watchdog, "/fd"))) {
    std::error_code ignored;
    absl::StrAppend(&of_watchdog, " ",
                    std::filesystem::read_symlink(entry.path(), ignored).string());
  }
  EXPECT_THAT(
      of_watchdog, ::testing::Not(HasSubstr("pipe:[" + [&] {
        const std::string link =
            std::filesystem::read_symlink(absl::StrCat("/proc/self/fd/", pipe_ends[1])).string();
        return link.substr(6, link.size() - 7);
      }())));
  EXPECT_THAT(Text("fds"), HasSubstr(absl::StrCat(callers, "\n")));
  close(pipe_ends[1]);
  kill(pid, SIGKILL);
  Wait(pid);
  pollfd end = {pipe_ends[0], POLLIN, 0};
  EXPECT_EQ(poll(&end, 1, kPatienceMs), 1);
  char byte;
  EXPECT_EQ(read(pipe_ends[0], &byte, 1), 0);
  close(pipe_ends[0]);
  close(callers);
}

TEST_F(RunnerTest, WatchdogIgnoresStartMessageWithWrongMagicAndSecondStartMessage) {
  std::unique_ptr<Watchdog> watchdog =
      *Watchdog::Fork({"sh", "-c", "cd " + directory_.path() + "; echo $WHO >who"});
  // Imitates a stray write to the watchdog's socket: a start message without the magic number.
  const Instant deadline = ReadMonotonicClocks() + absl::Hours(1);
  const FeedMessage message = {.magic = 0,
                               .start = true,
                               .boottime_ns = deadline.boottime_ns(),
                               .monotonic_raw_ns = deadline.monotonic_raw_ns(),
                               .window_ns = 1'000'000'000};
  std::string bytes(reinterpret_cast<const char*>(&message), sizeof(message));
  bytes.append("WHO=stranger", sizeof("WHO=stranger"));
  ASSERT_EQ(send(watchdog->descriptor(), bytes.data(), bytes.size(), MSG_NOSIGNAL),
            static_cast<ssize_t>(bytes.size()));
  for (const char* who : {"WHO=first", "WHO=second"}) {
    ASSERT_OK(watchdog->Start({who}, absl::Seconds(1), absl::Milliseconds(100), deadline));
  }
  EXPECT_TRUE(Eventually([&] { return Text("who").ends_with('\n'); }));
  EXPECT_EQ(Text("who"), "first\n");
}

TEST_F(RunnerTest, UntilIdleFlagWaitsForLastOfChainOfBackgroundProcesses) {
  // Each process except the last exits as soon as it has started the next one.
  EXPECT_EQ(Wait(StartUntilIdle("go_on() { if [ $1 = 0 ]; then echo done >out; else go_on $(($1 - "
                                "1)) & fi; }; go_on 300; exit 5")),
            5);
  EXPECT_EQ(Text("out"), "done\n");
}

TEST_F(RunnerTest, UntilIdleFlagEndsDaemonOfExitedCommandWhenLeaseIsLost) {
  const pid_t pid = Start(
      "setsid sh -c 'trap \"echo term >out; exit\" TERM; echo $$ >pid; while :; do :; done' & exit "
      "5",
      absl::Seconds(3), /*renewed=*/false, /*until_idle=*/true);
  const pid_t daemon = Pid("pid");
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_FALSE(Alive(daemon));
  EXPECT_EQ(Text("out"), "term\n") << "the daemon got no SIGTERM";
}

TEST_F(RunnerTest, UntilIdleFlagForwardsSigtermToDaemonAfterCommandExits) {
  const pid_t pid = StartUntilIdle(
      "echo $$ >command; setsid sh -c 'trap \"echo term >out; exit\" TERM; echo $$ >pid; while :; "
      "do "
      ":; done' & until [ -s pid ]; do :; done; exit 5");
  Pid("pid");
  const pid_t command = Pid("command");
  ASSERT_TRUE(Eventually([&] { return !Alive(command); }));
  kill(pid, SIGTERM);
  EXPECT_EQ(Wait(pid), 5);
  EXPECT_EQ(Text("out"), "term\n");
}

// A shell worker that imitates a slow cleanup. On a termination signal it writes the file
// `draining`, and keeps running until the test writes the file `drained`.
constexpr char kDrainingWorker[] =
    "sh -c 'drain() { echo >draining; until [ -s drained ]; do :; done; echo >done; exit; }; "
    "trap drain HUP INT QUIT TERM; echo $$ >pid; while :; do :; done'";

class GracefulTerminationTest : public RunnerTest {
 protected:
  // Checks that `tenure` still runs after COMMAND has exited, while the worker cleans up. Then lets
  // the worker finish, and returns the exit status of `tenure`.
  int ExpectWaitsForWorker(pid_t tenure) {
    if (Line("draining").empty()) return -1;
    const pid_t command = Pid("command");
    EXPECT_TRUE(Eventually([&] { return !Alive(command); }));
    EXPECT_FALSE(process::HappensWithin(absl::Milliseconds(150), [&] { return !Alive(tenure); }));
    std::ofstream(Path("drained")) << "\n";
    const int status = Wait(tenure);
    EXPECT_EQ(Text("done"), "\n");
    return status;
  }
};

TEST_F(GracefulTerminationTest, TenureWaitsForWholeProcessGroupAfterForwardingSighupOrSigterm) {
  for (const int signal : {SIGHUP, SIGTERM}) {
    for (const char* file : {"pid", "draining", "drained", "done"}) unlink(Path(file).c_str());
    const pid_t pid = Start(absl::StrCat("echo $$ >command; ", kDrainingWorker, "; exit 3"));
    Pid("pid");
    kill(pid, signal);
    EXPECT_EQ(ExpectWaitsForWorker(pid), 128 + signal);
  }
}

TEST_F(GracefulTerminationTest, TenureWaitsForChildOfCommandAlthoughCommandTrapsSigtermAndExits) {
  const pid_t pid =
      Start(absl::StrCat("echo $$ >command; trap 'exit 9' TERM; ", kDrainingWorker, " & wait"));
  Pid("pid");
  kill(pid, SIGTERM);
  EXPECT_EQ(ExpectWaitsForWorker(pid), 9);
}

TEST_F(GracefulTerminationTest, StoppedChildOfCommandGetsSigcontWithSigtermSoThatItCanExit) {
  const pid_t pid = Start(absl::StrCat("echo $$ >command; ", kDrainingWorker, "; exit 3"));
  const pid_t worker = Pid("pid");
  kill(worker, SIGSTOP);
  ASSERT_TRUE(Eventually([&] { return process::StateOf(worker) == 'T'; }));
  kill(pid, SIGTERM);
  EXPECT_EQ(ExpectWaitsForWorker(pid), 128 + SIGTERM);
}

// The signal goes directly to COMMAND's process group and not through `tenure`, as ^C does while
// COMMAND has the terminal.
TEST_F(GracefulTerminationTest, TenureWaitsForChildOfCommandIfSigtermIsSentDirectlyToProcessGroup) {
  const pid_t pid = Start(absl::StrCat("echo $$ >command; ", kDrainingWorker, "; exit 3"));
  Pid("pid");
  kill(-Pid("command"), SIGTERM);
  EXPECT_EQ(ExpectWaitsForWorker(pid), 128 + SIGTERM);
}

TEST_F(GracefulTerminationTest, SignalThatEndsCommandDirectlyAlsoReachesOtherProcessGroups) {
  const pid_t pid = Start(absl::StrCat("echo $$ >command; setsid ", kDrainingWorker, "; exit 3"));
  Pid("pid");
  kill(-Pid("command"), SIGTERM);
  EXPECT_EQ(ExpectWaitsForWorker(pid), 128 + SIGTERM);
}

TEST_F(GracefulTerminationTest, LostLeaseKillsChildOfCommandThatIsStillCleaningUpAfterSigterm) {
  const pid_t pid =
      Start(absl::StrCat(kDrainingWorker, "; exit 3"), absl::Seconds(3), /*renewed=*/false);
  const pid_t worker = Pid("pid");
  kill(pid, SIGTERM);
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_FALSE(Alive(worker));
}

// The worker and its parent each have their own Unix session (setsid), so both are outside
// COMMAND's process group. The parent survives the signal.
TEST_F(GracefulTerminationTest, TenureForwardsSigtermToDescendantsOutsideProcessGroup) {
  std::ofstream(Path("parent")) << "trap : TERM; setsid " << kDrainingWorker << "; exit 0";
  const pid_t pid = Start("echo $$ >command; setsid sh parent & wait");
  Pid("pid");
  kill(pid, SIGTERM);
  EXPECT_EQ(ExpectWaitsForWorker(pid), 128 + SIGTERM);
}

TEST_F(GracefulTerminationTest, LostLeaseSendsSigtermToDescendantOutsideProcessGroup) {
  const pid_t pid = Start(absl::StrCat("trap : TERM; setsid ", kDrainingWorker, "; exit 3"),
                          absl::Seconds(3), /*renewed=*/false);
  EXPECT_EQ(Wait(pid), kExitLost);
  EXPECT_EQ(Text("draining"), "\n");
}

TEST_F(RunnerTest, BackgroundProcessOutlivesCommandByDefault) {
  EXPECT_EQ(Wait(Start("sh -c 'echo $$ >pid; exec tail -f /dev/null' & exit 5")), 5);
  EXPECT_TRUE(Alive(Pid("pid")));
}

}  // namespace
}  // namespace tenure::cli
