// Runs COMMAND under a lease without a cluster. The test decides how long the lease lasts.
#ifndef TENURE_TESTS_CLI_SUPERVISOR_RUNNER_FIXTURE_H_
#define TENURE_TESTS_CLI_SUPERVISOR_RUNNER_FIXTURE_H_

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

#include "cli/supervisor/runner.h"
#include "cli/supervisor/watchdog.h"
#include "gtest/gtest.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/watch.h"

namespace tenure::cli {

// Lets a test process play the role of `tenure`.
class RunnerFixture : public ::testing::Test {
 protected:
  // Makes this process the parent of orphans, so that the destructor finds and kills them.
  RunnerFixture() { prctl(PR_SET_CHILD_SUBREAPER, 1); }
  ~RunnerFixture() override { EXPECT_TRUE(KillDescendants(0, kPatience)); }

  std::string Path(const std::string& name) { return directory_ / name; }
  std::string Text(const std::string& name) {
    std::ostringstream text;
    text << std::ifstream(Path(name)).rdbuf();
    return text.str();
  }
  // Waits until the file ends with a newline, and returns its content.
  std::string Line(const std::string& name) {
    EXPECT_TRUE(process::Eventually([&] { return Text(name).ends_with('\n'); })) << name;
    return Text(name);
  }
  pid_t Pid(const std::string& name) { return std::stoi(Line(name)); }

  // Runs `script` under a lease, with this process as `tenure`. Returns the exit status.
  int Run(const std::string& script, RunOptions options) {
    std::unique_ptr<Watchdog> watchdog =
        *Watchdog::Fork({"sh", "-c", "cd " + directory_.path() + "; " + script});
    std::ofstream(Path("watchdog")) << watchdog->process() << std::endl;
    Signals signals = CommandSignals();
    options.environment.emplace_back("TENURE_NAME=a b");
    if (!options.remaining) options.remaining = [] { return absl::Hours(1); };
    return RunCommand(*watchdog, signals, options).exit_status;
  }

  int Wait(pid_t pid) {
    int status = 0;
    EXPECT_EQ(waitpid(pid, &status, 0), pid);
    return WIFSIGNALED(status) ? 1000 + WTERMSIG(status) : WEXITSTATUS(status);
  }

  const testing::ScratchDirectory directory_;
};

}  // namespace tenure::cli

#endif  // TENURE_TESTS_CLI_SUPERVISOR_RUNNER_FIXTURE_H_
