// Tests members and clients of the last release together with those of this build.
// TENURE_RELEASED is the path of its `tenure` program. tests/process/released.sh builds
// that program and runs these tests.
#include <signal.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "tests/process/cluster.h"
#include "tests/support/matchers.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

// Keeps the machine version of the release, so that the release can return.
constexpr char kHold[] = "--machine-version-hold=7";

class ReleasedTest : public ProcessTest {
 protected:
  void SetUp() override {
    ProcessTest::SetUp();
    const char* const program = std::getenv("TENURE_RELEASED");
    ASSERT_NE(program, nullptr) << "run tests/process/released.sh";
    released_ = program;
  }
  static std::string Once(const Cluster& cluster, const std::string& program,
                          const std::string& key, const std::string& output) {
    const Result result = RunTenure({"once", key, "--fingerprint=", "--", "echo", output},
                                    cluster.endpoints(), program);
    EXPECT_EQ(result.status, 0) << result.err;
    return result.out;
  }
  static void SetValue(const Cluster& cluster, const std::string& program,
                       const std::string& value) {
    const Result result = RunTenure({"value", "set", "v", value}, cluster.endpoints(), program);
    EXPECT_EQ(result.status, 0) << result.err;
  }
  static nlohmann::json GetValue(const Cluster& cluster, const std::string& program) {
    const Result result = RunTenure({"value", "get", "v", "--json"}, cluster.endpoints(), program);
    EXPECT_EQ(result.status, 0) << result.err;
    return nlohmann::json::parse(result.out)["value"];
  }
  // The program `first` reserves a lock, and `second` gets it only with the reservation's id.
  static void ExpectReservationPasses(const Cluster& cluster, const std::string& first,
                                      const std::string& second) {
    const auto lock = [&](const std::string& program, std::vector<std::string> arguments) {
      arguments.insert(arguments.begin(), {"lock", "seat"});
      arguments.insert(arguments.end(), {"--", "true"});
      return RunTenure(std::move(arguments), cluster.endpoints(), program).status;
    };
    EXPECT_EQ(lock(first, {"--reservation=b", "--reserve-for=1h"}), 0);
    EXPECT_EQ(lock(second, {"--try"}), 75);
    EXPECT_EQ(lock(second, {"--reservation=b", "--must-be-reserved", "--reserve-for=0"}), 0);
  }

  std::string released_;
};

TEST_F(ReleasedTest, MembersAndClientsOfOldReleaseAndThisBuildWorkTogetherUnderEachLeader) {
  for (const std::string& second : {released_, std::string(kProgram)}) {
    SCOPED_TRACE(second);
    const Cluster cluster(
        {.members = 3, .data = "", .flags = {}, .programs = {released_, second, kProgram}});
    std::int64_t last = 0;
    for (int leader = 0; leader < 3; ++leader) {
      const std::string name = Cluster::Name(leader);
      SCOPED_TRACE(name);
      ASSERT_TRUE(Eventually([&] {
        const Result moved = RunTenure({"member", "transfer", name}, cluster.endpoints());
        return moved.status == 0 && cluster.AwaitLeader() == leader;
      }));
      for (const std::string& client : {released_, std::string(kProgram)}) {
        const std::int64_t token = TokenOf(cluster, "x", client);
        EXPECT_GT(token, last);
        last = token;
        const std::string& other = client == released_ ? kProgram : released_;
        EXPECT_EQ(Once(cluster, client, name + client, "first"), "first\n");
        EXPECT_EQ(Once(cluster, other, name + client, "second"), "first\n");
        SetValue(cluster, client, name + client);
        EXPECT_EQ(GetValue(cluster, other), name + client);
        ExpectReservationPasses(cluster, client, other);
      }
    }
  }
}

TEST_F(ReleasedTest, HoldAtMachineVersionFiveRefusesSharedValues) {
  const Cluster cluster(
      {.flags = {"--machine-version-hold=5"}, .programs = {released_, kProgram, kProgram}});
  for (const std::vector<std::string>& arguments :
       std::vector<std::vector<std::string>>{{"value", "set", "v", "x"},
                                             {"value", "get", "v"},
                                             {"value", "list"},
                                             {"watch", "value", "v"},
                                             {"limit", "values=5"}}) {
    const Result refused = RunTenure(arguments, cluster.endpoints());
    EXPECT_EQ(refused.status, 64) << refused.err;
    EXPECT_THAT(refused.err, ::testing::HasSubstr("machine version 6"));
  }
}

TEST_F(ReleasedTest, HoldAtMachineVersionSixRefusesReservationsAndAnotherTotal) {
  const Cluster cluster(
      {.flags = {"--machine-version-hold=6"}, .programs = {released_, kProgram, kProgram}});
  Process holder = Tenure({"lock", "s", "--permits=1/4", "--", "cat"}, cluster.endpoints(),
                          {.input = "ready\n", .input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  for (const int leader : {0, 1}) {
    ASSERT_TRUE(Eventually([&] {
      RunTenure({"member", "transfer", Cluster::Name(leader)}, cluster.endpoints());
      return cluster.AwaitLeader() == leader;
    }));
    for (const char* const flag : {"--reservation=b", "--reserve-for=1m"}) {
      const Result refused =
          RunTenure({"lock", "a", flag, "--", "echo", "ran"}, cluster.endpoints());
      EXPECT_EQ(refused.status, 64) << refused.err;
      EXPECT_THAT(refused.err, ::testing::HasSubstr("machine version 7"));
      EXPECT_EQ(refused.out, "");
    }
    EXPECT_THAT(RunTenure({"lock", "s", "--permits=1/8", "--", "true"}, cluster.endpoints()).err,
                ::testing::HasSubstr("a semaphore of 4 permits"));
  }
}

TEST_F(ReleasedTest, RollingUpgradeKeepsHeldLockAndStoredOutcomeAndRaisesMachineVersion) {
  Cluster cluster({.members = 3,
                   .data = Path("."),
                   .flags = {},
                   .programs = {released_, released_, released_}});
  EXPECT_EQ(Once(cluster, released_, "k", "charged"), "charged\n");
  SetValue(cluster, released_, "stored");
  const std::int64_t token = TokenOf(cluster, "x", released_);
  Process holder =
      Tenure({"lock", "held", "--", "cat"}, cluster.endpoints(),
             {.environment = {}, .input = "ready\n", .input_stays_open = true}, released_);
  ASSERT_TRUE(holder.AwaitOut("ready")) << holder.err();
  const nlohmann::json held = cluster.Lock("held");

  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(Eventually([&] { return cluster.Status()["may_stop_one"] == true; }))
        << cluster.Status();
    cluster.member(i).Signal(SIGTERM);
    EXPECT_EQ(cluster.member(i).Wait().status, 0);
    cluster.SetProgram(i, kProgram);
    cluster.Restart(i);
  }
  EXPECT_TRUE(Eventually([&] {
    const nlohmann::json status = cluster.Status();
    return status["machine_version"] == status["newest_machine_version"];
  })) << cluster.Status();
  EXPECT_EQ(cluster.Lock("held")["holder"]["token"], held["holder"]["token"]);
  EXPECT_EQ(Once(cluster, kProgram, "k", "twice"), "charged\n");
  EXPECT_GT(TokenOf(cluster, "x"), token);
  EXPECT_EQ(GetValue(cluster, kProgram), "stored");
  EXPECT_EQ(RunTenure({"status"}, cluster.endpoints(), released_).status, 0);

  // An operator can raise a limit of a cluster that the release has begun.
  const std::vector<std::string> lock = {"lock", std::string(600, 'n'), "--", "true"};
  EXPECT_EQ(RunTenure(lock, cluster.endpoints(), released_).status, 64);
  const Result raised = RunTenure({"limit", "name_bytes=1KiB"}, cluster.endpoints());
  EXPECT_EQ(raised.status, 0) << raised.err;
  EXPECT_EQ(RunTenure(lock, cluster.endpoints(), released_).status, 0);
  EXPECT_TRUE(holder.running());
  holder.CloseInput();
  EXPECT_EQ(holder.Wait().status, 0);
}

// Increments the file `count` under a lock, and appends the token to the file `tokens`. Then stores
// an outcome under a new key. $1 is the program, and $2 the directory. Prints only failures.
constexpr char kLoad[] = R"(
  cd "$2"
  while [ ! -e stop ]; do
    "$1" lock counter -- sh -c '
      echo $(($(cat count) + 1)) >count
      echo $TENURE_FENCING_TOKEN >>tokens' || echo "lock: $?"
    key=$$-$((i = i + 1))
    "$1" once $key --fingerprint= -- echo $key >>keys || echo "once: $?"
  done)";

TEST_F(ReleasedTest, ClientsOfBothLoseNothingWhileMembersRollToThisBuildAndBack) {
  for (const bool disks : {true, false}) {
    const std::string name = disks ? "disks" : "memory";
    SCOPED_TRACE(name);
    std::filesystem::create_directory(Path(name));
    std::ofstream(Path(name + "/count")) << 0;
    const auto lines_of = [&](const char* file) -> std::vector<std::string> {
      return absl::StrSplit(Text(absl::StrCat(name, "/", file)), '\n', absl::SkipEmpty());
    };
    Cluster cluster({.data = disks ? Path(name) : "",
                     .flags = {kHold},
                     .programs = {released_, released_, released_}});
    std::vector<Process> clients;
    for (const std::string& program : {released_, std::string(kProgram)}) {
      clients.emplace_back(
          std::vector<std::string>{"/bin/sh", "-c", kLoad, "-", program, Path(name)},
          ProcessOptions{.environment = {"TENURE_ENDPOINTS=" + cluster.endpoints()}});
    }

    for (const std::string& program : {std::string(kProgram), released_}) {
      for (int i = 0; i < 3; ++i) {
        const std::size_t grants = lines_of("tokens").size();
        ASSERT_TRUE(Eventually([&] {
          return cluster.Status()["may_stop_one"] == true && lines_of("tokens").size() > grants + 5;
        })) << cluster.Status();
        cluster.member(i).Signal(SIGTERM);
        EXPECT_EQ(cluster.member(i).Wait().status, 0);
        cluster.SetProgram(i, program);
        cluster.Restart(i);
      }
    }
    std::ofstream(Path(name + "/stop")).close();
    for (Process& client : clients) EXPECT_EQ(client.Wait().out, "") << client.err();

    std::vector<std::int64_t> tokens;
    for (const std::string& token : lines_of("tokens")) tokens.push_back(std::stoll(token));
    EXPECT_EQ(std::ranges::adjacent_find(tokens, std::greater_equal()), tokens.end());
    EXPECT_THAT(lines_of("count"), ::testing::ElementsAre(absl::StrCat(tokens.size())));
    for (const std::string& key : lines_of("keys"))
      EXPECT_EQ(Once(cluster, kProgram, key, "twice"), key + "\n");
  }
}

TEST_F(ReleasedTest, ReleaseOpensTodaysDirectories) {
  Cluster cluster({.data = Path("."),
                   .flags = {"--snapshot-log-bytes=4096", kHold},
                   .programs = {kProgram, kProgram, kProgram}});
  SetValue(cluster, kProgram, "stored");
  // The long outcome causes a snapshot.
  const std::string long_outcome(5000, 'o');
  EXPECT_EQ(Once(cluster, kProgram, "long", long_outcome), long_outcome + "\n");
  EXPECT_EQ(Once(cluster, kProgram, "k", "charged"), "charged\n");
  std::int64_t last = TokenOf(cluster, "first");
  for (const std::string& program : {released_, std::string(kProgram)}) {
    SCOPED_TRACE(program);
    for (int i = 0; i < 3; ++i) cluster.member(i).Kill();
    for (int i = 0; i < 3; ++i) {
      cluster.SetProgram(i, program);
      cluster.Restart(i);
    }
    ASSERT_TRUE(Eventually([&] { return cluster.Status()["may_stop_one"] == true; }))
        << cluster.member(0).err();
    EXPECT_EQ(Once(cluster, program, "long", "twice"), long_outcome + "\n");
    EXPECT_EQ(Once(cluster, program, "k", "twice"), "charged\n");
    EXPECT_EQ(GetValue(cluster, program), "stored");
    const std::int64_t token = TokenOf(cluster, "x", program);
    EXPECT_GT(token, last);
    last = token;
  }
}

TEST_F(ReleasedTest, ReleaseRestoresTodaysBackup) {
  Cluster cluster({.members = 1, .data = Path("."), .flags = {kHold}, .programs = {kProgram}});
  EXPECT_EQ(Once(cluster, kProgram, "k", "charged"), "charged\n");
  ASSERT_EQ(RunTenure({"backup", Path("backup")}, cluster.endpoints()).status, 0);
  cluster.member(0).Kill();
  std::filesystem::remove_all(cluster.data(0));
  const Result restored = RunTenure({"restore", Path("backup"), "--data=" + cluster.data(0),
                                     "--id=n1", "--cluster=n1=" + cluster.address(0)},
                                    "", released_);
  ASSERT_EQ(restored.status, 0) << restored.err;
  cluster.SetProgram(0, released_);
  cluster.Restart(0);
  cluster.AwaitLeader();
  EXPECT_EQ(Once(cluster, released_, "k", "twice"), "charged\n");
}

// Seven partitions, so that ties decide.
TEST_F(ReleasedTest, AGroupOfOldAndNewMembersGivesEachPartitionOneOwner) {
  const Cluster cluster({.members = 1});
  const auto join = [&](const std::string& program) {
    return Tenure(
        {"work", "g", "--partitions=7", "--ttl=2s", "--tie-delay=0", "--", "sh", "-c",
         R"(exec 9>"$DIR/$TENURE_PARTITION"; flock -n 9 || echo two; exec tail -f /dev/null)"},
        cluster.endpoints(), {.environment = {"DIR=" + Path("")}}, program);
  };
  std::vector<Process> members;
  const auto settles = [&](std::size_t count) {
    return Eventually([&] {
      const nlohmann::json group = nlohmann::json::parse(
          RunTenure({"inspect", "group", "g", "--json"}, cluster.endpoints()).out);
      int owned = 0;
      for (const nlohmann::json& member : group["members"])
        owned += member["owned"] == member["share"] ? member["owned"].get<int>() : 100;
      return group["members"].size() == count && owned == 7;
    });
  };
  for (const bool old : {true, false, false, true, false}) {
    members.push_back(join(old ? released_ : kProgram));
    ASSERT_TRUE(settles(members.size()));
  }
  std::size_t left = members.size();
  for (const int leaving : {0, 1, 3}) {
    members[leaving].Signal(SIGTERM);
    ASSERT_TRUE(settles(--left));
  }
  for (Process& member : members) EXPECT_EQ(member.out(), "");
}

}  // namespace
}  // namespace tenure::process
