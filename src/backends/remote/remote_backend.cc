#include "backends/remote/remote_backend.h"

#include <atomic>
#include <future>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "backends/remote/call_inbox.h"
#include "backends/remote/remote_engine.h"
#include "base/close_down.h"
#include "base/on_loop.h"
#include "base/pacing_switches.h"
#include "client/waiting/waking_group.h"
#include "machine/codec.h"
#include "tenure/errors.h"

namespace tenure::backends {
namespace {

// For CallOptions::may_wait. Without parked releases, 32 processes that drop their guards lose 27 %
// of their cycles by default, and 11 % on `http2` (bench/README.md, Compare two versions of
// Tenure).
constexpr absl::Duration kParkedMax = absl::Microseconds(200);
// The longest wait for a thread of a WakingGroup that gets no core. Without that wait, 16 threads
// in each of three replicas lose 27 % of their cycles by default, and 6 % on `http2`.
constexpr absl::Duration kWakingMax = absl::Milliseconds(1);

// Accepts calls from any thread, and passes them to the engine in batches.
class RemoteBackend final : public BackendOfMembers {
 public:
  RemoteBackend(std::shared_ptr<Loop> loop, LinkFactory factory,
                const RemoteBackendOptions& options)
      : loop_(std::move(loop)),
        engine_(std::make_shared<RemoteEngine>(loop_.get(), std::move(factory), options)),
        inbox_(std::make_shared<CallInbox>()),
        linger_(options.linger) {}

  ~RemoteBackend() override {
    SendParked();
    CloseDown(std::move(loop_), std::move(engine_), linger_);
  }

  void Call(Command command, CallOptions options, Done done) override {
    CallByReference(command, std::move(options), std::move(done));
  }
  void CallByReference(const Command& command, CallOptions&& options, Done&& done) override {
    const bool on_loop = loop_->OnLoop();
    RequestPtr pending = std::make_unique<Request>();
    Request& request = *pending;
    request.traits = TraitsOf(command, options);
    request.session = command.session;
    request.sequence = command.sequence;
    request.timeout = options.timeout;
    if (options.timeout != absl::InfiniteDuration())
      request.deadline = loop_->Now() + options.timeout;
    if (options.eager_for != absl::InfiniteDuration())
      request.eager_until = loop_->Now() + options.eager_for;
    if (!options.wanted.expired()) request.owner = std::move(options.wanted);
    request.done = std::move(done);
    request.message.kind = request.traits.kind;
    request.message.reserved = request.traits.reserved;
    machine::AppendCommand(command, &request.message.command);
    // Parking also saves waking the Loop. On the Loop, the calls of a turn share a message anyway.
    if (!on_loop) {
      const bool parked = options.may_wait ? parks_releases_ && TryPark(pending, kParkedMax)
                                           : parks_waking_ && TryParkUntilAllAwake(pending);
      if (parked) return;
    }
    if (on_loop && inbox_->has_parked()) StartParked()();
    // On the Loop, a call starts directly if no earlier call waits in the inbox. Only a renewal may
    // overtake those calls.
    if (on_loop && (request.traits.renews || inbox_->empty()))
      return engine_->Start(std::move(pending));
    if (inbox_->Add(std::move(pending), on_loop)) PostBatch();
  }

  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    loop_->Post([engine = engine_, session, after, sink = std::move(sink)]() mutable {
      engine->Listen(session, after, std::move(sink));
    });
  }

  void Unlisten(SessionId session) override {
    loop_->Post([engine = engine_, session] { engine->Unlisten(session); });
  }

  void SuggestLeader(const std::string& address) override {
    loop_->Post([engine = engine_, address] { engine->SuggestLeader(address); });
  }

  void SuggestCluster(const ClusterView& view) override {
    loop_->Post([engine = engine_, view] { engine->SuggestCluster(view); });
  }

  void UseShortcut(std::shared_ptr<Shortcut> shortcut) override {
    loop_->Post([engine = engine_, shortcut = std::move(shortcut)] { engine->Use(shortcut); });
  }

  void UseName(NameOptions options) override {
    loop_->Post([engine = engine_, options = std::move(options)]() mutable {
      engine->UseName(std::move(options));
    });
  }

  absl::Status Trouble() override { return engine_->last_error(); }
  Instant LeaderHeardAt() override { return engine_->LeaderHeardAt(); }
  Loop& loop() override { return *loop_; }
  BackendFeatures features() const override {
    return {.shared_values = true, .reservations = true};
  }

  void Settle() override {
    SendParked();
    if (loop_->OnLoop() || !HasThread(*loop_) || linger_ <= absl::ZeroDuration()) return;
    RunOn(
        *loop_,
        [engine = engine_](std::promise<void> end) { engine->Settle([end = std::move(end)] {}); },
        linger_);
  }

  void Shutdown() override {
    SendParked();
    loop_->Post([engine = engine_] { engine->Stop(); });
  }

 private:
  bool TryPark(RequestPtr& call, absl::Duration limit) {
    const Instant due = loop_->Now() + limit;
    return inbox_->TryPark(call, due, [&] { return loop_->At(due, StartParked()); });
  }
  bool TryParkUntilAllAwake(RequestPtr& call) {
    const auto group = client_internal::WakingGroup::PopUnfinished(loop_.get());
    if (group == nullptr || !TryPark(call, kWakingMax)) return false;
    if (inbox_->NoteAwaited(group)) {
      group->WhenAllAwake(
          [loop = loop_, start = StartParked()]() mutable { loop->Post(std::move(start)); });
    }
    return true;
  }
  // Work for the Loop. It holds nothing, because a timer or a WakingGroup can outlive the backend.
  absl::AnyInvocable<void() &&> StartParked() const {
    return [weak_engine = std::weak_ptr(engine_), weak_inbox = std::weak_ptr(inbox_)] {
      const std::shared_ptr<RemoteEngine> engine = weak_engine.lock();
      const std::shared_ptr<CallInbox> inbox = weak_inbox.lock();
      if (engine == nullptr || inbox == nullptr) return;
      for (RequestPtr& each : inbox->PopParked()) engine->Start(std::move(each));
    };
  }
  void SendParked() {
    if (inbox_->Unpark()) PostBatch();
  }
  void PostBatch() {
    loop_->Post([engine = engine_, inbox = inbox_] {
      for (RequestPtr& each : inbox->PopBatch()) engine->Start(std::move(each));
    });
  }

  std::shared_ptr<Loop> loop_;
  std::shared_ptr<RemoteEngine> engine_;
  const std::shared_ptr<CallInbox> inbox_;
  const absl::Duration linger_;
  const bool parks_releases_ = PacingRuleIsOn("park_releases");
  const bool parks_waking_ = PacingRuleIsOn("park_waking");
};

}  // namespace

std::shared_ptr<Backend> NewRemoteBackend(std::shared_ptr<Loop> loop, LinkFactory factory,
                                          const RemoteBackendOptions& options) {
  return std::make_shared<RemoteBackend>(std::move(loop), std::move(factory), options);
}

}  // namespace tenure::backends
