// Real members on small file systems, which keys or other files fill.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tenure/replica.h"
#include "tenure/tenure.h"
#include "tests/process/cluster.h"
#include "tests/support/patience.h"
#include "tests/support/small_disk.h"
#include "tests/support/status.h"
#include "tests/support/watch.h"

namespace tenure::process {
namespace {

using for_testing::SmallDisk;
using ::testing::HasSubstr;

class FullDisksTest : public ProcessTest {
 protected:
  void SetUp() override {
    if (!SmallDisk::Prepare()) GTEST_SKIP() << "this process may not mount a file system";
    for (int i = 0; i < 3; ++i) disks_.emplace_back(Path(Cluster::Name(i)), 32);
  }
  static absl::Status Store(Coordinator& client, int key) {
    return client.idempotency("s")
        .Execute(absl::StrCat(key), "",
                 [](Attempt&) -> absl::StatusOr<std::string> { return std::string(60'000, 'r'); })
        .status();
  }

  std::deque<SmallDisk> disks_;
};

TEST_F(FullDisksTest, KeysStopBeforeTheDisksAreFullAndAllElseGoesOn) {
  Cluster cluster({.data = Path("."), .flags = {}});
  absl::StatusOr<Coordinator> client =
      Open("tenure://" + cluster.endpoints(), {.session = {.ttl = absl::Seconds(60)}});
  ASSERT_OK(client);
  absl::StatusOr<LockGuard> held = client->mutex("held").Lock();
  ASSERT_OK(held);
  const auto says = [&](const char* text) {
    return absl::StrContains(client->Status()->message, text);
  };
  // The leader must have heard of the disks.
  ASSERT_TRUE(Eventually([&] {
    return std::ranges::all_of(client->Status()->members, [](const MemberStatus& member) {
      return member.storage.disk_bytes != 0;
    });
  }));
  int keys = 0;
  while (!says("nearly full")) ASSERT_OK(Store(*client, keys++));
  absl::Status refused;
  while ((refused = Store(*client, keys)).ok()) ++keys;
  EXPECT_EQ(refused.code(), absl::StatusCode::kResourceExhausted) << refused;
  EXPECT_THAT(refused.message(), HasSubstr("disks have no room"));
  EXPECT_TRUE(says("refuses new keys"));

  // More than a disk's size passes through the log, with several snapshots of the full store.
  for (int i = 0; i < 700; ++i) {
    ASSERT_OK(client->idempotency("s").Forget(absl::StrCat(i)));
    while (Store(*client, keys).ok()) ++keys;
  }
  EXPECT_OK(Store(*client, keys - 1)) << "a replay";
  EXPECT_EQ(RunTenure({"elect", "e", "--", "true"}, cluster.endpoints()).status, 0);
  EXPECT_EQ(RunTenure({"backup", Path("backup")}, cluster.endpoints()).status, 0);

  for (const SmallDisk& disk : disks_) disk.Resize(512);
  EXPECT_TRUE(Eventually([&] { return Store(*client, keys).ok(); }));
  EXPECT_TRUE(Eventually([&] { return !says("disk"); }));
  EXPECT_OK(held->Unlock(kPatience));
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(cluster.member(i).running()) << cluster.member(i).err();
    EXPECT_THAT(cluster.member(i).err(), HasSubstr("its disk is too full for new keys"));
  }
}

TEST_F(FullDisksTest, MemberExitsIfAWriteFailsAndStartsOnTheFullDiskForABackup) {
  Cluster cluster({.members = 1, .data = Path("."), .flags = {}});
  ASSERT_EQ(RunTenure({"once", "key", "--", "echo", "first"}, cluster.endpoints()).status, 0);
  disks_[0].Fill();
  RunTenure({"lock", "x", "--wait=1s", "--", "true"}, cluster.endpoints());
  const Result stopped = cluster.member(0).Wait();
  EXPECT_EQ(stopped.status, 69);
  EXPECT_THAT(stopped.err, HasSubstr("make room"));

  cluster.Restart(0);
  cluster.AwaitLeader();
  EXPECT_EQ(RunTenure({"backup", Path("backup")}, cluster.endpoints()).status, 0);
  EXPECT_EQ(
      RunTenure({"once", "key", "--fingerprint=", "--", "echo", "second"}, cluster.endpoints()).out,
      "first\n");
  EXPECT_THAT(RunTenure({"status"}, cluster.endpoints()).out, HasSubstr("disk is too full"));
}

TEST_F(FullDisksTest, AStartFillsTheLogOnlyIfThereIsAmpleRoom) {
  constexpr std::uintmax_t kFilled = 17 << 20;
  disks_[0].Resize(512);
  disks_[1].Resize(256);
  Cluster cluster({.data = Path("."), .flags = {}});
  EXPECT_EQ(RunTenure({"lock", "x", "--", "true"}, cluster.endpoints()).status, 0);
  EXPECT_EQ(std::filesystem::file_size(cluster.data(0) + "/tenure.db-wal"), kFilled);
  EXPECT_LT(std::filesystem::file_size(cluster.data(1) + "/tenure.db-wal"), kFilled / 4);
}

TEST_F(FullDisksTest, ReplicaTellsOfItsFullDiskAndResumesWhenThereIsRoom) {
  std::atomic<int> stops = 0;
  ReplicaOptions options = {.read_environment = false};
  options.member.id = "n1";
  options.member.cluster = absl::StrCat("n1=127.0.0.1:", FreePorts(1)[0]);
  options.member.data = Path("n1/data");
  options.member.assert_new = true;
  options.member.on_stopped = [&](const absl::Status& why) { stops += IsDiskFull(why); };
  absl::StatusOr<Replica> replica = StartReplica(std::move(options));
  ASSERT_OK(replica);
  Coordinator client = replica->coordinator();
  ASSERT_OK(Store(client, 0));
  // Without the reserve, only the operator can make room.
  ASSERT_TRUE(std::filesystem::remove(Path("n1/data/reserve")));
  disks_[0].Fill();
  ASSERT_TRUE(Eventually([&] {
    client.mutex("x").Lock({.wait = absl::Milliseconds(200)}).status().IgnoreError();
    return stops > 0;
  }));
  disks_[0].DeleteFiller();
  EXPECT_TRUE(Eventually(
      [&] { return replica->readiness().passes_probe && replica->readiness().can_grant; }));
  EXPECT_TRUE(Eventually([&] { return Store(client, 1).ok(); }));
}

}  // namespace
}  // namespace tenure::process
