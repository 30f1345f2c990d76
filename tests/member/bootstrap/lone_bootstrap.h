// A Bootstrap without a member. It takes the Actor's steps, and returns what each call has caused.
#ifndef TENURE_TESTS_MEMBER_BOOTSTRAP_LONE_BOOTSTRAP_H_
#define TENURE_TESTS_MEMBER_BOOTSTRAP_LONE_BOOTSTRAP_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "member/bootstrap/bootstrap.h"
#include "member/life_cycle.h"
#include "protocol/conditions/lists.h"

namespace tenure::member {

class LoneBootstrap final : private BootstrapHost {
 public:
  struct Message {
    ClusterId cluster;
    MemberId to;
    Handshake body;
  };
  struct Output : Findings {
    std::vector<Message> messages;
    std::vector<LogRecord> log;
    bool introduced = false;
    Instant deadline;
  };

  LoneBootstrap(BootstrapOptions options, std::function<Instant()> clock)
      : clock_(std::move(clock)), bootstrap_(this, std::move(options), clock_()) {
    life_.StartFree();
  }

  const LifeCycle& life() const override { return life_; }
  LifeCycle& life() { return life_; }
  PeerDirectory& directory() { return bootstrap_.directory(); }
  const PeerTable& peers() const { return bootstrap_.peers(); }
  Hellos& hellos() { return bootstrap_.hellos(); }
  Admission& admission() { return bootstrap_.admission(); }
  std::uint64_t accepted_number() const {
    return bootstrap_.formation() == nullptr ? 0 : bootstrap_.formation()->accepted_number();
  }
  std::string Trouble() const {
    if (bootstrap_.formation() == nullptr) return "";
    return conditions::MessageOf(
        bootstrap_.formation()->Trouble(Now(), [](const std::string&) { return false; }));
  }

  // As if the member had started with data.
  void Resume(const ClusterId& cluster, std::optional<raft::Entry> first) {
    life_ = LifeCycle();
    life_.Resume(cluster);
    bootstrap_.OnJoined(std::move(first));
  }
  void Follow(const ClusterId& cluster) {
    life_.ChangeCluster(cluster);
    bootstrap_.OnJoined(std::nullopt);
  }
  ClusterId StartRecoveredCluster() {
    Follow(bootstrap_.NewClusterId());
    return life_.cluster();
  }

  Output Timer() { return Pop(bootstrap_.Advance()); }
  Output Received(const ClusterId& cluster, const MemberId& from, const Handshake& body) {
    const auto later = std::exchange(send, nullptr);
    Output output = Pop(bootstrap_.Receive(cluster, from, DecodeHandshake(body)));
    send = later;
    return output;
  }
  // The write of Output::entering is durable.
  Output Entered() {
    life_.Enter(entering_.cluster);
    if (entering_.first.index != 0) directory().SetConfiguration(entering_.first.configuration);
    bootstrap_.OnEntered(entering_);
    return Pop();
  }
  // What has happened since the last Output.
  Output Pop(Findings findings = {}) {
    if (findings.entering.has_value()) {
      life_.BeginEntering();
      entering_ = *findings.entering;
    }
    static_cast<Findings&>(output_) = std::move(findings);
    output_.deadline = bootstrap_.deadline();
    return std::exchange(output_, {});
  }

  // A test may set these. `send` takes all messages but the answers in Received().
  std::function<OwnState()> describe = [] { return OwnState(); };
  std::function<void(Message)> send;

 private:
  Instant Now() const override { return clock_(); }
  OwnState DescribeSelf() const override { return describe(); }
  bool IsInContactWith(const MemberId&) const override { return false; }
  std::optional<Condition> WhyRecoveryIsNeeded() const override { return std::nullopt; }
  void Log(LogLevel level, absl::string_view line,
           std::vector<LogRecord::Field> fields) const override {
    output_.log.push_back({level, "", std::string(line), std::move(fields)});
  }
  void SendToPeer(Envelope&& envelope) override {
    Message message{envelope.cluster, envelope.to, std::get<Handshake>(std::move(envelope.body))};
    if (send) return send(std::move(message));
    output_.messages.push_back(std::move(message));
  }
  void OnIntroduced() override { output_.introduced = true; }

  const std::function<Instant()> clock_;
  LifeCycle life_;
  Bootstrap bootstrap_;
  Entering entering_;
  mutable Output output_;
};

}  // namespace tenure::member

#endif  // TENURE_TESTS_MEMBER_BOOTSTRAP_LONE_BOOTSTRAP_H_
