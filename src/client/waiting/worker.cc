#include "client/waiting/worker.h"

#include <utility>

#include "base/require.h"

namespace tenure::client_internal {

// Marks a part of this thread's stack in which Stop() must not wait for a worker. Scopes nest, for
// example if one worker's function starts another worker, which reports an error.
class Worker::Scope {
 public:
  // A null `worker` stands for all workers.
  explicit Scope(const Worker* worker) : worker_(worker), outer_(std::exchange(innermost_, this)) {}
  Scope(const Scope&) = delete;
  ~Scope() { innermost_ = outer_; }

  static bool Covers(const Worker* worker) {
    for (const Scope* scope = innermost_; scope != nullptr; scope = scope->outer_) {
      if (scope->worker_ == nullptr || scope->worker_ == worker) return true;
    }
    return false;
  }

 private:
  static constinit inline thread_local const Scope* innermost_ = nullptr;

  const Worker* const worker_;
  const Scope* const outer_;
};

absl::Status Worker::StartThread(Loop& loop, absl::AnyInvocable<void() &&> main) {
  if (loop_ == nullptr) {
    loop_ = &loop;
    joined_.emplace(loop);
  }
  return threads_.emplace_front().Start(loop, [this, main = std::move(main)]() mutable {
    const Scope scope(this);
    std::move(main)();
  });
}

bool Worker::End(const absl::Status& why) {
  Require(!why.ok(), "a worker ends for a reason");
  ScopedLock lock(mutex_);
  const bool is_first = status_.ok();
  status_.Update(why);
  lock.unlock();
  ending_.request_stop();
  return is_first;
}

void Worker::Fail(const absl::Status& why) {
  if (End(why)) Report(why);
}

void Worker::Stop(const absl::Status& why, absl::FunctionRef<void()> after_join) {
  End(why);
  if (loop_ != nullptr && !loop_->OnLoop() && !Scope::Covers(this)) {
    if (!is_joining_.exchange(true)) {
      for (UserThread& thread : threads_) thread.Join();
      after_join();
      joined_->Change([this] { has_joined_ = true; });
    }
    joined_->Await([this] { return has_joined_; });
  }
  reporter_.Close();
}

void Worker::Report(const absl::Status& error) {
  const Scope scope(this);
  reporter_.Report(error);
}

absl::Status Worker::status() const {
  const ScopedLock lock(mutex_);
  return status_;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a callback may destroy the caller's source
void Worker::FireStop(std::stop_source stop) {
  const Scope scope(nullptr);
  stop.request_stop();
}

}  // namespace tenure::client_internal
