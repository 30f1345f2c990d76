// CallTable by itself: each event in each stage, and the sequences of events that undo a wait.
#include "client/session/call_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <forward_list>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace tenure::client_internal {
namespace {

// Drives one call through a table whose window has room for two new calls.
class CallScene {
 public:
  enum Event {
    kStart,
    kRefuse,
    kTurn,
    kTimeout,
    kSilentTimeout,
    kStop,
    kUndoOverdue,
    kReply,
    kQueuedReply,
    kSessionEndedReply,
    kRefusal,
    kDoubt,
    kGrantEvent,
    kPostponed,
    kSessionEnd,
  };

  // The call is a wait for the lock "a", or a Downgrade of it.
  CallScene(bool is_wait, Stage stage)
      : call_(is_wait ? Wait("a") : NewChange(Downgrade{"a", 1}, absl::Seconds(1), Ignore())) {
    if (stage == Stage::kNew) return;
    if (stage == Stage::kBehindName) Start(NewChange(Downgrade{"a", 1}));
    if (stage == Stage::kBacklog) {
      for (int i = 0; i < (is_wait ? 2 : 3); ++i) Start(NewChange(ReleaseLock{"other", 1}));
    }
    On(kStart);
    if (stage == Stage::kQueued) On(kQueuedReply);
    if (stage == Stage::kCancelling) On(kTimeout);
    if (stage == Stage::kDone) On(is_wait ? kGrantEvent : kReply);
    EXPECT_EQ(call_->stage, stage);
  }

  // Returns the call's stage after the event, the state of its caller, and the CallActions that the
  // session must then carry out. An action "pass-..." says what the caller's callback gets.
  std::string On(Event event) { return Describe(Apply(event)); }
  // Starts the oldest cancel or release that an event has asked for, and answers it.
  std::string AnswerUndo(absl::StatusOr<Reply> answer) {
    const CallPtr undo = undos_.at(answered_undos_++);
    Start(undo);
    return Describe(table_.OnAnswer(undo, answer, Now));
  }
  std::string RefuseUndo() { return Describe(table_.Refuse(*undos_.at(answered_undos_++))); }
  Sequence finished_through() const { return table_.window().sequences.through(); }

  static Reply Granted() { return {.result = LockGranted{.token = 7}}; }

 private:
  static Instant Now() { return {}; }
  static StatusDone Ignore() {
    return [](const absl::Status&) {};
  }
  static CallPtr Wait(std::string name) {
    return NewCall(AcquireLock{.name = std::move(name)}, absl::Seconds(1),
                   [](const SessionPtr&, const Call&, const absl::StatusOr<Reply>&) {});
  }
  CallActions Start(const CallPtr& call) { return table_.Start(call, Now); }
  CallActions Answer(absl::StatusOr<Reply> answer) { return table_.OnAnswer(call_, answer, Now); }

  CallActions Apply(Event event) {
    switch (event) {
      case kStart:
        return Start(call_);
      case kRefuse:
        return table_.Refuse(*call_);
      case kTurn:
        return table_.OnTurn(call_, Now());
      case kTimeout:
      case kSilentTimeout:
        return table_.OnTimeout(call_, event == kSilentTimeout, absl::OkStatus(),
                                Now() + absl::Seconds(1));
      case kStop:
        return table_.OnStop(call_, /*is_silent=*/false, Now());
      case kUndoOverdue:
        return table_.OnUndoOverdue(*call_);
      case kReply:
        return Answer(call_->is_wait ? Granted() : Reply());
      case kQueuedReply:
        return Answer(Reply{.result = LockQueued{}});
      case kSessionEndedReply:
        return Answer(Reply{.code = ReplyCode::kSessionEnded});
      case kRefusal:
        return Answer(absl::PermissionDeniedError("no"));
      case kDoubt:
        return Answer(absl::UnknownError("reset"));
      case kGrantEvent:
        return table_.OnWaitEnded(call_, Granted());
      case kPostponed:
        return table_.OnPostponed(*call_);
      case kSessionEnd:
        for (CallTable::Step& step : table_.OnSessionEnd(/*sends_reserved=*/true)) {
          if (step.call == call_) return std::move(step.actions);
        }
    }
    return {};
  }

  std::string Describe(const CallActions& actions) {
    constexpr std::array kStages = {"new",    "behind",     "backlog", "sent",
                                    "queued", "cancelling", "done"};
    constexpr std::array kCallers = {"waiting", "wants-grant", "awaits-undo", "answered"};
    constexpr std::array kTimers = {"", "shared-timer", "backlog-timer", "own-timer", "undo-timer"};
    constexpr std::array kAnswers = {"", "pass-answer", "pass-local-error",
                                     "pass-timeout-or-cancel"};
    std::vector<std::string> words = {kTimers.at(static_cast<std::size_t>(actions.timer)),
                                      actions.send ? "send" : "",
                                      actions.end_session.ok() ? "" : "end-session"};
    for (const CallPtr& undo : actions.start) {
      words.emplace_back(std::holds_alternative<CancelWait>(undo->operation()) ? "cancel"
                                                                               : "release");
      undos_.push_back(undo);
    }
    words.emplace_back(actions.send_backlog ? "send-backlog" : "");
    words.emplace_back(kAnswers.at(static_cast<std::size_t>(actions.answer)));
    EXPECT_EQ(actions.answered,
              actions.answer == CallActions::Answer::kNone ? nullptr : call_.get());
    std::erase(words, "");
    return absl::StrCat("stage ", kStages.at(static_cast<std::size_t>(call_->stage)), ", caller ",
                        kCallers.at(static_cast<std::size_t>(call_->caller)),
                        words.empty() ? "" : ", then ", absl::StrJoin(words, " "));
  }

  CallTable table_{4};
  const CallPtr call_;
  std::vector<CallPtr> undos_;
  std::size_t answered_undos_ = 0;
};

struct Transition {
  Stage from;
  CallScene::Event event;
  const char* expected;
};

// Each pair of a stage and an event that is not among `rows` must break an assertion.
void ExpectTransitions(bool is_wait, const std::vector<Stage>& stages,
                       const std::vector<Transition>& rows) {
  for (const Stage stage : stages) {
    for (int number = CallScene::kStart; number <= CallScene::kSessionEnd; ++number) {
      const auto event = static_cast<CallScene::Event>(number);
      SCOPED_TRACE(absl::StrCat("stage ", static_cast<int>(stage), ", event ", number));
      const auto row = std::ranges::find_if(
          rows, [&](const Transition& one) { return one.from == stage && one.event == event; });
      CallScene scene(is_wait, stage);
      if (row == rows.end()) {
        EXPECT_DEATH(scene.On(event), "");
      } else {
        EXPECT_EQ(scene.On(event), row->expected);
      }
    }
  }
}

TEST(CallTableDeathTest, EachEventInEachStageOfAWait) {
  using enum Stage;
  using On = CallScene;
  ExpectTransitions(
      /*is_wait=*/true, {kNew, kBehindName, kBacklog, kSent, kQueued, kCancelling, kDone},
      {
          {kNew, On::kStart, "stage sent, caller waiting, then send"},
          {kNew, On::kRefuse, "stage done, caller answered, then pass-local-error"},
          {kNew, On::kSessionEnd, "stage new, caller waiting"},

          {kBehindName, On::kTimeout, "stage done, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kSilentTimeout,
           "stage done, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kStop, "stage done, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kBacklog, On::kTurn, "stage sent, caller waiting, then send"},
          {kBacklog, On::kTimeout,
           "stage done, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kSilentTimeout,
           "stage done, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kStop,
           "stage done, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kSent, On::kTimeout, "stage cancelling, caller wants-grant, then undo-timer cancel"},
          {kSent, On::kSilentTimeout,
           "stage cancelling, caller answered, then cancel pass-timeout-or-cancel"},
          {kSent, On::kStop, "stage cancelling, caller awaits-undo, then undo-timer cancel"},
          {kSent, On::kReply, "stage done, caller answered, then pass-answer"},
          {kSent, On::kQueuedReply, "stage queued, caller waiting, then own-timer"},
          {kSent, On::kSessionEndedReply,
           "stage done, caller answered, then end-session pass-answer"},
          {kSent, On::kRefusal, "stage done, caller answered, then pass-answer"},
          {kSent, On::kDoubt, "stage cancelling, caller answered, then cancel pass-answer"},
          {kSent, On::kGrantEvent, "stage done, caller answered, then pass-answer"},
          {kSent, On::kPostponed, "stage sent, caller waiting"},
          {kSent, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kQueued, On::kTimeout, "stage cancelling, caller wants-grant, then undo-timer cancel"},
          {kQueued, On::kSilentTimeout,
           "stage cancelling, caller answered, then cancel pass-timeout-or-cancel"},
          {kQueued, On::kStop, "stage cancelling, caller awaits-undo, then undo-timer cancel"},
          {kQueued, On::kGrantEvent, "stage done, caller answered, then pass-answer"},
          {kQueued, On::kPostponed, "stage queued, caller waiting"},
          {kQueued, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kCancelling, On::kTimeout, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kSilentTimeout, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kStop, "stage cancelling, caller awaits-undo"},
          {kCancelling, On::kUndoOverdue,
           "stage cancelling, caller answered, then pass-timeout-or-cancel"},
          {kCancelling, On::kReply, "stage cancelling, caller answered, then pass-answer"},
          {kCancelling, On::kQueuedReply, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kSessionEndedReply,
           "stage cancelling, caller wants-grant, then end-session"},
          {kCancelling, On::kRefusal, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kDoubt, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kGrantEvent, "stage cancelling, caller answered, then pass-answer"},
          {kCancelling, On::kPostponed, "stage cancelling, caller wants-grant"},
          {kCancelling, On::kSessionEnd,
           "stage done, caller wants-grant"},  // its cancel's end answers it

          {kDone, On::kTimeout, "stage done, caller answered"},
          {kDone, On::kSilentTimeout, "stage done, caller answered"},
          {kDone, On::kStop, "stage done, caller answered"},
          {kDone, On::kUndoOverdue, "stage done, caller answered"},
          {kDone, On::kReply, "stage done, caller answered"},
          {kDone, On::kQueuedReply, "stage done, caller answered"},
          {kDone, On::kSessionEndedReply, "stage done, caller answered, then end-session"},
          {kDone, On::kRefusal, "stage done, caller answered"},
          {kDone, On::kDoubt, "stage done, caller answered"},
          {kDone, On::kSessionEnd, "stage done, caller answered"},
      });
}

// A change keeps its stage when its caller gives up.
TEST(CallTableDeathTest, EachEventInEachStageOfAChange) {
  using enum Stage;
  using On = CallScene;
  ExpectTransitions(
      /*is_wait=*/false, {kNew, kBehindName, kBacklog, kSent, kDone},
      {
          {kNew, On::kStart, "stage sent, caller waiting, then send"},
          {kNew, On::kRefuse, "stage done, caller answered, then pass-local-error"},
          {kNew, On::kSessionEnd, "stage new, caller waiting"},

          {kBehindName, On::kTimeout, "stage behind, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kSilentTimeout,
           "stage behind, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kStop, "stage behind, caller answered, then pass-timeout-or-cancel"},
          {kBehindName, On::kSessionEnd, "stage done, caller answered, then send pass-local-error"},

          {kBacklog, On::kTurn, "stage sent, caller waiting, then send"},
          {kBacklog, On::kTimeout,
           "stage backlog, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kSilentTimeout,
           "stage backlog, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kStop,
           "stage backlog, caller answered, then send-backlog pass-timeout-or-cancel"},
          {kBacklog, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kSent, On::kTimeout, "stage sent, caller answered, then pass-timeout-or-cancel"},
          {kSent, On::kSilentTimeout, "stage sent, caller answered, then pass-timeout-or-cancel"},
          {kSent, On::kStop, "stage sent, caller answered, then pass-timeout-or-cancel"},
          {kSent, On::kReply, "stage done, caller answered, then pass-answer"},
          {kSent, On::kQueuedReply, "stage done, caller answered, then pass-answer"},
          {kSent, On::kSessionEndedReply,
           "stage done, caller answered, then end-session pass-answer"},
          {kSent, On::kRefusal, "stage done, caller answered, then pass-answer"},
          {kSent, On::kDoubt, "stage done, caller answered, then pass-answer"},
          {kSent, On::kPostponed, "stage sent, caller waiting"},
          {kSent, On::kSessionEnd, "stage done, caller answered, then pass-local-error"},

          {kDone, On::kTimeout, "stage done, caller answered"},
          {kDone, On::kSilentTimeout, "stage done, caller answered"},
          {kDone, On::kStop, "stage done, caller answered"},
          {kDone, On::kUndoOverdue, "stage done, caller answered"},
          {kDone, On::kReply, "stage done, caller answered"},
          {kDone, On::kQueuedReply, "stage done, caller answered"},
          {kDone, On::kSessionEndedReply, "stage done, caller answered, then end-session"},
          {kDone, On::kRefusal, "stage done, caller answered"},
          {kDone, On::kDoubt, "stage done, caller answered"},
          {kDone, On::kSessionEnd, "stage done, caller answered"},
      });
}

TEST(CallTableTest, WriteInTheBacklogIsDroppedAtItsTimeoutAndFreesItsName) {
  const auto now = [] { return Instant(); };
  const auto new_call = [](Operation operation) {
    return NewChange(std::move(operation), absl::Seconds(1), [](const absl::Status&) {});
  };
  CallTable table(2);
  const CallPtr write = new_call(WriteValue{.name = "v"});
  const CallPtr next = new_call(WriteValue{.name = "v"});
  const CallPtr read = new_call(ReadValues{"v"});
  for (const CallPtr& call : {new_call(Forget{}), write, next, read}) table.Start(call, now);
  ASSERT_EQ(write->stage, Stage::kBacklog);
  const CallActions actions = table.OnTimeout(write, /*is_silent=*/false, absl::OkStatus(), now());
  EXPECT_EQ(write->stage, Stage::kDone);
  EXPECT_TRUE(absl::IsUnavailable(write->give_up_error));
  EXPECT_EQ(next->stage, Stage::kBacklog);
  EXPECT_EQ(actions.reads, std::forward_list{read});
}

TEST(CallTableTest, WriteThatIsOverdueAtItsTurnTimesOutAfterItsSessionHasEnded) {
  const auto now = [] { return Instant(); };
  CallTable table(2);
  const CallPtr write =
      NewChange(WriteValue{.name = "v"}, absl::Seconds(1), [](const absl::Status&) {});
  write->deadline = now();
  const CallPtr first = NewChange(Forget{});
  for (const CallPtr& call : {first, write}) table.Start(call, now);
  absl::StatusOr<Reply> reply = Reply();
  table.OnAnswer(first, reply, now);
  ASSERT_TRUE(table.BeginSending());
  ASSERT_EQ(table.NextToSend(now()), write);
  ASSERT_TRUE(table.OnTurn(write, now()).time_out_later);
  table.OnSessionEnd(/*sends_reserved=*/true);
  table.OnTimeout(write, /*is_silent=*/false, absl::OkStatus(), now());
  EXPECT_TRUE(absl::IsUnavailable(write->give_up_error));
}

TEST(CallTableTest, CallerThatTimedOutGetsItsErrorWithTheCancelsAnswer) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  EXPECT_EQ(scene.AnswerUndo(Reply()), "stage done, caller answered, then pass-timeout-or-cancel");
  EXPECT_EQ(scene.finished_through(), 2u);
}

TEST(CallTableTest, CallerThatTimedOutGetsAGrantThatTheCancelReports) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  EXPECT_EQ(scene.AnswerUndo(CallScene::Granted()),
            "stage done, caller answered, then pass-answer");
}

TEST(CallTableTest, CallerThatStoppedGetsItsErrorOnlyAfterTheLateGrantIsReleased) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  scene.On(CallScene::kStop);
  EXPECT_EQ(scene.AnswerUndo(CallScene::Granted()), "stage done, caller awaits-undo, then release");
  EXPECT_EQ(scene.AnswerUndo(Reply()), "stage done, caller answered, then pass-timeout-or-cancel");
}

TEST(CallTableTest, GrantThatIsReportedThreeTimesIsReleasedOnce) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  scene.On(CallScene::kUndoOverdue);
  EXPECT_EQ(scene.On(CallScene::kGrantEvent), "stage cancelling, caller answered, then release");
  EXPECT_EQ(scene.On(CallScene::kReply), "stage cancelling, caller answered");
  EXPECT_EQ(scene.AnswerUndo(CallScene::Granted()), "stage done, caller answered");
}

TEST(CallTableTest, GrantThatTheCallerHasIsNotReleasedAtItsNextReport) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  EXPECT_EQ(scene.On(CallScene::kGrantEvent),
            "stage cancelling, caller answered, then pass-answer");
  EXPECT_EQ(scene.AnswerUndo(CallScene::Granted()), "stage done, caller answered");
}

// The wait has timed out, and its caller waits for the cancel's answer, which will never come.
TEST(CallTableTest, CallerGetsItsTimeoutAtOnceIfTheCancelIsRefused) {
  CallScene scene(/*is_wait=*/true, Stage::kCancelling);
  EXPECT_EQ(scene.RefuseUndo(), "stage cancelling, caller answered, then pass-timeout-or-cancel");
}

TEST(CallTableTest, WaitLeavesTheWindowOnceTheBackendHasGivenUpItAndItsCancel) {
  CallScene scene(/*is_wait=*/true, Stage::kSent);
  scene.On(CallScene::kDoubt);
  EXPECT_EQ(scene.finished_through(), 0u);
  EXPECT_EQ(scene.AnswerUndo(absl::UnknownError("reset")), "stage cancelling, caller answered");
  EXPECT_EQ(scene.finished_through(), 2u);
}

// An acknowledgement would keep the change from running.
TEST(CallTableTest, SessionsEndFinishesNoSequenceNumber) {
  CallScene scene(/*is_wait=*/false, Stage::kSent);
  scene.On(CallScene::kSessionEnd);
  EXPECT_EQ(scene.finished_through(), 0u);
}

}  // namespace
}  // namespace tenure::client_internal
