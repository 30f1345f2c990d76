// A session that sends single commands, without the handles.
#ifndef TENURE_TESTING_BACKEND_CONTRACT_RAW_SESSION_H_
#define TENURE_TESTING_BACKEND_CONTRACT_RAW_SESSION_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <utility>
#include <variant>
#include <vector>

#include "testing/backend_contract/trial.h"

namespace tenure::for_testing::backend_contract {

// Renews before each of the trial's pauses, if that is due. `what` names a step in the trial's
// result.
class RawSession {
 public:
  RawSession(Trial& trial, const Coordinator& client, absl::Duration ttl = absl::Seconds(30))
      : trial_(trial), backend_(client.backend()), renewed_(trial.Now()) {
    const auto opened =
        Expect<SessionOpened>(OpenSession{absl::ToInt64Nanoseconds(ttl), "raw"}, 0, "OpenSession");
    session_ = opened.session;
    ttl_ = absl::Nanoseconds(opened.ttl_ns);
    backend_->Listen(session_, 0, events_);
    trial_.AddRenewer(renewer_);
  }
  ~RawSession() {
    backend_->Unlisten(session_);
    Run(CloseSession{}, 0).IgnoreError();
  }

  absl::Duration ttl() const { return ttl_; }
  void StopRenewing() { renewer_.reset(); }

  absl::StatusOr<Reply> Run(Operation operation, Sequence sequence) {
    return client_internal::Block<absl::StatusOr<Reply>>(backend_->loop(), [&](auto done) {
      backend_->Call({.session = IsWrite(operation) ? session_ : 0,
                      .key = events_->key(),
                      .sequence = sequence,
                      .operation = operation},
                     {.timeout = trial_.timeout()}, std::move(done));
    });
  }
  template <typename Result>
  Result Expect(Operation operation, Sequence sequence, const char* what) {
    return Expect<Result>(Run(std::move(operation), sequence), what);
  }
  template <typename Result>
  Result Expect(const absl::StatusOr<Reply>& reply, const char* what) {
    if (!trial_.Ok(reply.status(), what)) return {};
    const Result* const result = std::get_if<Result>(&reply->result);
    trial_.Expect(result != nullptr, absl::StrCat(what, " gets the wrong answer ", reply->message));
    return result != nullptr ? *result : Result();
  }

  // The event that has ended the wait of the command `sequence`.
  template <typename Event>
  std::optional<Event> Find(Sequence sequence) const {
    const std::lock_guard lock(events_->mutex);
    for (const EventBody& body : events_->bodies) {
      const Event* const event = std::get_if<Event>(&body);
      if (event != nullptr && SequenceOf(*event) == sequence) return *event;
    }
    return std::nullopt;
  }
  template <typename Event>
  Event Await(Sequence sequence, const char* what) {
    trial_.Await([&] { return Find<Event>(sequence).has_value(); }, what);
    return Find<Event>(sequence).value_or(Event());
  }

 private:
  struct Events final : EventSink {
    InstanceKey key() const override { return instance; }
    void OnEvent(SessionEvent event) override {
      const std::lock_guard lock(mutex);
      if (event.revision <= seen) return;  // as the handles do
      seen = event.revision;
      bodies.push_back(std::move(event.body));
    }

    const InstanceKey instance{std::random_device()(), std::random_device()()};
    std::mutex mutex;
    Revision seen = 0;
    std::vector<EventBody> bodies;
  };

  void RenewIfDue() {
    if (trial_.Since(renewed_) < ttl_ / 3) return;
    renewed_ = trial_.Now();
    Expect<SessionRenewed>(RenewSession{++renewals_}, 0, "a renewal");
  }
  static Sequence SequenceOf(const ChangedEvent& event) { return event.observe; }
  static Sequence SequenceOf(const auto& event) { return event.acquire; }

  Trial& trial_;
  const std::shared_ptr<Backend> backend_;
  const std::shared_ptr<Events> events_ = std::make_shared<Events>();
  SessionId session_ = 0;
  absl::Duration ttl_;
  Instant renewed_;
  std::uint64_t renewals_ = 0;
  std::shared_ptr<Trial::Renewer> renewer_ =
      std::make_shared<Trial::Renewer>([this] { RenewIfDue(); });
};

}  // namespace tenure::for_testing::backend_contract

#endif  // TENURE_TESTING_BACKEND_CONTRACT_RAW_SESSION_H_
