// Users' functions that are stackful coroutines, and yield while Tenure's frames are on their
// stacks. The sanitizers cannot follow a switch of stacks.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <ucontext.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "client/waiting/worker.h"
#include "tenure/idempotency.h"
#include "tenure/local.h"
#include "tenure/mutex.h"
#include "tests/support/status.h"

namespace tenure::fibers_test {
namespace {

// Its stack becomes unreadable when its function returns, so a later read of it crashes the test.
class Fiber {
 public:
  explicit Fiber(std::function<void(Fiber&)> main) : main_(std::move(main)) {
    getcontext(&own_);
    own_.uc_stack = {.ss_sp = stack_, .ss_flags = 0, .ss_size = kStackBytes};
    own_.uc_link = &resumer_;
    makecontext(&own_, &Fiber::Begin, 0);
    beginning_ = this;
    Resume();
  }
  Fiber(const Fiber&) = delete;
  ~Fiber() {
    EXPECT_TRUE(has_ended_);
    munmap(stack_, kStackBytes);
  }

  void Resume() {
    swapcontext(&resumer_, &own_);
    if (has_ended_) mprotect(stack_, kStackBytes, PROT_NONE);
  }
  void Yield() { swapcontext(&own_, &resumer_); }

 private:
  static constexpr std::size_t kStackBytes = 1 << 20;

  static void Begin() {
    Fiber& self = *beginning_;
    self.main_(self);
    self.has_ended_ = true;
  }

  static inline Fiber* beginning_ = nullptr;
  const std::function<void(Fiber&)> main_;
  void* const stack_ =
      mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ucontext_t own_ = {}, resumer_ = {};
  bool has_ended_ = false;
};

// The parameter chooses Execute with a lock in place of WithLock.
class FibersTest : public ::testing::TestWithParam<bool> {
 protected:
  // Returns a fiber's function that yields once under `lock`.
  std::function<void(Fiber&)> YieldsUnder(const std::string& lock) {
    return [this, lock](Fiber& fiber) {
      const auto operation = [&](Attempt& /*attempt*/) {
        fiber.Yield();
        return std::string();
      };
      EXPECT_OK(GetParam()
                    ? client_.idempotency("s").Execute(lock, "", operation, {.lock = lock}).status()
                    : client_.mutex(lock).WithLock([&] { fiber.Yield(); }));
    };
  }
  absl::StatusCode EndlessWaitFor(const std::string& lock) {
    return client_.mutex(lock).Lock().status().code();
  }

  static constexpr absl::StatusCode kGranted = absl::StatusCode::kOk;
  static constexpr absl::StatusCode kRefused = absl::StatusCode::kFailedPrecondition;
  const Coordinator client_ = *OpenLocal();
};
INSTANTIATE_TEST_SUITE_P(Functions, FibersTest, ::testing::Bool());

TEST_P(FibersTest, FunctionsMayEndInAnyOrder_NoSanitizer) {
  Fiber a(YieldsUnder("a")), b(YieldsUnder("b")), c(YieldsUnder("c"));
  b.Resume();
  ASSERT_EQ(EndlessWaitFor("b"), kGranted);
  EXPECT_EQ(EndlessWaitFor("c"), kRefused);
  EXPECT_EQ(EndlessWaitFor("a"), kRefused);
  a.Resume();
  EXPECT_EQ(EndlessWaitFor("a"), kGranted);
  EXPECT_EQ(EndlessWaitFor("c"), kRefused);
  c.Resume();
  EXPECT_EQ(EndlessWaitFor("c"), kGranted);
}

TEST_P(FibersTest, FunctionMayEndOnAnotherThread_NoSanitizer) {
  Fiber moves(YieldsUnder("moves")), stays(YieldsUnder("stays"));
  std::thread([&] {
    moves.Resume();
    EXPECT_EQ(EndlessWaitFor("moves"), kGranted);
  }).join();
  EXPECT_EQ(EndlessWaitFor("stays"), kRefused);
  stays.Resume();
  EXPECT_EQ(EndlessWaitFor("moves"), kGranted);
}

TEST_P(FibersTest, FunctionMayOutliveTheThreadThatBeganIt_NoSanitizer) {
  std::optional<Fiber> first, second;
  std::thread([&] {
    first.emplace(YieldsUnder("first"));
    second.emplace(YieldsUnder("second"));
  }).join();
  second->Resume();
  first->Resume();
  Fiber own(YieldsUnder("own"));
  EXPECT_EQ(EndlessWaitFor("first"), kGranted);
  EXPECT_EQ(EndlessWaitFor("own"), kRefused);
  own.Resume();
}

TEST(FibersAndWorkersTest, StopWaitsAgainOnceCallbacksHaveEndedInAnyOrder_NoSanitizer) {
  using client_internal::Worker;
  const auto yields_in_a_stop_callback = [](Fiber& fiber) {
    const std::stop_source source;
    const std::stop_callback on_stop(source.get_token(), [&] { fiber.Yield(); });
    Worker::FireStop(source);
  };
  const auto yields_in_on_error = [](Fiber& fiber) {
    Worker([&](const absl::Status&) { fiber.Yield(); }).Report(absl::UnavailableError("down"));
  };
  Fiber first(yields_in_a_stop_callback), second(yields_in_on_error);
  first.Resume();
  second.Resume();

  const Coordinator client = *OpenLocal();
  Worker worker(nullptr);
  ASSERT_OK(worker.StartThread(client.backend()->loop(), [] {}));
  bool has_joined = false;
  worker.Stop(absl::CancelledError("stopped"), [&] { has_joined = true; });
  EXPECT_TRUE(has_joined);
}

}  // namespace
}  // namespace tenure::fibers_test
