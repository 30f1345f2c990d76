// A Backend that passes everything on, and shows the invariants what its client hears.
#ifndef TENURE_TESTS_SIM_OBSERVED_BACKEND_H_
#define TENURE_TESTS_SIM_OBSERVED_BACKEND_H_

#include <memory>
#include <utility>

#include "tenure/backend.h"
#include "tests/sim/members.h"
#include "tests/sim/scene.h"

namespace tenure::sim {

class ObservedBackend final : public Backend {
 public:
  // `below` uses the shortcut of `member`.
  ObservedBackend(Scene& scene, Members& members, int member, std::shared_ptr<Backend> below)
      : scene_(scene), members_(members), member_(member), below_(std::move(below)) {}

  void Call(Command command, CallOptions options, Done done) override {
    Done observed = [&scene = scene_, session = command.session, sequence = command.sequence,
                     done = std::move(done)](absl::StatusOr<Reply> reply) mutable {
      if (reply.ok() && sequence != 0)
        scene.NotifyInvariants([&](Invariant& each) { each.OnReply(session, sequence); });
      std::move(done)(std::move(reply));
    };
    below_->Call(std::move(command), std::move(options), std::move(observed));
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    members_.Overhear(member_, session, sink->key());
    below_->Listen(session, after, std::make_shared<Sink>(scene_, std::move(sink)));
  }
  void Unlisten(SessionId session) override { below_->Unlisten(session); }
  absl::Status Trouble() override { return below_->Trouble(); }
  Instant LeaderHeardAt() override { return below_->LeaderHeardAt(); }
  Loop& loop() override { return below_->loop(); }
  BackendFeatures features() const override { return below_->features(); }
  void Shutdown() override { below_->Shutdown(); }

 private:
  class Sink final : public EventSink {
   public:
    Sink(Scene& scene, std::shared_ptr<EventSink> above)
        : scene_(scene), above_(std::move(above)) {}
    void OnEvent(SessionEvent event) override {
      scene_.NotifyInvariants([&](Invariant& each) { each.OnEvent(event); });
      above_->OnEvent(std::move(event));
    }
    InstanceKey key() const override { return above_->key(); }
    void OnShutdown() override { above_->OnShutdown(); }
    bool wants_hints() const override { return above_->wants_hints(); }
    void OnHint(Revision token) override { above_->OnHint(token); }
    void OnPostponed(Sequence sequence) override { above_->OnPostponed(sequence); }
    void OnPushedBack(Sequence sequence) override { above_->OnPushedBack(sequence); }

   private:
    Scene& scene_;
    const std::shared_ptr<EventSink> above_;
  };

  Scene& scene_;
  Members& members_;
  const int member_;
  const std::shared_ptr<Backend> below_;
};

}  // namespace tenure::sim

#endif  // TENURE_TESTS_SIM_OBSERVED_BACKEND_H_
