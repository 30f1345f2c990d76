// SPDX-License-Identifier: Apache-2.0
// The client's end of a transport: a Link is a connection from a client to one member.
// OpenRemote (remote.h) makes a Coordinator that uses such links. docs/internals/own_parts.md
// has an example.
//
// A Link only carries messages. It does not reconnect, resend or look for the leader, because the
// Coordinator does that. The member's Transport passes the requests to its sink, and SendToClient
// sends the replies back. transport.h has the rules for both: [requests] and [replies].
//
// CheckTransport (testing/transport_contract.h) also tests these rules:
// [link-connected] The sink gets OnConnected once, when the member has accepted the connection. It
//     gets no message before that.
// [link-closed] The sink gets OnClosed if connecting fails, and if the connection ends. That is its
//     last call, and the Link ignores later requests. The status is an error. Do not use
//     kFailedPrecondition, which has a special meaning (LinkSink::OnClosed).
// [link-thread] The Link calls the sink on its Loop only. It never does so from inside the
//     LinkFactory, Send, Add or SendAdded.
// [link-destroy] Destroying a Link closes its connection without a further call to the sink. The
//     sink may destroy the Link inside each of its calls.
#ifndef TENURE_LINK_H_
#define TENURE_LINK_H_

#include "tenure/internal/toolchain.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "tenure/buffer_pool.h"
#include "tenure/loop.h"
#include "tenure/transport.h"

namespace tenure {

// Receives the events of a Link, and outlives it. The Coordinator implements it.
class LinkSink {
 public:
  virtual ~LinkSink() = default;
  // The member has accepted the connection. `leader_address` may always be empty, because the
  // Coordinator asks the member for the leader.
  virtual void OnConnected(std::string leader_address) = 0;
  virtual void OnMessage(ServerMessage message) = 0;
  // The connection has ended, usually with kUnavailable. The member may or may not have received
  // the unanswered requests. kFailedPrecondition means that the member had no room for this client,
  // and executed none of the connection's writes. The Coordinator then resends every write,
  // including writes that must not run twice.
  virtual void OnClosed(absl::Status why) = 0;
  // A pool of buffers to reuse when parsing messages. May be null.
  virtual BufferPool* buffers() { return nullptr; }
  // A new link multiplies its timeouts for connecting and for an unresponsive member by this
  // factor. The sink raises the factor while attempts to connect time out.
  virtual int timeout_factor() const { return 1; }
};

// A client's connection to one member.
//
// Created, used and destroyed on its Loop. No method may block.
class Link {
 public:
  virtual ~Link() = default;
  // Queues the requests, also before OnConnected. If they do not fit, the Link closes. Allow at
  // least 8 MiB. A Link may collect the requests of one turn of the Loop (Loop::Defer).
  virtual void Send(std::vector<ClientRequest> requests) = 0;
  // Calling Add for each request and then SendAdded has the same effect as Send. A link can
  // override both to encode each request straight into a frame, without a copy.
  virtual void Add(const ClientRequest& request) { added_.push_back(request); }
  virtual void SendAdded() { Send(std::exchange(added_, {})); }
  // The number of bytes received, including those of an incomplete message. 0 if it is not known.
  virtual std::uint64_t bytes_received() const { return 0; }

 private:
  std::vector<ClientRequest> added_;
};

// Creates a Link that starts to connect to `address`. The sink then gets OnConnected or OnClosed.
// It never returns null: report a failure through OnClosed, in work that you post to the Loop.
// `address` is one of RemoteOptions::endpoints, or a member's address in the cluster's list.
using LinkFactory =
    std::function<std::unique_ptr<Link>(const std::string& address, LinkSink* sink)>;

}  // namespace tenure

#endif  // TENURE_LINK_H_
