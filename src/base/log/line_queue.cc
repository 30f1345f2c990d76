#include "base/log/line_queue.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <deque>
#include <mutex>
#include <utility>

#include "base/threads/start_thread.h"
#include "base/threads/steady_condition.h"

namespace tenure {

struct LineQueue::State {
  struct Entry {
    std::string line;
    std::uint64_t dropped_after = 0;
  };

  static std::size_t BytesOf(const std::string& line) { return sizeof(Entry) + line.size(); }

  void WriteUntilClosed() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.wait(lock, [this] { return closed || !waiting.empty(); });
      if (closed && (waiting.empty() || !options.drains_alone)) return;
      const Entry entry = std::move(waiting.front());
      waiting.pop_front();
      bytes -= BytesOf(entry.line);
      lock.unlock();
      options.write(entry.line);
      if (entry.dropped_after > 0 && options.on_dropped) options.on_dropped(entry.dropped_after);
      lock.lock();
      left -= 1 + entry.dropped_after;
      stalled = false;
      if (left == 0) changed.notify_all();
    }
  }

  LineQueueOptions options;
  std::mutex mutex;
  SteadyCondition changed;
  std::deque<Entry> waiting;
  std::size_t bytes = 0;   // the memory that the entries in `waiting` use
  std::uint64_t left = 0;  // lines that were added, and neither written nor reported as dropped
  bool stalled = false;    // a Flush timed out, and no line was written since
  bool closed = false;
};

absl::StatusOr<std::unique_ptr<LineQueue>> LineQueue::Start(LineQueueOptions options) {
  auto state = std::make_shared<State>();
  state->options = std::move(options);
  absl::StatusOr<std::thread> thread =
      StartThreadFor("log", state->options.name, [state] { state->WriteUntilClosed(); });
  if (!thread.ok()) return thread.status();
  return std::unique_ptr<LineQueue>(new LineQueue(std::move(state), *std::move(thread)));
}

LineQueue::LineQueue(std::shared_ptr<State> state, std::thread thread)
    : state_(std::move(state)), thread_(std::move(thread)) {}

LineQueue::~LineQueue() {
  if (!state_->options.drains_alone) Flush();
  bool idle = false;
  {
    const std::lock_guard lock(state_->mutex);
    state_->closed = true;
    idle = state_->left == 0;
  }
  state_->changed.notify_all();
  if (idle) {
    thread_.join();
  } else {
    thread_.detach();
  }
}

void LineQueue::Add(std::string line) {
  const std::lock_guard lock(state_->mutex);
  ++state_->left;
  const std::size_t bytes = state_->bytes + State::BytesOf(line);
  if (bytes > state_->options.bytes_max && !state_->waiting.empty()) {
    ++state_->waiting.back().dropped_after;
    return;
  }
  state_->bytes = bytes;
  state_->waiting.push_back({.line = std::move(line)});
  state_->changed.notify_all();
}

std::uint64_t LineQueue::Flush() {
  std::unique_lock lock(state_->mutex);
  if (!state_->stalled) {
    state_->stalled = !state_->changed.wait_for(lock, state_->options.flush_timeout,
                                                [this] { return state_->left == 0; });
  }
  return state_->left;
}

bool WriteAll(int descriptor, absl::string_view text) {
  while (!text.empty()) {
    const ssize_t size = write(descriptor, text.data(), text.size());
    if (size >= 0) {
      text.remove_prefix(static_cast<std::size_t>(size));
    } else if (errno == EAGAIN) {
      pollfd writable = {descriptor, POLLOUT, 0};
      poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace tenure
