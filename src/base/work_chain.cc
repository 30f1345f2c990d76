#include "base/work_chain.h"

#include <deque>
#include <utility>

namespace tenure {

// The queued work of one burst. The burst is over when this queue runs empty, and the next Add
// starts another.
class WorkChain::Pieces {
 public:
  // Returns false and leaves `work` untouched if the burst is over.
  bool Push(Work& work) {
    const std::lock_guard lock(mutex_);
    if (!over_) waiting_.push_back(std::move(work));
    return !over_;
  }

  // False if no piece was waiting.
  bool RunOne() {
    std::unique_lock lock(mutex_);
    if (waiting_.empty()) return false;
    Work work = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    std::move(work)();
    return true;
  }

  static void Post(Loop& loop, std::shared_ptr<Pieces> pieces) {
    loop.Post([&loop, pieces = std::move(pieces)]() mutable {
      pieces->RunOne();
      if (!pieces->EndIfEmpty()) Post(loop, std::move(pieces));
    });
  }

 private:
  bool EndIfEmpty() {
    const std::lock_guard lock(mutex_);
    over_ = waiting_.empty();
    return over_;
  }

  std::mutex mutex_;
  std::deque<Work> waiting_;
  bool over_ = false;
};

void WorkChain::Add(Loop& loop, Work work) {
  // Declared before the lock, so that it is released after unlocking.
  std::shared_ptr<Pieces> current;
  std::unique_lock lock(mutex_);
  current = pieces_.lock();
  if (current != nullptr && current->Push(work)) return;
  auto next = std::make_shared<Pieces>();
  next->Push(work);
  pieces_ = next;
  lock.unlock();
  Pieces::Post(loop, std::move(next));
}

bool WorkChain::idle() const {
  const std::lock_guard lock(mutex_);
  return pieces_.expired();
}

std::shared_ptr<WorkChain::Pieces> WorkChain::pieces() const {
  const std::lock_guard lock(mutex_);
  return pieces_.lock();
}

void WorkChain::RunAll() {
  const std::shared_ptr<Pieces> current = pieces();
  while (current != nullptr && current->RunOne()) {
  }
}

}  // namespace tenure
