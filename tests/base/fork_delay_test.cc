#include "base/threads/fork_delay.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <thread>

namespace tenure {
namespace {

bool HoldsInChild(auto condition) {
  const pid_t child = fork();
  if (child == 0) _exit(condition() ? 0 : 1);
  int status = 0;
  return waitpid(child, &status, 0) == child && status == 0;
}

TEST(ForkDelayTest, NoChildSeesTheInsideOfADelay) {
  std::atomic<bool> is_inside = false;
  const std::jthread looker([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const ForkDelay delay(absl::Hours(1));
      is_inside = true;
      for (int i = 0; i < 20; ++i) std::this_thread::yield();
      is_inside = false;
    }
  });
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(HoldsInChild([&] { return !is_inside; }));
}

TEST(ForkDelayTest, LookupThatHangsStopsNeitherTheForkNorTheChildsLookups) {
  const ForkDelay hangs;
  EXPECT_TRUE(HoldsInChild([] {
    const ForkDelay own;
    return true;
  }));
}

}  // namespace
}  // namespace tenure
