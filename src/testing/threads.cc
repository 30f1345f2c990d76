#include "testing/threads.h"

#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <utility>

#include "testing/virtual_loop.h"

namespace tenure::for_testing {
namespace {

// The test aborts if its main thread waits longer than this in virtual time.
constexpr std::int64_t kLongestWaitNs = std::int64_t{2} * 3600 * 1'000'000'000;

[[noreturn]] void AbortOnEndlessWait() {
  std::fprintf(stderr,
               "tenure::testing: a blocking call of the test got no answer within two hours of "
               "virtual time. Give it a time limit, or make it on a thread of its process: "
               "VirtualNode::Run\n");
  std::abort();
}

}  // namespace

struct Threads::Thread {
  explicit Thread(const VirtualLoop& loop) : process(loop) {}

  // Lets the thread run until it calls Pause or ends.
  void Resume() { Pass(/*to_thread=*/true); }
  void Pause() { Pass(/*to_thread=*/false); }
  void AwaitTurn() {
    std::unique_lock<std::mutex> lock(mutex);
    passed.wait(lock, [this] { return runs; });
  }
  void End() {
    const std::lock_guard<std::mutex> lock(mutex);
    over = true;
    runs = false;
    passed.notify_all();
  }

  const VirtualLoop& process;
  // Says whether the thread's wait is over; null while the thread runs.
  absl::AnyInvocable<bool()> ready = [] { return true; };
  bool over = false;

 private:
  void Pass(bool to_thread) {
    std::unique_lock<std::mutex> lock(mutex);
    runs = to_thread;
    passed.notify_all();
    passed.wait(lock, [&] { return runs != to_thread; });
  }

  std::mutex mutex;
  std::condition_variable passed;
  bool runs = false;
};

thread_local Threads::Thread* Threads::current_ = nullptr;

const VirtualLoop& Threads::ProcessOr(const VirtualLoop& loop) {
  return current_ == nullptr ? loop : current_->process;
}

void Threads::Start(const VirtualLoop& loop, absl::AnyInvocable<void() &&> main) {
  const auto thread = std::make_shared<Thread>(loop);
  // Detached, because the thread of a killed process stays blocked for ever.
  std::thread([thread, main = std::move(main)]() mutable {
    thread->AwaitTurn();
    current_ = thread.get();
    std::exchange(main, nullptr)();
    thread->End();
  }).detach();
  threads_.push_back(thread);
}

bool Threads::RunNext(std::int64_t limit_ns) {
  for (const std::shared_ptr<Thread>& each : threads_) {
    if (!each->ready || each->process.stopped() || !each->ready()) continue;
    const std::shared_ptr<Thread> thread = each;  // a copy: the thread may add to `threads_`
    thread->ready = nullptr;
    thread->Resume();
    if (thread->over) std::erase(threads_, thread);
    return true;
  }
  return events_.RunNext(limit_ns);
}

bool Threads::Wait(const VirtualLoop& loop, absl::FunctionRef<bool()> done) {
  if (Thread* const self = current_) {
    self->ready = [&] { return loop.dead() || done(); };
    self->Pause();
    return done();
  }
  const std::int64_t limit_ns = events_.now_ns() + kLongestWaitNs;
  while (!done()) {
    if (loop.dead()) return false;
    if (!RunNext(limit_ns)) AbortOnEndlessWait();
  }
  return true;
}

}  // namespace tenure::for_testing
