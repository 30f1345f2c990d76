#include "backends/etcd/backend/etcd_backend.h"

#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "backends/etcd/backend/engine.h"
#include "base/close_down.h"
#include "base/on_loop.h"

namespace tenure::etcd {
namespace {

// How long a destructor waits for releases and closes. Each is a write to etcd's disks.
constexpr absl::Duration kLinger = absl::Seconds(1);

// Posts each call, also from the Loop. So no callback enters the engine while that runs.
class EtcdBackend final : public Backend {
 public:
  EtcdBackend(std::shared_ptr<Loop> loop, BackendOptions options)
      : loop_(std::move(loop)), engine_(std::make_shared<Engine>(*loop_, std::move(options))) {}
  ~EtcdBackend() override { CloseDown(std::move(loop_), std::move(engine_), kLinger); }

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
        engine->Start(std::move(call.command), std::move(call.options), call.deadline,
                      std::move(call.done));
    });
  }

  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    loop_->Post([engine = engine_, session, after, sink = std::move(sink)] {
      engine->Listen(session, after, sink);
    });
  }
  void Unlisten(SessionId session) override {
    if (loop_->OnLoop()) engine_->Unlisten(session);
    loop_->Post(
        [engine = engine_, session] { engine->Unlisten(session); });  // after a posted Listen
  }

  absl::Status Trouble() override { return engine_->Trouble(); }
  Loop& loop() override { return *loop_; }

  void Settle() override {
    if (loop_->OnLoop() || !HasThread(*loop_)) return;
    const auto settle = [engine = engine_](std::promise<void> end) {
      engine->Settle([end = std::move(end)] {});
    };
    RunOn(*loop_, settle, kLinger);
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
  std::shared_ptr<Engine> engine_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
};

}  // namespace

std::shared_ptr<Backend> NewEtcdBackend(std::shared_ptr<Loop> loop, BackendOptions options) {
  return std::make_shared<EtcdBackend>(std::move(loop), std::move(options));
}

}  // namespace tenure::etcd
