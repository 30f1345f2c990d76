// A bounded queue of lines that a separate thread writes. So a stalled reader or a hanging disk
// blocks only that thread.
#ifndef TENURE_BASE_LOG_LINE_QUEUE_H_
#define TENURE_BASE_LOG_LINE_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure {

struct LineQueueOptions {
  // Names the queue, for example "the audit log", in the error if its thread cannot start.
  std::string name;
  // Writes one line, and may block. It can outlive the queue, so it must own all that it uses.
  absl::AnyInvocable<void(absl::string_view line)> write;
  // Reports how many lines were dropped because the queue was full. The queue's thread calls it at
  // the point where it would have written those lines. May be null. Like `write`, it can outlive
  // the queue.
  absl::AnyInvocable<void(std::uint64_t lines)> on_dropped;
  // The memory limit for queued lines. An empty queue also accepts a line that is longer.
  std::size_t bytes_max = std::size_t{1} << 20;
  // How long Flush and the destructor wait at most for the queued lines to be written.
  absl::Duration flush_timeout = absl::Seconds(2);
  // The destructor does not wait, and the thread writes the remaining lines by itself.
  bool drains_alone = false;
};

// Thread-safe.
class LineQueue {
 public:
  // Creates the queue and starts its writing thread. Returns kUnavailable if the thread cannot
  // start.
  static absl::StatusOr<std::unique_ptr<LineQueue>> Start(LineQueueOptions options);
  // Flushes. If the flush times out, drops the queued lines and detaches the thread.
  ~LineQueue();

  // Queues `line` without waiting for the `write` callback. Drops and counts the line if the queue
  // is full.
  void Add(std::string line);
  // Waits until all lines are written, for at most `flush_timeout`. Returns the number of unwritten
  // lines, including dropped ones. Returns at once while a write that made an earlier Flush time
  // out is still blocked.
  std::uint64_t Flush();

 private:
  struct State;

  LineQueue(std::shared_ptr<State> state, std::thread thread);

  const std::shared_ptr<State> state_;
  std::thread thread_;
};

// Writes all of `text`, and waits while a pipe is full. Uses a single write if possible, so that
// processes can share a file. On an error, returns false and leaves errno set.
bool WriteAll(int descriptor, absl::string_view text);

}  // namespace tenure

#endif  // TENURE_BASE_LOG_LINE_QUEUE_H_
