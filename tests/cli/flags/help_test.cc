// Tests the man page and the completions, on the real program's flags and on awkward descriptions.
// help_tools.sh tests them with mandoc and the shells.
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "cli/flags/completion.h"
#include "cli/flags/exit_status.h"
#include "cli/flags/flags.h"
#include "cli/flags/help_topic.h"
#include "cli/flags/man_page.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tenure::cli {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

Ending EndingOf(const std::vector<std::string>& arguments) {
  return std::get<Ending>(ParseArguments(arguments, ""));
}

// Returns the kind of completion, and then the offered words. A space separates the typed words.
std::vector<std::string> Offered(const std::string& typed) {
  const Ending ending = EndingOf(absl::StrSplit("__complete " + typed, ' '));
  EXPECT_EQ(ending.status, kExitOk);
  std::vector<std::string> lines = absl::StrSplit(ending.text, '\n', absl::SkipEmpty());
  for (std::string& line : lines) line = line.substr(0, line.find('\t'));
  return lines;
}

TEST(Completion, FirstWordIsASubcommandOrAFlagOfTheProgram) {
  EXPECT_THAT(Offered("in"), ElementsAre("words", "init", "inspect"));
  EXPECT_THAT(Offered("--"), ElementsAre("words", "--help", "--version"));
  EXPECT_THAT(Offered("watch --v"), ElementsAre("words"));
}

TEST(Completion, NestedSubcommandHasItsOwnAndItsParentsFlags) {
  EXPECT_THAT(Offered("break key k --"),
              AllOf(Contains("--scope="), Contains("--json"), Not(Contains("--delay"))));
}

TEST(Completion, ValueOrNameThatLooksLikeASubcommandIsNotFollowed) {
  EXPECT_THAT(Offered("break --reason key "), ElementsAre("words", "lock", "election", "key"));
  EXPECT_THAT(Offered("lock serve --tr"), ElementsAre("words", "--try"));
}

TEST(Completion, OnlyFilesAndDirectoriesCompleteAsPaths) {
  EXPECT_THAT(Offered("status --tls-ca=a"), ElementsAre("files"));
  EXPECT_THAT(Offered("serve --data "), ElementsAre("directories"));
  EXPECT_THAT(Offered("member --timeout "), ElementsAre("words"));
  EXPECT_THAT(Offered("serve --unknown=a"), ElementsAre("words"));
}

TEST(Completion, CommandFollowsDashesOnlyIfTheSubcommandRunsOne) {
  EXPECT_THAT(Offered("once k -- ls --tls-ca="), ElementsAre("command"));
  EXPECT_THAT(Offered("status -- "), ElementsAre("words"));
}

TEST(Completion, DescriptionBecomesItsFirstSentenceOnOneLine) {
  const HelpTopic program = {.subcommands = {{.name = "a", .description = "x\ty\nz. More"}}};
  EXPECT_EQ(CompleteWords(program, {}), "words\na\tx y z\n");
}

TEST(ManPage, DescriptionsCannotBecomeRequestsOrEscapes) {
  const HelpTopic program = {.name = "p",
                             .options = {{.flags = {"--a"}, .description = ".so x\n.so \\fB 'y` ~"},
                                         {.flags = {"--b"}, .description = "'see `p -h`"}}};
  EXPECT_THAT(ManPage(program, "\"\n.so z"),
              AllOf(HasSubstr("\n\\&.so x .so \\efB \\(aqy\\(ga \\(ti.\n"),
                    HasSubstr("\n\\(aqsee \\fBp \\-h\\fR.\n"), Not(HasSubstr("\n.so"))));
}

TEST(ManPage, HasPositionalsDefaultsAndVariables) {
  EXPECT_THAT(EndingOf({"manual"}).text,
              AllOf(HasSubstr("\\fBtenure lock\\fR [\\fIflags\\fR]\n\\fINAME\\fR\n"
                              "\\fB\\-\\-\\fR \\fICOMMAND\\fR...\n"),
                    HasSubstr("[\\fISETTINGS\\fR...]"), HasSubstr("Default: 24h."),
                    HasSubstr("Environment: TENURE_TLS_KEY.")));
}

TEST(HelpSubcommands, WrongArgumentsAreUsageErrors) {
  EXPECT_THAT(EndingOf({"completion"}).text, HasSubstr("write bash, zsh or fish"));
  EXPECT_THAT(EndingOf({"completion", "csh"}).text, HasSubstr("see `tenure completion --help`"));
  EXPECT_EQ(EndingOf({"manual", "--", "true"}).status, kExitUsage);
}

TEST(HelpSubcommands, TheirNamesRemainValidNamesOfLocks) {
  EXPECT_EQ(std::get<LockFlags>(ParseArguments({"lock", "manual", "--", "true"}, "")).name,
            "manual");
  EXPECT_EQ(std::get<InspectFlags>(ParseArguments({"inspect", "lock", "completion"}, "")).name,
            "completion");
}

}  // namespace
}  // namespace tenure::cli
