// Members with the default options, on disks whose sync takes longer than an election timeout.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/remote/remote_backend.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

// Parameters: the number of members, and the duration of a sync in milliseconds.
class SlowDisks : public ::testing::TestWithParam<std::tuple<int, int>> {
 protected:
  SlowDisks() {
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.AwaitConverged());
    std::vector<std::string> endpoints;
    for (int i = 0; i < cluster_.size(); ++i) endpoints.push_back(cluster_.address(i));
    testing::VirtualNode& machine = world_.AddNode("client");
    coordinator_ = Coordinator(backends::NewRemoteBackend(
        std::shared_ptr<Loop>(std::shared_ptr<void>(), &machine.loop()),
        testing::VirtualLinks(world_, machine),
        {.endpoints = std::move(endpoints), .linger = absl::ZeroDuration()}));
  }
  ~SlowDisks() override {
    coordinator_ = Coordinator();
    world_.RunFor(absl::Seconds(1));
  }

  static absl::Duration Sync() { return absl::Milliseconds(std::get<1>(GetParam())); }
  void SlowDown() {
    for (int i = 0; i < cluster_.size(); ++i)
      cluster_.machine(i).disk().SetLatency(0.9 * Sync(), 1.1 * Sync());
  }
  Term TermNow() const { return cluster_.Status(0).term; }
  // Returns an invalid session if opening fails.
  tenure::Session Open(absl::Duration ttl) {
    std::optional<absl::StatusOr<tenure::Session>> opened;
    coordinator_.OpenSession({.ttl = ttl},
                             [&](absl::StatusOr<tenure::Session> s) { opened = std::move(s); });
    EXPECT_TRUE(world_.RunUntil([&] { return opened.has_value(); }, absl::Minutes(1)));
    return opened.has_value() && opened->ok() ? **opened : tenure::Session();
  }

  // With five members and syncs of 4 s, about one seed in three needs a second election.
  testing::World world_{24};
  Cluster cluster_{world_, {.size = std::get<0>(GetParam()), .durable = true}};
  Coordinator coordinator_;
};

TEST_P(SlowDisks, LeaderKeepsItsRaftTermWhenSyncsExceedTheElectionTimeout) {
  auto port = Caller::Port(cluster_, cluster_.Leader());
  const Session session = OpenSessionOn(*port, absl::Seconds(30), 1);
  const Term term = TermNow();
  SlowDown();
  for (int attempt = 1; attempt <= 40; ++attempt) {
    port->Write(session.Renew(attempt));
    world_.RunFor(world_.RandomDuration(absl::ZeroDuration(), absl::Seconds(2)));
  }
  EXPECT_EQ(TermNow(), term);
}

TEST_P(SlowDisks, OneElectionSufficesAfterTheLeaderRestarts) {
  const Term term = TermNow();
  SlowDown();
  cluster_.Restart(cluster_.Leader());
  ASSERT_TRUE(
      world_.RunUntil([&] { return cluster_.Leader() >= 0; }, absl::Seconds(1.5) + 2.2 * Sync()));
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(TermNow(), term + 1);
}

TEST_P(SlowDisks, SessionsStayValidAndNewOnesOpen) {
  const tenure::Session brief = Open(absl::Seconds(10));
  const tenure::Session lasting = Open(absl::Seconds(30));
  SlowDown();
  world_.RunFor(absl::Seconds(70));
  EXPECT_TRUE(brief.Valid());
  EXPECT_TRUE(lasting.Valid());
  EXPECT_TRUE(Open(absl::Seconds(10)).Valid());
}

INSTANTIATE_TEST_SUITE_P(Syncs, SlowDisks,
                         ::testing::Combine(::testing::Values(1, 3, 5),
                                            ::testing::Values(1100, 4000)));

}  // namespace
}  // namespace tenure::member
