// Members whose disks fill: their warnings, and the room for keys that the leader proposes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "member/upkeep/disks.h"
#include "protocol/first_revision.h"
#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"
#include "tests/member/snapshots/stored_keys.h"

namespace tenure::member {
namespace {

using ::testing::HasSubstr;

class MeasuredStorage final : public PassingStorage {
 public:
  MeasuredStorage(std::unique_ptr<Storage> below, const std::uint64_t* free_mib,
                  std::uint64_t reserve_mib)
      : PassingStorage(std::move(below)), free_mib_(*free_mib), reserve_mib_(reserve_mib) {}
  std::optional<DiskSpace> Space() override {
    return DiskSpace{.total_bytes = std::uint64_t{20'000} << 20,
                     .free_bytes = free_mib_ << 20,
                     .own_bytes = reserve_mib_ << 20,
                     .overhead_bytes = reserve_mib_ << 20};
  }

 private:
  const std::uint64_t& free_mib_;
  const std::uint64_t reserve_mib_;
};

class RoomOnDisksTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kAmpleMib = 15'000;
  static constexpr std::uint64_t kFullMib = 30;

  void Begin(std::uint64_t reserve_mib = 0) {
    cluster_.options().storage = [this, reserve_mib](int i, std::unique_ptr<Storage> below) {
      return std::make_unique<MeasuredStorage>(std::move(below), &free_mib_[i], reserve_mib);
    };
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitConverged());
    Settle();
  }
  void Settle() { world_.RunFor(absl::Seconds(3)); }
  void SetFree(int member, std::uint64_t mib) {
    free_mib_[member % 3] = mib;
    Settle();
  }
  bool TakesKey() {
    const auto port = Caller::Port(cluster_, cluster_.Leader());
    const Session session = OpenSessionOn(*port, absl::Seconds(60), ++keys_);
    const Reply reply = port->AwaitReply(
        port->Write({.session = session.id,
                     .key = session.key,
                     .sequence = 1,
                     .operation = tenure::Begin{.key = absl::StrCat("key", keys_)}}));
    port->AwaitReply(port->Write(session.Close()));
    return reply.code == ReplyCode::kOk;
  }
  std::string Message() const { return cluster_.Status(cluster_.Leader()).message; }
  std::ptrdiff_t Lines(int member, absl::string_view part) const {
    return std::ranges::count_if(cluster_.log(member % 3), [part](const std::string& line) {
      return absl::StrContains(line, part);
    });
  }

  std::uint64_t free_mib_[3] = {kAmpleMib, kAmpleMib, kAmpleMib};
  testing::World world_{7};
  Cluster cluster_{world_, {.durable = true}};
  std::uint64_t keys_ = 0;
};

TEST_F(RoomOnDisksTest, OneFullDiskWarnsAndAMajorityRefusesKeysUntilItHasRoom) {
  Begin();
  const int leader = cluster_.Leader();
  EXPECT_TRUE(TakesKey());
  EXPECT_EQ(Message(), "");
  SetFree(leader + 1, kFullMib);
  EXPECT_THAT(Message(),
              ::testing::StartsWith(cluster_.name((leader + 1) % 3) + "'s disk is too full"));
  EXPECT_TRUE(TakesKey());
  SetFree(leader + 2, kFullMib);
  EXPECT_THAT(Message(), HasSubstr("the cluster refuses new keys"));
  EXPECT_FALSE(TakesKey());
  EXPECT_EQ(cluster_.Status(leader).not_ready, "");
  EXPECT_EQ(Lines(leader + 1, "its disk is too full"), 1);
  SetFree(leader + 1, kAmpleMib);
  EXPECT_TRUE(TakesKey());
  cluster_.CheckHashes();
}

TEST_F(RoomOnDisksTest, MemberThatIsDownDoesNotCountAsRoom) {
  Begin();
  ASSERT_TRUE(TakesKey());
  const int leader = cluster_.Leader();
  SetFree(leader + 1, kFullMib);
  cluster_.Kill(leader);
  Settle();
  EXPECT_FALSE(TakesKey());
  cluster_.Start(leader);
  Settle();
  EXPECT_TRUE(TakesKey());
}

TEST_F(RoomOnDisksTest, WarningComesBeforeTheRefusal) {
  Begin();
  ASSERT_TRUE(TakesKey());
  for (int i = 0; i < 3; ++i) SetFree(i, 1000);
  EXPECT_THAT(Message(), HasSubstr("n1's disk is nearly full (1000.0 MiB free"));
  EXPECT_TRUE(TakesKey());
}

TEST_F(RoomOnDisksTest, ChangesOnLargeDisksCauseNoEntries) {
  Begin();
  const Index before = cluster_.Status(0).commit;
  for (int i = 0; i < 3; ++i) SetFree(i, kAmpleMib / 2);
  EXPECT_EQ(cluster_.Status(0).commit, before);
}

TEST_F(RoomOnDisksTest, ClusterWithAnOlderMemberOnlyWarns) {
  cluster_.options().machine_versions[2] = machine::kKeyRoomVersion - 1;
  Begin();
  ASSERT_TRUE(TakesKey());
  for (int i = 0; i < 3; ++i) SetFree(i, kFullMib);
  EXPECT_THAT(Message(), HasSubstr("n1's disk is too full"));
  EXPECT_TRUE(TakesKey());
}

TEST_F(RoomOnDisksTest, SnapshotThatWouldNotFitWaitsForRoom) {
  Begin(/*reserve_mib=*/16);
  const int leader = cluster_.Leader();
  const int follower = Other(cluster_, leader);
  SetFree(follower, 1);
  StoreKeysThrough(cluster_, leader, 80, 60'000);
  Settle();
  EXPECT_GT(cluster_.Status(follower).log_bytes, 4u << 20);
  SetFree(follower, 32);
  EXPECT_LT(cluster_.Status(follower).log_bytes, 4u << 20);
}

TEST_F(RoomOnDisksTest, StatusAndLogSayWhichMembersHaveADisk) {
  cluster_.options().storage = [](int i, std::unique_ptr<Storage> disk) {
    return i == 0 ? std::move(disk) : NewMemoryStorage();
  };
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitConverged());
  Settle();
  for (const MemberStatus& member : cluster_.Status(cluster_.Leader()).members)
    EXPECT_EQ(member.storage.medium, member.id.name == "n1" ? "disk" : "memory");
  EXPECT_TRUE(cluster_.Logged(0, "keeps its data on disk"));
  EXPECT_TRUE(cluster_.Logged(1, "keeps its data only in memory"));
}

// With a higher estimate, a member would put off snapshots that fit, until its log is full.
TEST(SnapshotBytesOfTest, IsALittleMoreThanTheSnapshotOfAClusterThatHasRunForAYear) {
  constexpr std::uint64_t kKeys = 2000;
  // Large revisions and times take more bytes.
  const absl::Time now = absl::FromCivil(absl::CivilYear(2030), absl::UTCTimeZone());
  const std::int64_t year_ns = absl::ToInt64Nanoseconds(absl::Hours(365 * 24));
  machine::Machine state;
  ASSERT_OK(state.Start(
      {.machine_version = kNewestMachineVersion, .first_revision = FirstRevisionAt(now).value()},
      year_ns));
  state.SetWallClock({.unix_ns = absl::ToUnixNanos(now)});
  StoreKeys([&](const Command& command) { return state.Apply(year_ns, {command}).replies.at(0); },
            kKeys, 200);
  const std::uint64_t snapshot_bytes = WholeSnapshotOf(state).size();
  EXPECT_GE(SnapshotBytesOf(state), snapshot_bytes);
  EXPECT_LE(SnapshotBytesOf(state), snapshot_bytes + 16 * kKeys);
}

// docs/operate/storage.md gives two of these figures.
TEST(KeyRoomInTest, GivesTheFiguresOfTheManual) {
  const auto room_mib = [](std::uint64_t disk_mib) {
    return KeyRoomIn({.total_bytes = disk_mib << 20, .free_bytes = disk_mib << 20}, 0, {}) >> 20;
  };
  EXPECT_EQ(room_mib(32), 6u);
  EXPECT_EQ(room_mib(256), 53u);
  EXPECT_EQ(room_mib(2048), 610u);
  EXPECT_EQ(room_mib(10'240), 4580u);
}

}  // namespace
}  // namespace tenure::member
