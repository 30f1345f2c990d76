// Tests COMMAND on a terminal. Each test opens a pseudoterminal and forks a session leader for it.
#include "cli/io/terminal.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>

#include <functional>
#include <string>

#include "tests/cli/supervisor/runner_fixture.h"

namespace tenure::cli {
namespace {

using process::Eventually;

constexpr char kSuspend[] = "\x1a";  // ^Z

class TerminalTest : public RunnerFixture {
 protected:
  TerminalTest() : keyboard_(posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC)) {
    EXPECT_EQ(grantpt(keyboard_.get()), 0);
    EXPECT_EQ(unlockpt(keyboard_.get()), 0);
  }

  void Type(absl::string_view keys) {
    EXPECT_EQ(write(keyboard_.get(), keys.data(), keys.size()), static_cast<ssize_t>(keys.size()));
  }

  // Runs `body` in a new process that leads a session on the terminal. The process exits with the
  // result of `body`.
  pid_t LeadSession(const std::function<int()>& body) {
    const pid_t pid = fork();
    if (pid != 0) return pid;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setsid();
    const Descriptor terminal(
        open(ptsname(keyboard_.get()), O_RDWR));  // becomes the new session's controlling terminal
    _exit(terminal.open() ? body() : 99);
  }

  // Starts a job as a shell does: in its own process group, in the foreground. Returns its pid.
  pid_t StartJob(const std::function<int()>& body) {
    const pid_t pid = fork();
    if (pid == 0) {
      setpgid(0, 0);
      GiveTerminalTo(getpid());
      _exit(body());
    }
    setpgid(pid, pid);
    return pid;
  }
  void GiveTerminalTo(pid_t group) {
    const Descriptor terminal(open("/dev/tty", O_RDWR | O_CLOEXEC));
    signal(SIGTTOU, SIG_IGN);
    tcsetpgrp(terminal.get(), group);
    signal(SIGTTOU, SIG_DFL);
  }

 private:
  const Descriptor keyboard_;
};

TEST_F(TerminalTest, CommandAndPagerOfSameShellJobTakeTurnsReadingTerminal) {
  const pid_t shell = LeadSession([this] {
    const pid_t job = StartJob([this] {
      if (fork() == 0) {
        execl("/bin/sh", "sh", "-c",
              ("cd " + directory_.path() +
               "; until [ -s first ]; do read up _ </proc/uptime; done; echo >asks; "
               "read -r key </dev/tty; echo $key >paged")
                  .c_str(),
              nullptr);
      }
      return Run(
          "read -r key </dev/tty; echo $key >first; "
          "until [ -s paged ]; do read up _ </proc/uptime; done; "
          "read -r key </dev/tty; echo $key >last; exit 3",
          {});
    });
    return Wait(job);
  });
  Type("a\n");
  EXPECT_EQ(Line("first"), "a\n");
  Line("asks");
  Type("b\n");
  EXPECT_EQ(Line("paged"), "b\n");
  Type("c\n");
  EXPECT_EQ(Line("last"), "c\n");
  EXPECT_EQ(Wait(shell), 3);
}

TEST_F(TerminalTest, ChildOfCommandCanStillReadTerminalWhileCleaningUpAfterSigterm) {
  std::ofstream(Path("worker"))
      << "drain() { while grep -q '^State:.[^Z]' /proc/$1/status; do :; done; echo >draining; "
         "read -r key </dev/tty; echo $key >last; exit; }; trap \"drain $PPID\" TERM; "
         "read -r key </dev/tty; echo $key >first; while :; do :; done";
  const pid_t shell = LeadSession([this] {
    const pid_t job = StartJob([this] { return Run("sh worker; exit 3", {}); });
    std::ofstream(Path("job")) << job << std::endl;
    return Wait(job);
  });
  Type("a\n");
  EXPECT_EQ(Line("first"), "a\n");
  kill(Pid("job"), SIGTERM);
  Line("draining");
  Type("b\n");
  EXPECT_EQ(Line("last"), "b\n");
  EXPECT_EQ(Wait(shell), 128 + SIGTERM);
}

// A shell script that appends to the file `continued` on each SIGCONT. It exits with 3 when the
// file `go` has content.
constexpr char kRecordsSigcont[] =
    "trap 'echo >>continued' CONT; echo >ready; until [ -s go ]; do read up _ </proc/uptime; done; "
    "exit 3";

TEST_F(TerminalTest, CtrlZDoesNotSuspendTenureThatLeadsTheTerminalSession) {
  for (const char* const wants_terminal : {"", "stty -F /dev/tty echo; "}) {
    for (const char* const file : {"ready", "continued", "go"}) unlink(Path(file).c_str());
    const pid_t tenure =
        LeadSession([&] { return Run(std::string(wants_terminal) + kRecordsSigcont, {}); });
    Line("ready");
    Type(kSuspend);
    Line("continued");
    std::ofstream(Path("go")) << "\n";
    EXPECT_EQ(Wait(tenure), 3) << wants_terminal;
  }
}

TEST_F(TerminalTest, CtrlZDoesNotSuspendTenureThatIsPid1OfContainer) {
  const pid_t outside = fork();
  if (outside == 0) {
    if (unshare(CLONE_NEWPID) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0) _exit(98);
    // The next child gets pid 1 in the new PID namespace, as in a container.
    _exit(Wait(LeadSession([this] { return Run(kRecordsSigcont, {}); })));
  }
  ASSERT_TRUE(Eventually([&] { return !Text("ready").empty() || !process::Alive(outside); }));
  if (Text("ready").empty()) GTEST_SKIP() << "no namespace for processes, status " << Wait(outside);
  Type(kSuspend);
  Line("continued");
  std::ofstream(Path("go")) << "\n";
  EXPECT_EQ(Wait(outside), 3);
}

TEST_F(TerminalTest, CtrlZStopsWholeJobAndShellContinuesIt) {
  const pid_t shell = LeadSession([this] {
    const pid_t job = StartJob([this] {
      return Run(
          "read -r key </dev/tty; echo $key >first; read -r key </dev/tty; echo $key >last; "
          "exit 3",
          {});
    });
    int status = 0;
    waitpid(job, &status, WUNTRACED);
    if (!WIFSTOPPED(status)) return 97;
    GiveTerminalTo(getpgrp());
    std::ofstream(Path("stopped")) << "\n";
    GiveTerminalTo(job);
    kill(-job, SIGCONT);
    return Wait(job);
  });
  Type("a\n");
  EXPECT_EQ(Line("first"), "a\n");
  Type(kSuspend);
  Line("stopped");
  Type("b\n");
  EXPECT_EQ(Line("last"), "b\n");
  EXPECT_EQ(Wait(shell), 3);
}

}  // namespace
}  // namespace tenure::cli
