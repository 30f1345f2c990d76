// Tests `tenure status` and `tenure inspect`: their text tables, JSON and exit statuses.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/version.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

class StatusTest : public ProcessTest {
 protected:
  // Checks that every field that scripts rely on is present and has the right type.
  static void ExpectComplete(const nlohmann::json& status) {
    ASSERT_TRUE(status.is_object());
    EXPECT_TRUE(status["leader"].is_string());
    EXPECT_TRUE(status["term"].is_number_unsigned());
    EXPECT_TRUE(status["revision"].is_number_unsigned());
    EXPECT_TRUE(status["sessions"].is_number_unsigned());
    EXPECT_TRUE(status["locks"].is_number_unsigned());
    EXPECT_TRUE(status["message"].is_string());
    EXPECT_TRUE(status["may_stop_one"].is_boolean());
    std::vector<std::string> ids;
    for (const nlohmann::json& member : status["members"]) {
      ids.push_back(member["id"]);
      EXPECT_TRUE(member["address"].is_string());
      EXPECT_TRUE(member["role"].is_string());
      EXPECT_TRUE(member["reachable"].is_boolean());
      EXPECT_TRUE(member["applied"].is_number_unsigned());
    }
    EXPECT_THAT(ids, UnorderedElementsAre("n1", "n2", "n3"));
  }
};

TEST_F(StatusTest, StatusJsonHasAllFieldsWithAndWithoutLeader) {
  Cluster cluster;
  const int leader = cluster.AwaitLeader();
  // `status` shows the leader's answer, whichever endpoint comes first.
  for (int first = 0; first < cluster.size(); ++first) {
    nlohmann::json status;
    // A follower names its leader before that one knows that it could take over.
    ASSERT_TRUE(Eventually([&] {
      const Result asked = RunTenure(
          {"status", "--json"}, absl::StrCat(cluster.address(first), ",", cluster.endpoints()));
      EXPECT_EQ(asked.status, 0) << asked.err;
      status = nlohmann::json::parse(asked.out);
      return status["may_stop_one"] == true;
    })) << status;
    ExpectComplete(status);
    EXPECT_EQ(status["leader"], Cluster::Name(leader));
    EXPECT_EQ(status["answered_by"], Cluster::Name(leader));
    for (const nlohmann::json& member : status["members"]) {
      EXPECT_EQ(member["reachable"], true) << status;
      EXPECT_EQ(member["role"], member["id"] == status["leader"] ? "leader" : "follower");
    }
  }
  // With a single endpoint, `status` shows that member's view.
  for (int i = 0; i < cluster.size(); ++i) {
    const nlohmann::json status = cluster.Status(i);
    ExpectComplete(status);
    EXPECT_EQ(status["answered_by"], Cluster::Name(i));
    for (const nlohmann::json& member : status["members"]) {
      EXPECT_EQ(member["reachable"], true) << status;
      EXPECT_EQ(member["storage"]["medium"], "memory") << status;
    }
  }
  const Result text = RunTenure({"status"}, cluster.endpoints());
  EXPECT_THAT(text.out, HasSubstr(absl::StrCat("leader    ", Cluster::Name(leader), "\n")));
  EXPECT_THAT(text.out, HasSubstr("One member may be stopped."));
  EXPECT_THAT(text.out, HasSubstr("since the cluster began empty"));
  EXPECT_THAT(text.out, HasSubstr("version   " TENURE_VERSION_STRING
                                  ", wire protocol 1, data format 3, machine version 7"));
  EXPECT_EQ(cluster.Status()["version"], TENURE_VERSION_STRING);

  // A member that is cut off from the other two soon has no leader, but still answers.
  const int alone = leader;
  for (const int other : cluster.AllBut(alone)) cluster.member(other).Pause();
  ASSERT_TRUE(
      Eventually([&] { return cluster.Status(alone)["leader"].get<std::string>().empty(); }));
  for (const nlohmann::json& status : {cluster.Status(alone), cluster.Status()}) {
    ExpectComplete(status);
    EXPECT_EQ(status["leader"], "");
    EXPECT_EQ(status["may_stop_one"], false);
    EXPECT_THAT(status["message"].get<std::string>(), HasSubstr("no leader"));
  }
  EXPECT_THAT(cluster.Status()["message"].get<std::string>(),
              HasSubstr("do not answer, and a leader needs 2 of 3 members: start them"));
  // A subcommand that needs a leader fails within its timeout.
  const Result inspected = RunTenure({"inspect", "locks", "--timeout=1s"}, cluster.endpoints());
  EXPECT_EQ(inspected.status, 69);
  EXPECT_THAT(inspected.err, IsOneLine());
}

TEST_F(StatusTest, OutageIsToldAsStateCauseAndOneStep) {
  Cluster cluster({.data = Path("."), .flags = {kSmallBudget}});
  for (const int i : {1, 2}) cluster.member(i).Kill();
  std::string text;
  ASSERT_TRUE(Eventually([&] {
    text = RunTenure({"status"}, cluster.endpoints()).out;
    return text.find("cannot reach") != std::string::npos;
  }));
  EXPECT_THAT(
      text,
      HasSubstr(
          "\nno leader is known\na leader needs 2 of 3 voters, and n1 cannot reach n2, n3: start "
          "them, or if they are gone for good, see `tenure member recover --help`\n\nMEMBER"));
}

// An orchestrator probes each member separately, leader and followers alike.
TEST_F(StatusTest, ReadyAndMayStopOneProbesPassOnEveryMemberAndFailAsMembersArePaused) {
  Cluster cluster;
  const int leader = cluster.AwaitLeader();
  for (int i = 0; i < cluster.size(); ++i) {
    SCOPED_TRACE(i);
    const Result ready = RunTenure({"status", "--ready"}, cluster.address(i));
    EXPECT_EQ(ready.status, 0) << ready.err;
    EXPECT_EQ(ready.out, "");
    EXPECT_TRUE(Eventually(
        [&] { return RunTenure({"status", "--may-stop-one"}, cluster.address(i)).status == 0; }));
    EXPECT_TRUE(Eventually([&] { return cluster.Status(i)["may_stop_one"] == true; }));
  }
  const std::vector<int> others = cluster.AllBut(leader);
  cluster.member(others[0]).Pause();
  EXPECT_TRUE(Eventually([&] {
    return RunTenure({"status", "--may-stop-one"}, cluster.address(others[1])).status == 75;
  }));
  EXPECT_EQ(RunTenure({"status", "--ready"}, cluster.address(others[1])).status, 0);
  cluster.member(leader).Pause();
  Result alone;
  EXPECT_TRUE(Eventually([&] {
    alone = RunTenure({"status", "--ready"}, cluster.address(others[1]));
    return alone.status == 69;
  }));
  EXPECT_THAT(alone.err, HasSubstr("no leader is known"));
}

TEST_F(StatusTest, InspectShowsHolderWaiterAndSessionsOfLock) {
  Cluster cluster({.members = 1});
  Process holder = Tenure(
      {"lock", "a", "--value=invoice 42", "--", "sh", "-c", "echo $TENURE_FENCING_TOKEN; cat"},
      cluster.endpoints(), {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("\n"));
  Process waiter = Tenure({"lock", "a", "--value=invoice 43", "--", "true"}, cluster.endpoints());
  ASSERT_TRUE(Eventually([&] { return cluster.Lock("a")["waiting"] == 1; }));

  const nlohmann::json lock = cluster.Lock("a");
  EXPECT_EQ(lock["name"], "a");
  EXPECT_EQ(lock["held"], true);
  EXPECT_EQ(absl::StrCat(lock["holder"]["token"].get<std::int64_t>(), "\n"), holder.out());
  EXPECT_EQ(lock["holder"]["value"], "invoice 42");
  EXPECT_THAT(lock["holder"]["label"].get<std::string>(), HasSubstr(absl::StrCat(holder.pid())));
  EXPECT_TRUE(lock["holder"]["session"].is_number_unsigned());
  EXPECT_TRUE(lock["holder"]["held_seconds"].is_number());
  ASSERT_EQ(lock["waiters"].size(), 1);
  EXPECT_EQ(lock["waiters"][0]["value"], "invoice 43");
  EXPECT_THAT(lock["waiters"][0]["label"].get<std::string>(),
              HasSubstr(absl::StrCat(waiter.pid())));

  const nlohmann::json locks =
      nlohmann::json::parse(RunTenure({"inspect", "locks", "--json"}, cluster.endpoints()).out);
  ASSERT_EQ(locks["locks"].size(), 1);
  EXPECT_EQ(locks["locks"][0]["name"], "a");
  const nlohmann::json sessions =
      nlohmann::json::parse(RunTenure({"inspect", "sessions", "--json"}, cluster.endpoints()).out);
  ASSERT_EQ(sessions["sessions"].size(), 2);
  EXPECT_TRUE(sessions["sessions"][0]["ttl_seconds"].is_number());
  EXPECT_EQ(cluster.Status()["sessions"], 2);
  EXPECT_EQ(cluster.Status()["locks"], 1);
  EXPECT_THAT(RunTenure({"inspect", "lock", "a"}, cluster.endpoints()).out,
              ::testing::AllOf(HasSubstr("invoice 42"), HasSubstr("invoice 43")));

  // Cron would mail a line about a slow call.
  ASSERT_TRUE(Eventually([&] { return cluster.Lock("a")["waiters"][0]["waited_seconds"] > 1; }));
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
  const auto waited = waiter.Wait();
  EXPECT_EQ(waited.status, 0);
  EXPECT_EQ(waited.err, "");
  EXPECT_EQ(cluster.Lock("a")["held"], false);
}

TEST_F(StatusTest, InspectLocksCountsSharedHoldersAndSemaphorePermits) {
  Cluster cluster({.members = 1});
  std::vector<Process> holders;
  for (const std::vector<std::string>& how : {std::vector<std::string>{"shared", "--shared"},
                                              {"shared", "--shared"},
                                              {"permits", "--permits=2/5"}}) {
    std::vector<std::string> arguments = {"lock"};
    arguments.insert(arguments.end(), how.begin(), how.end());
    arguments.insert(arguments.end(), {"--", "sh", "-c", "echo; cat"});
    holders.push_back(Tenure(arguments, cluster.endpoints(), {.input_stays_open = true}));
  }
  for (Process& holder : holders) ASSERT_TRUE(holder.AwaitOut("\n"));
  const std::string locks = RunTenure({"inspect", "locks"}, cluster.endpoints()).out;
  EXPECT_THAT(locks, HasSubstr(" and 1 more, shared "));
  EXPECT_THAT(locks, HasSubstr(": 2 of 5 permits "));
  for (Process& holder : holders) {
    holder.CloseInput();
    EXPECT_EQ(holder.Wait().status, 0);
  }
}

TEST_F(StatusTest, StatusTableFromFollowerShowsWhatTheLeaderKnowsOfTheOtherFollower) {
  Cluster cluster;
  const int leader = cluster.AwaitLeader();
  const std::vector<int> others = cluster.AllBut(leader);
  std::string table;
  ASSERT_TRUE(Eventually([&] {
    table = RunTenure({"status"}, cluster.address(others[0])).out;
    return table.find("One member may be stopped") != std::string::npos;
  }));
  const auto row = [](const std::string& name, const std::string& address,
                      const std::string& rest) {
    return absl::StrCat(name, "      ", address, "  ", rest);
  };
  EXPECT_THAT(table, HasSubstr(row(Cluster::Name(leader), cluster.address(leader), "leader")));
  EXPECT_THAT(table, HasSubstr(row(Cluster::Name(others[0]), cluster.address(others[0]),
                                   "follower  yes        ")));
  EXPECT_THAT(table, HasSubstr(row(Cluster::Name(others[1]), cluster.address(others[1]),
                                   "follower  yes        ")));
}

TEST_F(StatusTest, UnresponsiveEndpointGivesOneLineErrorInTime) {
  const Listener silent;
  std::vector<Process> started;
  for (const std::string& endpoint :
       {silent.address(), absl::StrCat("127.0.0.1:", FreePorts(1)[0])}) {
    for (const std::vector<std::string>& arguments :
         {std::vector<std::string>{"status", "--timeout=1s"},
          {"status", "--json", "--timeout=1s"},
          {"inspect", "locks", "--timeout=1s"},
          {"inspect", "lock", "a", "--json", "--timeout=1s"},
          {"inspect", "sessions", "--timeout=1s"}}) {
      started.push_back(Tenure(arguments, endpoint));
    }
  }
  for (Process& process : started) {
    const Result result = process.Wait();
    EXPECT_EQ(result.status, 69);
    EXPECT_EQ(result.out, "");
    EXPECT_THAT(result.err, IsOneLine());
  }
  // The message ends with the cause, without a library's internal details.
  const std::string closed_port = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
  EXPECT_THAT(RunTenure({"status", "--timeout=1s"}, closed_port).err,
              HasSubstr(absl::StrCat(closed_port, ": cannot connect: Connection refused\n")));
}

}  // namespace
}  // namespace tenure::process
