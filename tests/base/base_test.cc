// Tests of AdaptiveMutex, BufferPool and ReadFile.
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "base/read_file.h"
#include "base/threads/adaptive_mutex.h"
#include "tenure/buffer_pool.h"
#include "tests/support/scratch_directory.h"
#include "tests/support/status.h"

namespace tenure {
namespace {

TEST(AdaptiveMutex, GivesMutualExclusionAndWakesAllSleepers) {
  AdaptiveMutex mutex;
  int count = 0;
  std::vector<std::thread> threads(8);
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (int i = 0; i < 2000; ++i) {
        const std::lock_guard lock(mutex);
        const int before = count;
        // Holds the mutex for longer, so that the other threads stop spinning and sleep.
        if (i % 100 == 0) std::this_thread::yield();
        count = before + 1;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(count, 16'000);
}

TEST(BufferPool, ReturnedBuffersAreReusedClearedUpToCountAndSizeLimits) {
  const auto supplied = [](std::size_t bytes) {
    BufferPool buffers;
    std::vector<std::string> strings(BufferPool::kCountMax + 1, std::string(bytes, 'x'));
    for (std::string& used : strings) buffers.Keep(used);
    std::size_t count = 0;
    for (std::string& next : std::vector<std::string>(strings.size(), "old")) {
      buffers.Supply(next);
      EXPECT_EQ(next, "");
      count += next.capacity() >= bytes ? 1 : 0;
    }
    return count;
  };
  EXPECT_EQ(supplied(100), BufferPool::kCountMax);
  EXPECT_EQ(supplied(BufferPool::kBytesMax + 1), 0u);
}

TEST(ReadFile, ReadsUpToItsLimitAndNamesTheCauseOfAnError) {
  const for_testing::ScratchDirectory directory;
  const std::string content(40'000, '\0');
  std::ofstream(directory / "file") << content;
  EXPECT_EQ(ReadFile(directory / "file", 40'000).value_or(""), content);
  EXPECT_EQ(ReadFile(directory / "file", 39'999).status(),
            absl::OutOfRangeError("it has more than 39999 bytes"));
  EXPECT_EQ(ReadFile("/dev/zero", 1 << 20).status(),
            absl::OutOfRangeError("it has more than 1 MiB"));
  EXPECT_EQ(ReadFile(directory / "none", 1).status(),
            absl::UnavailableError("No such file or directory"));
  EXPECT_EQ(ReadFile(directory.path(), 1).status(), absl::UnavailableError("Is a directory"));
}

TEST(ReadFile, WaitsForThePipesWriterOnlyIfAsked) {
  const for_testing::ScratchDirectory directory;
  const std::string pipe = directory / "pipe";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  EXPECT_EQ(ReadFile(pipe, 9, /*wait=*/false).value_or("error"), "");
  const std::jthread writer([&pipe] { std::ofstream(pipe) << "text"; });
  EXPECT_EQ(ReadFile(pipe, 9).value_or("error"), "text");
}

}  // namespace
}  // namespace tenure
