// Clients that can reach only followers.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/remote/remote_backend.h"
#include "machine/codec.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

using testing::World;

class ClientCutOffFromLeader : public ::testing::Test {
 protected:
  ClientCutOffFromLeader() {
    cluster_.StartAll();
    EXPECT_TRUE(cluster_.AwaitConverged());
    Coordinate(client_, &coordinator_);
  }
  ~ClientCutOffFromLeader() override {
    guard_.reset();
    session_ = tenure::Session();
    coordinator_ = Coordinator();
    world_.RunFor(absl::Seconds(1));
  }
  void Coordinate(testing::VirtualNode& machine, Coordinator* coordinator) {
    std::vector<std::string> endpoints;
    for (int i = 0; i < cluster_.size(); ++i) endpoints.push_back(cluster_.address(i));
    *coordinator = Coordinator(backends::NewRemoteBackend(
        std::shared_ptr<Loop>(std::shared_ptr<void>(), &machine.loop()),
        testing::VirtualLinks(world_, machine),
        {.endpoints = std::move(endpoints), .linger = absl::ZeroDuration()}));
  }
  // Connects or cuts the client and member `i`, in both directions.
  void SetLinks(int i, bool up) { world_.network().SetLinks("client", cluster_.address(i), up); }
  void Lock(absl::Duration ttl = absl::Seconds(10)) {
    std::optional<absl::StatusOr<tenure::Session>> opened;
    coordinator_.OpenSession({.ttl = ttl},
                             [&](absl::StatusOr<tenure::Session> s) { opened = std::move(s); });
    ASSERT_TRUE(world_.RunUntil([&] { return opened.has_value(); }, absl::Seconds(9)));
    ASSERT_OK(*opened);
    session_ = **std::move(opened);
    session_.mutex("x").Lock({}, [this](absl::StatusOr<LockGuard> g) { guard_ = std::move(g); });
    ASSERT_TRUE(world_.RunUntil([&] { return guard_.has_value(); }, absl::Seconds(9)));
    ASSERT_OK(*guard_);
  }

  World world_{19};
  int forwarded_ = 0;  // counts the ForwardedRequests messages that followers send
  Cluster cluster_{
      world_, [this] {
        ClusterOptions options;
        options.on_send = [this](int, const Envelope& envelope) {
          const auto* forward = std::get_if<Forward>(&envelope.body);
          if (forward != nullptr && std::holds_alternative<ForwardedRequests>(*forward))
            ++forwarded_;
        };
        return options;
      }()};
  testing::VirtualNode& client_ = world_.AddNode("client");
  Coordinator coordinator_;
  tenure::Session session_;
  std::optional<absl::StatusOr<LockGuard>> guard_;
};

TEST_F(ClientCutOffFromLeader, KeepsItsLockAndAcquiresAnotherThroughAFollower) {
  Lock();
  const int leader = cluster_.Leader();
  SetLinks(leader, false);
  world_.RunFor(absl::Seconds(60));
  ASSERT_EQ(cluster_.Leader(), leader);
  EXPECT_TRUE((*guard_)->Valid()) << "its lease could not be renewed";
  std::optional<absl::StatusOr<LockGuard>> other;
  session_.mutex("y").Lock({}, [&](absl::StatusOr<LockGuard> g) { other = std::move(g); });
  ASSERT_TRUE(world_.RunUntil([&] { return other.has_value(); }, absl::Seconds(5)));
  EXPECT_OK(*other);
}

// The renewal must come before the lease's last quarter, because `tenure lock` stops its COMMAND
// then.
TEST_F(ClientCutOffFromLeader, RenewsAShortLeaseThroughAFollowerBeforeItsLastQuarter) {
  Lock(absl::Seconds(5));
  SetLinks(cluster_.Leader(), false);
  EXPECT_FALSE(world_.RunUntil([&] { return session_.remaining() < absl::Milliseconds(1250); },
                               absl::Seconds(20)));
}

TEST_F(ClientCutOffFromLeader, ReturnsToTheLeaderOnceItIsReachable) {
  Lock();
  EXPECT_EQ(forwarded_, 0) << "the client should talk to the leader directly";
  const int leader = cluster_.Leader();
  SetLinks(leader, false);
  world_.RunFor(absl::Seconds(30));
  EXPECT_GT(forwarded_, 0);
  SetLinks(leader, true);
  world_.RunFor(absl::Seconds(20));
  const int before = forwarded_;
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(forwarded_, before);
  EXPECT_TRUE((*guard_)->Valid());
}

// Only a member's own process may announce that the member is about to stop.
TEST_F(ClientCutOffFromLeader, LeaveRequestOnBehalfOfTheFollowerIsRejected) {
  const int follower = Other(cluster_, cluster_.Leader());
  auto caller = Caller::Connect(cluster_, client_, follower);
  Command leave;
  leave.operation = ChangeMembers{MemberAction::kLeave, cluster_.name(follower), ""};
  ASSERT_TRUE(world_.RunUntil([&] { return caller->connected; }, absl::Seconds(1)));
  const std::uint64_t asked = caller->Send(
      {.kind = RequestKind::kRead, .command = machine::EncodeCommand(leave), .forward = true});
  EXPECT_EQ(caller->AwaitReply(asked).code, ReplyCode::kInvalid);
  EXPECT_GT(forwarded_, 0);
  EXPECT_EQ(VotersOf(cluster_, cluster_.Leader()).size(), 3u);
}

// The members restart one after another, so the forwarding follower and the leader both die once.
TEST_F(ClientCutOffFromLeader, KeepsItsLockThroughARestartOfEachMember) {
  Lock();
  const int leader = cluster_.Leader();
  SetLinks(leader, false);
  for (int i = 0; i < cluster_.size(); ++i) {
    world_.RunFor(absl::Seconds(20));
    cluster_.Restart(i);
    ASSERT_TRUE(cluster_.AwaitConverged());
  }
  world_.RunFor(absl::Seconds(20));
  EXPECT_TRUE((*guard_)->Valid()) << "its lease could not be renewed";
}

}  // namespace
}  // namespace tenure::member
