// The three ways to await a loss, and freeing around a callback.
#include <fcntl.h>
#include <poll.h>

#include <atomic>
#include <future>
#include <thread>

#include "tests/c/fixture.h"
#include "tests/client/in_child.h"
#include "tests/support/patience.h"

namespace tenure::c {
namespace {

using CSignal = CTest;

bool IsReadable(int fd, int timeout_ms) {
  pollfd event = {.fd = fd, .events = POLLIN};
  return poll(&event, 1, timeout_ms) == 1;
}

void Count(void* calls) { ++*static_cast<std::atomic<int>*>(calls); }

TEST_F(CSignal, LossReachesTheDescriptorTheCallbackAndAWait) {
  tenure_guard* const guard = Lock("x");
  const tenure_signal* const lost = tenure_guard_lost(guard);
  int fd = -1;
  std::promise<void> called;
  const auto note = [](void* to) { static_cast<std::promise<void>*>(to)->set_value(); };
  ASSERT_EQ(tenure_signal_fd(lost, &fd, error()), TENURE_OK);
  ASSERT_EQ(tenure_signal_on_fire(lost, note, &called, error()), TENURE_OK);
  EXPECT_FALSE(IsReadable(fd, 0));
  EXPECT_FALSE(tenure_guard_await_stop(guard, 1));
  std::jthread waiter([&] { EXPECT_TRUE(tenure_signal_wait(lost, TENURE_FOREVER)); });
  Break("x", guard);
  EXPECT_TRUE(IsReadable(fd, kPatienceMs));
  called.get_future().wait();
  waiter.join();
  EXPECT_TRUE(tenure_signal_wait(tenure_guard_stop(guard), 0));
  EXPECT_EQ(tenure_guard_check(guard, error()), TENURE_ABORTED);
  EXPECT_THAT(message(), HasSubstr("it is stuck"));
  EXPECT_TRUE(tenure_error_ownership_lost(error_));
  EXPECT_EQ(tenure_unlock(guard, kPatienceMs, error()), TENURE_NOT_FOUND);
  tenure_guard_free(guard);
}

TEST_F(CSignal, QueueIsReadableWhileItHasTheTagOfASignalThatHasFired) {
  int fd = -1;
  tenure_signal_queue* queue = nullptr;
  ASSERT_EQ(tenure_signal_queue_new(&fd, &queue, error()), TENURE_OK);
  tenure_signal* signals[4] = {};
  for (tenure_signal*& signal : signals) ASSERT_EQ(tenure_signal_new(&signal, error()), TENURE_OK);
  tenure_signal* freed = nullptr;
  ASSERT_EQ(tenure_signal_copy(signals[0], &freed, error()), TENURE_OK);
  ASSERT_EQ(tenure_signal_queue_watch(queue, freed, 9, error()), TENURE_OK);
  tenure_signal_free(freed);
  EXPECT_EQ(tenure_signal_queue_watch(queue, signals[0], 0, error()), TENURE_INVALID_ARGUMENT);
  for (const unsigned i : {0, 1, 2})
    ASSERT_EQ(tenure_signal_queue_watch(queue, signals[i], i + 1, error()), TENURE_OK);
  EXPECT_FALSE(IsReadable(fd, 0));

  for (const int i : {1, 0, 3}) tenure_signal_fire(signals[i]);
  ASSERT_EQ(tenure_signal_queue_watch(queue, signals[3], 4, error()), TENURE_OK);
  for (const unsigned tag : {2, 1, 4}) {
    EXPECT_TRUE(IsReadable(fd, 0));
    EXPECT_EQ(tenure_signal_queue_pop(queue), tag);
  }
  EXPECT_FALSE(IsReadable(fd, 0));
  EXPECT_EQ(tenure_signal_queue_pop(queue), 0u);

  tenure_signal_queue_free(queue);
  EXPECT_EQ(fcntl(fd, F_GETFD), -1);
  tenure_signal_fire(signals[2]);
  for (tenure_signal* const signal : signals) tenure_signal_free(signal);
}

TEST_F(CSignal, ReleaseIsNoLoss) {
  tenure_guard* const guard = Lock("x");
  tenure_signal* lost = nullptr;
  ASSERT_EQ(tenure_signal_copy(tenure_guard_lost(guard), &lost, error()), TENURE_OK);
  tenure_signal_fire(lost);
  EXPECT_EQ(tenure_unlock(guard, kPatienceMs, error()), TENURE_OK);
  EXPECT_NE(tenure_guard_token(guard), 0u);
  EXPECT_EQ(tenure_guard_check(guard, error()), TENURE_FAILED_PRECONDITION);
  tenure_guard_free(guard);
  EXPECT_FALSE(tenure_signal_wait(lost, 0));
  tenure_signal_free(lost);
}

TEST_F(CSignal, LateListenersHearOfIt) {
  tenure_signal* signal = nullptr;
  ASSERT_EQ(tenure_signal_new(&signal, error()), TENURE_OK);
  tenure_signal_fire(signal);
  int fd = -1;
  std::atomic<int> calls = 0;
  ASSERT_EQ(tenure_signal_fd(signal, &fd, error()), TENURE_OK);
  EXPECT_TRUE(IsReadable(fd, 0));
  EXPECT_EQ(tenure_signal_on_fire(signal, Count, &calls, error()), TENURE_OK);
  EXPECT_EQ(tenure_signal_on_fire(signal, Count, &calls, error()), TENURE_FAILED_PRECONDITION);
  tenure_signal_fire(signal);
  EXPECT_EQ(calls, 1);
  tenure_signal_free(signal);
}

TEST_F(CSignal, CallbackMayFreeItsSignal) {
  const auto free_it = [](void* own) { tenure_signal_free(static_cast<tenure_signal*>(own)); };
  for (const bool fired_before : {false, true}) {
    tenure_signal* signal = nullptr;
    ASSERT_EQ(tenure_signal_new(&signal, error()), TENURE_OK);
    if (fired_before) tenure_signal_fire(signal);
    EXPECT_EQ(tenure_signal_on_fire(signal, free_it, signal, error()), TENURE_OK);
    if (!fired_before) tenure_signal_fire(signal);
  }
}

TEST_F(CSignal, NoCallbackRunsAfterTheFree) {
  for (int i = 0; i < 300; ++i) {
    tenure_signal *source = nullptr, *copy = nullptr;
    ASSERT_EQ(tenure_signal_new(&source, error()), TENURE_OK);
    ASSERT_EQ(tenure_signal_copy(source, &copy, error()), TENURE_OK);
    std::atomic<int> steps = 0;
    const auto in_two_steps = [](void* counter) {
      Count(counter);
      for (int pause = 0; pause < 10; ++pause) std::this_thread::yield();
      Count(counter);
    };
    ASSERT_EQ(tenure_signal_on_fire(copy, in_two_steps, &steps, error()), TENURE_OK);
    std::jthread firing(tenure_signal_fire, source);
    while (i % 2 == 0 && steps == 0) std::this_thread::yield();
    tenure_signal_free(copy);
    const int at_free = steps;
    firing.join();
    ASSERT_NE(at_free, 1);
    ASSERT_EQ(steps, at_free);
    tenure_signal_free(source);
  }
}

TEST_F(CSignal, ChildThatFreesASignalKeepsItsOwnFileAtThatNumber) {
  tenure_signal* signal = nullptr;
  ASSERT_EQ(tenure_signal_new(&signal, error()), TENURE_OK);
  int fd = -1;
  ASSERT_EQ(tenure_signal_fd(signal, &fd, error()), TENURE_OK);
  const auto is_open = [fd] { return fcntl(fd, F_GETFD) != -1; };
  EXPECT_TRUE(InChild([&] {
    dup2(STDERR_FILENO, fd);
    tenure_signal_free(signal);
    return is_open();
  }));
  tenure_signal_free(signal);
  EXPECT_FALSE(is_open());
}

}  // namespace
}  // namespace tenure::c
