// Tests `tenure value` and `tenure watch value`.
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/patience.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;

class ValueCommandTest : public ProcessTest {
 protected:
  Result Value(std::vector<std::string> arguments) const {
    arguments.insert(arguments.begin(), "value");
    return RunTenure(std::move(arguments), cluster_.endpoints());
  }

  Cluster cluster_{{.members = 1, .data = Path(".")}};
};

TEST_F(ValueCommandTest, ValueComesBackAsItWasTyped) {
  EXPECT_EQ(Value({"get", "v"}).status, 75);
  EXPECT_TRUE(nlohmann::json::parse(Value({"get", "v", "--json"}).out)["value"].is_null());
  for (const std::string name : {"v", "-v"}) {
    for (const std::string bytes :
         {"", "-5", "[1,2]", "a b\n\x1b\xff", "\"quoted\"", "get", "%%", "++", "a=b"}) {
      ASSERT_EQ(Value({"set", name, bytes}).status, 0) << bytes;
      EXPECT_EQ(Value({"get", name}).out, bytes + "\n");
    }
  }
  EXPECT_EQ(nlohmann::json::parse(Value({"list", "--json"}).out)["values"].size(), 2u);
  EXPECT_EQ(Value({"erase", "v"}).status, 0);
  EXPECT_THAT(Value({"list"}).out, ::testing::MatchesRegex("NAME[^\n]*\n-v [^\n]*a=b\n"));
  EXPECT_THAT(Value({"set", "v"}).err, HasSubstr("VALUE is required"));
}

TEST_F(ValueCommandTest, DashIsStandardInputUnlessItFollowsTwoDashesOrItsFlag) {
  const auto pipe_in = [this](const std::string& input) {
    return Tenure({"value", "set", "v", "-"}, cluster_.endpoints(), {.input = input}).Wait();
  };
  ASSERT_EQ(pipe_in(std::string("a\0b\n", 4)).status, 0);
  EXPECT_THAT(pipe_in("").err, HasSubstr("standard input is empty"));
  EXPECT_EQ(pipe_in(std::string(5000, 'x')).status, 64);
  EXPECT_EQ(Value({"get", "v"}).out, std::string("a\0b\n\n", 5));
  for (const std::string bytes : {"-", "--help", "--", "", "-h"}) {
    for (const std::vector<std::string>& words : {std::vector<std::string>{"set", "v", "--", bytes},
                                                  {"set", "--", "v", bytes},
                                                  {"set", "v", "--value=" + bytes}}) {
      Value({"erase", "v"});
      EXPECT_EQ(Value(words).status, 0) << bytes;
      EXPECT_EQ(Value({"get", "v"}).out, bytes + "\n");
    }
  }
  EXPECT_EQ(Value({"set", "v", "a", "--", "b"}).status, 64);
}

TEST_F(ValueCommandTest, ConditionThatFailsOrIsEmptyWritesNothing) {
  const Coordinator coordinator = Open("tenure://" + cluster_.endpoints()).value();
  const LockGuard guard = coordinator.mutex("a:b").Lock({.wait = kPatience}).value();
  const std::string held = absl::StrCat("a:b:", guard.token());
  const Result first = Value({"set", "v", "first", "--if-revision=0", "--if-token", held});
  ASSERT_EQ(first.status, 0) << first.err;
  EXPECT_EQ(Value({"set", "v", "x", "--if-revision=0"}).status, 75);
  EXPECT_EQ(Value({"erase", "v", "--if-term", held}).status, 76);
  for (const char* unset :
       {"--if-revision=", "--if-revision=-1", "--if-term=", "--if-token=a:", "--if-term=:8"})
    EXPECT_EQ(Value({"set", "v", "x", unset}).status, 64) << unset;
  EXPECT_EQ(Value({"get", "v"}).out, "first\n");
  EXPECT_EQ(
      Value({"erase", "v", "--if-revision", std::string(absl::StripAsciiWhitespace(first.out))})
          .status,
      0);
}

TEST_F(ValueCommandTest, WatchPrintsTheStateAndEachChange) {
  Process watch = Tenure({"watch", "value", "v"}, cluster_.endpoints());
  ASSERT_TRUE(watch.AwaitOut(R"("event":"state")"));
  Value({"set", "v", "a"});
  ASSERT_TRUE(watch.AwaitOut(R"("value":"a")"));
  Value({"erase", "v"});
  ASSERT_TRUE(watch.AwaitOut(R"("event":"erased")"));
  EXPECT_THAT(watch.out(), ::testing::Not(HasSubstr("gap")));
}

TEST_F(ValueCommandTest, ClusterThatIsHeldAtVersion5RefusesEachCall) {
  const Cluster held({.members = 1, .flags = {"--machine-version-hold=5"}});
  for (const std::vector<std::string>& call : {std::vector<std::string>{"value", "get", "v"},
                                               {"value", "list"},
                                               {"value", "set", "v", "a"},
                                               {"watch", "value", "v"}}) {
    const Result refused = RunTenure(call, held.endpoints());
    EXPECT_THAT(refused.err, HasSubstr("machine version 6")) << call[1];
    EXPECT_THAT(refused.err, HasSubstr("raise or remove their machine-version-hold")) << call[1];
  }
}

TEST_F(ValueCommandTest, FirstLineOfAWatchHasTheRevisionForAConditionalWrite) {
  const std::string revision(absl::StripAsciiWhitespace(Value({"set", "v", "a"}).out));
  Value({"set", "other", "b"});
  Process watch = Tenure({"watch", "value", "v"}, cluster_.endpoints());
  EXPECT_TRUE(watch.AwaitOut(R"("value_revision":)" + revision));
}

TEST_F(ValueCommandTest, ValuesOutlastARestartAndComeBackFromABackup) {
  Value({"set", "v", "old"});
  ASSERT_EQ(RunTenure({"backup", Path("backup")}, cluster_.endpoints()).status, 0);
  Value({"set", "v", "new"});
  cluster_.Restart(0);
  EXPECT_EQ(Value({"get", "v", WithPatience("--timeout")}).out, "new\n");
  cluster_.member(0).Kill();
  std::filesystem::remove_all(cluster_.data(0));
  const Result restored = RunTenure({"restore", Path("backup"), "--data=" + cluster_.data(0),
                                     "--id=n1", "--cluster=n1=" + cluster_.address(0)});
  ASSERT_EQ(restored.status, 0) << restored.err;
  cluster_.Restart(0);
  EXPECT_EQ(Value({"get", "v", WithPatience("--timeout")}).out, "old\n");
}

}  // namespace
}  // namespace tenure::process
