// Tests the program's output: the log's formats and levels, pipes that are not read, the rotation
// of the audit log, and errors in opening the log or starting its thread.
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "cli/io/standard_error.h"
#include "cli/serve/audit_file.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/missing.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

// A named pipe that stays full until ReadUntil drains it.
class FullPipe {
 public:
  explicit FullPipe(const std::string& path) {
    EXPECT_EQ(mkfifo(path.c_str(), 0600), 0);
    pipe_ = Descriptor(open(path.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC));
    const std::string page(4096, '\n');
    while (write(pipe_.get(), page.data(), page.size()) > 0) {
    }
  }

  bool ReadUntil(const std::string& text) {
    return Eventually([&] {
      char buffer[4096];
      for (ssize_t size = 0; (size = read(pipe_.get(), buffer, sizeof(buffer))) > 0;) {
        read_.append(buffer, static_cast<std::size_t>(size));
      }
      return absl::StrContains(read_, text);
    });
  }
  const std::string& text() const { return read_; }

 private:
  Descriptor pipe_;
  std::string read_;
};

class LogTest : public ProcessTest {
 protected:
  // Runs `tenure` through a shell in the test's directory. `words` may contain redirections.
  Process InShell(const std::string& words, const std::string& before = "") const {
    return Process({"/bin/sh", "-c",
                    absl::StrCat("cd ", Path("."), "; ", before, " exec ", kProgram, " ", words)},
                   {.environment = {"TENURE_ENDPOINTS=" + endpoints_}});
  }

  // Starts `tenure serve` with the additional shell words `words`, and waits until a first `tenure
  // lock` against it has exited.
  Process StartServing(const std::string& words, const std::string& before = "") {
    for (int attempt = 0; attempt < 20; ++attempt) {
      endpoints_ = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
      Process member = InShell(absl::StrCat("serve --listen=", endpoints_, " ", words), before);
      Process client = InShell("lock first -- true");
      EXPECT_TRUE(Eventually([&] { return !member.running() || !client.running(); }));
      if (member.running()) return member;
    }
    ADD_FAILURE() << "no port was free";
    return {};
  }

  // Makes the member write a line with `name` into its audit log.
  void Audit(const std::string& name) const {
    const Result result = RunTenure({"quota", "client", name, "--locks=1"}, endpoints_);
    EXPECT_EQ(result.status, 0) << result.err;
  }
  bool AwaitText(const std::string& file, const std::string& text) const {
    return Eventually([&] { return absl::StrContains(Text(file), text); });
  }
  static int TerminateAndWait(Process& process) {
    process.Signal(SIGTERM);
    return process.Wait().status;
  }

  static std::vector<std::string> LogLines(const std::string& log) {
    return absl::StrSplit(log, '\n', absl::SkipEmpty());
  }
  // The level and event of each line, as in "info started". Fails the test unless all are JSON.
  static std::vector<std::string> JsonEvents(const std::string& log) {
    std::vector<std::string> events;
    for (const std::string& line : LogLines(log)) {
      const nlohmann::json object = nlohmann::json::parse(line);
      EXPECT_EQ(object.at("member"), "n1");
      events.push_back(object.at("level").get<std::string>() + " " +
                       object.at("event").get<std::string>());
    }
    return events;
  }
  // Holds the lock `name`, and breaks it with `reason`.
  void HoldAndBreak(const std::string& name, const std::string& reason) const {
    Process holder({kProgram, "lock", name, "--", "sh", "-c", "echo held; exec cat"},
                   {.environment = {"TENURE_ENDPOINTS=" + endpoints_}, .input_stays_open = true});
    ASSERT_TRUE(holder.AwaitOut("held")) << holder.err();
    const Result broken = RunTenure({"break", "lock", name, "--reason=" + reason}, endpoints_);
    EXPECT_EQ(broken.status, 0) << broken.err;
    holder.Wait();
  }

  std::string endpoints_;
};

TEST_F(LogTest, TextLinesHaveLocalTimeWithOffsetAndNoDebugLevelByDefault) {
  absl::TimeZone zone;
  if (!absl::LoadTimeZone("Asia/Kolkata", &zone)) SKIP_OUTSIDE_CI("tzdata is not installed");
  Process member = StartServing("", "TZ=Asia/Kolkata");
  EXPECT_EQ(TerminateAndWait(member), 0);
  const std::vector<std::string> lines = LogLines(member.err());
  EXPECT_THAT(lines, Each(ContainsRegex("^[-0-9]{10}T[:.0-9]{12}[+]05:30 (info|warning) n1: ")));
  EXPECT_THAT(lines, Contains(HasSubstr(" info n1: leads in term ")));
  EXPECT_THAT(lines, Contains(HasSubstr(" warning n1: no --cluster")));
}

TEST_F(LogTest, LevelWarningLeavesOutLowerLines) {
  Process member = StartServing("--log-format=json", "TENURE_LOG_LEVEL=Warning");
  HoldAndBreak("a", "it hangs");
  EXPECT_EQ(TerminateAndWait(member), 0);
  EXPECT_THAT(JsonEvents(member.err()),
              AllOf(Contains("warning broken"), Each(::testing::StartsWith("warning "))));
}

TEST_F(LogTest, JsonCoversDebugLinesAndTheProgramsOwnLines) {
  std::filesystem::create_directory(Path("logs"));
  Process member =
      StartServing("--log-level=debug --audit-log=logs/audit", "TENURE_LOG_FORMAT=json");
  std::filesystem::remove_all(Path("logs"));
  Audit("alice");
  EXPECT_EQ(TerminateAndWait(member), 0);
  EXPECT_THAT(JsonEvents(member.err()),
              ::testing::IsSupersetOf({"warning development", "info leader_elected",
                                       "debug client_connected", "warning audit_not_reopened",
                                       "error audit_unwritten", "info stopping"}));
}

TEST_F(LogTest, MemberWithoutMajorityWarnsAndNamesTheUnreachablePeer) {
  Cluster cluster({.members = 2, .flags = {"--log-format=json"}});
  cluster.member(1).Kill();
  Process& left = cluster.member(0);
  ASSERT_TRUE(left.AwaitErr(R"("event":"no_leader")")) << left.err();
  ASSERT_TRUE(left.AwaitErr(R"("event":"peer_unreachable","peer":"n2")")) << left.err();
  left.Kill();
  EXPECT_THAT(JsonEvents(left.err()),
              AllOf(Contains("warning no_leader"), Contains("warning peer_unreachable")));
}

TEST_F(LogTest, FailedStartAndFailedCheckOfSettingsAreOneJsonErrorEach) {
  for (const char* const words :
       {"--audit-log=none/audit", "--data=/dev/null/data", "--data=/dev/null/data --show-config"}) {
    const Result result =
        InShell(absl::StrCat("serve --log-format=json --log-level=error --listen=127.0.0.1:",
                             FreePorts(1)[0], " ", words))
            .Wait();
    EXPECT_NE(result.status, 0);
    EXPECT_THAT(JsonEvents(result.err), ElementsAre("error program_failed")) << words;
  }
}

TEST_F(LogTest, UnknownLevelOrFormatIsRefusedWithTheChoices) {
  const Result level = InShell("serve --show-config --log-level=loud").Wait();
  EXPECT_EQ(level.status, 64);
  EXPECT_THAT(level.err, HasSubstr("--log-level: 'loud' is none of debug, info, warning, error"));
  EXPECT_THAT(InShell("serve --show-config", "TENURE_LOG_FORMAT=xml").Wait().err,
              HasSubstr("TENURE_LOG_FORMAT: 'xml' is none of text, json"));
}

TEST_F(LogTest, ClientsTextForgesNoLineAndSendsNoControlCode) {
  const std::string hostile =
      "x\xc2\x9b"
      "2K\xff\x1b[2K\"}\r\nforged";
  for (const std::string format : {"text", "json"}) {
    Process member = StartServing("--log-format=" + format);
    HoldAndBreak(hostile, hostile);
    EXPECT_EQ(TerminateAndWait(member), 0);
    const std::string log = member.err();
    EXPECT_THAT(log, AllOf(HasSubstr("forged"), Not(HasSubstr("\nforged"))));
    EXPECT_EQ(log.find_first_of("\x9b\xff\x1b\r"), std::string::npos) << log;
    if (format == "json") {
      EXPECT_THAT(JsonEvents(log), Contains("warning broken"));
    }
  }
}

// The queue holds 1 MiB, and its thread takes at most one line while the pipe is full.
TEST_F(LogTest, DroppedLinesAreReportedAsJsonAtEveryLevel) {
  FullPipe pipe(Path("pipe"));
  const pid_t child = fork();
  if (child == 0) {
    dup2(open(Path("pipe").c_str(), O_WRONLY), STDERR_FILENO);
    cli::StartLog("n1", LogLevel::kError, LogFormat::kJson);
    if (!cli::QueueStandardError().ok()) _exit(1);
    for (int line = 0; line < 200; ++line) cli::WriteErrorLine(std::string(8000, '.'));
    std::ofstream(Path("queued")) << "1\n" << std::flush;
    pause();
    _exit(1);
  }
  ASSERT_GT(child, 0);
  AwaitNumber("queued");
  EXPECT_TRUE(pipe.ReadUntil("\"count\":"));
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  EXPECT_THAT(JsonEvents(pipe.text()), Contains("warning lines_dropped"));
}

TEST_F(LogTest, MemberServesAndExitsWhileItsOutputPipesAreFull) {
  const FullPipe pipe(Path("pipe"));
  Process member = StartServing(">pipe 2>pipe");
  EXPECT_EQ(TerminateAndWait(member), 0);
}

TEST_F(LogTest, QueuedLogLinesArriveWhenPipeIsReadAgain) {
  FullPipe pipe(Path("pipe"));
  const Process member = StartServing("2>pipe");
  EXPECT_TRUE(pipe.ReadUntil("leads in term"));
}

TEST_F(LogTest, MemberServesAndExitsWhileAuditPipeIsFull) {
  const FullPipe pipe(Path("pipe"));
  Process member = StartServing("--audit-log=pipe");
  Audit("alice");
  Audit("bob");
  EXPECT_EQ(TerminateAndWait(member), 0);
  EXPECT_THAT(member.err(), HasSubstr("--audit-log: dropped the last"));
}

TEST_F(LogTest, AuditLogOnFullPipeDropsLinesAndReportsTheirNumber) {
  FullPipe pipe(Path("pipe"));
  const std::unique_ptr<cli::AuditFile> audit = *cli::AuditFile::Open(Path("pipe"), "n1");
  // Appends six lines of 1 MiB, so some must be dropped: the writing thread holds at most one, and
  // the queue has room for three.
  for (int line = 0; line < 6; ++line) audit->Append(std::string(1 << 20, '.'));
  ASSERT_TRUE(pipe.ReadUntil("}\n"));
  const std::string read = pipe.text();
  const std::size_t begin = read.find('{');
  const nlohmann::json gap = nlohmann::json::parse(read.substr(begin, read.find('}') + 1 - begin));
  EXPECT_EQ(gap.at("event"), "dropped");
  EXPECT_EQ(gap.at("member"), "n1");
  EXPECT_THAT(gap.at("lines_dropped").get<int>(), ::testing::AnyOf(1, 2, 3));
}

TEST_F(LogTest, AuditPipeDeliversEarlierLinesToLateReader) {
  ASSERT_EQ(mkfifo(Path("pipe").c_str(), 0600), 0);
  const Process member = StartServing("--audit-log=pipe");
  Audit("alice");
  Process reader({"/bin/cat", Path("pipe")});
  EXPECT_TRUE(reader.AwaitOut("alice"));
}

TEST_F(LogTest, AuditLogContinuesInNewFileAfterRenameOrRemoval) {
  const Process member = StartServing("--audit-log=audit");
  Audit("alice");
  ASSERT_TRUE(AwaitText("audit", "alice"));
  std::filesystem::rename(Path("audit"), Path("audit.1"));
  std::ofstream(Path("audit")).close();
  Audit("bob");
  ASSERT_TRUE(AwaitText("audit", "bob"));
  EXPECT_THAT(Text("audit.1"), Not(HasSubstr("bob")));
  std::filesystem::remove(Path("audit"));
  Audit("carol");
  EXPECT_TRUE(AwaitText("audit", "carol"));
}

TEST_F(LogTest, AuditLinesGoToOldFileOrStderrWhileLogPathCannotBeOpened) {
  std::filesystem::create_directory(Path("logs"));
  Process member = StartServing("--audit-log=logs/audit");
  std::filesystem::rename(Path("logs"), Path("moved"));
  Audit("alice");
  EXPECT_TRUE(AwaitText("moved/audit", "alice"));
  ASSERT_TRUE(member.AwaitErr("cannot write 'logs/audit': No such file"));
  std::filesystem::remove_all(Path("moved"));
  Audit("bob");
  EXPECT_TRUE(member.AwaitErr("the file is gone; the line was {"));
  std::filesystem::create_directory(Path("logs"));
  Audit("carol");
  EXPECT_TRUE(AwaitText("logs/audit", "carol"));
}

TEST_F(LogTest, SighupReopensTheAuditLog) {
  Process member = StartServing("--audit-log=audit");
  std::filesystem::rename(Path("audit"), Path("audit.1"));
  member.Signal(SIGHUP);
  EXPECT_TRUE(
      Eventually([&] { return std::filesystem::exists(Path("audit")) || !member.running(); }));
  ASSERT_TRUE(member.running());
  Audit("alice");
  EXPECT_EQ(TerminateAndWait(member), 0);
  EXPECT_THAT(Text("audit"), HasSubstr("alice"));
}

TEST_F(LogTest, MemberWithoutAuditLogKeepsServingAfterSighup) {
  Process member = StartServing("");
  member.Signal(SIGHUP);
  EXPECT_EQ(InShell("lock a " + WithPatience("--wait") + " -- true").Wait().status, 0);
  EXPECT_EQ(TerminateAndWait(member), 0);
}

TEST_F(LogTest, ServeExitsWithOneLineErrorIfAuditLogCannotBeOpened) {
  const Result result =
      InShell(absl::StrCat("serve --audit-log=none/audit --listen=127.0.0.1:", FreePorts(1)[0]))
          .Wait();
  EXPECT_EQ(result.status, 64);
  EXPECT_THAT(result.err, AllOf(IsOneLine(), HasSubstr("'none/audit': No such file")));
}

// Starting a thread fails here, because its stack (`ulimit -s`) exceeds the memory limit (`ulimit
// -v`).
TEST_F(LogTest, FailureToStartThreadGivesOneLineError) {
  endpoints_ = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
  for (const std::string& words : {"serve --listen=" + endpoints_, std::string("lock a -- true")}) {
    const Result result =
        InShell(words, "ulimit -s 4000000 && ulimit -v 2000000 || exit 99;").Wait();
    if (result.status == 99) GTEST_SKIP() << "the limits cannot be set: " << result.err;
    EXPECT_EQ(result.status, 69) << words;
    EXPECT_THAT(result.err, AllOf(IsOneLine(), HasSubstr("cannot start a thread")));
  }
}

TEST_F(LogTest, HolderWithFullStderrPipeEndsCommandAndReleasesLockWhenWatchdogDies) {
  const FullPipe pipe(Path("pipe"));
  const Process member = StartServing("");
  Process holder = InShell(
      "lock a -- sh -c 'echo $PPID >watchdog; tail -f /dev/null & echo $! >worker; wait' 2>pipe");
  const int worker = AwaitNumber("worker");
  const int watchdog = AwaitNumber("watchdog");
  ASSERT_GT(watchdog, 1);
  // With the watchdog killed, `tenure` itself must end the worker, although its standard error is
  // full.
  kill(watchdog, SIGKILL);
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_FALSE(Alive(worker));
  EXPECT_EQ(InShell("lock a --try -- true").Wait().status, 0);
}

TEST_F(LogTest, SigtermEndsWatchSubcommandThatIsBlockedOnFullOutputPipe) {
  const FullPipe pipe(Path("pipe"));
  const Process member = StartServing("");
  Process watch = InShell("watch lock a >pipe");
  // Waits until the watch has a session, and then runs another client. That gives the watch time to
  // block on writing its first line.
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(InShell("inspect sessions").Wait().out,
                             absl::StrCat(":", watch.pid()));
  }));
  EXPECT_EQ(InShell("lock a -- true").Wait().status, 0);
  EXPECT_EQ(TerminateAndWait(watch), 0);
}

TEST_F(LogTest, SigtermEndsOnceSubcommandThatIsBlockedOnFullOutputPipe) {
  const FullPipe pipe(Path("pipe"));
  const Process member = StartServing("");
  ASSERT_EQ(InShell("once a -- echo done").Wait().out, "done\n");
  Process again = InShell("once a -- echo done >pipe");
  ASSERT_TRUE(again.AwaitErr("was done before"));
  EXPECT_EQ(TerminateAndWait(again), 74);
}

}  // namespace
}  // namespace tenure::process
