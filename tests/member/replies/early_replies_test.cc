// What a follower passes to the clients of its process (docs/internals/raft.md, The shortcut).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "machine/codec.h"
#include "machine/machine.h"
#include "protocol/shortcut.h"
#include "tests/member/cluster.h"

namespace tenure::member {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The test's session talks to the leader's port, and is listed in the shortcut of a follower.
class EarlyRepliesTest : public ::testing::Test, private NodeObserver {
 protected:
  static constexpr absl::Duration kOneWay = absl::Milliseconds(5);
  static constexpr absl::Duration kTtl = absl::Seconds(30);

  void Begin(ClusterOptions options = {}) {
    world_.network().SetDefaults({.latency_min = kOneWay, .latency_max = kOneWay});
    options.observer = this;
    cluster_.emplace(world_, std::move(options));
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->AwaitConverged());
    leader_ = cluster_->Leader();
    follower_ = Other(*cluster_, leader_);
    port_ = Caller::Port(*cluster_, leader_);
    session_ = OpenSessionOn(*port_, kTtl, 1);
    inbox_->deliver = [this](const Shortcut::Delivery& news) {
      for (const Shortcut::Answer& answer : news.answers) answered_.push_back(answer.sequence);
      for (const Shortcut::Events& batch : news.events)
        events_.insert(events_.end(), batch.events.begin(), batch.events.end());
    };
    shortcut_->Listen(session_.id, session_.key, /*after=*/0, inbox_);
    cluster_->node(follower_).SetShortcut(shortcut_);
    world_.RunFor(absl::Seconds(1));
  }
  // Returns when each member has applied the command.
  Reply Run(const Command& command) {
    Reply reply = port_->AwaitReply(port_->Write(command));
    world_.RunFor(absl::Milliseconds(300));
    return reply;
  }
  Command Try(const std::string& name) { return session_.Acquire(name, absl::ZeroDuration()); }
  // The session waits for `name`, and gets it by an event.
  void HandOver(const std::string& name) {
    Session holder = OpenSessionOn(*port_, kTtl, ++last_key_);
    Run(holder.Acquire(name, absl::ZeroDuration()));
    Run(session_.Acquire(name, absl::InfiniteDuration()));
    Run(holder.Close());
  }
  std::vector<std::string> GrantedByEvent() const {
    std::vector<std::string> names;
    for (const SessionEvent& event : events_) {
      const auto* const granted = std::get_if<LockGrantedEvent>(&event.body);
      names.push_back(granted == nullptr ? "another event" : granted->name);
    }
    return names;
  }

  testing::World world_{1};
  std::optional<Cluster> cluster_;
  int leader_ = -1;
  int follower_ = -1;
  std::unique_ptr<Caller> port_;
  Session session_;
  std::uint64_t last_key_ = 1;
  const std::shared_ptr<Shortcut> shortcut_ = std::make_shared<Shortcut>();
  const std::shared_ptr<Shortcut::Inbox> inbox_ = std::make_shared<Shortcut::Inbox>();
  std::vector<Sequence> answered_;
  std::vector<SessionEvent> events_;
  bool spoils_follower_ = false;  // at its next entry

 private:
  void OnStep(const ClusterId&, const raft::Core&, const raft::Output&) override {}
  void OnApplied(const ClusterId&, const raft::Entry& entry, absl::Span<const Command>,
                 const machine::Applied&, const machine::Machine& machine) override {
    if (!spoils_follower_ || !cluster_->machine(follower_).loop().OnLoop()) return;
    spoils_follower_ = false;
    const_cast<machine::Machine&>(machine).Apply(entry.stamp_ns,
                                                 {Session{.key = {9, 9}}.Open(absl::Seconds(1))});
  }
};

TEST_F(EarlyRepliesTest, FollowerAnswersBeforeTheLeaderKnowsOfTheCommit) {
  Begin();
  const std::uint64_t id = port_->Write(Try("x"));
  world_.RunFor(kOneWay * 3 / 2);
  EXPECT_THAT(answered_, ElementsAre(1));
  EXPECT_FALSE(port_->Has(id));
}

TEST_F(EarlyRepliesTest, ClusterOfTwoAnswersEarly) {
  Begin({.size = 2});
  Run(Try("x"));
  EXPECT_THAT(answered_, ElementsAre(1));
}

TEST_F(EarlyRepliesTest, ClusterOfFourLeavesAllToTheLeader) {
  Begin({.size = 4});
  EXPECT_EQ(Run(Try("x")).code, ReplyCode::kOk);
  EXPECT_THAT(answered_, IsEmpty());
}

TEST_F(EarlyRepliesTest, GrantThatOnlyARecoveredClusterHasCommittedReachesNobody) {
  Begin({.durable = true});
  cluster_->Kill(3 - leader_ - follower_);
  cluster_->Isolate(follower_, true);
  port_->Write(Try("x"));
  world_.RunFor(absl::Seconds(2));
  const ClusterId before = cluster_->Status(follower_).cluster;
  const ChangeMembers recover = {
      .action = MemberAction::kRecover,
      .name = cluster_->name(leader_),
      .lost = {cluster_->name(follower_), cluster_->name(3 - leader_ - follower_)}};
  const Reply recovered =
      port_->AwaitReply(port_->Send({.kind = RequestKind::kMember,
                                     .command = machine::EncodeCommand({.operation = recover})}),
                        absl::Seconds(30));
  ASSERT_EQ(recovered.code, ReplyCode::kOk) << recovered.message;
  cluster_->Isolate(follower_, false);
  world_.RunFor(absl::Seconds(10));
  ASSERT_NE(cluster_->Status(follower_).cluster, before);
  ASSERT_TRUE(cluster_->AwaitConverged());
  EXPECT_THAT(answered_, IsEmpty());
}

TEST_F(EarlyRepliesTest, RenewalsClosesAndTheSessionsEndAreLeftToTheLeader) {
  Begin();
  EXPECT_EQ(Run(session_.Renew(1)).code, ReplyCode::kOk);
  EXPECT_EQ(Run(session_.Close()).code, ReplyCode::kOk);
  EXPECT_THAT(answered_, IsEmpty());
  EXPECT_THAT(events_, IsEmpty());
}

TEST_F(EarlyRepliesTest, CommandWithAnotherKeyIsNotTheClients) {
  Begin();
  Command foreign = Try("x");
  foreign.key = {7, 7};
  EXPECT_EQ(Run(foreign).code, ReplyCode::kWrongKey);
  EXPECT_THAT(answered_, IsEmpty());
}

TEST_F(EarlyRepliesTest, ListenerWithAnotherKeyGetsNoEvents) {
  Begin();
  shortcut_->Listen(session_.id, {7, 7}, /*after=*/0, inbox_);
  HandOver("x");
  EXPECT_THAT(events_, IsEmpty());
}

TEST_F(EarlyRepliesTest, EventBringsAllEarlierOnesThatWereNotPassedOn) {
  Begin();
  HandOver("first");
  cluster_->node(follower_).SetShortcut(nullptr);
  HandOver("skipped");
  cluster_->node(follower_).SetShortcut(shortcut_);
  HandOver("third");
  EXPECT_THAT(GrantedByEvent(), ElementsAre("first", "skipped", "third"));
}

TEST_F(EarlyRepliesTest, MemberWhoseStateDiffersPassesNothingOn) {
  Begin();
  spoils_follower_ = true;
  Run(session_.Renew(1));
  world_.RunFor(absl::Seconds(5));
  ASSERT_THAT(cluster_->Status(follower_).message, ::testing::HasSubstr("does not lead"));
  EXPECT_EQ(Run(Try("x")).code, ReplyCode::kOk);
  EXPECT_THAT(answered_, IsEmpty());
}

TEST_F(EarlyRepliesTest, MemberThatDiffersFromTheLeaderPassesNothingOnWithoutAMajoritysVerdict) {
  Begin({.size = 2});
  spoils_follower_ = true;
  Run(session_.Renew(1));
  world_.RunFor(absl::Seconds(5));
  ASSERT_THAT(cluster_->Status(follower_).message, ::testing::HasSubstr("differs"));
  EXPECT_EQ(Run(Try("x")).code, ReplyCode::kOk);
  EXPECT_THAT(answered_, IsEmpty());
}

}  // namespace
}  // namespace tenure::member
