// The calls that wait for the Loop of a remote backend.
#ifndef TENURE_BACKENDS_REMOTE_CALL_INBOX_H_
#define TENURE_BACKENDS_REMOTE_CALL_INBOX_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <deque>
#include <iterator>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "backends/remote/request.h"
#include "base/threads/adaptive_mutex.h"
#include "client/waiting/waking_group.h"
#include "tenure/loop.h"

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
  [[nodiscard]] bool Add(RequestPtr call, bool on_loop) {
    const std::lock_guard lock(mutex_);
    const bool starts = batches_.empty() || (!on_loop && batches_.back().size() >= kBatchMax);
    if (starts) batches_.emplace_back().reserve(last_size_);
    AppendParked();
    batches_.back().push_back(std::move(call));
    empty_.store(false, std::memory_order_relaxed);
    return starts;
  }

  // Keeps the call until the next Add or PopParked, and takes it unless too many calls are parked.
  // If no parked call is due sooner, it runs `set_timer` under the mutex. That timer must call
  // PopParked at `due`.
  bool TryPark(RequestPtr& call, Instant due, absl::FunctionRef<TimerHandle()> set_timer) {
    const std::lock_guard lock(mutex_);
    if (parked_.size() >= kBatchMax) return false;
    if (parked_.empty() || !due.Reached(due_)) {
      due_ = due;
      timer_ = set_timer();
    }
    parked_.push_back(std::move(call));
    has_parked_.store(true, std::memory_order_relaxed);
    return true;
  }
  // Notes that parked calls wait for `group`. True if that is new: the caller then has PopParked
  // called when the group is awake.
  [[nodiscard]] bool NoteAwaited(const std::shared_ptr<client_internal::WakingGroup>& group) {
    const std::lock_guard lock(mutex_);
    return std::exchange(awaited_, group) != group;
  }
  // If this is false because the parked calls have joined a batch, a later empty() sees that batch.
  bool has_parked() const { return has_parked_.load(std::memory_order_acquire); }

  // Moves the parked calls into a batch. True if that is a new one, as for Add.
  [[nodiscard]] bool Unpark() {
    const std::lock_guard lock(mutex_);
    const bool starts = !parked_.empty() && batches_.empty();
    if (starts) batches_.emplace_back();
    AppendParked();
    return starts;
  }
  // The parked calls, for the Loop. If earlier calls wait in a batch, they join that instead.
  std::vector<RequestPtr> PopParked() {
    const std::lock_guard lock(mutex_);
    if (!batches_.empty()) AppendParked();
    EndParking();
    return std::exchange(parked_, {});
  }

  std::vector<RequestPtr> PopBatch() {
    const std::lock_guard lock(mutex_);
    Require(!batches_.empty(), "each batch of calls is taken once");
    std::vector<RequestPtr> batch = std::move(batches_.front());
    batches_.pop_front();
    last_size_ = batch.size();
    empty_.store(batches_.empty(), std::memory_order_relaxed);
    return batch;
  }

 private:
  static constexpr std::size_t kBatchMax = 256;

  void AppendParked() {
    if (parked_.empty()) return;
    std::ranges::move(parked_, std::back_inserter(batches_.back()));
    parked_.clear();
    empty_.store(false, std::memory_order_relaxed);
    EndParking();
  }
  void EndParking() {
    timer_.Cancel();
    awaited_.reset();
    has_parked_.store(false, std::memory_order_release);
  }

  AdaptiveMutex mutex_;
  std::vector<RequestPtr> parked_;  // later than all calls of `batches_`
  TimerHandle timer_;
  Instant due_;  // of `timer_`
  std::shared_ptr<client_internal::WakingGroup> awaited_;
  std::atomic<bool> has_parked_{false};
  std::deque<std::vector<RequestPtr>> batches_;
  std::size_t last_size_ = 0;  // the last popped batch's size, which is reserved for the next batch
  // Whether batches_ is empty; written under the mutex, read without it.
  std::atomic<bool> empty_{true};
};

}  // namespace tenure::backends

#endif  // TENURE_BACKENDS_REMOTE_CALL_INBOX_H_
