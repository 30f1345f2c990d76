// Members that are started again at other addresses than before: a moved machine, a new container.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "member/bootstrap/cluster_list.h"
#include "member/membership/address_book.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using testing::World;

class Moved : public ::testing::Test {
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
  // Stops them, moves them, and starts them with a list that says so.
  void Move(const std::vector<int>& members) {
    for (const int i : members) {
      if (cluster_->running(i)) cluster_->Kill(i);
    }
    for (const int i : members) cluster_->Move(i);
    for (const int i : members) cluster_->Start(i);
  }
  // Each list is up to date for its own member alone, from the next start on.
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
  // All members answer, and the cluster has taken down where each of them is.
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

TEST_F(Moved, AFollowerIsFoundByTheOthersWhoseListsAreOld) {
  StartDurable();
  const int follower = Other(*cluster_, cluster_->Leader());
  Move({follower});
  ExpectRecorded();
  EXPECT_TRUE(cluster_->Logged(cluster_->Leader(), cluster_->name(follower) + " is at "));
}

// The one that stayed leads no more, and has to answer the one that came back with nothing.
TEST_F(Moved, OneWithoutItsMemoryIsFoundThoughNobodyLeads) {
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

TEST_F(Moved, ALeaderIsFoundByTheOthersWhoseListsAreOld) {
  StartDurable();
  Move({cluster_->Leader()});
  ExpectRecorded();
}

TEST_F(Moved, AMajorityFindsTheOneThatStayed) {
  StartDurable();
  Move({0, 1});
  ExpectRecorded();
}

TEST_F(Moved, AllFindEachOther) {
  StartDurable();
  Move({0, 1, 2});
  ExpectRecorded();
  Move({0, 1, 2});
  ExpectRecorded();
}

// Each list was brought up to date for its own member alone: the log knows the rest.
TEST_F(Moved, OldListsDoNotHideWhatTheLogKnows) {
  StartDurable();
  Move({0, 1, 2});
  ExpectRecorded();
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  GiveOwnLists(/*strict_restart=*/false);
  cluster_->StartAll();
  ExpectRecorded();
}

// Neither of the two that moved votes before it has heard the other. Only the third knows both.
TEST_F(Moved, ACommonAcquaintanceIntroducesTwo) {
  StartDurable();
  for (int i = 0; i < 3; ++i) cluster_->Kill(i);
  GiveOwnLists(/*strict_restart=*/true);
  cluster_->Start(2);
  Move({0, 1});
  ExpectRecorded();
}

TEST_F(Moved, WithoutADiskItTakesItsPlaceFromTheNewAddress) {
  Start({});
  Move({Other(*cluster_, cluster_->Leader())});
  ExpectRecorded();
}

// The others tell it, as its list does not, where the leader is.
TEST_F(Moved, WithoutADiskItFindsALeaderThatHadMovedBefore) {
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

TEST_F(Moved, OneIsAddedUnderAnotherAddressThanItsOwnListGives) {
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

TEST(AddressBook, PrefersNewsToTheListAndTheListToTheOldLog) {
  AddressBook book(std::vector<Peer>{{"a", "new:1"}});
  book.Logged("a", "old:1");
  EXPECT_EQ(book.Of("a"), (Peer{"a", "new:1", {"old:1"}}));
  book.Logged("a", "old:1");
  EXPECT_EQ(book.Of("a").address, "new:1");
  book.Logged("a", "newer:1");
  EXPECT_EQ(book.Of("a"), (Peer{"a", "newer:1", {"new:1", "old:1"}}));
  EXPECT_TRUE(book.Told("a", "old:1"));
  EXPECT_FALSE(book.Told("a", "old:1"));
  EXPECT_EQ(book.Of("a"), (Peer{"a", "old:1", {"newer:1", "new:1"}}));
  EXPECT_EQ(book.Of("b").address, "");
}

TEST(MayMove, NotToAnAddressThatMeansAnotherMachineElsewhere) {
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
