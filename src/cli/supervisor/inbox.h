// Passes items from other threads to a thread that waits in poll, and wakes that thread.
#ifndef TENURE_CLI_SUPERVISOR_INBOX_H_
#define TENURE_CLI_SUPERVISOR_INBOX_H_

#include <sys/eventfd.h>

#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "base/descriptor.h"

namespace tenure::cli {

template <typename T>
class Inbox {
 public:
  // Readable from Wake() until ClearWakeUp().
  int descriptor() const { return event_.get(); }
  void Wake() const { eventfd_write(event_.get(), 1); }
  // Call this before looking at what a wake-up may announce, so that no later one is lost.
  void ClearWakeUp() const {
    eventfd_t count = 0;
    eventfd_read(event_.get(), &count);
  }

  void Push(T item) {
    const std::lock_guard<std::mutex> lock(mutex_);
    items_.push_back(std::move(item));
    Wake();
  }
  // Takes one item. Wakes the thread again if there are more.
  std::optional<T> Pop() {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (items_.empty()) return std::nullopt;
    T first = std::move(items_.front());
    items_.pop_front();
    if (!items_.empty()) Wake();
    return first;
  }

 private:
  Descriptor event_{eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex mutex_;
  std::deque<T> items_;
};

}  // namespace tenure::cli

#endif  // TENURE_CLI_SUPERVISOR_INBOX_H_
