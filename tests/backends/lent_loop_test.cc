// A member on http2 lends its Loop to a lone blocking caller (Loop::Drive). These tests end the
// member, or the process, while that caller's thread runs the member.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <future>
#include <memory>
#include <thread>
#include <utility>

#include "client/waiting/blocking.h"
#include "tenure/backend.h"
#include "tenure/http2/connect.h"
#include "tenure/http2/transport.h"
#include "tenure/member.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

// A cluster of one member, and a thread that drives the member's Loop while it waits for a lock.
class DrivenMember {
 public:
  DrivenMember() {
    std::packaged_task<absl::Status()> wait([this] { return DriveUntilAnswered(); });
    outcome_ = wait.get_future();
    const std::future<void> drives = drives_.get_future();
    caller_ = std::thread(std::move(wait));
    drives.wait();
    while (coordinator_.mutex("a").Inspect().value().waiting == 0) std::this_thread::yield();
  }
  ~DrivenMember() {
    member = nullptr;
    // exit() may run this destructor on the caller's thread.
    caller_.get_id() == std::this_thread::get_id() ? caller_.detach() : caller_.join();
  }

  Loop& loop() { return coordinator_.backend()->loop(); }
  // Waits for the end of the caller's wait.
  absl::Status Outcome() { return outcome_.get(); }

  std::unique_ptr<Member> member =
      Member::Start(
          {.id = "n1", .cluster = "n1=127.0.0.1:1", .listen = "127.0.0.1:0", .assert_new = true},
          http2::NewTransport(), NewMemoryStorage())
          .value();
  LockGuard held = member->coordinator().mutex("a").Lock().value();

 private:
  // Like Mutex::Lock, which would give the Loop back before a test could act.
  absl::Status DriveUntilAnswered() {
    Mutex mutex = coordinator_.mutex("a");
    client_internal::Answer<absl::Status> answer(&loop());
    const auto begin = [&] {
      mutex.Lock({}, [&](const absl::StatusOr<LockGuard>& guard) { answer.Set(guard.status()); });
      drives_.set_value();
    };
    while (!loop().Drive(begin, [&] { return answer.ready(); }))
      EXPECT_TRUE(absl::IsAborted(mutex.TryLock().status()));
    return answer.Wait();
  }

  Coordinator coordinator_ = member->coordinator();
  std::promise<void> drives_;
  std::future<absl::Status> outcome_;
  std::thread caller_;
};

// The codes that Member::Stop documents.
::testing::AssertionResult EndedByStop(const absl::Status& status) {
  if (absl::IsCancelled(status) || absl::IsUnknown(status)) return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << status;
}

TEST(LentLoopTest, MemberServesOthersOnTheCallersThreadAndAfterTheCallerHasLeft) {
  DrivenMember driven;
  const Coordinator remote = http2::Connect({driven.member->address()}).value();
  EXPECT_OK(remote.mutex("b").TryLock());
  EXPECT_OK(driven.held.Unlock(kPatience));
  EXPECT_EQ(driven.Outcome(), absl::OkStatus());
  EXPECT_OK(remote.mutex("a").Lock({.wait = kPatience}));
}

TEST(LentLoopTest, StopEndsTheWaitOfTheDrivingCaller) {
  DrivenMember driven;
  driven.member->Stop();
  EXPECT_TRUE(EndedByStop(driven.Outcome()));
}

TEST(LentLoopTest, ShutdownSucceedsAndEndsTheWaitOfTheDrivingCaller) {
  DrivenMember driven;
  EXPECT_EQ(driven.member->Shutdown(kPatience), absl::OkStatus());
  EXPECT_EQ(driven.Outcome().code(), absl::StatusCode::kCancelled);
  EXPECT_FALSE(driven.held.Valid());
}

TEST(LentLoopTest, DestructionOnAnotherThreadEndsTheWaitOfTheDrivingCaller) {
  DrivenMember driven;
  driven.member = nullptr;
  EXPECT_TRUE(EndedByStop(driven.Outcome()));
}

TEST(LentLoopTest, DestructionInCallbackOnTheCallersThreadEndsItsWait) {
  DrivenMember driven;
  driven.loop().Post([&] { driven.member = nullptr; });
  EXPECT_TRUE(EndedByStop(driven.Outcome()));
}

class LentLoopExitTest : public ::testing::Test {
 protected:
  static constexpr int kExitStatus = 7;

  LentLoopExitTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
  // exit() destroys the result.
  static DrivenMember& StartGlobal() {
    alarm(kPatienceSeconds);  // kills a hanging process, which fails the test
    static DrivenMember driven;
    return driven;
  }
};

TEST_F(LentLoopExitTest, ExitOnAnotherThreadEndsCleanly) {
  EXPECT_EXIT(
      {
        StartGlobal();
        std::exit(kExitStatus);
      },
      ::testing::ExitedWithCode(kExitStatus), "");
}

TEST_F(LentLoopExitTest, ExitInCallbackOnTheCallersThreadEndsCleanly) {
  EXPECT_EXIT(
      {
        StartGlobal().loop().Post([] { std::exit(kExitStatus); });
        for (;;) pause();
      },
      ::testing::ExitedWithCode(kExitStatus), "");
}

}  // namespace
}  // namespace tenure
