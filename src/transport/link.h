// A connection from a client to one member, as the replicated backend uses it. There are four
// kinds: a gRPC stream, a socket in a forked process, a direct link to a member in this process,
// and a simulated link.
#ifndef TENURE_TRANSPORT_LINK_H_
#define TENURE_TRANSPORT_LINK_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "codec/buffers.h"
#include "tenure/loop.h"
#include "tenure/transport.h"

namespace tenure::backends {

// A Link calls this on its Loop only, never from inside Send or the Link's construction.
class LinkSink {
 public:
  virtual ~LinkSink() = default;
  // The member answered. `leader_address` is empty unless the member's hello names the leader.
  virtual void OnConnected(std::string leader_address) = 0;
  virtual void OnMessage(ServerMessage message) = 0;
  // The last call to the sink. The member may or may not have received the unanswered requests.
  virtual void OnClosed(absl::Status why) = 0;
  // A pool of buffers to reuse when parsing messages. May be null.
  virtual codec::Buffers* buffers() { return nullptr; }
  // The link multiplies its timeouts by this factor, which grows while attempts to connect time
  // out.
  virtual int timeout_factor() const { return 1; }
};

// Used on its Loop only. Requests sent before OnConnected are queued. Destroying a Link closes it
// without a further call to the sink. A Link may be destroyed inside a call to the sink.
class Link {
 public:
  virtual ~Link() = default;
  // Requests that are sent in the same turn of the Loop share frames.
  virtual void Send(std::vector<ClientRequest> requests) = 0;
  // Add for each request, followed by SendAdded, is the same as Send. An override can encode each
  // request straight into a frame.
  virtual void Add(const ClientRequest& request) { added_.push_back(request); }
  virtual void SendAdded() { Send(std::exchange(added_, {})); }
  // The number of bytes received, including those of an incomplete message. 0 if it is not known.
  virtual std::uint64_t bytes_received() const { return 0; }

 private:
  std::vector<ClientRequest> added_;
};

// Starts to connect. OnConnected or OnClosed follows.
using LinkFactory =
    std::function<std::unique_ptr<Link>(const std::string& address, LinkSink* sink)>;

}  // namespace tenure::backends

#endif  // TENURE_TRANSPORT_LINK_H_
