// GrpcLoop defers work briefly. ../streams/stream_loop_test.cc tests what it shares with EpollLoop.
#include "transport/grpc/grpc_loop.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <future>

#include "tests/support/patience.h"

namespace tenure::net {
namespace {

TEST(GrpcLoopTest, WorkDeferredBrieflyRunsOnAnOtherwiseIdleLoop) {
  std::promise<void> done;
  GrpcLoop loop;
  loop.Post([&] { loop.DeferBriefly([&] { done.set_value(); }); });
  done.get_future().wait();
}

TEST(GrpcLoopTest, WorkDeferredBrieflyRunsWhileTheLoopBusyPolls) {
  std::promise<void> done;
  GrpcLoop loop({.poll = absl::Hours(1)});
  int turns = 20;  // enough active turns for Pacing to begin busy-polling
  std::function<void()> turn = [&] {
    loop.pacing().MarkActive();
    if (--turns > 0) return loop.Defer(turn);
    loop.DeferBriefly([&] { done.set_value(); });
  };
  loop.Post(turn);
  EXPECT_EQ(done.get_future().wait_for(kChronoPatience), std::future_status::ready);
  loop.Stop();
}

}  // namespace
}  // namespace tenure::net
