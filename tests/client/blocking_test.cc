#include "client/waiting/blocking.h"

#include <gtest/gtest.h>

#include <semaphore>
#include <thread>
#include <utility>

namespace tenure::client_internal {
namespace {

// A Loop that accepts every Drive(), and blocks the driving thread until work is posted.
class LendingLoop : public Loop {
 public:
  using Work = absl::AnyInvocable<void() &&>;

  Instant Now() override { return {}; }
  TimerHandle At(Instant /*when*/, Work /*wake*/) override { return {}; }
  void Post(Work /*work*/) override { posted_.release(); }
  void Defer(Work /*work*/) override {}
  bool OnLoop() const override { return false; }
  bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> /*done*/) override {
    begin();
    posted_.acquire();
    return true;
  }

 private:
  std::binary_semaphore posted_{0};
};

TEST(BlockingCallTest, AnswerFromAnotherThreadWakesACallerThatDrivesTheLoop) {
  LendingLoop loop;
  std::jthread other;
  const absl::Status answer = Block<absl::Status>(loop, [&](auto done) {
    other = std::jthread([done = std::move(done)] { done(absl::CancelledError("stopped")); });
  });
  EXPECT_EQ(answer.code(), absl::StatusCode::kCancelled);
}

TEST(BlockingCallTest, LongCallGivesTheLoopBackAndStillGetsItsAnswer) {
  struct SlowLoop final : LendingLoop {
    Instant Now() override { return Instant() + absl::Milliseconds(driven_ms); }
    bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) override {
      begin();
      while (!done() && driven_ms < 1000) ++driven_ms;
      given_back.release();
      return true;
    }
    int driven_ms = 0;
    std::binary_semaphore given_back{0};
  } loop;
  std::jthread other;
  const absl::Status answer = Block<absl::Status>(loop, [&](auto done) {
    other = std::jthread([&loop, done = std::move(done)] {
      loop.given_back.acquire();
      done(absl::AbortedError("late"));
    });
  });
  EXPECT_TRUE(absl::IsAborted(answer));
  EXPECT_EQ(loop.driven_ms, 10);
}

}  // namespace
}  // namespace tenure::client_internal
