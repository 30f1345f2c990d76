// A link for the remote backend on the virtual network: the remote client in a simulation.
#ifndef TENURE_TESTING_VIRTUAL_LINK_H_
#define TENURE_TESTING_VIRTUAL_LINK_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tenure/link.h"
#include "tenure/testing/world.h"

namespace tenure::for_testing {

class VirtualLink final : public Link, private ClientStreamSink {
 public:
  VirtualLink(VirtualNetwork& network, VirtualNode& node, const std::string& address,
              LinkSink* sink)
      : sink_(sink), stream_(network.Connect(node, address, this)) {}

  void Send(std::vector<ClientRequest> requests) override { stream_->Send(std::move(requests)); }

 private:
  // Passes no leader address: on this network, a client learns that only from a refused request.
  void OnConnected() override { sink_->OnConnected(/*leader_address=*/""); }
  void OnMessage(ServerMessage message) override { sink_->OnMessage(std::move(message)); }
  void OnClosed(absl::Status why) override { sink_->OnClosed(std::move(why)); }

  LinkSink* const sink_;
  const std::unique_ptr<ClientStream> stream_;
};

// Returns a factory of links from the process on `node` to any address. The backend that uses it
// must run on node.loop().
inline LinkFactory VirtualLinks(VirtualNetwork& network, VirtualNode& node) {
  return [&network, &node](const std::string& address, LinkSink* sink) {
    return std::make_unique<VirtualLink>(network, node, address, sink);
  };
}
inline LinkFactory VirtualLinks(World& world, VirtualNode& node) {
  return VirtualLinks(world.network(), node);
}

}  // namespace tenure::for_testing

#endif  // TENURE_TESTING_VIRTUAL_LINK_H_
