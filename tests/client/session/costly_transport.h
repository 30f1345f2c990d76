// A member's transport and Loop on a slow core. Each command that the member puts into its log
// takes virtual time, and a refusal a quarter of that. Meanwhile the member takes no turn and sends
// nothing, so requests pile up in its own queue. Replies can also pile up on their way to the
// clients.
#ifndef TENURE_TESTS_CLIENT_SESSION_COSTLY_TRANSPORT_H_
#define TENURE_TESTS_CLIENT_SESSION_COSTLY_TRANSPORT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "tenure/transport.h"

namespace tenure::client_internal {

class CostlyTransport final : public Transport, private Loop, private TransportSink {
 public:
  // Adds each request to `requests`.
  // A reply takes `byte_time` for each of its bytes, on one link to all clients.
  CostlyTransport(std::unique_ptr<Transport> inner, absl::Duration cost, absl::Duration byte_time,
                  std::size_t& requests)
      : inner_(std::move(inner)), cost_(cost), byte_time_(byte_time), requests_(requests) {}

  Loop& loop() override { return *this; }
  absl::Status Start(const Identity& self, TransportSink* sink) override {
    sink_ = sink;
    return inner_->Start(self, this);
  }
  std::string bound_address() const override { return inner_->bound_address(); }
  void SetPeers(absl::Span<const Peer> peers) override { inner_->SetPeers(peers); }
  void Send(Envelope envelope) override {
    if (const auto* append =
            std::get_if<raft::AppendRequest>(std::get_if<raft::Message>(&envelope.body))) {
      for (const raft::Entry& entry : append->entries) {
        if (entry.term != append->term || entry.index <= paid_through_) continue;
        paid_through_ = entry.index;
        if (entry.payload != nullptr && entry.configuration == nullptr)
          Spend(cost_ * CountCommands(*entry.payload));
      }
    }
    WhenFree(
        [this, envelope = std::move(envelope)]() mutable { inner_->Send(std::move(envelope)); });
  }
  void SendToClient(ConnectionId connection, ServerMessage message) override {
    const auto refused =
        std::ranges::count(message.replies, Refusal::kOverloaded, &ClientReply::refusal);
    Spend(cost_ / 4 * refused);
    WhenFree([this, connection, message = std::move(message)]() mutable {
      if (byte_time_ == absl::ZeroDuration())
        return inner_->SendToClient(connection, std::move(message));
      on_link_.emplace_back(connection, std::move(message));
      if (on_link_.size() == 1) Transmit();
    });
  }
  void CloseClient(ConnectionId connection, absl::Status why) override {
    inner_->CloseClient(connection, std::move(why));
  }
  void Stop() override {
    inner_->Stop();
    timer_.Cancel();
    link_timer_.Cancel();
  }

 private:
  using Work = absl::AnyInvocable<void() &&>;

  void OnPeer(Envelope envelope) override { sink_->OnPeer(std::move(envelope)); }
  void OnPeerDown(absl::string_view name) override { sink_->OnPeerDown(name); }
  void OnClientClosed(ConnectionId connection) override { sink_->OnClientClosed(connection); }
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) override {
    requests_ += requests.size();
    sink_->OnClientRequests(connection, std::move(requests));
  }

  Instant Now() override { return inner_->loop().Now(); }
  TimerHandle At(Instant when, Work wake) override {
    return inner_->loop().At(when, std::move(wake));
  }
  void Post(Work work) override {
    inner_->loop().Post([this, alive = std::weak_ptr(alive_), work = std::move(work)]() mutable {
      alive.expired() ? std::move(work)() : WhenFree(std::move(work));
    });
  }
  void Defer(Work work) override { inner_->loop().Defer(std::move(work)); }
  bool OnLoop() const override { return inner_->loop().OnLoop(); }
  bool Drive(absl::FunctionRef<void()> begin, absl::FunctionRef<bool()> done) override {
    return inner_->loop().Drive(begin, done);
  }
  bool has_thread() const override { return false; }

  static int CountCommands(absl::string_view payload) {  // each has a tag and a length
    int count = 0;
    for (std::size_t at = 0; at < payload.size(); ++count) {
      std::size_t length = 0;
      for (int shift = 0; length |= std::size_t(payload[++at] & 127) << shift, payload[at] & 128;)
        shift += 7;
      at += length + 1;
    }
    return count;
  }
  void Spend(absl::Duration time) {
    if (time > absl::ZeroDuration()) free_at_ = (Now().Reached(free_at_) ? Now() : free_at_) + time;
  }
  void WhenFree(Work work) {
    if (waiting_.empty() && Now().Reached(free_at_)) return std::move(work)();
    waiting_.push_back(std::move(work));
    if (waiting_.size() == 1) timer_ = At(free_at_, [this] { Resume(); });
  }
  void Transmit() {
    std::int64_t bytes = 0;
    for (const ClientReply& reply : on_link_.front().second.replies)
      bytes += std::ssize(reply.reply) + std::ssize(reply.message);
    link_timer_ = At(Now() + byte_time_ * bytes, [this] {
      inner_->SendToClient(on_link_.front().first, std::move(on_link_.front().second));
      on_link_.pop_front();
      if (!on_link_.empty()) Transmit();
    });
  }
  void Resume() {
    for (; !waiting_.empty() && Now().Reached(free_at_); waiting_.pop_front())
      std::move(waiting_.front())();
    if (!waiting_.empty()) timer_ = At(free_at_, [this] { Resume(); });
  }

  const std::unique_ptr<Transport> inner_;
  const absl::Duration cost_;
  const absl::Duration byte_time_;
  std::size_t& requests_;
  TransportSink* sink_ = nullptr;
  Index paid_through_ = 0;
  Instant free_at_;
  std::deque<Work> waiting_;
  TimerHandle timer_;
  std::deque<std::pair<ConnectionId, ServerMessage>> on_link_;
  TimerHandle link_timer_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_SESSION_COSTLY_TRANSPORT_H_
