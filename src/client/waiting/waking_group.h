// A WakingGroup is the set of blocked threads that one turn (iteration) of a Loop has answered.
//
// Such threads often make their next calls immediately, but get a CPU core only one after the
// other. If the first of these calls are held back until the last thread is awake, all the calls
// share one message and one wake-up of the Loop. No call waits for a thread that is already
// running, so a thread's slow work between two calls delays no other thread.
#ifndef TENURE_CLIENT_WAITING_WAKING_GROUP_H_
#define TENURE_CLIENT_WAITING_WAKING_GROUP_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/threads/per_thread.h"
#include "tenure/loop.h"

namespace tenure::client_internal {

class WakingGroup {
 public:
  using Action = absl::AnyInvocable<void() &&>;

  explicit WakingGroup(const Loop* loop) : loop_(loop) {}

  // Adds a sleeping thread to the group. Call it before that thread can wake.
  void Add() { asleep_.fetch_add(1, std::memory_order_relaxed); }

  // Records that the calling thread, which belongs to `group`, is running again. Each thread of the
  // group must call NoteAwake().
  static void NoteAwake(std::shared_ptr<WakingGroup> group) {
    if (group->asleep_.fetch_sub(1, std::memory_order_relaxed) == 1) group->RunActions();
    if (auto* const last = PerThread<std::shared_ptr<WakingGroup>>()) *last = std::move(group);
  }

  // Returns the group in which `loop` last woke this thread, if a thread of that group is not
  // running yet. Otherwise returns null. A thread gets its group only once, so a starved thread
  // delays at most one call of each other thread.
  static std::shared_ptr<WakingGroup> PopUnfinished(const Loop* loop) {
    auto* const last = PerThread<std::shared_ptr<WakingGroup>>();
    if (last == nullptr || *last == nullptr) return nullptr;
    std::shared_ptr<WakingGroup> group = std::move(*last);
    if (group->loop_ != loop || !group->has_sleepers()) return nullptr;
    return group;
  }
  // Removes this thread from its group, so that its next call waits for no other thread.
  static void Leave() {
    if (auto* const last = PerThread<std::shared_ptr<WakingGroup>>()) last->reset();
  }

  // Runs `action` on the thread that wakes last, or at once if all are awake.
  void WhenAllAwake(Action action) {
    std::unique_lock lock(mutex_);
    if (has_sleepers()) return actions_.push_back(std::move(action));
    lock.unlock();
    std::move(action)();
  }

 private:
  bool has_sleepers() const { return asleep_.load(std::memory_order_relaxed) > 0; }
  void RunActions() {
    std::unique_lock lock(mutex_);
    std::vector<Action> actions = std::exchange(actions_, {});
    lock.unlock();
    for (Action& action : actions) std::move(action)();
  }

  const Loop* const loop_;
  std::atomic<int> asleep_ = 0;
  std::mutex mutex_;
  std::vector<Action> actions_;  // at most one for each thread
};

}  // namespace tenure::client_internal

#endif  // TENURE_CLIENT_WAITING_WAKING_GROUP_H_
