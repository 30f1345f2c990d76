#include "client/waiting/worker.h"

#include <utility>

#include "base/require.h"
#include "base/threads/thread_scope.h"

namespace tenure::client_internal {
namespace {

// Marks a part of this thread's stack in which Stop() must not wait for a worker. Null stands for
// all workers. Scopes nest, for example if one worker's function starts another worker, which
// reports an error.
using WorkerScope = ThreadScope<const Worker*>;

bool IsInScopeOf(const Worker* worker) {
  bool is_inside = false;
  if (const auto* const scopes = WorkerScope::OfThisThread())
    scopes->ForEach([&](const Worker* each) { is_inside |= each == nullptr || each == worker; });
  return is_inside;
}

}  // namespace

absl::Status Worker::StartThread(Loop& loop, absl::AnyInvocable<void() &&> main) {
  if (loop_ == nullptr) {
    loop_ = &loop;
    joined_.emplace(loop);
  }
  return threads_.emplace_front().Start(loop, [this, main = std::move(main)]() mutable {
    const WorkerScope scope(this);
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
  if (loop_ != nullptr && !loop_->OnLoop() && !IsInScopeOf(this)) {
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
  const WorkerScope scope(this);
  reporter_.Report(error);
}

absl::Status Worker::status() const {
  const ScopedLock lock(mutex_);
  return status_;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a callback may destroy the caller's source
void Worker::FireStop(std::stop_source stop) {
  const WorkerScope scope(nullptr);
  stop.request_stop();
}

}  // namespace tenure::client_internal
