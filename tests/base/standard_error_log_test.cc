#include "base/log/standard_error_log.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <string>

#include "base/descriptor.h"
#include "base/log/repeat_filter.h"
#include "gmock/gmock.h"
#include "tests/support/redirected_output.h"
#include "tests/support/watch.h"

namespace tenure::standard_error_log_test {
namespace {

struct Pipe {
  Pipe() {
    int ends[2];
    EXPECT_EQ(pipe2(ends, O_CLOEXEC), 0);
    out = Descriptor(ends[0]);
    in = Descriptor(ends[1]);
    fcntl(out.get(), F_SETFL, O_NONBLOCK);
  }
  const std::string& Read() {
    char bytes[4096];
    for (ssize_t size; (size = read(out.get(), bytes, sizeof(bytes))) > 0;)
      text.append(bytes, size);
    return text;
  }
  bool Await(const char* part) {
    return process::Eventually([&] { return Read().find(part) != std::string::npos; });
  }

  Descriptor in, out;
  std::string text;
};

class StandardErrorLogTest : public ::testing::Test {
 protected:
  ~StandardErrorLogTest() override { unsetenv("TENURE_LOG_LEVEL"); }
  static void Say(StandardErrorLog& log, const char* text, LogLevel level = LogLevel::kError) {
    log.Write({.level = level, .message = text});
    log.Flush();
  }

  Pipe pipe_;
  for_testing::RedirectedOutput output_{Descriptor(dup(pipe_.in.get()))};
};

TEST_F(StandardErrorLogTest, TheVariableTurnsItUpOrOffAndAWrongValueOnlyWarns) {
  for (const char* const level : {"off", "", "loud", "INFO\n"}) {
    setenv("TENURE_LOG_LEVEL", level, 1);
    StandardErrorLog log(std::string(level).substr(0, 4), /*read_environment=*/true);
    Say(log, "low", LogLevel::kInfo);
    Say(log, "high\nforged");
  }
  for (const char* const part :
       {"error : high\\u000aforged\n", "'loud' is none of", "error loud: high", "INFO: low"})
    EXPECT_TRUE(pipe_.Await(part)) << part;
  EXPECT_THAT(pipe_.text, ::testing::Not(::testing::ContainsRegex("off:| : low|loud: low")));
}

TEST_F(StandardErrorLogTest, AFullPipeBlocksNobodyAndLosesLinesOpenly) {
  {
    StandardErrorLog log("a", /*read_environment=*/false);
    for (int i = 0; i < 300; ++i)
      log.Write({.level = LogLevel::kError, .message = std::string(7000, 'x')});
    log.Flush();
  }
  EXPECT_TRUE(pipe_.Await("lines here, because standard error was not read in time"));
}

TEST_F(StandardErrorLogTest, APipeWithoutAReaderRaisesNoSignal) {
  EXPECT_EXIT(
      {
        signal(SIGPIPE, SIG_DFL);
        const for_testing::RedirectedOutput unread(Pipe().in);
        StandardErrorLog log("a", /*read_environment=*/false);
        Say(log, "unread");
        _exit(0);
      },
      ::testing::ExitedWithCode(0), "");
}

TEST_F(StandardErrorLogTest, AFileThatTakesTheNumberGetsNothing) {
  Pipe other;
  StandardErrorLog earlier("a", /*read_environment=*/false);
  close(STDERR_FILENO);
  ASSERT_EQ(fcntl(other.in.get(), F_DUPFD, STDERR_FILENO), STDERR_FILENO);
  StandardErrorLog later("a", /*read_environment=*/false);
  Say(later, "stray");
  Say(earlier, "stray");
  dup2(pipe_.in.get(), STDERR_FILENO);
  Say(earlier, "back");
  EXPECT_TRUE(pipe_.Await("back"));
  EXPECT_EQ(other.Read(), "");
}

TEST(RepeatFilterTest, AdmitsTenDifferentMessagesAMinute) {
  RepeatFilter filter;
  EXPECT_TRUE(filter.Admit("for 59s", Instant()));
  EXPECT_FALSE(filter.Admit("for 1s", Instant() + absl::Seconds(59)));
  for (int i = 1; i <= 10; ++i) EXPECT_EQ(filter.Admit(std::string(i, 'x'), Instant()), i < 10);
  EXPECT_TRUE(filter.Admit("for 1s", Instant() + absl::Minutes(1)));
}

}  // namespace
}  // namespace tenure::standard_error_log_test
