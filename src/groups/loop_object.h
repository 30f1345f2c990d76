// The base of a recipe's objects. They change their state only on the backend's Loop, and so need
// no mutex.
#ifndef TENURE_GROUPS_LOOP_OBJECT_H_
#define TENURE_GROUPS_LOOP_OBJECT_H_

#include <unistd.h>

#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "base/threads/require_thread.h"
#include "tenure/backend.h"
#include "tenure/loop.h"

namespace tenure::groups_internal {

// A handle's callback can run on any thread, and even inside the call. So each callback is wrapped
// in OnLoop(). No callback keeps the object alive: its session would keep the callback in turn.
template <typename Self>
class LoopObject : public std::enable_shared_from_this<Self> {
 protected:
  explicit LoopObject(std::shared_ptr<Backend> backend) : backend_(std::move(backend)) {}

  Loop& loop() const { return backend_->loop(); }

  // Returns a callback that posts `handle(arguments...)` to the Loop, unless this object is gone by
  // then. So `handle` may capture `this`. The callback does nothing in a forked child, where the
  // Loop is the parent's.
  template <typename Handle>
  auto OnLoop(const Handle& handle) {
    return [weak = this->weak_from_this(), backend = std::weak_ptr(backend_), process = process_,
            handle](auto... arguments) {
      if (getpid() != process) return;
      const std::shared_ptr<Backend> alive = backend.lock();
      if (alive == nullptr || weak.expired()) return;
      alive->loop().Post([weak, handle, ... arguments = std::move(arguments)]() mutable {
        if (const std::shared_ptr<Self> self = weak.lock()) handle(std::move(arguments)...);
      });
    };
  }

  // Runs `handle()` on the Loop after `delay`, unless the result is destroyed first.
  template <typename Handle>
  [[nodiscard]] TimerHandle After(absl::Duration delay, Handle handle) {
    RequireOnLoop(loop());
    return loop().At(loop().Now() + delay, [weak = this->weak_from_this(), handle] {
      if (const std::shared_ptr<Self> self = weak.lock()) handle();
    });
  }

 private:
  const std::shared_ptr<Backend> backend_;  // keeps the Loop alive, for the timers
  const pid_t process_ = getpid();
};

}  // namespace tenure::groups_internal

#endif  // TENURE_GROUPS_LOOP_OBJECT_H_
