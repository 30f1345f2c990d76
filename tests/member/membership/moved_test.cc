// Members restart at new addresses, as on a moved machine or in a new container.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "base/cluster_list.h"
#include "member/membership/address_book.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using testing::World;

class MovedMemberTest : public ::testing::Test {
 protected:
  void Start(ClusterOptions options) {
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    auto port = Caller::Port(*cluster_, cluster_->Leader());
    Session session = OpenSessionOn(*port, absl::Seconds(59), 1);
    ASSERT_NE(As<LockGranted>(port->AwaitReply(port->Write(session.Acquire("x", {})))), nullptr);
  }
  void StartDurable() {
    ClusterOptions options;
    options.durable = true;
    Start(std::move(options));
  }
  // Stops the members, and restarts them at new addresses with an updated list.
  void Move(const std::vector<int>& members) {
    for (const int i : members) {
      if (cluster_->running(i)) cluster_->Kill(i);
    }
    for (const int i : members) cluster_->Move(i);
    for (const int i : members) cluster_->Start(i);
  }
  // From the next start on, each member's list has the current address only for that member itself.
  void GiveOwnLists(bool strict_restart) {
    cluster_->options().change = [this, strict_restart](MemberOptions& options) {
      std::string list;
      for (int i = 0; i < 3; ++i) {
        const std::string name = cluster_->name(i);
        list += (i == 0 ? "" : ",") + name + "=" +
                (name == options.id ? cluster_->address(i) : name + ":1");
      }
      options.cluster = list;
      options.strict_restart = strict_restart;
    };
  }
  // Whether all members answer, and the configuration has the current address of each.
  bool Recorded() {
    const int leader = cluster_->Leader();
    if (leader < 0) return false;
    const ClusterStatus status = cluster_->Status(leader);
    if (!status.may_stop_one || status.members.size() != 3) return false;
    for (int i = 0; i < cluster_->size(); ++i) {
      for (const MemberStatus& member : status.members) {
        if (member.id.name != cluster_->name(i)) continue;
        if (member.address != cluster_->address(i) || !member.reachable) return false;
      }
    }
    return status.locks == 1;
  }
  void ExpectRecorded() {
    EXPECT_TRUE(world_.RunUntil([this] { return Recorded(); }, absl::Seconds(20)))
        << cluster_->Status(0).message;
  }

  World world_{83};
  std::optional<Cluster> cluster_;
};

TEST_F(MovedMemberTest, MovedFollowerIsFoundByMembersWithOldLists) {
  StartDurable();
  const int follower = Other(*cluster_, cluster_->Leader());
  Move({follower});
  ExpectRecorded();
  EXPECT_TRUE(cluster_->Logged(cluster_->Leader(), cluster_->name(follower) + " is at "));
}

// The member that stayed no longer leads. It must still answer the member that returned without
// data.
TEST_F(MovedMemberTest, MovedMemberWithoutDataRejoinsALeaderlessCluster) {
  Start({.size = 2});
  const int moved = cluster_->Leader();
  cluster_->Kill(moved);
  world_.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster_->Leader(), -1);
  Move({moved});
  EXPECT_TRUE(
      world_.RunUntil([&] { return !cluster_->Status(moved).leader.empty(); }, absl::Seconds(20)))
      << cluster_->Status(moved).message;
}

TEST_F(MovedMemberTest, MovedLeaderIsFoundByMembersWithOldLists) {
  StartDurable();
  Move({cluster_->Leader()});
  ExpectRecorded();
}

TEST_F(MovedMemberTest, MovedMajorityFindsTheMemberThatStayed) {
  StartDurable();
  Move({0, 1});
  ExpectRecorded();
}

TEST_F(MovedMemberTest, AllMembersMoveAndFindEachOther) {
  StartDurable();
  Move({0, 1, 2});
  ExpectRecorded();
  Move({0, 1, 2});
  ExpectRecorded();
}

// Each member's static list has the current address only of that member itself. So it must take the
// others' addresses from its log.
TEST_F(MovedMemberTest, AddressesFromTheLogAreUsedDespiteOldLists) {
  StartDurable();
  Move({0, 1, 2});
  ExpectRecorded();
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  GiveOwnLists(/*strict_restart=*/false);
  cluster_->StartAll();
  ExpectRecorded();
}

// Each of the two moved members votes only after it has heard from the other. Only the third member
// knows both addresses.
TEST_F(MovedMemberTest, TwoMovedMembersLearnEachOthersAddressFromTheThird) {
  StartDurable();
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  GiveOwnLists(/*strict_restart=*/true);
  cluster_->Start(2);
  Move({0, 1});
  ExpectRecorded();
}

TEST_F(MovedMemberTest, MemberWithoutADiskRejoinsFromItsNewAddress) {
  Start({});
  Move({Other(*cluster_, cluster_->Leader())});
  ExpectRecorded();
}

// The member's list has the leader's old address. The other members tell it the new one.
TEST_F(MovedMemberTest, MemberWithoutADiskFindsALeaderThatMovedEarlier) {
  Start({});
  const int first = Other(*cluster_, cluster_->Leader());
  Move({first});
  ExpectRecorded();
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  port->Await(port->Change(MemberAction::kTransfer, cluster_->name(first)));
  ASSERT_TRUE(cluster_->AwaitConverged());
  ASSERT_EQ(cluster_->Leader(), first);
  const int second = Other(*cluster_, first);
  cluster_->options().change = [&](MemberOptions& options) {
    options.cluster = absl::StrReplaceAll(
        options.cluster, {{cluster_->address(first), cluster_->name(first) + ":1"}});
  };
  Move({second});
  ExpectRecorded();
}

TEST_F(MovedMemberTest, MemberIsAddedUnderAnAddressThatDiffersFromItsList) {
  StartDurable();
  const int added = cluster_->AddMachine();
  cluster_->Start(added);
  auto port = Caller::Port(*cluster_, cluster_->Leader());
  for (int times = 0; times < 2; ++times) {
    const Reply reply =
        port->AwaitReply(port->Change(MemberAction::kAdd, "n4", "alias:1"), absl::Seconds(20));
    EXPECT_NE(As<ClusterStatus>(reply), nullptr) << reply.message;
    world_.RunFor(absl::Seconds(5));
  }
  EXPECT_EQ(VotersOf(*cluster_, cluster_->Leader()).size(), 4u);
}

TEST(AddressBook, RanksNewAddressesBeforeTheListAndTheListBeforeTheLog) {
  AddressBook book(std::vector<Peer>{{"a", "new:1"}});
  book.AddFromLog("a", "old:1");
  EXPECT_EQ(book.Of("a"), (Peer{"a", "new:1", {"old:1"}}));
  book.AddFromLog("a", "old:1");
  EXPECT_EQ(book.Of("a").address, "new:1");
  book.AddFromLog("a", "newer:1");
  EXPECT_EQ(book.Of("a"), (Peer{"a", "newer:1", {"new:1", "old:1"}}));
  EXPECT_TRUE(book.AddFirst("a", "old:1"));
  EXPECT_FALSE(book.AddFirst("a", "old:1"));
  EXPECT_EQ(book.Of("a"), (Peer{"a", "old:1", {"newer:1", "new:1"}}));
  EXPECT_EQ(book.Of("b").address, "");
}

TEST(MayMove, RejectsInvalidAddressesAndMovesToLoopback) {
  EXPECT_TRUE(MayMove("10.0.0.1:7400", "10.0.0.2:7400"));
  EXPECT_TRUE(MayMove("127.0.0.1:7400", "127.0.0.1:7401"));
  EXPECT_TRUE(MayMove("127.0.0.1:7400", "alpha:7400"));
  EXPECT_FALSE(MayMove("10.0.0.1:7400", "10.0.0.1:7400"));
  for (const char* own : {"127.0.0.1:7400", "localhost:7400", "[::1]:7400", "0.0.0.0:7400"})
    EXPECT_FALSE(MayMove("10.0.0.1:7400", own)) << own;
  for (const char* none : {"", "alpha", "alpha:0", "a b:1"}) EXPECT_FALSE(MayMove("a:1", none));
}

}  // namespace
}  // namespace tenure::member
