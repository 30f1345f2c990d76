// The calls that wait for the Loop of a replicated backend.
#ifndef TENURE_BACKENDS_REMOTE_CALL_INBOX_H_
#define TENURE_BACKENDS_REMOTE_CALL_INBOX_H_

#include <atomic>
#include <cstddef>
#include <deque>
#include <mutex>
#include <utility>
#include <vector>

#include "backends/remote/pending_call.h"
#include "base/adaptive_mutex.h"

namespace tenure::backends {

// Keeps calls in order, in batches. Each batch is one piece of work for the Loop, so a flood of
// calls is spread over several turns. Thread-safe.
class CallInbox {
 public:
  bool empty() const { return empty_.load(std::memory_order_relaxed); }

  // True if the call starts a new batch. The caller then posts work that calls PopBatch().
  //
  // A call from the Loop's thread joins the last batch, even a full one. A new batch would need a
  // post from the Loop, which may run after work that another thread posts later, such as the
  // backend's shutdown.
  [[nodiscard]] bool Add(PendingPtr call, bool on_loop) {
    const std::lock_guard lock(mutex_);
    const bool starts = batches_.empty() || (!on_loop && batches_.back().size() >= kBatchMax);
    if (starts) batches_.emplace_back().reserve(last_size_);
    batches_.back().push_back(std::move(call));
    empty_.store(false, std::memory_order_relaxed);
    return starts;
  }

  std::vector<PendingPtr> PopBatch() {
    const std::lock_guard lock(mutex_);
    Require(!batches_.empty(), "each batch of calls is taken once");
    std::vector<PendingPtr> batch = std::move(batches_.front());
    batches_.pop_front();
    last_size_ = batch.size();
    empty_.store(batches_.empty(), std::memory_order_relaxed);
    return batch;
  }

 private:
  static constexpr std::size_t kBatchMax = 256;

  AdaptiveMutex mutex_;
  std::deque<std::vector<PendingPtr>> batches_;
  std::size_t last_size_ = 0;  // the last popped batch's size, which is reserved for the next batch
  // Whether batches_ is empty; written under the mutex, read without it.
  std::atomic<bool> empty_{true};
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_CALL_INBOX_H_
