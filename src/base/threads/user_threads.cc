#include "base/threads/user_threads.h"

#include <algorithm>
#include <utility>

#include "base/threadless_loop.h"
#include "base/threads/start_thread.h"
#include "base/threads/steady_condition.h"

namespace tenure {
namespace {

ThreadlessLoop& Simulated(Loop& loop) { return static_cast<ThreadlessLoop&>(loop); }

}  // namespace

UserThread::~UserThread() {
  if (thread_.joinable()) thread_.detach();
}

absl::Status UserThread::Start(Loop& loop, absl::AnyInvocable<void() &&> main) {
  if (HasThread(loop)) return StartThread("work", &thread_, std::move(main));
  simulation_ = &loop;
  ended_ = std::make_shared<bool>(false);
  Simulated(loop).StartThread([main = std::move(main), ended = ended_]() mutable {
    std::exchange(main, nullptr)();
    *ended = true;
  });
  return absl::OkStatus();
}

void UserThread::Join() {
  if (thread_.joinable()) thread_.join();
  if (simulation_ != nullptr) Simulated(*simulation_).Wait([this] { return *ended_; });
}

void Monitor::Change(absl::FunctionRef<void()> change) {
  const std::lock_guard<std::mutex> lock(mutex_);
  change();
  changed_.notify_all();
}

bool Monitor::Await(absl::FunctionRef<bool()> take) {
  if (HasThread(loop_)) {
    std::unique_lock<std::mutex> lock(mutex_);
    changed_.wait(lock, take);
    return true;
  }
  // Only one thread of a simulation runs at a time.
  bool taken = false;
  return Simulated(loop_).Wait([&] { return taken = taken || take(); });
}

void SleepUnlessStopped(Loop& loop, absl::Duration duration, const std::stop_token& stop) {
  duration = std::max(duration, absl::ZeroDuration());
  if (!HasThread(loop)) {
    bool over = false;
    const TimerHandle end = loop.At(loop.Now() + duration, [&over] { over = true; });
    Simulated(loop).Wait([&] { return over || stop.stop_requested(); });
    return;
  }
  AwaitStop(stop, duration);
}

}  // namespace tenure
