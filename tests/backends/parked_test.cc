// A release that nobody waits for travels with the next command, and hints stay apart from events.
#include <memory>
#include <vector>

#include "client/waiting/waking_group.h"
#include "tests/backends/remote_backend_fixture.h"

namespace tenure::backends {
namespace {

using client_internal::WakingGroup;

class ParkedTest : public RemoteBackendTest {
 protected:
  ParkedTest() {
    Start(GetLock{"first"});
    link_ = AwaitConnected("a:1");
    Answer(link_, link_->sent.at(0), 1);
    link_->sent.clear();
    link_->sends = 0;
  }
  void Start(Operation operation, bool may_wait = false) {
    backend_->Call({.operation = std::move(operation)}, {.may_wait = may_wait},
                   [](const absl::StatusOr<Reply>&) {});
  }
  void Park() {
    Start(ReleaseLock{"a", 1}, /*may_wait=*/true);
    world_.RunFor(absl::Microseconds(199));
  }
  static std::shared_ptr<WakingGroup> GroupOfThree(const Loop* loop) {
    auto group = std::make_shared<WakingGroup>(loop);
    for (int i = 0; i < 3; ++i) group->Add();
    return group;
  }
  // The test's thread acts as one of the group.
  void WakeAndCall(const std::shared_ptr<WakingGroup>& group) {
    WakingGroup::NoteAwake(group);
    Start(GetLock{"a"});
    world_.RunFor(absl::ZeroDuration());
  }

  FakeLink* link_ = nullptr;
};

TEST_F(ParkedTest, ALoneReleaseLeavesAfter200Microseconds) {
  Park();
  Start(ReleaseLock{"b", 1}, /*may_wait=*/true);
  EXPECT_EQ(link_->sends, 0U);
  world_.RunFor(absl::Microseconds(1));
  EXPECT_EQ(link_->sent.size(), 2U);
}

TEST_F(ParkedTest, ItLeavesBeforeTheNextCommandOfAnyThreadInOneMessage) {
  for (const bool on_loop : {false, true}) {
    Park();
    on_loop ? node_.loop().Post([this] { Start(GetLock{"a"}); }) : Start(GetLock{"a"});
    world_.RunFor(absl::ZeroDuration());
    ASSERT_EQ(link_->sent.size(), 2U) << on_loop;
    EXPECT_EQ(link_->sent[0].kind, RequestKind::kWrite);
    EXPECT_EQ(std::exchange(link_->sends, 0), 1U);
    for (const ClientRequest& request : std::exchange(link_->sent, {})) Answer(link_, request, 2);
  }
}

TEST_F(ParkedTest, CallsOfThreadsThatWokeTogetherLeaveWithTheLastOne) {
  const auto group = GroupOfThree(&node_.loop());
  for (const std::size_t sends : {0U, 0U, 1U}) {
    WakeAndCall(group);
    EXPECT_EQ(link_->sends, sends);
  }
  EXPECT_EQ(link_->sent.size(), 3U);
}

TEST_F(ParkedTest, StarvedThreadDelaysOneCallByAMillisecond) {
  WakeAndCall(GroupOfThree(&node_.loop()));
  world_.RunFor(absl::Microseconds(999));
  EXPECT_EQ(link_->sends, 0U);
  world_.RunFor(absl::Microseconds(1));
  EXPECT_EQ(link_->sends, 1U);
  Start(GetLock{"b"});
  world_.RunFor(absl::ZeroDuration());
  EXPECT_EQ(link_->sends, 2U);
}

TEST_F(ParkedTest, CallLeavesWhenTheLastThreadWakesEvenIfThatMakesNoCall) {
  const auto group = GroupOfThree(&node_.loop());
  WakeAndCall(group);
  for (int i = 0; i < 2; ++i) WakingGroup::NoteAwake(group);
  world_.RunFor(absl::ZeroDuration());
  EXPECT_EQ(link_->sends, 1U);
}

TEST_F(ParkedTest, CallBehindAParkedReleaseAlsoLeavesWhenTheLastThreadWakes) {
  const auto group = GroupOfThree(&node_.loop());
  Start(ReleaseLock{"a", 1}, /*may_wait=*/true);
  WakeAndCall(group);
  for (int i = 0; i < 2; ++i) WakingGroup::NoteAwake(group);
  world_.RunFor(absl::ZeroDuration());
  EXPECT_EQ(link_->sent.size(), 2U);
}

TEST_F(ParkedTest, StarvedThreadDelaysNoRelease) {
  const auto group = GroupOfThree(&node_.loop());
  WakeAndCall(group);
  Park();
  WakeAndCall(group);
  world_.RunFor(absl::Microseconds(1));
  EXPECT_EQ(link_->sent.size(), 3U);
}

TEST_F(ParkedTest, LastThreadMayWakeAfterTheBackendIsGone) {
  const auto group = GroupOfThree(&node_.loop());
  WakeAndCall(group);
  backend_.reset();
  world_.RunFor(absl::Seconds(1));
  bool all_awake = false;
  for (int i = 0; i < 2; ++i) WakingGroup::NoteAwake(group);
  group->WhenAllAwake([&] { all_awake = true; });
  world_.RunFor(absl::ZeroDuration());
  EXPECT_TRUE(all_awake);
}

TEST_F(ParkedTest, NoCallWaitsForThreadsThatRunOrUseAnotherLoop) {
  WakeAndCall(GroupOfThree(&world_.AddNode("another").loop()));
  EXPECT_EQ(link_->sends, 1U);
  const auto group = GroupOfThree(&node_.loop());
  for (int i = 0; i < 2; ++i) WakingGroup::NoteAwake(group);
  WakeAndCall(group);
  EXPECT_EQ(link_->sends, 2U);
}

TEST_F(ParkedTest, ItLeavesBeforeASettle) {
  Park();
  backend_->Settle();
  world_.RunFor(absl::ZeroDuration());
  EXPECT_EQ(link_->sent.size(), 1U);
}

TEST_F(ParkedTest, ItIsStartedBeforeAShutdownOrTheDestructorEndsIt) {
  for (const bool destroys : {false, true}) {
    absl::Status answer;
    backend_->Call({.operation = ReleaseLock{"a", 1}}, {.may_wait = true},
                   [&](const absl::StatusOr<Reply>& reply) { answer = reply.status(); });
    destroys ? backend_.reset() : backend_->Shutdown();
    world_.RunFor(absl::ZeroDuration());
    EXPECT_EQ(answer.code(), destroys ? absl::StatusCode::kCancelled : absl::StatusCode::kUnknown);
  }
}

TEST_F(ParkedTest, AHintHidesNoEventAndEndsNoConnection) {
  struct Sink final : EventSink {
    void OnEvent(SessionEvent event) override { heard.push_back(event.revision); }
    bool wants_hints() const override { return true; }
    void OnHint(Revision token) override { heard.push_back(token); }
    std::vector<Revision> heard;
  };
  const auto sink = std::make_shared<Sink>();
  backend_->Listen(7, 0, sink);
  Settle();
  EXPECT_TRUE(link_->sent.at(0).hints);
  Send(link_,
       {.events = {machine::EncodeHint({7, 900}), Event(7, 5), machine::EncodeHint({8, 1})}});
  EXPECT_THAT(sink->heard, ::testing::ElementsAre(900, 5));
  EXPECT_EQ(OnlyLink(), link_);
}

}  // namespace
}  // namespace tenure::backends
