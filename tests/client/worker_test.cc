// Where Worker::Stop waits for the worker's threads, and where it must not.
#include "client/waiting/worker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stop_token>

#include "tenure/local.h"
#include "tests/support/status.h"

namespace tenure::client_internal {
namespace {

// The worker's thread runs until the test lets it return.
class WorkerTest : public ::testing::Test {
 protected:
  WorkerTest() {
    EXPECT_OK(worker_.StartThread(loop(), [this] {
      may_return_.get_future().wait();
      has_returned_ = true;
    }));
  }
  ~WorkerTest() override {
    may_return_.set_value();
    Stop();
    EXPECT_TRUE(has_returned_);
    EXPECT_EQ(joins_, 1);
  }

  Loop& loop() const { return coordinator_.backend()->loop(); }
  void Stop() {
    worker_.Stop(absl::CancelledError("stopped"), [this] { ++joins_; });
  }

  const Coordinator coordinator_ = *OpenLocal();
  int reports_ = 0;
  Worker worker_{[this](const absl::Status&) {
    ++reports_;
    Stop();
  }};
  std::promise<void> may_return_;
  std::atomic<bool> has_returned_ = false;
  int joins_ = 0;
};

TEST_F(WorkerTest, StopInACallbackOfAnyWorkersStopTokenDoesNotWait) {
  const std::stop_source source;
  const std::stop_callback on_stop(source.get_token(), [this] { Stop(); });
  Worker::FireStop(source);
  EXPECT_TRUE(worker_.is_ending());
  EXPECT_EQ(joins_, 0);
}

TEST_F(WorkerTest, StopInOnErrorDoesNotWaitAndTheFirstErrorStays) {
  worker_.Fail(absl::NotFoundError("first"));
  worker_.Fail(absl::NotFoundError("second"));
  EXPECT_EQ(worker_.status(), absl::NotFoundError("first"));
  EXPECT_EQ(reports_, 1);
  EXPECT_EQ(joins_, 0);
}

TEST_F(WorkerTest, OwnThreadDoesNotJoinItselfFromInsideAnotherWorkersOnError) {
  std::promise<void> started;
  std::promise<void> stopped;
  EXPECT_OK(worker_.StartThread(loop(), [&] {
    started.get_future().wait();
    Worker([this](const absl::Status&) { Stop(); }).Fail(absl::NotFoundError("other"));
    stopped.set_value();
  }));
  std::future<void> has_stopped = stopped.get_future();
  started.set_value();
  has_stopped.wait();
  EXPECT_EQ(joins_, 0);
}

}  // namespace
}  // namespace tenure::client_internal
