// Members with the default options, on links with long round trips.
#include <gtest/gtest.h>

#include <memory>
#include <tuple>

#include "member/bootstrap/genesis.h"
#include "member/lead_board.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using testing::LinkOptions;
using testing::World;

// Parameters: the round trip in milliseconds, and whether members keep their data on disk.
class SlowLinks : public ::testing::TestWithParam<std::tuple<int, bool>> {
 protected:
  SlowLinks() {
    const absl::Duration way = absl::Milliseconds(std::get<0>(GetParam())) / 2;
    LinkOptions links;
    links.latency_min = way * 0.95;
    links.latency_max = way * 1.05;
    world_.network().SetDefaults(links);
    cluster_.StartAll();
  }

  absl::Duration Trip() const { return absl::Milliseconds(std::get<0>(GetParam())); }
  Term TermNow() const { return cluster_.Status(cluster_.Leader()).term; }

  World world_{17};
  Cluster cluster_{world_,
                   {.durable = std::get<1>(GetParam()), .disk_latency_max = absl::Milliseconds(5)}};
};

TEST_P(SlowLinks, LeaderIsElectedGrantsLocksAndKeepsItsRaftTerm) {
  ASSERT_TRUE(cluster_.AwaitConverged(absl::Seconds(10)));
  const Term term = TermNow();
  EXPECT_LE(term - FirstTerm(cluster_.Status(cluster_.Leader()).revision), 5u);
  auto port = Caller::Port(cluster_, cluster_.Leader());
  Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  const absl::Duration asked = world_.now();
  const Reply reply = port->AwaitReply(port->Write(session.Acquire("x", absl::ZeroDuration())));
  EXPECT_NE(std::get_if<LockGranted>(&reply.result), nullptr);
  EXPECT_LE(world_.now() - asked, 1.2 * Trip() + absl::Milliseconds(10));
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(TermNow(), term) << "the term changed without any fault";
}

// The bound on the time to detect a dead leader and elect another grows with the round trip.
TEST_P(SlowLinks, DeadLeaderIsReplacedInBoundedTime) {
  ASSERT_TRUE(cluster_.AwaitConverged(absl::Seconds(10)));
  for (int round = 0; round < 5; ++round) {
    world_.RunFor(absl::Seconds(5));
    const int old = cluster_.Leader();
    cluster_.machine(old).Pause();
    EXPECT_TRUE(world_.RunUntil([&] { return cluster_.Leader() >= 0 && cluster_.Leader() != old; },
                                absl::Seconds(2) + 50 * Trip()));
    cluster_.machine(old).Resume();
    ASSERT_TRUE(cluster_.AwaitConverged());
  }
}

// Cluster time runs at full speed on slow links too.
TEST_P(SlowLinks, DeadHoldersSessionEndsOnTime) {
  ASSERT_TRUE(cluster_.AwaitConverged(absl::Seconds(10)));
  auto port = Caller::Port(cluster_, cluster_.Leader());
  OpenSessionOn(*port, absl::Seconds(5), 1);
  const absl::Duration opened = world_.now();
  const int leader = cluster_.Leader();
  ASSERT_TRUE(
      world_.RunUntil([&] { return cluster_.Status(leader).sessions == 0; }, absl::Seconds(20)));
  EXPECT_LE(world_.now() - opened, absl::Seconds(5.1) + Trip() + absl::Milliseconds(200));
}

// Member::leadership() relies on this lease.
TEST_P(SlowLinks, LeaderHoldsItsLeaseWithoutGaps) {
  ASSERT_TRUE(cluster_.AwaitConverged(absl::Seconds(10)));
  const int leader = cluster_.Leader();
  cluster_.node(leader).WatchLead();
  const std::shared_ptr<LeadBoard>& lead = cluster_.node(leader).lead();
  world_.RunFor(absl::Seconds(2));
  for (int i = 0; i < 1000; ++i) {
    world_.RunFor(absl::Milliseconds(7));
    ASSERT_NE(lead->Leads(), 0u) << i;
  }
}

INSTANTIATE_TEST_SUITE_P(RoundTrips, SlowLinks,
                         ::testing::Combine(::testing::Values(1, 50, 100, 150, 200, 300, 400),
                                            ::testing::Bool()));

}  // namespace
}  // namespace tenure::member
