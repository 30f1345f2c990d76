// Lets one coroutine wait for something that a callback reports.
#ifndef TENURE_BACKENDS_ETCD_RPC_SIGNAL_H_
#define TENURE_BACKENDS_ETCD_RPC_SIGNAL_H_

#include <coroutine>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "backends/etcd/rpc/task.h"
#include "base/require.h"
#include "tenure/loop.h"

namespace tenure::etcd {

// `co_await signal.Next()` returns once Set() was called, and clears the signal. For the Loop only.
class Signal {
 public:
  explicit Signal(Loop& loop) : loop_(loop) {}
  Signal(const Signal&) = delete;
  Signal& operator=(const Signal&) = delete;

  // The coroutine resumes later in this turn of the Loop, and never inside this call.
  void Set() {
    if (std::exchange(set_, true) || *waiter_ == nullptr) return;
    loop_.Post([weak = std::weak_ptr(waiter_)] {
      if (const auto waiter = weak.lock(); waiter != nullptr && *waiter != nullptr)
        std::exchange(*waiter, nullptr).resume();
    });
  }

  class Awaiter {
   public:
    explicit Awaiter(Signal& signal) : signal_(signal) {}
    ~Awaiter() { *signal_.waiter_ = nullptr; }
    bool await_ready() const { return signal_.set_; }
    void await_suspend(std::coroutine_handle<> waiter) {
      Require(*signal_.waiter_ == nullptr, "one coroutine at a time awaits a Signal");
      *signal_.waiter_ = waiter;
    }
    void await_resume() { signal_.set_ = false; }

   private:
    Signal& signal_;
  };
  Awaiter Next() { return Awaiter(*this); }

 private:
  Loop& loop_;
  bool set_ = false;
  const std::shared_ptr<std::coroutine_handle<>> waiter_ =
      std::make_shared<std::coroutine_handle<>>();
};

inline Task<> Sleep(Loop& loop, absl::Duration duration) {
  Signal over(loop);
  const TimerHandle timer = loop.At(loop.Now() + duration, [&over] { over.Set(); });
  co_await over.Next();
}

}  // namespace tenure::etcd

#endif  // TENURE_BACKENDS_ETCD_RPC_SIGNAL_H_
