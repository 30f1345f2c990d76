// A timer fires even if signals keep interrupting the loop's sleep.
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>

#include <memory>
#include <string>

#include "base/on_loop.h"
#include "tests/support/one_shot_event.h"
#include "tests/support/watch.h"
#include "transport/grpc/grpc_loop.h"
#include "transport/http2/epoll_loop.h"

namespace tenure {
namespace {

std::unique_ptr<Loop> NewLoopNamed(const std::string& name) {
  if (name == "GrpcLoop") return std::make_unique<net::GrpcLoop>();
  if (name == "EpollLoop") return std::make_unique<net::EpollLoop>();
  return NewThreadLoop();
}

// Signals `thread` again and again, until a timer of `loop` has fired.
void ExpectTimerFiresDespiteSignals(Loop& loop, pthread_t thread) {
  struct sigaction nothing = {};
  nothing.sa_handler = [](int) {};
  ASSERT_EQ(sigaction(SIGUSR1, &nothing, nullptr), 0);
  OneShotEvent fired;
  const TimerHandle timer = loop.At(loop.Now() + absl::Milliseconds(500), [&] { fired.Set(); });
  EXPECT_TRUE(
      process::Eventually([&] { return pthread_kill(thread, SIGUSR1) == 0 && fired.IsSet(); }));
}

pthread_t ThreadOf(Loop& loop) {
  return Await(loop, pthread_t(), [](auto done) { done(pthread_self()); });
}

class SignalsTest : public ::testing::TestWithParam<std::string> {};

TEST_P(SignalsTest, TimerFiresAlthoughSignalsKeepInterruptingTheLoopsSleep) {
  const std::unique_ptr<Loop> loop = NewLoopNamed(GetParam());
  ExpectTimerFiresDespiteSignals(*loop, ThreadOf(*loop));
}

INSTANTIATE_TEST_SUITE_P(, SignalsTest, ::testing::Values("ThreadLoop", "GrpcLoop", "EpollLoop"),
                         [](const auto& test) { return test.param; });

TEST(LentLoopSignalsTest, TimerFiresAlthoughSignalsKeepInterruptingTheOwnThread) {
  net::EpollLoop loop;
  const pthread_t thread = ThreadOf(loop);
  // The own thread lends the loop after it has answered the only waiting caller.
  ASSERT_TRUE(process::Eventually([&] {
    if (loop.Drive([] {}, [] { return true; })) return true;
    loop.NoteWaiter(true);
    loop.RunOnLoop([&] { loop.NoteWaiter(false); });
    return false;
  }));
  ExpectTimerFiresDespiteSignals(loop, thread);
}

}  // namespace
}  // namespace tenure
