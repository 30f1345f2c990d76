// A Backend that passes everything on, but loses some hints.
#ifndef TENURE_TESTS_SIM_KEPT_HINT_LOSER_H_
#define TENURE_TESTS_SIM_KEPT_HINT_LOSER_H_

#include <functional>
#include <memory>
#include <utility>

#include "tenure/backend.h"

namespace tenure::sim::kept {

class HintLoser final : public Backend {
 public:
  // `loses` is asked for each hint.
  HintLoser(std::shared_ptr<Backend> below, std::function<bool()> loses)
      : below_(std::move(below)), loses_(std::move(loses)) {}

  void Call(Command command, CallOptions options, Done done) override {
    below_->Call(std::move(command), std::move(options), std::move(done));
  }
  void Listen(SessionId session, Revision after, std::shared_ptr<EventSink> sink) override {
    below_->Listen(session, after, std::make_shared<Sink>(std::move(sink), loses_));
  }
  void Unlisten(SessionId session) override { below_->Unlisten(session); }
  Loop& loop() override { return below_->loop(); }
  BackendFeatures features() const override { return below_->features(); }
  void Shutdown() override { below_->Shutdown(); }

 private:
  class Sink final : public EventSink {
   public:
    Sink(std::shared_ptr<EventSink> above, std::function<bool()> loses)
        : above_(std::move(above)), loses_(std::move(loses)) {}
    void OnEvent(SessionEvent event) override { above_->OnEvent(std::move(event)); }
    InstanceKey key() const override { return above_->key(); }
    void OnShutdown() override { above_->OnShutdown(); }
    bool wants_hints() const override { return above_->wants_hints(); }
    void OnHint(Revision token) override {
      if (!loses_()) above_->OnHint(token);
    }

   private:
    const std::shared_ptr<EventSink> above_;
    const std::function<bool()> loses_;
  };

  const std::shared_ptr<Backend> below_;
  const std::function<bool()> loses_;
};

}  // namespace tenure::sim::kept

#endif  // TENURE_TESTS_SIM_KEPT_HINT_LOSER_H_
