// Late messages from incarnations that no longer run.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tests/member/cluster.h"
#include "tests/support/sanitized.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

// A lost incarnation's messages may arrive late, even at members that never heard of the loss.
TEST(Node, LateMessagesOfALostIncarnationDoNotKeepItAMember) {
  constexpr std::uint64_t kSeeds = testing::kSanitized ? 3 : 20;
  for (const bool known : {true, false}) {
    int came_back = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
      SCOPED_TRACE(seed);
      World world(seed);
      Cluster cluster(world);
      cluster.StartAll();
      ASSERT_TRUE(cluster.AwaitConverged());
      testing::LinkOptions link;
      link.duplication = 1;
      link.duplicate_delay = absl::Seconds(60);
      world.network().SetDefaults(link);
      const int twice = Other(cluster, cluster.Leader());
      std::vector<int> restarts = {twice, twice};
      for (int i = 0; !known && i < 3; ++i) restarts.push_back(i);
      for (const int i : restarts) {
        cluster.Restart(i);
        ASSERT_TRUE(world.RunUntil(
            [&] {
              const int leader = cluster.Leader();
              return leader >= 0 && leader != i && IsHealthyVoter(cluster, leader, i);
            },
            absl::Seconds(30)));
      }
      link.duplication = 0;
      world.network().SetDefaults(link);
      world.RunFor(absl::Minutes(2));
      ASSERT_TRUE(cluster.AwaitConverged());
      const ClusterStatus status = cluster.Status(cluster.Leader());
      EXPECT_EQ(status.members.size(), 3u);
      EXPECT_TRUE(status.may_stop_one) << status.message;
      for (int i = 0; i < 3; ++i) came_back += cluster.Logged(i, "is lost and is removed") ? 1 : 0;
    }
    if (known) {
      EXPECT_EQ(came_back, 0);
    } else if (!testing::kSanitized) {
      EXPECT_GT(came_back, 0) << "no seed brought a lost incarnation back";
    }
  }
}

// Imitates a late Hello from an earlier incarnation of a member.
class OldIncarnation final : public TransportSink {
 public:
  OldIncarnation(World& world, const MemberId& id)
      : transport_(world.AddNode("ghost").NewTransport()) {
    EXPECT_OK(transport_->Start({.id = id, .address = "ghost:1"}, this));
    id_ = id;
  }
  void SayHello(const Cluster& cluster, int to) {
    transport_->SetPeers({{{cluster.name(to), cluster.address(to)}}});
    transport_->Send({.cluster = cluster.Status(to).cluster,
                      .from = id_,
                      .to = {cluster.name(to), 0},
                      .body = Handshake(Hello{
                          .in = true, .has_log = true, .machine_version = kNewestMachineVersion})});
  }
  void OnPeer(Envelope) override {}
  void OnClientRequests(ConnectionId, std::vector<ClientRequest>) override {}
  void OnClientClosed(ConnectionId) override {}

 private:
  std::unique_ptr<Transport> transport_;
  MemberId id_;
};

// A late message brings an earlier incarnation back as a learner. Then the current incarnation of
// that member, the only one that can report it lost, becomes the leader.
TEST(Node, LeaderRemovesAnEarlierIncarnationOfItself) {
  int led_with_it = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    World world(seed);
    Cluster cluster(world, {.size = 2,
                            .durable = true,
                            .disk_latency_max = absl::Milliseconds(8),
                            .machine_versions = kUnrecordedMedia});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitConverged());
    const int first = cluster.Leader();
    const int second = 1 - first;
    const MemberId earlier = cluster.node(second).id();
    cluster.Kill(second);
    cluster.machine(second).disk().Wipe();
    cluster.Start(second);
    ASSERT_TRUE(
        world.RunUntil([&] { return IsHealthyVoter(cluster, first, second); }, absl::Seconds(30)));
    cluster.Restart(first);  // so that it forgets the loss
    ASSERT_TRUE(cluster.AwaitConverged());
    const auto transfer_to = [&](int i) {
      auto port = Caller::Port(cluster, cluster.Leader());
      port->Change(MemberAction::kTransfer, cluster.name(i));
      return world.RunUntil([&] { return cluster.Leader() == i; }, absl::Seconds(10));
    };
    ASSERT_TRUE(transfer_to(first));
    ASSERT_TRUE(cluster.AwaitConverged());
    OldIncarnation old_incarnation(world, earlier);
    old_incarnation.SayHello(cluster, first);
    world.RunFor(world.RandomDuration(absl::Milliseconds(1), absl::Milliseconds(60)));
    ASSERT_TRUE(transfer_to(second));
    const auto is_member = [&] {
      const std::vector<MemberStatus> members = cluster.Status(second).members;
      return std::any_of(members.begin(), members.end(),
                         [&](const MemberStatus& member) { return member.id == earlier; });
    };
    led_with_it += is_member() ? 1 : 0;
    EXPECT_TRUE(world.RunUntil([&] { return !is_member(); }, absl::Seconds(10)));
  }
  EXPECT_GT(led_with_it, 0)
      << "no seed let the member lead while its earlier incarnation was a learner";
}

}  // namespace
}  // namespace tenure::member
