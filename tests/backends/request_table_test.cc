// RequestTable by itself: each event in each stage, and the order in which waiting requests leave.
#include "backends/remote/request_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "protocol/refusals.h"

namespace tenure::backends {
namespace {

constexpr SessionId kSession = 7;
constexpr absl::Duration kTimeout = absl::Seconds(10);

class TableScene {
 public:
  static Instant Now() { return {}; }
  static RequestPtr NewRequest(Operation operation, absl::Duration timeout = kTimeout) {
    auto request = std::make_unique<Request>();
    request->traits = TraitsOf({.operation = std::move(operation)}, {});
    request->session = kSession;
    request->timeout = timeout;
    request->deadline = Now() + timeout;
    return request;
  }

  Request& Start(Operation operation, absl::Duration timeout = kTimeout) {
    RequestPtr request = NewRequest(std::move(operation), timeout);
    Request& started = *request;
    table.Start(std::move(request), Reach::kLeader, Now);
    return started;
  }
  Verdict Refuse(Request& request, Refusal refusal, Busy busy = Busy::kUnspecified) {
    return table.OnRefusal(request, refusal, busy, absl::UnavailableError("refused"), Now);
  }
  // Sends the queued requests that have room, and returns them.
  std::vector<Request*> SendQueued() {
    std::vector<Request*> sent;
    while (Request* const next = table.NextQueued()) {
      EXPECT_EQ(table.OnTurn(*next, Reach::kLeader), RequestAction::kSend);
      sent.push_back(next);
    }
    return sent;
  }

  RequestTable table;
};

// Drives one close through the table. Only a close can be in every stage.
class StageScene : private TableScene {
 public:
  enum Event {
    kStart,
    kStartWithoutRoute,
    kConnected,
    kConnectedToFollower,
    kTick,
    kTickWithoutRoute,
    kSixTicks,
    kAbandonedTick,
    kOverdueTick,
    kTurn,
    kAbandonedTurn,
    kPushBack,
    kQuota,
    kUncertain,
    kReply,
    kRemove,
    kDisconnected,
    kDisconnectedUnrun,
  };

  explicit StageScene(Stage stage) {
    close_.owner = owner_;
    if (stage == Stage::kNew) return;
    if (stage == Stage::kHeld) Start(Checkpoint{});
    if (stage == Stage::kQueued) {
      RequestPtr large = NewRequest(ReleaseLock{});
      large->message.command.resize(4 << 20);
      table.Start(std::move(large), Reach::kLeader, Now);
    }
    On(stage == Stage::kAwaitsRoute ? kStartWithoutRoute : kStart);
    if (stage == Stage::kPushedBack) On(kPushBack);
    if (stage == Stage::kPaused) On(kQuota);
    if (stage == Stage::kDone) On(kReply);
    EXPECT_EQ(close_.stage, stage);
  }

  // Returns the stage after the event, the action, and whether the close may have run.
  std::string On(Event event) {
    constexpr std::array kStages = {"new",       "held",        "awaits-route", "queued",
                                    "in-flight", "pushed-back", "paused",       "done"};
    constexpr std::array kActions = {"", " connect", " send", " send-now", " time-out", " cancel"};
    const RequestAction action = Apply(event);
    return absl::StrCat(kStages.at(std::to_underlying(close_.stage)),
                        kActions.at(std::to_underlying(action)),
                        close_.may_have_run ? " may-have-run" : "");
  }

 private:
  RequestAction Apply(Event event) {
    if (event == kAbandonedTick || event == kAbandonedTurn) owner_ = nullptr;
    switch (event) {
      case kStart:
      case kStartWithoutRoute:
        // A second start must break an assertion. So this also passes a started request.
        return table.Start(owned_ != nullptr ? std::move(owned_) : RequestPtr(&close_),
                           event == kStart ? Reach::kLeader : Reach::kMember, Now);
      case kConnected:
      case kConnectedToFollower:
        return table.OnConnected(close_, event == kConnected ? Reach::kLeader : Reach::kMember);
      case kSixTicks:
        for (int i = 0; i < 5; ++i) table.OnTick(close_, Reach::kLeader, Now());
        [[fallthrough]];
      case kTick:
      case kAbandonedTick:
        return table.OnTick(close_, Reach::kLeader, Now());
      case kTickWithoutRoute:
        return table.OnTick(close_, Reach::kNobody, Now());
      case kOverdueTick:
        return table.OnTick(close_, Reach::kLeader, Now() + kTimeout);
      case kTurn:
      case kAbandonedTurn:
        return table.OnTurn(close_, Reach::kLeader);
      case kPushBack:
      case kQuota:
        Refuse(close_, Refusal::kOverloaded, event == kQuota ? Busy::kQuota : Busy::kQueueFull);
        break;
      case kUncertain:
        Refuse(close_, Refusal::kUncertain);
        break;
      case kReply:
        owned_ = table.OnReply(close_, 10, Now);
        break;
      case kRemove:
        owned_ = table.Remove(close_);
        break;
      case kDisconnected:
      case kDisconnectedUnrun:
        EXPECT_TRUE(table.OnDisconnected(/*none_ran=*/event == kDisconnectedUnrun).empty());
    }
    return RequestAction::kNone;
  }

  std::shared_ptr<int> owner_ = std::make_shared<int>();
  RequestPtr owned_ = NewRequest(CloseSession{});
  Request& close_ = *owned_;
};

TEST(RequestTableDeathTest, EachEventInEachStage) {
  using enum Stage;
  using On = StageScene;
  struct Row {
    Stage from;
    On::Event event;
    const char* expected;
  };
  const std::vector<Row> rows = {
      {kNew, On::kStart, "in-flight send"},
      {kNew, On::kStartWithoutRoute, "awaits-route connect"},
      {kNew, On::kDisconnected, "new"},
      {kNew, On::kDisconnectedUnrun, "new"},

      {kHeld, On::kConnected, "held"},
      {kHeld, On::kConnectedToFollower, "held"},
      {kHeld, On::kTick, "held"},
      {kHeld, On::kTickWithoutRoute, "held"},
      {kHeld, On::kSixTicks, "held"},
      {kHeld, On::kAbandonedTick, "held cancel"},
      {kHeld, On::kOverdueTick, "held time-out"},
      {kHeld, On::kTurn, "in-flight send"},
      {kHeld, On::kAbandonedTurn, "paused"},
      {kHeld, On::kRemove, "done"},
      {kHeld, On::kDisconnected, "held"},
      {kHeld, On::kDisconnectedUnrun, "held"},

      {kAwaitsRoute, On::kConnected, "in-flight send"},
      {kAwaitsRoute, On::kConnectedToFollower, "awaits-route"},
      {kAwaitsRoute, On::kTick, "in-flight send"},
      {kAwaitsRoute, On::kTickWithoutRoute, "awaits-route"},
      {kAwaitsRoute, On::kSixTicks, "in-flight"},
      {kAwaitsRoute, On::kAbandonedTick, "awaits-route cancel"},
      {kAwaitsRoute, On::kOverdueTick, "awaits-route time-out"},
      {kAwaitsRoute, On::kRemove, "done"},
      {kAwaitsRoute, On::kDisconnected, "awaits-route"},
      {kAwaitsRoute, On::kDisconnectedUnrun, "awaits-route"},

      {kQueued, On::kConnected, "queued"},
      {kQueued, On::kConnectedToFollower, "queued"},
      {kQueued, On::kTick, "queued"},
      {kQueued, On::kTickWithoutRoute, "queued"},
      {kQueued, On::kSixTicks, "queued"},
      {kQueued, On::kAbandonedTick, "queued cancel"},
      {kQueued, On::kOverdueTick, "queued time-out"},
      {kQueued, On::kTurn, "in-flight send"},
      {kQueued, On::kAbandonedTurn, "paused"},
      {kQueued, On::kRemove, "done"},
      {kQueued, On::kDisconnected, "awaits-route"},
      {kQueued, On::kDisconnectedUnrun, "awaits-route"},

      {kInFlight, On::kConnected, "in-flight"},
      {kInFlight, On::kConnectedToFollower, "in-flight"},
      {kInFlight, On::kTick, "in-flight"},
      {kInFlight, On::kTickWithoutRoute, "in-flight"},
      {kInFlight, On::kSixTicks, "in-flight"},
      {kInFlight, On::kAbandonedTick, "in-flight"},  // its answer may still come
      {kInFlight, On::kOverdueTick, "in-flight time-out"},
      {kInFlight, On::kPushBack, "pushed-back"},
      {kInFlight, On::kQuota, "paused"},
      {kInFlight, On::kUncertain, "paused may-have-run"},
      {kInFlight, On::kReply, "done"},
      {kInFlight, On::kRemove, "done"},
      {kInFlight, On::kDisconnected, "awaits-route may-have-run"},
      {kInFlight, On::kDisconnectedUnrun, "awaits-route"},

      {kPushedBack, On::kConnected, "in-flight send"},
      {kPushedBack, On::kConnectedToFollower, "awaits-route"},
      {kPushedBack, On::kTick, "pushed-back"},
      {kPushedBack, On::kTickWithoutRoute, "pushed-back"},
      {kPushedBack, On::kSixTicks, "pushed-back"},
      {kPushedBack, On::kAbandonedTick, "pushed-back cancel"},
      {kPushedBack, On::kOverdueTick, "pushed-back time-out"},
      {kPushedBack, On::kTurn, "in-flight send"},
      {kPushedBack, On::kAbandonedTurn, "paused"},
      {kPushedBack, On::kRemove, "done"},
      {kPushedBack, On::kDisconnected, "awaits-route"},
      {kPushedBack, On::kDisconnectedUnrun, "awaits-route"},

      {kPaused, On::kConnected, "in-flight send"},
      {kPaused, On::kConnectedToFollower, "awaits-route"},
      {kPaused, On::kTick, "paused"},
      {kPaused, On::kTickWithoutRoute, "paused"},
      {kPaused, On::kSixTicks, "in-flight send"},
      {kPaused, On::kAbandonedTick, "paused cancel"},
      {kPaused, On::kOverdueTick, "paused time-out"},
      {kPaused, On::kRemove, "done"},
      {kPaused, On::kDisconnected, "awaits-route"},
      {kPaused, On::kDisconnectedUnrun, "awaits-route"},

      {kDone, On::kDisconnected, "done"},
      {kDone, On::kDisconnectedUnrun, "done"},
  };
  // Each pair of a stage and an event that is not among the rows must break an assertion.
  for (const Stage stage :
       {kNew, kHeld, kAwaitsRoute, kQueued, kInFlight, kPushedBack, kPaused, kDone}) {
    for (int number = On::kStart; number <= On::kDisconnectedUnrun; ++number) {
      const auto event = static_cast<On::Event>(number);
      SCOPED_TRACE(absl::StrCat("stage ", static_cast<int>(stage), ", event ", number));
      const auto row = std::ranges::find_if(
          rows, [&](const Row& one) { return one.from == stage && one.event == event; });
      StageScene scene(stage);
      if (row == rows.end()) {
        EXPECT_DEATH(scene.On(event), "request");
      } else {
        EXPECT_EQ(scene.On(event), row->expected);
      }
    }
  }
}

class RequestTableTest : public ::testing::Test, public TableScene {
 protected:
  static constexpr std::size_t kValueBytes = 4000;
  static constexpr std::size_t kValuesInFlight = kLongRepliesBytesMax / kValueBytes + 1;

  // Starts `count` reads of a value whose length the table knows.
  std::vector<Request*> ReadValuesOf4000Bytes(std::size_t count,
                                              absl::Duration timeout = kTimeout) {
    if (table.empty()) table.OnReply(Start(ReadValues{"v"}), kValueBytes, Now);
    std::vector<Request*> reads(count);
    for (Request*& read : reads) read = &Start(ReadValues{"v"}, timeout);
    return reads;
  }
  void TimeOut(Request& request) {
    ASSERT_EQ(table.OnTick(request, Reach::kLeader, request.deadline), RequestAction::kTimeOut);
    table.Remove(request);
  }
};

TEST_F(RequestTableTest, CloseGetsItsTurnWhenTheOutcomesOfItsSessionAreAnswered) {
  Request& outcome = Start(FinishAttempt{.outcome = Outcome::kCompleted});
  Request& close = Start(CloseSession{});
  EXPECT_EQ(table.NextClose(kSession, /*is_in_hurry=*/false), nullptr);
  EXPECT_FALSE(table.IsCloseInHurry(close, Now() + kTimeout / 3));
  EXPECT_TRUE(table.IsCloseInHurry(close, Now() + kTimeout / 2));
  EXPECT_EQ(table.NextClose(kSession, /*is_in_hurry=*/true), &close);
  EXPECT_EQ(table.NextClose(kSession + 1, /*is_in_hurry=*/true), nullptr);

  Refuse(outcome, Refusal::kOverloaded, Busy::kQueueFull);
  EXPECT_EQ(table.NextClose(kSession, /*is_in_hurry=*/true), nullptr)
      << "it would pass the outcome";
  table.OnTurn(outcome, Reach::kLeader);
  table.OnReply(outcome, 10, Now);
  EXPECT_EQ(table.NextClose(kSession, /*is_in_hurry=*/false), &close);
}

TEST_F(RequestTableTest, RenewalPassesAFullQueueAndFailsWithItsConnection) {
  while (Start(AcquireLock{}).stage == Stage::kInFlight) {
  }
  RequestPtr renewal = NewRequest(RenewSession{});
  renewal->traits.retry = false;
  const Request& started = *renewal;
  EXPECT_EQ(table.Start(std::move(renewal), Reach::kLeader, Now), RequestAction::kSendAtOnce);
  EXPECT_EQ(table.OnDisconnected(/*none_ran=*/false), std::vector{started.id()});
}

TEST_F(RequestTableTest, ReadsInFlightAreBoundedByTheirRepliesAndOtherRequestsPassThem) {
  ReadValuesOf4000Bytes(1000);
  EXPECT_EQ(table.in_flight(), kValuesInFlight);
  EXPECT_EQ(Start(AcquireLock{}).stage, Stage::kInFlight);
  EXPECT_EQ(table.CountLike(NewRequest(AcquireLock{})->traits), 1u);
}

TEST_F(RequestTableTest, ShortReadsAreNotBoundedByTheLengthOfAList) {
  table.OnReply(Start(ReadValues{"v/", true}), 1 << 20, Now);
  table.OnReply(Start(ReadValues{"v"}), 20, Now);
  for (int i = 0; i < 8000; ++i) Start(ReadValues{"v"});
  EXPECT_EQ(table.in_flight(), 8000u);
}

TEST_F(RequestTableTest, ReadThatHasTimedOutKeepsItsRoomUntilItsReplyOrItsConnectionsEnd) {
  const std::vector<Request*> reads = ReadValuesOf4000Bytes(kValuesInFlight + 2);
  const std::uint64_t first = reads[0]->id();
  for (std::size_t i = 0; i < kValuesInFlight; ++i) TimeOut(*reads[i]);
  EXPECT_TRUE(SendQueued().empty());
  EXPECT_TRUE(table.awaits_reply()) << "a dead connection must still be found silent";
  table.OnLateReply(first, kValueBytes);
  EXPECT_EQ(SendQueued(), std::vector{reads[kValuesInFlight]});
  table.OnDisconnected(/*none_ran=*/false);
  EXPECT_EQ(table.OnConnected(*reads[kValuesInFlight], Reach::kLeader), RequestAction::kSend);
  EXPECT_EQ(table.OnConnected(*reads.back(), Reach::kLeader), RequestAction::kSend);
}

TEST_F(RequestTableTest, NewestReadGoesFirstOnceOneHasTimedOutInTheQueueUnlessTheOldestIsPatient) {
  const std::vector<Request*> sent = ReadValuesOf4000Bytes(kValuesInFlight);
  const std::vector<Request*> hasty = ReadValuesOf4000Bytes(3, absl::Seconds(1));
  Request* const patient = ReadValuesOf4000Bytes(1, absl::Seconds(2)).front();
  const std::vector<Request*> newest = ReadValuesOf4000Bytes(3, absl::Seconds(1));
  auto answer_one = [&, answered = 0]() mutable {
    table.OnReply(*sent.at(answered++), kValueBytes, Now);
    return SendQueued();
  };
  EXPECT_EQ(answer_one(), std::vector{hasty[0]});
  TimeOut(*hasty[1]);
  EXPECT_EQ(answer_one(), std::vector{newest[2]});
  TimeOut(*hasty[2]);
  EXPECT_EQ(answer_one(), std::vector{newest[1]});
  EXPECT_EQ(answer_one(), std::vector{patient});
}

TEST_F(RequestTableTest, ReadWithAnEarlierDeadlineTakesTurnsWithPatientOnes) {
  const std::vector<Request*> patient = ReadValuesOf4000Bytes(kValuesInFlight + 2);
  const std::vector<Request*> hasty = ReadValuesOf4000Bytes(2, absl::Seconds(1));
  for (int i = 0; i < 4; ++i) table.OnReply(*patient[i], kValueBytes, Now);
  EXPECT_EQ(SendQueued(),
            (std::vector{hasty[1], patient[kValuesInFlight], hasty[0], patient.back()}));
}

TEST_F(RequestTableTest, EachReadThatIsPushedBackLowersTheLimitOfReads) {
  const std::vector<Request*> reads = ReadValuesOf4000Bytes(10);
  for (int i = 0; i < 4; ++i) Refuse(*reads[i], Refusal::kOverloaded, Busy::kQueueFull);
  ReadValuesOf4000Bytes(10);
  EXPECT_EQ(table.in_flight(), 6u);
}

TEST_F(RequestTableTest, ReadsAndCommandsTakeTurnsWhenAllPlacesAreTaken) {
  std::vector<Request*> commands;
  while (commands.empty() || commands.back()->stage == Stage::kInFlight)
    commands.push_back(&Start(AcquireLock{}));
  Start(AcquireLock{});
  Request& read = Start(GetLock{});
  table.OnReply(*commands[0], 10, Now);
  EXPECT_EQ(SendQueued(), std::vector{commands.back()});
  table.OnReply(*commands[1], 10, Now);
  EXPECT_EQ(SendQueued(), std::vector{&read});
}

}  // namespace
}  // namespace tenure::backends
