// What members tell clients about their cluster, and how real clients use it.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "backends/remote/remote_backend.h"
#include "machine/codec.h"
#include "tenure/coordinator.h"
#include "tenure/mutex.h"
#include "testing/virtual_link.h"
#include "tests/member/cluster.h"
#include "tests/support/status.h"

namespace tenure::member {
namespace {

class GreeterTest : public ::testing::Test {
 protected:
  ~GreeterTest() override {
    guard_.reset();
    coordinator_ = Coordinator();
    world_.RunFor(absl::Seconds(1));
  }
  // Acquires the lock through a client that is given only the address of n1.
  void Lock() {
    if (!std::exchange(opened_, true)) {
      coordinator_ = Coordinator(backends::NewRemoteBackend(
          std::shared_ptr<Loop>(std::shared_ptr<void>(), &client_.loop()),
          testing::VirtualLinks(world_, client_),
          {.endpoints = {cluster_.address(0)}, .linger = absl::ZeroDuration()}));
    }
    guard_.reset();
    coordinator_.mutex("x").Lock({},
                                 [this](absl::StatusOr<LockGuard> g) { guard_ = std::move(g); });
    ASSERT_TRUE(world_.RunUntil([&] { return guard_.has_value(); }, absl::Seconds(9)));
    ASSERT_OK(*guard_);
  }
  // Retries, because a leader that is to be removed hands over instead of answering.
  void Change(MemberAction action, int member) {
    ClientReply reply{.refusal = Refusal::kNotLeader};
    for (int asked = 0; asked < 5 && reply.refusal != Refusal::kNone; ++asked) {
      ASSERT_TRUE(cluster_.AwaitLeader());
      const auto port = Caller::Port(cluster_, cluster_.Leader());
      reply =
          port->Await(port->Change(action, cluster_.name(member),
                                   action == MemberAction::kAdd ? cluster_.address(member) : ""));
      world_.RunFor(absl::Seconds(2));
    }
    ASSERT_EQ(reply.refusal, Refusal::kNone) << reply.message;
    const absl::StatusOr<Reply> answer = machine::DecodeReply(reply.reply);
    ASSERT_OK(answer);
    ASSERT_EQ(answer->code, ReplyCode::kOk) << answer->message;
  }

  testing::World world_{23};
  Cluster cluster_{world_};
  testing::VirtualNode& client_ = world_.AddNode("client");
  bool opened_ = false;
  Coordinator coordinator_;
  std::optional<absl::StatusOr<LockGuard>> guard_;
};

TEST_F(GreeterTest, RepeatedGreetingOmitsAnUnchangedMemberListAndChangesArePushed) {
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitConverged());
  const int leader = cluster_.Leader();
  const auto caller = Caller::Connect(cluster_, client_, leader);
  const ClientReply first = caller->Await(caller->Send({.kind = RequestKind::kGreet}));
  ASSERT_NE(first.view, nullptr);
  EXPECT_TRUE(first.view->leads());
  EXPECT_EQ(first.view->cluster, cluster_.Status(leader).cluster);
  EXPECT_EQ(first.view->members.size(), 3u);

  const std::uint64_t ping = caller->Send({.kind = RequestKind::kGreet});
  const ClientReply second = caller->Await(ping);
  EXPECT_EQ(second.id, ping);
  EXPECT_EQ(second.view, nullptr);

  Change(MemberAction::kRemove, Other(cluster_, leader));
  ASSERT_NE(caller->replies[ping].view, nullptr);
  EXPECT_EQ(caller->replies[ping].view->members.size(), 2u);
}

TEST_F(GreeterTest, FloodOfGreetingsIsRefusedUntilTheNextSecond) {
  cluster_.Start(0);
  const auto caller = Caller::Connect(cluster_, client_, 0);
  std::uint64_t last = 0;
  for (int i = 0; i < 100; ++i) last = caller->Send({.kind = RequestKind::kGreet});
  EXPECT_EQ(caller->Await(last).refusal, Refusal::kOverloaded);
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(caller->Await(caller->Send({.kind = RequestKind::kGreet})).refusal, Refusal::kNone);
}

TEST_F(GreeterTest, CommandIsRefusedIfTheMembersClusterChangedSinceTheGreeting) {
  cluster_.Start(0);
  const auto caller = Caller::Connect(cluster_, client_, 0);
  const ClientReply free = caller->Await(caller->Send({.kind = RequestKind::kGreet}));
  ASSERT_NE(free.view, nullptr);
  EXPECT_TRUE(free.view->cluster.empty());
  cluster_.Start(1);
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.AwaitConverged());
  const ClientReply refused = caller->Await(caller->Read(GetLock{"x"}));
  EXPECT_EQ(refused.refusal, Refusal::kNotLeader);
  EXPECT_EQ(refused.message, "its cluster has changed");
}

TEST_F(GreeterTest, HolderKeepsItsLockWhenAllMembersAreReplacedAndTheNewLeaderDies) {
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitConverged());
  Lock();
  for (int old = 0; old < 3; ++old) {
    const int added = cluster_.AddMachine();
    cluster_.Start(added);
    Change(MemberAction::kAdd, added);
  }
  for (int old = 0; old < 3; ++old) {
    Change(MemberAction::kRemove, old);
    cluster_.Kill(old);
  }
  ASSERT_TRUE(cluster_.AwaitLeader());
  ASSERT_EQ(VotersOf(cluster_, cluster_.Leader()).size(), 3u);
  cluster_.Kill(cluster_.Leader());
  world_.RunFor(absl::Seconds(30));
  EXPECT_TRUE((*guard_)->Valid());
}

TEST_F(GreeterTest, ClientLosesItsLockAndLocksAgainInANewClusterAtTheSameAddresses) {
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitConverged());
  Lock();
  for (int i = 0; i < 3; ++i) cluster_.Kill(i);
  cluster_.StartAll();
  ASSERT_TRUE(world_.RunUntil([&] { return !(*guard_)->Valid(); }, absl::Seconds(5)))
      << "the new cluster should report the session as ended";
  Lock();
}

}  // namespace
}  // namespace tenure::member
