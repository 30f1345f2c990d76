#include "cli/supervisor/kept_output.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "tests/support/status.h"

namespace tenure::cli {
namespace {

TEST(CapturedOutputTest, ExitStatusAndOutputSurviveEncodingAndDecoding) {
  for (const std::string& output : {std::string(), std::string("one\ntwo\n"),
                                    std::string("\0bytes\xff", 7), std::string(60'000, 'x')}) {
    for (const int status : {0, 1, 255}) {
      const CommandOutcome outcome{status, output.size(), output};
      const auto back = DecodeOutcome(EncodeOutcome(outcome));
      ASSERT_OK(back);
      EXPECT_EQ(*back, outcome);
    }
  }
  const CommandOutcome cut{7, 1'000'000, std::string(kKeptOutputDefault, 'x')};
  EXPECT_LE(EncodeOutcome(cut).size(), std::size_t{64 << 10}) << "the size limit of an outcome";
  EXPECT_EQ(*DecodeOutcome(EncodeOutcome(cut)), cut);
  EXPECT_TRUE(EncodeOutcome(cut).starts_with("tenure once 1 status=7 bytes=1000000\n"))
      << "the format of version 0.1.0";
}

TEST(CapturedOutputTest, OutputThatIsCutToAnotherLimitSurvivesEncodingAndDecoding) {
  for (const std::size_t kept : {std::size_t{0}, std::size_t{100}, kKeptOutputMax}) {
    const CommandOutcome cut{255, ~std::uint64_t{0}, std::string(kept, 'x'),
                             DigestOfCommand({"true"})};
    const std::string stored = EncodeOutcome(cut);
    EXPECT_LE(stored.size(), kept + kOutcomeHeadBytes);
    EXPECT_EQ(DecodeOutcome(stored).value(), cut);
    EXPECT_FALSE(DecodeOutcome(stored + "x").ok());
  }
  EXPECT_FALSE(DecodeOutcome("tenure once 1 status=3 bytes=3 kept=4\nfour").ok());
}

TEST(CapturedOutputTest, DigestOfCommandIsStableAndSeesTheBoundsOfWords) {
  EXPECT_EQ(DigestOfCommand({"abc"}), "ungWv48Bz-pBQUDeXa4iI7ADYaOWF3qctBD_YfIAFa0");
  EXPECT_NE(DigestOfCommand({"rm", "a b"}), DigestOfCommand({"rm", "a", "b"}));
  EXPECT_NE(DigestOfCommand({"rm", ""}), DigestOfCommand({"rm"}));
}

TEST(CapturedOutputTest, DecodeRejectsTruncatedOrMalformedOutcome) {
  const std::string good = EncodeOutcome({3, 4, "four"});
  for (std::size_t size = 0; size < good.size(); ++size) {
    EXPECT_FALSE(DecodeOutcome(good.substr(0, size)).ok()) << good.substr(0, size);
  }
  for (const char* bad :
       {"receipt 4711", "tenure once 2 status=3 bytes=4\nfour",
        "tenure once 1 status=x bytes=4\nfour", "tenure once 1 status=256 bytes=4\nfour",
        "tenure once 1 status=-1 bytes=4\nfour", "tenure once 1 status=3 bytes=4 more=1\nfour",
        "tenure once 1 status=3 bytes=5\nfour", "tenure once 1 bytes=4 status=3\nfour"}) {
    EXPECT_EQ(DecodeOutcome(bad).status().code(), absl::StatusCode::kDataLoss) << bad;
  }
}

// Runs `body` in a child whose standard output is captured. `body` returns true on success.
template <typename Body>
CommandOutcome OutputOf(Body body) {
  auto kept = KeptOutput::Redirect();
  EXPECT_OK(kept);
  const pid_t child = fork();
  if (child == 0) _exit(body() ? 0 : 1);
  EXPECT_OK(kept->Restore());
  int status = 1;
  while (waitpid(child, &status, WNOHANG) == 0) {
    pollfd ready = kept->awaited();
    if (poll(&ready, 1, 1) > 0) kept->Proceed();
  }
  return kept->Read(status);
}

bool Put(absl::string_view text, int fd = STDOUT_FILENO) {
  return write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
}

TEST(CapturedOutputTest, CapturesOutputOfChildAndGrandchildInOrder) {
  const CommandOutcome outcome = OutputOf([] {
    const bool wrote = Put("one ");
    const pid_t grandchild = fork();
    if (grandchild == 0) _exit(Put("two ") ? 0 : 1);
    int status = 1;
    waitpid(grandchild, &status, 0);
    return wrote && status == 0 && Put("three");
  });
  EXPECT_EQ(outcome, (CommandOutcome{0, 13, "one two three"}));
}

// A shell reopens standard output with O_TRUNC for `>/dev/stdout`. If the output were captured in a
// regular file instead of a pipe, that would erase the earlier output.
TEST(CapturedOutputTest, ChildThatReopensDevStdoutDoesNotTruncateCapturedOutput) {
  const CommandOutcome outcome = OutputOf([] {
    const bool wrote = Put("one ");
    const int again = open("/dev/stdout", O_WRONLY | O_CREAT | O_TRUNC, 0666);
    return wrote && again >= 0 && Put("two ", again) && Put("three");
  });
  EXPECT_EQ(outcome, (CommandOutcome{0, 13, "one two three"}));
}

TEST(CapturedOutputTest, OutputBeyondLimitIsCountedButNotStored) {
  constexpr std::uint64_t kMegabytes = 10;
  const std::string first(kKeptOutputMax, 'a');
  const CommandOutcome outcome = OutputOf([&first] {
    bool wrote = Put(first);
    for (std::uint64_t i = 0; i < kMegabytes; ++i) wrote &= Put(std::string(1 << 20, 'x'));
    return wrote;
  });
  EXPECT_EQ(outcome, (CommandOutcome{0, first.size() + (kMegabytes << 20), first}));
}

}  // namespace
}  // namespace tenure::cli
