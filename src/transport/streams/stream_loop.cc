#include "transport/streams/stream_loop.h"

#include <condition_variable>
#include <vector>

#include "base/require.h"

namespace tenure::net {

thread_local const StreamLoop* StreamLoop::current_ = nullptr;

bool StreamLoop::RunOnLoop(std::function<void()> work) {
  Require(!OnLoop(), "a Loop does not wait for itself");
  struct Call {
    std::mutex mutex;
    std::condition_variable done_changed;
    bool done = false;
    bool ran = false;
  };
  // Wakes the waiting caller when the posted work is destroyed: either after the work has run, or
  // because the loop stopped without running it.
  struct Signal {
    explicit Signal(std::shared_ptr<Call> c) : call(std::move(c)) {}
    Signal(Signal&&) = default;
    ~Signal() {
      if (call == nullptr) return;
      std::lock_guard<std::mutex> lock(call->mutex);
      call->done = true;
      call->done_changed.notify_all();
    }
    std::shared_ptr<Call> call;
  };
  auto call = std::make_shared<Call>();
  Post([signal = Signal(call), work = std::move(work)]() mutable {
    work();
    std::lock_guard<std::mutex> lock(signal.call->mutex);
    signal.call->ran = true;
  });
  std::unique_lock<std::mutex> lock(call->mutex);
  call->done_changed.wait(lock, [&] { return call->done; });
  return call->ran;
}

void StreamLoop::Stop() {
  Require(!OnLoop(), "a Loop is not stopped on its own thread");
  const std::lock_guard<std::mutex> join(join_mutex_);
  if (!thread_.joinable()) return;
  Post([this] {
    stopping_ = true;
    const std::vector<LoopUser*> all(users_.begin(), users_.end());
    for (LoopUser* user : all) {
      if (users_.contains(user)) user->Abandon();
    }
  });
  thread_.join();
  resolver_.Stop();
  work_.Clear();
}

void StreamLoop::Add(LoopUser* user) {
  RequireOnLoop();
  users_.insert(user);
  if (!stopping_) return;
  Post([this, user] {
    if (users_.contains(user)) user->Abandon();
  });
}

void StreamLoop::Remove(LoopUser* user) {
  RequireOnLoop();
  users_.erase(user);
}

std::size_t StreamLoop::users() const {
  RequireOnLoop();
  return users_.size();
}

void StreamLoop::RunWork() {
  work_.RunTurn();
  turns_.fetch_add(1, std::memory_order_relaxed);
  pacing_.EndTurn(ReadMonotonicClocks);
}

bool StreamLoop::CloseIfDrained() {
  if (!stopping_ || !users_.empty()) return false;
  work_.Close(work_.Lock());
  return true;
}

}  // namespace tenure::net
