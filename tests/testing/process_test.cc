// Programs in a simulated world: members, coordinators and threads, as tests of a service use them.
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/testing/world.h"
#include "tests/support/status.h"

namespace tenure::for_testing {
namespace {

// Three members, each on a machine of its own.
class Members {
 public:
  explicit Members(World& world) {
    for (const char* name : {"n1", "n2", "n3"}) {
      nodes.push_back(&world.AddNode(name));
      absl::StatusOr<std::unique_ptr<tenure::Member>> member =
          nodes.back()->StartMember({.id = name, .cluster = kList, .assert_new = true});
      EXPECT_OK(member);
      members.push_back(*std::move(member));
    }
  }
  std::size_t Leader() const {
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (members[i] != nullptr && members[i]->leadership().IsLeader()) return i;
    }
    return members.size();
  }

  static constexpr char kList[] = "n1=n1:1,n2=n2:1,n3=n3:1";
  static constexpr char kUri[] = "tenure://n1:1,n2:1,n3:1";
  std::vector<VirtualNode*> nodes;
  std::vector<std::unique_ptr<tenure::Member>> members;
};

TEST(SimulatedProcessTest, MemberStartedOnVirtualTransportAndStorageGrantsALock) {
  World world(1);
  VirtualNode& node = world.AddNode("n1");
  absl::StatusOr<std::unique_ptr<tenure::Member>> member =
      tenure::Member::Start({.id = "n1", .cluster = "n1=n1:1", .assert_new = true},
                            node.NewTransport(), node.NewStorage());
  ASSERT_OK(member);
  Coordinator coordinator = (*member)->coordinator();
  const absl::StatusOr<LockGuard> guard = coordinator.mutex("a").Lock();
  ASSERT_OK(guard);
  EXPECT_TRUE(guard->Valid());
  EXPECT_OK((*member)->HandOver());
}

// The client asks 20 times for a transfer of Raft leadership, and keeps acquiring a lock meanwhile.
// Each request must leave another member as the leader, even if the client had to resend it.
TEST(SimulatedProcessTest, ClientKeepsGettingLocksDuringRepeatedRaftLeadershipTransfers) {
  World world(3);
  Members cluster(world);
  VirtualNode& node = world.AddNode("a");
  absl::StatusOr<Coordinator> coordinator = node.Open(Members::kUri);
  ASSERT_OK(coordinator);
  int cycles = 0;
  bool over = false;
  node.Run([&] {
    while (!over) {
      const absl::StatusOr<LockGuard> guard = coordinator->mutex("a").Lock();
      EXPECT_OK(guard);
      if (!guard.ok()) return;
      ++cycles;
    }
  });
  ASSERT_TRUE(world.RunUntil([&] { return cycles > 0; }, absl::Seconds(10)));
  for (int i = 0; i < 20; ++i) {
    // Waits until the other members may campaign.
    world.RunFor(absl::Milliseconds(500));
    const std::size_t before = cluster.Leader();
    const absl::StatusOr<ClusterStatus> status = coordinator->TransferLeadership();
    ASSERT_OK(status);
    const int then = cycles;
    ASSERT_TRUE(world.RunUntil([&] { return cycles > then; }, absl::Seconds(1)));
    EXPECT_NE(cluster.Leader(), before);
  }
  over = true;
  world.RunFor(absl::Seconds(1));
}

TEST(SimulatedProcessTest, HeldLockStaysValidAndInspectSucceedsAfterRaftLeaderCrash) {
  World world(2);
  Members cluster(world);
  absl::StatusOr<Coordinator> coordinator = world.AddNode("a").Open(Members::kUri);
  ASSERT_OK(coordinator);
  const absl::StatusOr<LockGuard> guard = coordinator->mutex("a").Lock();
  ASSERT_OK(guard);

  cluster.members[0]->leadership();  // the first call starts the tracking of leadership
  for (const auto& member : cluster.members) member->leadership();
  ASSERT_TRUE(world.RunUntil([&] { return cluster.Leader() < 3; }, absl::Seconds(5)));
  const std::size_t leader = cluster.Leader();
  cluster.nodes[leader]->Kill();
  cluster.members[leader] = nullptr;
  const absl::StatusOr<LockDescription> seen = coordinator->mutex("a").Inspect();
  ASSERT_OK(seen);
  EXPECT_EQ(seen->holder.label, "a");
  EXPECT_TRUE(guard->Valid());
}

// Campaigns, and records when the process starts and stops leading.
void Lead(VirtualNode& node, std::vector<std::string>* events, const std::stop_token& stop) {
  absl::StatusOr<Coordinator> coordinator = node.Open(Members::kUri);
  const absl::Status status =
      coordinator->election("e").Run({.cancel = stop}, [&](Leadership& leadership) {
        events->push_back(absl::StrCat(node.name(), " leads"));
        while (leadership.Valid() && !stop.stop_requested()) node.SleepFor(absl::Seconds(1));
        events->push_back(absl::StrCat(node.name(), " ends"));
      });
  events->push_back(absl::StrCat(node.name(), ": ", status.ToString()));
}

TEST(SimulatedProcessTest, OtherProcessInElectionRunBecomesLeaderWhenLeaderIsPausedOrKilled) {
  World world(3);
  const Members cluster(world);
  VirtualNode& a = world.AddNode("a");
  VirtualNode& b = world.AddNode("b");
  std::vector<std::string> events;
  std::stop_source stop;
  a.Run([&] { Lead(a, &events, stop.get_token()); });
  ASSERT_TRUE(world.RunUntil([&] { return events.size() == 1; }, absl::Seconds(10)));
  b.Run([&] { Lead(b, &events, stop.get_token()); });
  world.RunFor(absl::Minutes(1));
  EXPECT_THAT(events, ::testing::ElementsAre("a leads"));

  a.Pause();
  ASSERT_TRUE(world.RunUntil([&] { return events.size() == 2; }, absl::Minutes(1)));
  a.Resume();
  world.RunFor(absl::Minutes(1));
  EXPECT_THAT(events, ::testing::ElementsAre("a leads", "b leads", "a ends"));

  b.Kill();  // its thread stops here and records nothing more
  ASSERT_TRUE(world.RunUntil([&] { return events.size() == 4; }, absl::Minutes(1)));
  stop.request_stop();
  ASSERT_TRUE(world.RunUntil([&] { return events.size() == 6; }, absl::Minutes(1)));
  EXPECT_THAT(events,
              ::testing::ElementsAre("a leads", "b leads", "a ends", "a leads", "a ends", "a: OK"));
}

TEST(SimulatedProcessTest, CallsOfKilledProcessFailWithCancelledAndItsLockIsFreedAtLeaseExpiry) {
  World world(4);
  const Members cluster(world);
  VirtualNode& a = world.AddNode("a");
  VirtualNode& b = world.AddNode("b");
  absl::StatusOr<Coordinator> of_a = a.Open(Members::kUri);
  absl::StatusOr<Coordinator> of_b = b.Open(Members::kUri);
  absl::StatusOr<LockGuard> held = of_a->mutex("a").Lock();
  ASSERT_OK(held);
  // Process a is killed while it waits. Then its coordinator is destroyed, as a service would do.
  absl::StatusOr<LockGuard> other = of_b->mutex("b").Lock();
  ASSERT_OK(other);
  world.After(absl::Seconds(3), [&] { a.Kill(); });
  EXPECT_EQ(of_a->mutex("b").Lock().status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(of_a->mutex("c").Lock().status().code(), absl::StatusCode::kCancelled);
  EXPECT_EQ(held->Unlock().code(), absl::StatusCode::kCancelled);
  of_a = absl::CancelledError("gone");
  // Process b gets a's lock when a's lease has expired.
  const absl::Duration killed = world.now();
  EXPECT_OK(of_b->mutex("a").Lock());
  EXPECT_GT(world.now() - killed, absl::Seconds(5));
}

TEST(SimulatedProcessTest, ChangeWithoutAnswerKeepsNothingOfAKilledProcess) {
  for (const bool killed_first : {false, true}) {
    for (const bool is_release : {false, true}) {
      SCOPED_TRACE(absl::StrCat("killed first: ", killed_first, ", release: ", is_release));
      World world(4);
      const Members cluster(world);
      VirtualNode& node = world.AddNode("a");
      std::weak_ptr<int> of_callback;
      {
        absl::StatusOr<Coordinator> coordinator = node.Open(Members::kUri);
        absl::StatusOr<LockGuard> held = coordinator->mutex("a").Lock();
        absl::StatusOr<Begun> begun = coordinator->idempotency("s").Begin("key", "");
        ASSERT_OK(held);
        ASSERT_OK(begun);
        auto owned = std::make_shared<int>();
        of_callback = owned;
        const auto done = [owned = std::move(owned)](const absl::Status& /*any*/) {};
        if (killed_first) node.Kill();
        if (is_release) {
          held->Unlock(absl::Seconds(5), done);
        } else {
          begun->attempt.Complete("outcome", absl::Seconds(5), done);
        }
        node.Kill();
      }
      EXPECT_TRUE(of_callback.expired());
    }
  }
}

TEST(SimulatedProcessTest, DestroyingGuardAndCoordinatorFreesTheLockAtOnce) {
  World world(5);
  const Members cluster(world);
  absl::StatusOr<Coordinator> of_b = world.AddNode("b").Open(Members::kUri);
  {
    absl::StatusOr<Coordinator> of_a = world.AddNode("a").Open(Members::kUri);
    const absl::StatusOr<LockGuard> held = of_a->mutex("a").Lock();
    ASSERT_OK(held);
    EXPECT_EQ(of_b->mutex("a").TryLock().status().code(), absl::StatusCode::kAborted);
  }
  const absl::Duration ended = world.now();
  EXPECT_OK(of_b->mutex("a").Lock());
  EXPECT_LT(world.now() - ended, absl::Milliseconds(100));
}

// A service calls Member::Shutdown on SIGTERM. If the other members do not answer, Shutdown must
// still return within its limit, with an error.
TEST(SimulatedProcessTest, MemberShutdownCancelsWaitsThenReleasesLocksWithinItsLimit) {
  for (const bool others_answer : {true, false}) {
    SCOPED_TRACE(others_answer);
    World world(6);
    Members cluster(world);
    VirtualNode& service = *cluster.nodes[0];
    Coordinator own = cluster.members[0]->coordinator();
    absl::StatusOr<Coordinator> other = world.AddNode("b").Open(Members::kUri);
    const absl::StatusOr<LockGuard> busy = other->mutex("busy").Lock();
    const absl::StatusOr<LockGuard> held = own.mutex("held").Lock();
    ASSERT_OK(busy);
    ASSERT_OK(held);
    absl::Status waited;
    service.Run([&] { waited = own.mutex("busy").Lock().status(); });
    world.RunFor(absl::Seconds(1));
    ASSERT_OK(waited) << "Lock returned instead of waiting: " << waited;

    absl::Duration finished;
    const absl::Status status = cluster.members[0]->Shutdown(std::chrono::seconds(10), [&] {
      service.SleepFor(absl::Seconds(1));
      EXPECT_EQ(waited.code(), absl::StatusCode::kCancelled);
      EXPECT_TRUE(held->Valid()) << "the lock must stay held while `finish` runs";
      if (!others_answer) {
        for (const std::size_t i : {1, 2}) cluster.nodes[i]->Pause();
      }
      finished = world.now();
    });
    EXPECT_EQ(status.ok(), others_answer) << status;
    EXPECT_LE(world.now() - finished, absl::Seconds(10));
    EXPECT_FALSE(held->Valid());
    if (!others_answer) continue;
    EXPECT_OK(other->mutex("held").Lock());
    EXPECT_LT(world.now() - finished, absl::Seconds(2))
        << "the lock was freed only by lease expiry";
  }
}

TEST(SimulatedProcessTest, HourLongLockWaitOnMemoryCoordinatorTimesOutInVirtualTime) {
  World world(6);
  VirtualNode& node = world.AddNode("a");
  absl::StatusOr<Coordinator> one = node.Open("memory:");
  ASSERT_OK(one);
  Coordinator two(one->backend());
  const absl::StatusOr<LockGuard> guard = one->mutex("a").Lock();
  ASSERT_OK(guard);
  const absl::StatusOr<LockGuard> late = two.mutex("a").Lock({.wait = absl::Hours(1)});
  EXPECT_EQ(late.status().code(), absl::StatusCode::kAborted) << late.status();
  EXPECT_GE(world.now(), absl::Hours(1));
  EXPECT_EQ(node.Open("tenure://").status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(node.Open("n1:1").status().code(), absl::StatusCode::kInvalidArgument);
}

// Runs a cluster and a client with all random choices drawn from `seed`.
std::pair<std::uint64_t, Revision> PlayMembers(std::uint64_t seed) {
  World world(seed);
  const Members cluster(world);
  VirtualNode& a = world.AddNode("a");
  Revision token = 0;
  a.Run([&] {
    absl::StatusOr<Coordinator> coordinator = a.Open(Members::kUri);
    for (int i = 0; i < 3; ++i) {
      token = coordinator->mutex("a").Lock()->token();
      a.SleepFor(absl::Seconds(1));
    }
  });
  world.RunFor(absl::Seconds(20));
  return {world.trace_hash(), token};
}

TEST(SimulatedProcessTest, SameSeedGivesSameTraceAndTokenAndOtherSeedDiffers) {
  const auto run = PlayMembers(7);
  EXPECT_GT(run.second, 0u);
  EXPECT_EQ(PlayMembers(7), run);
  EXPECT_NE(PlayMembers(8).first, run.first);
}

}  // namespace
}  // namespace tenure::for_testing
