#include "tenure/loop.h"

#include <atomic>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "loop/turn_budget.h"
#include "tenure/testing/world.h"
#include "tests/loop/loop_contract.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

class ThreadLoopUnderTest final : public LoopUnderTest {
 public:
  Loop& loop() override { return *loop_; }
  void Destroy() override { loop_ = nullptr; }

 private:
  std::unique_ptr<Loop> loop_ = NewThreadLoop();
};

class VirtualLoopUnderTest final : public LoopUnderTest {
 public:
  Loop& loop() override { return node_.loop(); }
  bool Await(OneShotEvent& event) override {
    return world_.RunUntil([&] { return event.IsSet(); }, absl::Seconds(20));
  }
  void Destroy() override { node_.Kill(); }
  void Hold(OneShotEvent& /*release*/) override {}

 private:
  testing::World world_{1};
  testing::VirtualNode& node_ = world_.AddNode("a");
};

INSTANTIATE_TEST_SUITE_P(Thread, LoopContract, ::testing::Values(LoopMaker([] {
                           return std::make_unique<ThreadLoopUnderTest>();
                         })));
INSTANTIATE_TEST_SUITE_P(Virtual, LoopContract, ::testing::Values(LoopMaker([] {
                           return std::make_unique<VirtualLoopUnderTest>();
                         })));

TEST(TurnBudgetTest, SlowWorkExhaustsBudgetByTime) {
  testing::World world(1);
  TurnBudget budget(world.AddNode("a").loop());
  int pieces = 0;
  for (; budget.TrySpend(); ++pieces) world.RunFor(absl::Milliseconds(5));
  EXPECT_EQ(pieces, 8);
}

TEST(TurnBudgetTest, QuickWorkExhaustsBudgetByCount) {
  testing::World world(1);
  TurnBudget budget(world.AddNode("a").loop(), /*pieces_max=*/100);
  int pieces = 0;
  while (budget.TrySpend()) ++pieces;
  EXPECT_EQ(pieces, 100);
}

TEST(VirtualLoopTest, TimerFiresEvenIfLoopIsOnlyDrivenByWaitsThatEndAtOnce) {
  testing::World world(1);
  Loop& loop = world.AddNode("a").loop();
  bool fired = false;
  const TimerHandle timer = loop.At(loop.Now().PlusNs(1), [&] { fired = true; });
  for (int i = 0; i < 10'000 && !fired; ++i) {
    bool begun = false;
    loop.Drive([&] { begun = true; }, [&] { return begun; });
  }
  EXPECT_TRUE(fired);
}

TEST(VirtualLoopTest, TransportStopRunsAllPostedWorkFirst) {
  testing::World world(1);
  testing::VirtualNode& node = world.AddNode("a");
  struct NullSink final : TransportSink {
    void OnPeer(Envelope /*envelope*/) override {}
    void OnClientRequests(ConnectionId /*id*/, std::vector<ClientRequest> /*requests*/) override {}
    void OnClientClosed(ConnectionId /*id*/) override {}
  } sink;
  const std::unique_ptr<Transport> transport = node.NewTransport();
  ASSERT_OK(transport->Start({.id = {"a", 1}, .address = "a:1"}, &sink));
  int ran = 0;
  for (int i = 0; i < 10'000; ++i) node.loop().Post([&ran] { ++ran; });
  transport->Stop();
  EXPECT_EQ(ran, 10'000);
}

TEST(ClockTest, BothClocksRunForward) {
  const Instant before = ReadMonotonicClocks();
  const Instant after = ReadMonotonicClocks();
  EXPECT_GE(after.LeaderElapsedNs(before), 0);
  EXPECT_GE(after.HolderElapsedNs(before), after.LeaderElapsedNs(before));
  EXPECT_GT(before.monotonic_raw_ns(), 0);
}

TEST(ThreadLoopTest, RunsAllPostsWhileManyThreadsSetAndCancelTimers) {
  constexpr int kThreads = 4;
  constexpr int kPosts = 2000;
  const std::unique_ptr<Loop> loop = NewThreadLoop();
  int ran = 0;
  OneShotEvent done;
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < kPosts; ++i) {
        const TimerHandle timer = loop->At(loop->Now().PlusNs(i % 3 * 1000), [] {});
        loop->Post([&] {
          if (++ran == kThreads * kPosts) done.Set();
        });
      }
    });
  }
  EXPECT_TRUE(done.Await());
  for (std::thread& thread : threads) thread.join();
}

TEST(ThreadLoopTest, TwoLoopsPostBackAndForthWithoutDeadlock) {
  const std::unique_ptr<Loop> a = NewThreadLoop();
  const std::unique_ptr<Loop> b = NewThreadLoop();
  OneShotEvent done;
  std::function<void(int)> bounce = [&](int left) {
    if (left == 0) return done.Set();
    (left % 2 == 0 ? a : b)->Post([&, left] { bounce(left - 1); });
  };
  bounce(1000);
  EXPECT_TRUE(done.Await());
}

// The destructor must not wait for work that posts itself again forever.
TEST(ThreadLoopTest, DestructorStopsLoopDespiteEndlessWork) {
  std::unique_ptr<Loop> loop = NewThreadLoop();
  OneShotEvent started;
  auto destroyed = std::make_shared<int>();
  loop->Post([&, destroyed] {
    struct Again {
      static void Run(Loop& on) {
        on.Post([&on] { Run(on); });
      }
    };
    Again::Run(*loop);
    started.Set();
  });
  ASSERT_TRUE(started.Await());
  loop = nullptr;
  EXPECT_EQ(destroyed.use_count(), 1);
}

}  // namespace
}  // namespace tenure
