// Tests `tenure init`, and the probes of `tenure status` during a first start and a change of
// members.
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/reserved_ports.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class FirstStartTest : public ProcessTest {
 protected:
  // Starts member `i`, with a list of the first `listed` members.
  Process Serve(int i, int listed = 2) const {
    std::string list;
    for (int each = 0; each < listed; ++each) {
      absl::StrAppend(&list, each == 0 ? "" : ",", Cluster::Name(each), "=", ports_.address(each));
    }
    return Tenure({"serve", "--id=" + Cluster::Name(i), "--cluster=" + list, "--wait-if-removed",
                   "--data=" + Path(Cluster::Name(i))});
  }
  Result Ask(const std::string& flag, int i) const {
    return RunTenure({"status", flag}, ports_.address(i));
  }
  bool Passes(const std::string& flag, int i) const {
    return Eventually([&] { return Ask(flag, i).status == 0; });
  }
  int Run(const std::vector<std::string>& arguments) const {
    return RunTenure(arguments, ports_.address(0)).status;
  }

  const for_testing::ReservedPorts ports_{3};
};

TEST_F(FirstStartTest, ProbeLetsAPlatformStartMembersInOrderAndReadyWaitsForInit) {
  Process first = Serve(0);
  ASSERT_TRUE(Passes("--probe", 0));
  EXPECT_THAT(Ask("--probe", 0).err, HasSubstr("n1 passes the probe, but cannot grant: "));
  EXPECT_EQ(Ask("--ready", 0).status, 69);
  const Result early = RunTenure({"init", "--timeout=300ms"}, ports_.address(0));
  EXPECT_EQ(early.status, 69);
  EXPECT_THAT(early.err, AllOf(IsOneLine(), HasSubstr("waiting for n2 to start")));

  Process second = Serve(1);
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(
        Eventually([&] { return absl::StrContains(Ask("--ready", i).err, "`tenure init`"); }));
    EXPECT_EQ(Ask("--ready", i).status, 69);
    EXPECT_EQ(Ask("--probe", i).status, 69);
  }
  EXPECT_EQ(Run({"lock", "a", "--try", "--", "true"}), 75);
  EXPECT_EQ(RunTenure({"init"}, ports_.address(1)).out, "The cluster grants locks.\n");
  EXPECT_EQ(Run({"lock", "a", "--try", "--", "true"}), 0);
  EXPECT_EQ(Run({"init"}), 0);
  EXPECT_TRUE(Passes("--ready", 1));

  // A member that the cluster does not count holds up no platform.
  Process third = Serve(2, 3);
  const std::string added = "n3=" + ports_.address(2);
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(third.AwaitErr(round == 0 ? "n1, n2 run, but do not answer n3" : "n3 was removed"));
    EXPECT_TRUE(Passes("--probe", 2));
    const Result outside = Ask("--ready", 2);
    EXPECT_EQ(outside.status, 69);
    EXPECT_THAT(outside.err, HasSubstr("`tenure member add " + added + "`"));
    ASSERT_EQ(Run({"member", "add", added}), 0);
    EXPECT_TRUE(Passes("--ready", 2));
    ASSERT_EQ(Run({"member", "remove", "n3"}), 0);
  }

  // After their restart, the others no longer tell n3 that it was removed.
  for (Process* const member : {&first, &second, &third}) member->Kill();
  first = Serve(0);
  second = Serve(1);
  third = Serve(2, 3);
  EXPECT_TRUE(Passes("--probe", 2));
  EXPECT_THAT(Ask("--probe", 2).err, HasSubstr("`tenure member add " + added + "`"));
}

}  // namespace
}  // namespace tenure::process
