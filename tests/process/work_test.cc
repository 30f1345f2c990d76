// Tests `tenure work`, and the groups in `inspect` and `watch`, with the commands of
// docs/use/groups.md.
#include <signal.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

// Prints "two" if another COMMAND still runs for its partition, because the kernel's lock is taken.
constexpr char kGuarded[] = R"(exec 9>"$DIR/$TENURE_PARTITION"; flock -n 9 || echo two
  echo "runs $TENURE_NAME $TENURE_PARTITION/$TENURE_PARTITIONS $TENURE_FENCING_TOKEN"
  exec tail -f /dev/null)";

class WorkCommandTest : public ProcessTest {
 protected:
  Process Work(std::vector<std::string> flags, const std::string& script) {
    flags.insert(flags.begin(), {"work", "orders"});
    flags.insert(flags.end(), {"--", "sh", "-c", script});
    return Tenure(std::move(flags), cluster_.endpoints(), {.environment = {"DIR=" + Path("")}});
  }
  Result Run(std::vector<std::string> arguments) {
    return RunTenure(std::move(arguments), cluster_.endpoints());
  }
  nlohmann::json Group() {
    return nlohmann::json::parse(Run({"inspect", "group", "orders", "--json"}).out);
  }
  // Waits until the members own these numbers of partitions, in any order.
  bool AwaitShares(const std::vector<int>& wanted) {
    return Eventually([&] {
      std::vector<int> owned;
      const nlohmann::json group = Group();
      for (const nlohmann::json& member : group["members"]) owned.push_back(member["owned"]);
      return ::testing::Value(owned, ::testing::UnorderedElementsAreArray(wanted));
    });
  }

  Cluster cluster_{{.members = 1, .data = "", .flags = {}}};
};

TEST_F(WorkCommandTest, NoPartitionRunsTwiceThroughAJoinAPauseAKillAndALeave) {
  Process first = Work({"--partitions=6", "--ttl=3s"}, kGuarded);
  ASSERT_TRUE(AwaitShares({6}));
  ASSERT_TRUE(
      first.AwaitOut(absl::StrCat("runs orders 5/6 ", Group()["owners"][5]["token"].dump())));
  Process second = Work({"--partitions=6", "--ttl=3s", "--weight=2"}, kGuarded);
  ASSERT_TRUE(AwaitShares({2, 4}));
  second.Pause();
  ASSERT_TRUE(AwaitShares({6}));
  second.Resume();
  ASSERT_TRUE(AwaitShares({2, 4}));
  EXPECT_TRUE(second.AwaitErr("lost, and COMMAND was ended"));
  Process third = Work({"--partitions=6", "--ttl=3s"}, kGuarded);
  second.Kill();
  ASSERT_TRUE(AwaitShares({3, 3}));
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait().status, 0);
  ASSERT_TRUE(AwaitShares({6}));
  third.Signal(SIGINT);
  EXPECT_EQ(third.Wait().status, 0);
  EXPECT_THAT(first.out() + second.out() + third.out(), Not(HasSubstr("two")));
  EXPECT_EQ(Group()["partitions"], 0);
  cluster_.member(0).Kill();
  EXPECT_TRUE(NothingLeft());
}

TEST_F(WorkCommandTest, ACommandThatIgnoresSigtermIsKilledAfterTheDrainTimeoutOrASecondSignal) {
  const std::string stubborn = absl::StrCat("trap '' TERM; ", kGuarded);
  Process first = Work({"--partitions=2", "--drain-timeout=200ms"}, stubborn);
  ASSERT_TRUE(first.AwaitOut("0/2") && first.AwaitOut("1/2"));
  Process second = Work({"--partitions=2", "--drain-timeout=inf"}, stubborn);
  ASSERT_TRUE(second.AwaitOut("runs"));
  EXPECT_TRUE(first.AwaitErr("did not end after SIGTERM, and was killed"));
  second.Signal(SIGTERM);
  ASSERT_TRUE(AwaitShares({1}));
  EXPECT_THAT(Run({"inspect", "group", "orders"}).out, HasSubstr("(no member)"));
  // A signal that follows the first one too closely does not count.
  EXPECT_TRUE(Eventually([&] { return !second.running() || (second.Signal(SIGTERM), false); }));
  EXPECT_EQ(second.Wait().status, 0);
  ASSERT_TRUE(AwaitShares({2}));
  EXPECT_THAT(first.out() + second.out(), Not(HasSubstr("two")));
}

TEST_F(WorkCommandTest, ACommandThatEndsRunsAgainAndOneThatIsMissingEndsTheMember) {
  Process worker = Work({"--partitions=1", "--restart-delay=10ms"},
                        R"(test -e "$DIR/ran" && echo again; : >"$DIR/ran"; exit 3)");
  EXPECT_TRUE(worker.AwaitOut("again"));
  EXPECT_TRUE(worker.AwaitErr("COMMAND ended with status 3; it runs again in 10ms"));
  EXPECT_EQ(Run({"work", "other", "--partitions=2", "--", "/no/such/program"}).status, 127);

  const Result refused = Run({"work", "orders", "--partitions=2", "--", "true"});
  EXPECT_EQ(refused.status, 64);
  EXPECT_THAT(refused.err, HasSubstr("the group 'orders' has 1 partitions"));
  EXPECT_EQ(Run({"work", "a:b", "--partitions=2", "--", "true"}).status, 64);
  EXPECT_EQ(Run({"work", "a", "--partitions=0", "--", "true"}).status, 64);
}

TEST_F(WorkCommandTest, NothingThatACommandStartedOutlivesItsKillOrItsPartition) {
  // The child has a session of its own, and keeps the kernel's lock for as long as it runs.
  const std::string script = R"(exec 9>"$DIR/lock"; flock -n 9 || echo two
    setsid sh -c 'echo "child of $0"; exec tail -f /dev/null' $$ &
    echo $$ >>"$DIR/$TENURE_FENCING_TOKEN"; wait)";
  Process worker = Work({"--partitions=1", "--restart-delay=0"}, script);
  ASSERT_TRUE(AwaitShares({1}));
  const int first = AwaitNumber(Group()["owners"][0]["token"].dump());
  ASSERT_TRUE(worker.AwaitOut(absl::StrCat("child of ", first)));
  kill(first, SIGKILL);
  ASSERT_TRUE(worker.AwaitErr("COMMAND ended with status 137"));
  ASSERT_TRUE(
      Eventually([&] { return worker.out().find("child of") != worker.out().rfind("child of"); }));
  worker.Signal(SIGTERM);
  EXPECT_EQ(worker.Wait().status, 0);
  EXPECT_THAT(worker.out(), Not(HasSubstr("two")));
  cluster_.member(0).Kill();
  EXPECT_TRUE(NothingLeft());
}

TEST_F(WorkCommandTest, IfTheParentOfTheWatchdogsDiesTheMemberExitsAtOnce) {
  Process worker = Work({"--partitions=1"},
                        R"(cut -d ' ' -f 4 /proc/$PPID/stat >"$DIR/parent"; tail -f /dev/null)");
  kill(AwaitNumber("parent"), SIGKILL);
  EXPECT_EQ(worker.Wait().status, 76);
}

TEST_F(WorkCommandTest, IfAWatchdogDiesEveryCommandIsKilled) {
  Process worker = Work({"--partitions=2"},
                        R"(echo $PPID >"$DIR/watchdog$TENURE_PARTITION"; tail -f /dev/null)");
  AwaitNumber("watchdog1");
  kill(AwaitNumber("watchdog0"), SIGKILL);
  EXPECT_EQ(worker.Wait().status, 76);
  cluster_.member(0).Kill();
  EXPECT_TRUE(NothingLeft());
}

TEST_F(WorkCommandTest, InspectWatchAndTheHistoryShowTheGroup) {
  Process watch = Tenure({"watch", "prefix", "groups/orders:"}, cluster_.endpoints());
  ASSERT_TRUE(watch.AwaitOut(R"("event":"state")"));
  Process worker = Work({"--partitions=64", "--value=10.0.0.1:80"}, kGuarded);
  ASSERT_TRUE(AwaitShares({64}));
  Process other = Tenure({"work", "orders/eu", "--partitions=1", "--", "sh", "-c",
                          "echo runs; exec tail -f /dev/null"},
                         cluster_.endpoints());
  ASSERT_TRUE(other.AwaitOut("runs"));
  EXPECT_TRUE(watch.AwaitOut(R"("lock":"groups/orders:63")"));
  EXPECT_THAT(watch.out(), Not(HasSubstr("orders/eu")));
  EXPECT_THAT(Run({"inspect", "groups"}).out,
              AllOf(ContainsRegex("orders +64 +0 +1"), ContainsRegex("orders/eu +1 +0 +1")));
  EXPECT_EQ(
      nlohmann::json::parse(Run({"inspect", "groups", "orders/", "--json"}).out)["groups"].size(),
      1U);
  EXPECT_THAT(Run({"inspect", "group", "orders"}).out,
              AllOf(ContainsRegex("1 +- +64 +64 +10.0.0.1:80 +0-63"), HasSubstr("granted")));
  EXPECT_THAT(Run({"inspect", "group", "orders", "--key=customer-42"}).out,
              ContainsRegex("customer-42 +53 .*10.0.0.1:80"));
  EXPECT_EQ(
      nlohmann::json::parse(Run({"inspect", "holders", "groups/orders:", "--json"}).out)["holders"]
          .size(),
      67U);
  EXPECT_THAT(Run({"history", "groups/orders:", "--prefix"}).out,
              ContainsRegex("groups/orders:members +granted"));
}

// Both signals are pending when the member continues, however slow this machine is.
TEST_F(WorkCommandTest, TwoSignalsAtOnceDoNotCutTheDrain) {
  Process worker =
      Work({"--partitions=1"},
           "trap 'sleep 0.2; echo drained; exit' TERM; echo runs; tail -f /dev/null & wait");
  ASSERT_TRUE(worker.AwaitOut("runs"));
  for (const int signal : {SIGSTOP, SIGTERM, SIGHUP, SIGCONT}) worker.Signal(signal);
  EXPECT_THAT(worker.Wait().out, HasSubstr("drained"));
}

TEST_F(WorkCommandTest, ACommandThatKeepsFailingMovesAndALimitIsShown) {
  Process broken = Work({"--partitions=3", "--restart-delay=10ms", "--partitions-max=1"}, "exit 3");
  ASSERT_TRUE(broken.AwaitErr("cannot run partition"));
  EXPECT_THAT(Run({"inspect", "group", "orders"}).out, HasSubstr("at most 1 of the 3"));
  Process healthy = Work({"--partitions=3", "--id=host-2"}, kGuarded);
  EXPECT_TRUE(AwaitShares({0, 3}));
  EXPECT_THAT(Run({"inspect", "group", "orders"}).out, HasSubstr("host-2"));
}

TEST_F(WorkCommandTest, AStandbyAndAWaiterSayWhatTheyWaitFor) {
  Process active = Work({"--partitions=1"}, kGuarded);
  ASSERT_TRUE(active.AwaitOut("runs"));
  Process standby = Work({"--partitions=1"}, kGuarded);
  Process waiter = Tenure({"lock", "groups/orders:0", "--", "true"}, cluster_.endpoints());
  EXPECT_TRUE(standby.AwaitErr("waits for a partition of 'orders'"));
  EXPECT_TRUE(waiter.AwaitErr("waits for its turn at 'groups/orders:0'"));
  EXPECT_EQ(active.err(), "");
}

}  // namespace

}  // namespace tenure::process
