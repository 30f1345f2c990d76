// Tests `tenure once`: COMMAND completes once for each key, however many clients call it. Also
// tests `tenure forget`, `tenure break`, shared locks and semaphores.
#include <signal.h>
#include <sys/stat.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/idempotency.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::SizeIs;

class OnceTest : public ProcessTest {
 protected:
  static Process Start(const Cluster& cluster, const std::string& script,
                       std::vector<std::string> flags = {}) {
    std::vector<std::string> arguments = {"once", "k"};
    arguments.insert(arguments.end(), flags.begin(), flags.end());
    arguments.insert(arguments.end(), {"--", "sh", "-c", script});
    return Tenure(std::move(arguments), cluster.endpoints());
  }
  static Result Run(const Cluster& cluster, const std::string& script,
                    std::vector<std::string> flags = {}) {
    return Start(cluster, script, std::move(flags)).Wait();
  }
  static nlohmann::json Key(const Cluster& cluster) {
    return nlohmann::json::parse(
        RunTenure({"inspect", "key", "k", "--json"}, cluster.endpoints()).out);
  }
  std::vector<std::string> Lines(const std::string& name) const {
    std::vector<std::string> lines;
    std::istringstream text(Text(name));
    for (std::string line; std::getline(text, line);) lines.push_back(line);
    return lines;
  }
};

TEST_F(OnceTest, RunsForDifferentKeysWithOneLockDoNotOverlap) {
  const Cluster cluster({.members = 1});
  Process first = Tenure({"once", "monday", "--lock=job", "--", "sh", "-c", "echo runs >&2; cat"},
                         cluster.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(first.AwaitErr("runs"));
  const Result refused = Run(cluster, "echo early", {"--lock=job", "--wait=100ms"});
  EXPECT_EQ(refused.status, 75);
  EXPECT_THAT(refused.err, HasSubstr("the lock job is busy"));
  Process second = Start(cluster, "echo second", {"--lock=job", "--wait=inf"});
  first.CloseInput();
  EXPECT_EQ(first.Wait().status, 0);
  EXPECT_EQ(second.Wait().out, "second\n");
  EXPECT_EQ(Run(cluster, "echo second", {"--lock=job"}).out, "second\n");
}

TEST_F(OnceTest, CommandGetsTheUniqueKey) {
  const Cluster cluster({.members = 1});
  EXPECT_EQ(Run(cluster, "echo $TENURE_UNIQUE_KEY", {"--scope=s"}).out,
            "85e238288c85c3282f1ecb482daf3d8f\n");
}

TEST_F(OnceTest, CutOutputOfASuccessIsReplayedToNoFileOrPipe) {
  const Cluster cluster({.members = 1});
  const auto export_rows = [&](const std::string& status, const std::string& output) {
    const std::string line = absl::StrCat("set -o pipefail; ", kProgram, " once ", status,
                                          " --endpoints=", cluster.endpoints(),
                                          " -- sh -c 'seq 30000; exit ", status, "' ", output);
    return Process({"/bin/bash", "-c", line}).Wait();
  };
  EXPECT_THAT(export_rows("0", "").out, SizeIs(168894));
  for (const char* const output : {"", "| cat"}) {
    const Result replay = export_rows("0", output);
    EXPECT_EQ(replay.status, 74);
    EXPECT_EQ(replay.out, "");
    EXPECT_THAT(replay.err, AllOf(HasSubstr("COMMAND is done"), HasSubstr(">/dev/null")));
  }
  EXPECT_EQ(export_rows("0", ">/dev/null").status, 0);
  // A failure's own status already says that its output is no result.
  export_rows("3", "");
  const Result failure = export_rows("3", "| cat");
  EXPECT_EQ(failure.status, 3);
  EXPECT_THAT(failure.out, SizeIs(65408));
}

TEST_F(OnceTest, KeysOfACallerAreFoundByItsNameAndAMissPointsThere) {
  const Cluster cluster({.members = 1});
  const auto tenure = [&](const char* subcommand, std::vector<std::string> flags) {
    flags.insert(flags.begin(), {subcommand, "key", "k", "--scope=pay"});
    return RunTenure(std::move(flags), cluster.endpoints());
  };
  ASSERT_EQ(Run(cluster, "true", {"--scope=pay/berlin"}).status, 0);
  EXPECT_EQ(tenure("inspect", {}).err, "");
  ASSERT_EQ(Run(cluster, "echo receipt", {"--scope=pay/" + Fingerprint("alice")}).status, 0);
  for (const char* const subcommand : {"inspect", "forget", "break"})
    EXPECT_THAT(tenure(subcommand, {}).err, HasSubstr("this scope has callers"));
  EXPECT_THAT(RunTenure({"inspect", "keys", "--scope=pay"}, cluster.endpoints()).err,
              HasSubstr("this scope has callers"));
  EXPECT_THAT(tenure("inspect", {"--caller=bob"}).err, HasSubstr("check --caller"));
  EXPECT_THAT(tenure("inspect", {"--caller=alice"}).out, HasSubstr("receipt"));
  EXPECT_EQ(tenure("forget", {"--caller=alice"}).err, "");
  EXPECT_THAT(tenure("inspect", {"--caller=alice"}).out, HasSubstr("absent"));
}

TEST_F(OnceTest, AnotherCommandIsRefusedOnlyIfBothCallsLackAFingerprint) {
  const Cluster cluster({.members = 1});
  EXPECT_EQ(Run(cluster, "exit 1", {"--outcomes=0"}).status, 1);
  EXPECT_EQ(Run(cluster, "echo corrected").out, "corrected\n");
  const Result other = Run(cluster, "echo other");
  EXPECT_EQ(other.status, 73);
  EXPECT_EQ(other.out, "");
  EXPECT_THAT(other.err, AllOf(IsOneLine(), HasSubstr("another COMMAND")));
  EXPECT_EQ(Run(cluster, "echo other", {"--fingerprint="}).out, "corrected\n");

  EXPECT_EQ(Run(cluster, "echo first", {"--scope=s", "--fingerprint="}).out, "first\n");
  EXPECT_EQ(Run(cluster, "echo other", {"--scope=s"}).out, "first\n");
}

TEST_F(OnceTest, RepeatedCallReplaysFirstOutputAndExitStatus) {
  const Cluster cluster({.members = 1});
  const Result first = Run(cluster, "echo $TENURE_NAME; echo bad >&2; exit 7");
  EXPECT_EQ(first.status, 7);
  EXPECT_EQ(first.out, "k\n");
  EXPECT_EQ(first.err, "bad\n");
  const Result again = Run(cluster, "echo $TENURE_NAME; echo bad >&2; exit 7");
  EXPECT_EQ(again.status, 7);
  EXPECT_EQ(again.out, "k\n");
  EXPECT_THAT(again.err, AllOf(IsOneLine(), HasSubstr("the stored outcome")))
      << "only standard output is stored";
  EXPECT_EQ(Run(cluster, "echo other", {"--scope=s"}).out, "other\n");
  EXPECT_EQ(Key(cluster)["state"], "done");
  EXPECT_THAT(RunTenure({"inspect", "key", "k"}, cluster.endpoints()).out,
              AllOf(HasSubstr("EXIT STATUS     7\n"), HasSubstr("2 bytes: k\\n\n")));
  EXPECT_EQ(cluster.Status()["sessions"], 0);
}

TEST_F(OnceTest, I3_SameKeyWithAnotherFingerprintIsRefusedWith73) {
  const Cluster cluster({.members = 1});
  EXPECT_EQ(Run(cluster, "echo ten", {"--fingerprint=10"}).out, "ten\n");
  for (const std::vector<std::string>& other :
       {std::vector<std::string>{"--fingerprint=20"}, std::vector<std::string>{}}) {
    const Result refused = Run(cluster, "echo other", other);
    EXPECT_EQ(refused.status, 73);
    EXPECT_EQ(refused.out, "");
    EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr("another fingerprint")));
  }
  EXPECT_EQ(Run(cluster, "echo other", {"--fingerprint=10"}).out, "ten\n");
}

// A COMMAND that could not start, or that a signal ended, is run again by the next caller.
TEST_F(OnceTest, I5_NoOutcomeIsStoredIfCommandCannotStartOrDiesOfSignal) {
  const Cluster cluster({.members = 1});
  EXPECT_EQ(RunTenure({"once", "k", "--", "/nowhere/none"}, cluster.endpoints()).status, 127);
  EXPECT_EQ(RunTenure({"once", "k", "--", "/etc/passwd"}, cluster.endpoints()).status, 126);
  const Result killed = Run(cluster, "echo half; kill -KILL $$");
  EXPECT_EQ(killed.status, 128 + SIGKILL);
  EXPECT_EQ(killed.out, "half\n") << "printed, but not stored";
  EXPECT_THAT(killed.err, AllOf(IsOneLine(), HasSubstr("nothing is stored")));
  Process interrupted =
      Start(cluster, absl::StrCat("echo $$ >", Path("pid"), "; exec tail -f /dev/null"));
  AwaitNumber("pid");
  interrupted.Signal(SIGINT);
  EXPECT_EQ(interrupted.Wait().status, 128 + SIGINT);
  EXPECT_EQ(Run(cluster, "echo ran; exit 127").status, 127) << "COMMAND's own 127 is stored";
  EXPECT_EQ(Run(cluster, "echo other", {"--fingerprint="}).out, "ran\n");
}

// After SIGTERM, COMMAND may have stopped halfway even if it exits with 0. So its outcome must not
// be stored.
TEST_F(OnceTest, NoOutcomeIsStoredIfCommandExitsWithZeroAfterSigterm) {
  const Cluster cluster({.members = 1});
  ASSERT_EQ(mkfifo(Path("never").c_str(), 0600), 0);
  Process interrupted =
      Start(cluster, absl::StrCat("trap 'exit 0' TERM; echo half; echo $$ >", Path("pid"),
                                  "; while :; do read line <", Path("never"), "; done"));
  AwaitNumber("pid");
  interrupted.Signal(SIGTERM);
  const Result ended = interrupted.Wait();
  EXPECT_EQ(ended.status, 0);
  EXPECT_EQ(ended.out, "half\n") << "printed, but not stored";
  EXPECT_THAT(ended.err, HasSubstr("nothing is stored"));
  EXPECT_EQ(Run(cluster, "echo whole").out, "whole\n");
}

TEST_F(OnceTest, OnlyExitStatusesListedInOutcomesFlagAreStored) {
  const Cluster cluster({.members = 1});
  const std::vector<std::string> flags = {"--outcomes=0,3"};
  const Result failed = Run(cluster, "echo tried; exit 1", flags);
  EXPECT_EQ(failed.status, 1);
  EXPECT_EQ(failed.out, "tried\n");
  EXPECT_EQ(Run(cluster, "echo known; exit 3", flags).out, "known\n");
  EXPECT_EQ(Run(cluster, "echo other", {"--fingerprint="}).status, 3);
}

TEST_F(OnceTest, CommandRunsAgainAfterForgetSubcommandRemovesItsKey) {
  const Cluster cluster({.members = 1});
  EXPECT_EQ(Run(cluster, "echo first").out, "first\n");
  EXPECT_EQ(RunTenure({"forget", "key", "k"}, cluster.endpoints()).status, 0);
  EXPECT_EQ(Run(cluster, "echo second").out, "second\n");
  const auto absent = RunTenure({"forget", "key", "none"}, cluster.endpoints());
  EXPECT_EQ(absent.status, 0);
  EXPECT_THAT(absent.err, HasSubstr("nothing is stored under that key"));
}

TEST_F(OnceTest, WaitTimeoutExitsWith75IfAnotherCallerRunsKeyAnd69WithoutCluster) {
  const Cluster cluster({.members = 1});
  Process running =
      Start(cluster, absl::StrCat("echo $$ >", Path("pid"), "; exec tail -f /dev/null"));
  AwaitNumber("pid");
  const Result late = Run(cluster, "echo other", {"--wait=1s"});
  EXPECT_EQ(late.status, 75);
  EXPECT_THAT(late.err, AllOf(IsOneLine(), HasSubstr("under way elsewhere")));
  running.Signal(SIGTERM);
  EXPECT_EQ(running.Wait().status, 128 + SIGTERM);
  const Result no_cluster =
      Tenure({"once", "k", "--wait=1s", "--", "true"}, absl::StrCat("127.0.0.1:", FreePorts(1)[0]))
          .Wait();
  EXPECT_EQ(no_cluster.status, 69);
  EXPECT_THAT(no_cluster.err, IsOneLine());
}

// Both outputs exceed the size that is stored. The second also exceeds the buffer for unprinted
// output (kUnprintedOutputMax).
TEST_F(OnceTest, LargeOutputIsPrintedInFullAndStoredTruncated) {
  const Cluster cluster({.members = 1});
  for (const int lines : {30'000, 2'500'000}) {
    std::string all;
    for (int line = 1; line <= lines; ++line) absl::StrAppend(&all, line, "\n");
    const std::string script = absl::StrCat("seq ", lines, "; exit 4");
    const std::vector<std::string> flags = {absl::StrCat("--scope=", lines)};
    const Result first = Run(cluster, script, flags);
    EXPECT_EQ(first.status, 4);
    EXPECT_THAT(first.err, HasSubstr(absl::StrCat(all.size(), " bytes")));
    EXPECT_TRUE(first.out == all) << first.out.size() << " bytes of " << all.size();
    const Result again = Run(cluster, script, flags);
    EXPECT_EQ(again.status, 4);
    EXPECT_EQ(again.out, all.substr(0, 65'408));
    EXPECT_THAT(again.err, HasSubstr(absl::StrCat(all.size(), " bytes")));
  }
}

TEST_F(OnceTest, LargeOutputToClosedPipeOrFullDiskDoesNotBlockCommand) {
  const Cluster cluster({.members = 1});
  const auto status = [&](const std::string& key, const std::string& where) {
    return Process({"/bin/bash", "-c",
                    absl::StrCat(TENURE_BIN_DIR "/tenure once ", key, " --endpoints ",
                                 cluster.endpoints(), " -- head -c 20000000 /dev/zero ", where,
                                 "; exit ${PIPESTATUS[0]}")})
        .Wait()
        .status;
  };
  EXPECT_EQ(status("a", "| true"), 0);
  EXPECT_EQ(status("b", ">/dev/full"), 74);
}

TEST_F(OnceTest, OutputIsPrintedAndStatusIs76IfClusterDiesWhileCommandRuns) {
  Cluster cluster({.members = 1});
  ASSERT_EQ(mkfifo(Path("go").c_str(), 0600), 0);
  Process once = Start(
      cluster, absl::StrCat("echo receipt; echo $$ >", Path("pid"), "; read go <", Path("go")),
      {"--ttl=4s"});
  AwaitNumber("pid");
  cluster.member(0).Kill();
  std::fstream go(Path("go"));  // read-write, so opening does not block if COMMAND is gone
  go << "go" << std::endl;
  const Result result = once.Wait();
  EXPECT_EQ(result.status, 76) << result.err;
  EXPECT_EQ(result.out, "receipt\n");
}

// Ten callers start at once. The leader is killed while one of them runs COMMAND.
TEST_F(OnceTest, TenCallersOfOneKeyShareOneRunOfCommandAlthoughRaftLeaderDies) {
  Cluster cluster;
  const std::string script = absl::StrCat("echo $TENURE_ATTEMPT >>", Path("ran"), "; read go <",
                                          Path("go"), "; echo receipt $TENURE_ATTEMPT $$; exit 5");
  ASSERT_EQ(mkfifo(Path("go").c_str(), 0600), 0);
  std::vector<Process> callers;
  for (int i = 0; i < 10; ++i) callers.push_back(Start(cluster, script));
  ASSERT_TRUE(Eventually([&] { return !Lines("ran").empty(); }));
  cluster.member(cluster.AwaitLeader()).Kill();
  std::ofstream(Path("go")) << "go\n";
  std::string bytes;
  for (Process& caller : callers) {
    const Result result = caller.Wait();
    EXPECT_EQ(result.status, 5) << result.err;
    if (bytes.empty()) bytes = result.out;
    EXPECT_EQ(result.out, bytes);
  }
  EXPECT_THAT(bytes, HasSubstr("receipt"));
  EXPECT_THAT(Lines("ran"), SizeIs(1));
}

// I2, I6: the caller that runs COMMAND is killed. COMMAND ends too, and a waiting caller runs it
// again.
TEST_F(OnceTest, I2_OneWaitingCallerRerunsCommandAfterRunningCallerIsKilled) {
  Cluster cluster;
  const std::string script = absl::StrCat("echo $TENURE_ATTEMPT >>", Path("ran"), "; echo $$ >",
                                          Path("pid"), "; read go <", Path("go"), "; echo done");
  ASSERT_EQ(mkfifo(Path("go").c_str(), 0600), 0);
  Process first = Start(cluster, script, {"--ttl=2s"});
  const int command = AwaitNumber("pid");
  std::vector<Process> others;
  for (int i = 0; i < 9; ++i) others.push_back(Start(cluster, script, {WithPatience("--wait")}));
  ASSERT_TRUE(Eventually([&] { return Key(cluster)["waiting"] == 9; }));
  first.Kill();
  ASSERT_TRUE(Eventually([&] { return Lines("ran").size() == 2; }));
  EXPECT_FALSE(Alive(command)) << "the first COMMAND still runs while the second does";
  std::ofstream(Path("go")) << "go\n";
  for (Process& other : others) {
    const Result result = other.Wait();
    EXPECT_EQ(result.status, 0) << result.err;
    EXPECT_EQ(result.out, "done\n");
  }
  const std::vector<std::string> attempts = Lines("ran");
  ASSERT_THAT(attempts, SizeIs(2));
  EXPECT_GT(std::atoll(attempts[1].c_str()), std::atoll(attempts[0].c_str()));
}

// I1: the caller that runs COMMAND is paused past its lease. It resumes after another caller has
// completed the key.
TEST_F(OnceTest, I1_CallerPausedPastItsLeaseStoresNothing) {
  const Cluster cluster({.members = 1});
  Process paused = Start(
      cluster, absl::StrCat("echo $$ >", Path("pid"), "; exec tail -f /dev/null"), {"--ttl=1s"});
  const int command = AwaitNumber("pid");
  paused.Pause();
  const Result second = Run(cluster, "echo second", {WithPatience("--wait")});
  EXPECT_EQ(second.status, 0) << second.err;
  EXPECT_FALSE(Alive(command)) << "the watchdog must have ended the paused caller's COMMAND";
  paused.Resume();
  const Result late = paused.Wait();
  EXPECT_EQ(late.status, 76) << late.err;
  EXPECT_EQ(late.out, "");
  EXPECT_EQ(Run(cluster, "echo third", {"--fingerprint="}).out, "second\n");
}

TEST_F(OnceTest, BreakingLockEndsCommandOfHolderWithStatus76AndRecordsReason) {
  const Cluster cluster({.members = 1});
  Process holder = Tenure({"lock", "a", "--", "sh", "-c",
                           absl::StrCat("echo $$ >", Path("pid"), "; exec tail -f /dev/null")},
                          cluster.endpoints());
  const int command = AwaitNumber("pid");
  const std::int64_t token = cluster.Lock("a")["holder"]["token"].get<std::int64_t>();
  const Result other =
      RunTenure({"break", "lock", "a", absl::StrCat("--token=", token + 1)}, cluster.endpoints());
  EXPECT_EQ(other.status, 75);
  EXPECT_THAT(other.err, IsOneLine());
  const Result broken = RunTenure({"break", "lock", "a", "--reason=stuck"}, cluster.endpoints());
  EXPECT_EQ(broken.status, 0) << broken.err;
  EXPECT_THAT(broken.out, HasSubstr(absl::StrCat(token)));
  const Result ended = holder.Wait();
  EXPECT_EQ(ended.status, 76);
  EXPECT_THAT(ended.err, AllOf(ContainsRegex("a was broken by [^ ]+@[^ ]+ .*: stuck"),
                               Not(HasSubstr("lease is being lost"))));
  EXPECT_FALSE(Alive(command));
  EXPECT_EQ(cluster.Lock("a")["broken"]["token"].get<std::int64_t>(), token);
  EXPECT_THAT(RunTenure({"inspect", "lock", "a"}, cluster.endpoints()).out,
              AllOf(HasSubstr("TAKEN FROM"), HasSubstr("stuck")));
  EXPECT_EQ(RunTenure({"break", "lock", "a"}, cluster.endpoints()).status, 75);
}

TEST_F(OnceTest, BreakingKeyEndsCommandStoresNothingAndLetsNextCallerRunIt) {
  const Cluster cluster({.members = 1});
  Process stuck =
      Start(cluster, absl::StrCat("echo half; echo $$ >", Path("pid"), "; exec tail -f /dev/null"));
  const int command = AwaitNumber("pid");
  const Result broken = RunTenure({"break", "key", "k", "--reason=stuck"}, cluster.endpoints());
  EXPECT_EQ(broken.status, 0) << broken.err;
  const Result ended = stuck.Wait();
  EXPECT_EQ(ended.status, 76);
  EXPECT_EQ(ended.out, "half\n") << "printed, but not stored";
  EXPECT_THAT(ended.err, AllOf(HasSubstr("the attempt at k was broken by "), HasSubstr(": stuck")));
  EXPECT_FALSE(Alive(command));
  EXPECT_EQ(Run(cluster, "echo again; exit 3").out, "again\n");
  const auto key =
      nlohmann::json::parse(RunTenure({"inspect", "key", "k", "--json"}, cluster.endpoints()).out);
  EXPECT_EQ(key["exit_status"], 3);
  EXPECT_EQ(key["output"], "again\n");
  EXPECT_EQ(key["attempts"], 2);
  EXPECT_THAT(key["broken"]["by"].get<std::string>(), HasSubstr("stuck"));
  EXPECT_EQ(RunTenure({"break", "key", "k"}, cluster.endpoints()).status, 75);
}

TEST_F(OnceTest, SharedLockAndSemaphoreAdmitCompatibleHoldersAndRefuseOthers) {
  const Cluster cluster({.members = 1});
  const auto hold = [&](const std::string& name, const std::string& flag) {
    return Tenure({"lock", name, flag, "--", "cat"}, cluster.endpoints(),
                  {.input = "ready\n", .input_stays_open = true});
  };
  const auto once = [&](const std::string& name, const std::vector<std::string>& flags) {
    std::vector<std::string> arguments = {"lock", name, "--try"};
    arguments.insert(arguments.end(), flags.begin(), flags.end());
    arguments.insert(arguments.end(), {"--", "true"});
    return RunTenure(std::move(arguments), cluster.endpoints()).status;
  };
  const Result seats = RunTenure(
      {"lock", "s", "--permits=3/3", "--", "sh", "-c", "echo $TENURE_SEATS"}, cluster.endpoints());
  EXPECT_EQ(seats.out, "0-2\n") << seats.err;
  Process sharer = hold("a", "--shared");
  Process semaphore = hold("s", "--permits=2/3");
  ASSERT_TRUE(sharer.AwaitOut("ready")) << sharer.err();
  ASSERT_TRUE(semaphore.AwaitOut("ready")) << semaphore.err();
  EXPECT_EQ(once("a", {"--shared"}), 0);
  EXPECT_EQ(once("a", {}), 75);
  EXPECT_EQ(once("s", {"--permits=1/3"}), 0);
  const Result third = RunTenure(
      {"lock", "s", "--permits=1/3", "--", "sh", "-c", "echo $TENURE_SEATS"}, cluster.endpoints());
  EXPECT_EQ(third.out, "2\n") << third.err;
  EXPECT_EQ(once("s", {"--permits=2/3"}), 75);
  EXPECT_EQ(once("s", {"--permits=1/4"}), 0);
  EXPECT_EQ(once("s", {"--permits=2/4"}), 75) << "the holder's lower total counts";
  EXPECT_EQ(once("s", {}), 64) << "a semaphore is no lock";
  const nlohmann::json seen = cluster.Lock("s");
  EXPECT_EQ(seen["permits"], 2);
  EXPECT_EQ(seen["total"], 3);
  EXPECT_EQ(seen["sharers"].size(), 1u);
  sharer.CloseInput();
  semaphore.CloseInput();
  EXPECT_EQ(sharer.Wait().status, 0);
  EXPECT_EQ(semaphore.Wait().status, 0);
}

}  // namespace
}  // namespace tenure::process
