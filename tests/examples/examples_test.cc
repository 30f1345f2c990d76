// Tests that the examples behave as the manual says, and that its code comes from them.
#include <signal.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "gmock/gmock.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/patience.h"
#include "tests/support/process.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

std::string Read(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

// Splits code into lines without indentation and drops empty lines, so that excerpts can be
// compared.
std::vector<std::string> Lines(const std::string& code) {
  std::vector<std::string> lines;
  for (absl::string_view line : absl::StrSplit(code, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (!line.empty()) lines.emplace_back(line);
  }
  return lines;
}

bool Has(const std::vector<std::string>& code, const std::vector<std::string>& part) {
  return std::search(code.begin(), code.end(), part.begin(), part.end()) != code.end();
}

TEST(ReplicasPage, StartOfAReplicaIsQuotedFromAnExample) {
  const std::vector<std::string> example =
      Lines(Read(TENURE_SOURCE_DIR "/examples/twenty_lines.cc"));
  // The example has other code between these lines.
  for (const std::string& line : Lines(manual::Block("replica_start_excerpt")))
    EXPECT_TRUE(Has(example, {line})) << line;
}

TEST(OwnStoragePage, CodeIsQuotedFromItsExample) {
  const std::vector<std::string> example =
      Lines(Read(TENURE_SOURCE_DIR "/examples/own_storage/file_storage.h") +
            Read(TENURE_SOURCE_DIR "/examples/own_storage/check_file_storage.cc"));
  for (const char* name :
       {"own_storage_queue_write", "own_storage_commit_group", "own_storage_append_or_replace",
        "own_storage_start_member", "own_storage_check_contract"}) {
    const std::string code = manual::Block(name);
    EXPECT_TRUE(Has(example, Lines(code))) << "the example lacks this code:\n" << code;
  }
}

class ExamplesTest : public ProcessTest {
 protected:
  static std::string Program(const std::string& name) { return TENURE_BIN_DIR "/" + name; }
};

TEST_F(ExamplesTest, TwentyLinesExampleRunsInMemoryAndOnClusterWhereRerunDoesNotChargeAgain) {
  const std::string rounds =
      "scheduled round 1 of 3\nscheduled round 2 of 3\nscheduled round 3 of 3\n";
  const std::string all = "printed a page\n" + rounds +
                          "charged order 4711 with the key e15919265d59e3ff6aa647cca2161578\n"
                          "receipt for order 4711\n";
  const auto run = [](const std::string& where) {
    return Process({Program("twenty_lines")}, {.environment = {"TENURE_CLUSTER=" + where}}).Wait();
  };
  EXPECT_EQ(run("memory:").out, all);
  Cluster cluster;
  const std::string where = "tenure://" + cluster.endpoints();
  const Result first = run(where);
  EXPECT_EQ(first.status, 0) << first.err;
  EXPECT_EQ(first.out, all);
  const Result again = run(where);
  EXPECT_EQ(again.status, 0) << again.err;
  EXPECT_EQ(again.out, "printed a page\n" + rounds + "receipt for order 4711\n");
  const Result malformed = run("printer://");
  EXPECT_EQ(malformed.status, 1);
  EXPECT_THAT(malformed.err, HasSubstr("tenure://host:port"));
}

// The leading scheduler is paused past its lease. Then a member is killed, and then the next
// scheduler. The ledger must show one scheduler for each leadership of the election, and no round
// is skipped or repeated.
TEST_F(ExamplesTest, SchedulerRunsEachRoundOnceDespitePausesAndKills) {
  Cluster cluster;
  const auto start = [&](const std::string& who) {
    return Process({Program("scheduler"), "tenure://" + cluster.endpoints(), "jobs", Path("ledger"),
                    who, "3"});
  };
  const auto rounds = [&] {
    std::error_code not_yet;
    return std::distance(std::filesystem::directory_iterator(Path("ledger"), not_yet), {});
  };
  const auto await_rounds = [&](std::ptrdiff_t more) {
    return Eventually([&, least = rounds() + more] { return rounds() >= least; });
  };
  Process first = start("one");
  ASSERT_TRUE(first.AwaitOut("one leads")) << first.err();
  Process second = start("two");
  ASSERT_TRUE(await_rounds(2));
  first.Pause();
  ASSERT_TRUE(second.AwaitOut("two leads")) << second.err();
  ASSERT_TRUE(await_rounds(2));
  Process third = start("three");
  first.Resume();
  ASSERT_TRUE(first.AwaitOut("one leads no more")) << first.err();
  cluster.member(cluster.AwaitLeader()).Kill();
  ASSERT_TRUE(await_rounds(2)) << "scheduling continues after a member dies";
  EXPECT_EQ(third.out(), "");
  second.Kill();
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(third.out(), "three leads") ||
           absl::StrContains(first.out(), "no more\none leads");
  }));
  ASSERT_TRUE(await_rounds(2));
  for (Process* last : {&first, &third}) {
    last->Signal(SIGTERM);
    EXPECT_EQ(last->Wait().status, 0);
  }

  const std::ptrdiff_t count = rounds();
  std::uint64_t term = 0;
  std::string before;
  for (std::ptrdiff_t round = 1; round <= count; ++round) {
    std::istringstream entry(
        std::filesystem::read_symlink(Path(absl::StrCat("ledger/", round))).string());
    std::uint64_t of_term = 0;
    std::string who;
    ASSERT_TRUE(entry >> of_term >> who);
    EXPECT_GE(of_term, term);
    if (of_term == term) {
      EXPECT_EQ(who, before) << "two schedulers wrote with the same token";
    }
    term = of_term;
    before = who;
  }
  EXPECT_GE(count, 8);
}

TEST_F(ExamplesTest, SchedulersLedgerRefusesATermBelowItsLastEntry) {
  std::filesystem::create_directory(Path("ledger"));
  std::filesystem::create_symlink("1 earlier", Path("ledger/1"));
  std::filesystem::create_symlink("9000000000000000000 later", Path("ledger/2"));
  Process stale({Program("scheduler"), "memory:", "jobs", Path("ledger"), "one"});
  EXPECT_TRUE(stale.AwaitErr("is stale"));
  EXPECT_FALSE(std::filesystem::is_symlink(Path("ledger/3")));
}

class LocalClusterTest : public ExamplesTest {
 protected:
  Process Start(const std::vector<std::string>& flags = {}) {
    std::vector<std::string> command = {TENURE_SOURCE_DIR "/examples/local_cluster.sh",
                                        "--seconds=6", "--bin=" TENURE_BIN_DIR};
    command.insert(command.end(), flags.begin(), flags.end());
    return Process(command, {.environment = {"TMPDIR=" + Path("")}});
  }
};

TEST_F(LocalClusterTest, ScriptReportsExactCounterAndNoOverlappingHolders) {
  // The script forms a cluster, lets its clients count, and stops them.
  const Result result = Start().WaitAtMost(kPatience + absl::Seconds(6) + kPatience);
  EXPECT_EQ(result.status, 0) << result.out << result.err;
  EXPECT_THAT(result.out, AllOf(HasSubstr("increments: exact"), HasSubstr("no two holders"),
                                HasSubstr("only rose"), HasSubstr("none for "),
                                HasSubstr("The lock held."), Not(HasSubstr("WRONG"))));
  EXPECT_EQ(result.err, "");
  EXPECT_TRUE(NothingLeft());
}

TEST_F(LocalClusterTest, ScriptReportsViolationsAndFailsIfClientsSkipTheLock) {
  const Result result = Start({"--without-lock"}).Wait();
  EXPECT_EQ(result.status, 1);
  EXPECT_THAT(result.out, AllOf(HasSubstr("counter   WRONG"), HasSubstr("overlap   WRONG"),
                                HasSubstr("tokens    WRONG")));
  EXPECT_THAT(result.err, HasSubstr("the lock did not hold"));
  EXPECT_TRUE(NothingLeft());
}

TEST_F(LocalClusterTest, ScriptLeavesNoProcessesAfterSigintSigtermOrSighup) {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    Process script = Start();
    ASSERT_TRUE(script.AwaitOut("Eight client processes")) << script.err();
    script.Signal(signal);
    EXPECT_EQ(script.Wait().status, 128 + signal);
    EXPECT_TRUE(NothingLeft());
  }
}

TEST_F(LocalClusterTest, ScriptPrintsHelpAndRejectsBadFlags) {
  EXPECT_THAT(Start({"--help"}).Wait().out, HasSubstr("--seconds=S"));
  for (const char* flag : {"--seconds=5", "--seconds=x", "--fast", "--bin=/nowhere"}) {
    EXPECT_EQ(Start({flag}).Wait().status, 64) << flag;
  }
}

}  // namespace
}  // namespace tenure::process
