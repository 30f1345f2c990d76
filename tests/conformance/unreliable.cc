#include "conformance/unreliable.h"

#include <algorithm>
#include <atomic>

#include "absl/status/status.h"
#include "conformance/conformance.h"
#include "tests/support/patience.h"

namespace tenure::conformance {

class Unreliable::FaultyBackend final : public Backend,
                                        public std::enable_shared_from_this<FaultyBackend> {
 public:
  explicit FaultyBackend(std::shared_ptr<Backend> below) : below_(std::move(below)) {}

  void Call(Command command, CallOptions options, Done done) override {
    Fate fate = Fate::kPass;
    std::size_t renewal = kNone;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (policy_) fate = policy_(command);
      if (Is<RenewSession>(command)) {
        renewal = renewals_.size();
        renewals_.push_back({.session = command.session, .sent = below_->loop().Now()});
      }
    }
    switch (fate) {
      case Fate::kPass:
        return below_->Call(std::move(command), options, TrackRenewal(renewal, std::move(done)));
      case Fate::kLoseRequest:
        return SendAgain(std::move(command), std::move(options), std::move(done),
                         absl::UnavailableError("the request was lost"));
      case Fate::kLoseReply:
        return below_->Call(command, options,
                            [self = shared_from_this(), command, options,
                             done = std::move(done)](const absl::StatusOr<Reply>&) mutable {
                              self->SendAgain(std::move(command), std::move(options),
                                              std::move(done),
                                              absl::UnknownError("the answer was lost"));
                            });
      case Fate::kHoldReply:
        return below_->Call(std::move(command), options,
                            [self = shared_from_this(), renewal,
                             done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
                              self->Hold(self->TrackRenewal(renewal, std::move(done)),
                                         std::move(reply));
                            });
    }
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    below_->Listen(session, after, std::make_shared<Sink>(shared_from_this(), std::move(sink)));
  }
  void Unlisten(SessionId session) override { below_->Unlisten(session); }
  Loop& loop() override { return below_->loop(); }
  BackendFeatures features() const override { return below_->features(); }
  void Settle() override { below_->Settle(); }
  void Shutdown() override {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      held_.clear();
    }
    below_->Shutdown();
  }

  // Unreliable accesses these fields directly. `changed_` signals a held answer or an answered
  // renewal.
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  FatePolicy policy_;
  std::vector<Renewal> renewals_;
  struct Held {
    Done done;
    absl::StatusOr<Reply> reply;
  };
  std::vector<Held> held_;
  std::atomic<bool> loses_events_ = false;

 private:
  static constexpr std::size_t kNone = ~std::size_t{0};

  class Sink final : public EventSink {
   public:
    Sink(std::shared_ptr<FaultyBackend> network, std::shared_ptr<EventSink> sink)
        : backend_(std::move(network)), sink_(std::move(sink)) {}
    void OnEvent(SessionEvent event) override {
      if (!backend_->loses_events_) sink_->OnEvent(std::move(event));
    }
    void OnShutdown() override { sink_->OnShutdown(); }
    InstanceKey key() const override { return sink_->key(); }
    bool wants_hints() const override { return sink_->wants_hints(); }
    void OnHint(Revision token) override { sink_->OnHint(token); }

   private:
    const std::shared_ptr<FaultyBackend> backend_;
    const std::shared_ptr<EventSink> sink_;
  };

  // Handles a loss as a real connection does: resends the command, or fails it if retry is off.
  void SendAgain(Command command, CallOptions options, Done done, absl::Status why) {
    Loop& loop = below_->loop();
    if (!options.retry) {
      return loop.Post([done = std::move(done), why = std::move(why)]() mutable {
        std::move(done)(std::move(why));
      });
    }
    const auto timer = std::make_shared<TimerHandle>();
    *timer = loop.At(loop.Now() + absl::Milliseconds(20),
                     [timer, self = shared_from_this(), command = std::move(command),
                      options = std::move(options), done = std::move(done)]() mutable {
                       self->Call(std::move(command), std::move(options), std::move(done));
                     });
  }

  // Wraps `done`, so that the renewal is marked as answered after `done` has run.
  Done TrackRenewal(std::size_t renewal, Done done) {
    if (renewal == kNone) return done;
    return [self = shared_from_this(), renewal,
            done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
      const bool answered = reply.ok();
      std::move(done)(std::move(reply));
      const std::lock_guard<std::mutex> lock(self->mutex_);
      self->renewals_[renewal].answered = answered;
      self->changed_.notify_all();
    };
  }
  void Hold(Done done, absl::StatusOr<Reply> reply) {
    const std::lock_guard<std::mutex> lock(mutex_);
    held_.push_back({std::move(done), std::move(reply)});
    changed_.notify_all();
  }

  const std::shared_ptr<Backend> below_;
};

Unreliable::Unreliable(const Coordinator& coordinator)
    : backend_(std::make_shared<FaultyBackend>(coordinator.backend())) {}

Coordinator Unreliable::Connect(CoordinatorOptions options) {
  return Coordinator(backend_, std::move(options));
}

void Unreliable::SetPolicy(FatePolicy policy) {
  const std::lock_guard<std::mutex> lock(backend_->mutex_);
  backend_->policy_ = std::move(policy);
}

void Unreliable::LoseEvents() { backend_->loses_events_ = true; }

std::vector<Unreliable::Renewal> Unreliable::renewals() const {
  const std::lock_guard<std::mutex> lock(backend_->mutex_);
  return backend_->renewals_;
}

void Unreliable::AwaitRenewals(SessionId session, int count) const {
  std::unique_lock<std::mutex> lock(backend_->mutex_);
  const auto answered = [&] {
    return std::count_if(
        backend_->renewals_.begin(), backend_->renewals_.end(),
        [&](const Renewal& renewal) { return renewal.session == session && renewal.answered; });
  };
  const auto enough = answered() + count;
  if (!backend_->changed_.wait_for(lock, kChronoPatience, [&] { return answered() >= enough; })) {
    ADD_FAILURE() << "no renewal was answered";
  }
}

void Unreliable::AwaitHeld() const {
  std::unique_lock<std::mutex> lock(backend_->mutex_);
  if (!backend_->changed_.wait_for(lock, kChronoPatience,
                                   [&] { return !backend_->held_.empty(); })) {
    ADD_FAILURE() << "no answer was held";
  }
}

Instant Unreliable::AwaitHeldRenewal() const {
  AwaitHeld();
  const std::lock_guard<std::mutex> lock(backend_->mutex_);
  return backend_->renewals_.empty() ? Instant() : backend_->renewals_.front().sent;
}

void Unreliable::Release() {
  std::vector<FaultyBackend::Held> held;
  {
    const std::lock_guard<std::mutex> lock(backend_->mutex_);
    held = std::exchange(backend_->held_, {});
  }
  Awaited<int> done;
  backend_->loop().Post([&held, notify = done.Callback()] {
    for (FaultyBackend::Held& one : held) std::move(one.done)(std::move(one.reply));
    notify(1);
  });
  done.Get();
}

}  // namespace tenure::conformance
