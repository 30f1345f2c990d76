// A callback may end the process with exit(), which destroys global objects on the callback's
// thread. Their destructors may use the library. Each test runs in a process of its own.
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "tenure/grpc/connect.h"
#include "tenure/local.h"
#include "tenure/member.h"
#include "tests/member/passing_storage.h"
#include "tests/support/during_exit.h"
#include "tests/support/patience.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/transports.h"
#ifdef TENURE_WITH_SQLITE
#include "tenure/sqlite/storage.h"
#endif

namespace tenure {
namespace {

constexpr int kStatus = 7;

class FailingStorage final : public member::PassingStorage {
 public:
  explicit FailingStorage(const std::atomic<bool>* fails)
      : PassingStorage(NewMemoryStorage()), fails_(*fails) {}
  void Write(raft::WriteBatch batch, absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (fails_) return std::move(done)(absl::InternalError("the disk is gone"));
    PassingStorage::Write(std::move(batch), std::move(done));
  }

 private:
  const std::atomic<bool>& fails_;
};

// The global variables of a typical service.
struct Globals {
  std::unique_ptr<Member> member;
  Coordinator coordinator;
  LockGuard guard;
};
Globals& Global() {
  static Globals globals;
  alarm(kPatienceSeconds);  // kills a hanging process, which fails the test
  return globals;
}

// Asks GoogleTest only once, because exit() destroys its state.
TransportKind ChosenTransport() {
  static const TransportKind kind = for_testing::TransportOf(0);
  return kind;
}

absl::StatusOr<std::unique_ptr<Member>> StartAlone(std::unique_ptr<Storage> storage,
                                                   MemberOptions options = {}) {
  options.id = "n1";
  options.cluster = "n1=127.0.0.1:1";
  options.listen = "127.0.0.1:0";
  options.assert_new = true;
  return Member::Start(std::move(options), for_testing::NewTransportOf(ChosenTransport()),
                       std::move(storage));
}

// Connects with the same library as the member's.
Coordinator ConnectTo(const Member& member) {
  return *grpc::Connect({member.address()}, {.transport = ChosenTransport()});
}

// Holds a lock, and calls exit() in the callback of a second Lock call.
[[noreturn]] void ExitInACallback() {
  Global().guard = *Global().coordinator.mutex("a").Lock();
  Global().coordinator.mutex("a").Lock({.wait = absl::Milliseconds(1)},
                                       [](const auto&) { std::exit(kStatus); });
  for (;;) pause();
}

class ExitTest : public ::testing::Test {
 protected:
  ExitTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(ExitTest, ExitInMembersOnStoppedCallbackEndsCleanly) {
  EXPECT_EXIT(
      {
        std::atomic<bool> fails{false};
        MemberOptions options;
        options.on_stopped = [](const absl::Status&) { std::exit(kStatus); };
        Global().member = *StartAlone(std::make_unique<FailingStorage>(&fails), std::move(options));
        Global().coordinator = Global().member->coordinator();
        Global().guard = *Global().coordinator.mutex("a").Lock();
        fails = true;
        Global().guard.Unlock(absl::Hours(1)).IgnoreError();
      },
      ::testing::ExitedWithCode(kStatus), "");
}

TEST_F(ExitTest, ExitInCallbackOfMembersCoordinatorEndsCleanly) {
  EXPECT_EXIT(
      {
        Global().member = *StartAlone(NewMemoryStorage());
        Global().coordinator = Global().member->coordinator();
        ExitInACallback();
      },
      ::testing::ExitedWithCode(kStatus), "");
}

TEST_F(ExitTest, ExitInCallbackOfRemoteClientEndsCleanly) {
  EXPECT_EXIT(
      {
        Global().member = *StartAlone(NewMemoryStorage());
        Global().coordinator = ConnectTo(*Global().member);
        ExitInACallback();
      },
      ::testing::ExitedWithCode(kStatus), "");
}

TEST_F(ExitTest, ExitInCallbackOfLocalCoordinatorEndsCleanly) {
  EXPECT_EXIT(
      {
        Global().coordinator = *OpenLocal();
        ExitInACallback();
      },
      ::testing::ExitedWithCode(kStatus), "");
}

#ifdef TENURE_WITH_SQLITE
TEST_F(ExitTest, ClientAndMemberOnDiskStillWorkAndMemberCanRestartWhileProcessExits) {
  const auto use_during_exit = [] {
    const testing::ScratchDirectory directory;
    const auto start = [&] { return *StartAlone(sqlite::NewStorage({directory.path()})); };
    const auto works = [](const Member& member) {
      absl::StatusOr<LockGuard> guard = ConnectTo(member).mutex("a").Lock();
      return guard.ok() && guard->Unlock(kPatience).ok();
    };
    std::unique_ptr<Member> member = start();
    if (!works(*member)) return;
    testing::DuringExit([&] {
      bool worked = works(*member);
      member = nullptr;
      worked = worked && works(*start());
      std::filesystem::remove_all(directory.path());
      return worked ? kStatus : 1;
    });
  };
  EXPECT_EXIT(use_during_exit(), ::testing::ExitedWithCode(kStatus), "");
}
#endif

}  // namespace
}  // namespace tenure
