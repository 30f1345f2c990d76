// Tests member processes with a data directory: restarts, damaged, foreign or outdated data, and a
// full disk.
#include <sys/resource.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class DataDirectoryTest : public ProcessTest {
 protected:
  static std::string Incarnation(const Cluster& cluster, int member) {
    const nlohmann::json status = cluster.Status(member);
    for (const nlohmann::json& listed : status["members"]) {
      if (listed["id"] == Cluster::Name(member)) return listed["incarnation"];
    }
    ADD_FAILURE() << status << " does not list " << Cluster::Name(member);
    return "";
  }
  ClusterOptions OnDisk(int members) const {
    return {.members = members, .data = Path("."), .flags = {}};
  }
};

// All members are killed at once. A lock's holder keeps running and keeps its lock.
TEST_F(DataDirectoryTest, AcknowledgedChangesSurviveKillingAllMembers) {
  Cluster cluster(OnDisk(3));
  const Result first =
      RunTenure({"once", "k", "--", "sh", "-c", "echo charged; exit 7"}, cluster.endpoints());
  EXPECT_EQ(first.status, 7) << first.err;
  Process holder = Tenure({"lock", "held", "--ttl=60s", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  const std::int64_t token = TokenOf(cluster, "free");
  const nlohmann::json held = cluster.Lock("held");
  const auto revision = cluster.Status()["revision"].get<std::int64_t>();
  std::vector<std::string> incarnations;
  for (int i = 0; i < 3; ++i) incarnations.push_back(Incarnation(cluster, i));

  for (int i = 0; i < 3; ++i) cluster.member(i).Kill();
  for (int i = 0; i < 3; ++i) cluster.Restart(i);
  cluster.AwaitLeader();

  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Incarnation(cluster, i), incarnations[i]);
    EXPECT_THAT(cluster.member(i).err(), HasSubstr("resumes as n"));
  }
  const Result again =
      RunTenure({"once", "k", "--fingerprint=", "--", "echo", "other"}, cluster.endpoints());
  EXPECT_EQ(again.status, 7);
  EXPECT_EQ(again.out, "charged\n");
  EXPECT_GE(cluster.Status()["revision"].get<std::int64_t>(), revision);
  EXPECT_EQ(cluster.Lock("held")["holder"]["token"], held["holder"]["token"]);
  EXPECT_EQ(RunTenure({"lock", "held", "--try", "--", "true"}, cluster.endpoints()).status, 75);
  EXPECT_GT(TokenOf(cluster, "free"), token);
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
}

TEST_F(DataDirectoryTest, ClusterKeepsDataWhenAllAddressesChange) {
  Cluster cluster(OnDisk(3));
  EXPECT_EQ(RunTenure({"once", "k", "--", "echo", "kept"}, cluster.endpoints()).status, 0);
  const std::string before = cluster.endpoints();
  cluster.Move();
  ASSERT_NE(cluster.endpoints(), before);
  EXPECT_EQ(
      RunTenure({"once", "k", "--fingerprint=", "--", "echo", "other"}, cluster.endpoints()).out,
      "kept\n");
}

// Restarts the members one by one. Each resumes from its disk with the same incarnation, so the
// cluster need not replace it.
TEST_F(DataDirectoryTest, RestartedMemberKeepsItsIncarnation) {
  ClusterOptions options = OnDisk(3);
  options.flags.emplace_back(kSmallBudget);
  Cluster cluster(options);
  for (int i = 0; i < 3; ++i) {
    const std::string incarnation = Incarnation(cluster, i);
    const std::int64_t token = TokenOf(cluster, "a");
    cluster.Restart(i);
    EXPECT_GT(TokenOf(cluster, "a"), token);
    EXPECT_TRUE(Eventually([&] { return Incarnation(cluster, i) == incarnation; }));
  }
  EXPECT_EQ(cluster.Status()["message"], "");
}

// The test follows the error message's advice and moves the damaged files away.
TEST_F(DataDirectoryTest, MemberWithDamagedDatabaseExitsWithAdviceAndRejoinsWithEmptyDirectory) {
  Cluster cluster(OnDisk(3));
  const int damaged = cluster.AllBut(cluster.AwaitLeader())[0];
  const std::string incarnation = Incarnation(cluster, damaged);
  TokenOf(cluster, "a");
  cluster.member(damaged).Kill();
  const std::string file = cluster.data(damaged) + "/tenure.db";
  std::filesystem::resize_file(file, 0);

  const std::string address = cluster.address(damaged);
  const std::string name = Cluster::Name(damaged);
  std::vector<std::string> serve = {"serve", "--id=" + name, "--cluster=" + name + "=" + address,
                                    "--data=" + cluster.data(damaged)};
  const Result refused = RunTenure(serve);
  EXPECT_EQ(refused.status, 69);
  EXPECT_EQ(refused.out, "");
  EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr(file + " is damaged"),
                                 HasSubstr("Move all files of its directory aside")));
  serve.emplace_back("--final-status=65");
  EXPECT_EQ(RunTenure(serve).status, 65);

  std::filesystem::rename(cluster.data(damaged), Path("away"));
  std::filesystem::create_directory(cluster.data(damaged));
  cluster.Restart(damaged);
  EXPECT_TRUE(Eventually([&] {
    const nlohmann::json status = cluster.Status(cluster.AwaitLeader());
    return status["may_stop_one"] == true && Incarnation(cluster, damaged) != incarnation;
  }));
}

TEST_F(DataDirectoryTest, MemberRemovedWhileDownExitsOnRestartWithoutAnnouncingThatItServes) {
  Cluster cluster(OnDisk(3));
  const int removed = cluster.AllBut(cluster.AwaitLeader())[0];
  const std::string name = Cluster::Name(removed);
  cluster.member(removed).Kill();
  EXPECT_EQ(RunTenure({"member", "remove", name}, cluster.endpoints()).status, 0);
  std::string list;
  for (int i = 0; i < 3; ++i) {
    absl::StrAppend(&list, i == 0 ? "" : ",", Cluster::Name(i), "=", cluster.address(i));
  }
  std::vector<std::string> serve = {"serve", "--id=" + name, "--cluster=" + list,
                                    "--data=" + cluster.data(removed)};
  const Result notified = RunTenure(serve);
  EXPECT_EQ(notified.status, 69);
  EXPECT_THAT(notified.err, HasSubstr("it was removed from the cluster"));
  EXPECT_EQ(notified.out, "");
  serve.emplace_back("--final-status=65");
  EXPECT_EQ(RunTenure(serve).status, 65);
}

// This happens if the wrong disk is mounted. A restart cannot help, so the member exits with the
// status of --final-status.
TEST_F(DataDirectoryTest, MemberStartedOnDataOfAnotherMemberExitsWith69OrFinalStatusFlag) {
  Cluster cluster(OnDisk(1));
  cluster.AwaitLeader();
  cluster.member(0).Kill();
  std::vector<std::string> serve = {"serve", "--id=other", "--cluster=other=" + cluster.address(0),
                                    "--data=" + cluster.data(0)};
  const Result refused = RunTenure(serve);
  EXPECT_EQ(refused.status, 69);
  EXPECT_THAT(refused.err, HasSubstr("holds the data of member"));
  serve.emplace_back("--final-status=65");
  EXPECT_EQ(RunTenure(serve).status, 65);
}

// An operator restores a backup. The other members remember a later state of that member.
TEST_F(DataDirectoryTest, MemberRestoredFromOldBackupIsDetectedAndRejoinsAsNewIncarnation) {
  ClusterOptions options = OnDisk(3);
  options.flags = {"--strict-restart"};
  Cluster cluster(options);
  const int restored = cluster.AllBut(cluster.AwaitLeader())[0];
  const std::string incarnation = Incarnation(cluster, restored);
  cluster.member(restored).Kill();
  std::filesystem::copy(cluster.data(restored), Path("backup"));
  cluster.Restart(restored);
  EXPECT_TRUE(Eventually([&] {
    TokenOf(cluster, "a");
    return cluster.Status(restored)["applied"] == cluster.Status(cluster.AwaitLeader())["applied"];
  }));
  EXPECT_EQ(Incarnation(cluster, restored), incarnation)
      << "an intact restart keeps the incarnation";
  const std::int64_t token = TokenOf(cluster, "a");
  cluster.member(restored).Kill();
  std::filesystem::remove_all(cluster.data(restored));
  std::filesystem::rename(Path("backup"), cluster.data(restored));
  cluster.Restart(restored);
  EXPECT_TRUE(Eventually([&] {
    const nlohmann::json status = cluster.Status(cluster.AwaitLeader(cluster.AllBut(restored)));
    return status["may_stop_one"] == true && Incarnation(cluster, restored) != incarnation;
  }));
  EXPECT_THAT(cluster.member(restored).err(),
              AllOf(HasSubstr("its storage went back"), HasSubstr("heard it attest")));
  EXPECT_GT(TokenOf(cluster, "a"), token);
}

TEST_F(DataDirectoryTest,
       SingleMemberRestartsWithItsDataAndBusyForeignOrUncreatableDirectoryIsRejected) {
  Cluster cluster(
      {.members = 1, .assert_new = false, .data = Path("."), .flags = {"--ttl-max=1s"}});
  const std::int64_t token = TokenOf(cluster, "a");
  const Result second = RunTenure({"serve", "--listen=127.0.0.1:1", "--data=" + cluster.data(0)});
  EXPECT_EQ(second.status, 69);
  EXPECT_THAT(second.err, AllOf(IsOneLine(), HasSubstr("in use by another process")));
  cluster.Restart(0);
  cluster.AwaitLeader();
  EXPECT_EQ(cluster.Status()["held_back_seconds"], 0.0)
      << "no grants are delayed, because no state was lost";
  EXPECT_GT(TokenOf(cluster, "a"), token);

  cluster.member(0).Kill();
  const Result other =
      RunTenure({"serve", "--id=n2", "--listen=127.0.0.1:1", "--data=" + cluster.data(0)});
  EXPECT_EQ(other.status, 69);
  EXPECT_THAT(other.err, AllOf(IsOneLine(), HasSubstr("member n1, not of n2")));
  const Result nowhere = RunTenure({"serve", "--listen=127.0.0.1:1", "--data=/nowhere/n1"});
  EXPECT_EQ(nowhere.status, 69);
  EXPECT_THAT(nowhere.err, AllOf(IsOneLine(), HasSubstr("cannot make the directory /nowhere/n1"),
                                 HasSubstr("create or mount its parent")));
}

// A follower's disk becomes full. It reports the failure and exits, and the other members keep
// serving.
TEST_F(DataDirectoryTest, FollowerWithFullDiskExitsWhileOtherMembersKeepServing) {
  Cluster cluster(OnDisk(3));
  const int leader = cluster.AwaitLeader();
  const int failing = cluster.AllBut(leader)[0];
  // Writes beyond this file size fail, as on a full disk.
  const rlimit limit = {64 << 10, 64 << 10};
  ASSERT_EQ(prlimit(cluster.member(failing).pid(), RLIMIT_FSIZE, &limit, nullptr), 0);
  for (int i = 0; i < 100 && cluster.member(failing).running(); ++i) {
    EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, cluster.endpoints()).status, 0);
  }
  const Result stopped = cluster.member(failing).Wait();
  EXPECT_EQ(stopped.status, 69);
  EXPECT_THAT(stopped.err, AllOf(HasSubstr("has stopped: its storage failed"),
                                 HasSubstr(cluster.data(failing) + "/tenure.db")));
  EXPECT_EQ(RunTenure({"lock", "a", "--", "true"}, cluster.endpoints()).status, 0);
  cluster.Restart(failing);
  EXPECT_TRUE(Eventually([&] { return cluster.Status(leader)["may_stop_one"] == true; }));
}

}  // namespace
}  // namespace tenure::process
