// Tenure's calls as asynchronous operations of Asio.
// clang-format off
#include "tests/support/asio_coroutines.h"
// clang-format on

#include <asio/bind_allocator.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/detached.hpp>
#include <asio/strand.hpp>
#include <chrono>
#include <functional>
#include <latch>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>
#include <vector>

#include "client/fixture.h"
#include "gtest/gtest.h"
#include "tenure/awaitable.h"
#include "tenure/local.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

// The client runs on virtual time, and the test polls the io_context itself.
class AsioOperationTest : public client_internal::ClientTest {
 protected:
  // Returns an Asio completion token that stores the result's status code in `code_`. Its handler
  // holds a copy of `handlers_`, so that HandlerExists() can tell whether the handler is alive.
  auto Token() {
    return asio::bind_cancellation_slot(
        signal_.slot(), asio::bind_executor(*context_, [this, share = handlers_](auto result) {
          code_ = StatusOf(result).code();
        }));
  }
  static absl::Status StatusOf(const absl::Status& status) { return status; }
  template <typename T>
  static absl::Status StatusOf(const absl::StatusOr<T>& result) {
    return result.status();
  }
  bool HandlerExists() const { return handlers_.use_count() > 1; }

  // Runs all pending work. Returns the code that a handler received meanwhile, if any.
  std::optional<absl::StatusCode> Settle() {
    world_.RunFor(absl::Milliseconds(100));
    if (context_ != nullptr) {
      context_->restart();
      context_->poll();
    }
    return std::exchange(code_, std::nullopt);
  }
  std::uint64_t Waiting(const std::string& lock) {
    client_internal::Captured<absl::StatusOr<LockDescription>> described;
    rival_.mutex(lock).Inspect(absl::Seconds(5), described.Callback());
    EXPECT_TRUE(world_.RunUntil([&] { return described.ready(); }, absl::Seconds(5)));
    return (*described)->waiting;
  }

  // Expects that both Asio's cancellation slot and the stop token cancel a wait. `call(cancel)`
  // returns an Awaitable that waits.
  template <typename Call>
  void ExpectEndsWithSlotOrToken(Call call) {
    for (const bool by_slot : {true, false}) {
      std::stop_source own;
      call(own.get_token()).With(Token());
      ASSERT_EQ(Settle(), std::nullopt);
      if (by_slot) {
        signal_.emit(asio::cancellation_type::terminal);
      } else {
        own.request_stop();
      }
      ASSERT_EQ(Settle(), absl::StatusCode::kCancelled) << "by the slot: " << by_slot;
    }
  }

  asio::cancellation_signal signal_;
  std::optional<absl::StatusCode> code_;
  const std::shared_ptr<int> handlers_ = std::make_shared<int>();
  std::unique_ptr<asio::io_context> context_ = std::make_unique<asio::io_context>();
};

TEST_F(AsioOperationTest, PendingHandlerKeepsItsContextRunning) {
  client_internal::Guard held = Lock(rival_, "a");
  co::Lock(client_.mutex("a")).With(Token());
  EXPECT_EQ(Settle(), std::nullopt);
  EXPECT_FALSE(context_->stopped());
  held = LockGuard();
  EXPECT_EQ(Settle(), absl::StatusCode::kOk);
  EXPECT_TRUE(context_->stopped());
}

TEST_F(AsioOperationTest, ImmediateAnswerDoesNotRunTheHandlerInline) {
  asio::post(*context_, [this] {
    co::Await<absl::Status>([](auto done) { std::move(done)(absl::OkStatus()); }).With(Token());
    EXPECT_EQ(code_, std::nullopt);
  });
  EXPECT_EQ(Settle(), absl::StatusCode::kOk);
}

TEST_F(AsioOperationTest, DroppedCallbackDestroysTheHandlerAndLetsTheContextStop) {
  co::Await<absl::Status>([](auto /*done*/) {}).With(Token());
  EXPECT_EQ(Settle(), std::nullopt);
  EXPECT_TRUE(context_->stopped());
  EXPECT_FALSE(HandlerExists());
}

TEST_F(AsioOperationTest, DestroyingTheContextDestroysTheHandlerAndCancelsTheWait) {
  const client_internal::Guard held = Lock(rival_, "a");
  co::Lock(client_.mutex("a")).With(Token());
  Settle();
  ASSERT_EQ(Waiting("a"), 1u);
  context_.reset();
  EXPECT_FALSE(HandlerExists());
  EXPECT_EQ(Settle(), std::nullopt);
  EXPECT_EQ(Waiting("a"), 0u);
}

class ShutdownProbe final : public asio::execution_context::service {
 public:
  using key_type = ShutdownProbe;
  explicit ShutdownProbe(asio::execution_context& context) : service(context) {}
  std::function<void()> at_shutdown;

 private:
  void shutdown() override { at_shutdown(); }
};

// Asio's strand service must not be used while it shuts down, so pending handlers must be gone by
// then. The probe is a service that records whether they are.
TEST_F(AsioOperationTest, HandlersAreDestroyedBeforeTheirExecutorsServicesShutDown) {
  const client_internal::Guard held = Lock(rival_, "a");
  const auto wait_on = [this](const asio::any_io_executor& executor) {
    co::Lock(client_.mutex("a"))
        .With(asio::bind_executor(executor, [share = handlers_](const client_internal::Guard&) {}));
  };
  wait_on(context_->get_executor());
  bool handlers_left = true;
  asio::execution_context& context = *context_;
  asio::use_service<ShutdownProbe>(context).at_shutdown = [&] { handlers_left = HandlerExists(); };
  wait_on(asio::make_strand(*context_));
  context_.reset();
  ASSERT_FALSE(handlers_left);
}

TEST_F(AsioOperationTest, LockGrantedAfterTheContextIsDestroyedIsReleased) {
  const Mutex mutex = Open().mutex("a");
  SetFateOfFirst<AcquireLock>(1, client_internal::Fate::kHoldReply);
  // This function takes no stop token, so destroying the context cannot cancel the request, and the
  // grant does arrive.
  co::Await<client_internal::Guard>([&mutex](auto done) {
    Mutex(mutex).Lock({}, std::move(done));
  }).With(Token());
  context_.reset();
  ASSERT_FALSE(HandlerExists());
  EXPECT_FALSE(IsFree(rival_, "a"));
  net_->Release();
  EXPECT_TRUE(IsFree(rival_, "a"));
}

TEST_F(AsioOperationTest, EveryCancellationTypeCancelsTheWait) {
  const client_internal::Guard held = Lock(rival_, "a");
  for (const auto type : {asio::cancellation_type::terminal, asio::cancellation_type::partial,
                          asio::cancellation_type::total}) {
    co::Lock(client_.mutex("a")).With(Token());
    signal_.emit(asio::cancellation_type::none);
    ASSERT_EQ(Settle(), std::nullopt);
    signal_.emit(type);
    ASSERT_EQ(Settle(), absl::StatusCode::kCancelled);
    EXPECT_EQ(Waiting("a"), 0u);
  }
}

TEST_F(AsioOperationTest, EachKindOfWaitIsCancelledByItsCancellationSlotOrItsStopToken) {
  const client_internal::Guard held = Lock(rival_, "a");
  ExpectEndsWithSlotOrToken([this](const std::stop_token& cancel) {
    const LockOptions options{.cancel = cancel};
    return co::Lock(client_.mutex("a"), options);
  });

  client_internal::Captured<absl::StatusOr<Leadership>> lead;
  rival_.election("e").Campaign({}, lead.Callback());
  ExpectEndsWithSlotOrToken([this](const std::stop_token& cancel) {
    const CampaignOptions options{.cancel = cancel};
    return co::Campaign(client_.election("e"), options);
  });

  client_internal::Captured<absl::StatusOr<Begun>> begun;
  rival_.idempotency("s").Begin("k", "f", {}, begun.Callback());
  ExpectEndsWithSlotOrToken([this](const std::stop_token& cancel) {
    const BeginOptions options{.wait = absl::Hours(1), .cancel = cancel};
    return co::Begin(client_.idempotency("s"), "k", "f", options);
  });

  Observer observer = client_.mutex("a").Observe();
  co::Next(observer).With(Token());
  ASSERT_EQ(Settle(), absl::StatusCode::kOk);
  ExpectEndsWithSlotOrToken([&observer](const std::stop_token& cancel) {
    return co::Next(observer, absl::Hours(1), cancel);
  });

  SetFate<OpenSession>(client_internal::Fate::kLoseRequest);
  ExpectEndsWithSlotOrToken([this](const std::stop_token& cancel) {
    const SessionOptions options{.cancel = cancel};
    return co::OpenSession(client_, options);
  });
}

TEST_F(AsioOperationTest, CallWrappedInAwaitIsCancelledOnlyIfItTakesAStopToken) {
  client_internal::Guard held = Lock(rival_, "a");
  co::Await<client_internal::Guard>([this](const std::stop_token& cancel, auto done) {
    client_.mutex("a").Lock({.cancel = cancel}, std::move(done));
  }).With(Token());
  signal_.emit(asio::cancellation_type::terminal);
  EXPECT_EQ(Settle(), absl::StatusCode::kCancelled);

  co::Await<client_internal::Guard>([this](auto done) {
    client_.mutex("a").Lock({}, std::move(done));
  }).With(Token());
  signal_.emit(asio::cancellation_type::terminal);
  EXPECT_EQ(Settle(), std::nullopt);
  held = LockGuard();
  EXPECT_EQ(Settle(), absl::StatusCode::kOk);
}

TEST_F(AsioOperationTest, CancellationAfterTheGrantKeepsTheLock) {
  client_internal::Guard got;
  const auto keep = [&got](client_internal::Guard guard) { got = std::move(guard); };
  co::Lock(client_.mutex("a"))
      .With(asio::bind_cancellation_slot(signal_.slot(), asio::bind_executor(*context_, keep)));
  world_.RunFor(absl::Milliseconds(100));
  signal_.emit(asio::cancellation_type::terminal);
  Settle();
  ASSERT_OK(got);
  EXPECT_TRUE(got->Valid());
}

template <typename T>
struct CountingAllocator {
  using value_type = T;
  explicit CountingAllocator(int* count) : blocks(count) {}
  template <typename Other>
  CountingAllocator(const CountingAllocator<Other>& other) : blocks(other.blocks) {}
  T* allocate(std::size_t count) {
    ++*blocks;
    return std::allocator<T>().allocate(count);
  }
  void deallocate(T* memory, std::size_t count) {
    --*blocks;
    std::allocator<T>().deallocate(memory, count);
  }
  friend bool operator==(const CountingAllocator&, const CountingAllocator&) = default;
  int* blocks;
};

TEST_F(AsioOperationTest, HandlerUsesItsAllocatorAndRunsOnItsStrand) {
  client_internal::Guard held = Lock(rival_, "a");
  const auto strand = asio::make_strand(*context_);
  int blocks = 0;
  const auto handler = [&](const client_internal::Guard& guard) {
    code_ = guard.status().code();
    EXPECT_TRUE(strand.running_in_this_thread());
  };
  co::Lock(client_.mutex("a"))
      .With(asio::bind_allocator(CountingAllocator<void>(&blocks),
                                 asio::bind_executor(strand, handler)));
  EXPECT_EQ(blocks, 1);
  held = LockGuard();
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_GT(blocks, 0) << "the posted handler must use the allocator";
  EXPECT_EQ(Settle(), absl::StatusCode::kOk);
  EXPECT_EQ(blocks, 0);
}

TEST(AsioTest, ContextCanBeDestroyedWhileAnotherThreadGrantsOrCancels) {
  Coordinator coordinator = *OpenLocal();
  for (int round = 0; round < 200; ++round) {
    LockGuard held = *coordinator.mutex("a").Lock();
    std::stop_source cancel;
    const LockOptions options{.cancel = cancel.get_token()};
    auto context = std::make_unique<asio::io_context>();
    co::Lock(coordinator.mutex("a"), options)
        .With(asio::bind_executor(*context, [](absl::StatusOr<LockGuard> /*guard*/) {}));
    std::latch both(2);
    const std::jthread other([&] {
      both.arrive_and_wait();
      if (round % 2 == 0) cancel.request_stop();
      held = LockGuard();
    });
    both.arrive_and_wait();
    if (round % 4 < 2) context->run();
    context.reset();
  }
  EXPECT_OK(coordinator.mutex("a").Lock({.wait = kPatience}));
}

asio::awaitable<void> LockOrTimer(Mutex mutex, asio::steady_timer* timer, int* winner) {
  using asio::experimental::awaitable_operators::operator||;
  const auto first = co_await (co::Lock(mutex).With(asio::use_awaitable) ||
                               timer->async_wait(asio::use_awaitable));
  *winner = static_cast<int>(first.index());
}

TEST_F(AsioOperationTest, TimerThatFiresBeforeTheGrantCancelsTheLockWait) {
  const client_internal::Guard held = Lock(rival_, "a");
  const Mutex mutex = Open().mutex("a");
  asio::steady_timer timer(*context_, std::chrono::seconds(0));
  int winner = -1;
  asio::co_spawn(*context_, LockOrTimer(mutex, &timer, &winner), asio::detached);
  for (int turn = 0; turn < 100 && winner < 0; ++turn) {
    context_->run_one_for(std::chrono::milliseconds(10));
    Settle();
  }
  EXPECT_EQ(winner, 1);
  EXPECT_EQ(Waiting("a"), 0u);
}

asio::awaitable<void> HoldOneAndWaitForAnother(Coordinator coordinator) {
  const auto one = co_await co::Lock(coordinator.mutex("b")).With(asio::use_awaitable);
  const auto another = co_await co::Lock(coordinator.mutex("a")).With(asio::use_awaitable);
  ADD_FAILURE() << "the coroutine must not resume";
}

TEST_F(AsioOperationTest, DestroyingTheContextUnwindsAWaitingCoroutine) {
  const client_internal::Guard held = Lock(rival_, "a");
  asio::co_spawn(asio::make_strand(*context_), HoldOneAndWaitForAnother(client_), asio::detached);
  for (int turn = 0; turn < 3; ++turn) Settle();
  ASSERT_EQ(Waiting("a"), 1u);
  context_.reset();
  Settle();
  ASSERT_EQ(Waiting("a"), 0u);
  EXPECT_TRUE(IsFree(rival_, "b"));
}

// Locks and unlocks. Records the token, and the threads on which the coroutine started and resumed.
asio::awaitable<void> LockAndUnlock(Mutex mutex, Revision* token,
                                    std::vector<std::thread::id>* threads) {
  threads->push_back(std::this_thread::get_id());
  const LockOptions options{.wait = kPatience};
  absl::StatusOr<LockGuard> guard = co_await co::Lock(mutex, options).With(asio::use_awaitable);
  threads->push_back(std::this_thread::get_id());
  EXPECT_OK(guard);
  if (!guard.ok()) co_return;
  *token = guard->token();
  const auto give_back = [&guard](auto done) { guard->Unlock(kChronoPatience, std::move(done)); };
  const absl::Status given_back =
      co_await co::Await<absl::Status>(give_back).With(asio::use_awaitable);
  EXPECT_OK(given_back);
}

TEST(AsioTest, CoroutineWaitsForALockAndResumesOnItsExecutor) {
  Coordinator coordinator = *OpenLocal();
  LockGuard held = *coordinator.mutex("a").Lock();
  const Revision first = held.token();
  asio::io_context context;
  std::vector<std::thread::id> threads;
  Revision token = 0;
  asio::co_spawn(context, LockAndUnlock(coordinator.mutex("a"), &token, &threads), asio::detached);
  context.poll();  // runs the coroutine until it waits for the lock
  std::thread([&held] { held = LockGuard(); }).join();  // so the answer comes on another thread
  context.run();
  EXPECT_GT(token, first);
  EXPECT_EQ(threads, std::vector(2, std::this_thread::get_id()));
}

}  // namespace
}  // namespace tenure
