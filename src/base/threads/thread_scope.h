// Marks a part of a thread's stack, such as a user's function that runs under a lock, so that a
// call further up that stack can find the mark.
#ifndef TENURE_BASE_THREADS_THREAD_SCOPE_H_
#define TENURE_BASE_THREADS_THREAD_SCOPE_H_

#include <atomic>
#include <memory>
#include <utility>

#include "base/threads/adaptive_mutex.h"
#include "base/threads/per_thread.h"
#include "base/threads/scoped_lock.h"

namespace tenure {

// While it lives, its value is in a list of the thread that has constructed it.
//
// The user's function may be a fiber that yields. So the scopes of one thread can end in any order,
// on any thread, and after their own thread has ended. That is why the list has a mutex, and why
// each scope shares the ownership of its list.
template <typename T>
class ThreadScope {
 public:
  // The scopes of one thread. Thread-safe.
  class List {
   public:
    // Calls `visit(value)` for each scope. It runs under the list's mutex, so it must not construct
    // or destroy a scope.
    void ForEach(auto visit) const {
      const ScopedLock lock(mutex_);
      for (const ThreadScope* scope = newest_; scope != nullptr; scope = scope->older_)
        visit(scope->value_);
    }

   private:
    friend ThreadScope;

    mutable AdaptiveMutex mutex_;
    std::atomic<ThreadScope*> newest_ = nullptr;  // it changes only under the mutex
  };

  // The calling thread's list, or null if it is empty. It lives at least as long as that thread.
  static const List* OfThisThread() {
    const auto* const list = PerThread<std::shared_ptr<List>>();
    const bool has_scopes = list != nullptr && *list != nullptr && (*list)->newest_ != nullptr;
    return has_scopes ? list->get() : nullptr;
  }

  explicit ThreadScope(T value) : value_(std::move(value)), list_(ListToJoin()) {
    const ScopedLock lock(list_->mutex_);
    older_ = list_->newest_.load(std::memory_order_relaxed);
    if (older_ != nullptr) older_->newer_ = this;
    list_->newest_.store(this, std::memory_order_relaxed);
  }
  ThreadScope(const ThreadScope&) = delete;
  ThreadScope& operator=(const ThreadScope&) = delete;

  ~ThreadScope() {
    const ScopedLock lock(list_->mutex_);
    if (older_ != nullptr) older_->newer_ = newer_;
    if (newer_ != nullptr) {
      newer_->older_ = older_;
    } else {
      list_->newest_.store(older_, std::memory_order_relaxed);
    }
  }

 private:
  // A thread that has already destroyed its thread-local objects gets a list that nobody reads.
  static std::shared_ptr<List> ListToJoin() {
    auto* const list = PerThread<std::shared_ptr<List>>();
    if (list == nullptr) return std::make_shared<List>();
    if (*list == nullptr) *list = std::make_shared<List>();
    return *list;
  }

  const T value_;
  const std::shared_ptr<List> list_;
  ThreadScope* older_ = nullptr;  // the list's mutex guards both links
  ThreadScope* newer_ = nullptr;
};

}  // namespace tenure

#endif  // TENURE_BASE_THREADS_THREAD_SCOPE_H_
