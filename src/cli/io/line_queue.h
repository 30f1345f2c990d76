// A bounded queue of lines, which a thread of its own writes. So a reader that stalls, or a disk
// that hangs, holds up nobody else.
#ifndef CLI_IO_LINE_QUEUE_H_
#define CLI_IO_LINE_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace tenure::cli {

struct LineQueueOptions {
  // For error messages: "the log".
  std::string name;
  // Writes one line, and may block. It can outlive the queue, so it must own all that it uses.
  absl::AnyInvocable<void(absl::string_view line)> write;
  // Says that so many lines are missing. The thread calls it where it would have written them. May
  // be null, and can outlive the queue too.
  absl::AnyInvocable<void(std::uint64_t lines)> on_dropped;
  // The most memory of the lines that wait. A longer line is taken if no other one waits.
  std::size_t bytes_max = std::size_t{1} << 20;
  // How long Flush and the destructor wait.
  absl::Duration patience = absl::Seconds(2);
};

// Thread-safe.
class LineQueue {
 public:
  // kUnavailable if no thread can be started.
  static absl::StatusOr<std::unique_ptr<LineQueue>> Start(LineQueueOptions options);
  // Flushes. If that fails, the lines that still wait are dropped and the thread is left behind.
  ~LineQueue();

  // Never waits for `write`. Drops and counts the line if the queue is full.
  void Add(std::string line);
  // Waits until no line is left, `patience` at most. Returns how many are left, dropped ones
  // included. Does not wait again for a write that outlasted an earlier Flush.
  std::uint64_t Flush();

 private:
  struct State;

  LineQueue(std::shared_ptr<State> state, std::thread thread);

  const std::shared_ptr<State> state_;
  std::thread thread_;
};

// Writes all of `text`, and waits while a pipe is full. Makes one write if it can, so that
// processes can share a file. False after an error, which is in errno.
bool WriteAll(int descriptor, absl::string_view text);

}  // namespace tenure::cli

#endif  // CLI_IO_LINE_QUEUE_H_
