// A leader cannot read its snapshot, because its disk was damaged while it was running.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/member/cluster.h"
#include "tests/member/passing_storage.h"

namespace tenure::member {
namespace {

using ::tenure::testing::World;

// Makes the first `damaged` snapshots that are read unreadable, counted over all members.
struct SnapshotDamage {
  int damaged = 1;
  Index last = 0;
};

class DamagingStorage final : public PassingStorage {
 public:
  DamagingStorage(SnapshotDamage& damage, std::unique_ptr<Storage> below)
      : PassingStorage(std::move(below)), damage_(damage) {}
  absl::StatusOr<raft::Payload> ReadSnapshot(Index index, std::uint64_t offset) override {
    if (index > damage_.last && damage_.damaged > 0) {
      damage_.last = index;
      --damage_.damaged;
    }
    if (index <= damage_.last) return absl::DataLossError("a page does not match its digest");
    return PassingStorage::ReadSnapshot(index, offset);
  }

 private:
  SnapshotDamage& damage_;
};

// The leader's state in memory is intact, so it takes a new snapshot.
TEST(DamagedSnapshot, LeaderWithUnreadableSnapshotTakesANewOneForALaggingMember) {
  for (const bool idle : {false, true}) {
    SCOPED_TRACE(idle);
    World world(31);
    SnapshotDamage damage{.damaged = idle ? 2 : 1};
    Cluster cluster(world, {.size = 3, .durable = true});
    cluster.options().change = [](MemberOptions& options) { options.snapshot_log_bytes = 20'000; };
    cluster.options().storage = [&damage](int, std::unique_ptr<Storage> below) {
      return std::make_unique<DamagingStorage>(damage, std::move(below));
    };
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int leader = cluster.Leader();
    const int away = leader == 0 ? 1 : 0;
    cluster.Kill(away);
    world.RunFor(absl::Seconds(1));
    auto port = Caller::Port(cluster, leader);
    Session session;
    session.key = {7, 1};
    const Reply opened = port->AwaitReply(port->Write(session.Open(absl::Seconds(10))));
    session.id = std::get<SessionOpened>(opened.result).session;
    for (int i = 0; i < 200; ++i) {
      const std::string name = absl::StrCat(i, std::string(400, 'x'));
      port->AwaitReply(port->Write(session.Acquire(name, absl::ZeroDuration())));
    }
    // The session expires. After that, the leader has no reason to append entries.
    if (idle) world.RunFor(absl::Seconds(30));
    ASSERT_EQ(cluster.Status(leader).sessions, idle ? 0u : 1u);
    cluster.Start(away);
    EXPECT_TRUE(cluster.AwaitConverged(absl::Seconds(5)));
    EXPECT_TRUE(cluster.Logged(away, "installed the leader's snapshot"));
    EXPECT_EQ(damage.damaged, 0);
    EXPECT_TRUE(cluster.Logged(leader, "a page does not match its digest"));
    cluster.CheckHashes();
  }
}

}  // namespace
}  // namespace tenure::member
