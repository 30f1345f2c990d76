// The client's end of the shortcut (docs/internals/raft.md, The shortcut). The test plays the
// leader, and the member of the client's process.
#include "protocol/shortcut.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/backends/remote_backend_fixture.h"

namespace tenure::backends {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class ShortcutTest : public RemoteBackendTest {
 protected:
  static constexpr SessionId kSession = 5;

  ShortcutTest() {
    UseShortcut(*backend_, shortcut_);
    backend_->Listen(kSession, /*after=*/10, sink_);
    link_ = AwaitConnected("a:1");
    Send(link_, {.replies = {{.id = link_->sent.at(0).id}}});
    link_->sent.clear();
  }
  ~ShortcutTest() override {
    backend_ = nullptr;
    Settle();
  }

  static Command Acquire(Sequence sequence) {
    return {.session = kSession, .sequence = sequence, .operation = AcquireLock{"x"}};
  }
  void Start(Sequence sequence) {
    backend_->Call(
        Acquire(sequence), {.timeout = absl::Minutes(1)},
        [this, sequence](const absl::StatusOr<Reply>& reply) {
          EXPECT_TRUE(answers_.emplace(sequence, reply.ok() ? reply->revision : 0).second);
        });
    Settle();
  }
  void AnswerEarly(Sequence sequence, Revision revision, std::size_t bytes = 0) {
    const Reply reply = {.message = std::string(bytes, 'x'),
                         .revision = revision,
                         .result = LockGranted{.token = revision}};
    shortcut_->AddAnswer(Acquire(sequence), [&] { return machine::EncodeReply(reply); });
    shortcut_->Flush();
    Settle();
  }
  void AddEvent(Revision revision, std::size_t bytes = 1) {
    shortcut_->AddEvents(kSession, [&](const InstanceKey&, Revision) {
      return std::vector{
          SessionEvent{kSession, revision, WaitEndedEvent{1, std::string(bytes, 'x')}}};
    });
  }

  const std::shared_ptr<Shortcut> shortcut_ = std::make_shared<Shortcut>();
  const std::shared_ptr<RecordingSink> sink_ = std::make_shared<RecordingSink>();
  FakeLink* link_ = nullptr;
  std::map<Sequence, Revision> answers_;
};

TEST_F(ShortcutTest, CallTakesWhicheverAnswerComesFirst) {
  Start(1);
  Start(2);
  AnswerEarly(1, 11);
  Answer(link_, link_->sent.at(0), 21);
  Answer(link_, link_->sent.at(1), 22);
  AnswerEarly(2, 12);
  EXPECT_THAT(answers_, ElementsAre(Pair(1, 11), Pair(2, 22)));
  EXPECT_EQ(shortcut_->PopEarlyCount(), 1u);
}

TEST_F(ShortcutTest, CallThatWasSentTwiceIsLeftToTheLeader) {
  Start(1);
  Refuse(link_, link_->sent.at(0), Refusal::kUncertain);
  ASSERT_TRUE(world_.RunUntil([&] { return link_->sent.size() == 2; }, absl::Seconds(1)));
  AnswerEarly(1, 11);
  EXPECT_THAT(answers_, IsEmpty());
  Answer(link_, link_->sent.at(1), 12);
  EXPECT_THAT(answers_, ElementsAre(Pair(1, 12)));
}

TEST_F(ShortcutTest, CallThatWasPushedBackAndSentAgainMayBeAnsweredEarly) {
  Start(1);
  Send(link_, {.replies = {{.id = link_->sent.at(0).id,
                            .refusal = Refusal::kOverloaded,
                            .busy = Busy::kQueueFull}}});
  ASSERT_TRUE(world_.RunUntil([&] { return link_->sent.size() == 2; }, absl::Seconds(1)));
  AnswerEarly(1, 11);
  EXPECT_THAT(answers_, ElementsAre(Pair(1, 11)));
}

TEST_F(ShortcutTest, EachEventIsDeliveredOnceWhicheverWayItComes) {
  AddEvent(11);
  shortcut_->Flush();
  Send(link_, {.events = {Event(kSession, 11), Event(kSession, 12)}});
  AddEvent(12);
  AddEvent(13);
  shortcut_->Flush();
  Settle();
  EXPECT_THAT(sink_->revisions, ElementsAre(11, 12, 13));
}

TEST_F(ShortcutTest, EventsThatWouldLeaveAGapAreLeftToTheLeader) {
  AddEvent(12);
  const auto earlier = std::make_shared<RecordingSink>();
  backend_->Listen(kSession, /*after=*/8, earlier);
  Settle();
  shortcut_->Flush();
  Settle();
  Send(link_, {.events = {Event(kSession, 9), Event(kSession, 12)}});
  EXPECT_THAT(earlier->revisions, ElementsAre(9, 12));
}

TEST_F(ShortcutTest, EarlyAnswersAreNoSignOfLifeFromTheLeader) {
  // Only the way back from the leader is broken.
  for (Sequence sequence = 1; sequence <= 30 && links_.size() == 1; ++sequence) {
    Start(sequence);
    AnswerEarly(sequence, sequence);
    world_.RunFor(absl::Milliseconds(50));
  }
  EXPECT_GT(answers_.size(), 10u);
  EXPECT_GT(links_.size(), 1u) << "the client does not look for another way";
}

TEST_F(ShortcutTest, ConnectionThatHasBroughtAllRepliesMayBeSilent) {
  Start(1);
  AnswerEarly(1, 11);
  Answer(link_, link_->sent.at(0), 11);
  world_.RunFor(absl::Seconds(10));
  EXPECT_THAT(links_, ElementsAre(link_));
}

TEST_F(ShortcutTest, ClientStaysAheadOfTheLeadersLongRepliesByOneAtMost) {
  for (const Sequence sequence : {1, 2}) {
    Start(sequence);
    AnswerEarly(sequence, sequence, /*bytes=*/1 << 20);
  }
  EXPECT_THAT(answers_, ElementsAre(Pair(1, 1)));
  Answer(link_, link_->sent.at(0), 1);
  Start(3);
  AnswerEarly(3, 3, /*bytes=*/1 << 20);
  EXPECT_THAT(answers_, ElementsAre(Pair(1, 1), Pair(3, 3)));
}

TEST_F(ShortcutTest, ClientStaysAheadOfTheLeadersEventsByALimitedSize) {
  for (Revision revision = 11; revision <= 14; ++revision) AddEvent(revision, /*bytes=*/300 << 10);
  shortcut_->Flush();
  Settle();
  EXPECT_THAT(sink_->revisions, ElementsAre(11, 12));
  Send(link_, {.events = {Event(kSession, 12), Event(kSession, 13), Event(kSession, 14)}});
  AddEvent(15);
  shortcut_->Flush();
  Settle();
  EXPECT_THAT(sink_->revisions, ElementsAre(11, 12, 13, 14, 15));
}

TEST_F(ShortcutTest, ClosedClientIsNoLongerListed) {
  AddEvent(11);
  backend_->Shutdown();
  Settle();
  shortcut_->Flush();
  shortcut_->AddAnswer(Acquire(1), []() -> std::string {
    ADD_FAILURE() << "the session is listed";
    return "";
  });
  Settle();
  EXPECT_THAT(sink_->revisions, IsEmpty());
}

}  // namespace
}  // namespace tenure::backends
