#include "tests/stress/agenda.h"

#include <utility>

namespace tenure::stress {

Agenda::Agenda(Calls& calls) : calls_(calls) {
  for (std::thread& thread : threads_) thread = std::thread([this] { Work(); });
}

void Agenda::After(absl::Duration delay, std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  const auto added =
      tasks_.emplace(Clock::now() + absl::ToChronoNanoseconds(delay), std::move(task));
  if (added == tasks_.begin()) changed_.notify_all();
}

void Agenda::RunNext() {
  std::unique_lock lock(mutex_);
  if (!tasks_.empty()) RunFirst(lock);
}

void Agenda::Hurry() {
  const std::lock_guard lock(mutex_);
  hurries_ = true;
  changed_.notify_all();
}

void Agenda::Join() {
  {
    const std::lock_guard lock(mutex_);
    hurries_ = ends_ = true;
    changed_.notify_all();
  }
  for (std::thread& thread : threads_) thread.join();
}

void Agenda::Work() {
  while (true) {
    std::unique_lock lock(mutex_);
    if (tasks_.empty()) {
      if (ends_) return;
      changed_.wait(lock);
    } else if (const Clock::time_point due = tasks_.begin()->first;
               hurries_ || due <= Clock::now()) {
      RunFirst(lock);
    } else {
      changed_.wait_until(lock, due);
    }
  }
}

void Agenda::RunFirst(std::unique_lock<std::mutex>& lock) {
  const Calls::Span span(calls_, "a cancel, a destructor or another task of the agenda");
  const auto first = tasks_.extract(tasks_.begin());
  lock.unlock();
  first.mapped()();
}

}  // namespace tenure::stress
