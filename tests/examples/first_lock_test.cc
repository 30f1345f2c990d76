// What examples/first_lock.cc writes to standard error: nothing when all is well, and the cause of
// each slip.
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/reserved_ports.h"

namespace tenure::process {
namespace {

class FirstLockTest : public ProcessTest {
 protected:
  std::string List(int port_of_c = 2) const {
    return absl::StrCat("TENURE_CLUSTER=a=", ports_.address(0), ",b=", ports_.address(1),
                        ",c=", ports_.address(port_of_c));
  }
  // A variable in `more` overrides those of the manual.
  Process Start(const std::string& id, const std::vector<std::string>& more = {}) const {
    std::vector<std::string> command = {"/usr/bin/env", "-uTENURE_TRANSPORT", List(),
                                        "TENURE_ID=" + id, "TENURE_NEW=true"};
    command.insert(command.end(), more.begin(), more.end());
    command.emplace_back(TENURE_BIN_DIR "/first_lock");
    return Process(command);
  }
  static void ExpectSays(Process& copy, const std::string& text) {
    EXPECT_TRUE(copy.AwaitErr(text)) << copy.err();
    EXPECT_EQ(copy.out(), "");
  }

  const for_testing::ReservedPorts ports_{4};
};

TEST_F(FirstLockTest, HealthyCopiesPrintOnlyTheirOwnLine) {
  Process copies[] = {Start("a"), Start("b"), Start("c"), Start("d", {"TENURE_CLUSTER=memory:"})};
  for (Process& copy : copies) {
    const Result result = copy.Wait();
    EXPECT_THAT(result.out, ::testing::MatchesRegex(". prints with token [0-9]+\n"));
    EXPECT_EQ(result.err, "");
  }
}

TEST_F(FirstLockTest, WrongPort) {
  Process copies[] = {Start("a"), Start("b"), Start("c", {List(3)})};
  ExpectSays(copies[0], "error a: c was started with another list of members");
  ExpectSays(copies[2], ",c=" + ports_.address(3));
}

TEST_F(FirstLockTest, WrongNameOrTwoCopies) {
  Process copies[] = {Start("a"), Start("b", {"TENURE_LOG_LEVEL=off"}), Start("x")};
  ExpectSays(copies[0], "warning a: waiting for c to start");
  ExpectSays(copies[2], "x: is a client, because it is none of the members a, b, c (see TENURE_ID");
  EXPECT_THAT(copies[2].err(), ::testing::ContainsRegex("have to wait: .*waiting for c to start"));
  EXPECT_EQ(copies[1].err(), "");
}

TEST_F(FirstLockTest, WithoutTenureNewEachCopyNamesTheCommand) {
  std::vector<Process> copies;
  for (const char* const id : {"a", "b", "c"}) copies.push_back(Start(id, {"TENURE_NEW=false"}));
  for (Process& copy : copies) ExpectSays(copy, "`tenure init` ends this wait");
  const Process init = Tenure({"init"}, ports_.address(0));
  for (Process& copy : copies) EXPECT_TRUE(copy.AwaitOut("prints"));
}

}  // namespace
}  // namespace tenure::process
