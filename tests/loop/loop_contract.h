// The contract of Loop (tenure/loop.h) as one test suite. To test another Loop, derive a class from
// LoopUnderTest and instantiate LoopContract with a LoopMaker for it, as loop_test.cc does.
#ifndef TENURE_TESTS_LOOP_LOOP_CONTRACT_H_
#define TENURE_TESTS_LOOP_LOOP_CONTRACT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tenure/loop.h"
#include "tests/support/one_shot_event.h"

namespace tenure {

class LoopUnderTest {
 public:
  using Work = absl::AnyInvocable<void() &&>;

  virtual ~LoopUnderTest() = default;
  virtual Loop& loop() = 0;
  // Lets the loop run until the event is set. False after a timeout.
  virtual bool Await(OneShotEvent& event) { return event.Await(); }
  // Stops the loop. loop() must not be called afterwards.
  virtual void Destroy() = 0;

  // Posts all of `works` from another thread, so that the same turn receives them.
  void PostTogether(std::vector<Work> works);
  // Runs `work` on the loop and waits for the end of that turn.
  void RunTurn(Work work);
  // Occupies the loop with a task that waits until `release` is set, so that posts pile up. A
  // simulated loop overrides this with nothing, because it runs only inside Await.
  virtual void Hold(OneShotEvent& release);
};

using LoopMaker = std::function<std::unique_ptr<LoopUnderTest>()>;

class LoopContract : public ::testing::TestWithParam<LoopMaker> {
 protected:
  Loop& loop() { return under_test_->loop(); }
  Instant InMs(std::int64_t ms) { return loop().Now().PlusNs(ms * 1'000'000); }
  void AwaitNextTurns() {
    for (int i = 0; i < 3; ++i) under_test_->RunTurn([] {});
  }

  // Runs `link` on the loop again and again, up to kMany times. Each run schedules the next one
  // with `next` (Post or Defer). Returns true as soon as `link` returns true, or false after kMany
  // runs.
  bool Chain(void (Loop::*next)(LoopUnderTest::Work), const std::function<bool()>& link) {
    OneShotEvent ended;
    bool reached = false;
    int left = kMany;
    std::function<void()> again = [&] {
      reached = link();
      if (reached || --left == 0) return ended.Set();
      (loop().*next)([&again] { again(); });
    };
    loop().Post([&again] { again(); });
    EXPECT_TRUE(under_test_->Await(ended));
    AwaitNextTurns();
    return reached;
  }
  // True if a timer that is set during a chain of work fires before the chain ends.
  bool TimerInterruptsChain(void (Loop::*next)(LoopUnderTest::Work)) {
    bool set = false;
    bool fired = false;
    TimerHandle timer;
    return Chain(next, [&] {
      if (!std::exchange(set, true))
        timer = loop().At(loop().Now().PlusNs(1), [&] { fired = true; });
      return fired;
    });
  }
  void PostFromAnotherThread(LoopUnderTest::Work work) {
    std::thread([&] { loop().Post(std::move(work)); }).join();
  }

  static constexpr int kMany = 10'000;  // more pieces of work than one turn runs
  std::unique_ptr<LoopUnderTest> under_test_ = GetParam()();
  // The labels of the work that has run, in order; written on the loop.
  std::vector<std::string> seen_;
  LoopUnderTest::Work Record(const std::string& what) {
    return [this, what] { seen_.push_back(what); };
  }
};

inline void LoopUnderTest::Hold(OneShotEvent& release) {
  auto held = std::make_shared<OneShotEvent>();
  loop().Post([held, &release] {
    held->Set();
    ASSERT_TRUE(release.Await());
  });
  ASSERT_TRUE(held->Await());
}

inline void LoopUnderTest::PostTogether(std::vector<Work> works) {
  OneShotEvent release;
  OneShotEvent ended;
  Hold(release);
  for (Work& work : works) loop().Post(std::move(work));
  loop().Post([this, &ended] { loop().Defer([&ended] { ended.Set(); }); });
  release.Set();
  ASSERT_TRUE(Await(ended));
}

inline void LoopUnderTest::RunTurn(Work work) {
  std::vector<Work> works;
  works.push_back(std::move(work));
  PostTogether(std::move(works));
}

TEST_P(LoopContract, RunsPostsInOrderOnTheLoop) {
  EXPECT_FALSE(loop().OnLoop());
  std::vector<LoopUnderTest::Work> works;
  bool on_loop = false;
  for (int i = 0; i < 100; ++i) works.push_back(Record(std::to_string(i)));
  works.push_back([&] { on_loop = loop().OnLoop(); });
  under_test_->PostTogether(std::move(works));
  EXPECT_TRUE(on_loop);
  ASSERT_EQ(seen_.size(), 100u);
  for (int i = 0; i < 100; ++i) EXPECT_EQ(seen_[static_cast<std::size_t>(i)], std::to_string(i));
}

TEST_P(LoopContract, TurnRunsOtherThreadsPostsThenOwnPostsThenDeferredWork) {
  std::vector<LoopUnderTest::Work> works;
  works.push_back([this] {
    seen_.push_back("first");
    loop().Defer(Record("deferred"));
    loop().Post([this] {
      seen_.push_back("posted");
      loop().Defer(Record("deferred later"));
      loop().Post(Record("posted by posted"));
    });
  });
  works.push_back(Record("second"));
  works.push_back(Record("third"));
  under_test_->PostTogether(std::move(works));
  AwaitNextTurns();
  EXPECT_THAT(seen_, ::testing::ElementsAre("first", "second", "third", "posted",
                                            "posted by posted", "deferred", "deferred later"));
}

TEST_P(LoopContract, PostFromTheLoopRunsAfterOtherThreadsPostsOfTheSameTurn) {
  int inbox = 0;
  std::vector<int> processed;
  std::vector<LoopUnderTest::Work> works;
  for (int i = 0; i < 5; ++i) {
    works.push_back([&] {
      if (inbox++ > 0) return;
      loop().Post([&] { processed.push_back(std::exchange(inbox, 0)); });
    });
  }
  under_test_->PostTogether(std::move(works));
  AwaitNextTurns();
  EXPECT_THAT(processed, ::testing::ElementsAre(5));
}

TEST_P(LoopContract, WorkPostedByDeferredWorkRunsWithoutAnotherThreadWakingTheLoop) {
  OneShotEvent done;
  loop().Post(
      [&] { loop().Defer([&] { loop().Post([&] { loop().Defer([&] { done.Set(); }); }); }); });
  EXPECT_TRUE(under_test_->Await(done));
}

TEST_P(LoopContract, TimerFiresOnTheLoopAndNotBeforeItsDeadline) {
  OneShotEvent fired;
  bool reached = false;
  bool on_loop = false;
  const Instant when = InMs(5);
  const TimerHandle timer = loop().At(when, [&] {
    reached = loop().Now().Reached(when);
    on_loop = loop().OnLoop();
    fired.Set();
  });
  EXPECT_TRUE(under_test_->Await(fired));
  EXPECT_TRUE(reached);
  EXPECT_TRUE(on_loop);
}

TEST_P(LoopContract, TimerFiresWhenEitherOfTheTwoClocksReachesItsDeadline) {
  const Instant now = loop().Now();
  const Instant never = Instant::InfiniteFuture();
  OneShotEvent by_boottime;
  OneShotEvent by_raw;
  const TimerHandle a =
      loop().At(Instant::FromReadings(now.boottime_ns() + 1'000'000, never.monotonic_raw_ns()),
                [&] { by_boottime.Set(); });
  EXPECT_TRUE(under_test_->Await(by_boottime));
  const TimerHandle b =
      loop().At(Instant::FromReadings(never.boottime_ns(), now.monotonic_raw_ns() + 1'000'000),
                [&] { by_raw.Set(); });
  EXPECT_TRUE(under_test_->Await(by_raw));
}

TEST_P(LoopContract, TimersFireByDeadlineThenInOrderOfCreation) {
  OneShotEvent done;
  std::vector<TimerHandle> timers;
  under_test_->RunTurn([&] {
    const Instant now = loop().Now();
    timers.push_back(loop().At(now.PlusNs(4'000'000), [&] { done.Set(); }));
    timers.push_back(loop().At(now.PlusNs(3'000'000), Record("third")));
    timers.push_back(loop().At(now.PlusNs(1'000'000), Record("first")));
    timers.push_back(loop().At(now.PlusNs(2'000'000), Record("second")));
    timers.push_back(loop().At(now.PlusNs(2'000'000), Record("second too")));
    timers.push_back(loop().At(Instant::InfiniteFuture(), Record("never")));
  });
  EXPECT_TRUE(under_test_->Await(done));
  EXPECT_THAT(seen_, ::testing::ElementsAre("first", "second", "second too", "third"));
}

TEST_P(LoopContract, NewEarlierTimerWakesSleepingLoop) {
  OneShotEvent done;
  const TimerHandle late = loop().At(InMs(3'600'000), Record("late"));
  AwaitNextTurns();  // the loop now sleeps until the late timer
  const TimerHandle early = loop().At(InMs(1), [&] { done.Set(); });
  EXPECT_TRUE(under_test_->Await(done));
  EXPECT_THAT(seen_, ::testing::IsEmpty());
}

TEST_P(LoopContract, CancelledTimerDoesNotFire) {
  OneShotEvent done;
  auto token = std::make_shared<int>();
  TimerHandle first;
  TimerHandle second;
  TimerHandle last;
  TimerHandle outside = loop().At(InMs(3'600'000), [token] {});
  outside.Cancel();
  EXPECT_EQ(token.use_count(), 1);
  // Both fall due in one turn, and the first to run cancels the other.
  under_test_->RunTurn([&] {
    const Instant due = loop().Now();
    first = loop().At(due, [&] {
      seen_.push_back("first");
      second.Cancel();
    });
    second = loop().At(due, Record("second"));
    last = loop().At(due.PlusNs(1'000'000), [&] { done.Set(); });
  });
  EXPECT_TRUE(under_test_->Await(done));
  EXPECT_THAT(seen_, ::testing::ElementsAre("first"));
  first.Cancel();  // has no effect, because this timer has fired
}

TEST_P(LoopContract, TimerCanBeSetAgainFromItsOwnCallback) {
  OneShotEvent done;
  TimerHandle timer;
  int fired = 0;
  std::function<void()> tick = [&] {
    if (++fired == 5) return done.Set();
    timer = loop().At(InMs(0), [&] { tick(); });
  };
  loop().Post([&] { tick(); });
  EXPECT_TRUE(under_test_->Await(done));
  EXPECT_EQ(fired, 5);
}

TEST_P(LoopContract, TimerIsCancelledByAssigningToItsHandleNotByAMove) {
  TimerHandle timer = loop().At(InMs(3'600'000), Record("a"));
  auto token = std::make_shared<int>();
  timer = loop().At(InMs(3'600'000), [token] {});
  TimerHandle other = std::move(timer);
  EXPECT_EQ(token.use_count(), 2);
  other = TimerHandle();
  EXPECT_EQ(token.use_count(), 1);
}

TEST_P(LoopContract, ChainOfPostedWorkDoesNotStarveTimer) {
  EXPECT_TRUE(TimerInterruptsChain(&Loop::Post));
}

TEST_P(LoopContract, ChainOfDeferredWorkDoesNotStarveTimer) {
  EXPECT_TRUE(TimerInterruptsChain(&Loop::Defer));
}

TEST_P(LoopContract, PostChainDoesNotStarveDeferredWorkOrOtherThreads) {
  bool begun = false;
  EXPECT_TRUE(Chain(&Loop::Post, [&] {
    if (!std::exchange(begun, true)) {
      loop().Defer(Record("deferred"));
      PostFromAnotherThread(Record("other"));
    }
    return seen_.size() == 2;
  }));
}

// Another thread posts kMany tasks at once. Meanwhile a timer fires and posts work, which defers
// further work, as a session's renewal does. All three steps must run before the last of those
// tasks.
TEST_P(LoopContract, FloodOfPostsFromOtherThreadKeepsOrderAndDoesNotStarveTimers) {
  int ran = 0;
  int ran_before_the_timers_work = kMany;
  TimerHandle timer;
  std::vector<LoopUnderTest::Work> works;
  works.push_back([&] {
    timer = loop().At(loop().Now(), [&] {
      loop().Post([&] { loop().Defer([&] { ran_before_the_timers_work = ran; }); });
    });
  });
  for (int i = 0; i < kMany; ++i) works.push_back([&ran, i] { EXPECT_EQ(ran++, i); });
  under_test_->PostTogether(std::move(works));
  AwaitNextTurns();
  EXPECT_EQ(ran, kMany);
  EXPECT_LT(ran_before_the_timers_work, kMany);
}

TEST_P(LoopContract, FloodOfTimersKeepsOrderAndDoesNotStarvePostedWork) {
  int fired = 0;
  int fired_before_the_post = kMany;
  OneShotEvent all;
  std::vector<TimerHandle> timers;
  under_test_->RunTurn([&] {
    const Instant now = loop().Now();
    for (int i = 0; i < kMany; ++i) {
      timers.push_back(loop().At(now, [&, i] {
        EXPECT_EQ(fired++, i);
        if (i == 0) loop().Post([&] { fired_before_the_post = fired; });
        if (fired == kMany) all.Set();
      }));
    }
  });
  ASSERT_TRUE(under_test_->Await(all));
  AwaitNextTurns();
  EXPECT_LT(fired_before_the_post, kMany);
}

// A backend's shutdown relies on this order: work that the Loop has posted to itself runs before
// work that another thread posts later, even if it takes several turns.
TEST_P(LoopContract, OwnPostsLeftForNextTurnRunBeforeLaterPostsOfOtherThreads) {
  int ran = 0;
  int ran_before_the_other = 0;
  OneShotEvent done;
  loop().Post([&] {
    for (int i = 0; i < kMany; ++i) loop().Post([&ran, i] { EXPECT_EQ(ran++, i); });
    PostFromAnotherThread([&] {
      ran_before_the_other = ran;
      done.Set();
    });
  });
  ASSERT_TRUE(under_test_->Await(done));
  AwaitNextTurns();
  EXPECT_EQ(ran_before_the_other, kMany);
}

TEST_P(LoopContract, WorkThatThrowsEndsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(under_test_->RunTurn([] { throw std::runtime_error("thrown by work"); }),
               "terminate");
}

TEST_P(LoopContract, DeferFromAnotherThreadAbortsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(loop().Defer([] {}), "the caller is on the Loop");
}

TEST_P(LoopContract, PendingWorkIsDestroyedWithTheLoop) {
  // Work that is always pending, because the end of each turn posts it again.
  struct Again {
    static void Run(Loop& loop, std::shared_ptr<int> token) {
      loop.Defer([&loop, token] { loop.Post([&loop, token] { Run(loop, token); }); });
    }
  };
  auto token = std::make_shared<int>();
  under_test_->RunTurn([&] { Again::Run(loop(), token); });
  under_test_->Destroy();
  EXPECT_EQ(token.use_count(), 1);
}

}  // namespace tenure

#endif  // TENURE_TESTS_LOOP_LOOP_CONTRACT_H_
