// The in-process transport and its links, each with one planted fault.
#ifndef TENURE_TESTS_TRANSPORT_CONTRACT_PLANTED_H_
#define TENURE_TESTS_TRANSPORT_CONTRACT_PLANTED_H_

#include <algorithm>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "base/on_loop.h"
#include "tenure/link.h"
#include "tenure/transport.h"

namespace tenure::for_testing {

enum class Fault : std::uint8_t {
  kNone,
  kWrongCodeOfStart,
  kCorruptsLargeEntries,
  kForgetsAField,
  kWrongIncarnation,
  kIgnoresNames,
  kIgnoresEarlierAddresses,
  kDropsAnswersToUnlisted,
  kIgnoresMoves,
  kCallsOffLoop,
  kCallsInsideCloseClient,
  kCallsAfterStop,
  kStopHangs,
  kSendBlocks,
  kSendToClientBlocks,
  kDropsForSlowClients,
  kReversesRequests,
  kReversesReplies,
  kForgetsWhyBusy,
  kReusesIds,
  kHidesClientClosed,
  kDropsRealAppendResponses,
  kLinkHidesConnected,
  kLinkClosesWithFailedPrecondition,
  kLinkClosesInsideSend,
  kLinkCallsInDestructor,
};

// What the transports of one test share.
struct Plant {
  Fault fault = Fault::kNone;
  std::shared_future<void> unblocked;  // a call that blocks waits for this
  std::shared_ptr<InProcessNetwork> network = NewInProcessNetwork();
  std::map<std::string, std::string> names = {};  // by address
};

class PlantedTransport final : public Transport, private TransportSink {
 public:
  explicit PlantedTransport(std::shared_ptr<Plant> plant) : plant_(std::move(plant)) {}

  Loop& loop() override { return real_->loop(); }
  std::string bound_address() const override { return real_->bound_address(); }

  absl::Status Start(const Identity& self, TransportSink* sink) override {
    sink_ = sink;
    if (Has(Fault::kIgnoresNames)) plant_->names[self.address] = self.id.name;
    const absl::Status status = real_->Start(self, this);
    return !status.ok() && Has(Fault::kWrongCodeOfStart) ? absl::InternalError("bind") : status;
  }

  void SetPeers(absl::Span<const Peer> peers) override {
    if (Has(Fault::kIgnoresMoves) && !peers_.empty()) return;
    peers_.assign(peers.begin(), peers.end());
    for (Peer& peer : peers_) {
      if (Has(Fault::kIgnoresEarlierAddresses)) peer.earlier.clear();
      if (Has(Fault::kIgnoresNames)) peer.name = plant_->names[peer.address];
    }
    real_->SetPeers(peers_);
  }

  void Send(Envelope envelope) override {
    if (Has(Fault::kDropsAnswersToUnlisted) && peers_.empty()) return;
    if (Has(Fault::kSendBlocks) && ++sent_ > kBufferedMessages) plant_->unblocked.wait();
    if (Has(Fault::kIgnoresNames)) envelope.to.name = peers_.front().name;
    auto* const message = std::get_if<raft::Message>(&envelope.body);
    auto* const append = std::get_if<raft::AppendRequest>(message);
    if (Has(Fault::kForgetsAField) && append != nullptr) append->time_ns = 0;
    if (Has(Fault::kCorruptsLargeEntries) && append != nullptr &&
        append->entries[0].payload_bytes() > (1 << 20)) {
      std::string bytes = *append->entries[0].payload;
      bytes[1 << 20] ^= 1;
      append->entries[0].payload = std::make_shared<const std::string>(std::move(bytes));
    }
    // The suite's own AppendResponse has a term above 2^63, which no cluster reaches.
    const auto* const response = std::get_if<raft::AppendResponse>(message);
    if (Has(Fault::kDropsRealAppendResponses) && response != nullptr && response->term >> 63 == 0)
      return;
    real_->Send(std::move(envelope));
  }

  void SendToClient(ConnectionId connection, ServerMessage message) override {
    if (Has(Fault::kSendToClientBlocks) && ++sent_ > kBufferedMessages) plant_->unblocked.wait();
    if (Has(Fault::kDropsForSlowClients) && ++sent_ > kBufferedMessages) return;
    if (Has(Fault::kReversesReplies)) std::reverse(message.replies.begin(), message.replies.end());
    if (Has(Fault::kForgetsWhyBusy)) {
      for (ClientReply& reply : message.replies) reply.busy = Busy::kUnspecified;
    }
    real_->SendToClient(connection, std::move(message));
  }

  void CloseClient(ConnectionId connection, absl::Status why) override {
    if (Has(Fault::kCallsInsideCloseClient)) return sink_->OnClientClosed(connection);
    real_->CloseClient(connection, std::move(why));
  }

  void Stop() override {
    if (Has(Fault::kStopHangs)) plant_->unblocked.wait();
    if (!Has(Fault::kCallsAfterStop)) return real_->Stop();
    RunOn(loop(), [](std::promise<void> /*end*/) {});
  }

 private:
  static constexpr int kBufferedMessages = 100;

  bool Has(Fault fault) const { return plant_->fault == fault; }

  void OnPeer(Envelope envelope) override {
    if (Has(Fault::kWrongIncarnation)) envelope.from.incarnation &= 0xffffffff;
    if (!Has(Fault::kCallsOffLoop)) return sink_->OnPeer(std::move(envelope));
    std::thread([&] { sink_->OnPeer(std::move(envelope)); }).join();
  }
  void OnClientRequests(ConnectionId connection, std::vector<ClientRequest> requests) override {
    if (Has(Fault::kReversesRequests)) std::reverse(requests.begin(), requests.end());
    sink_->OnClientRequests(IdOf(connection), std::move(requests));
  }
  void OnClientClosed(ConnectionId connection) override {
    if (!Has(Fault::kHidesClientClosed)) sink_->OnClientClosed(IdOf(connection));
  }
  // Like a file descriptor, the third connection gets the number of the closed second one.
  ConnectionId IdOf(ConnectionId connection) const {
    return Has(Fault::kReusesIds) ? std::min<ConnectionId>(connection, 2) : connection;
  }

  const std::shared_ptr<Plant> plant_;
  TransportSink* sink_ = nullptr;
  std::vector<Peer> peers_;
  int sent_ = 0;
  const std::unique_ptr<Transport> real_ = plant_->network->NewTransport();
};

class PlantedLink final : public Link, private LinkSink {
 public:
  PlantedLink(Fault fault, const LinkFactory& links, const std::string& address, LinkSink* sink)
      : fault_(fault), sink_(sink), real_(links(address, this)) {}
  ~PlantedLink() override {
    if (fault_ == Fault::kLinkCallsInDestructor) sink_->OnClosed(absl::CancelledError("destroyed"));
  }

  void Send(std::vector<ClientRequest> requests) override {
    if (fault_ == Fault::kLinkClosesInsideSend)
      return sink_->OnClosed(absl::UnavailableError("broken pipe"));
    real_->Send(std::move(requests));
  }

 private:
  void OnConnected(std::string leader_address) override {
    if (fault_ != Fault::kLinkHidesConnected) sink_->OnConnected(std::move(leader_address));
  }
  void OnMessage(ServerMessage message) override { sink_->OnMessage(std::move(message)); }
  void OnClosed(absl::Status why) override {
    if (fault_ == Fault::kLinkClosesWithFailedPrecondition)
      why = absl::FailedPreconditionError(why.message());
    sink_->OnClosed(std::move(why));
  }

  const Fault fault_;
  LinkSink* const sink_;
  const std::unique_ptr<Link> real_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_TRANSPORT_CONTRACT_PLANTED_H_
