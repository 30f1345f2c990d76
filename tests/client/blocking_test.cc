#include "client/waiting/blocking.h"

#include <gtest/gtest.h>

#include <semaphore>
#include <thread>
#include <utility>

namespace tenure::client_internal {
namespace {

// A Loop that accepts every Drive(), and blocks the driving thread until work is posted.
class LendingLoop final : public Loop {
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

}  // namespace
}  // namespace tenure::client_internal
