#include "c/relay.h"

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include "base/threads/start_thread.h"
#include "client/errors/fork_check.h"

namespace tenure::c {

struct Relay::Queue {
  static constexpr std::size_t kCallbacksMax = 1024;

  bool InForkedChild() const { return fork_check.InChild(); }

  void Run() {
    std::unique_lock lock(mutex);
    runner = std::this_thread::get_id();
    while (true) {
      changed.wait(lock, [this] { return closed || !callbacks.empty(); });
      if (callbacks.empty()) break;
      absl::AnyInvocable<void()> next = std::move(callbacks.front());
      callbacks.pop_front();
      lock.unlock();
      std::exchange(next, nullptr)();
      lock.lock();
    }
    runs = false;
    changed.notify_all();
  }

  const client_internal::ForkCheck fork_check;
  std::mutex mutex;  // guards the rest
  std::condition_variable changed;
  std::deque<absl::AnyInvocable<void()>> callbacks;
  std::thread::id runner;
  bool closed = false;
  bool runs = false;
};

absl::Status Relay::Start() {
  const std::shared_ptr<Queue> queue = client_internal::MakeForThisProcess<Queue>();
  queue->runs = true;
  absl::Status started = StartDetachedThread("relay", [queue] { queue->Run(); });
  if (started.ok()) queue_ = queue;
  return started;
}

void Relay::StartOnDemand() { queue_ = client_internal::MakeForThisProcess<Queue>(); }

Relay::Post Relay::poster() const {
  return [queue = queue_](absl::AnyInvocable<void()> callback) {
    if (queue == nullptr || queue->InForkedChild()) return;
    const std::lock_guard lock(queue->mutex);
    if (queue->closed || queue->callbacks.size() == Queue::kCallbacksMax) return;
    if (!queue->runs) queue->runs = StartDetachedThread("relay", [queue] { queue->Run(); }).ok();
    if (queue->runs) queue->callbacks.push_back(std::move(callback));
    queue->changed.notify_all();
  };
}

void Relay::Close() {
  if (queue_ == nullptr || queue_->InForkedChild()) return;
  std::deque<absl::AnyInvocable<void()>> dropped;
  std::unique_lock lock(queue_->mutex);
  queue_->closed = true;
  queue_->changed.notify_all();
  if (queue_->runner == std::this_thread::get_id()) return dropped.swap(queue_->callbacks);
  queue_->changed.wait(lock, [this] { return !queue_->runs; });
}

}  // namespace tenure::c
