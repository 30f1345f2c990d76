// Tests `tenure serve --config` and --show-config, and docs/reference/configuration.md.
#include <csignal>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/scratch_directory.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

class ConfigTest : public ::testing::Test {
 protected:
  // The lines of a printed configuration, without their comments.
  static std::vector<std::string> WithoutSources(const std::string& printed) {
    std::vector<std::string> lines = absl::StrSplit(printed, '\n');
    for (std::string& line : lines) line = line.substr(0, line.find(" #"));
    return lines;
  }
  Result Shell(const std::string& script) {
    return Process({"/bin/sh", "-c", "cd \"$1\" && PATH=$2:$PATH && " + script, "sh",
                    scratch_.path(), TENURE_BIN_DIR})
        .Wait();
  }

  const for_testing::ScratchDirectory scratch_;
};

TEST_F(ConfigTest, MemberWithAMistakenElectionTimeoutStillStopsOnSigterm) {
  const for_testing::ReservedPorts ports(2);
  Process member({kProgram, "serve", "--id=a", "--data=" + scratch_ / "data",
                  "--election-timeout=300s",
                  absl::StrCat("--cluster=a=", ports.address(0), ",b=", ports.address(1))});
  ASSERT_TRUE(member.AwaitOut("serves on")) << member.err();
  member.Signal(SIGTERM);
  EXPECT_EQ(member.Wait().status, 0);
}

TEST_F(ConfigTest, MemberRunsFromFileAndVariableWhileShowConfigChecksThem) {
  const std::string file = scratch_ / "tenure.conf";
  for (int attempt = 0; attempt < 5; ++attempt) {  // another process may take the port first
    const std::string address = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
    std::ofstream(file) << "\xef\xbb\xbf"
                           "Cluster = 'a="
                        << address << "'\r\ndata = d\r\nnew = yes\r\n";
    const ProcessOptions environment = {.environment = {"TENURE_ID=a\n", "TENURE_CONFIG=" + file}};
    Process member = Tenure({"serve"}, "", environment);
    if (!member.AwaitOut("a serves on " + address)) continue;
    EXPECT_EQ(RunTenure({"lock", "x", "--", "true"}, address).status, 0);
    EXPECT_TRUE(std::filesystem::is_directory(scratch_ / "d"));
    EXPECT_EQ(Tenure({"serve", "--show-config"}, "", environment).Wait().status, 0);
    return;
  }
  FAIL() << "the member did not start";
}

TEST_F(ConfigTest, OddDataPathIsUsedWithAWarning) {
  const std::string data = scratch_ / "d # the disk";
  for (int attempt = 0; attempt < 5; ++attempt) {  // another process may take the port first
    const ProcessOptions environment = {
        .environment = {"TENURE_ID=a", "TENURE_NEW=1", "TENURE_DATA=" + data,
                        absl::StrCat("TENURE_CLUSTER=a=127.0.0.1:", FreePorts(1)[0])}};
    Process member = Tenure({"serve"}, "", environment);
    if (!member.AwaitOut("a serves on ")) continue;
    EXPECT_TRUE(member.AwaitErr("has a # comment"));
    EXPECT_TRUE(std::filesystem::is_directory(data));
    // The client finds the member by TENURE_CLUSTER.
    EXPECT_EQ(Tenure({"lock", "x", "--", "true"}, "", environment).Wait().status, 0);
    const Result shown = Tenure({"serve", "--show-config"}, "", environment).Wait();
    EXPECT_EQ(shown.status, 0);
    EXPECT_THAT(shown.err, HasSubstr("has a # comment"));
    return;
  }
  FAIL() << "the member did not start";
}

TEST_F(ConfigTest, ShowConfigCreatesNothingAndItsOutputGivesTheSameSettingsElsewhere) {
  const Result first =
      Shell("tenure serve --show-config --data='a \"b' --audit-log=log --limits=keys=5");
  ASSERT_EQ(first.status, 0) << first.err;
  EXPECT_TRUE(std::filesystem::is_empty(scratch_.path()));
  const Result second =
      Tenure({"serve", "--config=/dev/stdin", "--show-config"}, "", {.input = first.out}).Wait();
  EXPECT_EQ(WithoutSources(second.out), WithoutSources(first.out)) << second.err;
}

TEST_F(ConfigTest, ShowConfigRefusesWhatAStartRefuses) {
  const std::string none = scratch_ / "none/file";
  const std::string cluster = absl::StrCat("--cluster=a=127.0.0.1:", FreePorts(1)[0]);
  const std::pair<std::string, std::string> rows[] = {
      {"--ttl-max=2d", "--ttl-max: '2d' is too long"},
      {"--election-timeout=1h", "at most 5m"},
      {"--limits=ttl_min_ns=2m", "ttl"},
      {"--tls-cert=" + none, "tls_"},
      {"--require-tls", "tls"},
      {"--permissions=" + none, "need require_tls"},
      {"--audit-log=" + none, none},
      {"--data=" + none, none}};
  for (const auto& [flag, cause] : rows) {
    const Result started = RunTenure({"serve", "--id=a", cluster, flag});
    EXPECT_NE(started.status, 0) << flag;
    EXPECT_THAT(started.err, HasSubstr(cause));
    const Result shown = RunTenure({"serve", "--id=a", cluster, flag, "--show-config"});
    EXPECT_EQ(shown.status, 64) << flag;
    EXPECT_THAT(shown.err, ::testing::AllOf(IsOneLine(), HasSubstr(cause)));
  }
  std::ofstream(scratch_ / "rules") << "\nnonsense\n";
  EXPECT_THAT(Shell("tenure serve --show-config --require-tls --permissions=rules").err,
              HasSubstr("line 2"));
}

TEST_F(ConfigTest, ExamplesOfTheManualPrintWhatItShows) {
  std::ofstream(scratch_ / "tenure.conf") << manual::Block("config_example_file");
  for (const char* name : {"config_misspelt_key", "config_show_sources"}) {
    const std::string block = manual::Block(name);
    const std::size_t end = block.find('\n');
    EXPECT_EQ(Shell("exec 2>&1 && " + block.substr(2, end - 2)).out, block.substr(end + 1));
  }
}

}  // namespace
}  // namespace tenure::process
