// Tests the CLI's commands on reserved locks.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class ReservationTest : public ProcessTest {
 protected:
  Result Run(std::vector<std::string> arguments) const {
    return RunTenure(std::move(arguments), cluster_.endpoints());
  }
  // Returns when its COMMAND runs.
  Process Reserve() const {
    Process holder = Tenure({"lock", "a", "--reservation", "secret", "--reserve-for=1h",
                             "--value=build 17", "--ttl=1s", "--", "cat"},
                            cluster_.endpoints(), {.input = "ready\n", .input_stays_open = true});
    EXPECT_TRUE(holder.AwaitOut("ready")) << holder.err();
    return holder;
  }

  Cluster cluster_{{.members = 1, .data = Path("."), .flags = {"--snapshot-log-bytes=4096"}}};
};

TEST_F(ReservationTest, OutlivesAKilledHolderAndARestartOfTheMember) {
  Reserve().Kill();
  cluster_.member(0).Kill();
  cluster_.Restart(0);
  const Result tried = Run({"lock", "a", "--try", "--", "true"});
  EXPECT_EQ(tried.status, 75);
  EXPECT_THAT(tried.err, HasSubstr("a is reserved by"));
  const std::vector<std::string> confirm = {
      "lock", "a",  "--reservation=secret", "--must-be-reserved", "--reserve-for=0", "--",
      "echo", "ran"};
  EXPECT_EQ(Run(confirm).out, "ran\n");
  const Result late = Run(confirm);
  EXPECT_EQ(late.status, 75);
  EXPECT_THAT(late.err, HasSubstr("is not reserved under this id"));
  EXPECT_EQ(late.out, "");
}

TEST_F(ReservationTest, OperatorSeesAndEndsItButNeverSeesItsId) {
  Process holder = Reserve();
  EXPECT_THAT(Run({"break", "lock", "a"}).out, HasSubstr("it stays reserved"));
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_THAT(Run({"break", "lock", "a"}).err, HasSubstr("see --reservation"));
  const auto shows = [](const char* text) {
    return AllOf(HasSubstr(text), Not(HasSubstr("secret")));
  };
  EXPECT_THAT(Run({"inspect", "locks"}).out, AllOf(shows("reserved by"), HasSubstr("build 17")));
  EXPECT_THAT(Run({"inspect", "lock", "a"}).out, shows("`tenure break lock a --reservation`"));
  EXPECT_THAT(Run({"inspect", "lock", "a", "--json"}).out, shows("left_seconds"));

  const auto revision = cluster_.Lock("a")["reserved"]["revision"].get<std::int64_t>();
  EXPECT_EQ(
      Run({"break", "lock", "a", "--reservation", absl::StrCat("--token=", revision - 1)}).status,
      75);
  EXPECT_EQ(Run({"break", "lock", "--reservation", "a", "--reason=stale"}).status, 0);
  EXPECT_EQ(cluster_.Lock("a")["reserved"], nullptr);
  EXPECT_THAT(Run({"history", "a"}).out, AllOf(shows("reservation_broken"), HasSubstr("for 1h")));
  EXPECT_EQ(Run({"break", "lock", "a", "--reservation"}).status, 75);
}

TEST_F(ReservationTest, WrongFlagsRunNothing) {
  for (const auto& [one, other] : {std::pair{"--must-be-reserved", "--try"},
                                   {"--reservation=", "--reserve-for=1m"},
                                   {"--reservation=b", "--shared"},
                                   {"--reserve-for=1m", "--permits=1/2"},
                                   {"--reserve-for=25h", "--try"}}) {
    const Result result = Run({"lock", "a", one, other, "--", "echo", "ran"});
    EXPECT_EQ(result.status, 64) << one << " " << other;
    EXPECT_EQ(result.out, "");
  }
}

}  // namespace
}  // namespace tenure::process
