#include "testing/virtual_transport.h"

#include <utility>

#include "tenure/wire.h"

namespace tenure::for_testing {

absl::Status VirtualTransport::Start(const Identity& self, TransportSink* sink) {
  if (endpoint_->loop->dead()) return absl::UnavailableError("the process was killed");
  endpoint_->self = self;
  if (absl::Status status = network_.Listen(endpoint_); !status.ok()) return status;
  endpoint_->sink = sink;
  address_ = network_.Intern(self.address);
  return absl::OkStatus();
}

std::string VirtualTransport::bound_address() const {
  const Identity& self = endpoint_->self;
  return self.listen.empty() ? self.address : self.listen;
}

void VirtualTransport::SetPeers(absl::Span<const Peer> peers) {
  routes_.clear();
  for (const Peer& peer : peers) {
    Route& route = routes_.emplace_back(Route{peer.name, {network_.Intern(peer.address)}});
    for (const std::string& address : peer.earlier)
      route.addresses.push_back(network_.Intern(address));
  }
}

void VirtualTransport::Send(Envelope envelope) {
  if (!started()) return;
  // The network sets the sender, so that a member cannot use another member's name.
  envelope.from = endpoint_->self.id;
  for (const Route& route : routes_) {
    if (route.name == envelope.to.name) {
      network_.Send(address_, network_.ResolveAddress(route.name, route.addresses),
                    std::move(envelope));
      return;
    }
  }
  if (wire::IsAnswer(envelope.body)) SendBack(envelope);
}

void VirtualTransport::SendBack(const Envelope& envelope) {
  if (!started() || envelope.from != endpoint_->self.id) return;
  const auto back = endpoint_->reply_routes.find(envelope.to.name);
  if (back == endpoint_->reply_routes.end() || back->second.peer != envelope.to) return;
  network_.Send(address_, back->second.address, envelope);
}

void VirtualTransport::SendToClient(ConnectionId connection, ServerMessage message) {
  if (started()) network_.SendDown(*endpoint_, connection, std::move(message));
}

void VirtualTransport::CloseClient(ConnectionId connection, absl::Status why) {
  if (started()) network_.CloseAtServer(*endpoint_, connection, std::move(why));
}

void VirtualTransport::Stop() {
  if (!started()) return;
  endpoint_->loop->RunPosted();
  network_.Unlisten(*endpoint_);
}

}  // namespace tenure::for_testing
