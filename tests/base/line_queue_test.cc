// Tests LineQueue, which keeps a stalled reader of the program's log from blocking the program.
#include "base/log/line_queue.h"

#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/patience.h"

namespace tenure {
namespace {

using ::testing::ElementsAre;

// Records the written lines. Writing the line "stall" blocks until `resume` is set.
struct Reader {
  std::promise<void> stalled;
  std::promise<void> resume;
  std::promise<void> released;  // set when the queue's callbacks are destroyed
  std::vector<std::string> lines;
};

class LineQueueTest : public ::testing::Test {
 protected:
  // Starts a queue that has room for two lines of 400 bytes.
  std::unique_ptr<LineQueue> StartQueue(absl::Duration flush_timeout = kPatience) {
    const std::shared_ptr<Reader> reader(reader_.get(),
                                         [kept = reader_](Reader*) { kept->released.set_value(); });
    return *LineQueue::Start({.write =
                                  [reader](absl::string_view line) {
                                    reader->lines.emplace_back(line.substr(0, line.find(' ')));
                                    if (line != "stall") return;
                                    reader->stalled.set_value();
                                    reader->resume.get_future().wait();
                                  },
                              .on_dropped =
                                  [reader](std::uint64_t lines) {
                                    reader->lines.push_back(absl::StrCat(lines, " dropped"));
                                  },
                              .bytes_max = 1000,
                              .flush_timeout = flush_timeout});
  }
  void Stall(LineQueue& queue) {
    queue.Add("stall");
    reader_->stalled.get_future().wait();
  }
  static std::string Long(const char* word, int bytes = 400) {
    return word + std::string(bytes, ' ');
  }

  const std::shared_ptr<Reader> reader_ = std::make_shared<Reader>();
};

TEST_F(LineQueueTest, DestructorWritesAllLinesInOrder) {
  {
    const std::unique_ptr<LineQueue> queue = StartQueue();
    for (const char* line : {"a", "b", "c"}) queue->Add(line);
  }
  EXPECT_THAT(reader_->lines, ElementsAre("a", "b", "c"));
}

TEST_F(LineQueueTest, FullQueueDropsLinesAndReportsTheirCountWhereTheyAreMissing) {
  const std::unique_ptr<LineQueue> queue = StartQueue();
  Stall(*queue);
  for (const char* word : {"a", "b", "c", "d", "e"}) queue->Add(Long(word));
  queue->Add("short");
  queue->Add(Long("f"));
  reader_->resume.set_value();
  EXPECT_EQ(queue->Flush(), 0);
  EXPECT_THAT(reader_->lines, ElementsAre("stall", "a", "b", "3 dropped", "short", "1 dropped"));
  queue->Add(Long("g"));
  EXPECT_EQ(queue->Flush(), 0);
  EXPECT_EQ(reader_->lines.back(), "g");
}

TEST_F(LineQueueTest, OversizedLineIsAcceptedOnlyIfQueueIsEmpty) {
  const std::unique_ptr<LineQueue> queue = StartQueue();
  Stall(*queue);
  for (const char* word : {"a", "b"}) queue->Add(Long(word, 5000));
  reader_->resume.set_value();
  EXPECT_EQ(queue->Flush(), 0);
  EXPECT_THAT(reader_->lines, ElementsAre("stall", "a", "1 dropped"));
}

TEST_F(LineQueueTest, FlushTimesOutAndDestructorDropsQueuedLinesIfWriteIsStalled) {
  std::unique_ptr<LineQueue> queue = StartQueue(absl::Milliseconds(10));
  Stall(*queue);
  for (const char* word : {"a", "b", "c"}) queue->Add(Long(word));
  EXPECT_EQ(queue->Flush(), 4);
  queue.reset();
  reader_->resume.set_value();
  reader_->released.get_future().wait();
  EXPECT_THAT(reader_->lines, ElementsAre("stall"));
}

}  // namespace
}  // namespace tenure
