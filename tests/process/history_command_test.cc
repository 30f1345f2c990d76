// Tests `tenure history`, and the history in `tenure inspect`, with the commands of
// docs/operate/metrics.md.
#include <signal.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

class HistoryCommandTest : public ProcessTest {
 protected:
  Result Run(std::vector<std::string> arguments) {
    return Tenure(std::move(arguments), cluster_.endpoints(),
                  {.environment = {"TZ=Fixed/UTC+05:30:00"}})
        .Wait();
  }

  Cluster cluster_{{.members = 1, .data = Path(""), .flags = {}}};
};

TEST_F(HistoryCommandTest, ShowsWhoLostALockWhenAndWhyAndWhoGotItNextAfterARestart) {
  Process holder =
      Tenure({"lock", "printer/3", "--ttl=2s", "--", "sh", "-c", "echo holds; exec cat"},
             cluster_.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("holds"));
  const std::string lost =
      absl::StrCat(":", holder.pid(), " +", cluster_.Lock("printer/3")["holder"]["token"].dump());
  const std::int64_t before_ms = absl::ToUnixMillis(absl::Now());
  holder.Kill();
  const std::int64_t next = TokenOf(cluster_, "printer/3");
  const std::int64_t after_ms = absl::ToUnixMillis(absl::Now());
  cluster_.Restart(0);
  cluster_.AwaitLeader();

  const auto story = AllOf(ContainsRegex("[0-9] [+]05:30  lock printer/3 +expired +[^ ]*" + lost +
                                         " .*no renewal for 2s"),
                           ContainsRegex(absl::StrCat("lock printer/3 +granted +[^ ]* +", next)));
  EXPECT_THAT(Run({"history", "printer/3", "--since=2h"}).out,
              AllOf(story, HasSubstr("--record=PREFIX")));
  EXPECT_THAT(Run({"inspect", "lock", "printer/3"}).out, story);
  const nlohmann::json records =
      nlohmann::json::parse(Run({"history", "printer/", "--prefix", "--json"}).out)["records"];
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0]["event"], "expired");
  // The two clocks are the same one, and the history promises 0.1 s.
  EXPECT_GE(records[0]["time_unix_ms"], before_ms - 100);
  EXPECT_LE(records[0]["time_unix_ms"], after_ms + 100);

  const std::string minute = absl::FormatTime(
      "%H:%M", absl::FromUnixMillis(records[0]["time_unix_ms"]), absl::FixedTimeZone(19'800));
  EXPECT_THAT(Run({"history", "--since=" + minute, "--until=" + minute}).out,
              AllOf(HasSubstr("lock printer/3"), HasSubstr("session ")));
  EXPECT_THAT(Run({"history", "--until=2h"}).out, HasSubstr("No record matches"));
  EXPECT_THAT(Run({"history", "--contains=ter/", "--last=1"}).out,
              AllOf(HasSubstr("granted"), Not(HasSubstr("expired"))));
  EXPECT_THAT(Run({"history", "--losses"}).out,
              AllOf(HasSubstr("expired"), Not(HasSubstr("granted"))));
  const std::string soon =
      absl::FormatTime("%H:%M", absl::Now() + absl::Hours(1), absl::FixedTimeZone(19'800));
  EXPECT_THAT(Run({"history", "--since=" + minute, "--until=" + soon}).out, story);
  const Result backwards = Run({"history", "--since=1h", "--until=2h"});
  EXPECT_EQ(backwards.status, 64);
  EXPECT_THAT(backwards.err, IsOneLine());
}

TEST_F(HistoryCommandTest, HolderThatEndsItsCommandBeforeTheClusterEndsTheLeaseIsALoss) {
  Process holder = Tenure({"lock", "x", "--ttl=2s", "--", "sh", "-c", "echo holds; exec cat"},
                          cluster_.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("holds"));
  cluster_.member(0).Pause();
  ASSERT_TRUE(holder.AwaitErr("lost x"));
  cluster_.member(0).Resume();
  EXPECT_EQ(holder.Wait().status, 76);
  TokenOf(cluster_, "x");
  // On a very slow machine, the holder's close may come too late.
  EXPECT_THAT(Run({"history", "x", "--losses"}).out, ContainsRegex("lock x +(lapsed|expired)"));
}

TEST_F(HistoryCommandTest, DeathOfTheWatchdogIsNotBlamedOnTheCluster) {
  const Result holder =
      Run({"lock", "x", "--", "sh", "-c", "kill -KILL $PPID; exec tail -f $0", "/dev/null"});
  EXPECT_EQ(holder.status, 76);
  EXPECT_THAT(Run({"history", "x", "--losses"}).out, Not(HasSubstr("lapsed")));
}

TEST_F(HistoryCommandTest, SettingsChooseWhatIsRecordedAndNamesStayText) {
  EXPECT_EQ(Run({"history", "--record=printer/", "--record=billing/"}).out,
            "bytes   16MiB\nrecord  billing/*\nrecord  printer/*\n");
  EXPECT_EQ(Run({"history", "--stop-recording=billing/", "--bytes=64MiB"}).out,
            "bytes   64MiB\nrecord  printer/*\n");
  EXPECT_EQ(Run({"history", "--settings", "--json"}).out,
            "{\"prefixes\":[\"printer/\"],\"bytes_max\":67108864}\n");
  EXPECT_EQ(Run({"history", "--bytes=5"}).status, 64);
  TokenOf(cluster_, "printer/\x1b[2J\n");
  TokenOf(cluster_, "billing/1");
  EXPECT_THAT(Run({"history"}).out, AllOf(ContainsRegex(R"(lock printer/.x1b.2J.x0a +released)"),
                                          Not(HasSubstr("lock billing"))));
  ASSERT_EQ(Run({"history", "--bytes=0"}).status, 0);
  EXPECT_THAT(Run({"history"}).out,
              AllOf(HasSubstr("has dropped 2 ordinary records"), HasSubstr("switched off")));
}

TEST_F(HistoryCommandTest, ChangesAtTheSameTimeAllCount) {
  std::vector<Process> changes;
  changes.reserve(8);
  cluster_.member(0).Pause();
  for (int i = 0; i < 8; ++i)
    changes.push_back(
        Tenure({"history", absl::StrCat("--record=", i, "/"), WithPatience("--timeout")},
               cluster_.endpoints()));
  cluster_.member(0).Resume();
  for (Process& change : changes) EXPECT_EQ(change.Wait().status, 0);
  EXPECT_EQ(nlohmann::json::parse(Run({"history", "--settings", "--json"}).out)["prefixes"].size(),
            8u);
}

TEST_F(HistoryCommandTest, NameOfAGroupFindsItsRecordsInANamedZoneAndNoLimitIsAWord) {
  Process worker = Tenure(
      {"work", "orders", "--partitions=1", "--", "sh", "-c", "echo owns; exec tail -f /dev/null"},
      cluster_.endpoints());
  ASSERT_TRUE(worker.AwaitOut("owns"));
  const std::string since = absl::FormatTime("--since=%Y-%m-%d %H:%M", absl::Now() - absl::Hours(1),
                                             absl::FixedTimeZone(9 * 3600));
  EXPECT_THAT(
      Tenure({"history", "orders", since}, cluster_.endpoints(), {.environment = {"TZ=Asia/Tokyo"}})
          .Wait()
          .out,
      HasSubstr("+09:00  lock groups/orders:0"));
  ASSERT_EQ(Run({"limit", "keys=5"}).status, 0);
  EXPECT_THAT(Run({"history"}).out, HasSubstr("the limit keys is 5, and was none"));
  worker.Signal(SIGTERM);
  EXPECT_EQ(worker.Wait().status, 0);
}

TEST_F(HistoryCommandTest, InspectShowsTheLeadersOfAnElectionAndWhoStoredAnOutcome) {
  Process leader = Tenure({"elect", "cron", "--", "true"}, cluster_.endpoints());
  Process once = Tenure({"once", "order-4711", "--", "true"}, cluster_.endpoints());
  const std::string led = absl::StrCat("granted +[^ ]*:", leader.pid()),
                    ran = absl::StrCat("[+]05:30 by [^ ]*:", once.pid());
  ASSERT_EQ(leader.Wait().status, 0);
  ASSERT_EQ(once.Wait().status, 0);
  EXPECT_THAT(Run({"inspect", "key", "order-4711"}).out, ContainsRegex(ran));
  EXPECT_THAT(Run({"inspect", "election", "cron"}).out, ContainsRegex("election cron +" + led));
  ASSERT_EQ(Run({"history", "--bytes=0"}).status, 0);
  EXPECT_THAT(Run({"inspect", "election", "cron"}).out, ContainsRegex(led));
}

}  // namespace
}  // namespace tenure::process
