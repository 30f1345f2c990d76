// Ends a backend whose engine runs on a Loop. An Engine has Drain(then), Stop() and
// StopWithin(limit).
#ifndef TENURE_BASE_CLOSE_DOWN_H_
#define TENURE_BASE_CLOSE_DOWN_H_

#include <future>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "base/on_loop.h"
#include "tenure/loop.h"

namespace tenure {

// Owns an engine and its Loop, so that ReleaseOffLoop destroys them together, the engine first.
template <typename Engine>
struct EngineOnLoop {
  // Stops the engine here in case the Loop stopped before it ran the posted Stop(). No other thread
  // uses the engine then.
  ~EngineOnLoop() { engine->Stop(); }

  std::shared_ptr<Loop> loop;
  std::shared_ptr<Engine> engine;
};

// Stops the engine, which must happen before the Loop is destroyed, and releases both. First waits
// up to `linger` for closes and unlocks in flight, so that other clients need not wait for a lease
// to expire.
template <typename Engine>
void CloseDown(std::shared_ptr<Loop> loop, std::shared_ptr<Engine> engine, absl::Duration linger) {
  if (linger <= absl::ZeroDuration())
    return loop->Post([engine = std::move(engine)] { engine->Stop(); });
  if (!HasThread(*loop)) {
    // A destructor must not advance simulated time. The engine drains in the background.
    return loop->Post([engine = std::move(engine), linger] { engine->StopWithin(linger); });
  }
  Loop& own = *loop;
  if (own.OnLoop()) {  // a callback dropped the last reference, and the Loop cannot wait for itself
    return RunOffLoop(own, [loop = std::move(loop), engine = std::move(engine), linger]() mutable {
      CloseDown(std::move(loop), std::move(engine), linger);
    });
  }
  RunOn(
      own, [engine](std::promise<void> end) { engine->Drain([end = std::move(end)] {}); }, linger);
  own.Post([engine] { engine->Stop(); });
  auto both = std::make_unique<EngineOnLoop<Engine>>();
  both->loop = std::move(loop);
  both->engine = std::move(engine);
  ReleaseOffLoop(own, std::move(both));
}

}  // namespace tenure

#endif  // TENURE_BASE_CLOSE_DOWN_H_
