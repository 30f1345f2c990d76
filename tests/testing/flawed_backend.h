// A sound backend with a planted flaw.
#ifndef TENURE_TESTS_TESTING_FLAWED_BACKEND_H_
#define TENURE_TESTS_TESTING_FLAWED_BACKEND_H_

#include <functional>
#include <memory>
#include <utility>

#include "tenure/backend.h"

namespace tenure::for_testing {

// Changes what passes between the suite and the sound backend.
struct BackendFlaw {
  std::function<void(Operation&)> command = [](Operation&) {};
  std::function<void(const Operation& asked, Reply&)> reply = [](const Operation&, Reply&) {};
  std::function<void(SessionEvent&)> event = [](SessionEvent&) {};
  BackendFeatures stated = {};
  bool shuts_down = true;
};

class FlawedBackend final : public Backend {
 public:
  // `flaw` must outlive the calls and the sinks of `sound`.
  FlawedBackend(std::shared_ptr<Backend> sound, const BackendFlaw& flaw)
      : sound_(std::move(sound)), flaw_(flaw) {}

  void Call(Command command, CallOptions options, Done done) override {
    Done spoil = [&flaw = flaw_, asked = command.operation,
                  done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
      if (reply.ok()) flaw.reply(asked, *reply);
      std::move(done)(std::move(reply));
    };
    flaw_.command(command.operation);
    sound_->Call(std::move(command), std::move(options), std::move(spoil));
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    sound_->Listen(session, after, std::make_shared<Sink>(std::move(sink), flaw_));
  }
  void Unlisten(SessionId session) override { sound_->Unlisten(session); }
  Loop& loop() override { return sound_->loop(); }
  void Shutdown() override {
    if (flaw_.shuts_down) sound_->Shutdown();
  }
  BackendFeatures features() const override { return flaw_.stated; }

 private:
  class Sink final : public EventSink {
   public:
    Sink(std::shared_ptr<EventSink> sink, const BackendFlaw& flaw)
        : sink_(std::move(sink)), flaw_(flaw) {}
    void OnEvent(SessionEvent event) override {
      flaw_.event(event);
      sink_->OnEvent(std::move(event));
    }
    InstanceKey key() const override { return sink_->key(); }
    void OnShutdown() override { sink_->OnShutdown(); }

   private:
    const std::shared_ptr<EventSink> sink_;
    const BackendFlaw& flaw_;
  };

  const std::shared_ptr<Backend> sound_;
  const BackendFlaw& flaw_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_TESTING_FLAWED_BACKEND_H_
