// Tests the forms of WorkGroup::Run on real threads, with the code of docs/use/groups.md.
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <coroutine>
#include <exception>
#include <future>
#include <latch>
#include <mutex>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>

#include "gmock/gmock.h"
#include "tenure/awaitable.h"
#include "tenure/local.h"
#include "tenure/work_group.h"
#include "tests/support/patience.h"
#include "tests/support/status.h"

namespace tenure::groups_test {
namespace {

void AwaitStop(const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock<std::mutex> lock(mutex);
  std::condition_variable_any().wait(lock, stop, [] { return false; });
}

// ---- What the page's code calls

std::atomic<int> polling = 0;  // the number of partitions that are being worked on

void ProcessNextBatch(std::uint32_t /*number*/, Revision /*token*/, const std::stop_token& stop) {
  AwaitStop(stop);
}
void StartPolling(std::uint32_t /*number*/, Revision /*token*/) { ++polling; }
void StopPolling(std::uint32_t /*number*/) { --polling; }

// A coroutine that starts at once, and that nobody awaits.
struct Task {
  // NOLINTBEGIN(readability-identifier-naming,readability-convert-member-functions-to-static): the
  // language's names
  struct promise_type {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  // NOLINTEND(readability-identifier-naming,readability-convert-member-functions-to-static)
};

#include "blocks/group_address_of_key.inc"
#include "blocks/group_poll_orders.inc"
#include "blocks/group_serve_orders.inc"

// Waits until the group "orders" has that many members, and each owns its share.
void AwaitMembers(const Coordinator& coordinator, std::size_t count) {
  GroupObserver observer = WorkGroup(coordinator, "orders").Observe();
  while (true) {
    const absl::StatusOr<GroupDescription> group = observer.Next(kPatience);
    ASSERT_OK(group);
    const auto has_share = [](const GroupMember& member) { return member.owned == member.share; };
    if (group->members.size() == count &&
        std::all_of(group->members.begin(), group->members.end(), has_share))
      return;
  }
}

TEST(GroupThreadsTest, TheBlockingAndTheCoroutineFormOfThePageShareOneGroup) {
  const Coordinator coordinator = *OpenLocal();
  std::jthread blocking([&](const std::stop_token& leave) {
    EXPECT_OK(ServeOrders(coordinator, "10.0.0.1:80", leave));
  });
  AwaitMembers(coordinator, 1);
  GroupObserver observer = WorkGroup(coordinator, "orders").Observe();
  EXPECT_EQ(AddressOf(*observer.Next(), "customer-42").value_or(""), "10.0.0.1:80");

  std::stop_source leave;
  std::promise<absl::Status> left;
  PollOrders(coordinator, leave.get_token(),
             [&](absl::Status status) { left.set_value(std::move(status)); });
  AwaitMembers(coordinator, 2);
  blocking = std::jthread();
  AwaitMembers(coordinator, 1);
  leave.request_stop();
  EXPECT_OK(left.get_future().get());
  EXPECT_EQ(polling, 0);
  EXPECT_TRUE(absl::IsUnavailable(AddressOf(*observer.Next(), "customer-42").status()));
}

Task BeMember(WorkGroup group, WorkOptions options, std::latch& started,
              std::promise<absl::Status>& left) {
  const auto work = [&started](Partition partition) {
    Poll(std::move(partition));
    started.count_down();
  };
  left.set_value(co_await co::Run(std::move(group), options, work));
}

TEST(GroupThreadsTest, ACoroutineAwaitsTheWholeMembership) {
  std::stop_source leave;
  std::latch started(3);
  std::promise<absl::Status> left;
  BeMember(WorkGroup(*OpenLocal(), "g"), {.partitions = 3, .cancel = leave.get_token()}, started,
           left);
  started.wait();
  EXPECT_EQ(polling, 3);
  leave.request_stop();
  EXPECT_OK(left.get_future().get());
  EXPECT_EQ(polling, 0);
}

TEST(GroupThreadsTest, AnExceptionStopsTheOtherPartitionsAndIsRethrown) {
  Coordinator coordinator = *OpenLocal();
  const auto work = [](const Partition& partition) {
    if (partition.number() == 3) throw std::runtime_error("oops");
    AwaitStop(partition.stop());
  };
  EXPECT_THROW(WorkGroup(coordinator, "g").Run({.partitions = 4}, work).IgnoreError(),
               std::runtime_error);
  EXPECT_THAT(coordinator.ListLocks()->locks, ::testing::IsEmpty());
}

TEST(GroupThreadsTest, ShutdownStopsTheWorkWhileItsPartitionsAreStillValid) {
  Coordinator coordinator = *OpenLocal();
  std::latch started(2);
  std::thread member([&] {
    const absl::Status status =
        WorkGroup(coordinator, "g").Run({.partitions = 2}, [&](const Partition& partition) {
          started.count_down();
          AwaitStop(partition.stop());
          EXPECT_TRUE(partition.Valid());
        });
    EXPECT_TRUE(absl::IsCancelled(status)) << status;
  });
  started.wait();
  EXPECT_OK(coordinator.Shutdown(kPatience, [&] { member.join(); }));
}

TEST(GroupThreadsTest, AForkedChildThatDestroysAPartitionLeavesTheParentsLoopAlone) {
  const Coordinator coordinator = *OpenLocal();
  std::stop_source leave;
  std::promise<Partition> granted;
  std::promise<absl::Status> left;
  WorkGroup(coordinator, "g")
      .Run(
          {.partitions = 1, .cancel = leave.get_token()},
          [&](Partition partition) { granted.set_value(std::move(partition)); },
          [&](absl::Status status) { left.set_value(std::move(status)); });
  Partition partition = granted.get_future().get();
  {
    // Keeps the Loop's mutex busy, so that some children inherit it locked.
    const std::jthread busy([&](const std::stop_token& stop) {
      Loop& loop = coordinator.backend()->loop();
      while (!stop.stop_requested()) loop.At(Instant::InfiniteFuture(), [] {}).Cancel();
    });
    for (int i = 0; i < 40 && !HasFailure(); ++i) {
      const pid_t child = fork();
      if (child == 0) {
        alarm(kPatienceSeconds);
        partition = Partition();
        _exit(0);
      }
      int status = -1;
      waitpid(child, &status, 0);
      EXPECT_EQ(status, 0);
    }
  }
  EXPECT_TRUE(partition.Valid());
  partition = Partition();
  leave.request_stop();
  EXPECT_OK(left.get_future().get());
}

TEST(GroupThreadsTest, EmptyHandlesFailAndAnEmptyPartitionIsStopped) {
  EXPECT_TRUE(
      absl::IsFailedPrecondition(WorkGroup().Run({.partitions = 1}, [](const Partition&) {})));
  EXPECT_TRUE(absl::IsFailedPrecondition(WorkGroup().Describe().status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(WorkGroup().Observe().Next().status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(GroupObserver().Next().status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Partition().status()));
  EXPECT_TRUE(Partition().stop().stop_requested());
}

}  // namespace
}  // namespace tenure::groups_test
