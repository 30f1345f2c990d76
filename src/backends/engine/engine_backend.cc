// NewEngineBackend and FirstTokenAt.
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "base/close_down.h"
#include "base/on_loop.h"
#include "protocol/first_revision.h"
#include "tenure/own_backend.h"

namespace tenure {
namespace {

// How long a destructor waits for releases and closes. Each is a write to the store's disks.
constexpr absl::Duration kEngineLinger = absl::Seconds(1);

// An engine, as CloseDown needs it.
class OwnedEngine : public std::enable_shared_from_this<OwnedEngine> {
 public:
  OwnedEngine(Loop& loop, std::unique_ptr<BackendEngine> engine)
      : loop_(loop), engine_(std::move(engine)) {}

  BackendEngine& get() const { return *engine_; }
  void Drain(absl::AnyInvocable<void() &&> then) { engine_->Drain(std::move(then)); }
  void Stop() {
    stop_timer_.Cancel();
    engine_->Stop();
  }
  void StopWithin(absl::Duration limit) {
    stop_timer_ = loop_.At(loop_.Now() + limit, [self = shared_from_this()] { self->Stop(); });
    Drain([weak = weak_from_this(), &loop = loop_] {
      if (auto self = weak.lock()) loop.Post([self = std::move(self)] { self->Stop(); });
    });
  }

 private:
  Loop& loop_;
  const std::unique_ptr<BackendEngine> engine_;
  TimerHandle stop_timer_;
};

// Posts each call, also from the Loop. So no callback enters the engine while that runs.
class EngineBackend final : public Backend {
 public:
  EngineBackend(std::shared_ptr<Loop> loop, std::unique_ptr<BackendEngine> engine,
                BackendFeatures features)
      : loop_(std::move(loop)),
        engine_(std::make_shared<OwnedEngine>(*loop_, std::move(engine))),
        features_(features) {}
  ~EngineBackend() override { CloseDown(std::move(loop_), std::move(engine_), kEngineLinger); }

  void Call(Command command, CallOptions options, Done done) override {
    const Instant deadline = options.timeout == absl::InfiniteDuration()
                                 ? Instant::InfiniteFuture()
                                 : loop_->Now() + options.timeout;
    bool first = false;
    {
      const std::lock_guard<std::mutex> lock(inbox_->mutex);
      first = inbox_->calls.empty();
      inbox_->calls.push_back({std::move(command), std::move(options), deadline, std::move(done)});
    }
    if (!first) return;
    loop_->Post([engine = engine_, inbox = inbox_] {
      std::unique_lock<std::mutex> lock(inbox->mutex);
      std::vector<Posted> calls = std::exchange(inbox->calls, {});
      lock.unlock();
      for (Posted& call : calls)
        engine->get().Start(std::move(call.command), std::move(call.options), call.deadline,
                            std::move(call.done));
    });
  }

  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    loop_->Post([engine = engine_, session, after, sink = std::move(sink)] {
      engine->get().Listen(session, after, sink);
    });
  }
  void Unlisten(SessionId session) override {
    if (loop_->OnLoop()) engine_->get().Unlisten(session);
    loop_->Post(
        [engine = engine_, session] { engine->get().Unlisten(session); });  // after a posted Listen
  }

  absl::Status Trouble() override { return engine_->get().Trouble(); }
  absl::Status TroubleOf(const Operation& operation) override {
    return engine_->get().TroubleOf(operation);
  }
  BackendFeatures features() const override { return features_; }
  Loop& loop() override { return *loop_; }

  void Settle() override {
    if (loop_->OnLoop() || !HasThread(*loop_)) return;
    const auto settle = [engine = engine_](std::promise<void> end) {
      engine->get().Settle([end = std::move(end)] {});
    };
    RunOn(*loop_, settle, kEngineLinger);
  }
  void Shutdown() override {
    loop_->Post([engine = engine_] { engine->Stop(); });
  }

 private:
  struct Posted {
    Command command;
    CallOptions options;
    Instant deadline;
    Done done;
  };
  // Keeps the calls of all threads in one order. The Loop keeps only that of each thread.
  struct Inbox {
    std::mutex mutex;
    std::vector<Posted> calls;
  };

  std::shared_ptr<Loop> loop_;
  std::shared_ptr<OwnedEngine> engine_;
  const BackendFeatures features_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
};

}  // namespace

std::shared_ptr<Backend> NewEngineBackend(std::shared_ptr<Loop> loop,
                                          std::unique_ptr<BackendEngine> engine,
                                          BackendFeatures features) {
  return std::make_shared<EngineBackend>(std::move(loop), std::move(engine), features);
}

absl::StatusOr<Revision> FirstTokenAt(absl::Time wall_clock) { return FirstRevisionAt(wall_clock); }

}  // namespace tenure
