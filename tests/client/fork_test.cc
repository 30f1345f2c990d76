// A forked child gets copies of its parent's handles, but must not use or end the parent's
// sessions.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <memory>
#include <stop_token>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "client/errors/fork_check.h"
#include "client/fixture.h"
#include "client/in_child.h"
#include "tenure/backend.h"
#include "tenure/local.h"
#include "tenure/lock_set.h"
#include "tenure/loop.h"
#include "tenure/mutex.h"
#include "tenure/session.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

TEST(ForkTest, CallsInAForkedChildAreRefusedAndTheParentKeepsItsLock) {
  auto coordinator = std::make_unique<Coordinator>(*OpenLocal());
  auto session = std::make_unique<Session>(*coordinator->OpenSession());
  auto mutex = std::make_unique<Mutex>(session->mutex("a"));
  auto guard = std::make_unique<LockGuard>(*mutex->Lock());
  EXPECT_TRUE(InChild([&] {
    const auto refused = absl::StatusCode::kFailedPrecondition;
    const bool answers = !guard->Valid() && !session->Valid() &&
                         mutex->Lock().status().code() == refused &&
                         coordinator->mutex("b").TryLock().status().code() == refused &&
                         coordinator->OpenSession().status().code() == refused &&
                         coordinator->Status().status().code() == refused &&
                         mutex->Inspect().status().code() == refused &&
                         guard->Unlock().code() == refused && session->Close().code() == refused;
    guard = nullptr;
    mutex = nullptr;
    session = nullptr;
    coordinator = nullptr;
    return answers;
  }));
  EXPECT_TRUE(guard->Valid());
  EXPECT_OK(guard->Unlock());
}

// Forwards every call to another backend.
class ForwardingBackend : public Backend {
 public:
  explicit ForwardingBackend(std::shared_ptr<Backend> below) : below_(std::move(below)) {}
  void Call(Command command, CallOptions options, Done done) override {
    below_->Call(std::move(command), options, std::move(done));
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    below_->Listen(session, after, std::move(sink));
  }
  void Unlisten(SessionId session) override { below_->Unlisten(session); }
  Loop& loop() override { return below_->loop(); }
  void Shutdown() override { below_->Shutdown(); }

 private:
  const std::shared_ptr<Backend> below_;
};

// A backend that never answers OpenSession, and forwards all other commands.
class SlowToOpen final : public ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;
  void Call(Command command, CallOptions options, Done done) override {
    if (!std::holds_alternative<OpenSession>(command.operation))
      return ForwardingBackend::Call(std::move(command), options, std::move(done));
    kept_.push_back(std::move(done));
  }
  void Shutdown() override {
    kept_.clear();
    ForwardingBackend::Shutdown();
  }

 private:
  std::vector<Done> kept_;
};

TEST(ForkTest, StopRequestInAChildDoesNotCancelTheParentsSessionOpening) {
  const auto backend = std::make_shared<SlowToOpen>(OpenLocal()->backend());
  Coordinator coordinator(backend);
  std::stop_source stop;
  int calls = 0;
  coordinator.OpenSession({.cancel = stop.get_token()},
                          [&](const absl::StatusOr<Session>&) { ++calls; });
  coordinator.mutex("a").Lock({.cancel = stop.get_token()},
                              [&](const absl::StatusOr<LockGuard>&) { ++calls; });
  ASSERT_EQ(calls, 0);
  EXPECT_TRUE(InChild([&] {
    stop.request_stop();
    return calls == 0;
  }));
  stop.request_stop();
  EXPECT_EQ(calls, 2);
}

TEST(ForkTest, StopRequestInAChildDoesNotCancelTheParentsLockWait) {
  Coordinator coordinator = *OpenLocal();
  const LockGuard held = *coordinator.mutex("a").Lock();
  std::stop_source stop;
  int calls = 0;
  coordinator.mutex("a").Lock({.cancel = stop.get_token()},
                              [&](const absl::StatusOr<LockGuard>&) { ++calls; });
  EXPECT_TRUE(InChild([&] {
    stop.request_stop();
    return calls == 0;
  }));
  stop.request_stop();
  EXPECT_EQ(calls, 1);
}

// Blocks a thread inside Now() or At(), so that the thread holds its mutexes while another thread
// forks.
class BlockingLoop final : public Loop {
 public:
  enum class Where { kNowhere, kNow, kAt };

  explicit BlockingLoop(Loop& under) : under_(under) {}
  // The next thread that reaches `where` blocks until Unblock().
  void BlockAt(Where where) {
    blocked_ = false;
    where_ = where;
  }
  void AwaitBlocked() const { blocked_.wait(false); }
  void Unblock() {
    where_ = Where::kNowhere;
    where_.notify_all();
  }

  Instant Now() override {
    Pass(Where::kNow);
    return under_.Now();
  }
  TimerHandle At(Instant when, absl::AnyInvocable<void() &&> wake) override {
    Pass(Where::kAt);
    return under_.At(when, std::move(wake));
  }
  void Post(absl::AnyInvocable<void() &&> work) override { under_.Post(std::move(work)); }
  void Defer(absl::AnyInvocable<void() &&> work) override { under_.Defer(std::move(work)); }
  bool OnLoop() const override { return under_.OnLoop(); }

 private:
  void Pass(Where point) {
    if (where_ != point) return;
    blocked_ = true;
    blocked_.notify_all();
    where_.wait(point);
  }

  Loop& under_;
  std::atomic<Where> where_{Where::kNowhere};
  std::atomic<bool> blocked_{false};
};

class BackendWithBlockingLoop final : public ForwardingBackend {
 public:
  using ForwardingBackend::ForwardingBackend;
  Loop& loop() override { return loop_; }

  BlockingLoop loop_{ForwardingBackend::loop()};
};

TEST(ForkTest, ChildDoesNotBlockOnMutexesHeldAtTheFork) {
  const auto refused = [](const Mutex& mutex) {
    absl::Status status;
    mutex.TryLock([&status](const absl::StatusOr<LockGuard>& guard) { status = guard.status(); });
    return status.code() == absl::StatusCode::kFailedPrecondition;
  };
  const auto backend = std::make_shared<BackendWithBlockingLoop>(OpenLocal()->backend());
  Coordinator coordinator(backend);
  Session session = *coordinator.OpenSession();
  backend->loop_.BlockAt(BlockingLoop::Where::kNow);
  std::thread looks([&] { EXPECT_TRUE(session.Valid()); });  // blocks with the session's mutex held
  backend->loop_.AwaitBlocked();
  EXPECT_TRUE(InChild(
      [&] { return session.ttl() == absl::ZeroDuration() && refused(session.mutex("a")); }));
  backend->loop_.Unblock();
  looks.join();

  backend->loop_.BlockAt(BlockingLoop::Where::kAt);
  std::thread asks([&] {  // blocks in At() with the coordinator's mutex held
    EXPECT_OK(coordinator.mutex("a").Lock({.wait = kPatience}));
  });
  backend->loop_.AwaitBlocked();
  EXPECT_TRUE(InChild([&] { return refused(coordinator.mutex("a")); }));
  backend->loop_.Unblock();
  asks.join();
}

TEST(ForkTest, ChildCanDropALockSetWhoseLostCallbackWasRunningAtTheFork) {
  Coordinator coordinator = *OpenLocal();
  LockSetGuard set = *coordinator.AcquireAll({{"a"}, {"b"}});
  std::atomic<int> stage = 0;
  const auto reach = [&stage](int next) {
    stage = next;
    stage.notify_all();
  };
  const std::stop_callback on_lost(set.lost(), [&] {
    reach(1);
    stage.wait(1);
  });
  std::thread breaks([&] { EXPECT_OK(coordinator.BreakLock("a", set.token(), "")); });
  stage.wait(0);
  EXPECT_TRUE(InChild([&] {
    set = LockSetGuard();
    return true;
  }));
  EXPECT_TRUE(InChild([&] {
    absl::Status answer;
    set.Unlock(absl::ZeroDuration(),
               [&answer](absl::Status status) { answer = std::move(status); });
    return answer.code() == absl::StatusCode::kFailedPrecondition;
  }));
  reach(2);
  breaks.join();
}

TEST(ForkTest, ChildCanOpenItsOwnCoordinator) {
  const Coordinator parents = *OpenLocal();
  EXPECT_TRUE(InChild([] {
    Coordinator own = *OpenLocal();
    const bool locked = own.mutex("a").Lock().status().ok();
    return locked;
  }));
}

// A sanitizer needs pages of its own.
TEST(ForkTest, ForkCheckDetectsAChildEvenIfMmapFails_NoSanitizer) {
  EXPECT_TRUE(InChild([] {
    rlimit usual{};
    getrlimit(RLIMIT_AS, &usual);
    const rlimit none{0, usual.rlim_max};
    setrlimit(RLIMIT_AS, &none);
    const client_internal::ForkCheck check;
    setrlimit(RLIMIT_AS, &usual);
    return !check.InChild() && InChild([&] { return check.InChild(); });
  }));
}

using ForkedClientTest = client_internal::ClientTest;

TEST_F(ForkedClientTest, LockSetInAChildReturnsAnEmptyLostToken) {
  const LockSetGuard set = client_.AcquireAll({{"a"}, {"b"}}).value();
  ASSERT_TRUE(set.lost().stop_possible());
  EXPECT_TRUE(InChild([&] { return !set.lost().stop_possible(); }));
}

TEST_F(ForkedClientTest, StopInAChildDoesNotEndTheParentsCampaignBackoff) {
  net_->script = Reply{.code = ReplyCode::kLimit};
  SetFate<Campaign>(client_internal::Fate::kScript);
  std::stop_source stop;
  client_internal::Captured<absl::Status> ran;
  client_.election("e").Run(
      {.cancel = stop.get_token()}, [](const Leadership&, const Election::Again&) {},
      ran.Callback());
  world_.RunFor(absl::Milliseconds(1));
  const auto ends = [&] {
    stop.request_stop();
    return world_.RunUntil([&] { return ran.ready(); }, absl::Milliseconds(1));
  };
  EXPECT_TRUE(InChild([&] { return !ends(); }));
  EXPECT_TRUE(ends());
}

}  // namespace
}  // namespace tenure
