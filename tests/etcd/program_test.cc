// The `tenure` program with --endpoints=etcd://...
#include <signal.h>

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tenure/scheduled_job.h"
#include "tenure/work_group.h"
#include "tests/etcd/etcd_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::etcd {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class EtcdProgramTest : public EtcdTest {
 protected:
  process::Result Run(std::vector<std::string> arguments) {
    return StartTenure(std::move(arguments)).Wait();
  }
  // The output of a run that must succeed.
  std::string Out(std::vector<std::string> arguments) {
    const process::Result result = Run(std::move(arguments));
    EXPECT_EQ(result.status, 0) << result.err;
    EXPECT_THAT(result.err, IsEmpty());
    return result.out;
  }
  // Runs a COMMAND that prints its token, and ends with its input.
  Process Hold(std::vector<std::string> arguments) {
    arguments.insert(arguments.end(),
                     {"--", "sh", "-c", "echo token $TENURE_FENCING_TOKEN; exec cat"});
    Process holder = StartTenure(std::move(arguments));
    EXPECT_TRUE(holder.AwaitOut("\n")) << holder.err();
    return holder;
  }
};

TEST_F(EtcdProgramTest, LockWatchInspectAndBreak) {
  StartEtcd();
  Process watch = StartTenure({"watch", "lock", "a"});
  Process prefix = StartTenure({"watch", "prefix", "a"});
  ASSERT_TRUE(watch.AwaitOut(R"("event":"state")") && prefix.AwaitOut(R"("event":"state")"));
  Process holder = Hold({"lock", "a", "--value=mine", "--lock-delay=1h"});
  EXPECT_EQ(Ctl({"get", "--prefix", "--print-value-only", "app/a/"}), "mine\n");
  EXPECT_EQ(Run({"lock", "a", "--try", "--", "true"}).status, 75);
  const nlohmann::json lock = nlohmann::json::parse(Out({"inspect", "lock", "a", "--json"}));
  EXPECT_EQ(holder.out(), absl::StrCat("token ", lock["holder"]["token"].dump(), "\n"));
  EXPECT_THAT(Out({"inspect", "locks"}), ContainsRegex("\na +"));
  EXPECT_THAT(Out({"inspect", "holders", "a"}), HasSubstr(lock["holder"]["token"].dump()));
  EXPECT_THAT(Out({"inspect", "sessions"}), HasSubstr(lock["holder"]["session"].dump()));

  EXPECT_THAT(Out({"break", "lock", "a", "--reason=stuck"}), HasSubstr("held back"));
  const process::Result broken = holder.Wait();
  EXPECT_EQ(broken.status, 76);
  EXPECT_THAT(broken.err, HasSubstr("stuck"));
  EXPECT_TRUE(watch.AwaitOut("stuck") && prefix.AwaitOut("stuck"));
  EXPECT_EQ(Run({"lock", "a", "--try", "--", "true"}).status, 75);
  Out({"break", "lock", "a", "--delay"});
  EXPECT_EQ(Run({"lock", "a", "--try", "--", "sh", "-c", "exit 3"}).status, 3);
  for (Process* const each : {&watch, &prefix}) {
    each->Signal(SIGINT);
    EXPECT_EQ(each->Wait().status, 0);
  }
  EXPECT_THAT(Keys("app/__tenure/session/"), IsEmpty());
}

TEST_F(EtcdProgramTest, ElectHandsTheLeadOnWhenItsCommandEnds) {
  StartEtcd();
  Process watch = StartTenure({"watch", "election", "e"});
  ASSERT_TRUE(watch.AwaitOut(R"("event":"state")"));
  Process first = Hold({"elect", "e", "--value=first"});
  Process second = StartTenure({"elect", "e", "--value=second", "--", "cat"});
  ASSERT_TRUE(AwaitWaiting(Client().election("e"), 1));
  EXPECT_THAT(Out({"inspect", "election", "e"}), AllOf(HasSubstr("first"), HasSubstr("second")));
  EXPECT_THAT(Out({"inspect", "elections"}), ContainsRegex("\ne +"));
  first.CloseInput();
  EXPECT_EQ(first.Wait().status, 0);
  EXPECT_TRUE(watch.AwaitOut("second"));
  Out({"break", "election", "e"});
  EXPECT_EQ(second.Wait().status, 76);
}

TEST_F(EtcdProgramTest, OnceReplaysAnOutcomeUntilItIsForgotten) {
  StartEtcd();
  const std::vector<std::string> once = {
      "once", "k", "--scope=s", "--", "sh", "-c", R"(echo x >>"$DIR/runs"; wc -l <"$DIR/runs")"};
  EXPECT_EQ(Out(once), "1\n");
  EXPECT_EQ(Run(once).out, "1\n");
  EXPECT_EQ(Run({"once", "k", "--scope=s", "--fingerprint=other", "--", "true"}).status, 73);
  EXPECT_THAT(Out({"inspect", "keys", "--scope=s"}), ContainsRegex("k +done"));
  EXPECT_THAT(Out({"inspect", "key", "k", "--scope=s"}), HasSubstr("done"));
  Out({"forget", "key", "k", "--scope=s"});
  EXPECT_THAT(Keys("app/__tenure/operation/"), IsEmpty());
  EXPECT_EQ(Out(once), "2\n");

  Process stuck = StartTenure(
      {"once", "stuck", "--", "sh", "-c", R"(echo $$ >"$DIR/pid"; exec tail -f /dev/null)"});
  AwaitNumber("pid");
  Out({"break", "key", "stuck"});
  EXPECT_EQ(stuck.Wait().status, 76);
}

TEST_F(EtcdProgramTest, StatusShowsEtcd) {
  StartEtcd();
  const Process holder = Hold({"lock", "a"});
  EXPECT_THAT(Out({"status"}), AllOf(ContainsRegex("leader +e0"), ContainsRegex("sessions +1"),
                                     ContainsRegex("locks +1"), ContainsRegex("version +etcd 3"),
                                     HasSubstr(etcd().endpoint(0))));
  EXPECT_EQ(nlohmann::json::parse(Out({"status", "--json"}))["sessions"], 1);
  Out({"status", "--ready"});
  etcd().Kill(0);
  const process::Result down = Run({"status", "--timeout=300ms"});
  EXPECT_EQ(down.status, 69);
  EXPECT_THAT(down.err, process::IsOneLine());
}

TEST_F(EtcdProgramTest, WhatEtcdCannotCarryEndsWithOneLineThatSaysSo) {
  StartEtcd();
  const std::vector<std::vector<std::string>> commands = {
      {"history"},
      {"history", "--settings"},
      {"history", "--record=a"},
      {"quota"},
      {"quota", "names", "a", "--locks=1"},
      {"limit"},
      {"limit", "sessions=5"},
      {"member", "list"},
      {"member", "add", "n2=" + etcd().endpoint(0)},
      {"member", "remove", "n2"},
      {"member", "promote", "e0"},
      {"member", "transfer"},
      {"member", "recover", "e0"},
      {"backup", Path("backup")},
      {"init"},
      {"status", "--may-stop-one"},
      {"inspect", "locks", "--bearer-token-file=" + WriteFile("token", "t")}};
  for (const std::vector<std::string>& command : commands) {
    SCOPED_TRACE(absl::StrJoin(command, " "));
    const process::Result result = Run(command);
    EXPECT_EQ(result.status, 64);
    EXPECT_THAT(result.out, IsEmpty());
    EXPECT_THAT(result.err,
                AllOf(process::IsOneLine(),
                      ::testing::StartsWith("tenure " + command[0] + ": on etcd, Tenure has no ")));
  }
}

TEST_F(EtcdProgramTest, AScheduledJobPassesATickOnAndInspectShowsItsOutcome) {
  StartEtcd();
  std::atomic<int> hour = 0, runs = 0;
  const JobOptions options = {.schedule = Every(absl::Hours(1)), .wall_clock = [&hour] {
                                return absl::UnixEpoch() + absl::Hours(hour.load());
                              }};
  ScheduledJob first(Client(), "j", options, [&runs](JobRun& run) {
    ++runs;
    run.AwaitStop();
    return absl::CancelledError("stopped");
  });
  ASSERT_TRUE(process::Eventually([&] { return runs == 1; }));
  const ScheduledJob second(Client(), "j", options,
                            [](JobRun& run) { return absl::StrCat("run ", run.number()); });
  first.Stop();
  ASSERT_TRUE(process::Eventually([&] { return second.counts().completed == 1; }));
  hour = 3;
  ASSERT_TRUE(process::Eventually([&] { return second.counts().completed == 2; }));
  EXPECT_EQ(second.counts().skipped, 2);
  EXPECT_THAT(Out({"inspect", "key", "j@1970-01-01T00:00:00+00:00", "--scope=j:ticks"}),
              HasSubstr("run 1"));
}

TEST_F(EtcdProgramTest, AWorkGroupRebalancesOnAJoinADeathAndALeave) {
  StartEtcd();
  // Prints "two" if another COMMAND still runs for its partition, because the kernel's lock is
  // taken.
  const std::string guarded =
      R"(exec 9>"$DIR/$TENURE_PARTITION"; flock -n 9 || echo two; exec tail -f /dev/null)";
  const auto work = [&](const std::string& flag) {
    return StartTenure({"work", "orders", "--partitions=6", flag, "--", "sh", "-c", guarded});
  };
  GroupObserver observer = WorkGroup(Client(), "orders").Observe();
  const auto await_shares = [&observer](const std::vector<std::uint32_t>& wanted) {
    for (auto group = observer.Next(kPatience); group.ok(); group = observer.Next(kPatience)) {
      std::vector<std::uint32_t> owned;
      for (const GroupMember& member : group->members) owned.push_back(member.owned);
      if (::testing::Value(owned, ::testing::UnorderedElementsAreArray(wanted))) return true;
    }
    return false;
  };
  Process first = work("--weight=1");
  ASSERT_TRUE(await_shares({6}));
  Process second = work("--ttl=3s");
  ASSERT_TRUE(await_shares({3, 3}));
  Process third = work("--weight=4");
  ASSERT_TRUE(await_shares({1, 1, 4}));
  EXPECT_THAT(Out({"inspect", "groups"}), ContainsRegex("orders +6 +0 +3"));
  EXPECT_THAT(Out({"inspect", "group", "orders"}), ContainsRegex("4 +- +4 +4"));
  third.Signal(SIGTERM);
  EXPECT_EQ(third.Wait().status, 0);
  ASSERT_TRUE(await_shares({3, 3}));
  second.Kill();
  ASSERT_TRUE(await_shares({6}));
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait().status, 0);
  EXPECT_THAT(first.out() + second.out() + third.out(), Not(HasSubstr("two")));
  EXPECT_THAT(Keys("app/groups/"), IsEmpty());
}

}  // namespace
}  // namespace tenure::etcd
