// A member's transport in which each client's request takes virtual time. Requests wait in one
// queue, as they do before a member whose core is saturated.
#ifndef TENURE_TESTS_CLIENT_COSTLY_TRANSPORT_H_
#define TENURE_TESTS_CLIENT_COSTLY_TRANSPORT_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tenure/transport.h"

namespace tenure::client_internal {

class CostlyTransport final : public Transport, private TransportSink {
 public:
  // Adds each request to `requests`.
  CostlyTransport(std::unique_ptr<Transport> inner, absl::Duration cost, std::size_t& requests)
      : inner_(std::move(inner)), cost_(cost), requests_(requests) {}

  Loop& loop() override { return inner_->loop(); }
  absl::Status Start(const Identity& self, TransportSink* sink) override {
    sink_ = sink;
    return inner_->Start(self, this);
  }
  std::string bound_address() const override { return inner_->bound_address(); }
  void SetPeers(absl::Span<const Peer> peers) override { inner_->SetPeers(peers); }
  void Send(Envelope envelope) override { inner_->Send(std::move(envelope)); }
  void SendToClient(ConnectionId connection, ServerMessage message) override {
    inner_->SendToClient(connection, std::move(message));
  }
  void CloseClient(ConnectionId connection, absl::Status why) override {
    inner_->CloseClient(connection, std::move(why));
  }
  void Stop() override {
    inner_->Stop();
    timer_.Cancel();
  }

 private:
  void OnPeer(Envelope envelope) override { sink_->OnPeer(std::move(envelope)); }
  void OnPeerDown(absl::string_view name) override { sink_->OnPeerDown(name); }
  void OnClientClosed(ConnectionId connection) override {
    std::erase_if(queue_, [connection](const auto& each) { return each.first == connection; });
    sink_->OnClientClosed(connection);
  }
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) override {
    requests_ += requests.size();
    if (cost_ == absl::ZeroDuration())
      return sink_->OnClientRequests(connection, std::move(requests));
    if (queue_.empty()) ServeLater();
    for (ClientRequest& request : requests) queue_.emplace_back(connection, std::move(request));
  }
  void ServeLater() {
    timer_ = loop().At(loop().Now() + cost_, [this] {
      if (queue_.empty()) return;
      auto [connection, request] = std::move(queue_.front());
      queue_.pop_front();
      if (!queue_.empty()) ServeLater();
      sink_->OnClientRequests(connection, {std::move(request)});
    });
  }

  const std::unique_ptr<Transport> inner_;
  const absl::Duration cost_;
  std::size_t& requests_;
  TransportSink* sink_ = nullptr;
  std::deque<std::pair<ConnectionId, ClientRequest>> queue_;
  TimerHandle timer_;
};

}  // namespace tenure::client_internal

#endif  // TENURE_TESTS_CLIENT_COSTLY_TRANSPORT_H_
