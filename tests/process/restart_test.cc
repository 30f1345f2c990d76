// Tests restarts of members that have no disk and of whole clusters that lost their state, and a
// second process that uses a member's id.
#include <signal.h>

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/patience.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class RestartTest : public ProcessTest {
 protected:
  static nlohmann::json MemberOf(const nlohmann::json& status, const std::string& name) {
    for (const nlohmann::json& member : status["members"]) {
      if (member["id"] == name) return member;
    }
    ADD_FAILURE() << status << " does not list " << name;
    return {};
  }
};

// T11: a member that restarts without its state is a new incarnation, and logs that. It replaces
// the earlier incarnation as a voter, without an operator.
TEST_F(RestartTest, T11_MemberRestartedWithoutStateReplacesItsOldIncarnation) {
  Cluster cluster({.members = 3, .data = "", .flags = {kSmallBudget}});
  const int leader = cluster.AwaitLeader();
  const int restarted = cluster.AllBut(leader)[0];
  const int other = cluster.AllBut(leader)[1];
  const std::string name = Cluster::Name(restarted);
  const std::string first_incarnation =
      MemberOf(cluster.Status(restarted), name)["incarnation"].get<std::string>();
  cluster.Restart(restarted);

  ASSERT_TRUE(cluster.member(restarted).AwaitErr("starts as a new incarnation"));
  ASSERT_TRUE(cluster.member(leader).AwaitErr(first_incarnation + " is lost"));
  ASSERT_TRUE(Eventually([&] {
    const nlohmann::json seen = cluster.Status(leader);
    const nlohmann::json member = MemberOf(seen, name);
    return member["incarnation"] != first_incarnation && member["role"] == "follower" &&
           member["reachable"] == true && seen["may_stop_one"] == true;
  })) << cluster.Status(leader);
  EXPECT_EQ(cluster.Status(leader)["message"], "");
  EXPECT_EQ(cluster.Status(leader)["members"].size(), 3u);

  // The restarted member is a voter: it forms a quorum with the leader alone.
  cluster.member(other).Pause();
  EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, cluster.endpoints()).status, 0);
  cluster.member(other).Resume();
}

// C10: a new incarnation has no vote until it has replaced the old one. So with one other member
// paused, there is no leader and no grant.
TEST_F(RestartTest, C10_MemberRestartedWithoutStateDoesNotCountTowardsQuorum) {
  Cluster cluster;
  const int leader = cluster.AwaitLeader();
  const int restarted = cluster.AllBut(leader)[0];
  const int other = cluster.AllBut(leader)[1];
  const std::string name = Cluster::Name(restarted);
  EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, cluster.endpoints()).status, 0);
  cluster.member(other).Pause();
  cluster.Restart(restarted);
  ASSERT_TRUE(
      Eventually([&] { return cluster.Status(leader)["leader"].get<std::string>().empty(); }));
  const Result refused = RunTenure({"lock", "a", "--wait=3s", "--", "true"}, cluster.endpoints());
  EXPECT_EQ(refused.status, 69);
  EXPECT_THAT(refused.err, IsOneLine());
  EXPECT_EQ(cluster.Status(leader)["leader"], "");
  EXPECT_NE(MemberOf(cluster.Status(leader), name)["role"], "follower");
  // Asked with all endpoints, `status` shows the answer of the member that kept its state.
  EXPECT_TRUE(Eventually([&] {
    const Result asked = RunTenure({"status", "--json"}, cluster.endpoints());
    return asked.status == 0 &&
           nlohmann::json::parse(asked.out)["answered_by"] == Cluster::Name(leader);
  }));
  // The resumed member and the former leader form a quorum again.
  cluster.member(other).Resume();
  EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, cluster.endpoints()).status, 0);
}

// A second process is started by mistake with a member's id, at another address.
TEST_F(RestartTest, SecondProcessWithIdOfRunningMemberIsReportedAndIgnored) {
  Cluster cluster({.members = 3, .data = "", .flags = {kSmallBudget}});
  const int leader = cluster.AwaitLeader();
  const int real = cluster.AllBut(leader)[0];
  std::string list;
  for (int i = 0; i < 3; ++i) {
    const std::string address =
        i == real ? absl::StrCat("127.0.0.1:", FreePorts(1)[0]) : cluster.address(i);
    absl::StrAppend(&list, i == 0 ? "" : ",", Cluster::Name(i), "=", address);
  }
  const std::string name = Cluster::Name(real);
  Process second = Tenure({"serve", "--id=" + name, "--cluster=" + list}, cluster.endpoints());
  EXPECT_TRUE(Eventually([&] {
    return absl::StrContains(cluster.Status(leader)["message"].get<std::string>(),
                             "another process says that it is " + name);
  }));
  EXPECT_EQ(MemberOf(cluster.Status(leader), name)["role"], "follower");
  EXPECT_TRUE(Eventually([&] { return cluster.Status(leader)["may_stop_one"] == true; }));
  second.Kill();
  EXPECT_TRUE(
      Eventually([&] { return cluster.Status(leader)["message"].get<std::string>().empty(); }));
  EXPECT_EQ(MemberOf(cluster.Status(leader), name)["role"], "follower");
}

// T10: a cluster that restarts without its state delays grants while an earlier holder may still
// run, and reports for how long. Its tokens are still higher than the earlier ones.
TEST_F(RestartTest, T10_L22_ClusterRestartedWithoutStateDelaysGrantsAndIssuesHigherTokens) {
  Cluster cluster({.members = 1, .assert_new = false, .flags = {"--ttl-max=4s"}});
  const auto token = [](const Result& result) {
    EXPECT_EQ(result.status, 0) << result.err;
    return std::strtoll(result.out.c_str(), nullptr, 10);
  };
  const std::vector<std::string> take = {"lock", "a",  WithPatience("--wait"),      "--",
                                         "sh",   "-c", "echo $TENURE_FENCING_TOKEN"};
  const auto earlier = token(RunTenure(take, cluster.endpoints()));
  EXPECT_GT(earlier, 0);

  cluster.SetFlags({"--ttl-max=1h"});  // so that the delay outlasts the questions about it
  cluster.Restart(0);
  cluster.AwaitLeader({0});
  const nlohmann::json status = cluster.Status();
  EXPECT_GT(status["held_back_seconds"], 0.0);
  EXPECT_THAT(status["message"].get<std::string>(), HasSubstr("grants nothing for another"));
  const Result refused = RunTenure({"lock", "a", "--try", "--", "true"}, cluster.endpoints());
  EXPECT_EQ(refused.status, 75);
  EXPECT_THAT(refused.err, AllOf(HasSubstr("this cluster is new"), Not(HasSubstr("is held by")),
                                 Not(HasSubstr("lock_delay"))));
  EXPECT_GT(cluster.Lock("a")["held_back_seconds"], 0.0) << "a free lock is delayed too";
  EXPECT_THAT(RunTenure({"inspect", "lock", "a"}, cluster.endpoints()).out,
              HasSubstr("as this cluster is new"));
  const Result not_begun = RunTenure({"once", "k", "--wait=0s", "--", "true"}, cluster.endpoints());
  EXPECT_EQ(not_begun.status, 75);
  EXPECT_THAT(not_begun.err, HasSubstr("this cluster is new, and starts nothing for another "));

  cluster.SetFlags({"--ttl-max=4s"});
  cluster.Restart(0);
  cluster.AwaitLeader({0});
  EXPECT_GT(token(RunTenure(take, cluster.endpoints())), earlier);
}

// Two of three members lose their state at once. `member recover` continues with the third member's
// data.
TEST_F(RestartTest, RecoverSubcommandStartsNewClusterFromSurvivorAfterMajorityLostItsState) {
  Cluster cluster;
  const int survivor = cluster.AwaitLeader();
  const std::string name = Cluster::Name(survivor);
  const Result first =
      RunTenure({"once", "order", "--", "sh", "-c", "echo receipt 7"}, cluster.endpoints());
  ASSERT_EQ(first.status, 0) << first.err;
  const nlohmann::json before = cluster.Status(survivor);
  const Result too_early = RunTenure({"member", "recover", name}, cluster.endpoints());
  EXPECT_EQ(too_early.status, 64);
  EXPECT_THAT(too_early.err, HasSubstr("leads"));

  for (const int i : cluster.AllBut(survivor)) cluster.member(i).Kill();
  for (const int i : cluster.AllBut(survivor)) cluster.Restart(i);
  // The status advises which member to recover from. That is the survivor, or a member that
  // received the survivor's log just before the last leader stepped down. The advice is final once
  // that member has heard that both others lost their state.
  const auto advises_itself = [&](int member) {
    const nlohmann::json all = cluster.Status(member).value("conditions", nlohmann::json::array());
    return std::ranges::any_of(all, [&](const nlohmann::json& condition) {
      return condition["kind"] == "recovery_needed" && !condition["details"].contains("silent") &&
             condition["details"].value("recover", "") == Cluster::Name(member);
    });
  };
  std::string advised;
  ASSERT_TRUE(Eventually([&] {
    for (const int i : cluster.AllBut(-1)) {
      if (advises_itself(i)) advised = Cluster::Name(i);
    }
    return !advised.empty();
  })) << cluster.Status(survivor);
  const Result recovered =
      RunTenure({"member", "recover", advised, "--new", "--json"}, cluster.endpoints());
  ASSERT_EQ(recovered.status, 0) << recovered.err;
  const nlohmann::json after = nlohmann::json::parse(recovered.out);
  EXPECT_EQ(after["leader"], advised);
  EXPECT_NE(after["cluster"], before["cluster"]);
  EXPECT_GT(after["revision"], before["revision"]);

  // The other members join automatically, even if the old cluster admitted them just before it
  // failed. An operation that the old cluster completed is not run again.
  ASSERT_TRUE(Eventually([&] { return cluster.Status()["may_stop_one"] == true; }))
      << cluster.Status();
  const Result again = RunTenure(
      {"once", "order", "--fingerprint=", "--", "sh", "-c", "echo receipt 8"}, cluster.endpoints());
  EXPECT_EQ(again.status, 0) << again.err;
  EXPECT_EQ(again.out, first.out);
}

}  // namespace
}  // namespace tenure::process
