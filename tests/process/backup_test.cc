// `tenure backup` and `tenure restore`, with real members, files and the commands of
// docs/operate/storage.md.
#include "tenure/backup.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/manual/block.h"
#include "tests/process/cluster.h"
#include "tests/process/tls_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

namespace fs = std::filesystem;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kFirstBackup[] = TENURE_SOURCE_DIR "/tests/backup/files/format_1.backup";

std::string ReadWhole(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

class BackupTest : public ProcessTest {
 protected:
  static std::string ListOf(const Cluster& cluster) {
    std::vector<std::string> members;
    for (const int i : cluster.AllBut(-1))
      members.push_back(Cluster::Name(i) + "=" + cluster.address(i));
    return absl::StrJoin(members, ",");
  }
  // Runs `script` in the test's directory.
  Result Shell(const std::string& script, const std::string& endpoints = "127.0.0.1:1") const {
    return Process({"/bin/bash", "-ec",
                    absl::StrCat("cd '", Path(""), "'; PATH='" TENURE_BIN_DIR "':$PATH\n", script)},
                   {.environment = {"TENURE_ENDPOINTS=" + endpoints}})
        .Wait();
  }
  static std::string Once(const std::string& endpoints, const std::string& key,
                          const std::string& output) {
    return RunTenure({"once", key, "--fingerprint=", "--", "echo", output}, endpoints).out;
  }
  // Stores 1.8 MB, which are several parts.
  static void Fill(const Cluster& cluster) {
    Coordinator client = *Open("tenure://" + cluster.endpoints());
    for (int key = 0; key < 30; ++key) {
      const auto run = [](Attempt&) -> absl::StatusOr<std::string> {
        return std::string(60'000, 'o');
      };
      ASSERT_OK(client.idempotency("fill").Execute(absl::StrCat(key), "", run));
    }
  }
  static void AwaitHealthy(const Cluster& cluster) {
    ASSERT_TRUE(Eventually(
        [&] { return RunTenure({"status", "--may-stop-one"}, cluster.endpoints()).status == 0; }));
  }
  // The floor makes the restore independent of this machine's clock.
  std::vector<std::string> RestoreAlone(const std::string& file) const {
    return {
        "restore",           file, "--data=" + Path("data"), "--id=n1", "--cluster=n1=" + alone_,
        "--revision-floor=1"};
  }
  Process ServeAlone() const {
    return Tenure(
        {"serve", "--data=" + Path("data"), "--id=n1", "--cluster=n1=" + alone_, "--new"});
  }

  const std::string alone_ = absl::StrCat("127.0.0.1:", FreePorts(1)[0]);
};

TEST_F(BackupTest, CommandsOfTheManualBackUpAndRestoreACluster) {
  Cluster cluster({.assert_new = false, .data = Path("")});
  const auto run = [&](const std::string& name) {
    Result result =
        Shell(absl::StrReplaceAll(manual::Block(name),
                                  {{"/var/lib/tenure/data", cluster.data(0)},
                                   {"n1=n1:7400,n2=n2:7400,n3=n3:7400", ListOf(cluster)},
                                   {"--endpoints=n1:7400", "--endpoints=" + cluster.address(0)}}),
              cluster.endpoints());
    EXPECT_EQ(result.status, 0) << name << ": " << result.err;
    return result;
  };
  run("backup_init_cluster");
  const std::string old_id = cluster.Status()["cluster"];
  Once(cluster.endpoints(), "before", "first");
  Process holder = Tenure({"lock", "held", "--", "sh", "-c", "echo held; cat"}, cluster.endpoints(),
                          {.input_stays_open = true});
  ASSERT_TRUE(holder.AwaitOut("held"));
  const Result taken = run("backup_to_file");
  EXPECT_THAT(taken.out,
              AllOf(IsOneLine(), HasSubstr("Wrote monday.backup: 1 key"), HasSubstr(old_id)));
  EXPECT_THAT(taken.err, HasSubstr("(100 %)"));
  EXPECT_EQ(fs::status(Path("monday.backup")).permissions(), fs::perms{0600});
  run("backup_to_pipe");
  EXPECT_THAT(run("backup_check_file").out, HasSubstr("The backup is intact: 1 key"));
  run("backup_verify_checksum");
  Once(cluster.endpoints(), "after", "first");
  const std::int64_t old_token = TokenOf(cluster, "x");

  for (const int i : cluster.AllBut(-1)) cluster.member(i).Kill();
  for (const int i : cluster.AllBut(-1)) fs::rename(cluster.data(i), cluster.data(i) + ".old");
  EXPECT_THAT(run("backup_restore_member").err, AllOf(HasSubstr("checked"), HasSubstr("stored")));
  for (const int i : cluster.AllBut(-1)) cluster.Restart(i);
  AwaitHealthy(cluster);
  EXPECT_EQ(Once(cluster.endpoints(), "before", "second"), "first\n");
  EXPECT_EQ(holder.Wait().status, 76);
  EXPECT_EQ(RunTenure({"lock", "x", "--try", "--", "true"}, cluster.endpoints()).status, 75);
  run("backup_init_cluster");
  EXPECT_EQ(Once(cluster.endpoints(), "after", "second"), "second\n");
  EXPECT_GT(TokenOf(cluster, "x"), old_token);
  EXPECT_THAT(RunTenure({"history"}, cluster.endpoints()).out,
              HasSubstr("restored from a backup of cluster " + old_id));
  EXPECT_EQ(RunTenure({"inspect", "locks", "--cluster-id=" + old_id}, cluster.endpoints()).status,
            64);

  // n3 returns with its old data.
  cluster.member(2).Kill();
  const Result old = RunTenure(
      {"serve", "--id=n3", "--cluster=" + ListOf(cluster), "--data=" + cluster.data(2) + ".old"});
  EXPECT_EQ(old.status, 78) << old.err;
  EXPECT_EQ(Once(cluster.endpoints(), "after", "third"), "second\n");
}

TEST_F(BackupTest, RestoreUnderOtherNamesWaitsWhileAnOldMemberAnswersAtOneOfItsAddresses) {
  Cluster old;
  AwaitHealthy(old);
  ASSERT_EQ(RunTenure({"backup", Path("backup")}, old.endpoints()).status, 0);
  for (const int i : {0, 1}) old.member(i).Kill();
  const std::string list = "--cluster=" + absl::StrReplaceAll(ListOf(old), {{"n", "m"}});
  ASSERT_EQ(RunTenure({"restore", Path("backup"), "--data=" + Path("m1"), "--id=m1", list}).status,
            0);
  const Process m1 = Tenure({"serve", "--id=m1", "--data=" + Path("m1"), list, "--new"});
  const Process m2 = Tenure({"serve", "--id=m2", list, "--new"});
  ASSERT_TRUE(Eventually([&] {
    return absl::StrContains(m1.err(), "makes a voter of m2") &&
           absl::StrContains(m1.err(), "another process answers for m3");
  })) << m1.err();
  // This outlasts the time for which a silent member is asked.
  const Result refused = RunTenure({"inspect", "locks", "--timeout=5s"}, old.address(0));
  EXPECT_THAT(refused.err, HasSubstr("this is member n3, not m3"));
  EXPECT_THAT(RunTenure({"status"}, old.address(0)).out, Not(HasSubstr("gone for good")));
  old.member(2).Kill();
  EXPECT_EQ(RunTenure({"lock", "x", "--", "true"}, old.address(0)).status, 0);
}

TEST_F(BackupTest, BadFileOrFullDiskLeavesNoDirectory) {
  const std::string good = ReadWhole(kFirstBackup);
  std::string flipped = good;
  flipped[good.size() / 2] ^= 1;
  for (const std::string& bad :
       {flipped, good.substr(0, good.size() - 1), good + "x", std::string()}) {
    std::ofstream(Path("bad")) << bad;
    const Result refused = RunTenure(RestoreAlone(Path("bad")));
    EXPECT_EQ(refused.status, 65);
    EXPECT_THAT(refused.err, AllOf(IsOneLine(), HasSubstr(Path("bad") + " is ")));
    EXPECT_EQ(RunTenure({"restore", "--check", Path("bad")}).status, 65);
    EXPECT_FALSE(fs::exists(Path("data")));
  }
  EXPECT_EQ(RunTenure(RestoreAlone(Path("missing"))).status, 74);
  const Result full =
      Shell("ulimit -f 8; tenure " + absl::StrJoin(RestoreAlone(kFirstBackup), " "));
  EXPECT_EQ(full.status, 74) << full.err;
  EXPECT_FALSE(fs::exists(Path("data")));
}

TEST_F(BackupTest, RestoreGivesANewDirectoryToTheOwnerOfItsParent) {
  fs::create_directories(Path("state"));
  const uid_t owner = geteuid() == 0 ? 4242 : geteuid();
  ASSERT_EQ(chown(Path("state").c_str(), owner, -1), 0);
  const Result restored = RunTenure({"restore", kFirstBackup, "--id=n1", "--revision-floor=1",
                                     "--cluster=n1=" + alone_, "--data=" + Path("state/data")});
  ASSERT_EQ(restored.status, 0) << restored.err;
  for (const auto& file : fs::recursive_directory_iterator(Path("state"))) {
    struct stat found = {};
    ASSERT_EQ(stat(file.path().c_str(), &found), 0);
    EXPECT_EQ(found.st_uid, owner) << file;
  }
}

TEST_F(BackupTest, RestoreKeepsANewDirectoryInAParentThatIsForEverybody) {
  fs::create_directories(Path("shared"));
  fs::permissions(Path("shared"), fs::perms::all | fs::perms::sticky_bit);
  ASSERT_EQ(chown(Path("shared").c_str(), geteuid() == 0 ? 4242 : geteuid(), -1), 0);
  const Result restored = RunTenure({"restore", kFirstBackup, "--id=n1", "--revision-floor=1",
                                     "--cluster=n1=" + alone_, "--data=" + Path("shared/data")});
  ASSERT_EQ(restored.status, 0) << restored.err;
  struct stat found = {};
  ASSERT_EQ(stat(Path("shared/data/tenure.db").c_str(), &found), 0);
  EXPECT_EQ(found.st_uid, geteuid());
}

TEST_F(BackupTest, RestoreTakesServesFileAndRefusesADirectoryWithData) {
  EXPECT_THAT(RunTenure({"restore", kFirstBackup, "--data=" + Path("data")}).err,
              HasSubstr("give --data and --cluster"));
  EXPECT_EQ(RunTenure({"restore", kFirstBackup, "--check", "--data=" + Path("data")}).status, 64);
  EXPECT_EQ(RunTenure({"__complete", "restore", "--check", "mon"}).out, "files\n");
  fs::create_directories(Path("data/lost+found"));
  const bool is_root = geteuid() == 0;
  ASSERT_TRUE(!is_root || chown(Path("data").c_str(), 4242, 4242) == 0);
  std::ofstream(Path("conf")) << "id = n1\nrevision-floor = 1\ncluster = n1=" << alone_
                              << "\ndata = " << Path("data");
  const std::vector<std::string> restore = {"restore", kFirstBackup, "--config=" + Path("conf")};
  ASSERT_EQ(RunTenure(restore).status, 0);
  for (const auto& file : fs::directory_iterator(Path("data"))) {
    struct stat found = {};
    ASSERT_EQ(stat(file.path().c_str(), &found), 0);
    EXPECT_TRUE(file.is_directory() || found.st_uid == (is_root ? 4242 : geteuid())) << file;
  }
  const std::string before = Text("data/tenure.db") + Text("data/tenure.db-wal");
  const Result again = RunTenure(restore);
  EXPECT_EQ(again.status, 64);
  EXPECT_THAT(again.err, AllOf(IsOneLine(), HasSubstr("is not empty")));
  EXPECT_TRUE(Text("data/tenure.db") + Text("data/tenure.db-wal") == before);
}

TEST_F(BackupTest, MemberDoesNotStartOnAnUnfinishedRestore) {
  Process restore = Tenure(RestoreAlone("-"), "", {.input = "TENURE", .input_stays_open = true});
  ASSERT_TRUE(Eventually([&] { return fs::exists(Path("data/unfinished-restore")); }));
  EXPECT_THAT(ServeAlone().Wait().err, HasSubstr("in use by another process"));
  EXPECT_THAT(RunTenure(RestoreAlone(kFirstBackup)).err, HasSubstr("in use by another process"));
  restore.Kill();
  const Result refused = ServeAlone().Wait();
  EXPECT_EQ(refused.status, 69);
  EXPECT_THAT(refused.err, HasSubstr("run `tenure restore` again"));
  ASSERT_EQ(RunTenure(RestoreAlone(kFirstBackup)).status, 0);
  EXPECT_TRUE(ServeAlone().AwaitOut("serves on"));
}

TEST_F(BackupTest, FullDiskOrSignalLeavesTheEarlierFileAndNoOther) {
  Cluster cluster({.members = 1});
  Fill(cluster);
  fs::create_directory(Path("out"));
  std::ofstream(Path("out/b")) << "earlier";
  const Result full = Shell("ulimit -f 700; tenure backup out/b", cluster.endpoints());
  EXPECT_EQ(full.status, 74);
  EXPECT_THAT(full.err, HasSubstr("cannot write to " + Path("out/b")));

  cluster.member(0).Pause();
  Process backup = Tenure({"backup", Path("out/b")}, cluster.endpoints());
  ASSERT_TRUE(Eventually([&] {
    return Shell(absl::StrCat("ls -l /proc/", backup.pid(), "/fd")).out.find(Path("out/")) !=
           std::string::npos;
  }));
  backup.Signal(SIGTERM);
  EXPECT_EQ(backup.Wait().status, 128 + SIGTERM);
  EXPECT_EQ(Text("out/b"), "earlier");
  EXPECT_EQ(Shell("ls -A out").out, "b\n");
}

TEST_F(BackupTest, BackupToAFileStartsOverIfTheLeaderDiesMidway) {
  Cluster cluster;
  Fill(cluster);
  Process& leader = cluster.member(cluster.AwaitLeader());
  const auto kill_once = [&](const BackupProgress& progress) {
    if (progress.done_bytes < 500'000 || !leader.running()) return;
    leader.Kill();
    Once(cluster.endpoints(), "meanwhile", "x");
  };
  const absl::StatusOr<BackupInfo> info =
      TakeBackup(*Open("tenure://" + cluster.endpoints()), Path("b"), {.progress = kill_once});
  ASSERT_OK(info);
  EXPECT_THAT(RunTenure({"restore", "--check", Path("b")}).out, HasSubstr("intact: 31 keys"));
}

// The pipe holds the backup after its first bytes, until the leader is gone.
TEST_F(BackupTest, StreamFailsIfTheLeaderDiesMidway) {
  Cluster cluster;
  Fill(cluster);
  const int leader = cluster.AwaitLeader();
  const Result result = Shell(
      absl::StrCat("set -o pipefail; tenure backup - | { dd bs=1 count=1 status=none; kill -KILL ",
                   cluster.member(leader).pid(), "; cat; } > cut"),
      cluster.endpoints());
  EXPECT_EQ(result.status, 69);
  EXPECT_THAT(result.err, HasSubstr("the backup is incomplete"));
  EXPECT_THAT(RunTenure({"restore", "--check", Path("cut")}).err, HasSubstr("is cut off"));
  EXPECT_THAT(RunTenure({"backup", Path("whole")}, cluster.endpoints()).out, HasSubstr("30 keys"));
}

// The parameter is the number of members.
class RestoreInMemoryTest : public BackupTest, public ::testing::WithParamInterface<int> {};
INSTANTIATE_TEST_SUITE_P(Members, RestoreInMemoryTest, ::testing::Values(2, 3));

TEST_P(RestoreInMemoryTest, EmbeddedMembersAreRestoredThroughOneDirectory) {
  const int size = GetParam();
  const std::vector<int> ports = FreePorts(size);
  std::vector<std::string> list, endpoints;
  for (const int port : ports) {
    endpoints.push_back(absl::StrCat("127.0.0.1:", port));
    list.push_back(Cluster::Name(static_cast<int>(list.size())) + "=" + endpoints.back());
  }
  const std::string cluster = absl::StrJoin(list, ","), all = absl::StrJoin(endpoints, ",");
  ASSERT_EQ(RunTenure({"restore", kFirstBackup, "--data=" + Path("data"), "--id=n1",
                       "--cluster=" + cluster, "--revision-floor=1"})
                .status,
            0);
  const auto start = [&](const std::string& id, const std::string& data) {
    MemberOptions options;
    options.id = id;
    options.cluster = cluster;
    options.data = data;
    absl::StatusOr<std::unique_ptr<Member>> member = StartMember(std::move(options));
    EXPECT_OK(member);
    return member.ok() ? *std::move(member) : nullptr;
  };
  const auto all_vote = [&] {
    if (size > 2) return RunTenure({"status", "--may-stop-one"}, all).status == 0;
    const absl::StatusOr<ClusterStatus> status = Open("tenure://" + all)->Status();
    return status.ok() && status->members.size() == 2 &&
           status->machine_version == kNewestMachineVersion &&
           std::ranges::all_of(status->members, [&](const MemberStatus& member) {
             return (member.role == "leader" || member.role == "follower") &&
                    member.applied == status->commit;
           });
  };
  std::vector<std::unique_ptr<Member>> members;
  for (int i = 0; i < size; ++i) members.push_back(start(Cluster::Name(i), i ? "" : Path("data")));
  ASSERT_TRUE(Eventually(all_vote));
  EXPECT_EQ(RunTenure({"lock", "a", "--wait=1s", "--", "true"}, all).status, 75)
      << "a restored cluster waits for earlier holders";
  members[0].reset();
  fs::remove_all(Path("data"));
  members[0] = start("n1", "");
  if (size == 2) {
    // Until the log has recorded n1's disk, n2 goes on by itself, and refuses the recovery.
    Result recovery;
    ASSERT_TRUE(Eventually([&] {
      recovery = RunTenure({"member", "recover", "n2"}, all);
      return recovery.status == 0 || absl::StrContains(recovery.err, "nothing has to be recovered");
    })) << recovery.err;
    RecordProperty("recovered", recovery.status == 0);
  }
  ASSERT_TRUE(Eventually(all_vote));
  EXPECT_EQ(Once(endpoints[0], "paid", "again"), "paid 42\n");
}

using BackupTlsTest = TlsTest;

TEST_F(BackupTlsTest, BackupNeedsTheRoleOperateAndIsAudited) {
  std::ofstream(Path("rules")) << "certificate client.tenure.internal break *\n"
                                  "certificate ops.tenure.internal operate *\n";
  ClusterOptions options = Options();
  options.members = 1;
  options.flags.push_back("--permissions=" + Path("rules"));
  options.flags.push_back("--audit-log=" + Path("audit"));
  const Cluster cluster(options);
  const Result denied = RunTenure({"backup", Path("b")}, cluster.endpoints());
  EXPECT_EQ(denied.status, 64);
  EXPECT_THAT(denied.err, AllOf(IsOneLine(), HasSubstr("needs the role operate")));
  EXPECT_FALSE(fs::exists(Path("b")));
  EXPECT_THAT(Text("audit"), Not(HasSubstr(R"("event":"backup")")));
  EXPECT_EQ(RunAs("certificates/ops", {"backup", Path("b")}, cluster).status, 0);
  EXPECT_TRUE(
      Eventually([&] { return Text("audit").find(R"("event":"backup")") != std::string::npos; }));
}

}  // namespace
}  // namespace tenure::process
